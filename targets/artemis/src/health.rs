//! Judges the health of the Artemis brokers from the status that they report, and decides which broker an operator would restart.

use std::time::{Duration, Instant};

use kit::Node;

/// The position of the primary among the brokers.
pub(crate) const PRIMARY: usize = 0;
/// The position of the backup.
const BACKUP: usize = 1;

/// The time for which both brokers of a pair may be active at once. This happens briefly when the primary returns after a failover
/// and takes over from its backup.
const APART: Duration = Duration::from_secs(5);
/// The time within which a passive broker must copy all messages. If its connection fails during the copy, the broker never tries
/// again and must be restarted.
const COPYING: Duration = Duration::from_secs(60);

/// The beginning of the description of a pair in which both brokers refuse clients.
pub(crate) const NEITHER: &str = "neither broker of the pair is active";

/// The answer of an active broker. A passive broker refuses connections.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Active {
    /// The ID that both brokers of a pair share.
    pub(crate) id: String,
    /// Whether another broker has a copy of all messages.
    pub(crate) copied: bool,
}

/// The state of the brokers.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Health {
    /// The primary serves, and its backup has all messages.
    Whole,
    /// The brokers are not healthy, but may still recover.
    Unhealthy {
        /// The position of the broker at fault.
        broker: usize,
        /// A description of the problem.
        why: String,
        /// The restart that is needed if this state lasts.
        cure: Option<Cure>,
    },
}

/// The restart of a broker.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Cure {
    /// The position of the broker.
    pub(crate) broker: usize,
    /// Whether the broker has forgotten its ID. If so, the restart restores the ID and deletes the broker's messages.
    pub(crate) forgot: bool,
    /// The time for which the problem must last before the broker is restarted.
    after: Duration,
}

/// Returns the state of the brokers. In `answers`, the first broker is the primary, and the second is its backup. The others are
/// voters, whose sole job is to decide which of these two may be active.
pub(crate) fn judge(answers: &[(Node, Result<Active, String>)]) -> Health {
    if let [(first, primary), (second, backup), ..] = answers {
        // The primary forgets its ID if it is killed while copying the messages of its backup. The two IDs then differ.
        let forgot = matches!((primary, backup), (Ok(a), Ok(b)) if a.id != b.id);
        let (why, broker, after) = match (primary, backup) {
            (Ok(_), Ok(_)) if forgot => {
                let why = format!("{first} no longer knows that {second} is its backup");
                (why, PRIMARY, APART)
            }
            (Ok(_), Ok(_)) => {
                let why = format!("{first} and {second} are both active");
                (why, BACKUP, APART)
            }
            (Ok(Active { copied: false, .. }), Err(_)) => {
                let why = format!("{second} does not have all messages yet");
                (why, BACKUP, COPYING)
            }
            (Err(_), Ok(_)) => {
                let why = format!("{second} is active instead of {first}");
                (why, PRIMARY, COPYING)
            }
            (Err(why), Err(_)) => {
                return Health::Unhealthy {
                    broker: PRIMARY,
                    why: format!("{NEITHER}; {first}: {why}"),
                    cure: None,
                };
            }
            (Ok(_), Err(_)) => return judge_each(answers),
        };
        let cure = Cure {
            broker,
            forgot,
            after,
        };
        return Health::Unhealthy {
            broker,
            why,
            cure: Some(cure),
        };
    }
    judge_each(answers)
}

/// Checks that every broker except the backup is active, and returns the resulting state.
fn judge_each(answers: &[(Node, Result<Active, String>)]) -> Health {
    let all = answers.iter().enumerate();
    let mut silent = all.filter_map(|(at, (node, answer))| match answer {
        Err(why) if at != BACKUP => Some((at, format!("{node}: {why}"))),
        _ => None,
    });
    match silent.next() {
        Some((broker, why)) => Health::Unhealthy {
            broker,
            why,
            cure: None,
        },
        None => Health::Whole,
    }
}

/// A timer for how long the brokers have needed the same restart.
#[derive(Debug, Default)]
pub(crate) struct Patient {
    since: Option<(Cure, Instant)>,
}

impl Patient {
    /// Returns the restart if it has been necessary for long enough.
    pub(crate) fn cure(&mut self, health: &Health, now: Instant) -> Option<Cure> {
        let Health::Unhealthy {
            cure: Some(cure), ..
        } = health
        else {
            self.since = None;
            return None;
        };
        match self.since {
            Some((same, since)) if same == *cure => {
                if now.saturating_duration_since(since) < cure.after {
                    return None;
                }
                self.since = None;
                Some(*cure)
            }
            _ => {
                self.since = Some((*cure, now));
                None
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Judges brokers with these answers: `Some((id, copied))` for an active broker, and `None` for one that refuses connections.
    fn health(answers: &[Option<(&str, bool)>]) -> Health {
        let answer = |(n, active): (usize, &Option<(&str, bool)>)| {
            let active = active.map(|(id, copied)| Active {
                id: id.to_owned(),
                copied,
            });
            let node = Node::new(format!("n{}", n + 1), "10.77.0.1");
            (node, active.ok_or_else(|| "refused".to_owned()))
        };
        let answers: Vec<_> = answers.iter().enumerate().map(answer).collect();
        judge(&answers)
    }

    #[test]
    fn a_pair_is_healthy_if_the_primary_serves_and_the_backup_has_all_messages() {
        let (whole, alone) = (Some(("a", true)), Some(("a", false)));
        let (voter, other) = (Some(("c", false)), Some(("b", false)));
        for answers in [&[alone][..], &[whole, None], &[whole, None, voter, voter]] {
            assert_eq!(health(answers), Health::Whole, "{answers:?}");
        }
        for (answers, expected, broker) in [
            (&[None][..], "n1: refused", None),
            (
                &[None, None],
                "neither broker of the pair is active; n1: refused",
                None,
            ),
            (&[whole, None, voter, None], "n4: refused", None),
            (&[alone, None], "n2 does not have all messages yet", Some(1)),
            (&[None, alone], "n2 is active instead of n1", Some(0)),
            (&[alone, alone], "n1 and n2 are both active", Some(1)),
            (
                &[other, alone],
                "n1 no longer knows that n2 is its backup",
                Some(0),
            ),
        ] {
            let Health::Unhealthy { why, cure, .. } = health(answers) else {
                panic!("{answers:?}");
            };
            assert_eq!(why, expected);
            assert_eq!(cure.map(|cure| cure.broker), broker);
            let forgot = cure.is_some_and(|cure| cure.forgot);
            assert_eq!(forgot, expected.contains("no longer knows"), "{expected}");
        }
    }

    #[test]
    fn a_silent_voter_is_blamed_and_not_the_primary() {
        let health = health(&[Some(("a", true)), None, Some(("c", false)), None]);
        assert!(
            matches!(health, Health::Unhealthy { broker: 3, .. }),
            "{health:?}"
        );
    }

    #[test]
    fn a_broker_is_restarted_only_if_the_reason_lasts() {
        let (mut patient, now) = (Patient::default(), Instant::now());
        let (apart, whole) = (health(&[Some(("a", false)); 2]), Health::Whole);
        for (health, after, expected) in [
            (&apart, 0, None),
            (&whole, 1, None),
            (&apart, 6, None),
            (&apart, 7, None),
            (&apart, 11, Some(1)),
            (&apart, 12, None),
        ] {
            let now = now + Duration::from_secs(after);
            let cured = patient.cure(health, now).map(|cure| cure.broker);
            assert_eq!(cured, expected, "after {after} s");
        }
    }
}
