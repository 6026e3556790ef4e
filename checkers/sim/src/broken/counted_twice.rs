//! A simulated counter with a bug: if an answer is late, the client library retries, so an amount may be added twice.

use rand::RngExt;

use crate::{services::counter::Rules, system::Rng};

/// The rules of a counter with retries.
pub(crate) struct TriesAgain;

impl Rules for TriesAgain {
    fn times(&self, rng: &mut Rng) -> i64 {
        1 + i64::from(rng.random_bool(0.1))
    }
}
