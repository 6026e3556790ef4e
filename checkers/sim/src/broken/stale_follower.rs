//! A simulated register with a bug: any node may answer reads, although followers may be behind the leader.

use rand::RngExt;

use crate::{
    services::register::{Log, Rules},
    system::Rng,
};

/// The rules of a leader that lets any node answer reads.
pub(crate) struct ReadsAnywhere;

impl Rules for ReadsAnywhere {
    fn visible(&self, log: &Log, rng: &mut Rng) -> usize {
        log.len().saturating_sub(rng.random_range(0..3))
    }
}
