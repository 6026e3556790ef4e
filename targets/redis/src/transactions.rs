//! The transaction workloads on Redis, for lists and for registers. A transaction uses `MULTI` and `EXEC`, so no other command
//! runs between its steps.

use history::{Seen, TxnOp, TxnReturn, TxnStep};
use kit::{CallError, Transactions};
use redis::{Value, pipe};
use workloads::{ListAppend, Workload as _};

use crate::{RedisClient, errors::strange, stored::numbers};

/// Returns the hash tag of all keys of a workload. In a Redis Cluster, keys with the same tag are on the same server.
pub(crate) fn tag(workload: &str) -> &'static str {
    if workload == ListAppend::NAME {
        "{list}"
    } else {
        "{cell}"
    }
}

impl Transactions for RedisClient {
    async fn txn(&mut self, steps: &[TxnStep]) -> Result<TxnReturn, CallError> {
        let has_lists = self.workload == ListAppend::NAME;
        let kind = tag(self.workload);
        let mut all = pipe();
        all.atomic();
        for step in steps {
            let name = self.name(kind, &step.key);
            self.note_written(&name);
            match step.op {
                TxnOp::Append(value) => all.rpush(name, value),
                TxnOp::Write(value) => all.set(name, value),
                TxnOp::Read if has_lists => all.lrange(name, 0, -1),
                TxnOp::Read => all.get(name),
            };
        }
        let answers: Vec<Value> = self.together(kind, &all).await?;
        let reads = steps
            .iter()
            .zip(answers)
            .filter(|(step, _)| step.op == TxnOp::Read);
        let read = |(step, answer): (&TxnStep, Value)| seen(&self.name(kind, &step.key), answer);
        let lists: Vec<Vec<i64>> = reads.map(read).collect::<Result<_, _>>()?;
        Ok(TxnReturn::new(lists.iter().map(|list| match &list[..] {
            [] => Seen::Nothing,
            [value] if !has_lists => Seen::Value(*value),
            list => Seen::List(list),
        })))
    }
}

/// Returns the result of a read: the elements of a list, one value, or nothing.
fn seen(key: &str, answer: Value) -> Result<Vec<i64>, CallError> {
    let values = match answer {
        Value::Nil => Vec::new(),
        Value::Array(elements) => elements,
        value => vec![value],
    };
    let values = values.into_iter().map(redis::from_redis_value);
    // The transaction has run, so its writes have happened even if its answer makes no sense.
    numbers(key, values.collect::<Result<_, _>>().map_err(strange)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_transaction_that_reads_garbage_has_still_run() {
        let list =
            |last: &str| Value::Array(["1", last].map(|n| Value::BulkString(n.into())).into());
        assert_eq!(seen("k", list("2")), Ok(vec![1, 2]));
        assert_eq!(seen("k", Value::Nil), Ok(Vec::new()));
        assert_eq!(
            seen("k", list("4x2")),
            Err(CallError::corrupt("k holds \"4x2\""))
        );
    }
}
