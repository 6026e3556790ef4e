//! A simulated register with a bug: its leader acknowledges writes before its log is on the disk. A crash loses the end of the
//! log.

use rand::RngExt;

use crate::{
    services::register::{Log, Rules},
    system::Rng,
};

/// The rules of a leader that acknowledges too early.
pub(crate) struct Unsynced;

impl Rules for Unsynced {
    fn durable(&self, log: &Log, rng: &mut Rng) -> usize {
        log.len().saturating_sub(rng.random_range(0..5))
    }
}
