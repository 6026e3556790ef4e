//! Decides whether a try shows the same bug as the run that it repeats. A hunt makes the ids of its bugs from the same marks.

use std::collections::BTreeSet;

use cause::{Cause, Likeness, signature::is_same};
use reports::{
    FindingEntry,
    escape::{VALUE, inert},
};
use store::recorded::signature::Mark;

use super::outcome::Outcome;

/// The beginning of the comment with which a configuration file names a bug.
const COMMENT: &str = "# schism repro looks for ";
/// What it names for a bug that shows in the data. Which anomaly comes of such a bug depends on the calls around it.
const WRONG_DATA: &str = "wrong data";

/// The violations to look for.
#[derive(Debug, Clone, Default)]
pub struct Wanted {
    /// Their codes. If this is empty, any violation counts.
    pub classes: Vec<String>,
    /// Their marks. If this is empty, the codes alone decide.
    marks: BTreeSet<Mark>,
    /// The comments of their file, each without its beginning.
    lines: Vec<String>,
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
    /// An outage with the answer and the complaints of this cause.
    Outage(Cause),
    /// The failure of this cause, in a run that has only its conditions.
    Within(Cause),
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
            Beyond::Words(says) => own.any(|it| is_same(says, &it.seen.cause().says)),
            Beyond::Outage(cause) => {
                own.any(|it| cause.compare_failure(it.seen.cause()) > Likeness::Other)
            }
            Beyond::Within(cause) => own.any(|it| cause.is_shown_alone_by(&it.seen)),
            Beyond::Cause(cause) => own.any(|it| it.seen.likeness(cause) > Likeness::Other),
        }
    }

    /// Looks for the findings with these codes and marks.
    pub(super) fn new(codes: impl IntoIterator<Item = String>, marks: BTreeSet<Mark>) -> Self {
        Self {
            classes: Vec::from_iter(BTreeSet::from_iter(codes)),
            marks,
            ..Self::default()
        }
    }

    /// Looks for what the comments of a configuration file name.
    pub(super) fn in_file(text: &str) -> Self {
        let named = text.lines().filter_map(|line| line.strip_prefix(COMMENT));
        let lines = Vec::from_iter(named.map(|it| it.trim().to_owned()));
        let marks = BTreeSet::from_iter(lines.iter().filter(|it| *it != WRONG_DATA).map(|named| {
            let (code, signature) = named.split_once(':').unwrap_or((named.as_str(), ""));
            Mark::new(code.trim(), signature, None)
        }));
        Self {
            lines,
            ..Self::new(marks.iter().map(|it| it.code.clone()), marks.clone())
        }
    }

    /// Returns the comments for a configuration file.
    pub(super) fn comments(&self) -> String {
        let comment = |line: &str| format!("{COMMENT}{}\n", line.trim_end());
        if !self.lines.is_empty() && !self.is_named {
            return self.lines.iter().map(|it| comment(it)).collect();
        }
        let is_own = |it: &Mark| checkers::own::is_own(&it.code);
        if !self.signatures().is_empty() || self.marks.iter().any(is_own) {
            let lines = self
                .marks
                .iter()
                .map(|it| comment(&format!("{}: {}", it.code, it.signature)));
            return String::from_iter(BTreeSet::from_iter(lines));
        }
        // The file of a crash state names its cause in its schedule.
        let is_data = !self.marks.is_empty()
            && self.marks.iter().all(is_wrong_data)
            && !matches!(self.beyond, Beyond::Cause(_));
        String::from_iter(is_data.then(|| comment(WRONG_DATA)))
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
        // A comment with only a code allows any signature.
        let is_shown = |by: &Mark| {
            self.marks
                .iter()
                .any(|it| match self.lines.contains(&it.code) {
                    true => it.oracle() == by.oracle(),
                    false => it.is_shown_by(by),
                })
        };
        match self.marks.is_empty() {
            _ if self.takes_wrong_data() => {
                mark.is_some_and(|it| is_wrong_data(it) || is_shown(it))
            }
            true => has_code,
            false => mark.is_some_and(is_shown) && (has_code || !self.is_named),
        }
    }

    fn takes_wrong_data(&self) -> bool {
        !self.is_named && self.lines.iter().any(|it| it == WRONG_DATA)
    }

    /// Returns the signatures that are wanted.
    pub fn signatures(&self) -> BTreeSet<&str> {
        let all = self.marks.iter().map(|mark| mark.signature.as_str());
        all.filter(|signature| !signature.is_empty()).collect()
    }

    /// Names the codes: `lost-write or stale-read`.
    pub fn codes_text(&self) -> String {
        if let (Beyond::Cause(cause), false) = (&self.beyond, self.is_named) {
            return inert(
                &format!("a failure {}", cause.words()),
                reports::escape::PROSE,
            );
        }
        let mut names = self.classes.clone();
        if self.takes_wrong_data() {
            names.push(WRONG_DATA.to_owned());
        }
        match names.is_empty() {
            true => "any violation".to_owned(),
            false => inert(&names.join(" or "), reports::escape::PROSE),
        }
    }

    /// Names the codes and the signatures: `crashed (“panic the index is broken”)`.
    pub fn text(&self) -> String {
        let signatures = self.signatures().into_iter();
        let each = signatures.map(|it| format!(" (“{}”)", inert(it, VALUE)));
        self.codes_text() + &String::from_iter(each)
    }
}

fn is_wrong_data(mark: &Mark) -> bool {
    mark.says().is_empty() && mark.documented != Some(true)
}

#[cfg(test)]
mod tests {
    use checkers::health::{CRASHED, NO_RESTART};

    use super::*;

    fn wanted(code: &str, signature: &str, documented: Option<bool>) -> Wanted {
        let mark = Mark::new(code, signature, documented);
        Wanted::new([code.to_owned()], [mark].into())
    }

    fn counts(wanted: &Wanted, code: &str, signature: &str, documented: bool) -> bool {
        let found = FindingEntry {
            number: 1,
            finding: checkers::Finding::new(code),
            during: Vec::new(),
        };
        let mark = Mark::new(code, signature, Some(documented));
        wanted.counts(&found, Some(&mark))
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
    fn the_file_of_an_anomaly_takes_other_anomalies_but_no_crash_and_nothing_documented() {
        let text = wanted("lost-write", "", Some(false)).comments();
        let mut of_file = Wanted::in_file(&text);
        assert_eq!(
            (of_file.text(), of_file.comments()),
            (WRONG_DATA.into(), text)
        );
        assert!(counts(&of_file, "G1b", "", false));
        assert!(!counts(&of_file, "stale-read", "", true));
        assert!(!counts(&of_file, CRASHED, "", false));
        of_file.only("lost-write");
        assert!(counts(&of_file, "lost-write", "", false) && !counts(&of_file, "G1b", "", false));
        assert_eq!(wanted("stale-read", "", Some(true)).comments(), "");
    }

    #[test]
    fn a_comment_with_only_a_code_allows_any_last_words() {
        let takes = |named, code| {
            counts(
                &Wanted::in_file(&format!("{COMMENT}{named}\r\n")),
                code,
                "bad page",
                false,
            )
        };
        assert!(takes("no-restart", NO_RESTART) && takes("crashed", NO_RESTART));
        assert!(!takes("no-restart:", NO_RESTART) && !takes("no-restart", "no-recovery"));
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
