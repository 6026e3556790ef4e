//! A simulated store with a bug: it promises snapshot isolation, but its sites replicate their commits to each other
//! asynchronously. If two commits do not depend on each other, each site may apply them in a different order. So two readers may
//! see two writes in opposite orders.

use crate::txn::replicas::{Parallel, Past, Rules, Set};

/// The rules of a store in which each site chooses its own order of commits.
pub(crate) struct Sites;

impl Rules for Sites {
    fn sessions(&self) -> bool {
        Parallel.sessions()
    }
    fn first_committer_wins(&self) -> bool {
        true
    }
    fn needs(&self, of: Past<'_>) -> Set {
        Parallel.needs(of)
    }
}
