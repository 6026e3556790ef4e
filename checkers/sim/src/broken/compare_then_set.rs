//! A simulated register with a bug: a compare-and-set is a read and a separate write. Two calls may both compare before either
//! of them writes.

use crate::services::register::Rules;

/// The rules of a leader that compares first and sets later.
pub(crate) struct CompareThenSet;

impl Rules for CompareThenSet {
    fn atomic(&self) -> bool {
        false
    }
}
