//! A simulated generator of ids with a bug: it saves its counter to disk only now and then. After a crash, the generator continues
//! from the saved counter, so it may return an id twice.

use crate::services::unique_ids::Rules;

/// The rules of a service that saves its counter only at every tenth id.
pub(crate) struct EveryTenth;

impl Rules for EveryTenth {
    fn remembers(&self, next: i64) -> i64 {
        next - next % 10
    }
}
