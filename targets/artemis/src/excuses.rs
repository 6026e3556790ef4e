//! The exits and outages that belong to the design of Artemis, for a given number of brokers.

use control::{Excuse, Excused};
use kit::caveat::{CRASHES, DEPOSING, STOPS};

use crate::{Options, health::NEITHER};

/// Returns the kinds of fault that can make a broker that runs look dead to the others.
pub(crate) fn silences() -> Vec<&'static str> {
    [DEPOSING, &["descriptors"]].concat()
}

/// Returns the excuses for this many brokers.
pub(crate) fn all(options: &Options, brokers: usize) -> Vec<Excuse> {
    let exit = |says: &str, why: &str| Excuse::new(Excused::Exit, why).saying(says);
    let after_a_failure = |excuse: Excuse| excuse.after(CRASHES).after(STOPS).after(&silences());
    let stuck = exit(
        "AMQ224079",
        "a broker's critical analyzer ends the process if a component does not respond for two minutes",
    );
    let mut excuses = vec![stuck.after(&["pause", "freeze", "disk"])];
    if brokers > 1 {
        let why = "an operator must decide which broker has the latest messages after both brokers of a pair have failed";
        let waiting = Excuse::new(Excused::Outage, why).saying(NEITHER);
        excuses.extend([
            after_a_failure(exit(
                "the backup exited with status 0",
                "a backup stops when it hands back to its primary or loses it, and then starts again as a backup",
            )),
            waiting.after(CRASHES).after(STOPS),
        ]);
    }
    if brokers > 2 && options.vote {
        // AMQ221002 is the last line of a broker that has stopped in an orderly way.
        excuses.push(after_a_failure(exit(
            "AMQ221002",
            "a primary that has lost its backup stops unless the other brokers vote for it",
        )));
    }
    excuses
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_primary_may_stop_only_if_there_is_a_vote_and_a_single_broker_must_recover() {
        let may_stop = |vote, brokers| {
            let excuses = all(
                &Options {
                    vote,
                    ..Options::default()
                },
                brokers,
            );
            excuses
                .iter()
                .any(|excuse| excuse.says.as_deref() == Some("AMQ221002"))
        };
        assert!(may_stop(true, 4) && !may_stop(false, 4) && !may_stop(true, 2));
        let single = all(&Options::default(), 1);
        assert!(single.iter().all(|excuse| excuse.covers == Excused::Exit));
    }
}
