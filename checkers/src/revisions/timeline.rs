//! Places the changes of each key at their revisions.

use std::collections::{BTreeMap, btree_map::Entry};

use history::{
    Outcome, Span,
    ops::{Mvcc, MvccCall, MvccEntry},
};

use super::{Case, accepted, revision};

pub(super) const WRONG_ENTRY: (&str, &str) = ("wrong-entry", "an entry that the key did not have");
pub(super) const WRONG_EVENT: (&str, &str) =
    ("wrong-event", "a watch showed a change that it should not");

pub(super) const LOST_WRITE: (&str, &str) = ("lost-write", "a change is missing");
pub(super) const REUSED: (&str, &str) = ("revision-reused", "a revision was given twice");

/// A change of a key.
#[derive(Debug, Clone, Copy)]
pub(super) struct Change {
    /// The call that made it, or the watch that showed it.
    pub(super) by: usize,
    /// The value; `None` after a delete.
    pub(super) value: Option<i64>,
    /// The lease that the put named.
    pub(super) lease: Option<i64>,
    /// The entry, once a call has shown or implied it.
    pub(super) entry: Option<MvccEntry>,
    /// Whether the key certainly changed. A delete of unknown outcome may not have found it.
    pub(super) is_event: bool,
    /// The last revision at which the key is known to be as this change left it, and the call that shows that.
    pub(super) seen: (i64, usize),
}

/// The known changes of a history.
#[derive(Debug, Default)]
pub(super) struct Timeline {
    /// The changes of each key that some call tries to put, by revision.
    pub(super) keys: BTreeMap<i64, BTreeMap<i64, Change>>,
    /// For each call, the highest revision that was answered before it began, with the call that has it.
    pub(super) newest: Vec<Option<(i64, usize)>>,
    /// The call that made each revision.
    owners: BTreeMap<i64, usize>,
    /// Those revisions, in order.
    owned: Vec<i64>,
    /// For each of them, the next revision without a known call.
    free: BTreeMap<i64, i64>,
    /// The revision of each call that has one, and the call that has shown it.
    pub(super) placed: BTreeMap<usize, (i64, usize)>,
    /// For each key, the calls of unknown outcome and revision that delete it, in order.
    deletes: BTreeMap<i64, Vec<usize>>,
    /// The same for calls that put it.
    puts: BTreeMap<i64, Vec<usize>>,
}

/// Returns the steps that an accepted call has made, each with the entries that it found.
pub(super) fn made(span: &Span<Mvcc>) -> impl Iterator<Item = (&MvccCall, &Vec<MvccEntry>)> {
    let found = accepted(span).map_or(&[][..], |answer| &answer.found);
    let guard = usize::from(matches!(span.call, MvccCall::CommitIf { .. }));
    span.call.steps().iter().zip(found.iter().skip(guard))
}

/// Returns the revision whose state a step has found.
pub(super) fn read_at(step: &MvccCall, before: i64) -> i64 {
    match step {
        MvccCall::Range {
            revision: Some(revision),
            ..
        } => *revision,
        _ => before,
    }
}

