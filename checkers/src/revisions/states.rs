//! Compares what reads, deletes, conditions and watches have found with the known changes.

use std::collections::{BTreeMap, BTreeSet};

use history::ops::{MvccCall, MvccEntry};

use super::{
    Case, accepted,
    timeline::{Timeline, WRONG_ENTRY, WRONG_EVENT, made, read_at},
};

/// Returns how many entries and how many events were compared.
pub(super) fn check(case: &mut Case<'_>, timeline: &Timeline) -> (u64, u64) {
    let (mut entries, mut events) = (0, 0);
    for (at, span) in case.spans().iter().enumerate() {
        let Some((answer, keys)) = accepted(span).zip(span.call.keys()) else {
            continue;
        };
        let (before, first) = (
            timeline.before(at, span),
            answer.found.first().map_or(&[][..], Vec::as_slice),
        );
        // What the transaction itself has done to keys so far.
        let mut own = BTreeMap::new();
        match span.call {
            MvccCall::Follow { revision, .. } => {
                events += first.len() as u64;
                watch(case, timeline, at, (keys, revision), first);
            }
            MvccCall::CommitIf { key, changed, .. } => {
                state(case, timeline, at, (keys, before), first, &own);
                let is = first.first().map_or(0, |entry| entry.changed);
                if answer.held != Some(is == changed) {
                    case.tell(("wrong-branch", "a transaction decided against its condition"), &[at], || {
                        format!("The transaction itself read key {key} as of revision {is}, and it compared that with {changed}.")
                    });
                }
            }
            _ => {}
        }
        for (step, found) in made(span) {
            let (Some(keys), revision) = (step.keys(), read_at(step, before)) else {
                continue;
            };
            entries += found.len() as u64;
            let is_old = matches!(
                step,
                MvccCall::Range {
                    revision: Some(_),
                    ..
                }
            );
            state(
                case,
                timeline,
                at,
                (keys, revision),
                found,
                &if is_old { BTreeMap::new() } else { own.clone() },
            );
            match *step {
                MvccCall::Put { key, value, .. } => own.extend([(key, Some(value))]),
                MvccCall::DeleteRange { .. } => {
                    own.extend(found.iter().map(|entry| (entry.key, None)))
                }
                _ => {}
            }
        }
    }
    (entries, events)
}

/// Compares the entries that a step has found in a range of keys with the state at a revision.
fn state(
    case: &mut Case<'_>,
    timeline: &Timeline,
    at: usize,
    ((from, to), revision): ((i64, i64), i64),
    found: &[MvccEntry],
    own: &BTreeMap<i64, Option<i64>>,
) {
    let is_inside = |entry: &MvccEntry| (from..=to).contains(&entry.key) && entry.value.is_some();
    if !found.iter().all(is_inside) || !found.is_sorted_by(|a, b| a.key < b.key) {
        return case.tell(WRONG_ENTRY, &[at], || {
            format!("The entries are not keys from {from} to {to}, each once and in order.")
        });
    }
    for (&key, changes) in timeline.keys.range(from..=to.max(from)) {
        let entry = found.iter().find(|entry| entry.key == key);
        if let Some(value) = own.get(&key) {
            if entry.and_then(|entry| entry.value) != *value {
                case.tell(WRONG_ENTRY, &[at], || {
                    format!("The transaction did not see its own change of key {key}.")
                });
            }
            continue;
        }
        match (entry, changes.range(..=revision).next_back()) {
            (Some(entry), _) if entry.changed > revision => {
                case.tell(WRONG_ENTRY, &[at], || {
                    format!("The state at revision {revision} has a later change of key {key}.")
                });
            }
            (Some(entry), Some((&last, change))) if entry.changed < last => {
                case.tell(("lost-write", "a change is missing"), &[change.by, at], || {
                    format!("Key {key} was changed at revision {last}, but the state at revision {revision} has its entry of {}.", entry.changed)
                });
            }
            (Some(entry), _) => {
                let revokes = entry
                    .lease
                    .and_then(|lease| timeline.leases.get(&lease))
                    .map_or(&[][..], |lease| &lease.revokes);
                let is_earlier = |revoke: &&usize| {
                    accepted(&case.spans()[**revoke])
                        .is_some_and(|answer| answer.revision <= revision)
                };
                if let Some(&revoke) = revokes.iter().find(is_earlier) {
                    case.tell(("lease-outlived", "a key outlived its lease"), &[revoke, at], || {
                        format!("Key {key} has that lease, and is still there at revision {revision}.")
                    });
                }
            }
            (None, Some((&last, change))) if change.value.is_some() => {
                let lease =
                    case.spans()[change.by]
                        .call
                        .steps()
                        .iter()
                        .find_map(|step| match step {
                            MvccCall::Put {
                                key: own, lease, ..
                            } if *own == key => *lease,
                            _ => None,
                        });
                let seen = change.seen_until;
                if !(timeline.has_room(seen, revision)
                    && timeline.may_vanish(case, (key, lease), at)
                    || timeline.may_be_leased_away(case, key, (seen, revision), at))
                {
                    case.tell(("lost-write", "a change is missing"), &[change.by, at], || {
                        format!("Key {key} was put at revision {last}, and nothing can have deleted it by revision {revision}, whose state lacks it.")
                    });
                }
            }
            (None, _) => {}
        }
    }
}

/// Compares the events of a watch with the changes from its first revision to that of its last event.
fn watch(
    case: &mut Case<'_>,
    timeline: &Timeline,
    at: usize,
    ((from, to), first): ((i64, i64), i64),
    events: &[MvccEntry],
) {
    let shown = BTreeSet::from_iter(events.iter().map(|event| (event.key, event.changed)));
    let is_asked = |event: &MvccEntry| (from..=to).contains(&event.key) && event.changed >= first;
    if shown.len() < events.len()
        || !events.iter().all(is_asked)
        || !events.is_sorted_by_key(|event| event.changed)
    {
        return case.tell(WRONG_EVENT, &[at], || {
            "The changes are not those that were asked for, each once and in order.".to_owned()
        });
    }
    let Some(last) = events.last().map(|event| event.changed) else {
        return;
    };
    for (&key, changes) in timeline.keys.range(from..=to) {
        let mut changes = changes.range(first..=last);
        if let Some((revision, change)) = changes
            .find(|(revision, change)| change.is_event && !shown.contains(&(key, **revision)))
        {
            let what = if change.value.is_some() {
                "put"
            } else {
                "deleted"
            };
            case.tell(("missed-event", "a watch skipped a change"), &[change.by, at], || {
                format!("Key {key} was {what} at revision {revision}. The watch did not show that, although it went on to revision {last}.")
            });
        }
    }
}
