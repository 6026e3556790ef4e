//! A simulated causal store with a bug: a client can use any replica, even one that still lacks data that the client has
//! already written or read.

use crate::txn::replicas::{Causal, Past, Rules, Set};

/// The rules for replicas that answer any client, whatever that client has already written or read.
pub(crate) struct AnyReplica;

impl Rules for AnyReplica {
    fn sessions(&self) -> bool {
        false
    }
    fn needs(&self, of: Past<'_>) -> Set {
        Causal.needs(of)
    }
}
