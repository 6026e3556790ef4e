//! A simulated table with a bug: the rows of one write become visible one by one.

use crate::services::rows::Rules;

/// The rules of a table that is written row by row.
pub(crate) struct RowByRow;

impl Rules for RowByRow {
    fn tears(&self) -> bool {
        true
    }
}
