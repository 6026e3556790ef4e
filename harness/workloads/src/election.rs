//! The workload for leader elections: clients ask each node who the leader is, and for which term that leader was elected. The
//! workload follows Ongaro & Ousterhout 2014, section 5 (election safety).

use checkers::OneLeaderPerTerm;
use generator::{GeneratorExt as _, repeat};
use history::{
    History,
    ops::{Election, ElectionCall},
};

use crate::{Checks, Conditions, Load, Workload, last, reading::Assumed};

/// A group of nodes that elects a leader.
#[derive(Debug)]
pub struct Elections;

impl Workload for Elections {
    type Op = Election;
    type Settings = ();

    const NAME: &'static str = "election";
    const ABOUT: &'static str = "each term has at most one leader, and no node goes back to an earlier term";
    const ASKS: &'static str = "Do all nodes agree on the leader?";
    const HARM: &'static str = "Two leaders act at once, and undo each other's work.";
    const FUNCTIONS: &'static [&'static str] = &["leader"];
    const ANY_CLIENT: bool = true;

    fn expects() -> Vec<&'static str> {
        vec!["one-leader-per-term"]
    }

    fn is_read(_: &ElectionCall) -> bool {
        true
    }

    fn checkers(_: &History<Election>, _: &Assumed, _: &str) -> Checks<Election> {
        Ok(vec![Box::new(OneLeaderPerTerm)])
    }

    fn load((): &(), conditions: &Conditions) -> Option<Load<Election>> {
        let ask = ElectionCall { key: None };
        Some(Load {
            calls: repeat(ask.clone()).boxed(),
            last: last::each_once::<Election>(conditions.settle, move || vec![ask]),
            watch: None,
        })
    }
}
