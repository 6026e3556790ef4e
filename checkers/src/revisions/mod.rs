//! The checker `revisions`: a key-value store behaves as etcd's "API guarantees" say.
//!
//! The store itself says in which order it made the changes, by their revisions, so no search is needed:
//! - `timeline` places each change at its revision. It knows acknowledged calls, and those of unknown outcome whose values were seen.
//! - `states` compares each answer with the state at its revision, and each watch with the changes that it covers.
//! - `refusals` decides whether a call had to be refused, and whether it could be.
//! - This file checks that revisions follow real time.
//!
//! The checker is **sound**. It is **incomplete** in three ways. A missing key is excused if a delete of unknown outcome, or the end of its
//! lease, may have removed it at a revision that no known call has. That lease may be one of a put of unknown outcome. A lease of less than
//! a minute may end at any time. A watch need not show the changes after its last one.
//!
//! The check takes O(n k log n) time for n calls on k keys.

mod refusals;
mod states;
mod timeline;

use history::{
    Codec, History, Outcome, Span,
    ops::{Mvcc, MvccCall, MvccReturn},
};

use self::timeline::Timeline;
use crate::{
    Budget, Cause, Checker, Verdict,
    findings::{CERTAIN, Findings, Told, evidence},
    words::{Words, capital},
};

/// A checker of stores with revisions.
#[derive(Debug, Clone, Copy, Default)]
#[non_exhaustive]
pub struct RevisionOrder;

/// A history, and what was found in it.
struct Case<'h> {
    history: &'h History<Mvcc>,
    findings: Findings<'h, Mvcc>,
}

/// Returns the answer of a call that the store has carried out.
fn accepted(span: &Span<Mvcc>) -> Option<&MvccReturn> {
    match &span.outcome {
        Outcome::Ok(answer) if answer.refused.is_none() => Some(answer),
        _ => None,
    }
}

/// Returns whether a call may have been carried out before another one ended.
fn may_precede(first: &Span<Mvcc>, second: &Span<Mvcc>) -> bool {
    let may_have_happened = accepted(first).is_some() || matches!(first.outcome, Outcome::Info(_));
    may_have_happened && second.completed.is_none_or(|end| first.invoked < end)
}

impl<'h> Case<'h> {
    fn spans(&self) -> &'h [Span<Mvcc>] {
        self.history.spans()
    }

    /// Adds a finding. Its text lists the calls, and ends with `words`.
    fn tell(
        &mut self,
        (code, title): (&'static str, &str),
        calls: &[usize],
        words: impl FnOnce() -> String,
    ) {
        let history = Words(self.history);
        self.findings.add(code, calls, || {
            let told = |at: &usize| match &history.span(*at).outcome {
                Outcome::Ok(answer) => format!(
                    "{}: {}. ",
                    capital(&history.place(*at)),
                    Mvcc::describe(&history.span(*at).call, answer)
                ),
                _ => history.call(*at) + " ",
            };
            let mut calls = calls.to_vec();
            calls.dedup();
            let explanation = String::from_iter(calls.iter().map(told)) + &words();
            Told {
                title: title.to_owned(),
                explanation,
                key: None,
                confidence: CERTAIN,
                minimal: true,
            }
        });
    }

    /// Returns, for each call, the highest `number` of the accepted calls that ended before it began, with the call that has it.
    fn highest_before(
        &self,
        number: impl Fn(&MvccCall, &MvccReturn) -> Option<i64>,
    ) -> Vec<Option<(i64, usize)>> {
        let ended = |(at, span): (usize, &Span<Mvcc>)| {
            Some((span.completed?, (number(&span.call, accepted(span)?)?, at)))
        };
        let mut ends = Vec::from_iter(self.spans().iter().enumerate().filter_map(ended));
        ends.sort_unstable();
        let (mut ends, mut highest) = (ends.into_iter().peekable(), None);
        let before = |span: &Span<Mvcc>| {
            while let Some((_, own)) = ends.next_if(|(end, _)| *end < span.invoked) {
                highest = highest.max(Some(own));
            }
            highest
        };
        self.spans().iter().map(before).collect()
    }
}

