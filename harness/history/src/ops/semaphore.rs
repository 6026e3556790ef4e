//! The calls of the semaphore workload: clients acquire and release permits. If a call gives no number of permits, the number
//! is 1, as in Jepsen.

use serde_json::{Value, value::RawValue};

use super::json::{parse, parse_or_nothing, unknown};
use crate::{Codec, Fields, Key, Operation};

/// Independent semaphores. At first, all permits are available.
#[derive(Debug, Clone, PartialEq)]
pub struct Semaphore;

/// A call to a semaphore.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SemaphoreCall {
    /// The semaphore; `None` if there is only one.
    pub key: Option<Key>,
    /// The operation.
    pub op: SemaphoreOp,
}

/// The operations of a semaphore.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SemaphoreOp {
    /// Acquires this many permits. The outcome is [`Outcome::Fail`](crate::Outcome::Fail) if there are not enough.
    Acquire(u32),
    /// Releases this many permits.
    Release(u32),
}

impl Operation for Semaphore {
    type Call = SemaphoreCall;
    /// No value. A successful call means that the permits were acquired or released.
    type Return = ();
}

impl Codec for Semaphore {
    fn encode_call(call: &SemaphoreCall) -> Fields {
        let (f, permits) = match call.op {
            SemaphoreOp::Acquire(permits) => ("acquire", permits),
            SemaphoreOp::Release(permits) => ("release", permits),
        };
        Fields {
            f,
            key: call.key.clone(),
            value: Some(permits.to_string()),
        }
    }

    fn encode_return(_: &SemaphoreCall, (): &()) -> Option<String> {
        None
    }

    fn decode_call(
        f: &str,
        key: Option<Key>,
        value: Option<&RawValue>,
    ) -> Result<SemaphoreCall, String> {
        // A string or a map identifies the call or the client, as in Hazelcast's tests.
        let permits = || match parse_or_nothing(f, value)? {
            None | Some(Value::String(_)) => Ok(1),
            Some(Value::Object(fields)) => fields.get("permits").map_or(Ok(1), |permits| {
                serde_json::from_value(permits.clone())
                    .map_err(|_| format!("{f} cannot have {permits} permits"))
            }),
            Some(_) => parse::<u32>(f, value),
        };
        let op = match f {
            "acquire" => SemaphoreOp::Acquire(permits()?),
            "release" => SemaphoreOp::Release(permits()?),
            other => return Err(unknown("a semaphore", other, "acquire and release")),
        };
        Ok(SemaphoreCall { key, op })
    }

    fn decode_return(_: &SemaphoreCall, _: Option<&RawValue>) -> Result<(), String> {
        Ok(())
    }

    fn key(call: &SemaphoreCall) -> Option<&Key> {
        call.key.as_ref()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ops::json::tests::{refused, there_and_back};

    #[test]
    fn calls_and_returns_round_trip() {
        let call = |op| SemaphoreCall { key: None, op };
        there_and_back::<Semaphore>(&call(SemaphoreOp::Acquire(2)), &());
        there_and_back::<Semaphore>(&call(SemaphoreOp::Release(1)), &());
        let one = Semaphore::decode_call("acquire", None, None);
        assert_eq!(one, Ok(call(SemaphoreOp::Acquire(1))));
        assert_eq!(
            refused::<Semaphore>("acquire", Some("-1")),
            "acquire cannot have the value -1"
        );
    }
}
