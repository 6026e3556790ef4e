//! The operation type for leader elections: a client asks a node who the leader is, and in which term.

use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;

use super::json::{parse, text, unknown};
use crate::{Codec, Fields, Key, Operation};

/// A group that elects a leader for each term. If there are several groups, each has a key.
#[derive(Debug, Clone, PartialEq)]
pub struct Election;

/// A call that asks for the leader.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ElectionCall {
    /// The group; `None` if there is only one.
    pub key: Option<Key>,
}

/// The leader of a term, according to the node that was asked.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ElectionReturn {
    /// The term.
    pub term: i64,
    /// The leader; `None` if the node does not know one.
    pub leader: Option<Key>,
}

impl Operation for Election {
    type Call = ElectionCall;
    type Return = ElectionReturn;
}

impl Codec for Election {
    fn encode_call(call: &ElectionCall) -> Fields {
        Fields {
            f: "leader",
            key: call.key.clone(),
            value: None,
        }
    }

    fn encode_return(_: &ElectionCall, ret: &ElectionReturn) -> Option<String> {
        Some(text(ret))
    }

    fn decode_call(
        f: &str,
        key: Option<Key>,
        _: Option<&RawValue>,
    ) -> Result<ElectionCall, String> {
        match f {
            "leader" => Ok(ElectionCall { key }),
            other => Err(unknown("an election", other, "leader")),
        }
    }

    fn decode_return(_: &ElectionCall, value: Option<&RawValue>) -> Result<ElectionReturn, String> {
        parse("leader", value)
    }

    fn key(call: &ElectionCall) -> Option<&Key> {
        call.key.as_ref()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ops::json::tests::{refused, there_and_back};

    #[test]
    fn calls_and_returns_survive_a_round_trip() {
        for leader in [None, Some(Key::Int(3)), Some(Key::Text("n1".into()))] {
            there_and_back::<Election>(
                &ElectionCall { key: None },
                &ElectionReturn { term: 4, leader },
            );
        }
        assert_eq!(
            refused::<Election>("vote", None),
            "an election has no operation \"vote\"; it has leader"
        );
    }
}
