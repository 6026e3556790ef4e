//! The assertions that the system under test has reported itself.

use checkers::assertion::{AssertionResult, AssertionState};

use crate::{Report, escape::inert};

/// The number of goals that are named in one line.
const NAMED: usize = 3;

impl Report {
    /// Adds the system's own assertions.
    #[must_use]
    pub fn with_assertions(mut self, mut all: Vec<AssertionResult>) -> Self {
        for AssertionResult { assertion, .. } in &mut all {
            assertion.message = inert(&assertion.message, 300);
            assertion.file = inert(&assertion.file, 300);
        }
        self.assertions = all;
        self
    }

    /// Says how many `sometimes` and `reachable` were reached, and names the first of the others. Returns `None` if there are none.
    pub(crate) fn goals(&self) -> Option<String> {
        let goals = self.assertions.iter();
        let (reached, missed): (Vec<_>, Vec<_>) = goals
            .filter(|it| it.assertion.kind.is_goal())
            .partition(|it| it.state == AssertionState::Reached);
        let all = reached.len() + missed.len();
        let mut text = format!("{} of {all} sometimes and reachable", reached.len());
        let names = missed.iter().take(NAMED);
        let names = Vec::from_iter(names.map(|it| format!("“{}”", it.assertion.message)));
        if !names.is_empty() {
            text += &format!("; not {}", names.join(", "));
        }
        if missed.len() > NAMED {
            text += &format!(" and {} more", missed.len() - NAMED);
        }
        (all > 0).then_some(text)
    }
}
