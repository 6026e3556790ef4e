//! Simulated consensus with a bug: the nodes keep decisions only in memory, so a node that crashes forgets them.

use crate::services::consensus::Rules;

/// The rules of nodes that forget decisions in a crash.
pub(crate) struct Forgets;

impl Rules for Forgets {
    fn remembers(&self) -> bool {
        false
    }
}
