//! The queue workload: clients enqueue and dequeue messages. It is modelled on Jepsen's `total-queue`.

use checkers::{Delivery, ProducerOrder};
use generator::{GeneratorExt as _, from_fn};
use history::{
    History, Key,
    foreign::Imported,
    ops::{Queue, QueueCall, QueueOp, QueueReturn},
};
use rand::RngExt as _;
use serde::{Deserialize, Serialize};

use crate::{
    Checks, Conditions, Error, Load, Settings, Workload, last,
    reading::{self, Assumed, Reading, Text},
    workload::zero,
};

/// Queues of messages.
#[derive(Debug)]
pub struct Queues;

/// The settings of the queue workload.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct QueueSettings {
    /// The number of queues.
    pub keys: u32,
}

impl Default for QueueSettings {
    fn default() -> Self {
        Self { keys: 2 }
    }
}

impl Settings for QueueSettings {
    const KEYS: &'static [(&'static str, &'static str)] = &[("keys", "queues")];

    fn wrong(&self) -> Option<(&'static str, String)> {
        zero(&[("keys", self.keys)])
    }
}

impl Workload for Queues {
    type Op = Queue;
    type Settings = QueueSettings;

    const NAME: &'static str = "queue";
    const ALSO: &'static [&'static str] = &["total-queue"];
    const ABOUT: &'static str = "every enqueued message is dequeued, and no other message is";
    const ASKS: &'static str = "Does every message that was accepted come out again?";
    const HARM: &'static str =
        "Jobs, emails or payments that were accepted are never processed, or are processed twice.";
    const FUNCTIONS: &'static [&'static str] = &["enqueue", "dequeue", "drain"];
    const SMALLER: &'static [&'static str] = &["keys"];

    fn expects() -> Vec<&'static str> {
        vec!["at-least-once", "exactly-once", "producer-order"]
    }

    fn is_read(call: &QueueCall) -> bool {
        !matches!(call.op, QueueOp::Enqueue(_))
    }

    fn changes(call: &QueueCall) -> bool {
        !Self::is_read(call)
    }

    /// A queue may look empty while a consumer that has lost its connection still holds a message.
    fn needs_final_reads(_: &str) -> &'static [&'static str] {
        &["lost-message"]
    }

    fn checkers(_: &History<Queue>, _: &Assumed, expect: &str) -> Checks<Queue> {
        Ok(match expect {
            "producer-order" => vec![Box::new(Delivery::at_least_once()), Box::new(ProducerOrder)],
            "exactly-once" => vec![Box::new(Delivery::exactly_once())],
            _ => vec![Box::new(Delivery::at_least_once())],
        })
    }

    fn import(text: Text<'_>, how: &Reading) -> Result<(Imported<Queue>, Vec<String>), Error> {
        reading::queues(text, how)
    }

    /// Generates slightly more enqueues than dequeues, so that the queues hold messages during a fault. The final calls empty
    /// all queues.
    fn load(settings: &QueueSettings, conditions: &Conditions) -> Option<Load<Queue>> {
        let keys = settings.keys;
        let mut rng = conditions.seed.derive("queue").rng();
        let mut message = 0;
        let calls = from_fn(move |_| {
            let key = Some(Key::Int(rng.random_range(0..keys).into()));
            let op = match rng.random_range(0..100) {
                0..52 => {
                    message += 1;
                    QueueOp::Enqueue(message)
                }
                _ => QueueOp::Dequeue,
            };
            Some(QueueCall { key, op })
        });
        let dequeue = move || {
            let dequeue = |key| QueueCall {
                key: Some(Key::Int(key)),
                op: QueueOp::Dequeue,
            };
            (0..i64::from(keys)).map(dequeue).collect()
        };
        Some(Load {
            calls: calls.boxed(),
            last: last::until::<Queue>(dequeue, |ret| *ret == QueueReturn::Message(None)),
            watch: None,
        })
    }
}
