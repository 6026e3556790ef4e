//! Finds out when each lease can have ended, and finds keys that outlived their leases.

use std::{collections::BTreeMap, time::Duration};

use history::{
    Outcome, Span,
    ops::{Mvcc, MvccCall, MvccRefusal},
};

use super::{Case, accepted, may_precede, revision, timeline::Timeline};

pub(super) const OUTLIVED: (&str, &str) = ("lease-outlived", "a key outlived its lease");

/// No grant is answered sooner. If one seems to be, the history has no real times, and a lease of less than `SHORT` may end at any time.
const INSTANT: Duration = Duration::from_micros(10);
const SHORT: Duration = Duration::from_secs(60);

/// The leases, by their ids.
pub(super) type Leases = BTreeMap<i64, Lease>;

/// What is known about the id of a lease.
#[derive(Debug, Default)]
pub(super) struct Lease {
    /// The grants that may have happened.
    pub(super) grants: Vec<usize>,
    /// The revokes that may have happened.
    revokes: Vec<usize>,
    /// The last revision at which a key is known to have the lease, and the call that shows that.
    pub(super) alive: Option<(i64, usize)>,
    /// The first revision by which a refusal shows the lease to be gone, with that refusal and the call that has the revision.
    refused: Option<(i64, usize, usize)>,
}

/// Returns the lease that a call needs.
pub(super) fn needed_lease(call: &MvccCall) -> Option<i64> {
    match *call {
        MvccCall::Put { lease, .. } => lease,
        MvccCall::Revoke { lease } => Some(lease),
        _ => None,
    }
}

/// Returns whether a call was accepted before another one began.
pub(super) fn precedes(first: &Span<Mvcc>, second: &Span<Mvcc>) -> bool {
    accepted(first).is_some() && first.completed < Some(second.invoked)
}

/// Returns the time for which a call grants a lease.
pub(super) fn lifetime(grant: &Span<Mvcc>) -> Duration {
    match grant.call {
        MvccCall::Grant { seconds, .. } => Duration::from_secs(seconds.max(0).unsigned_abs()),
        _ => Duration::ZERO,
    }
}

impl Lease {
    /// Returns whether the id stands for one lease, which ends only once. After its end, the id can be granted again.
    pub(super) fn is_single(&self) -> bool {
        self.grants.len() <= 1
    }

    /// Returns the accepted revokes, each after its revision.
    pub(super) fn revoked(&self, spans: &[Span<Mvcc>]) -> impl Iterator<Item = (i64, usize)> {
        let revokes = self.revokes.iter();
        revokes.filter_map(|at| Some((accepted(&spans[*at])?.revision, *at)))
    }

    /// Returns a revoke after which the lease cannot exist during the call `at`.
    pub(super) fn revoked_before(&self, spans: &[Span<Mvcc>], at: usize) -> Option<usize> {
        self.revokes.iter().copied().find(|revoke| {
            let renews = |grant: &usize| {
                !precedes(&spans[*grant], &spans[*revoke])
                    && may_precede(&spans[*grant], &spans[at])
            };
            precedes(&spans[*revoke], &spans[at])
                && (self.is_single() || !self.grants.iter().any(renews))
        })
    }

    /// Returns whether the lease may have ended before the call `at` did. Clocks differ, so it may expire after half of its time.
    pub(super) fn may_end(&self, spans: &[Span<Mvcc>], at: usize) -> bool {
        let expires = |grant: &usize| {
            let grant = &spans[*grant];
            let is_untimed = grant
                .end
                .is_some_and(|end| end.since(grant.start) < INSTANT);
            is_untimed && lifetime(grant) < SHORT
                || spans[at]
                    .end
                    .is_none_or(|end| end.since(grant.start) >= lifetime(grant) / 2)
        };
        let revokes = |revoke: &usize| may_precede(&spans[*revoke], &spans[at]);
        self.grants.iter().any(expires) || self.revokes.iter().any(revokes)
    }

    /// Returns the revisions at which the end of the lease can delete keys: after the first, up to the second.
    pub(super) fn window(&self, spans: &[Span<Mvcc>], timeline: &Timeline) -> (i64, i64) {
        if !self.is_single() {
            return (i64::MIN, i64::MAX);
        }
        let alive = self.alive.map_or(i64::MIN, |(revision, _)| revision);
        match self.revoked(spans).min() {
            Some((own, by)) => (
                alive.max(own.saturating_sub(1)).max(timeline.floor(by)),
                own,
            ),
            None => (
                alive,
                self.refused.map_or(i64::MAX, |(revision, ..)| revision),
            ),
        }
    }
}

/// Returns the leases of a history.
pub(super) fn check(case: &mut Case<'_>, timeline: &Timeline) -> Leases {
    let (spans, mut leases) = (case.spans(), Leases::new());
    for (at, span) in spans
        .iter()
        .enumerate()
        .filter(|(_, it)| may_precede(it, it))
    {
        match span.call {
            MvccCall::Grant { lease, .. } => leases.entry(lease).or_default().grants.push(at),
            MvccCall::Revoke { lease } => leases.entry(lease).or_default().revokes.push(at),
            _ => {}
        }
    }
    learn_refusals(spans, timeline, &mut leases);
    for (key, changes) in &timeline.keys {
        for (&put, change) in changes {
            let Some(lease) = change.lease.and_then(|id| leases.get_mut(&id)) else {
                continue;
            };
            lease.alive = lease.alive.max(Some(change.seen));
            let (seen, by) = change.seen;
            let revoked = lease
                .revoked(spans)
                .filter(|(end, _)| lease.is_single() || put <= *end);
            let ends = revoked
                .map(|(end, revoke)| (end, revoke, revoke))
                .chain(lease.refused);
            if let Some((_, end, later)) = ends.filter(|(end, ..)| *end <= seen).min() {
                case.tell(OUTLIVED, &[end, later, by], || {
                    format!("Key {key} has that lease, and is still there at revision {seen}.")
                });
            }
        }
    }
    leases
}

/// Notes by which revision the leases were gone that the store has granted, and later said not to have.
fn learn_refusals(spans: &[Span<Mvcc>], timeline: &Timeline, leases: &mut Leases) {
    // The lowest revision in which the calls from each one on began, with the call that has it.
    let mut lowest = vec![None; spans.len() + 1];
    for (at, span) in spans.iter().enumerate().rev() {
        let own = accepted(span).and_then(|answer| revision(&span.call, answer));
        let own = own.map(|_| (timeline.before(at, span), at));
        lowest[at] = own.into_iter().chain(lowest[at + 1]).min();
    }
    for (at, span) in spans.iter().enumerate() {
        if !matches!(&span.outcome, Outcome::Ok(it) if it.refused == Some(MvccRefusal::NoLease)) {
            continue;
        }
        let mut needed = span
            .call
            .steps()
            .iter()
            .chain([&span.call])
            .filter_map(needed_lease);
        let only = needed.next().filter(|id| needed.all(|other| other == *id));
        let later = spans.partition_point(|other| Some(other.invoked) < span.completed);
        if let Some(lease) = only.and_then(|id| leases.get_mut(&id))
            && matches!(lease.grants[..], [grant] if precedes(&spans[grant], span))
            && let Some((revision, by)) = lowest[later]
        {
            lease.refused = lease.refused.into_iter().chain([(revision, at, by)]).min();
        }
    }
}
