//! The rule by which the end of a process is judged. Every schedule only records what it sees.

use checkers::health::CRASHED;
use control::STARVED;

use super::{Ended, Excuses, excuses::Why};

/// The code of the warning about an orderly end at a start.
pub const STARTED_AGAIN: &str = "started-again";

/// What an exit means for the run.
#[derive(PartialEq, Eq)]
pub(super) enum Ruling {
    Excused(Why),
    /// The machine had no memory for the process.
    Starved,
    /// A port or a lock may not have been free yet. If no start works, the last one is judged.
    StartedAgain,
    Crash,
}

impl Excuses<'_> {
    pub(super) fn rule(&self, ended: &Ended) -> Ruling {
        match self.for_exit(ended) {
            Some(why) => Ruling::Excused(why),
            None if ended.exit.ending == STARVED => Ruling::Starved,
            None if self.health.was_retried(ended) && ended.is_orderly() => Ruling::StartedAgain,
            None => Ruling::Crash,
        }
    }

    /// Returns whether an exit is a finding that fails the run.
    pub fn fails(&self, ended: &Ended) -> bool {
        self.terms.fails_on(CRASHED) && self.rule(ended) == Ruling::Crash
    }

    /// Returns whether the run already fails because of a crash.
    pub fn has_crashed(&self) -> bool {
        self.health.exits.iter().any(|ended| self.fails(ended))
    }

    /// Returns an exit that stands against a pass even where the server may refuse to start, in words.
    pub fn violent_end(&self) -> Option<String> {
        self.health.exits.iter().find_map(|ended| {
            let how = match self.rule(ended) {
                Ruling::Starved => " for lack of memory".to_owned(),
                _ if self.fails(ended) && !ended.is_orderly() => {
                    super::nodes::how(&ended.exit.ending)
                }
                _ => return None,
            };
            Some(format!("the process on {} ended{how}", ended.exit.node))
        })
    }
}
