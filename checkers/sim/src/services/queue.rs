//! Simulates a message queue. With the rules `Once`, it delivers each message exactly once. With the rules `AtLeastOnce`, it
//! waits for acknowledgements: a consumer acknowledges a message by making its next call. If the consumer disappears or is slow
//! to make that call, the queue delivers the message again.

use std::collections::{BTreeMap, VecDeque};

use history::{
    Process,
    ops::{Queue, QueueCall, QueueOp, QueueReturn},
};
use rand::RngExt;

use crate::{
    service::Service,
    system::{Clients, Progress, Rng},
};

/// The behaviour of a queue.
pub(crate) trait Rules {
    /// Returns whether a message is delivered again if it was not acknowledged in time.
    fn redelivers(&self) -> bool {
        false
    }
    /// Returns how many messages survive a crash. `all` is the number of messages in the queue.
    fn durable(&self, all: usize, _: &mut Rng) -> usize {
        all
    }
}

/// The rules of a queue that delivers each message once.
pub(crate) struct Once;

impl Rules for Once {}

/// The rules of a queue that delivers each message at least once.
pub(crate) struct AtLeastOnce;

impl Rules for AtLeastOnce {
    fn redelivers(&self) -> bool {
        true
    }
}

/// A queue.
pub(crate) struct Broker<R> {
    rules: R,
    messages: VecDeque<i64>,
    /// The messages that were delivered but not acknowledged, with their consumers.
    delivered: BTreeMap<Process, i64>,
}

impl<R> Broker<R> {
    pub(crate) fn new(rules: R) -> Self {
        Self {
            rules,
            messages: VecDeque::new(),
            delivered: BTreeMap::new(),
        }
    }
}

impl<R: Rules> Service<Queue> for Broker<R> {
    type Stage = ();

    fn serve(
        &mut self,
        from: Process,
        call: &QueueCall,
        (): &mut (),
        _: &mut Rng,
    ) -> Progress<QueueReturn> {
        // With its next call, a consumer acknowledges its last message.
        self.delivered.remove(&from);
        Progress::Done(match call.op {
            QueueOp::Enqueue(value) => {
                self.messages.push_back(value);
                QueueReturn::Done
            }
            QueueOp::Dequeue => {
                let message = self.messages.pop_front();
                if let Some(value) = message.filter(|_| self.rules.redelivers()) {
                    self.delivered.insert(from, value);
                }
                QueueReturn::Message(message)
            }
            QueueOp::Drain => QueueReturn::Messages(self.messages.drain(..).collect()),
        })
    }

    fn gone(&mut self, process: Process) {
        self.messages.extend(self.delivered.remove(&process));
    }

    /// Now and then, takes a message back from a slow consumer.
    fn background(&mut self, rng: &mut Rng) {
        if rng.random_bool(0.05)
            && let Some((_, value)) = self.delivered.pop_first()
        {
            self.messages.push_front(value);
        }
    }

    fn crash(&mut self, rng: &mut Rng) {
        let durable = self.rules.durable(self.messages.len(), rng);
        self.messages.truncate(durable);
    }
}

/// Clients that enqueue and dequeue. At the end, they drain the queue.
#[derive(Default)]
pub(crate) struct Callers {
    value: i64,
    drained: bool,
}

impl Clients<Queue> for Callers {
    fn next(&mut self, _: Process, rng: &mut Rng) -> QueueCall {
        let op = match rng.random_bool(0.45) {
            true => QueueOp::Dequeue,
            false => {
                self.value += 1;
                QueueOp::Enqueue(self.value)
            }
        };
        QueueCall { key: None, op }
    }

    fn finally(&mut self) -> Option<QueueCall> {
        let first = !std::mem::replace(&mut self.drained, true);
        first.then_some(QueueCall {
            key: None,
            op: QueueOp::Drain,
        })
    }
}
