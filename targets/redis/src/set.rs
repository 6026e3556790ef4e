//! The set workload on Redis. Each set of the workload is stored as a native Redis set.

use kit::{CallError, Key, Set};
use redis::Cmd;

use crate::{RedisClient, stored::numbers};

impl Set for RedisClient {
    async fn add(&mut self, set: &Key, element: i64) -> Result<(), CallError> {
        let name = self.name("set", set);
        self.change(&name, &Cmd::sadd(&name, element)).await
    }

    async fn elements(&mut self, set: &Key) -> Result<Vec<i64>, CallError> {
        let name = self.name("set", set);
        numbers(&name, self.read(&name, &Cmd::smembers(&name)).await?)
    }
}
