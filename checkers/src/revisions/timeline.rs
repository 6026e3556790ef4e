//! Places the changes of each key at their revisions.

use std::collections::{BTreeMap, btree_map::Entry};

use history::{
    Outcome, Span,
    ops::{Mvcc, MvccCall, MvccEntry},
};

use super::{Case, accepted, may_precede};

pub(super) const WRONG_ENTRY: (&str, &str) = ("wrong-entry", "an entry that the key did not have");
pub(super) const WRONG_EVENT: (&str, &str) =
    ("wrong-event", "a watch showed a change that it should not");

/// The shortest lease that is taken to last for half of its time, in seconds.
const LONG: i64 = 60;

/// A change of a key.
#[derive(Debug, Clone, Copy)]
pub(super) struct Change {
    /// The call that made it, or the watch that showed it.
    pub(super) by: usize,
    /// The value; `None` after a delete.
    pub(super) value: Option<i64>,
    /// The entry, once a call has shown or implied it.
    pub(super) entry: Option<MvccEntry>,
    /// Whether the key certainly changed. A delete of unknown outcome may not have found it.
    pub(super) is_event: bool,
    /// The last revision at which a read found the entry.
    pub(super) seen_until: i64,
}

/// The calls that concern a lease.
#[derive(Debug, Default)]
pub(super) struct Lease {
    pub(super) grants: Vec<usize>,
    pub(super) revokes: Vec<usize>,
}

