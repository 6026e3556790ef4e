//! The checker `revisions`: a key-value store behaves as etcd's "API guarantees" say.
//!
//! The store itself says in which order it made the changes, by their revisions, so no search is needed:
//! - `timeline` places each change at its revision. It knows acknowledged calls, and those of unknown outcome whose values were seen.
//! - `states` compares each answer with the state at its revision.
//! - `unanswered` checks the calls of unknown outcome that have a revision.
//! - `leases` finds out when each lease can have ended, and whether a key outlived it.
//! - `expiry` finds keys whose leases should have run out.
//! - `deletions` looks for the cause of each deletion that no answer has told of.
//! - `watches` compares each watch with the changes that it covers.
//! - `refusals` decides whether a call had to be refused, and whether it could be.
//! - `gaps` looks for revisions that nothing made, if the store has no other clients.
//! - This file checks that revisions follow real time.
//!
//! The checker is **sound** if only the recorded calls change their keys and leases; others may change other keys. It assumes that a lease
//! lasts for half of its time, and that it expires within five minutes after its time if no call fails meanwhile; or within
//! 30 seconds while the history ends with nothing but frequent reads.
//!
//! It is **incomplete** in three ways. If several calls of unknown outcome or leases may have deleted a key, it does not try their
//! combinations. It knows less about a lease whose id is granted twice. A watch need not show the changes after its last one;
//! if all watches are silent, or those after the last read, the verdict is unknown.
//!
//! The check takes O(n (k + u) log n) time for n calls on k keys, of which u have an unknown outcome.

mod deletions;
mod expiry;
mod gaps;
mod leases;
mod refusals;
mod states;
#[cfg(test)]
mod tests;
mod timeline;
mod unanswered;
mod watches;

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

/// The same for a store that has no other clients, and so must not skip a revision.
#[derive(Debug, Clone, Copy, Default)]
#[non_exhaustive]
pub struct GaplessRevisions;

/// The largest number of a watch's changes that a finding lists.
const LISTED: usize = 6;

/// A history, and what was found in it.
struct Case<'h> {
    history: &'h History<Mvcc>,
    findings: Findings<'h>,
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

/// Describes a call with its answer.
fn describe(call: &MvccCall, answer: &MvccReturn) -> String {
    match (call, answer.found.first().map(Vec::as_slice)) {
        (MvccCall::Follow { .. }, Some(all @ [first, .., last])) if all.len() > LISTED => format!(
            "{} → {} changes, from revision {} to {}",
            Mvcc::describe_call(call),
            all.len(),
            first.changed,
            last.changed
        ),
        _ => Mvcc::describe(call, answer),
    }
}

impl<'h> Case<'h> {
    fn new(history: &'h History<Mvcc>, property: &'static str) -> Self {
        Self {
            history,
            findings: Findings::new(history, property),
        }
    }

    fn spans(&self) -> &'h [Span<Mvcc>] {
        self.history.spans()
    }

    /// Adds a finding. Its text lists the calls, and ends with `words`.
    fn tell(
        &mut self,
        kind: (&'static str, &str),
        calls: &[usize],
        words: impl FnOnce() -> String,
    ) {
        self.add(true, kind, calls, words);
    }

    /// The same for a finding whose proof also needs the calls that it does not list.
    fn tell_of_all(
        &mut self,
        kind: (&'static str, &str),
        calls: &[usize],
        words: impl FnOnce() -> String,
    ) {
        self.add(false, kind, calls, words);
    }

    fn add(
        &mut self,
        minimal: bool,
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
                    describe(&history.span(*at).call, answer)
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
                minimal,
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
    let is_ordered = match call {
        MvccCall::Follow { .. } => false,
        MvccCall::Revoke { .. } => true,
        _ => call.keys().is_some(),
    };
    is_ordered.then_some(answer.revision)
}

/// Checks that no call has an older revision than one that ended before it began, and that a change has a newer one.
fn check_order(case: &mut Case<'_>, timeline: &Timeline) {
    for (at, span) in case.spans().iter().enumerate() {
        let answered = || Some((revision(&span.call, accepted(span)?)?, at));
        let own = timeline.placed.get(&at).copied().or_else(answered);
        if let Some(((own, shown_by), (earlier, by))) = own.zip(timeline.newest[at])
            && (own < earlier || own == earlier && timeline.owner(own) == Some(at))
        {
            case.tell(
                ("revision-backwards", "the revision went back"),
                &[by, at, shown_by],
                || {
                    format!(
                        "The second operation began after the first had ended at revision {earlier}."
                    )
                },
            );
        }
    }
}

impl Checker<Mvcc> for RevisionOrder {
    fn name(&self) -> &str {
        "revisions"
    }

    fn decides(&self) -> String {
        "each change has a new revision, and every read, refusal and watch agrees with the changes up to its revision".to_owned()
    }

    fn limits(&self) -> &'static str {
        "sound; incomplete: a missing key is tolerated if several deletes of unknown outcome or leases may have removed it, and a watch may end early"
    }

    fn check(&self, history: &History<Mvcc>, _: Budget) -> Verdict {
        judge(history, false)
    }
}

impl Checker<Mvcc> for GaplessRevisions {
    fn name(&self) -> &str {
        "revisions"
    }

    fn decides(&self) -> String {
        RevisionOrder.decides() + "; no revision is skipped"
    }

    fn limits(&self) -> &'static str {
        RevisionOrder.limits()
    }

    fn check(&self, history: &History<Mvcc>, _: Budget) -> Verdict {
        judge(history, true)
    }
}

fn judge(history: &History<Mvcc>, is_alone: bool) -> Verdict {
    let mut case = Case::new(history, "revisions");
    let Some(timeline) = Timeline::new(&mut case) else {
        return Verdict::Unknown(Cause::of("revisions/repeated-values"));
    };
    check_order(&mut case, &timeline);
    let (compared, mut implied) = states::check(&mut case, &timeline);
    implied.extend(unanswered::check(&mut case, &timeline));
    let leases = leases::check(&mut case, &timeline);
    let is_overdue = expiry::check(&mut case, &leases);
    let deleted = deletions::check(&mut case, &timeline, &leases, implied);
    let (events, is_silent) = watches::check(&mut case, &timeline, &deleted);
    let refused = refusals::check(&mut case, &timeline, &leases);
    let otherwise = || match compared {
        0 => Verdict::Unknown(Cause::of("revisions/nothing-read")),
        _ if is_silent => Verdict::Unknown(Cause::of("revisions/silent-watches")),
        _ if is_overdue => Verdict::Unknown(Cause::of("revisions/lease-overdue")),
        _ => Verdict::Pass(evidence(
            [
                ("revisions", timeline.revisions()),
                ("entries compared", compared),
                ("events compared", events),
                ("refusals", refused),
            ],
            Vec::new(),
        )),
    };
    // Most other findings leave a gap, too.
    case.findings.or_else(|| {
        let mut case = Case::new(history, "gapless");
        if is_alone {
            gaps::check(&mut case, &timeline, &leases);
        }
        case.findings.or_else(otherwise)
    })
}
