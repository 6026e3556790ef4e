//! The embedded store's client for workloads where each call is one command of the replicated state machine.

use std::collections::BTreeMap;

use history::ops::{RowStep, TableRow};
use kit::{
    Bank, Counter, Key, Queue, Rows, Seen, Set, Transactions, TxnOp, TxnReturn, TxnStep, UniqueIds,
};

use crate::{
    Client, ClientError,
    state::{Command, Step},
    value::Value,
};

impl Transactions for Client {
    async fn txn(&mut self, steps: &[TxnStep]) -> Result<TxnReturn, ClientError> {
        let steps = steps.iter().map(|step| {
            let key = step.key.to_string();
            match step.op {
                TxnOp::Read => Step::Read(key),
                TxnOp::Write(value) => Step::Write(key, value),
                TxnOp::Append(value) => Step::Append(key, value),
            }
        });
        let seen: Vec<Option<Value>> = self.ask(&Command::Transact(steps.collect())).await?;
        Ok(TxnReturn::new(seen.iter().map(|value| match value {
            None => Seen::Nothing,
            Some(Value::Number(value)) => Seen::Value(*value),
            Some(Value::List(list)) => Seen::List(list),
        })))
    }
}

impl Rows for Client {
    async fn transact(&mut self, steps: &[RowStep]) -> Result<Vec<Vec<TableRow>>, ClientError> {
        self.ask(&Command::Rows(steps.to_vec())).await
    }
}

impl Bank for Client {
    async fn open(&mut self, accounts: u32, balance: i64) -> Result<(), ClientError> {
        self.ask(&Command::Open { accounts, balance }).await
    }
    async fn balances(&mut self) -> Result<BTreeMap<Key, i64>, ClientError> {
        let all: Vec<(Key, i64)> = self.ask(&Command::Balances).await?;
        Ok(all.into_iter().collect())
    }
    async fn transfer(&mut self, from: &Key, to: &Key, amount: i64) -> Result<bool, ClientError> {
        let (from, to) = (from.clone(), to.clone());
        self.ask(&Command::Transfer { from, to, amount }).await
    }
}

impl Set for Client {
    async fn add(&mut self, set: &Key, element: i64) -> Result<(), ClientError> {
        let set = set.clone();
        self.ask(&Command::Insert { set, element }).await
    }
    async fn elements(&mut self, set: &Key) -> Result<Vec<i64>, ClientError> {
        self.ask(&Command::Elements { set: set.clone() }).await
    }
}

impl Counter for Client {
    async fn add(&mut self, counter: &Key, amount: i64) -> Result<Option<i64>, ClientError> {
        let counter = counter.clone();
        self.ask(&Command::Add { counter, amount }).await.map(Some)
    }
    async fn sum(&mut self, counter: &Key) -> Result<i64, ClientError> {
        let counter = counter.clone();
        self.ask(&Command::Sum { counter }).await
    }
}

impl UniqueIds for Client {
    async fn generate(&mut self) -> Result<Key, ClientError> {
        self.ask(&Command::NewId).await.map(Key::Int)
    }
}

impl Queue for Client {
    async fn enqueue(&mut self, queue: &Key, message: i64) -> Result<(), ClientError> {
        let queue = queue.clone();
        self.ask(&Command::Enqueue { queue, message }).await
    }
    async fn dequeue(&mut self, queue: &Key) -> Result<Option<i64>, ClientError> {
        let queue = queue.clone();
        self.ask(&Command::Dequeue { queue }).await
    }
}
