//! A simulated store with a bug: it promises parallel snapshot isolation, but a site commits without checking whether its writes
//! conflict with those of other sites. If two sites update one key, both updates commit, although neither has seen the other.

use crate::txn::replicas::{Parallel, Past, Rules, Set};

/// The rules of sites that do not check for write conflicts.
pub(crate) struct Blind;

impl Rules for Blind {
    fn sessions(&self) -> bool {
        Parallel.sessions()
    }
    fn first_committer_wins(&self) -> bool {
        false
    }
    fn needs(&self, of: Past<'_>) -> Set {
        Parallel.needs(of)
    }
}
