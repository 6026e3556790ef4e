//! A simulated table with a bug: it reports a rollback, but does not carry it out.

use crate::services::rows::Rules;

/// The rules of a table that keeps the writes of rolled-back transactions.
pub(crate) struct LeavesIt;

impl Rules for LeavesIt {
    fn leaves(&self) -> bool {
        true
    }
}
