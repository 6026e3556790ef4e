//! A simulated store with a bug: at commit, it checks for conflicts on a transaction's write set, but not on its read set. The
//! store promises strict serializability, but provides only snapshot isolation. So it allows write skew: two transactions both
//! commit, although each overwrites a key that the other has read.

use crate::{
    system::Rng,
    txn::snapshots::{Changed, Optimistic, Rules},
};

/// The rules of a store that validates only writes.
pub(crate) struct WritesOnly;

impl Rules for WritesOnly {
    fn snapshot(&self, all: usize, session: usize, rng: &mut Rng) -> usize {
        Optimistic.snapshot(all, session, rng)
    }
    fn conflict(&self, changed: Changed) -> bool {
        changed.written
    }
}
