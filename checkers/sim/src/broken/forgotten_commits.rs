//! A simulated store with a bug: it acknowledges commits before they are on the disk. A crash loses the latest commits. Values
//! that clients have read disappear, and other values take their place.

use rand::RngExt;

use crate::{
    system::Rng,
    txn::snapshots::{Changed, Optimistic, Rules},
};

/// The rules of a store that writes commits to the disk only now and then.
pub(crate) struct SyncsLater;

impl Rules for SyncsLater {
    fn snapshot(&self, all: usize, session: usize, rng: &mut Rng) -> usize {
        Optimistic.snapshot(all, session, rng)
    }
    fn conflict(&self, changed: Changed) -> bool {
        Optimistic.conflict(changed)
    }
    fn durable(&self, all: usize, rng: &mut Rng) -> usize {
        all.saturating_sub(rng.random_range(0..6))
    }
}
