//! A simulated store with a bug: it promises monotonic atomic view, but a commit becomes visible shard by shard.

use crate::txn::sharded::{Rules, ShardByShard};

/// The rules of a store that applies a commit to one shard after the other.
pub(crate) struct OneAfterTheOther;

impl Rules for OneAfterTheOther {
    fn at_once(&self) -> bool {
        ShardByShard.at_once()
    }
}
