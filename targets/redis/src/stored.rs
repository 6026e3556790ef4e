//! Reads the values that Redis has stored. Clients write only decimal integers, so anything else is corrupt.

use kit::CallError;
use redis::{FromRedisValue, ParsingError, Value};

/// The maximum number of bytes of a value that an error quotes.
const QUOTED: usize = 200;

/// A stored value, as the server returned it.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Stored(pub(crate) Vec<u8>);

impl FromRedisValue for Stored {
    fn from_redis_value(value: Value) -> Result<Self, ParsingError> {
        Vec::from_redis_value(value).map(Self)
    }
}

impl Stored {
    /// Returns the number that a client wrote. `key` is the key under which the value was found.
    pub(crate) fn number(&self, key: &str) -> Result<i64, CallError> {
        let text = std::str::from_utf8(&self.0).unwrap_or_default();
        let number = text.parse().ok().filter(|n: &i64| n.to_string() == text);
        number.ok_or_else(|| self.corrupt(key))
    }

    /// Returns the error which says that no client wrote this value.
    pub(crate) fn corrupt(&self, key: &str) -> CallError {
        let quoted = self.0[..self.0.len().min(QUOTED)].escape_ascii();
        CallError::corrupt(format!("{key} holds \"{quoted}\""))
    }
}

/// Returns the number in a value, or `None` if the key does not exist.
pub(crate) fn optional(key: &str, value: Option<Stored>) -> Result<Option<i64>, CallError> {
    value.map(|value| value.number(key)).transpose()
}

/// Returns the numbers in a list or a set.
pub(crate) fn numbers(key: &str, values: Vec<Stored>) -> Result<Vec<i64>, CallError> {
    values.iter().map(|value| value.number(key)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_a_client_writes_is_a_number() {
        let read = |bytes: &[u8]| {
            let value = Stored::from_redis_value(Value::BulkString(bytes.to_vec()));
            value.expect("a string").number("k")
        };
        assert_eq!(read(b"-42"), Ok(-42));
        assert_eq!(read(b"4x2"), Err(CallError::corrupt("k holds \"4x2\"")));
        for garbage in [&b""[..], b"+4", b"042", b"4.0", b"\xff", &[b'x'; 5000]] {
            let error = read(garbage).expect_err("garbage");
            assert_eq!(error.class, kit::CORRUPT_VALUE);
            assert!(error.text.len() < 250);
        }
    }
}
