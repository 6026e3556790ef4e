//! Checks the calls of unknown outcome whose values were seen. No answer says what they found, but their entries and conditions do.

use history::ops::{MvccCall, MvccEntry};

use super::{
    Case, accepted,
    deletions::{Deletion, Sign},
    states::WRONG_BRANCH,
    timeline::{Timeline, WRONG_ENTRY},
};

/// Returns the deletions that these calls imply.
pub(super) fn check(case: &mut Case<'_>, timeline: &Timeline) -> Vec<Deletion> {
    let (spans, mut implied) = (case.spans(), Vec::new());
    let placed = timeline.placed.iter();
    for (&by, &(revision, at)) in placed.filter(|(by, _)| accepted(&spans[**by]).is_none()) {
        let entry_of = |key| timeline.keys.get(&key)?.get(&revision)?.entry;
        let mut absent_before = |key, revision: i64| {
            let put = timeline
                .last_before(key, revision)
                .filter(|(_, it)| it.value.is_some());
            let until = revision.saturating_sub(1);
            implied.extend(put.map(|put| Deletion::of(key, put, until, Sign::Unanswered(by), at)));
        };
        let calls = |key| {
            let last = timeline
                .last_before(key, revision)
                .map(|(_, change)| change.by);
            Vec::from_iter(last.into_iter().chain([by, at]))
        };
        for step in spans[by].call.steps() {
            if let MvccCall::Put { key, .. } = *step
                && let Some(entry) = entry_of(key)
            {
                let MvccEntry {
                    version, created, ..
                } = entry;
                if can_follow(timeline, &entry) {
                    absent_before(key, created);
                } else {
                    case.tell(WRONG_ENTRY, &calls(key), || {
                        format!("The put at revision {revision} cannot have made version {version} of key {key}, created at revision {created}.")
                    });
                }
            }
        }
        if let MvccCall::CommitIf { key, changed, .. } = spans[by].call {
            let is_against = entry_of(key).is_some_and(|it| (it.version == 1) != (changed == 0));
            if is_against || changed != 0 && !may_be_last(timeline, key, changed, revision) {
                case.tell(WRONG_BRANCH, &calls(key), || {
                    format!("The transaction took effect at revision {revision}, when key {key} was not of revision {changed}.")
                });
            } else if changed == 0 {
                absent_before(key, revision);
            }
        }
    }
    implied
}

/// Returns whether an entry can follow the last known change of its key. Each version between them takes an unseen put and a revision.
fn can_follow(timeline: &Timeline, entry: &MvccEntry) -> bool {
    let MvccEntry {
        key,
        created,
        changed,
        version,
        ..
    } = *entry;
    if created >= changed || version <= 1 {
        return created == changed && version == 1;
    }
    let (after, known) = match timeline.last_before(key, changed) {
        Some((last, change)) if created <= last => match change.entry {
            Some(old) if old.created == created => (change.seen.0, old.version),
            Some(_) => return false,
            None => return change.value.is_some(),
        },
        _ if timeline.owner(created).is_some() => return false,
        _ => (created.saturating_sub(1), 0),
    };
    let most = timeline.unseen_puts(key, changed - 1).len() as i64;
    (0..=most.min(timeline.room(after, changed - 1))).contains(&(version - 1).saturating_sub(known))
}

/// Returns whether a put at the revision `changed` may be the last change of a key before another revision.
fn may_be_last(timeline: &Timeline, key: i64, changed: i64, revision: i64) -> bool {
    match timeline.last_before(key, revision) {
        Some((last, change)) if last == changed => change.value.is_some(),
        Some((_, change)) if change.seen.0 >= changed => false,
        _ => changed < revision && timeline.owner(changed).is_none(),
    }
}
