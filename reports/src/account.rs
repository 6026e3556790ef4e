//! The account of what was asked, and what happened. Runs, hunts and tests of adapters enter all that they are asked for before they
//! begin. An entry is open until evidence closes it, and an open entry rules out a pass, so what the code forgets is named too.

use std::fmt;

use checkers::{Cause, Check, Evidence, Verdict};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The name of the check.
pub const CHECK: &str = "account";
/// The code of the doubt that something was asked for, and did not happen.
pub const OPEN: &str = "account/open";
/// The same for a written step.
const STEP_OPEN: &str = "coverage/script-not-followed";
/// The largest number of entries that a message names.
const NAMED: usize = 8;

/// What can be asked for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Sort {
    /// A workload.
    Workload,
    /// A check.
    Check,
    /// A step of a written story, or a fault of a script or a sequence.
    Step,
    /// A kind of fault, or one with an aim: `kill@leader`.
    Fault,
    /// Something that a hunt as a whole must reach, such as a change of leader.
    Goal,
    /// Something that the server lacks, and that is left out: a function of a workload such as `cas`, or a command such as `INFO`.
    Feature,
}

/// What has become of an entry. Of two reports about it, the later variant counts.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
pub enum State {
    /// Nothing is known.
    Asked,
    /// It was not drawn, or had no occasion. That is no failure.
    Untried,
    /// It was due, and did not happen.
    Missed,
    /// It happened.
    Done,
}

/// One thing that was asked for.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Entry {
    /// What it is.
    pub sort: Sort,
    /// Its name among those of its sort.
    pub name: String,
    /// Whether a pass needs it. A default, or a choice of a hunt, is only listed.
    pub required: bool,
    /// What has become of it.
    pub state: State,
    /// The evidence, or the reason.
    pub why: String,
}

impl Entry {
    /// Returns whether it rules out a pass.
    pub fn is_open(&self) -> bool {
        self.required && matches!(self.state, State::Asked | State::Missed)
    }

    fn label(&self) -> String {
        let sort = match self.sort {
            Sort::Workload => "workload ",
            Sort::Check => "check ",
            Sort::Step => "step ",
            Sort::Fault => "fault ",
            Sort::Goal | Sort::Feature => "",
        };
        format!("{sort}{}", self.name)
    }
}

impl fmt::Display for Entry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ({})", self.label(), self.why)
    }
}

/// All entries, in the order in which they were made.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Account(Vec<Entry>);

impl Account {
    /// The name of the file in a run's folder.
    pub const FILE: &str = "account.json";

    /// Enters something. It is required if anybody requires it.
    pub fn ask(&mut self, sort: Sort, name: &str, required: bool) {
        self.entry(sort, name).required |= required;
    }

    /// Says what has become of something. If nobody has asked for it, it is only listed.
    pub fn report(&mut self, sort: Sort, name: &str, state: State, why: impl Into<String>) {
        let entry = self.entry(sort, name);
        if state > entry.state {
            (entry.state, entry.why) = (state, why.into());
        }
    }

    /// Enters a goal with its result.
    pub fn goal(&mut self, name: &str, is_met: bool, why: impl Into<String>) {
        let state = if is_met { State::Done } else { State::Missed };
        self.ask(Sort::Goal, name, true);
        self.report(Sort::Goal, name, state, why);
    }

    /// Adds the entries of another account. What has happened in either has happened.
    pub fn add(&mut self, other: &Self) {
        for it in &other.0 {
            self.ask(it.sort, &it.name, it.required);
            self.report(it.sort, &it.name, it.state, &it.why);
        }
    }

    fn entry(&mut self, sort: Sort, name: &str) -> &mut Entry {
        let known = (self.0.iter()).position(|it| it.sort == sort && it.name == name);
        let at = known.unwrap_or(self.0.len());
        self.0.extend(known.is_none().then(|| Entry {
            sort,
            name: name.to_owned(),
            required: false,
            state: State::Asked,
            why: "nothing shows that it happened".to_owned(),
        }));
        &mut self.0[at]
    }

