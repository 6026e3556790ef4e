//! Looks for the cause of each deletion that no answer has told of: a delete of unknown outcome, or the end of a lease.
//!
//! A cause is one event. It has a revision without a known call, and there it removes all its keys. If a deletion has only one possible
//! cause, that narrows the revisions at which this cause can explain others.

use std::collections::BTreeMap;

use history::{
    Span,
    ops::{Mvcc, MvccCall},
};

use super::{
    Case,
    leases::Leases,
    may_precede,
    timeline::{Change, LOST_WRITE, REUSED, Timeline, WRONG_EVENT},
};

/// How a deletion became known.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Sign {
    /// A call did not find the key.
    Read,
    /// This call of unknown outcome cannot have found the key.
    Unanswered(usize),
    /// The key's lease was revoked.
    Revoke,
    /// A watch showed it.
    Event,
}

/// A deletion of a key at a revision after `after`, up to `until`.
#[derive(Debug, Clone, Copy)]
pub(super) struct Deletion {
    pub(super) key: i64,
    pub(super) after: i64,
    pub(super) until: i64,
    /// The last earlier revision at which the state of the key is known.
    known: i64,
    /// The put that the key had then, after its revision.
    put: Option<(i64, Change)>,
    sign: Sign,
    /// The call that shows the deletion.
    pub(super) at: usize,
}

