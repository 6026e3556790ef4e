//! A simulated store with a bug: a commit becomes visible shard by shard. This breaks the store's promise of monotonic atomic
//! view, which says that a transaction that has seen one write of a commit also sees the commit's other writes.

use crate::txn::sharded::{Rules, ShardByShard};

/// The rules of a store that applies a commit to one shard after the other.
pub(crate) struct OneAfterTheOther;

impl Rules for OneAfterTheOther {
    fn at_once(&self) -> bool {
        ShardByShard.at_once()
    }
}