impl Timeline {
    /// Returns `None` if a value was put twice.
    pub(super) fn new(case: &mut Case<'_>) -> Option<Self> {
        let (mut all, mut puts) = (Self::default(), BTreeMap::new());
        let spans = || case.history.spans().iter().enumerate();
        let spans = Vec::from_iter(spans());
        all.newest = case.highest_before(revision);
        for &(at, span) in &spans {
            for step in span.call.steps() {
                if let MvccCall::Put { key, value, lease } = *step {
                    all.keys.entry(key).or_default();
                    if puts.insert((key, value), (at, lease)).is_some() {
                        return None;
                    }
                }
            }
        }
        for &(at, span) in &spans {
            let changes = |(step, found): (&MvccCall, &Vec<_>)| match step {
                MvccCall::Put { .. } => true,
                MvccCall::DeleteRange { .. } => !found.is_empty(),
                _ => false,
            };
            if let Some(answer) = accepted(span).filter(|_| made(span).any(changes)) {
                all.place(case, at, answer.revision, at);
            }
        }
        for &(at, span) in &spans {
            for entry in accepted(span)
                .iter()
                .flat_map(|answer| answer.found.iter().flatten())
            {
                if let Some(value) = entry.value {
                    all.learn(case, at, entry, puts.get(&(entry.key, value)).copied());
                }
            }
        }
        all.owned = all.owners.keys().copied().collect();
        for &owned in all.owned.iter().rev() {
            let free = all.free_after(owned);
            all.free.insert(owned, free);
        }
        for &(at, span) in &spans {
            let is_adrift =
                matches!(span.outcome, Outcome::Info(_)) && !all.placed.contains_key(&at);
            for step in span.call.steps().iter().filter(|_| is_adrift) {
                if let MvccCall::DeleteRange { from, to } = *step {
                    for (key, _) in all.keys.range(from..=to.max(from)) {
                        all.deletes.entry(*key).or_default().push(at);
                    }
                } else if let MvccCall::Put { key, .. } = *step {
                    all.puts.entry(key).or_default().push(at);
                }
            }
            let before = all.before(at, span);
            let guard = accepted(span)
                .filter(|_| matches!(span.call, MvccCall::CommitIf { .. }))
                .and_then(|answer| Some((&span.call, answer.found.first()?)));
            for (step, found) in made(span).chain(guard) {
                let revision = read_at(step, before);
                for entry in found {
                    if let Some(change) = all.change(entry.key, entry.changed)
                        && change.seen.0 < revision
                    {
                        change.seen = (revision, at);
                    }
                }
            }
        }
        for &(at, span) in spans
            .iter()
            .filter(|(_, span)| matches!(span.call, MvccCall::Follow { .. }))
        {
            let events = accepted(span)
                .into_iter()
                .flat_map(|answer| answer.found.iter().flatten());
            for event in events.filter(|event| event.value.is_none()) {
                all.learn_deletion(case, at, event);
            }
        }
        Some(all)
    }

    fn change(&mut self, key: i64, revision: i64) -> Option<&mut Change> {
        self.keys.get_mut(&key)?.get_mut(&revision)
    }

    /// Gives a call its revision, which the call `shown_by` has shown, and adds its changes.
    fn place(&mut self, case: &mut Case<'_>, at: usize, revision: i64, shown_by: usize) {
        self.placed.insert(at, (revision, shown_by));
        if let Some(other) = self.owners.insert(revision, at) {
            case.tell(REUSED, &[other, at, shown_by], || {
                format!("The first two operations both changed keys at revision {revision}.")
            });
        }
        let span = &case.spans()[at];
        let mut found = made(span).map(|(_, found)| found);
        for step in span.call.steps() {
            let found = found.next();
            let change = Change {
                by: at,
                value: None,
                lease: None,
                entry: None,
                is_event: true,
                seen: (revision, shown_by),
            };
            match *step {
                MvccCall::Put { key, value, lease } => {
                    let entry = found.map(|found| {
                        let mut entry = MvccEntry::default();
                        (entry.created, entry.version) =
                            found.first().map_or((revision, 1), |old| {
                                (old.created, old.version.saturating_add(1))
                            });
                        (entry.key, entry.value, entry.changed, entry.lease) =
                            (key, Some(value), revision, lease);
                        entry
                    });
                    self.keys.entry(key).or_default().insert(
                        revision,
                        Change {
                            value: Some(value),
                            lease,
                            entry,
                            ..change
                        },
                    );
                }
                MvccCall::DeleteRange { from, to } => {
                    for (key, changes) in self.keys.range_mut(from..=to.max(from)) {
                        if found.is_none_or(|found| found.iter().any(|old| old.key == *key)) {
                            changes.insert(
                                revision,
                                Change {
                                    is_event: found.is_some(),
                                    ..change
                                },
                            );
                        }
                    }
                }
                _ => {}
            }
        }
    }

    /// Checks an entry that a call has found against the put of its value, and places that put if its outcome is unknown.
    fn learn(
        &mut self,
        case: &mut Case<'_>,
        at: usize,
        entry: &MvccEntry,
        put: Option<(usize, Option<i64>)>,
    ) {
        let (spans, key, value) = (case.spans(), entry.key, entry.value.unwrap_or_default());
        let Some((by, lease)) = put.filter(|(by, _)| {
            spans[at]
                .completed
                .is_none_or(|end| spans[*by].invoked < end)
        }) else {
            return case.tell(("phantom-value", "value from nowhere"), &[at], || {
                format!("Nobody had tried to put {value} into key {key}.")
            });
        };
        if matches!(spans[by].outcome, Outcome::Info(_)) && !self.placed.contains_key(&by) {
            self.place(case, by, entry.changed, at);
        }
        if !self.placed.contains_key(&by) {
            let words = || {
                format!(
                    "Only the first operation puts {value} into key {key}, and it was not to have an effect."
                )
            };
            return case.tell(
                ("aborted-read", "a refused change took effect"),
                &[by, at],
                words,
            );
        }
        let own = self
            .change(key, entry.changed)
            .filter(|change| change.by == by);
        let known = own.map(|change| *change.entry.get_or_insert(*entry));
        if known != Some(*entry) || entry.lease != lease {
            let (
                revision,
                MvccEntry {
                    created, version, ..
                },
            ) = (self.placed[&by].0, known.unwrap_or_default());
            case.tell(WRONG_ENTRY, &[by, at], || match known {
                None if revision == entry.changed => format!(
                    "The first operation put {value} into key {key} at revision {revision}, but another operation changed that key at the same revision."
                ),
                None => format!("The first operation put {value} into key {key} at revision {revision}, and not at {}.", entry.changed),
                Some(_) => format!(
                    "The put made version {version} of key {key}, created at revision {created}, with the lease {lease:?}. The second operation found \
                     version {}, created at revision {}, with the lease {:?}.",
                    entry.version, entry.created, entry.lease
                ),
            });
        }
    }

