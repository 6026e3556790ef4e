//! The catalogue of transaction anomalies: their names, their meanings, and the isolation levels that exclude them. It is the only
//! description of these anomalies, and the [reference page](crate::catalogue) is generated from it.

mod cycles;
mod orders;
mod views;

use super::Level;

/// The anomalies that a history of transactions can show.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Anomaly {
    /// A read saw a value that was never written.
    GarbageRead,
    /// A read saw a value that its own transaction does not write until later.
    FutureRead,
    /// An element occurs in a list more often than it was appended.
    DuplicateElements,
    /// A list has an append but lacks an earlier append of the same transaction.
    TornAppends,
    /// G1a: a read saw a value of a transaction that failed.
    AbortedRead,
    /// G1b: a read saw a value that the writing transaction later replaced.
    IntermediateRead,
    /// A committed transaction wrote on top of an aborted write.
    DirtyUpdate,
    /// A transaction does not see its own writes.
    Internal,
    /// Two reads of a list disagree: neither result is a prefix of the other.
    IncompatibleOrder,
    /// A transaction saw one write of another transaction T, and later missed another write of T.
    NonMonotonicView,
    /// A transaction saw some writes of another transaction, but not all.
    FracturedRead,
    /// Two reads of a key in one transaction differ.
    NonRepeatableRead,
    /// A transaction missed a write that it should have seen, whatever the order of commits was.
    View(View),
    /// Two transactions replaced the same version.
    LostUpdate,
    /// A cycle of dependencies.
    Cycle(CycleKind, Tier),
    /// No order of the transactions explains all reads, even though the known dependencies do not form a cycle.
    NoOrder(Rule, Tier),
}

/// The events that the checker tries to arrange in an order that explains all reads.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Rule {
    /// The beginnings and the commits of transactions. This rule is for isolation levels at which a transaction reads from a
    /// snapshot, and must not replace a version that it could not see.
    Snapshots,
    /// Whole transactions, which run one after the other.
    Serial,
}

/// The rules that say which writes a transaction should see. The rules are sorted by isolation level, from the weakest to
/// the strongest.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum View {
    /// Once a transaction has seen a write of another transaction T, its later reads see all writes of T.
    Monotonic,
    /// A transaction sees all writes of another transaction or none.
    Atomic,
    /// Like [`Monotonic`](Self::Monotonic), but the order of commits must also keep the order of each session.
    SessionMonotonic,
    /// Like [`Atomic`](Self::Atomic), and a transaction also sees the earlier transactions of its own session.
    SessionAtomic,
    /// Once a session has seen a transaction T, it continues to see T and all transactions before T in T's session.
    Pram,
    /// A transaction sees all transactions that happened before it.
    Causal,
    /// A transaction that sees another transaction T also sees all transactions that committed before T.
    Prefix,
}

impl View {
    /// All views.
    pub(crate) const ALL: [Self; 7] = [
        Self::Monotonic,
        Self::Atomic,
        Self::SessionMonotonic,
        Self::SessionAtomic,
        Self::Pram,
        Self::Causal,
        Self::Prefix,
    ];

    /// Returns a bit set that contains only this view.
    pub(super) const fn bit(self) -> u8 {
        1 << self as u8
    }
}

/// The kinds of cycles, classified by the dependencies between their transactions. The kinds are sorted by the weakest level
/// that excludes them, so G0 comes first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum CycleKind {
    /// All dependencies are between two writes of a key.
    G0,
    /// Each dependency either is between two writes of a key, or leads from a write to a read of the written value.
    G1c,
    /// The cycle has one anti-dependency, which leads from a read to the write that replaced the value.
    GSingle,
    /// The cycle has several anti-dependencies, but no two in a row.
    GNonadjacent,
    /// The cycle has several anti-dependencies, with two in a row.
    G2Item,
}

/// The orders that a cycle uses, in addition to the reads and writes of transactions.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Tier {
    /// No other orders.
    Plain,
    /// The order of the transactions of a process.
    Session,
    /// The real-time order: T1 comes before T2 if T1 ended before T2 began.
    Realtime,
}

/// A row of the catalogue.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Entry {
    /// The stable, machine-readable code, such as `G1a` or `G-single-realtime`.
    pub code: &'static str,
    /// The human-readable name.
    pub name: &'static str,
    /// A description in one sentence.
    pub words: &'static str,
    /// An example with about three operations.
    pub example: &'static str,
    /// The weakest levels that exclude the anomaly. All stronger levels exclude it too.
    pub excluded_by: &'static [Level],
    /// The usual causes.
    pub causes: &'static str,
    /// The source of the definition.
    pub source: &'static str,
}

use CycleKind::*;
use Level::*;
use Tier::*;