/// Returns the revision of an answer, if the call is linearizable. A watch is not.
fn revision(call: &MvccCall, answer: &MvccReturn) -> Option<i64> {
    (call.keys().is_some() && !matches!(call, MvccCall::Follow { .. })).then_some(answer.revision)
}

impl Checker<Mvcc> for RevisionOrder {
    fn name(&self) -> &str {
        "revisions"
    }

    fn decides(&self) -> String {
        "each change has a new revision, and every read, refusal and watch agrees with the changes up to its revision".to_owned()
    }

    fn limits(&self) -> &'static str {
        "sound; incomplete: deletes of unknown outcome and short leases may excuse a missing key, and a watch may end early"
    }

    fn check(&self, history: &History<Mvcc>, _: Budget) -> Verdict {
        let mut case = Case {
            history,
            findings: Findings::new(history, "revisions"),
        };
        let Some(timeline) = Timeline::new(&mut case) else {
            return Verdict::Unknown(Cause::of("revisions/repeated-values"));
        };
        let newest = case.highest_before(revision);
        for (at, span) in history.spans().iter().enumerate() {
            let own = accepted(span).and_then(|answer| revision(&span.call, answer));
            if let Some((own, (earlier, by))) = own.zip(newest[at])
                && (own < earlier || own == earlier && timeline.is_owned_by(own, at))
            {
                case.tell(
                    ("revision-backwards", "the revision went back"),
                    &[by, at],
                    || {
                        format!(
                            "The second call began after the first had ended at revision {earlier}."
                        )
                    },
                );
            }
        }
        let (compared, events) = states::check(&mut case, &timeline);
        let refused = refusals::check(&mut case, &timeline, &newest);
        case.findings.or_else(|| match compared {
            0 => Verdict::Unknown(Cause::of("revisions/nothing-read")),
            _ => Verdict::Pass(evidence(
                [
                    ("revisions", timeline.revisions()),
                    ("entries compared", compared),
                    ("events compared", events),
                    ("refusals", refused),
                ],
                Vec::new(),
            )),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the codes for a put at revision 2, a put of unknown outcome, and a read that lacks the key.
    fn codes(seconds: i64, unknown: &str, revoked: bool, read_at: i64) -> Vec<String> {
        let revoke = r#"|revoke {"lease":9} -> {"revision":1}|"#.repeat(revoked.into());
        let drawing = format!(
            r#"p0: |grant {{"lease":9,"seconds":{seconds}}} -> {{"revision":1}}| {revoke} |put {{"key":7,"value":1}} -> {{"revision":2,"found":[[]]}}| |range {{"from":7,"to":7}} -> {{"revision":{read_at},"found":[[]]}}|
p1: |put {{"value":2,{unknown}}} info|"#
        );
        let history = history::dsl::parse(&drawing).expect("a drawing");
        match RevisionOrder.check(&history, Budget::default()) {
            Verdict::Fail(found) => Vec::from_iter(found.iter().map(|it| it.code.to_string())),
            _ => Vec::new(),
        }
    }

    #[test]
    fn a_put_of_unknown_outcome_explains_a_missing_key_only_if_its_lease_can_have_ended_since() {
        let leased = r#""key":7,"lease":9"#;
        assert!(codes(2, leased, false, 4).is_empty());
        assert_eq!(codes(2, leased, false, 3), ["lost-write"]);
        assert_eq!(codes(2, leased, true, 4), ["lost-write"]);
        assert_eq!(codes(3600, leased, false, 4), ["lost-write"]);
        assert_eq!(codes(2, r#""key":7"#, false, 4), ["lost-write"]);
        assert_eq!(codes(2, r#""key":8,"lease":9"#, false, 4), ["lost-write"]);
    }
}
