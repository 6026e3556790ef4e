//! A simulated queue with a bug: if a consumer is slow to acknowledge a message, the queue delivers the message again, to another
//! consumer. Yet the queue promises to deliver each message exactly once.

use crate::services::queue::Rules;

/// The rules of a queue that does not wait for slow consumers.
pub(crate) struct Impatient;

impl Rules for Impatient {
    fn redelivers(&self) -> bool {
        true
    }
}
