//! The calls and answers in a history of sets. The operations are `add`, `remove` and `contains`. Each takes one element and
//! returns a boolean.

use serde_json::value::RawValue;

use super::json::{parse, parse_or_nothing, unknown};
use crate::{Codec, Fields, Key, Operation};

/// Independent sets of integers, each empty at first.
#[derive(Debug, Clone, PartialEq)]
pub struct Members;

/// A call to a set.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MembersCall {
    /// The set; `None` if there is only one.
    pub key: Option<Key>,
    /// The operation.
    pub op: MembersOp,
}

/// The operations of a set.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MembersOp {
    /// Adds this element. The answer is `true` if the set did not have it before.
    Add(i64),
    /// Removes this element. The answer is `true` if the set had it before.
    Remove(i64),
    /// Asks whether the set contains this element.
    Contains(i64),
}

impl MembersOp {
    /// Returns the element of the operation.
    pub fn element(self) -> i64 {
        match self {
            Self::Add(v) | Self::Remove(v) | Self::Contains(v) => v,
        }
    }
}

/// The answer of a set; `None` if the system only confirms the call.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct MembersReturn(pub Option<bool>);

impl Operation for Members {
    type Call = MembersCall;
    type Return = MembersReturn;
}

impl Codec for Members {
    fn encode_call(call: &MembersCall) -> Fields {
        let f = match call.op {
            MembersOp::Add(_) => "add",
            MembersOp::Remove(_) => "remove",
            MembersOp::Contains(_) => "contains",
        };
        Fields {
            f,
            key: call.key.clone(),
            value: Some(call.op.element().to_string()),
        }
    }

    fn encode_return(_: &MembersCall, ret: &MembersReturn) -> Option<String> {
        ret.0.map(|yes| yes.to_string())
    }

    fn decode_call(
        f: &str,
        key: Option<Key>,
        value: Option<&RawValue>,
    ) -> Result<MembersCall, String> {
        let op = match f {
            "add" => MembersOp::Add(parse(f, value)?),
            "remove" => MembersOp::Remove(parse(f, value)?),
            "contains" => MembersOp::Contains(parse(f, value)?),
            other => return Err(unknown("a set", other, "add, remove and contains")),
        };
        Ok(MembersCall { key, op })
    }

    fn decode_return(
        call: &MembersCall,
        value: Option<&RawValue>,
    ) -> Result<MembersReturn, String> {
        // Many systems echo the call's element if they have no other result. Ignore such a value.
        let element = call.op.element().to_string();
        let told = value.filter(|value| value.get() != element);
        match call.op {
            MembersOp::Contains(_) => Ok(MembersReturn(Some(parse("contains", told)?))),
            MembersOp::Add(_) => Ok(MembersReturn(parse_or_nothing("add", told)?)),
            MembersOp::Remove(_) => Ok(MembersReturn(parse_or_nothing("remove", told)?)),
        }
    }

    fn key(call: &MembersCall) -> Option<&Key> {
        call.key.as_ref()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ops::json::tests::{refused, there_and_back};

    #[test]
    fn calls_and_returns_survive_a_round_trip() {
        let call = |op| MembersCall { key: None, op };
        there_and_back::<Members>(&call(MembersOp::Add(3)), &MembersReturn(Some(true)));
        there_and_back::<Members>(&call(MembersOp::Add(3)), &MembersReturn(None));
        there_and_back::<Members>(&call(MembersOp::Remove(3)), &MembersReturn(Some(false)));
        there_and_back::<Members>(&call(MembersOp::Contains(3)), &MembersReturn(Some(true)));
        assert_eq!(
            refused::<Members>("read", None),
            "a set has no operation \"read\"; it has add, remove and contains"
        );
    }
}
