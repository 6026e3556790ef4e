//! Queues: clients enqueue and dequeue messages. A drain dequeues until the queue is empty. The calls have the same names as in
//! Jepsen's workload `total-queue`.

use serde_json::value::RawValue;

use super::json::{parse, parse_or_nothing, text, unknown};
use crate::{Codec, Fields, Key, Operation};

/// Independent queues of integers, each empty at first.
#[derive(Debug, Clone, PartialEq)]
pub struct Queue;

/// A call to a queue.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct QueueCall {
    /// The queue; `None` if there is only one.
    pub key: Option<Key>,
    /// The operation.
    pub op: QueueOp,
}

/// The operations of a queue.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum QueueOp {
    /// Adds this message.
    Enqueue(i64),
    /// Removes one message.
    Dequeue,
    /// Removes all messages, until the queue is empty.
    Drain,
}

/// The answer of a queue.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum QueueReturn {
    /// The message was added.
    Done,
    /// The message that was removed; `None` if the queue was empty.
    Message(Option<i64>),
    /// The messages that were removed. The queue was empty afterwards.
    Messages(Vec<i64>),
}

impl Operation for Queue {
    type Call = QueueCall;
    type Return = QueueReturn;
}

impl Codec for Queue {
    fn encode_call(call: &QueueCall) -> Fields {
        let (f, value) = match call.op {
            QueueOp::Enqueue(v) => ("enqueue", Some(v.to_string())),
            QueueOp::Dequeue => ("dequeue", None),
            QueueOp::Drain => ("drain", None),
        };
        Fields {
            f,
            key: call.key.clone(),
            value,
        }
    }

    fn encode_return(_: &QueueCall, ret: &QueueReturn) -> Option<String> {
        match ret {
            QueueReturn::Done => None,
            QueueReturn::Message(message) => Some(text(message)),
            QueueReturn::Messages(all) => Some(text(all)),
        }
    }

    fn decode_call(
        f: &str,
        key: Option<Key>,
        value: Option<&RawValue>,
    ) -> Result<QueueCall, String> {
        let op = match f {
            "enqueue" => QueueOp::Enqueue(parse(f, value)?),
            "dequeue" => QueueOp::Dequeue,
            "drain" => QueueOp::Drain,
            other => return Err(unknown("a queue", other, "enqueue, dequeue and drain")),
        };
        Ok(QueueCall { key, op })
    }

    fn decode_return(call: &QueueCall, value: Option<&RawValue>) -> Result<QueueReturn, String> {
        match call.op {
            QueueOp::Enqueue(_) => Ok(QueueReturn::Done),
            QueueOp::Dequeue => Ok(QueueReturn::Message(parse_or_nothing("dequeue", value)?)),
            QueueOp::Drain => Ok(QueueReturn::Messages(parse("drain", value)?)),
        }
    }

    fn key(call: &QueueCall) -> Option<&Key> {
        call.key.as_ref()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ops::json::tests::{refused, there_and_back};

    #[test]
    fn calls_and_returns_survive_a_round_trip() {
        let call = |op| QueueCall { key: None, op };
        there_and_back::<Queue>(&call(QueueOp::Enqueue(3)), &QueueReturn::Done);
        there_and_back::<Queue>(&call(QueueOp::Dequeue), &QueueReturn::Message(Some(3)));
        there_and_back::<Queue>(&call(QueueOp::Dequeue), &QueueReturn::Message(None));
        there_and_back::<Queue>(&call(QueueOp::Drain), &QueueReturn::Messages(vec![3, 4]));
        assert_eq!(
            refused::<Queue>("enqueue", None),
            "enqueue needs a \"value\""
        );
    }
}
