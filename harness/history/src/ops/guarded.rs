//! Guarded inserts: a transaction inserts a row into a group of rows only if it finds the group empty. At most one insert into
//! each group may succeed. The call is named `insert`, as in Jepsen's test `adya`, which looks for the isolation anomaly G2.

use serde_json::value::RawValue;

use super::json::{parse, unknown};
use crate::{Codec, Fields, Key, Operation};

/// Independent groups of rows that start empty.
#[derive(Debug, Clone, PartialEq)]
pub struct Guarded;

/// An insert of a row into an empty group. The outcome is [`Outcome::Fail`](crate::Outcome::Fail) if the group has a row.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GuardedCall {
    /// The group.
    pub key: Key,
    /// The row. Two inserts into the same group use different rows, or even different tables. So the inserts have no
    /// write-write conflict, and only the check for an empty group can prevent the second insert.
    pub row: i64,
}

/// The answer of a successful insert: the group was empty.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct GuardedReturn;

impl Operation for Guarded {
    type Call = GuardedCall;
    type Return = GuardedReturn;
}

impl Codec for Guarded {
    fn encode_call(call: &GuardedCall) -> Fields {
        Fields {
            f: "insert",
            key: Some(call.key.clone()),
            value: Some(call.row.to_string()),
        }
    }

    fn encode_return(_: &GuardedCall, _: &GuardedReturn) -> Option<String> {
        None
    }

    fn decode_call(
        f: &str,
        key: Option<Key>,
        value: Option<&RawValue>,
    ) -> Result<GuardedCall, String> {
        match f {
            "insert" => Ok(GuardedCall {
                key: key.ok_or("a guarded insert needs a \"key\"")?,
                row: match parse::<[Option<i64>; 2]>(f, value) {
                    // Jepsen uses two tables, and writes `[row nil]` or `[nil row]` to show which table gets the row.
                    Ok([Some(row), None] | [None, Some(row)]) => row,
                    _ => parse(f, value)?,
                },
            }),
            other => Err(unknown("a guarded group", other, "insert")),
        }
    }

    fn decode_return(_: &GuardedCall, _: Option<&RawValue>) -> Result<GuardedReturn, String> {
        Ok(GuardedReturn)
    }

    fn key(call: &GuardedCall) -> Option<&Key> {
        Some(&call.key)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ops::json::tests::{refused, there_and_back};

    #[test]
    fn calls_and_returns_round_trip() {
        let key = Key::Int(3);
        there_and_back::<Guarded>(&GuardedCall { key, row: 2 }, &GuardedReturn);
        let other = RawValue::from_string("[null,6]".to_owned()).expect("JSON");
        let call = Guarded::decode_call("insert", Some(Key::Int(3)), Some(&other));
        let key = Key::Int(3);
        assert_eq!(call, Ok(GuardedCall { key, row: 6 }));
        assert_eq!(
            refused::<Guarded>("insert", Some("1")),
            "a guarded insert needs a \"key\""
        );
    }
}
