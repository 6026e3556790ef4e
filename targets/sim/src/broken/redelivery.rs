//! A simulated queue with a bug: if a consumer is slow, its message is also delivered to another consumer. Yet the queue promises
//! to deliver each message exactly once.

use crate::services::queue::Rules;

/// The rules of a queue that does not wait for slow consumers.
pub(crate) struct Impatient;

impl Rules for Impatient {
    fn redelivers(&self) -> bool {
        true
    }
}