impl Deletion {
    /// Returns the deletion of what a put has left, by the revision `until`.
    pub(super) fn of(
        key: i64,
        (last, put): (i64, &Change),
        until: i64,
        sign: Sign,
        at: usize,
    ) -> Self {
        Self {
            key,
            after: put.seen.0,
            until,
            known: put.seen.0,
            put: Some((last, *put)),
            sign,
            at,
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Cause {
    /// The call at this position.
    Delete(usize),
    /// The end of the lease with this id.
    Lease(i64),
}

struct Causes<'c> {
    spans: &'c [Span<Mvcc>],
    timeline: &'c Timeline,
    leases: &'c Leases,
    /// The revisions that are left for the causes that must have happened: after the first, up to the second.
    narrowed: BTreeMap<Cause, (i64, i64)>,
}

/// Returns the deletions that have a cause, except those that watches have shown.
pub(super) fn check(
    case: &mut Case<'_>,
    timeline: &Timeline,
    leases: &Leases,
    mut all: Vec<Deletion>,
) -> Vec<Deletion> {
    let spans = case.spans();
    all.extend(revoked(spans, timeline, leases));
    all.extend(shown(timeline, &all));
    let mut causes = Causes {
        spans,
        timeline,
        leases,
        narrowed: BTreeMap::new(),
    };
    // The second round tells each deletion what the later ones have narrowed.
    for _ in 0..2 {
        all.retain_mut(|deletion| {
            let is_explained = causes.explain(deletion);
            if !is_explained {
                tell(case, timeline, leases, deletion);
            }
            is_explained
        });
    }
    all.retain(|deletion| deletion.sign != Sign::Event);
    all
}

/// Returns the deletions of the keys that nothing can have taken from their leases before those were revoked.
fn revoked(spans: &[Span<Mvcc>], timeline: &Timeline, leases: &Leases) -> Vec<Deletion> {
    let mut all = Vec::new();
    for (&key, changes) in &timeline.keys {
        for (&last, put) in changes {
            if let Some(lease) = put.lease.and_then(|id| leases.get(&id))
                && let Some((end, at)) = lease.revoked(spans).min()
                && lease.is_single()
                && lease.alive.is_some_and(|(alive, _)| alive < end)
                && changes.range(last..=end).nth(1).is_none()
                && (timeline.unseen_puts(key, end).is_empty()
                    || timeline.room(put.seen.0, end) == 0)
            {
                all.push(Deletion::of(key, (last, put), end, Sign::Revoke, at));
            }
        }
    }
    all
}

/// Returns the deletions that only watches have shown. The `implied` ones tell which keys were gone already.
fn shown(timeline: &Timeline, implied: &[Deletion]) -> Vec<Deletion> {
    let mut absent = BTreeMap::new();
    for deletion in implied {
        let last = absent
            .entry((deletion.key, deletion.known))
            .or_insert(i64::MIN);
        *last = deletion.until.max(*last);
    }
    let mut all = Vec::new();
    for (&key, changes) in &timeline.keys {
        for (&until, event) in changes
            .iter()
            .filter(|(at, _)| timeline.owner(**at).is_none())
        {
            let last = timeline.last_before(key, until);
            let seen = last.map_or(i64::MIN, |(_, change)| change.seen.0);
            let absent = absent.get(&(key, seen)).copied().filter(|at| *at < until);
            let put = last.filter(|(_, change)| change.value.is_some() && absent.is_none());
            all.push(Deletion {
                key,
                after: until.saturating_sub(1),
                until,
                known: absent.unwrap_or(seen),
                put: put.map(|(last, change)| (last, *change)),
                sign: Sign::Event,
                at: event.by,
            });
        }
    }
    all
}

impl Causes<'_> {
    /// Returns whether a deletion has a cause. If it has only one, narrows the revisions of both.
    fn explain(&mut self, deletion: &mut Deletion) -> bool {
        let Deletion {
            key,
            after,
            until,
            known,
            put,
            at,
            ..
        } = *deletion;
        let timeline = self.timeline;
        // The earliest revision at which an unseen put can have given the key another entry.
        let put_at = |by: usize| timeline.free_after(known.max(timeline.floor(by)));
        let puts = timeline.unseen_puts(key, until);
        let there = put.map(|_| known).or(puts.first().map(|by| put_at(*by)));
        let own = put.and_then(|(_, put)| Some((Cause::Lease(put.lease?), known)));
        let deletes = timeline.unseen_deletes(key, until).iter().rev();
        let deletes = deletes.filter_map(|by| Some((Cause::Delete(*by), there?)));
        let leased = puts.iter().rev().filter_map(|by| {
            self.spans[*by]
                .call
                .steps()
                .iter()
                .find_map(|step| match *step {
                    MvccCall::Put {
                        key: own, lease, ..
                    } if own == key => Some((Cause::Lease(lease?), put_at(*by))),
                    _ => None,
                })
        });
        let possible = own
            .into_iter()
            .chain(deletes)
            .chain(leased)
            .filter_map(|(cause, there)| {
                Some((cause, self.window(cause, (after.max(there), until), at)?))
            });
        let possible = Vec::from_iter(possible.take(2));
        if let [(cause, window)] = possible[..] {
            (deletion.after, deletion.until) = window;
            if !matches!(cause, Cause::Lease(id) if !self.leases[&id].is_single()) {
                self.narrowed.insert(cause, window);
            }
        }
        !possible.is_empty()
    }

    /// Returns the part of some revisions in which a cause can have happened, before the call `at` ended.
    fn window(&self, cause: Cause, asked: (i64, i64), at: usize) -> Option<(i64, i64)> {
        let (own, steps) = match cause {
            Cause::Delete(by) => {
                let span = Some(&self.spans[by]).filter(|it| may_precede(it, &self.spans[at]))?;
                ((self.timeline.floor(by), i64::MAX), span.call.steps())
            }
            Cause::Lease(id) => {
                let lease = self
                    .leases
                    .get(&id)
                    .filter(|it| it.may_end(self.spans, at))?;
                (lease.window(self.spans, self.timeline), &[][..])
            }
        };
        let own = self.narrowed.get(&cause).copied().unwrap_or(own);
        let (mut after, until) = (asked.0.max(own.0), asked.1.min(own.1));
        while after < until && self.timeline.free_after(after) <= until {
            let revision = self.timeline.free_after(after);
            match self.untouched(steps, revision) {
                Some(seen) => after = seen,
                None => return Some((revision - 1, until)),
            }
        }
        None
    }

    /// If a key that the steps would change has kept its entry at a revision, returns until when it has.
    fn untouched(&self, steps: &[MvccCall], revision: i64) -> Option<i64> {
        let changing = steps
            .iter()
            .filter(|step| !matches!(step, MvccCall::Range { .. }));
        changing
            .filter_map(MvccCall::keys)
            .flat_map(|(from, to)| self.timeline.keys.range(from..=to.max(from)))
            .filter_map(|(key, _)| self.timeline.last_before(*key, revision))
            .map(|(_, change)| change.seen.0)
            .find(|seen| *seen >= revision)
    }
}

/// Reports a deletion without a cause.
fn tell(case: &mut Case<'_>, timeline: &Timeline, leases: &Leases, deletion: &Deletion) {
    let Deletion {
        key,
        until,
        put,
        sign,
        at,
        ..
    } = *deletion;
    let Some((last, put)) = put.filter(|_| sign != Sign::Event) else {
        return case.tell(WRONG_EVENT, &[at], || {
            format!("No operation can have deleted key {key} at revision {until}.")
        });
    };
    let start = || {
        format!(
            "Key {key} was put at revision {last}, and nothing can have deleted it by revision {until}"
        )
    };
    let alive = put.lease.and_then(|id| leases.get(&id)?.alive);
    match (sign, alive.filter(|(alive, _)| *alive >= until)) {
        (Sign::Revoke, _) => {
            let calls = Vec::from_iter([put.by, at].into_iter().chain(timeline.owner(until)));
            case.tell(REUSED, &calls, || {
                format!("The revoke had to delete key {key}, but revision {until} was not free for that.")
            });
        }
        (Sign::Unanswered(by), _) => case.tell(LOST_WRITE, &[put.by, by, at], || {
            start() + ". But the second operation took effect as if the key was absent then."
        }),
        (_, Some((alive, by))) => case.tell(LOST_WRITE, &[put.by, at, by], || {
            format!(
                "{}, whose state lacks it. Its lease still had a key at revision {alive}.",
                start()
            )
        }),
        _ => case.tell(LOST_WRITE, &[put.by, at], || {
            start() + ", whose state lacks it."
        }),
    }
}
