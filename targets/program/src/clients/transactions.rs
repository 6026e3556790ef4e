//! The client for the workloads `txn-list-append` and `txn-rw-register`. Each request is one transaction: a list of steps such
//! as `["r", 1, null]`.

use kit::{CallError, Key, Seen, Transactions, TxnOp, TxnReturn, TxnStep};
use serde_json::{Value, json};

use super::{all_stored, json_of, stored};
use crate::{client::Client, errors::wrong};

/// The value that a step of a transaction read, according to the answer.
enum Read {
    Nothing,
    Value(i64),
    List(Vec<i64>),
}

impl Transactions for Client {
    async fn txn(&mut self, steps: &[TxnStep]) -> Result<TxnReturn, CallError> {
        let asked = steps.iter().map(|step| {
            let key = json_of(&step.key);
            match step.op {
                TxnOp::Read => json!(["r", key, null]),
                TxnOp::Write(value) => json!(["w", key, value]),
                TxnOp::Append(value) => json!(["append", key, value]),
            }
        });
        let asked: Vec<Value> = asked.collect();
        let answer = self.ask(json!({ "type": "txn", "txn": asked })).await?;
        let done = answer.get("txn").and_then(Value::as_array);
        let read = done
            .filter(|done| done.len() == steps.len())
            .and_then(|done| {
                let reads = steps.iter().zip(done);
                let reads = reads.filter(|(step, _)| step.op == TxnOp::Read);
                reads
                    .map(|(step, done)| Some(seen(&step.key, done.get(2)?)))
                    .collect::<Option<Vec<_>>>()
            });
        let Some(read) = read else {
            let same = "a `txn_ok` whose `txn` has the same steps, with the values that were read";
            return Err(wrong("txn", &answer, same));
        };
        let read = read.into_iter().collect::<Result<Vec<_>, _>>()?;
        Ok(TxnReturn::new(read.iter().map(|read| match read {
            Read::Nothing => Seen::Nothing,
            Read::Value(value) => Seen::Value(*value),
            Read::List(list) => Seen::List(list),
        })))
    }
}

fn seen(key: &Key, value: &Value) -> Result<Read, CallError> {
    match value {
        Value::Null => Ok(Read::Nothing),
        Value::Array(list) => all_stored(list, format_args!("key {key}")).map(Read::List),
        value => stored(value, format_args!("key {key}")).map(Read::Value),
    }
}
