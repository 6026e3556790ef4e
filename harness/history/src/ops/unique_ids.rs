//! Defines how a history records the calls to a service that gives out unique ids. The only call is `generate`, as in Jepsen's
//! workload `unique-ids`.

use serde_json::value::RawValue;

use super::json::{parse, sorted, text, unknown};
use crate::{Codec, Fields, Key, Operation};

/// A generator of ids.
#[derive(Debug, Clone, PartialEq)]
pub struct UniqueIds;

/// A call that asks for a new id.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct UniqueIdsCall;

/// The new id: a number or a name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UniqueIdsReturn(pub Key);

impl Operation for UniqueIds {
    type Call = UniqueIdsCall;
    type Return = UniqueIdsReturn;
}

impl Codec for UniqueIds {
    fn encode_call(_: &UniqueIdsCall) -> Fields {
        Fields {
            f: "generate",
            key: None,
            value: None,
        }
    }

    fn encode_return(_: &UniqueIdsCall, ret: &UniqueIdsReturn) -> Option<String> {
        Some(text(&ret.0))
    }

    fn decode_call(f: &str, _: Option<Key>, _: Option<&RawValue>) -> Result<UniqueIdsCall, String> {
        match f {
            "generate" => Ok(UniqueIdsCall),
            other => Err(unknown("a generator of ids", other, "generate")),
        }
    }

    fn decode_return(
        _: &UniqueIdsCall,
        value: Option<&RawValue>,
    ) -> Result<UniqueIdsReturn, String> {
        // Any other value than null, such as 0.25 or [1, "n1"], is also a valid id. It is compared by its JSON text.
        let other = value.filter(|value| value.get() != "null");
        let id = parse("generate", value)
            .or_else(|error| other.map(|id| Key::Text(sorted(id).into())).ok_or(error));
        id.map(UniqueIdsReturn)
    }

    fn knows_every_form() -> bool {
        true
    }

    fn key(_: &UniqueIdsCall) -> Option<&Key> {
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ops::json::tests::{refused, there_and_back};

    #[test]
    fn calls_and_returns_survive_a_round_trip() {
        for id in [Key::Int(-7), Key::Text("n1-7".into())] {
            there_and_back::<UniqueIds>(&UniqueIdsCall, &UniqueIdsReturn(id));
        }
        let list = RawValue::from_string("[1,\"n1\"]".to_owned()).expect("JSON");
        let id = UniqueIds::decode_return(&UniqueIdsCall, Some(&list));
        assert_eq!(id, Ok(UniqueIdsReturn(Key::Text("[1,\"n1\"]".into()))));
        assert_eq!(
            refused::<UniqueIds>("next", None),
            "a generator of ids has no operation \"next\"; it has generate"
        );
    }
}
