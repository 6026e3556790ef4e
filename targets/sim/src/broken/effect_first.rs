//! A simulated causal store with a bug: a replica applies a transaction as soon as it arrives, without waiting for the
//! transactions that it depends on. So a client may see an effect before its cause, such as a reply before the message that it
//! answers.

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
