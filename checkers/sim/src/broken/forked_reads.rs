//! Simulated registers with a bug: a node receives the writes of each client in order, but the writes of different clients in
//! any order. So two readers may see two writes in opposite orders.

use crate::{services::snapshot::Rules, system::Rng};

/// The rules of a store that preserves the order of writes only within each client.
pub(crate) struct ClientByClient;

impl Rules for ClientByClient {
    fn misses(&self, _: usize, arrived: bool, _: &mut Rng) -> bool {
        !arrived
    }
    fn arrives(&self, waiting: bool) -> bool {
        !waiting
    }
}
