//! The calls on a lock and on the resource that it protects. The resource records the fencing token of each write. If a slow
//! client writes after its lock has passed to another client, the recorded tokens can reveal the late write.

use serde_json::value::RawValue;

use super::{
    json::{parse, text, unknown},
    lock::{Lock, LockCall, LockReturn},
};
use crate::{Codec, Fields, Key, Operation};

/// Independent locks, each with its own resource. At first, the locks are free and the resources have no writes.
#[derive(Debug, Clone, PartialEq)]
pub struct Protected;

/// A call to a lock or to the resource that it protects.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ProtectedCall {
    /// Acquires or releases the lock.
    Lock(LockCall),
    /// Writes to the resource, with the token that an acquire returned.
    Write {
        /// The lock that protects the resource.
        key: Option<Key>,
        /// The token.
        token: i64,
        /// Whether the resource refuses a token that is older than the newest token it has seen. A refused write has the outcome
        /// [`Outcome::Fail`](crate::Outcome::Fail).
        fenced: bool,
    },
    /// Reads the tokens of all writes, in the order in which the resource accepted them.
    Read {
        /// The lock that protects the resource.
        key: Option<Key>,
    },
}

/// The answer of a lock or of its resource.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ProtectedReturn {
    /// The lock's answer.
    Lock(LockReturn),
    /// The write was accepted.
    Written,
    /// The tokens of all writes.
    Tokens(Vec<i64>),
}

impl Operation for Protected {
    type Call = ProtectedCall;
    type Return = ProtectedReturn;
}

impl Codec for Protected {
    fn encode_call(call: &ProtectedCall) -> Fields {
        match call {
            ProtectedCall::Lock(call) => Lock::encode_call(call),
            ProtectedCall::Write { key, token, fenced } => Fields {
                f: if *fenced { "write" } else { "write-unfenced" },
                key: key.clone(),
                value: Some(token.to_string()),
            },
            ProtectedCall::Read { key } => Fields {
                f: "read",
                key: key.clone(),
                value: None,
            },
        }
    }

    fn encode_return(call: &ProtectedCall, ret: &ProtectedReturn) -> Option<String> {
        match (call, ret) {
            (ProtectedCall::Lock(call), ProtectedReturn::Lock(ret)) => {
                Lock::encode_return(call, ret)
            }
            (_, ProtectedReturn::Tokens(tokens)) => Some(text(tokens)),
            _ => None,
        }
    }

    fn decode_call(
        f: &str,
        key: Option<Key>,
        value: Option<&RawValue>,
    ) -> Result<ProtectedCall, String> {
        match f {
            "acquire" | "release" => Lock::decode_call(f, key, value).map(ProtectedCall::Lock),
            "write" | "write-unfenced" => Ok(ProtectedCall::Write {
                key,
                token: parse(f, value)?,
                fenced: f == "write",
            }),
            "read" => Ok(ProtectedCall::Read { key }),
            other => Err(unknown(
                "a lock",
                other,
                "acquire, release, write, write-unfenced and read",
            )),
        }
    }

    fn decode_return(
        call: &ProtectedCall,
        value: Option<&RawValue>,
    ) -> Result<ProtectedReturn, String> {
        match call {
            ProtectedCall::Lock(call) => {
                Lock::decode_return(call, value).map(ProtectedReturn::Lock)
            }
            ProtectedCall::Write { .. } => Ok(ProtectedReturn::Written),
            ProtectedCall::Read { .. } => Ok(ProtectedReturn::Tokens(parse("read", value)?)),
        }
    }

    fn decode_repeating(
        call: &ProtectedCall,
        value: Option<&RawValue>,
    ) -> Result<ProtectedReturn, String> {
        match call {
            ProtectedCall::Lock(call) => {
                Lock::decode_repeating(call, value).map(ProtectedReturn::Lock)
            }
            _ => Self::decode_return(call, value),
        }
    }

    fn key(call: &ProtectedCall) -> Option<&Key> {
        match call {
            ProtectedCall::Lock(call) => call.key.as_ref(),
            ProtectedCall::Write { key, .. } | ProtectedCall::Read { key } => key.as_ref(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ops::{
        LockOp,
        json::tests::{refused, there_and_back},
    };

    #[test]
    fn calls_and_returns_round_trip() {
        let key = Some(Key::Int(2));
        let acquire = ProtectedCall::Lock(LockCall {
            key: key.clone(),
            op: LockOp::Acquire,
        });
        for ret in [LockReturn::Done, LockReturn::Token(7)] {
            there_and_back::<Protected>(&acquire, &ProtectedReturn::Lock(ret));
        }
        for fenced in [true, false] {
            let key = key.clone();
            let write = ProtectedCall::Write {
                key,
                token: 7,
                fenced,
            };
            there_and_back::<Protected>(&write, &ProtectedReturn::Written);
        }
        there_and_back::<Protected>(
            &ProtectedCall::Read { key },
            &ProtectedReturn::Tokens(vec![7, 9]),
        );
        assert_eq!(
            refused::<Protected>("steal", None),
            "a lock has no operation \"steal\"; it has acquire, release, write, write-unfenced and read"
        );
    }
}
