//! Compares what reads, puts, deletes and conditions have found with the known changes.

use std::collections::BTreeMap;

use history::ops::{MvccCall, MvccEntry};

use super::{
    Case, accepted,
    deletions::{Deletion, Sign},
    timeline::{LOST_WRITE, Timeline, WRONG_ENTRY, made, read_at},
};

pub(super) const WRONG_BRANCH: (&str, &str) = (
    "wrong-branch",
    "a transaction decided against its condition",
);

/// Returns how many entries were compared, and the deletions that the missing keys imply.
pub(super) fn check(case: &mut Case<'_>, timeline: &Timeline) -> (u64, Vec<Deletion>) {
    let (mut entries, mut missing) = (0, Vec::new());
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
        if let MvccCall::CommitIf { key, changed, .. } = span.call {
            missing.extend(state(case, timeline, at, (keys, before), first, &own));
            let is = first.first().map_or(0, |entry| entry.changed);
            if answer.held != Some(is == changed) {
                case.tell(WRONG_BRANCH, &[at], || {
                    format!("The transaction itself read key {key} as of revision {is}, and it compared that with {changed}.")
                });
            }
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
            missing.extend(state(
                case,
                timeline,
                at,
                (keys, revision),
                found,
                &if is_old { BTreeMap::new() } else { own.clone() },
            ));
            match *step {
                MvccCall::Put { key, value, .. } => own.extend([(key, Some(value))]),
                MvccCall::DeleteRange { .. } => {
                    own.extend(found.iter().map(|entry| (entry.key, None)))
                }
                _ => {}
            }
        }
    }
    (entries, missing)
}

/// Compares the entries that a step has found in a range of keys with the state at a revision. Returns the deletions that it implies.
fn state(
    case: &mut Case<'_>,
    timeline: &Timeline,
    at: usize,
    ((from, to), revision): ((i64, i64), i64),
    found: &[MvccEntry],
    own: &BTreeMap<i64, Option<i64>>,
) -> Vec<Deletion> {
    let mut missing = Vec::new();
    let is_inside = |entry: &MvccEntry| (from..=to).contains(&entry.key) && entry.value.is_some();
    if !found.iter().all(is_inside) || !found.is_sorted_by(|a, b| a.key < b.key) {
        case.tell(WRONG_ENTRY, &[at], || {
            format!("The entries are not keys from {from} to {to}, each once and in order.")
        });
        return missing;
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
                case.tell(LOST_WRITE, &[change.by, at], || {
                    format!("Key {key} was changed at revision {last}, but the state at revision {revision} has its entry of {}.", entry.changed)
                });
            }
            (None, Some((&last, change))) if change.value.is_some() => {
                missing.push(Deletion::of(key, (last, change), revision, Sign::Read, at));
            }
            _ => {}
        }
    }
    missing
}