    /// Returns all entries.
    pub fn entries(&self) -> &[Entry] {
        &self.0
    }

    /// Returns the entry with this name.
    pub fn get(&self, sort: Sort, name: &str) -> Option<&Entry> {
        self.0.iter().find(|it| it.sort == sort && it.name == name)
    }

    /// Returns the entries that rule out a pass.
    pub fn open(&self) -> impl Iterator<Item = &Entry> {
        self.0.iter().filter(|it| it.is_open())
    }

    /// Returns the other entries that did not happen.
    pub fn listed(&self) -> impl Iterator<Item = &Entry> {
        (self.0.iter()).filter(|it| !it.is_open() && it.state != State::Done)
    }

    /// Returns the check `account` of a run. Its notes are the entries that are only listed.
    pub fn check(&self) -> Check {
        let verdict = match self.open().next() {
            None => {
                let done = self.0.iter().filter(|it| it.state == State::Done).count();
                Verdict::Pass(Evidence {
                    counts: vec![("entries with evidence".to_owned(), done as u64)],
                    notes: by_reason(self.listed()),
                    ..Evidence::default()
                })
            }
            Some(_) => {
                let has_step = self.open().any(|it| it.sort == Sort::Step);
                let all = by_reason(self.open()).join("; ");
                Verdict::Unknown(Cause {
                    code: if has_step { STEP_OPEN } else { OPEN }.to_owned(),
                    text: format!("this was asked for, and did not happen: {all}"),
                    remedy: format!(
                        "remove the reason, or do not ask for it; {} has every entry",
                        Self::FILE
                    ),
                })
            }
        };
        Check {
            name: CHECK.to_owned(),
            decides: "each workload, check, written step and named fault has happened".to_owned(),
            verdict,
            took: std::time::Duration::ZERO,
        }
    }
}

/// Names entries, with one text for each reason.
pub(crate) fn by_reason<'a>(entries: impl Iterator<Item = &'a Entry>) -> Vec<String> {
    let mut groups: Vec<(&str, Vec<String>)> = Vec::new();
    for entry in entries {
        match groups.iter_mut().find(|it| it.0 == entry.why) {
            Some((_, names)) => names.push(entry.label()),
            None => groups.push((&entry.why, vec![entry.label()])),
        }
    }
    let text = |(why, names): (&str, Vec<String>)| match names.len().saturating_sub(NAMED) {
        0 => format!("{} ({why})", names.join(", ")),
        more => format!("{} and {more} more ({why})", names[..NAMED].join(", ")),
    };
    groups.into_iter().map(text).collect()
}

#[cfg(test)]
mod tests {
    use super::{State::*, *};

    fn after(required: bool, reports: &[State]) -> Account {
        let mut account = Account::default();
        account.ask(Sort::Fault, "kill", required);
        for state in reports {
            account.report(Sort::Fault, "kill", *state, "why");
        }
        account
    }

    #[test]
    fn only_evidence_or_a_lack_of_draws_closes_an_entry() {
        for (required, reports, word, listed) in [
            (true, &[][..], "unknown", 0),
            (true, &[Missed, Untried], "unknown", 0),
            (true, &[Untried], "pass", 1),
            (true, &[Missed, Done, Missed], "pass", 0),
            (false, &[Missed], "pass", 1),
            (false, &[], "pass", 1),
        ] {
            let account = after(required, reports);
            let seen = (account.check().verdict.word(), account.listed().count());
            assert_eq!(seen, (word, listed), "{required} {reports:?}");
        }
    }

    #[test]
    fn a_sum_requires_what_either_does_and_has_the_evidence_of_both() {
        let mut sum = after(false, &[Missed]);
        sum.add(&after(true, &[Untried]));
        assert_eq!(sum.open().count(), 1);
        sum.add(&after(false, &[Done]));
        assert_eq!(sum.open().count(), 0);
    }
}
