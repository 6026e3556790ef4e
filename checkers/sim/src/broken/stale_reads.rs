//! A simulated store with a bug: read-only transactions run on a lagging follower. The store does not check these transactions
//! for conflicts, because they read only committed data. The store is still serializable, but no longer strict serializable.

use crate::{
    system::Rng,
    txn::snapshots::{Changed, Rules, lagging},
};

/// The rules of a store that checks a transaction for conflicts only if the transaction writes.
pub(crate) struct FromFollowers;

impl Rules for FromFollowers {
    fn snapshot(&self, all: usize, _: usize, rng: &mut Rng) -> usize {
        lagging(all, rng)
    }
    fn conflict(&self, changed: Changed) -> bool {
        changed.writes && (changed.read || changed.written)
    }
}
