//! Queues whose consumers hold messages: a message stays in its queue until a consumer acknowledges it.

use serde_json::value::RawValue;

use super::json::{parse, parse_or_nothing, text, unknown};
use crate::{Codec, Fields, Key, Operation};

/// Independent queues of integers, each empty at first. The result of a call is the messages that it was given.
#[derive(Debug, Clone, PartialEq)]
#[non_exhaustive]
pub struct Deliveries;

/// A call of a producer or a consumer. The key is the queue.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum DeliveryCall {
    /// Adds this message.
    Publish(Key, i64),
    /// Takes up to this many messages, which the client then holds.
    Fetch(Key, u32),
    /// Acknowledges a message that the client holds.
    Ack(Key, i64),
    /// Gives back a message that the client holds.
    Nack(Key, i64),
    /// Ends the client's connection without a word about the messages that it holds, and opens a new one.
    Reconnect,
}

impl Operation for Deliveries {
    type Call = DeliveryCall;
    type Return = Vec<i64>;
}

impl Codec for Deliveries {
    fn encode_call(call: &DeliveryCall) -> Fields {
        let (f, value) = match *call {
            DeliveryCall::Publish(_, message) => ("publish", Some(message)),
            DeliveryCall::Fetch(_, most) => ("fetch", Some(most.into())),
            DeliveryCall::Ack(_, message) => ("ack", Some(message)),
            DeliveryCall::Nack(_, message) => ("nack", Some(message)),
            DeliveryCall::Reconnect => ("reconnect", None),
        };
        Fields {
            f,
            key: Self::key(call).cloned(),
            value: value.as_ref().map(text),
        }
    }

    fn encode_return(call: &DeliveryCall, ret: &Vec<i64>) -> Option<String> {
        matches!(call, DeliveryCall::Fetch(..)).then(|| text(ret))
    }

    fn decode_call(
        f: &str,
        key: Option<Key>,
        value: Option<&RawValue>,
    ) -> Result<DeliveryCall, String> {
        let queue = key.ok_or_else(|| format!("{f} needs a \"key\""));
        Ok(match f {
            "publish" => DeliveryCall::Publish(queue?, parse(f, value)?),
            "fetch" => DeliveryCall::Fetch(queue?, parse(f, value)?),
            "ack" => DeliveryCall::Ack(queue?, parse(f, value)?),
            "nack" => DeliveryCall::Nack(queue?, parse(f, value)?),
            "reconnect" => DeliveryCall::Reconnect,
            _ => {
                return Err(unknown(
                    "a consumer",
                    f,
                    "publish, fetch, ack, nack and reconnect",
                ));
            }
        })
    }

    fn decode_return(call: &DeliveryCall, value: Option<&RawValue>) -> Result<Vec<i64>, String> {
        match call {
            DeliveryCall::Fetch(..) => Ok(parse_or_nothing("fetch", value)?.unwrap_or_default()),
            _ => Ok(Vec::new()),
        }
    }

    fn takes_key(f: &str) -> bool {
        f != "reconnect"
    }

    fn key(call: &DeliveryCall) -> Option<&Key> {
        use DeliveryCall::{Ack, Fetch, Nack, Publish, Reconnect};
        match call {
            Publish(queue, _) | Fetch(queue, _) | Ack(queue, _) | Nack(queue, _) => Some(queue),
            Reconnect => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{DeliveryCall::*, *};
    use crate::ops::json::tests::{refused, there_and_back};

    #[test]
    fn calls_and_returns_round_trip() {
        let queue = || Key::Int(1);
        there_and_back::<Deliveries>(&Fetch(queue(), 3), &vec![7, 5]);
        for call in [
            Publish(queue(), 7),
            Ack(queue(), 7),
            Nack(queue(), 5),
            Reconnect,
        ] {
            there_and_back::<Deliveries>(&call, &Vec::new());
        }
        assert_eq!(
            refused::<Deliveries>("ack", Some("7")),
            "ack needs a \"key\""
        );
    }
}
