//! A simulated causal store with a bug: a client may use any replica. The replica may not yet have the data that the client has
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
