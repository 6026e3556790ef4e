//! What a run with `schedule: crashes` has tried, and the check that says so.

use std::path::Path;

use checkers::{Cause, Check, Evidence, Verdict};
use reports::{
    number::{count, grouped},
    states,
};
use serde::{Deserialize, Serialize};

/// The code of the doubt that some states got no verdict, or that there were none.
pub const UNDECIDED: &str = "crashes/undecided";

/// The contents of `crashes.json`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Tally {
    /// The number of file operations in the first recording.
    pub operations: u64,
    /// The number of different states that are known. It grows with each recovery that is recorded.
    pub states: u64,
    /// How many of them are crashes during a recovery.
    pub in_recovery: u64,
    /// The number of their classes.
    pub classes: u64,
    /// The number of states that were tried.
    pub tried: u64,
    /// How many of those showed a violation.
    pub failed: u64,
    /// How many showed a failure that is part of the system's design.
    pub excused: u64,
    /// How many got no verdict.
    pub undecided: u64,
    /// The reason of the first of those, or a [doubt](Self::doubt) about all trials.
    pub why_undecided: String,
    /// The number of labs in which states were tried.
    pub labs: u64,
    /// The time spent on trying them.
    pub seconds: f64,
    /// The mean milliseconds of a state in which the servers came back at once: first those of the servers, from their two starts until they
    /// served, and then those of the calls, and those of all else.
    pub milliseconds: [f64; 3],
    /// What was left out, and why.
    pub notes: Vec<String>,
    /// Whether the run has looked for the states of a cause, and the recording has none any more.
    pub is_cause_gone: bool,
    /// Whether a control has failed in a further lab, so that the recording may lack some of the data.
    pub has_failed_control: bool,
    /// Whether there was no time to list all states, so that only a sample is counted and tried.
    pub is_sample: bool,
    /// The ids of the runs that have the further bugs.
    pub others: Vec<String>,
}

impl Tally {
    /// The name of the file.
    pub const FILE: &str = "crashes.json";

    /// Records why the trials show nothing even if they pass, unless there is such a reason already.
    pub fn doubt(&mut self, why: Option<String>) {
        if self.why_undecided.is_empty() {
            self.why_undecided = why.unwrap_or_default();
        }
    }

    /// Returns all that a reader should know about the trials.
    fn remarks(&self) -> Vec<String> {
        let own = [
            (
                self.is_cause_gone,
                "the recording has no state of the cause any more",
            ),
            (
                self.has_failed_control,
                "a control has failed, so the recording may lack some of the data",
            ),
            (
                self.is_sample,
                "listing all states would take more than half of the time that is left, so only a sample is counted and tried",
            ),
        ];
        let own = own.into_iter().filter(|it| it.0).map(|it| it.1.to_owned());
        self.notes.iter().cloned().chain(own).collect()
    }

    /// Reads the file of a run, if it has one.
    pub fn read(dir: &Path) -> Option<Self> {
        let mut tally = serde_json::from_slice(&std::fs::read(dir.join(Self::FILE)).ok()?).ok()?;
        migrate::crash_tally(&mut tally);
        serde_json::from_value(tally).ok()
    }

    /// Returns whether every state was tried, and nothing speaks against the recording.
    pub fn is_exhausted(&self) -> bool {
        self.states > 0
            && self.tried == self.states
            && self.why_undecided.is_empty()
            && !(self.has_failed_control || self.is_sample)
    }

    /// Says how far the run got: `884 states, 884 tried: all of them`.
    pub fn words(&self) -> String {
        let all = if self.is_exhausted() {
            ": all of them"
        } else {
            ""
        };
        let mut words = format!(
            "{}, {} tried{all}",
            count(self.states, "state", "states"),
            grouped(self.tried)
        );
        for (n, what) in [
            (self.failed, "failed"),
            (self.excused, "failed as expected"),
            (self.undecided, "without a verdict"),
        ] {
            words.extend((n > 0).then(|| format!("; {} {what}", grouped(n))));
        }
        words
    }

    /// Returns the check `states`. Its findings are those of the other checks.
    pub(crate) fn check(&self) -> Check {
        let counts = [
            ("file operations", self.operations),
            (states::KNOWN, self.states),
            ("states of a recovery", self.in_recovery),
            (states::TRIED, self.tried),
        ];
        let doubt = |text| {
            Verdict::Unknown(Cause {
                code: UNDECIDED.to_owned(),
                text,
                remedy: "read log.txt and the logs of the nodes; raise run.settle or run.time"
                    .to_owned(),
            })
        };
        Check {
            name: states::CHECK.to_owned(),
            decides: format!(
                "each crash state that was tried has a verdict ({})",
                self.words()
            ),
            verdict: match self {
                Self { undecided: 0, .. } if !self.why_undecided.is_empty() => {
                    doubt(self.why_undecided.clone())
                }
                // A fix may leave no state at all, as when every write is now synced.
                Self { tried: 0, .. }
                    if !(self.is_cause_gone && self.states == 0 && self.operations > 0) =>
                {
                    doubt(
                        [
                            &["no crash state was tried".to_owned()],
                            &self.remarks()[..],
                        ]
                        .concat()
                        .join("; "),
                    )
                }
                Self { undecided: 1.., .. } => doubt(format!(
                    "{}; the first: {}",
                    self.words(),
                    self.why_undecided
                )),
                _ => Verdict::Pass(Evidence {
                    counts: counts.map(|(what, n)| (what.to_owned(), n)).into(),
                    notes: self.remarks(),
                    ..Evidence::default()
                }),
            },
            took: std::time::Duration::ZERO,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_states_with_a_verdict_make_a_pass_and_only_all_of_them_are_called_all() {
        let tally = |tried, undecided| Tally {
            states: 1884,
            tried,
            undecided,
            ..Tally::default()
        };
        assert_eq!(
            tally(1884, 0).words(),
            "1,884 states, 1,884 tried: all of them"
        );
        assert_eq!(
            tally(90, 1).words(),
            "1,884 states, 90 tried; 1 without a verdict"
        );
        let passes = |tally: Tally| matches!(tally.check().verdict, Verdict::Pass(_));
        assert_eq!(
            [tally(90, 0), tally(90, 1), tally(0, 0)].map(passes),
            [true, false, false]
        );
        let (mut empty, mut foreign) = (tally(1884, 0), tally(1884, 0));
        empty.doubt(Some("nothing was recorded".to_owned()));
        foreign.has_failed_control = true;
        assert!(!empty.is_exhausted() && !foreign.is_exhausted() && !passes(empty));
        let mut hurried = tally(1884, 0);
        hurried.is_sample = true;
        assert!(!hurried.is_exhausted() && passes(hurried));
        let gone = |states, operations| Tally {
            states,
            operations,
            is_cause_gone: true,
            ..Tally::default()
        };
        assert_eq!(
            [gone(0, 9), gone(5, 9), gone(0, 0)].map(passes),
            [true, false, false]
        );
    }
}
