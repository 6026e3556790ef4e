//! A simulated counter with a bug: each addition reads the counter in one step, and writes the sum in a later step. If two
//! additions run at the same time, one of them may be lost.

use crate::services::counter::Rules;

/// The rules of a counter that reads first and writes later.
pub(crate) struct ReadThenWrite;

impl Rules for ReadThenWrite {
    fn atomic(&self) -> bool {
        false
    }
}
