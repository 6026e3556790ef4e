//! Defines how a history records the calls to registers: read, write and compare-and-set, each on one of many keys. Most systems
//! are tested with registers first.

use serde_json::value::RawValue;

use crate::{Codec, Fields, Key, Operation, foreign::usual_pair};

/// Many independent registers of integers, each absent at first.
#[derive(Debug, Clone, PartialEq)]
pub struct Register;

/// A call to a register.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RegisterCall {
    /// The register.
    pub key: Key,
    /// The operation.
    pub op: RegisterOp,
}

/// The operations of a register.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RegisterOp {
    /// Reads the value.
    Read,
    /// Writes this value.
    Write(i64),
    /// Writes `to` if the value is `from`. A mismatch is [`Outcome::Fail`](crate::Outcome::Fail), since nothing was written.
    Cas {
        /// The expected value.
        from: i64,
        /// The new value.
        to: i64,
    },
}

/// The answer of a register.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RegisterReturn {
    /// The value; `None` if the register is absent.
    Value(Option<i64>),
    /// The value was written or swapped.
    Done,
}

impl Operation for Register {
    type Call = RegisterCall;
    type Return = RegisterReturn;
}

impl Codec for Register {
    fn encode_call(call: &RegisterCall) -> Fields {
        let (f, value) = match call.op {
            RegisterOp::Read => ("read", None),
            RegisterOp::Write(v) => ("write", Some(v.to_string())),
            RegisterOp::Cas { from, to } => ("cas", Some(format!("[{from},{to}]"))),
        };
        Fields {
            f,
            key: Some(call.key.clone()),
            value,
        }
    }

    fn encode_return(_: &RegisterCall, ret: &RegisterReturn) -> Option<String> {
        match ret {
            RegisterReturn::Value(Some(v)) => Some(v.to_string()),
            RegisterReturn::Value(None) => Some("null".to_owned()),
            RegisterReturn::Done => None,
        }
    }

    fn decode_call(
        f: &str,
        key: Option<Key>,
        value: Option<&RawValue>,
    ) -> Result<RegisterCall, String> {
        let key = key.ok_or("a register operation needs a \"key\"")?;
        let op = match f {
            "read" => RegisterOp::Read,
            "write" => RegisterOp::Write(parse(f, value)?),
            "cas" => {
                let (from, to) = parse(f, value)?;
                RegisterOp::Cas { from, to }
            }
            other => {
                return Err(format!(
                    "a register has no operation {other:?}; it has read, write and cas"
                ));
            }
        };
        Ok(RegisterCall { key, op })
    }

    fn decode_return(
        call: &RegisterCall,
        value: Option<&RawValue>,
    ) -> Result<RegisterReturn, String> {
        match call.op {
            RegisterOp::Read => Ok(RegisterReturn::Value(match value {
                None => None,
                some => parse("read", some)?,
            })),
            RegisterOp::Write(_) | RegisterOp::Cas { .. } => Ok(RegisterReturn::Done),
        }
    }

    fn usual_call(f: &str, key: Option<&Key>, value: Option<&str>) -> Option<RegisterCall> {
        let op = match (f, value) {
            ("read", None) => RegisterOp::Read,
            ("write", Some(value)) => RegisterOp::Write(value.parse().ok()?),
            ("cas", Some(value)) => {
                let (from, to) = usual_pair(value)?;
                RegisterOp::Cas { from, to }
            }
            _ => return None,
        };
        let key = key?.clone();
        Some(RegisterCall { key, op })
    }

    fn usual_return(call: &RegisterCall, value: Option<&str>) -> Option<RegisterReturn> {
        match (call.op, value) {
            (RegisterOp::Read, None) => Some(RegisterReturn::Value(None)),
            (RegisterOp::Read, Some(value)) => {
                Some(RegisterReturn::Value(Some(value.parse().ok()?)))
            }
            (_, None) => Some(RegisterReturn::Done),
            (_, Some(_)) => None,
        }
    }

    fn name(call: &RegisterCall) -> &'static str {
        match call.op {
            RegisterOp::Read => "read",
            RegisterOp::Write(_) => "write",
            RegisterOp::Cas { .. } => "cas",
        }
    }

    fn key(call: &RegisterCall) -> Option<&Key> {
        Some(&call.key)
    }

    fn describe_call(call: &RegisterCall) -> String {
        let key = &call.key;
        match call.op {
            RegisterOp::Read => format!("read {key}"),
            RegisterOp::Write(v) => format!("write {key}={v}"),
            RegisterOp::Cas { from, to } => format!("cas {key}: {from}→{to}"),
        }
    }

    fn describe(call: &RegisterCall, ret: &RegisterReturn) -> String {
        match ret {
            RegisterReturn::Value(Some(v)) => format!("read {} → {v}", call.key),
            RegisterReturn::Value(None) => format!("read {} → nothing", call.key),
            RegisterReturn::Done => Self::describe_call(call),
        }
    }
}

fn parse<T: serde::de::DeserializeOwned>(f: &str, value: Option<&RawValue>) -> Result<T, String> {
    let text = value.ok_or_else(|| format!("{f} needs a \"value\""))?.get();
    serde_json::from_str(text).map_err(|_| format!("{f} cannot have the value {text}"))
}
