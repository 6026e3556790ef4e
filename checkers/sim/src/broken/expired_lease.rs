//! A simulated lock service with a bug: a lease ends while its owner is still working. There is no fencing token that would stop
//! the old owner.

use rand::RngExt;

use crate::{services::lock::Rules, system::Rng};

/// The rules of a lock service with leases that expire.
pub(crate) struct Expires;

impl Rules for Expires {
    fn takes_back(&self, rng: &mut Rng) -> bool {
        rng.random_bool(0.1)
    }
    fn tokens(&self) -> bool {
        false
    }
}
