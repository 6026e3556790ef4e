//! The counter workload on MongoDB, with one document for each counter.

use kit::{CallError, Counter, Key};

use crate::{MongodbClient, values::number};

pub(crate) const COUNTERS: &str = "counters";

impl Counter for MongodbClient {
    async fn create(&mut self) -> Result<(), CallError> {
        self.make_readable(COUNTERS).await
    }

    async fn add(&mut self, counter: &Key, amount: i64) -> Result<Option<i64>, CallError> {
        self.count(COUNTERS, counter, amount).await.map(Some)
    }

    async fn sum(&mut self, counter: &Key) -> Result<i64, CallError> {
        let found = self.find(COUNTERS, counter).await?;
        found.as_ref().map_or(Ok(0), number)
    }
}
