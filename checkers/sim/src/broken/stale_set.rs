//! A simulated set with a bug: any node may answer reads, although followers may be behind the leader.

use rand::RngExt;

use crate::{services::set::Rules, system::Rng};

/// The rules of a set that lets any node answer reads. A read misses up to two of the newest elements.
pub(crate) struct ReadsAnywhere;

impl Rules for ReadsAnywhere {
    fn visible(&self, all: usize, rng: &mut Rng) -> usize {
        all.saturating_sub(rng.random_range(0..3))
    }
}