impl Anomaly {
    /// All anomalies, in the order of the catalogue.
    pub const ALL: [Self; 41] = [
        Self::GarbageRead,
        Self::FutureRead,
        Self::DuplicateElements,
        Self::TornAppends,
        Self::AbortedRead,
        Self::IntermediateRead,
        Self::DirtyUpdate,
        Self::Internal,
        Self::IncompatibleOrder,
        Self::NonMonotonicView,
        Self::FracturedRead,
        Self::NonRepeatableRead,
        Self::View(View::Monotonic),
        Self::View(View::Atomic),
        Self::View(View::SessionMonotonic),
        Self::View(View::SessionAtomic),
        Self::View(View::Pram),
        Self::View(View::Causal),
        Self::View(View::Prefix),
        Self::LostUpdate,
        Self::Cycle(G0, Plain),
        Self::Cycle(G0, Session),
        Self::Cycle(G0, Realtime),
        Self::Cycle(G1c, Plain),
        Self::Cycle(G1c, Session),
        Self::Cycle(G1c, Realtime),
        Self::Cycle(GSingle, Plain),
        Self::Cycle(GSingle, Session),
        Self::Cycle(GSingle, Realtime),
        Self::Cycle(GNonadjacent, Plain),
        Self::Cycle(GNonadjacent, Session),
        Self::Cycle(GNonadjacent, Realtime),
        Self::Cycle(G2Item, Plain),
        Self::Cycle(G2Item, Session),
        Self::Cycle(G2Item, Realtime),
        Self::NoOrder(Rule::Snapshots, Plain),
        Self::NoOrder(Rule::Snapshots, Session),
        Self::NoOrder(Rule::Snapshots, Realtime),
        Self::NoOrder(Rule::Serial, Plain),
        Self::NoOrder(Rule::Serial, Session),
        Self::NoOrder(Rule::Serial, Realtime),
    ];

    /// Returns whether a level excludes the anomaly.
    pub fn excluded_by(self, level: Level) -> bool {
        let entry = self.entry();
        entry
            .excluded_by
            .iter()
            .any(|weaker| level.implies(*weaker))
    }

