//! Decides whether a try shows the same bug as the run that it repeats. A hunt makes the ids of its bugs from the same marks.

use std::collections::BTreeSet;

use reports::{
    FindingEntry,
    escape::{VALUE, inert},
};

use super::outcome::Outcome;
use crate::{
    cause::{Cause, Likeness},
    recorded::signature::Mark,
};

/// The beginning of the comment with which a configuration file names a bug.
const COMMENT: &str = "# schism repro looks for ";

/// The violations to look for.
#[derive(Debug, Clone, Default)]
pub(crate) struct Wanted {
    /// Their codes. If this is empty, any violation counts.
    pub(crate) classes: Vec<String>,
    /// Their marks. If this is empty, the codes alone decide.
    marks: BTreeSet<Mark>,
    /// Whether the user has named the code, so that no other one stands for it.
    is_named: bool,
    /// What counts in place of the marks, or besides them.
    pub(super) beyond: Beyond,
}

/// A way to know a bug that does not depend on the name of an anomaly.
#[derive(Debug, Clone, Default)]
pub(super) enum Beyond {
    #[default]
    Nothing,
    /// Any missing data counts too.
    Lack,
    /// Whatever has this value of [`Cause::says`].
    Words(String),
    /// Whatever the run's own experiments trace to this cause.
    Cause(Cause),
}

impl Wanted {
    /// Looks for a server that fails as in this cause, or else for any wrong data.
    pub(crate) fn by_words(&mut self, cause: &Cause) {
        self.beyond = Beyond::Words(cause.says.clone());
    }

    /// Returns true if a finding of a run is wanted.
    pub(super) fn is_shown(&self, found: &FindingEntry, outcome: &Outcome) -> bool {
        let mut own = outcome
            .symptoms
            .iter()
            .filter(|it| it.caveat.is_none() && it.marks.iter().any(|mark| mark.0 == found.number));
        let by_mark = self.counts(found, outcome.mark(found));
        match &self.beyond {
            _ if self.is_named => by_mark,
            Beyond::Nothing => by_mark,
            Beyond::Lack => by_mark || own.any(|it| it.seen.harm.is_lack()),
            Beyond::Words(says) => own.any(|it| it.seen.cause().says == *says),
            Beyond::Cause(cause) => own.any(|it| it.seen.likeness(cause) > Likeness::Other),
        }
    }

    /// Looks for the findings with these codes and marks.
    pub(super) fn new(codes: impl IntoIterator<Item = String>, marks: BTreeSet<Mark>) -> Self {
        Self {
            classes: Vec::from_iter(BTreeSet::from_iter(codes)),
            marks,
            is_named: false,
            beyond: Beyond::Nothing,
        }
    }

    /// Looks for what the comments of a configuration file name.
    pub(super) fn in_file(text: &str) -> Self {
        let named = text.lines().filter_map(|line| line.strip_prefix(COMMENT));
        let marks = BTreeSet::from_iter(named.map(|named| {
            let (code, signature) = named.split_once(':').unwrap_or((named, ""));
            Mark::new(code.trim(), signature, None)
        }));
        Self::new(marks.iter().map(|it| it.code.clone()), marks.clone())
    }

    /// Returns the comments for a configuration file. There are none if no finding has a signature.
    pub(super) fn comments(&self) -> String {
        let marks = self.marks.iter().filter(|_| !self.signatures().is_empty());
        let line = |it: &Mark| format!("{COMMENT}{}: {}", it.code, it.signature);
        let lines = BTreeSet::from_iter(marks.map(line));
        String::from_iter(lines.iter().map(|line| format!("{}\n", line.trim_end())))
    }

    /// Looks only for findings with this code.
    pub(super) fn only(&mut self, class: &str) {
        self.classes = vec![class.to_owned()];
        self.marks.retain(|mark| mark.code == class);
        self.is_named = true;
    }

