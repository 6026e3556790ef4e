//! The echo workload: clients send a text and get it back. This is the first exercise of Maelstrom. The workload shows that a
//! node can be reached and speaks the protocol.

use checkers::Repeats;
use generator::{GeneratorExt as _, from_fn};
use history::{
    History,
    ops::{Echo, EchoCall},
};

use crate::{Checks, Conditions, Load, Workload, last, reading::Assumed};

/// A service that repeats every text that it gets.
#[derive(Debug)]
pub struct Echoes;

impl Workload for Echoes {
    type Op = Echo;
    type Settings = ();

    const NAME: &'static str = "echo";
    const ABOUT: &'static str = "every answer repeats the text of its operation";
    const ASKS: &'static str = "Does everybody get the answer to their own operation?";
    const HARM: &'static str = "A user sees what was meant for another user.";
    const FUNCTIONS: &'static [&'static str] = &["echo"];
    const ANY_CLIENT: bool = true;

    fn expects() -> Vec<&'static str> {
        vec!["repeated"]
    }

    fn is_read(_: &EchoCall) -> bool {
        true
    }

    fn checkers(_: &History<Echo>, _: &Assumed, _: &str) -> Checks<Echo> {
        Ok(vec![Box::new(Repeats)])
    }

    fn load((): &(), conditions: &Conditions) -> Option<Load<Echo>> {
        let mut said = 0;
        let calls = from_fn(move |_| {
            said += 1;
            Some(EchoCall(format!("Please echo {said}")))
        });
        Some(Load {
            calls: calls.boxed(),
            last: last::each_once::<Echo>(conditions.settle, || vec![EchoCall("Please echo the last word".to_owned())]),
            watch: None,
        })
    }
}
