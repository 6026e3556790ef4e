//! The values that the store keeps under its keys.

use std::fmt;

use serde::{
    Deserialize, Deserializer, Serialize,
    de::{self, SeqAccess, Visitor},
};

/// A number or a list of numbers. In JSON it is simply `7` or `[7,8]`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
#[serde(untagged)]
pub(crate) enum Value {
    Number(i64),
    List(Vec<i64>),
}

impl Value {
    /// Appends a number. A value that was a single number becomes a list.
    pub(crate) fn append(&mut self, number: i64) {
        match self {
            Self::Number(first) => *self = Self::List(vec![*first, number]),
            Self::List(list) => list.push(number),
        }
    }
}

/// Parses a value. For speed, this implementation is not derived. Almost all values are numbers, and a derived implementation
/// would first copy each value in order to try both variants.
impl<'de> Deserialize<'de> for Value {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        struct Either;
        impl<'de> Visitor<'de> for Either {
            type Value = Value;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a 64-bit integer or a list of them")
            }
            fn visit_i64<E: de::Error>(self, n: i64) -> Result<Value, E> {
                Ok(Value::Number(n))
            }
            fn visit_u64<E: de::Error>(self, n: u64) -> Result<Value, E> {
                let n = i64::try_from(n);
                n.map(Value::Number)
                    .map_err(|_| E::custom("a number outside the signed 64-bit range"))
            }
            fn visit_seq<A: SeqAccess<'de>>(self, mut seq: A) -> Result<Value, A::Error> {
                let mut list = Vec::with_capacity(seq.size_hint().unwrap_or(0).min(1024));
                while let Some(n) = seq.next_element()? {
                    list.push(n);
                }
                Ok(Value::List(list))
            }
        }
        from.deserialize_any(Either)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_and_lists_round_trip_and_other_json_is_rejected() {
        for value in [
            Value::Number(-7),
            Value::Number(i64::MAX),
            Value::List(vec![]),
            Value::List(vec![1, -2]),
        ] {
            let text = serde_json::to_string(&value).unwrap();
            assert_eq!(serde_json::from_str::<Value>(&text).unwrap(), value);
        }
        for text in ["9223372036854775808", "1.5", "\"1\"", "[[1]]", "null", "{}"] {
            assert!(serde_json::from_str::<Value>(text).is_err(), "{text}");
        }
    }
}
