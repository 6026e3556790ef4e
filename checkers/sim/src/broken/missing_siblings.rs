//! A simulated store with a bug: it promises read atomic isolation, but a reader may see only some of a transaction's writes. A
//! reader that finds one of these writes should fetch the others in a second round of reads, and this store skips that round.

use crate::txn::read_atomic::Rules;

/// The rules of a store with a single round of reads.
pub(crate) struct OneRound;

impl Rules for OneRound {
    fn repairs(&self) -> bool {
        false
    }
}
