//! A simulated set with a bug: a crash loses the elements that were added last.

use rand::RngExt;

use crate::{services::set::Rules, system::Rng};

/// The rules of a set that keeps its last elements only in memory.
pub(crate) struct InMemory;

impl Rules for InMemory {
    fn durable(&self, all: usize, rng: &mut Rng) -> usize {
        all.saturating_sub(rng.random_range(0..5))
    }
}
