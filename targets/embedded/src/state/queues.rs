//! The message queues that the embedded store keeps. There are three ways to take a message out:
//!
//! - [`Queues::dequeue`] removes and returns it, so it is never delivered twice.
//! - [`Queues::lease`] gives it to a consumer for a while, as the visibility timeout of Amazon SQS does. The message is removed
//!   only when the consumer has handled and acknowledged it. If the lease ends first, another consumer gets the message, too.
//! - [`Queues::fetch`] removes and returns several messages at once. The store forgets them even if the consumer has not handled
//!   them yet, as with the automatic acknowledgements of RabbitMQ.

use std::collections::{BTreeMap, VecDeque};

use history::Key;
use serde::{Deserialize, Serialize};

/// The duration of a lease in milliseconds.
const LEASE: u64 = 1000;

/// Queues and the messages in them.
#[derive(Debug, Default, Hash)]
pub(super) struct Queues {
    queues: BTreeMap<Key, Queue>,
    last_lease: i64,
}

#[derive(Debug, Default, Hash)]
struct Queue {
    waiting: VecDeque<i64>,
    /// The messages that were leased and not acknowledged, each with the time at which its lease ends. The key is the number of
    /// the lease. Leases are numbered in order and all last equally long, so the first entry is the lease that ends first.
    leased: BTreeMap<i64, (i64, u64)>,
}

/// The answer to a consumer that asks for a message.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Leased {
    Message {
        message: i64,
        lease: i64,
    },
    /// Other consumers have leased all messages that are left. These messages become available again if their leases end.
    Busy,
    Empty,
}

impl Queues {
    /// Adds a message at the end of a queue.
    pub(super) fn enqueue(&mut self, queue: Key, message: i64) {
        let queue = self.queues.entry(queue).or_default();
        queue.waiting.push_back(message);
    }

    /// Removes the first message and returns it. The store keeps no copy: if the answer is lost, so is the message.
    pub(super) fn dequeue(&mut self, queue: &Key) -> Option<i64> {
        self.queues.get_mut(queue)?.waiting.pop_front()
    }

    /// Removes up to `most` messages from the front of a queue, and returns them.
    pub(super) fn fetch(&mut self, queue: &Key, most: usize) -> Vec<i64> {
        let Some(Queue { waiting, .. }) = self.queues.get_mut(queue) else {
            return Vec::new();
        };
        waiting.drain(..most.min(waiting.len())).collect()
    }

    /// Leases a message to a consumer. Takes a message whose lease has ended if there is one, and otherwise the first in the
    /// queue.
    pub(super) fn lease(&mut self, queue: &Key, now: u64) -> Leased {
        let Some(Queue { waiting, leased }) = self.queues.get_mut(queue) else {
            return Leased::Empty;
        };
        let oldest = leased.first_entry();
        let ended = oldest.filter(|entry| now >= entry.get().1);
        let message = match ended {
            Some(entry) => Some(entry.remove().0),
            None => waiting.pop_front(),
        };
        let Some(message) = message else {
            return match leased.is_empty() {
                true => Leased::Empty,
                false => Leased::Busy,
            };
        };
        self.last_lease += 1;
        let lease = self.last_lease;
        leased.insert(lease, (message, now + LEASE));
        Leased::Message { message, lease }
    }

    /// Removes a leased message. Returns false if the message was already acknowledged, or has been leased again.
    pub(super) fn acknowledge(&mut self, queue: &Key, lease: i64) -> bool {
        let queue = self.queues.get_mut(queue);
        queue.is_some_and(|queue| queue.leased.remove(&lease).is_some())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn with(messages: [i64; 3]) -> (Queues, Key) {
        let mut queues = Queues::default();
        let queue = Key::Int(0);
        for message in messages {
            queues.enqueue(queue.clone(), message);
        }
        (queues, queue)
    }

    #[test]
    fn messages_come_out_once_in_the_order_in_which_they_went_in() {
        let (mut queues, queue) = with([7, 8, 9]);
        queues.enqueue(Key::Int(1), 10);
        let out = [(); 4].map(|()| queues.dequeue(&queue));
        assert_eq!(out, [Some(7), Some(8), Some(9), None]);
        assert_eq!(queues.dequeue(&Key::Int(2)), None);
    }

    #[test]
    fn several_messages_come_out_at_once_and_no_more_than_there_are() {
        let (mut queues, queue) = with([7, 8, 9]);
        assert_eq!(queues.fetch(&queue, 2), [7, 8]);
        assert_eq!(queues.fetch(&queue, 2), [9]);
        assert!(queues.fetch(&queue, 2).is_empty());
        assert!(queues.fetch(&Key::Int(1), 2).is_empty());
    }

    #[test]
    fn a_message_comes_again_until_it_is_acknowledged_in_time() {
        let (mut queues, queue) = with([7, 8, 9]);
        let mut lease = |now| match queues.lease(&queue, now) {
            Leased::Message { message, lease } => (message, lease),
            other => panic!("{other:?}"),
        };
        let (first, second) = (lease(0), lease(10));
        assert_eq!((first.0, second.0), (7, 8));
        let again = lease(LEASE);
        assert_eq!(again.0, 7, "its lease has ended");
        assert_eq!(lease(LEASE).0, 9);
        assert_eq!(queues.lease(&queue, LEASE), Leased::Busy);

        assert!(!queues.acknowledge(&queue, first.1), "too late");
        assert!(queues.acknowledge(&queue, second.1));
        assert!(queues.acknowledge(&queue, again.1));
        assert!(!queues.acknowledge(&queue, again.1));
        let last = queues.lease(&queue, 2 * LEASE);
        assert!(matches!(last, Leased::Message { message: 9, .. }));
        assert_eq!(queues.lease(&Key::Int(1), 0), Leased::Empty);
    }
}
