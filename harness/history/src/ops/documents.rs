//! The operation type for document stores. Clients write and look up rows one at a time. A *strong read* is a search that must
//! return all rows. The calls have the same names as in Jepsen's `dirty-read` tests of Elasticsearch and Crate.

use serde_json::value::RawValue;

use super::json::{parse, text, unknown};
use crate::{Codec, Fields, Key, Operation};

/// Independent collections of rows. Each collection starts empty.
#[derive(Debug, Clone, PartialEq)]
pub struct Documents;

/// A call to a collection.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DocumentsCall {
    /// The collection; `None` if there is only one.
    pub key: Option<Key>,
    /// The operation.
    pub op: DocumentsOp,
}

/// The operations of a collection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DocumentsOp {
    /// Writes this row.
    Write(i64),
    /// Looks up this row. The outcome is [`Outcome::Fail`](crate::Outcome::Fail) if the collection does not have it.
    Read(i64),
    /// Makes all earlier writes visible to the search.
    Refresh,
    /// Returns all committed rows.
    StrongRead,
}

/// The answer of a collection.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum DocumentsReturn {
    /// The row was written or found, or the rows were made visible.
    Done,
    /// The rows that are present.
    Rows(Vec<i64>),
}

impl Operation for Documents {
    type Call = DocumentsCall;
    type Return = DocumentsReturn;
}

impl Codec for Documents {
    fn encode_call(call: &DocumentsCall) -> Fields {
        let (f, value) = match call.op {
            DocumentsOp::Write(row) => ("write", Some(row.to_string())),
            DocumentsOp::Read(row) => ("read", Some(row.to_string())),
            DocumentsOp::Refresh => ("refresh", None),
            DocumentsOp::StrongRead => ("strong-read", None),
        };
        Fields {
            f,
            key: call.key.clone(),
            value,
        }
    }

    fn encode_return(_: &DocumentsCall, ret: &DocumentsReturn) -> Option<String> {
        match ret {
            DocumentsReturn::Done => None,
            DocumentsReturn::Rows(rows) => Some(text(rows)),
        }
    }

    fn decode_call(
        f: &str,
        key: Option<Key>,
        value: Option<&RawValue>,
    ) -> Result<DocumentsCall, String> {
        let op = match f {
            "write" => DocumentsOp::Write(parse(f, value)?),
            "read" => DocumentsOp::Read(parse(f, value)?),
            "refresh" => DocumentsOp::Refresh,
            "strong-read" => DocumentsOp::StrongRead,
            other => {
                let has = "write, read, refresh and strong-read";
                return Err(unknown("a collection of documents", other, has));
            }
        };
        Ok(DocumentsCall { key, op })
    }

    fn decode_return(
        call: &DocumentsCall,
        value: Option<&RawValue>,
    ) -> Result<DocumentsReturn, String> {
        match call.op {
            DocumentsOp::StrongRead => Ok(DocumentsReturn::Rows(parse("strong-read", value)?)),
            _ => Ok(DocumentsReturn::Done),
        }
    }

    fn key(call: &DocumentsCall) -> Option<&Key> {
        call.key.as_ref()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ops::json::tests::{refused, there_and_back};

    #[test]
    fn calls_and_returns_survive_a_round_trip() {
        let call = |op| DocumentsCall { key: None, op };
        for op in [
            DocumentsOp::Write(3),
            DocumentsOp::Read(3),
            DocumentsOp::Refresh,
        ] {
            there_and_back::<Documents>(&call(op), &DocumentsReturn::Done);
        }
        let rows = DocumentsReturn::Rows(vec![3, 4]);
        there_and_back::<Documents>(&call(DocumentsOp::StrongRead), &rows);
        assert_eq!(
            refused::<Documents>("drop", None),
            "a collection of documents has no operation \"drop\"; it has write, read, refresh and strong-read"
        );
    }
}
