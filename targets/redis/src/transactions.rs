//! The transaction workloads on Redis, for lists and for registers. A transaction uses `MULTI` and `EXEC`, so no other command
//! runs between its steps.

use history::{Seen, TxnOp, TxnReturn, TxnStep};
use kit::{CallError, Transactions};
use redis::{Value, pipe};
use workloads::{ListAppend, Workload as _};

use crate::RedisClient;

impl Transactions for RedisClient {
    async fn txn(&mut self, steps: &[TxnStep]) -> Result<TxnReturn, CallError> {
        let has_lists = self.workload == ListAppend::NAME;
        // In a Redis Cluster, the part of a key in braces (the hash tag) decides which server has the key. All keys have the same
        // hash tag, so they are on the same server.
        let kind = if has_lists { "{list}" } else { "{cell}" };
        let mut all = pipe();
        all.atomic();
        for step in steps {
            let name = self.name(kind, &step.key);
            match step.op {
                TxnOp::Append(value) => all.rpush(name, value).ignore(),
                TxnOp::Write(value) => all.set(name, value).ignore(),
                TxnOp::Read if has_lists => all.lrange(name, 0, -1),
                TxnOp::Read => all.get(name),
            };
        }
        let answers: Vec<Value> = self.together(kind, &all).await?;
        let lists: Vec<Vec<i64>> = answers.iter().map(numbers).collect::<Result<_, _>>()?;
        Ok(TxnReturn::new(lists.iter().map(|list| match &list[..] {
            [] => Seen::Nothing,
            [value] if !has_lists => Seen::Value(*value),
            list => Seen::List(list),
        })))
    }
}

/// Returns the result of a read: the elements of a list, one value, or nothing.
fn numbers(answer: &Value) -> Result<Vec<i64>, CallError> {
    let number = |value: &Value| redis::from_redis_value_ref::<i64>(value).ok();
    let all = match answer {
        Value::Nil => Some(Vec::new()),
        Value::Array(elements) => elements.iter().map(number).collect(),
        value => number(value).map(|value| vec![value]),
    };
    all.ok_or_else(|| {
        let why = format!("read {answer:?}, which nobody wrote");
        CallError::unsent("bad-value", why)
    })
}
