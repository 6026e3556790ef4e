//! A simulated queue with a bug: a crash loses the newest messages, although they were acknowledged.

use rand::RngExt;

use crate::{services::queue::Rules, system::Rng};

/// The rules of a queue that keeps its newest messages only in memory.
pub(crate) struct InMemory;

impl Rules for InMemory {
    fn durable(&self, all: usize, rng: &mut Rng) -> usize {
        all.saturating_sub(rng.random_range(1..5))
    }
}
