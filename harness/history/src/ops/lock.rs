//! The calls of the lock workload and their results: clients acquire and release locks. A client holds a lock from the moment
//! its `acquire` call returns until it sends its `release` call.

use serde_json::{Value, value::RawValue};

use super::json::{parse_or_nothing, unknown};
use crate::{Codec, Fields, Key, Operation};

/// Independent locks, each free at first.
#[derive(Debug, Clone, PartialEq)]
pub struct Lock;

/// A call to a lock.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LockCall {
    /// The lock; `None` if there is only one.
    pub key: Option<Key>,
    /// The operation.
    pub op: LockOp,
}

/// The operations of a lock.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LockOp {
    /// Acquires the lock. The outcome is [`Outcome::Fail`](crate::Outcome::Fail) if another client holds it.
    Acquire,
    /// Releases the lock.
    Release,
}

/// The answer of a lock.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum LockReturn {
    /// The lock was acquired or released.
    Done,
    /// The lock was acquired, with this fencing token. With the tokens, a resource can refuse late writes by earlier owners.
    Token(i64),
}

impl Operation for Lock {
    type Call = LockCall;
    type Return = LockReturn;
}

impl Codec for Lock {
    fn encode_call(call: &LockCall) -> Fields {
        let (f, value) = match call.op {
            LockOp::Acquire => ("acquire", None),
            LockOp::Release => ("release", None),
        };
        Fields {
            f,
            key: call.key.clone(),
            value,
        }
    }

    fn encode_return(_: &LockCall, ret: &LockReturn) -> Option<String> {
        match ret {
            LockReturn::Done => None,
            LockReturn::Token(token) => Some(token.to_string()),
        }
    }

    fn decode_call(f: &str, key: Option<Key>, _: Option<&RawValue>) -> Result<LockCall, String> {
        let op = match f {
            "acquire" => LockOp::Acquire,
            "release" => LockOp::Release,
            other => return Err(unknown("a lock", other, "acquire and release")),
        };
        Ok(LockCall { key, op })
    }

    fn decode_return(call: &LockCall, value: Option<&RawValue>) -> Result<LockReturn, String> {
        match call.op {
            LockOp::Acquire => {
                let token = parse_or_nothing("acquire", value)?;
                Ok(token.map_or(LockReturn::Done, LockReturn::Token))
            }
            LockOp::Release => Ok(LockReturn::Done),
        }
    }

    /// Takes the token from a number, or from the field `fence` or `token` of a map. Hazelcast's tests write the fence 0 if there is
    /// none. Any other value, such as the id of the call, is not a token.
    fn decode_repeating(call: &LockCall, value: Option<&RawValue>) -> Result<LockReturn, String> {
        if call.op == LockOp::Release {
            return Ok(LockReturn::Done);
        }
        let token = match parse_or_nothing("acquire", value)? {
            Some(Value::Object(fields)) => {
                let token = fields.get("fence").or(fields.get("token"));
                token.and_then(Value::as_i64).filter(|token| *token > 0)
            }
            Some(Value::Number(_)) => return Self::decode_return(call, value),
            _ => None,
        };
        Ok(token.map_or(LockReturn::Done, LockReturn::Token))
    }

    fn key(call: &LockCall) -> Option<&Key> {
        call.key.as_ref()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ops::json::tests::{refused, there_and_back};

    #[test]
    fn calls_and_returns_survive_a_round_trip() {
        let call = |op| LockCall { key: None, op };
        there_and_back::<Lock>(&call(LockOp::Acquire), &LockReturn::Done);
        there_and_back::<Lock>(&call(LockOp::Acquire), &LockReturn::Token(7));
        there_and_back::<Lock>(&call(LockOp::Release), &LockReturn::Done);
        assert_eq!(
            refused::<Lock>("steal", None),
            "a lock has no operation \"steal\"; it has acquire and release"
        );
    }
}
