//! Simulated registers on five replicas with a bug: a quorum has only two replicas. Two quorums may have no replica in common,
//! so a read may miss what was written to another quorum.

use crate::services::quorum::Rules;

/// The rules of registers with quorums of two.
pub(crate) struct TwoOfFive;

impl Rules for TwoOfFive {
    fn quorum(&self) -> usize {
        2
    }
}
