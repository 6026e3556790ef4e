//! A simulated causal store with a bug: a replica applies each transaction on arrival, even if the transaction depends on others
//! that have not arrived yet. So a client may see an effect before its cause, such as a reply before the original message.

use crate::txn::replicas::{Causal, Past, Rules, Set};

/// The rules of replicas that do not wait.
pub(crate) struct Impatient;

impl Rules for Impatient {
    fn sessions(&self) -> bool {
        Causal.sessions()
    }
    fn needs(&self, _: Past<'_>) -> Set {
        Set::new()
    }
}
