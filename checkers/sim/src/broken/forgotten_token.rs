//! A simulated lock service with a bug: after a crash, it counts fencing tokens from the beginning again. So an old owner and
//! the new owner may have the same token.

use crate::services::lock::Rules;

/// The rules of a lock service whose token counter restarts after a crash.
pub(crate) struct StartsAgain;

impl Rules for StartsAgain {
    fn remembers(&self, _: i64) -> i64 {
        0
    }
}
