//! Says what one transaction must have seen at an isolation level, and what it cannot have seen.

use history::{
    History, Outcome, Span,
    ops::{Predicates, RowStep},
};

use super::versions::{Row, Version, Versions};
use crate::{
    txn::{Level, Tier},
    words::answered,
};

/// The view of one transaction after the other.
pub(super) struct View<'h> {
    pub(super) txn: u32,
    spans: &'h [Span<Predicates>],
    /// The strongest order that the level keeps. `None` if a transaction need not read from one snapshot.
    order: Option<Tier>,
    /// For each transaction, the last one that was found to depend on it.
    depends: Vec<u32>,
    /// For each row, the last transaction that was found to have read it, with the amounts of its first read.
    found: Vec<(u32, &'h [i64])>,
}

impl<'h> View<'h> {
    pub(super) fn new(history: &'h History<Predicates>, versions: &Versions, level: Level) -> Self {
        let orders = [
            (Level::StrongSnapshotIsolation, Tier::Realtime),
            (Level::StrongSessionSnapshotIsolation, Tier::Session),
            (Level::ParallelSnapshotIsolation, Tier::Plain),
        ];
        Self {
            txn: 0,
            spans: history.spans(),
            order: orders
                .into_iter()
                .find(|(weakest, _)| level.implies(*weakest))
                .map(|(_, tier)| tier),
            depends: vec![u32::MAX; history.spans().len()],
            found: vec![(u32::MAX, &[]); versions.rows.len()],
        }
    }

    /// Turns to a transaction that committed. If it has one snapshot, what any step saw holds for all steps.
    pub(super) fn turn_to(&mut self, txn: u32, versions: &Versions) {
        self.txn = txn;
        if self.order.is_none() {
            return;
        }
        let span = &self.spans[txn as usize];
        for (at, step) in span.call.iter().enumerate() {
            if let Outcome::Ok(ret) = &span.outcome {
                for (id, amounts) in ret.get(at).into_iter().flatten() {
                    if let Some(place) = versions.find(step.group, *id) {
                        self.note(place, amounts);
                        self.depend(&versions.rows[place as usize], amounts.len());
                    }
                }
            } else if let Some(place) = versions.find(step.group, step.ids().0) {
                // Without an answer, only its writes show what it saw.
                let row = &versions.rows[place as usize];
                self.depend(
                    row,
                    row.writers.iter().position(|it| *it == txn).unwrap_or(0),
                );
            }
        }
    }

    fn depend(&mut self, row: &Row, amounts: usize) {
        for writer in row.writers.iter().take(amounts) {
            self.depends[*writer as usize] = self.txn;
        }
    }

    /// Notes that a step returned a row.
    pub(super) fn note(&mut self, place: u32, amounts: &'h [i64]) {
        if self.found(place).is_none() {
            self.found[place as usize] = (self.txn, amounts);
        }
    }

    /// Returns the amounts with which the transaction first found a row.
    pub(super) fn found(&self, place: u32) -> Option<&'h [i64]> {
        let (txn, amounts) = self.found[place as usize];
        (txn == self.txn).then_some(amounts)
    }

    /// Returns whether a step lacks a row that an earlier step returned, and that matched then. With one snapshot, a cycle shows that.
    pub(super) fn has_lost(&self, step: RowStep, (row, place): (&Row, u32)) -> bool {
        self.order.is_none()
            && self
                .found(place)
                .is_some_and(|it| step.matches(row.id, RowStep::value(it)))
    }

    /// Returns the orders that decide what the transaction must see, from the weakest.
    pub(super) fn tiers(&self) -> impl Iterator<Item = Tier> {
        [Tier::Plain, Tier::Session, Tier::Realtime]
            .into_iter()
            .filter(|tier| Some(*tier) <= self.order)
    }

    fn is_before(&self, first: u32, second: u32, tier: Tier) -> bool {
        let (first, second) = (&self.spans[first as usize], &self.spans[second as usize]);
        (tier == Tier::Realtime || tier == Tier::Session && first.process == second.process)
            && answered(first).is_some_and(|end| end < second.invoked)
    }

    /// Returns whether the level puts the transaction before another.
    pub(super) fn precedes(&self, other: u32) -> bool {
        self.order
            .is_some_and(|tier| self.is_before(self.txn, other, tier))
    }

    /// Returns the position of the newest version whose writer the transaction must see by this order.
    pub(super) fn newest_seen(&self, versions: &[Version], tier: Tier) -> usize {
        let sees = |writer: u32| {
            self.depends[writer as usize] == self.txn || self.is_before(writer, self.txn, tier)
        };
        (1..versions.len())
            .rfind(|at| sees(versions[*at].txn))
            .unwrap_or(0)
    }

    /// Returns how many of a row's versions the transaction may have seen: none that follows its own read, or its own end.
    pub(super) fn reach(&self, versions: &[Version], place: u32) -> usize {
        let read = self.order.and(self.found(place)).map(<[_]>::len);
        let is_later = |version: &Version| {
            read.is_some_and(|length| version.length > length || version.value.is_none())
                || self.precedes(version.txn)
        };
        (1..versions.len())
            .find(|at| is_later(&versions[*at]))
            .unwrap_or(versions.len())
    }
}
