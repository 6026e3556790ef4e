//! Simulated registers with a bug: each shard gives its writes timestamps from its own clock, and the clocks disagree. A read
//! has a timestamp too, and sees no write with a higher timestamp. So a read may miss a write on a shard whose clock is ahead,
//! and yet see a later write on another shard.

use rand::RngExt;

use crate::{services::snapshot::Rules, system::Rng};

/// The rules of a store in which each shard has its own clock. They simulate the effect, not the clocks: a read misses each of
/// the three newest writes with a probability of 20%.
pub(crate) struct ClockOfEachShard;

impl Rules for ClockOfEachShard {
    fn misses(&self, later: usize, _: bool, rng: &mut Rng) -> bool {
        later < 3 && rng.random_bool(0.2)
    }
}
