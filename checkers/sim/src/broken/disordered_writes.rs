//! Simulated registers with a bug: the nodes receive writes in any order, even the writes of a single client.

use crate::{services::snapshot::Rules, system::Rng};

/// The rules of nodes that apply writes as they arrive.
pub(crate) struct AsTheyCome;

impl Rules for AsTheyCome {
    fn misses(&self, _: usize, arrived: bool, _: &mut Rng) -> bool {
        !arrived
    }
}
