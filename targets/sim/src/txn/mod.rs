//! Simulated stores for transactions, with one file for each kind of concurrency control. A few rules decide which isolation
//! level a store provides. A broken store is the same store with one wrong rule, or with an additional layer that contains the
//! bug.

pub(crate) mod engine;
pub(crate) mod eventual;
pub(crate) mod locking;
pub(crate) mod read_atomic;
pub(crate) mod replicas;
pub(crate) mod sharded;
pub(crate) mod snapshots;
pub(crate) mod timestamps;

pub use engine::Objects;
