//! A simulated store with a bug: it promises strong session snapshot isolation, but does not remember what a session has done.
//! A client that is moved to another node may therefore fail to see its own writes.

use crate::{
    system::Rng,
    txn::snapshots::{Rules, StrongSession},
};

/// The rules of a store that treats every transaction as the first of its session.
pub(crate) struct NewSessions;

impl Rules for NewSessions {
    fn snapshot(&self, all: usize, _: usize, rng: &mut Rng) -> usize {
        StrongSession.snapshot(all, 0, rng)
    }
}