    /// Returns true if a finding is one of those that are wanted. A finding that merely follows from another one has no mark.
    fn counts(&self, found: &FindingEntry, mark: Option<&Mark>) -> bool {
        let has_code = self.classes.is_empty() || self.classes.contains(&found.code);
        let is_shown = |by: &Mark| self.marks.iter().any(|it| it.is_shown_by(by));
        match self.marks.is_empty() {
            true => has_code,
            false => mark.is_some_and(is_shown) && (has_code || !self.is_named),
        }
    }

    /// Returns the signatures that are wanted.
    pub(crate) fn signatures(&self) -> BTreeSet<&str> {
        let all = self.marks.iter().map(|mark| mark.signature.as_str());
        all.filter(|signature| !signature.is_empty()).collect()
    }

    /// Names the codes: `lost-write or stale-read`.
    pub(crate) fn codes_text(&self) -> String {
        if let (Beyond::Cause(cause), false) = (&self.beyond, self.is_named) {
            return inert(
                &format!("a failure {}", cause.words()),
                reports::escape::PROSE,
            );
        }
        match self.classes.is_empty() {
            true => "any violation".to_owned(),
            false => inert(&self.classes.join(" or "), reports::escape::PROSE),
        }
    }

    /// Names the codes and the signatures: `crashed (“panic the index is broken”)`.
    pub(crate) fn text(&self) -> String {
        let signatures = self.signatures().into_iter();
        let each = signatures.map(|it| format!(" (“{}”)", inert(it, VALUE)));
        self.codes_text() + &String::from_iter(each)
    }
}

#[cfg(test)]
mod tests {
    use checkers::health::{CRASHED, NO_RESTART};
    use serde_json::json;

    use super::*;

    fn wanted(code: &str, signature: &str, documented: Option<bool>) -> Wanted {
        let mark = Mark::new(code, signature, documented);
        Wanted::new([code.to_owned()], [mark].into())
    }

    fn counts(wanted: &Wanted, code: &str, signature: &str, documented: bool) -> bool {
        let found = json!({
            "number": 1, "code": code, "title": "", "property": "", "explanation": "", "witness": [], "from": 0, "until": 0,
            "minimal": true, "confidence": "", "more": 0, "during": [],
        });
        let mark = Mark::new(code, signature, Some(documented));
        wanted.counts(&serde_json::from_value(found).unwrap(), Some(&mark))
    }

    #[test]
    fn a_crash_is_shown_again_only_by_one_with_its_signature_also_from_a_file() {
        let of_run = wanted(CRASHED, "panic: bad index", Some(false));
        let of_file = Wanted::in_file(&format!("{}faults: kill\n", of_run.comments()));
        for mut wanted in [of_run, of_file] {
            assert!(counts(&wanted, CRASHED, "panic: bad index", false));
            assert!(counts(&wanted, NO_RESTART, "panic: bad index", false));
            assert!(!counts(&wanted, CRASHED, "panic: bad lock", false));
            assert!(!counts(&wanted, "stale-read", "", false));
            wanted.only(CRASHED);
            assert!(counts(&wanted, CRASHED, "panic: bad index", false));
            assert!(!counts(&wanted, CRASHED, "panic: bad lock", false));
            assert!(!counts(&wanted, NO_RESTART, "panic: bad index", false));
        }
    }

    #[test]
    fn without_marks_the_code_decides() {
        let mut wanted = Wanted::in_file("# a remark\nfaults: kill\n");
        assert!(counts(&wanted, CRASHED, "anything", false));
        wanted.only("stale-read");
        assert!(counts(&wanted, "stale-read", "", true));
        assert!(!counts(&wanted, CRASHED, "anything", false));
    }

    #[test]
    fn documented_behaviour_does_not_show_a_bug_again() {
        let shown = |was, is| counts(&wanted("stale-read", "", was), "stale-read", "", is);
        assert!(shown(Some(false), false) && !shown(Some(false), true));
        assert!(shown(Some(true), true) && shown(Some(true), false) && shown(None, true));
    }
}
