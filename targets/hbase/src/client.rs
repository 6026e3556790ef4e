//! A client of HBase. It makes its calls to the REST server of one node. The calls of each workload are in a separate file.

use kit::{CallError, Certainty, Node, Session, Via};

use crate::{
    errors::before_change,
    rest::Rest,
    rows::{Columns, Row},
};

/// The column with the value of a register or a counter.
pub(crate) const VALUE: &str = "value";

/// A client of HBase, for one workload.
#[derive(Debug)]
pub struct HbaseClient {
    pub(crate) rest: Rest,
}

impl HbaseClient {
    /// Opens a client, and checks that the REST server of this node answers.
    pub(crate) async fn open(rest: Rest, node: Node) -> Result<Via<Self>, String> {
        let rest = rest.at(&node);
        let ready = rest.get("/version").await.and_then(|answer| answer.done());
        ready.map_err(|e| e.to_string())?;
        Ok(Via(Self { rest }))
    }

    /// Reads a row.
    pub(crate) async fn columns(&self, row: &Row) -> Result<Columns, CallError> {
        let columns = self.rest.row(row).await;
        columns.map_err(|e| before_change(&e))
    }
}

impl Session for HbaseClient {
    type Error = CallError;

    fn classify(error: &CallError) -> (Certainty, &'static str) {
        (error.certainty, error.class)
    }
}

/// Creates the error for a value that no client wrote.
pub(crate) fn foreign(value: &[u8]) -> CallError {
    let value = String::from_utf8_lossy(&value[..value.len().min(100)]);
    CallError::unsent(
        "bad-value",
        format!("read {value:?}, which no client wrote"),
    )
}
