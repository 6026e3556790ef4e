//! The counter workload on Redis. Each counter is stored as an integer under its own Redis key.

use kit::{CallError, Counter, Key};
use redis::Cmd;

use crate::{RedisClient, stored::optional};

impl Counter for RedisClient {
    async fn add(&mut self, counter: &Key, amount: i64) -> Result<Option<i64>, CallError> {
        let name = self.name("counter", counter);
        self.change(&name, &Cmd::incr(&name, amount))
            .await
            .map(Some)
    }

    async fn sum(&mut self, counter: &Key) -> Result<i64, CallError> {
        let name = self.name("counter", counter);
        let sum = optional(&name, self.read(&name, &Cmd::get(&name)).await?)?;
        Ok(sum.unwrap_or(0))
    }
}