    /// Adds a deletion that a watch has shown, if no answer has told of it. `deletions` then looks for its cause.
    fn learn_deletion(&mut self, case: &mut Case<'_>, at: usize, event: &MvccEntry) {
        let (key, revision) = (event.key, event.changed);
        let is_possible = !self.owners.contains_key(&revision);
        let is_fine = match self
            .keys
            .get_mut(&key)
            .map(|changes| changes.entry(revision))
        {
            Some(Entry::Occupied(mut known)) => {
                known.get_mut().is_event = true;
                known.get().value.is_none()
            }
            Some(Entry::Vacant(room)) if is_possible => {
                room.insert(Change {
                    by: at,
                    value: None,
                    lease: None,
                    entry: None,
                    is_event: true,
                    seen: (revision, at),
                });
                true
            }
            _ => false,
        };
        if !is_fine {
            let calls = Vec::from_iter(self.owners.get(&revision).copied().into_iter().chain([at]));
            case.tell(WRONG_EVENT, &calls, || {
                format!("No operation can have deleted key {key} at revision {revision}.")
            });
        }
    }

    /// Returns the revision of the state in which an accepted call began.
    pub(super) fn before(&self, at: usize, span: &Span<Mvcc>) -> i64 {
        accepted(span).map_or(0, |answer| {
            answer
                .revision
                .saturating_sub(self.placed.contains_key(&at).into())
        })
    }

    /// Returns the call that is known to have made a revision.
    pub(super) fn owner(&self, revision: i64) -> Option<usize> {
        self.owners.get(&revision).copied()
    }

    pub(super) fn revisions(&self) -> u64 {
        self.owned.len() as u64
    }

    /// Returns the last known change of a key before a revision, with its revision.
    pub(super) fn last_before(&self, key: i64, revision: i64) -> Option<(i64, &Change)> {
        let (last, change) = self.keys.get(&key)?.range(..revision).next_back()?;
        Some((*last, change))
    }

    /// Returns the first revision without a known call after this one.
    pub(super) fn free_after(&self, revision: i64) -> i64 {
        let next = revision.saturating_add(1);
        self.free.get(&next).copied().unwrap_or(next)
    }

    /// Returns the number of revisions without a known call after `after`, up to `until`.
    pub(super) fn room(&self, after: i64, until: i64) -> i64 {
        let up_to = |revision| self.owned.partition_point(|owned| *owned <= revision) as i64;
        until.saturating_sub(after).max(0) - (up_to(until) - up_to(after)).max(0)
    }

    /// Returns the revision that the store had reached when a call began.
    pub(super) fn floor(&self, at: usize) -> i64 {
        self.newest[at].map_or(i64::MIN, |(revision, _)| revision)
    }

    /// Returns the calls of unknown outcome and revision that may have put a key by the revision `until`.
    pub(super) fn unseen_puts(&self, key: i64, until: i64) -> &[usize] {
        self.begun(self.puts.get(&key), until)
    }

    /// Returns the calls of unknown outcome and revision that may have deleted a key by the revision `until`.
    pub(super) fn unseen_deletes(&self, key: i64, until: i64) -> &[usize] {
        self.begun(self.deletes.get(&key), until)
    }

    fn begun<'t>(&self, calls: Option<&'t Vec<usize>>, until: i64) -> &'t [usize] {
        let calls = calls.map_or(&[][..], Vec::as_slice);
        &calls[..calls.partition_point(|at| self.floor(*at) < until)]
    }
}
