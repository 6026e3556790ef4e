//! The counter workload on Cassandra. Each counter is stored in a column of Cassandra's `counter` type. Counter columns do not
//! support lightweight transactions.

use kit::{CallError, Counter, Key};
use scylla::value;

use crate::CassandraClient;

const COUNTERS: &str = "counters";

impl Counter for CassandraClient {
    async fn create(&mut self) -> Result<(), CallError> {
        self.make(COUNTERS, "value counter").await
    }

    async fn add(&mut self, counter: &Key, amount: i64) -> Result<Option<i64>, CallError> {
        let values = (value::Counter(amount), counter.to_string());
        let added = self.change_plainly(COUNTERS, "value = value + ?", values);
        added.await.map(|()| None)
    }

    async fn sum(&mut self, counter: &Key) -> Result<i64, CallError> {
        let sum = self.find_plainly::<value::Counter>(COUNTERS, "value", counter);
        Ok(sum.await?.map_or(0, |sum| sum.0))
    }
}
