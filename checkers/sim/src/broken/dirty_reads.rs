//! A simulated store with a bug: it promises read committed, but also shows uncommitted values. A read can return a value from a
//! transaction that later fails, or an intermediate value of a transaction that is still running.

use crate::txn::sharded::{Rules, ShardByShard};

/// The rules of a store whose reads ignore the locks.
pub(crate) struct ThroughTheLocks;

impl Rules for ThroughTheLocks {
    fn at_once(&self) -> bool {
        ShardByShard.at_once()
    }
    fn dirty(&self) -> bool {
        true
    }
}
