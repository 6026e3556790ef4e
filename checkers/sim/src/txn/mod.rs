//! Simulated stores for transactions, with one file for each kind of concurrency control. Each store has a few rules that
//! decide which isolation level it provides. To make a deliberately broken store, take a correct store and either change one rule
//! or wrap the store in a layer that contains the bug.

pub(crate) mod engine;
pub(crate) mod eventual;
pub(crate) mod locking;
pub(crate) mod read_atomic;
pub(crate) mod replicas;
pub(crate) mod sharded;
pub(crate) mod snapshots;
pub(crate) mod timestamps;

pub use engine::Objects;