    /// Returns the row of the anomaly.
    pub fn entry(self) -> Entry {
        let row = |code, name, words, example, excluded_by, causes, source| Entry {
            code,
            name,
            words,
            example,
            excluded_by,
            causes,
            source,
        };
        match self {
            Self::GarbageRead => row(
                "garbage-read",
                "value from nowhere",
                "a transaction read a value that no transaction ever wrote",
                "T1: w x 1 · T2: r x → 7",
                &[ReadUncommitted],
                "corruption; a decoding error; data left over from an earlier run",
                "Kingsbury & Alvaro 2020, 4.2",
            ),
            Self::FutureRead => row(
                "future-read",
                "read of its own later write",
                "a transaction read a value before it wrote that value itself",
                "T1: r x → 1, w x 1",
                &[ReadUncommitted],
                "a retried transaction whose first attempt took effect",
                "Kingsbury & Alvaro 2020, 6.1 (internal)",
            ),
            Self::DuplicateElements => row(
                "duplicate-elements",
                "duplicate element",
                "a list holds an element more often than it was appended",
                "T1: append x 1 · T2: r x → [1 1]",
                &[ReadUncommitted],
                "a retry that is not idempotent, in the client or between nodes",
                "Kingsbury & Alvaro 2020, 4.2",
            ),
            Self::TornAppends => row(
                "torn-appends",
                "append without the one before it",
                "a list shows an append of a transaction, but not an earlier append of the same transaction before \
                 it",
                "T1: append x 1, append x 2 · T2: r x → [2]",
                &[ReadUncommitted],
                "parts of a transaction that are lost or applied out of order, in replication or in recovery",
                "Kingsbury & Alvaro 2020, 4.2 (traceable versions)",
            ),
            Self::AbortedRead => row(
                "G1a",
                "aborted read",
                "a committed transaction read a value written by one that failed",
                "T1: append x 1, fails · T2: r x → [1]",
                &[ReadCommitted],
                "reads without locks or snapshots; an operation reported as failed although it took effect",
                "Adya 1999, 4.2.1",
            ),
            Self::IntermediateRead => row(
                "G1b",
                "intermediate read",
                "a transaction read a value that its writer overwrote before it committed",
                "T1: append x 1, append x 2 · T2: r x → [1]",
                &[ReadCommitted],
                "transactions that are applied step by step; replication of parts of a transaction",
                "Adya 1999, 4.2.2",
            ),
            Self::DirtyUpdate => row(
                "dirty-update",
                "update of an aborted value",
                "a committed write was applied on top of one that failed",
                "T1: append x 1, fails · T2: append x 2 · T3: r x → [1 2]",
                &[ReadCommitted],
                "writes in place without locks until commit; an incomplete rollback",
                "Kingsbury & Alvaro 2020, 4.1",
            ),
            Self::Internal => row(
                "internal",
                "own write not seen",
                "a transaction did not see what it had written itself",
                "T1: append x 1, r x → []",
                &[ReadCommitted],
                "reads that are sent to a replica, or to a snapshot without the transaction's own writes",
                "Adya 1999, 3.1.2; Cerone et al. 2015 (INT)",
            ),
            Self::IncompatibleOrder => row(
                "incompatible-order",
                "lists in two orders",
                "two reads returned different lists, and neither is a prefix of the other",
                "T1: r x → [1 2] · T2: r x → [2 1]",
                &[ReadCommitted],
                "split brain; appends lost or reordered between replicas; values rolled back after they were read",
                "Kingsbury & Alvaro 2020, 4.2",
            ),
            Self::NonMonotonicView => row(
                "non-monotonic-view",
                "an effect seen, then not seen",
                "a transaction saw one effect of another, and later missed an effect of that same transaction",
                "T1: append x 1, append y 1 · T2: r x → [1], r y → []",
                &[MonotonicAtomicView],
                "commits that become visible key by key; reads from replicas that lag differently",
                "Bailis et al. 2013, 5.1.2; Adya 1999, 4.2.3 (G-monotonic)",
            ),
            Self::FracturedRead => row(
                "fractured-read",
                "half of a transaction seen",
                "a transaction missed one effect of another transaction, but saw a different one",
                "T1: append x 1, append y 1 · T2: r y → [], r x → [1]",
                &[ReadAtomic],
                "each step reads the newest committed value, as read committed allows",
                "Bailis et al. 2014, 3.1",
            ),
            Self::NonRepeatableRead => row(
                "non-repeatable-read",
                "two reads that differ",
                "a transaction read a key twice, and saw the writes of others appear in between",
                "T1: r x → [], r x → [1] · T2: append x 1",
                &[ReadAtomic, RepeatableRead],
                "each step reads the newest committed value, as read committed allows",
                "Berenson et al. 1995 (P2); Cerone et al. 2015 (INT)",
            ),
            Self::LostUpdate => row(
                "lost-update",
                "lost update",
                "two transactions read the same version of a key and both replaced it",
                "T1: r x → [], append x 1 · T2: r x → [], append x 2",
                &[ParallelSnapshotIsolation, RepeatableRead],
                "read-modify-write without a lock or a check at commit",
                "Berenson et al. 1995 (P4)",
            ),
            Self::View(view) => views::entry(view, row),
            Self::Cycle(kind, tier) => cycles::entry(kind, tier, row),
            Self::NoOrder(rule, tier) => orders::entry(rule, tier, row),
        }
    }
}

/// A function that makes a row from its code, name, words, example, levels, causes and source.
type Row = fn(
    &'static str,
    &'static str,
    &'static str,
    &'static str,
    &'static [Level],
    &'static str,
    &'static str,
) -> Entry;

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn every_anomaly_has_a_row_of_its_own() {
        let rows: Vec<Entry> = Anomaly::ALL.iter().map(|a| a.entry()).collect();
        let codes: BTreeSet<&str> = rows.iter().map(|row| row.code).collect();
        let all: BTreeSet<Anomaly> = Anomaly::ALL.into();
        assert_eq!((codes.len(), all.len()), (rows.len(), rows.len()));
        for row in &rows {
            let texts = [row.name, row.words, row.example, row.causes, row.source];
            assert!(texts.iter().all(|text| !text.is_empty()), "{row:?}");
            assert!(!row.excluded_by.is_empty());
        }
    }

    #[test]
    fn what_a_level_excludes_a_stronger_one_excludes() {
        for anomaly in Anomaly::ALL {
            assert!(anomaly.excluded_by(StrictSerializable), "{anomaly:?}");
            for (strong, weak) in Level::ALL.iter().flat_map(|a| Level::ALL.map(|b| (*a, b))) {
                if strong.implies(weak) && anomaly.excluded_by(weak) {
                    assert!(anomaly.excluded_by(strong), "{anomaly:?} {strong} {weak}");
                }
            }
        }
        let allowed = |a: Anomaly, level| !a.excluded_by(level);
        assert!(allowed(Anomaly::Cycle(G2Item, Plain), SnapshotIsolation));
        assert!(allowed(
            Anomaly::Cycle(GNonadjacent, Plain),
            ParallelSnapshotIsolation
        ));
        assert!(allowed(Anomaly::Cycle(GSingle, Realtime), Serializable));
    }
}
