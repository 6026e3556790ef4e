//! A simulated register with a bug: its leader refuses a write for lack of a quorum, but leaves the write in its log. The
//! refused write is later replicated from that log, and takes effect after all.

use crate::services::register::Rules;

/// The rules of a leader that does not withdraw refused writes.
pub(crate) struct Keeps;

impl Rules for Keeps {
    fn withdraws(&self) -> bool {
        false
    }
}
