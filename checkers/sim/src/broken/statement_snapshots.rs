//! A simulated store with a bug: it promises snapshot isolation, but takes a new snapshot for each statement. The store still
//! checks for write conflicts at commit, so no update is lost. But a transaction may read values from different snapshots.

use crate::{
    system::Rng,
    txn::snapshots::{Rules, Strong},
};

/// The rules of a store in which each statement sees everything that is committed.
pub(crate) struct PerStatement;

impl Rules for PerStatement {
    fn snapshot(&self, all: usize, session: usize, rng: &mut Rng) -> usize {
        Strong.snapshot(all, session, rng)
    }
    fn visible(&self, _: usize, all: usize) -> usize {
        all
    }
}
