//! The sieve for queues. It keeps three bits for each message, and no calls.
//!
//! Messages are independent of each other, so the projection on some messages is legal if the whole history is. The projection also
//! has the last call that found a queue empty, and the dequeues of unknown outcome. The sieve misses nothing.

use history::{
    Index, Key, Outcome, Span,
    ops::{Queue, QueueOp, QueueReturn},
};

use super::{Bench, Map, Mesh, WindowedChecker};
use crate::words::on_key;

/// The largest number of suspects with a certain violation, and of missing messages beyond those that are excused.
const SUSPECTS: usize = 100;
/// The largest number of calls that are picked for one message.
const CALLS: u32 = 8;

/// Returns the sieve for queues. `once` says whether a message may be delivered only once.
pub fn queues(once: bool) -> WindowedChecker<Queue> {
    WindowedChecker(Box::new(Queues {
        once,
        queues: Map::default(),
        alarms: 0,
    }))
}

struct Queues {
    once: bool,
    queues: Map<Option<Key>, One>,
    alarms: usize,
}

#[derive(Default)]
struct One {
    /// The facts about 64 consecutive messages.
    messages: Map<i64, Facts>,
    /// The latest call that found the queue empty.
    emptied: Option<Index>,
    /// The number of dequeues of unknown outcome.
    excused: usize,
    /// The suspects, each with the number of its calls that were picked.
    suspects: Map<i64, u32>,
    lacks_messages: bool,
}

/// One bit for each message.
#[derive(Default)]
struct Facts {
    /// An enqueue has begun, and has not failed.
    tried: u64,
    acknowledged: u64,
    delivered: u64,
}

impl One {
    fn facts(&mut self, message: i64) -> (&mut Facts, u64) {
        (
            self.messages.entry(message >> 6).or_default(),
            1 << (message & 63),
        )
    }
}

impl Mesh<Queue> for Queues {
    fn began(&mut self, call: &Span<Queue>, bench: &mut Bench<Queue>) {
        match call.call.op {
            QueueOp::Enqueue(message) => {
                let (facts, bit) = self
                    .queues
                    .entry_ref(&call.call.key)
                    .or_default()
                    .facts(message);
                if facts.tried & bit != 0 {
                    bench.give_up("a message is enqueued twice");
                }
                facts.tried |= bit;
            }
            QueueOp::Drain => bench.give_up("a queue is drained with one operation"),
            QueueOp::Dequeue => {}
        }
    }

    fn ended(&mut self, call: Span<Queue>, bench: &mut Bench<Queue>) {
        let queue = self.queues.entry_ref(&call.call.key).or_default();
        let (message, wrong) = match (call.call.op, &call.outcome) {
            (QueueOp::Enqueue(message), Outcome::Ok(_)) => {
                let (facts, bit) = queue.facts(message);
                facts.acknowledged |= bit;
                return;
            }
            (QueueOp::Enqueue(message), Outcome::Fail(_)) => {
                let (facts, bit) = queue.facts(message);
                facts.tried &= !bit;
                (
                    message,
                    (facts.delivered & bit != 0).then_some("although its enqueue failed"),
                )
            }
            (QueueOp::Dequeue, &Outcome::Ok(QueueReturn::Message(Some(message)))) => {
                // A pass needs a message that was delivered.
                if queue.suspects.is_empty() {
                    queue.suspects.insert(message, 0);
                }
                let (facts, bit) = queue.facts(message);
                let again = (self.once && facts.delivered & bit != 0).then_some("twice");
                facts.delivered |= bit;
                let untried =
                    (facts.tried & bit == 0).then_some("although no enqueue can have added it");
                (message, untried.or(again))
            }
            (QueueOp::Dequeue, Outcome::Ok(QueueReturn::Messages(_))) => {
                return bench.give_up("a dequeue returned several messages");
            }
            (QueueOp::Dequeue, Outcome::Ok(_)) => {
                return queue.emptied = queue.emptied.max(Some(call.invoked));
            }
            (QueueOp::Dequeue, Outcome::Info(_)) => return queue.excused += 1,
            _ => return,
        };
        if let Some(wrong) = wrong.filter(|_| self.alarms < SUSPECTS) {
            self.alarms += 1;
            queue.suspects.insert(message, 0);
            let place = on_key(call.call.key.as_ref());
            bench.alarm(
                format!("message {message}{place} was delivered {wrong}"),
                vec![call.invoked],
            );
        }
    }

    fn close(&mut self, _: &mut Bench<Queue>) {
        for queue in self.queues.values_mut() {
            let mut missing = Vec::new();
            for (block, facts) in std::mem::take(&mut queue.messages) {
                let bits = facts.acknowledged & !facts.delivered;
                missing.extend(
                    (0..64)
                        .filter(|bit| bits >> bit & 1 != 0)
                        .map(|bit| block << 6 | bit),
                );
            }
            // The oldest messages are those that a later empty queue proves to be lost.
            missing.sort_unstable();
            missing.truncate(queue.excused + SUSPECTS);
            queue.lacks_messages = !missing.is_empty();
            queue
                .suspects
                .extend(missing.into_iter().map(|message| (message, 0)));
        }
    }

    fn pick(&mut self, call: &Span<Queue>) -> Option<Span<Queue>> {
        let queue = self.queues.get_mut(&call.call.key)?;
        let is_needed = match (call.call.op, &call.outcome) {
            (QueueOp::Enqueue(message), _) => queue.suspects.contains_key(&message),
            (_, Outcome::Ok(QueueReturn::Message(Some(message)))) => {
                let picked = queue.suspects.get_mut(message)?;
                *picked = picked.saturating_add(1);
                *picked <= CALLS
            }
            (_, Outcome::Info(_)) => queue.lacks_messages,
            _ => queue.emptied == Some(call.invoked),
        };
        is_needed.then(|| call.clone())
    }
}
