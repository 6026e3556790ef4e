//! A simulated set with a bug: if a client retries an add, the element is in the set twice.

use rand::RngExt;

use crate::{services::set::Rules, system::Rng};

/// The rules of a set with retries.
pub(crate) struct Retries;

impl Rules for Retries {
    fn times(&self, rng: &mut Rng) -> usize {
        1 + usize::from(rng.random_bool(0.05))
    }
}
