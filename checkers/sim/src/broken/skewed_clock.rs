//! A simulated store with a bug: it orders transactions by timestamps, and wrongly assumes that the clocks of its nodes agree.
//! The store is still serializable, but the order of transactions may contradict real time.

use crate::{
    system::Rng,
    txn::timestamps::{Rules, WrongClocks},
};

/// The rules of a store that assumes that all clocks agree.
pub(crate) struct Trusting;

impl Rules for Trusting {
    fn clock(&self, now: u64, last: u64, rng: &mut Rng) -> u64 {
        WrongClocks.clock(now, last, rng)
    }
}
