//! What identifies the bug behind a finding: what was seen, and what it may need. The index keeps this for each finding, so that it can be
//! compared with a bug that is accepted later, also when the run's folder is gone.

use serde::{Deserialize, Serialize};

use super::{Cause, Likeness, Need, Occurrence};

/// The identity of a finding's bug.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Identity {
    /// What was seen, and the faults that it needs or that were near it.
    pub cause: Cause,
    /// The faults before the finding. Of equal ones, only the first and the last are listed.
    had: Vec<Need>,
    /// The worse harm of another finding of the run, from which this one may follow. One lost write shows as several anomalies.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub follows: Option<String>,
}

impl Identity {
    pub fn of(seen: &Occurrence) -> Self {
        let all = &seen.had;
        let is_outer =
            |at: &usize| !all[..*at].contains(&all[*at]) || !all[at + 1..].contains(&all[*at]);
        Self {
            cause: seen.cause().clone(),
            had: (0..all.len())
                .filter(is_outer)
                .map(|at| all[at].clone())
                .collect(),
            follows: None,
        }
    }

    /// Returns whether the finding is of the bug with this cause.
    pub fn is_of(&self, bug: &Cause) -> bool {
        let as_worse = |shows: &String| Cause {
            shows: shows.clone(),
            ..self.cause.clone()
        };
        bug.explains(&self.cause, &self.had)
            || self
                .follows
                .iter()
                .any(|it| bug.explains(&as_worse(it), &self.had))
    }

    /// Returns whether the finding is of another bug, although it has the fingerprint of the bug with this cause. The faults near a
    /// finding are a matter of chance, so they alone do not show that.
    pub fn contradicts(&self, bug: &Cause) -> bool {
        let says_another = bug.says != self.cause.says || bug.logs != self.cause.logs;
        !self.is_of(bug)
            && (bug.tested || says_another && bug.compare_failure(&self.cause) == Likeness::Other)
    }
}
