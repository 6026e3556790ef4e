//! The checkers: pure functions that read a history (the recorded calls of a test and their outcomes) and decide whether the
//! system under test kept a guarantee, such as linearizability.

pub mod assertion;
mod atomic_commit;
mod availability;
mod bank;
pub mod broadcast;
pub mod cap;
pub mod catalogue;
pub mod caveat;
mod checker;
mod classified;
mod consensus;
pub mod convergence;
mod counter;
mod coverage;
mod dirty_read;
pub mod durability;
mod echo;
mod election;
mod fencing;
mod final_reads;
mod findings;
pub mod harm;
pub mod health;
mod job;
pub mod linear;
mod lock;
mod log;
mod monotonic;
pub mod offsets;
pub mod online;
#[cfg(test)]
mod oracle;
pub mod own;
mod producer_order;
mod queue;
mod redelivery;
mod revisions;
mod set_full;
pub mod sieve;
mod snapshot;
mod staleness;
mod stats;
pub mod txn;
mod unique_ids;
mod verdict;
pub mod weak;
mod words;
mod write_skew;

pub use atomic_commit::AllOrNothing;
pub use availability::Available;
pub use bank::Balances;
pub use broadcast::Everywhere;
pub use caveat::Caveat;
pub use checker::{Checker, TableChecker};
pub use classified::{AtWork, Call, Classified, Classifier};
pub use consensus::Agreement;
pub use counter::{Bounds, ConvergingBounds, EventualBounds};
pub use coverage::{Coverage, Refusals};
pub use dirty_read::CommittedReads;
pub use echo::Repeats;
pub use election::OneLeaderPerTerm;
pub use fencing::Fencing;
pub use harm::Harm;
pub use job::Counted;
pub use linear::Linearizable;
pub use lock::MutualExclusion;
pub use log::Streams;
pub use monotonic::TimestampOrder;
pub use producer_order::ProducerOrder;
pub use queue::Delivery;
pub use redelivery::Redelivery;
pub use revisions::{GaplessRevisions, RevisionOrder};
pub use set_full::{SetFull, Timeline};
pub use snapshot::{CausalReverse, LongFork, Sequential};
pub use staleness::{BoundedStaleness, Staleness, Versions, staleness};
pub use stats::Stats;
pub use txn::Isolation;
pub use unique_ids::Uniqueness;
pub use verdict::{
    Budget, Cause, Check, Dependency, Detail, Evidence, Finding, Precedence, Verdict,
};
pub use weak::Sessions;
pub use write_skew::{GuardedInserts, SkewAllowed};

/// The names of the checks that do not depend on the workload.
pub const OF_EVERY_RUN: [&str; 10] = [
    "coverage",
    "cap",
    "stats",
    "values",
    "nodes",
    "replicas",
    "logs",
    "assertions",
    "availability",
    "progress",
];
