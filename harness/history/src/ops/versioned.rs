//! Registers with versions: read, write and compare-and-set. The version counts the writes. In a history, values have the same
//! form as in Jepsen's etcd tests, `[version value]`. The version is nil as long as it is not known, as in `[nil 3]` for a write.

use serde_json::value::RawValue;

use super::json::{parse, parse_or_nothing, text, unknown};
use crate::{Codec, Fields, Key, Operation};

/// Independent registers of integers with versions. At first, each register is absent and has version 0.
#[derive(Debug, Clone, PartialEq)]
pub struct Versioned;

/// A call to a register.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct VersionedCall {
    /// The register; `None` if there is only one.
    pub key: Option<Key>,
    /// The operation.
    pub op: VersionedOp,
}

/// The operations of a register.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum VersionedOp {
    /// Reads the value.
    Read,
    /// Writes this value.
    Write(i64),
    /// Writes `to` if the value is `from`.
    Cas {
        /// The expected value.
        from: i64,
        /// The new value.
        to: i64,
    },
}

/// The answer of a register.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct VersionedReturn {
    /// The version after the call; `None` if the system did not return one.
    pub version: Option<u64>,
    /// The value that a read found; `None` if the register was absent, or if the call is not a read.
    pub value: Option<i64>,
}

impl Operation for Versioned {
    type Call = VersionedCall;
    type Return = VersionedReturn;
}

impl Codec for Versioned {
    fn encode_call(call: &VersionedCall) -> Fields {
        let nil = None::<u64>;
        let (f, value) = match call.op {
            VersionedOp::Read => ("read", None),
            VersionedOp::Write(v) => ("write", Some(text(&(nil, v)))),
            VersionedOp::Cas { from, to } => ("cas", Some(text(&(nil, (from, to))))),
        };
        Fields {
            f,
            key: call.key.clone(),
            value,
        }
    }

    fn encode_return(call: &VersionedCall, ret: &VersionedReturn) -> Option<String> {
        Some(match call.op {
            VersionedOp::Read => text(&(ret.version, ret.value)),
            VersionedOp::Write(v) => text(&(ret.version, v)),
            VersionedOp::Cas { from, to } => text(&(ret.version, (from, to))),
        })
    }

    fn decode_call(
        f: &str,
        key: Option<Key>,
        value: Option<&RawValue>,
    ) -> Result<VersionedCall, String> {
        type Asked<T> = (Option<u64>, T);
        let op = match f {
            "read" => VersionedOp::Read,
            "write" => VersionedOp::Write(parse::<Asked<i64>>(f, value)?.1),
            "cas" => {
                let (from, to) = parse::<Asked<(i64, i64)>>(f, value)?.1;
                VersionedOp::Cas { from, to }
            }
            other => {
                return Err(unknown(
                    "a versioned register",
                    other,
                    "read, write and cas",
                ));
            }
        };
        Ok(VersionedCall { key, op })
    }

    fn decode_return(
        call: &VersionedCall,
        value: Option<&RawValue>,
    ) -> Result<VersionedReturn, String> {
        type Told<T> = Option<(Option<u64>, T)>;
        let (version, value) = match call.op {
            VersionedOp::Read => parse_or_nothing::<(Option<u64>, Option<i64>)>("read", value)?
                .unwrap_or((Some(0), None)),
            VersionedOp::Write(_) => {
                let told: Told<i64> = parse_or_nothing("write", value)?;
                (told.and_then(|told| told.0), None)
            }
            VersionedOp::Cas { .. } => {
                let told: Told<(i64, i64)> = parse_or_nothing("cas", value)?;
                (told.and_then(|told| told.0), None)
            }
        };
        Ok(VersionedReturn { version, value })
    }

    fn key(call: &VersionedCall) -> Option<&Key> {
        call.key.as_ref()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ops::json::tests::{refused, there_and_back};

    #[test]
    fn calls_and_returns_round_trip() {
        let call = |op| VersionedCall {
            key: Some(Key::Int(1)),
            op,
        };
        let ret = |version, value| VersionedReturn { version, value };
        there_and_back::<Versioned>(&call(VersionedOp::Read), &ret(Some(2), Some(7)));
        there_and_back::<Versioned>(&call(VersionedOp::Read), &ret(Some(0), None));
        there_and_back::<Versioned>(&call(VersionedOp::Write(3)), &ret(None, None));
        let cas = VersionedOp::Cas { from: 3, to: 4 };
        there_and_back::<Versioned>(&call(cas), &ret(Some(5), None));
        assert_eq!(
            refused::<Versioned>("write", Some("3")),
            "write cannot have the value 3"
        );
    }
}
