//! A simulated leader election with a bug: votes are not written to the disk. After a crash, a node may vote again in the same
//! term. So two candidates may each get a majority in one term.

use crate::services::election::Rules;

/// The rules of nodes that may vote twice.
pub(crate) struct VotesTwice;

impl Rules for VotesTwice {
    fn remembers_votes(&self) -> bool {
        false
    }
}
