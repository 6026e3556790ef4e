//! Simulated replicated registers with a bug: a read does not write back the value that it returns. While a write is in progress,
//! one read may see the new value, and the next read may return the old one.

use crate::services::quorum::Rules;

/// The rules of registers whose reads write nothing back.
pub(crate) struct ReadsOnly;

impl Rules for ReadsOnly {
    fn writes_back(&self) -> bool {
        false
    }
}
