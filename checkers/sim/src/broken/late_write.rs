//! A simulated store with a bug: it orders transactions by timestamps, but does not remember the timestamps of the transactions
//! that have read a key. So it accepts a write even if a transaction with a later timestamp has already read the key and missed
//! that write.

use crate::{
    system::Rng,
    txn::timestamps::{Rules, Stamp, WrongClocks},
};

/// The rules of a store that never rejects a write for arriving too late.
pub(crate) struct NeverLate;

impl Rules for NeverLate {
    fn clock(&self, now: u64, last: u64, rng: &mut Rng) -> u64 {
        WrongClocks.clock(now, last, rng)
    }
    fn late(&self, _: Stamp, _: Stamp) -> bool {
        false
    }
}
