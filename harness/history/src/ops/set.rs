//! The calls and answers of grow-only sets: clients add an element, or read the whole set. The calls have the same names as in
//! Jepsen's workloads `set` and `set-full`. Maelstrom's `broadcast` is another name of `add`.

use serde_json::value::RawValue;

use super::json::{parse, text, unknown};
use crate::{Codec, Fields, Key, Operation};

/// Independent sets of integers, each empty at first.
#[derive(Debug, Clone, PartialEq)]
pub struct Set;

/// A call to a set.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SetCall {
    /// The key that names the set, or `None` if the history has a single set.
    pub key: Option<Key>,
    /// The operation.
    pub op: SetOp,
}

/// The operations of a set.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SetOp {
    /// Adds this element.
    Add(i64),
    /// Reads all elements.
    Read,
}

/// The answer of a set.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SetReturn {
    /// The element was added.
    Done,
    /// The elements, as the system returned them. A broken set may return an element twice.
    Elements(Vec<i64>),
}

impl Operation for Set {
    type Call = SetCall;
    type Return = SetReturn;
}

impl Codec for Set {
    fn encode_call(call: &SetCall) -> Fields {
        let (f, value) = match call.op {
            SetOp::Add(v) => ("add", Some(v.to_string())),
            SetOp::Read => ("read", None),
        };
        Fields {
            f,
            key: call.key.clone(),
            value,
        }
    }

    fn encode_return(_: &SetCall, ret: &SetReturn) -> Option<String> {
        match ret {
            SetReturn::Done => None,
            SetReturn::Elements(all) => Some(text(all)),
        }
    }

    fn decode_call(f: &str, key: Option<Key>, value: Option<&RawValue>) -> Result<SetCall, String> {
        let op = match f {
            "add" | "broadcast" => SetOp::Add(parse(f, value)?),
            "read" => SetOp::Read,
            other => return Err(unknown("a set", other, "add and read")),
        };
        Ok(SetCall { key, op })
    }

    fn decode_return(call: &SetCall, value: Option<&RawValue>) -> Result<SetReturn, String> {
        match call.op {
            SetOp::Add(_) => Ok(SetReturn::Done),
            SetOp::Read => Ok(SetReturn::Elements(parse("read", value)?)),
        }
    }

    /// Takes a read of nil for a read of the empty set, as Jepsen does.
    fn decode_repeating(call: &SetCall, value: Option<&RawValue>) -> Result<SetReturn, String> {
        match (call.op, value) {
            (SetOp::Read, None) => Ok(SetReturn::Elements(Vec::new())),
            _ => Self::decode_return(call, value),
        }
    }

    fn key(call: &SetCall) -> Option<&Key> {
        call.key.as_ref()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ops::json::tests::{refused, there_and_back};

    #[test]
    fn calls_and_returns_survive_a_round_trip() {
        let call = |op| SetCall {
            key: Some(Key::Int(1)),
            op,
        };
        there_and_back::<Set>(&call(SetOp::Add(-3)), &SetReturn::Done);
        there_and_back::<Set>(&call(SetOp::Read), &SetReturn::Elements(vec![2, 1, 2]));
        assert_eq!(
            refused::<Set>("pop", None),
            "a set has no operation \"pop\"; it has add and read"
        );
    }
}
