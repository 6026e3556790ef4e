//! The broadcast workload: clients send messages to any node, and in the end every node must have all messages. The workload is
//! modelled on the `broadcast` workload of Kyle Kingsbury's Maelstrom.

use checkers::{Everywhere, convergence::Holds};
use history::{
    History,
    foreign::{Imported, Keys},
    ops::{Set, SetCall, SetOp},
};

use crate::{
    Checks, Conditions, Error, Load, Reads, Shape, Workload,
    reading::{self, Assumed, Note, Reading, Text},
    set,
};

/// Messages that spread to every node.
#[derive(Debug)]
pub struct Broadcasts;

impl Workload for Broadcasts {
    type Op = Set;
    type Settings = ();

    const NAME: &'static str = "broadcast";
    const ABOUT: &'static str = "every node gets every message";
    const ASKS: &'static str = "Does every node get every message in the end?";
    const HARM: &'static str = "Some users never see a message that others have.";
    const FUNCTIONS: &'static [&'static str] = &["add", "read"];
    const ANY_CLIENT: bool = true;
    const OTHER_FUNCTIONS: &'static [&'static str] = &["broadcast"];
    const ONLY_AT_THE_END: &'static [&'static str] = &["everywhere"];
    const HOLDS: Option<Holds<Set>> = set::Sets::HOLDS;

    fn expects() -> Vec<&'static str> {
        vec!["everywhere"]
    }

    fn is_read(call: &SetCall) -> bool {
        call.op == SetOp::Read
    }

    fn changes(call: &SetCall) -> bool {
        !Self::is_read(call)
    }

    fn needs_final_reads(_: &str) -> &'static [&'static str] {
        &["missing-message", "forgotten-message"]
    }

    fn checkers(_: &History<Set>, _: &Assumed, _: &str) -> Checks<Set> {
        Ok(vec![Box::new(Everywhere)])
    }

    /// Accepts only Maelstrom's name of the call. With `add`, a history of broadcasts looks the same as that of a set.
    fn fits(shape: &Shape) -> bool {
        shape.has("broadcast")
    }

    fn import(text: Text<'_>, how: &Reading) -> Result<(Imported<Set>, Vec<Note>), Error> {
        let keys = how.keys.or(Some(Keys::InField));
        reading::sets(text, &Reading { keys, ..*how })
    }

    fn load((): &(), conditions: &Conditions) -> Option<Load<Set>> {
        Some(set::only_one(
            conditions.seed.derive("broadcast"),
            Reads::default(),
            conditions,
        ))
    }
}
