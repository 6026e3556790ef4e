//! A simulated store with a bug: it locks existing rows, but takes no predicate locks. Two transactions may therefore both find a
//! group of rows empty, and each insert a different row into it.

use crate::services::guarded::Rules;

/// The rules of a store that locks only existing rows.
pub(crate) struct LocksRows;

impl Rules for LocksRows {
    fn locks_predicates(&self) -> bool {
        false
    }
}
