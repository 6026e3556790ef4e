//! The calls of the workload `atomic-commit`, which changes several rows at once. A write is one transaction that gives all rows of
//! a table the same value. A read is one transaction that reads all these rows. The calls have the same names as in Jepsen's
//! `dirty-reads` test for Galera.

use serde_json::value::RawValue;

use super::json::{parse, text, unknown};
use crate::{Codec, Fields, Key, Operation};

/// Independent tables of a few rows each. The rows are absent at first.
#[derive(Debug, Clone, PartialEq)]
pub struct Rows;

/// A call to a table.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RowsCall {
    /// The table; `None` if there is only one.
    pub key: Option<Key>,
    /// The operation.
    pub op: RowsOp,
}

/// The operations of a table.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RowsOp {
    /// Writes this value to every row.
    Write(i64),
    /// Reads every row.
    Read,
}

/// The answer of a table.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RowsReturn {
    /// The value was written to every row.
    Done,
    /// The value of each row; `None` if the row is absent.
    Rows(Vec<Option<i64>>),
}

impl Operation for Rows {
    type Call = RowsCall;
    type Return = RowsReturn;
}

impl Codec for Rows {
    fn encode_call(call: &RowsCall) -> Fields {
        let (f, value) = match call.op {
            RowsOp::Write(v) => ("write", Some(v.to_string())),
            RowsOp::Read => ("read", None),
        };
        Fields {
            f,
            key: call.key.clone(),
            value,
        }
    }

    fn encode_return(_: &RowsCall, ret: &RowsReturn) -> Option<String> {
        match ret {
            RowsReturn::Done => None,
            RowsReturn::Rows(rows) => Some(text(rows)),
        }
    }

    fn decode_call(
        f: &str,
        key: Option<Key>,
        value: Option<&RawValue>,
    ) -> Result<RowsCall, String> {
        let op = match f {
            "write" => RowsOp::Write(parse(f, value)?),
            "read" => RowsOp::Read,
            other => return Err(unknown("a table", other, "write and read")),
        };
        Ok(RowsCall { key, op })
    }

    fn decode_return(call: &RowsCall, value: Option<&RawValue>) -> Result<RowsReturn, String> {
        match call.op {
            RowsOp::Write(_) => Ok(RowsReturn::Done),
            RowsOp::Read => Ok(RowsReturn::Rows(parse("read", value)?)),
        }
    }

    fn key(call: &RowsCall) -> Option<&Key> {
        call.key.as_ref()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ops::json::tests::{refused, there_and_back};

    #[test]
    fn calls_and_returns_round_trip() {
        let call = |op| RowsCall { key: None, op };
        there_and_back::<Rows>(&call(RowsOp::Write(3)), &RowsReturn::Done);
        there_and_back::<Rows>(&call(RowsOp::Read), &RowsReturn::Rows(vec![Some(3), None]));
        assert_eq!(
            refused::<Rows>("drop", None),
            "a table has no operation \"drop\"; it has write and read"
        );
    }
}
