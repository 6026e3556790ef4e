//! The rows of the anomaly catalogue for histories in which no order of the transactions explains the reads. The anomalies in
//! these rows cannot be proven by a single cycle of dependencies.

use super::{Entry, Level::*, Row, Rule, Tier, Tier::*};

pub(super) fn entry(rule: Rule, tier: Tier, row: Row) -> Entry {
    const SERIAL: &str = "Biswas & Enea 2019";
    const SNAPSHOTS: &str = "Biswas & Enea 2019; Huang et al. 2023";
    const SKEW: &str = "snapshot isolation where serializability was expected";
    const FORK: &str = "sites or shards that commit without a common order; updates that are lost";
    const STALE: &str = "reads from replicas or snapshots that lag";
    match (rule, tier) {
        (Rule::Snapshots, Plain) => row(
            "snapshot-order",
            "no order of snapshots",
            "no order of snapshots and commits explains what transactions read, whatever the order of versions",
            "T1: r x → nothing, w y 1, w x 1 · T2: r x → nothing, w y 2 · T3: r y → 2, w x 3",
            &[SnapshotIsolation, RepeatableRead],
            FORK,
            SNAPSHOTS,
        ),
        (Rule::Snapshots, Session) => row(
            "snapshot-order-session",
            "no order of snapshots that keeps sessions",
            "no order of snapshots and commits that preserves session order explains what transactions read",
            "process 1: w x 1, w y 1, then r y → 2 · T2: w y 2, r x → nothing",
            &[StrongSessionSnapshotIsolation],
            STALE,
            SNAPSHOTS,
        ),
        (Rule::Snapshots, Realtime) => row(
            "snapshot-order-realtime",
            "no order of snapshots in real time",
            "no order of snapshots and commits that respects real time explains what transactions read",
            "T1: w x 1, w y 1, ends · T2: r x → nothing, w x 2, w y 2 · T3: r y → 2",
            &[StrongSnapshotIsolation],
            STALE,
            SNAPSHOTS,
        ),
        (Rule::Serial, Plain) => row(
            "serial-order",
            "no serial order",
            "no serial order explains what transactions read, whatever the order of versions",
            "T1: w x 1, w y 1 · T2: r x → 1, w y 2 · T3: r y → 1, w x 3",
            &[RepeatableRead],
            SKEW,
            SERIAL,
        ),
        (Rule::Serial, Session) => row(
            "serial-order-session",
            "no serial order that keeps sessions",
            "no serial order that preserves session order explains what transactions read",
            "process 1: w x 2, then r x → 1, r y → nothing · T2: w x 1 · T3: w y 1, r x → 2",
            &[StrongSessionSerializable],
            STALE,
            SERIAL,
        ),
        (Rule::Serial, Realtime) => row(
            "serial-order-realtime",
            "no serial order in real time",
            "no serial order that respects real time explains what transactions read",
            "T1: w x 2, ends · T4: r x → 1, r y → nothing · concurrently T2: w x 1 · T3: w y 1, r x → 2",
            &[StrictSerializable],
            STALE,
            SERIAL,
        ),
    }
}
