//! A simulated bank with a bug: it checks a balance first, and takes the money in a later step. So two transfers may spend the
//! same money.

use crate::services::bank::Rules;

/// The rules of a bank that checks the balance in a separate step.
pub(crate) struct LooksFirst;

impl Rules for LooksFirst {
    fn checks_at_once(&self) -> bool {
        false
    }
}
