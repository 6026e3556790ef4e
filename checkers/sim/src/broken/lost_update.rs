//! A simulated store with a bug: it promises snapshot isolation, but does not check for conflicts at commit time. If two
//! transactions read the same version and replace it, both commit. Each transaction still reads a snapshot that contains a
//! prefix of the commits.

use crate::{
    system::Rng,
    txn::snapshots::{Changed, Plain, Rules},
};

/// The rules of a store that commits every transaction, even if the keys that it writes have changed since its snapshot.
pub(crate) struct NobodyWins;

impl Rules for NobodyWins {
    fn snapshot(&self, all: usize, session: usize, rng: &mut Rng) -> usize {
        Plain.snapshot(all, session, rng)
    }
    fn conflict(&self, _: Changed) -> bool {
        false
    }
}
