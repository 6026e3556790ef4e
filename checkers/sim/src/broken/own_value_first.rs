//! Simulated consensus with a bug: a proposer always proposes its own value, even if the nodes have already accepted a different
//! value. So a second decision may differ from the first.

use crate::services::consensus::Rules;

/// The rules of a proposer that always chooses its own value.
pub(crate) struct Insists;

impl Rules for Insists {
    fn choose(&self, own: i64, _: Option<i64>) -> i64 {
        own
    }
}
