//! Compares the events of each watch with the changes from its first revision to that of its last event.
//!
//! A watch is short, so it may end before a change arrives. But some watch must show a change, and some final watch must show the last one.

use std::collections::{BTreeMap, BTreeSet};

use history::{
    Span,
    ops::{Mvcc, MvccCall, MvccEntry},
};

use super::{
    Case, accepted,
    deletions::Deletion,
    timeline::{Timeline, WRONG_EVENT},
};

const MISSED: (&str, &str) = ("missed-event", "a watch skipped a change");

/// The deletions that no answer and no watch has told of, by their keys and their revisions.
type Implied<'d> = BTreeMap<(i64, i64, i64), &'d Deletion>;

/// Returns how many events were compared, and whether the watches were too silent to be judged.
pub(super) fn check(case: &mut Case<'_>, timeline: &Timeline, implied: &[Deletion]) -> (u64, bool) {
    let implied = Implied::from_iter(implied.iter().map(|it| ((it.key, it.after, it.until), it)));
    let (spans, mut count) = (case.spans(), 0);
    let last_read = spans
        .iter()
        .rposition(|it| matches!(it.call, MvccCall::Range { .. }));
    let finals = last_read
        .filter(|at| !spans[*at..].iter().any(may_change))
        .unwrap_or(spans.len());
    // Whether some watch had a change to show; and whether a final one of those has shown its last change.
    let (mut is_due, mut has_reached) = (false, None);
    for (at, span) in spans.iter().enumerate() {
        if let MvccCall::Follow { from, to, revision } = span.call
            && let Some(events) = accepted(span).and_then(|answer| answer.found.first())
        {
            count += events.len() as u64;
            let due =
                last_change(timeline, (from, to), timeline.floor(at)).filter(|it| *it >= revision);
            is_due |= due.is_some();
            if due.is_some() && at > finals {
                has_reached = has_reached.max(Some(events.last().map(|it| it.changed) >= due));
            }
            watch(
                case,
                (timeline, &implied),
                at,
                ((from, to), revision),
                events,
            );
        }
    }
    let mut last = spans[finals..]
        .iter()
        .filter(|it| matches!(it.call, MvccCall::Follow { .. }))
        .peekable();
    let are_dead =
        last.peek().is_some() && last.all(|it| !matches!(it.outcome, history::Outcome::Ok(_)));
    (
        count,
        is_due && count == 0 || has_reached == Some(false) || are_dead,
    )
}

pub(super) fn may_change(span: &Span<Mvcc>) -> bool {
    !matches!(span.call, MvccCall::Range { .. } | MvccCall::Follow { .. })
}

/// Returns the last revision up to `until` at which one of these keys has certainly changed.
fn last_change(timeline: &Timeline, (from, to): (i64, i64), until: i64) -> Option<i64> {
    let keys = timeline.keys.range(from..=to.max(from));
    let last = keys.filter_map(|(_, changes)| changes.range(..=until).rfind(|(_, it)| it.is_event));
    last.map(|(revision, _)| *revision).max()
}

fn watch(
    case: &mut Case<'_>,
    (timeline, implied): (&Timeline, &Implied<'_>),
    at: usize,
    ((from, to), first): ((i64, i64), i64),
    events: &[MvccEntry],
) {
    let (mut shown, mut reached) = (BTreeSet::new(), first);
    for &MvccEntry { key, changed, .. } in events {
        if !(from..=to).contains(&key) || changed < reached || !shown.insert((key, changed)) {
            return case.tell(WRONG_EVENT, &[at], || {
            format!("The change of key {key} at revision {changed} was not asked for, came twice, or came out of order.")
        });
        }
        reached = changed;
    }
    let Some(last) = events.last().map(|event| event.changed) else {
        return;
    };
    let end = || format!("The watch did not show that, although it went on to revision {last}.");
    for (&key, changes) in timeline.keys.range(from..=to) {
        let is_shown = |it: &Deletion| {
            shown
                .range((key, it.after + 1)..=(key, it.until))
                .next()
                .is_some()
        };
        let covered = implied.range((key, first.saturating_sub(1), i64::MIN)..=(key, last, last));
        if let Some((revision, change)) = changes
            .range(first..=last)
            .find(|(revision, change)| change.is_event && !shown.contains(&(key, **revision)))
        {
            let what = if change.value.is_some() {
                "put"
            } else {
                "deleted"
            };
            case.tell(MISSED, &[change.by, at], || {
                format!("Key {key} was {what} at revision {revision}. {}", end())
            });
        } else if let Some(it) = covered
            .map(|(_, it)| *it)
            .find(|it| it.until <= last && !is_shown(it))
        {
            let put = timeline
                .last_before(key, it.until)
                .map(|(_, put)| put.seen.1);
            case.tell(
                MISSED,
                &Vec::from_iter(put.into_iter().chain([it.at, at])),
                || {
                    format!(
                        "Key {key} was deleted after revision {} and by revision {}. {}",
                        it.after,
                        it.until,
                        end()
                    )
                },
            );
        }
    }
}