/// The known changes of a history.
#[derive(Debug, Default)]
pub(super) struct Timeline {
    /// The changes of each key that some call tries to put, by revision.
    pub(super) keys: BTreeMap<i64, BTreeMap<i64, Change>>,
    pub(super) leases: BTreeMap<i64, Lease>,
    /// The call that made each revision.
    owners: BTreeMap<i64, usize>,
    /// Those revisions, in order.
    owned: Vec<i64>,
    /// The revision of each call that has one.
    placed: BTreeMap<usize, i64>,
    /// For each key, the first delete of unknown outcome and unknown revision.
    adrift: BTreeMap<i64, usize>,
    /// For each key, the puts with a lease whose outcome and revision are unknown, each with its lease.
    leased: BTreeMap<i64, Vec<(usize, i64)>>,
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
        for &(at, span) in &spans {
            match span.call {
                MvccCall::Grant { lease, .. } => {
                    all.leases.entry(lease).or_default().grants.push(at)
                }
                MvccCall::Revoke { lease } => all.leases.entry(lease).or_default().revokes.push(at),
                _ => {}
            }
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
        for &(at, span) in spans.iter().rev() {
            let is_adrift =
                matches!(span.outcome, Outcome::Info(_)) && !all.placed.contains_key(&at);
            for step in span.call.steps().iter().filter(|_| is_adrift) {
                if let MvccCall::DeleteRange { from, to } = *step {
                    all.adrift.extend(
                        all.keys
                            .range(from..=to.max(from))
                            .map(|(key, _)| (*key, at)),
                    );
                } else if let MvccCall::Put {
                    key,
                    lease: Some(lease),
                    ..
                } = *step
                {
                    all.leased.entry(key).or_default().push((at, lease));
                }
            }
            let before = all.before(at, span);
            for (step, found) in made(span) {
                for entry in found {
                    if let Some(change) = all.change(entry.key, entry.changed) {
                        change.seen_until = change.seen_until.max(read_at(step, before));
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
        self.placed.insert(at, revision);
        if let Some(other) = self.owners.insert(revision, at) {
            case.tell(
                ("revision-reused", "a revision was given twice"),
                &[other, at, shown_by],
                || format!("The first two calls both changed keys at revision {revision}."),
            );
        }
        let span = &case.spans()[at];
        let mut found = made(span).map(|(_, found)| found);
        for step in span.call.steps() {
            let found = found.next();
            let change = Change {
                by: at,
                value: None,
                entry: None,
                is_event: true,
                seen_until: revision,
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
        let (spans, key) = (case.spans(), entry.key);
        let Some((by, lease)) = put.filter(|(by, _)| {
            spans[at]
                .completed
                .is_none_or(|end| spans[*by].invoked < end)
        }) else {
            return case.tell(("phantom-value", "value from nowhere"), &[at], || {
                format!("Nobody had tried to put that value into key {key}.")
            });
        };
        if matches!(spans[by].outcome, Outcome::Info(_)) && !self.placed.contains_key(&by) {
            self.place(case, by, entry.changed, at);
        }
        if !self.placed.contains_key(&by) {
            let words = || {
                format!(
                    "Only the first call puts that value into key {key}, and it was not to have an effect."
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
            ) = (self.placed[&by], known.unwrap_or_default());
            case.tell(WRONG_ENTRY, &[by, at], || match known {
                None => format!("The first call put that value into key {key} at revision {revision}."),
                Some(_) => format!(
                    "The put made version {version} of key {key}, created at revision {created}, with the lease {lease:?}. The second call found \
                     version {}, created at revision {}, with the lease {:?}.",
                    entry.version, entry.created, entry.lease
                ),
            });
        }
    }

    /// Checks a deletion that a watch has shown, and adds it if no answer has told of it.
    fn learn_deletion(&mut self, case: &mut Case<'_>, at: usize, event: &MvccEntry) {
        let (key, revision) = (event.key, event.changed);
        let before = self
            .keys
            .get(&key)
            .and_then(|changes| changes.range(..revision).next_back());
        let lease = before.and_then(|(_, change)| change.entry?.lease);
        // The watch may have shown a put that no other call has seen, but it cannot show one before its first revision.
        let is_sure =
            before.is_some_and(|(last, _)| !self.has_room(*last, revision.saturating_sub(1)));
        let is_possible = !self.owners.contains_key(&revision)
            && (!is_sure || self.may_vanish(case, (key, lease), at));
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
                    entry: None,
                    is_event: true,
                    seen_until: revision,
                });
                true
            }
            _ => false,
        };
        if !is_fine {
            let calls = Vec::from_iter(self.owners.get(&revision).copied().into_iter().chain([at]));
            case.tell(WRONG_EVENT, &calls, || {
                format!("No call can have deleted key {key} at revision {revision}.")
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

    pub(super) fn is_owned_by(&self, revision: i64, at: usize) -> bool {
        self.owners.get(&revision) == Some(&at)
    }

    pub(super) fn revisions(&self) -> u64 {
        self.owned.len() as u64
    }

    /// Returns whether there is a revision without a known call after `after`, up to `until`.
    pub(super) fn has_room(&self, after: i64, until: i64) -> bool {
        self.room(after, until) > 0
    }

    fn room(&self, after: i64, until: i64) -> i64 {
        let up_to = |revision| self.owned.partition_point(|owned| *owned <= revision) as i64;
        until.saturating_sub(after).max(0) - (up_to(until) - up_to(after)).max(0)
    }

    /// Returns whether an unseen put may have given a key a lease, which then ended before the call `at` did. That takes two revisions
    /// after `after`, up to `until`.
    pub(super) fn may_be_leased_away(
        &self,
        case: &Case<'_>,
        key: i64,
        (after, until): (i64, i64),
        at: usize,
    ) -> bool {
        let spans = case.spans();
        let is_early =
            |revoke: &usize| accepted(&spans[*revoke]).is_some_and(|it| it.revision <= after);
        let may_delete = |&(put, lease): &(usize, i64)| {
            may_precede(&spans[put], &spans[at])
                && self.may_end(case, lease, at)
                && !self.leases[&lease].revokes.iter().any(is_early)
        };
        self.room(after, until) >= 2
            && self
                .leased
                .get(&key)
                .is_some_and(|puts| puts.iter().any(may_delete))
    }

    /// Returns whether something without a known revision may have deleted a key that has this lease, before the call `at` ended.
    pub(super) fn may_vanish(
        &self,
        case: &Case<'_>,
        (key, lease): (i64, Option<i64>),
        at: usize,
    ) -> bool {
        let spans = case.spans();
        self.adrift
            .get(&key)
            .is_some_and(|delete| may_precede(&spans[*delete], &spans[at]))
            || lease.is_some_and(|lease| self.may_end(case, lease, at))
    }

    /// Returns whether a lease may have ended before the call `at` did, and not by that call.
    pub(super) fn may_end(&self, case: &Case<'_>, lease: i64, at: usize) -> bool {
        let spans = case.spans();
        let expires = |grant: &usize| match spans[*grant].call {
            MvccCall::Grant { seconds, .. } => {
                seconds < LONG
                    || spans[at].end.is_none_or(|end| {
                        end.since(spans[*grant].start).as_secs() >= seconds.unsigned_abs() / 2
                    })
            }
            _ => false,
        };
        let revoked = |revoke: &usize| *revoke != at && may_precede(&spans[*revoke], &spans[at]);
        self.leases.get(&lease).is_some_and(|lease| {
            lease.grants.iter().any(expires) || lease.revokes.iter().any(revoked)
        })
    }
}
