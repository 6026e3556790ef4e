//! The register workload on Redis, with one string for each register.

use kit::{CallError, Key, Registers};
use redis::{Cmd, cmd};

use crate::{RedisClient, stored::optional};

/// A Lua script for compare-and-set. It writes the new value only if the key holds the expected value.
const SWAP: &str = "local held = redis.call('GET', KEYS[1]) \
    if held and not tonumber(held) then return {err = 'GARBAGE ' .. held} end \
    if held == ARGV[1] then redis.call('SET', KEYS[1], ARGV[2]) return 1 end return 0";

impl Registers for RedisClient {
    async fn read(&mut self, key: &Key) -> Result<Option<i64>, CallError> {
        let name = self.name("register", key);
        optional(
            &name,
            RedisClient::read(self, &name, &Cmd::get(&name)).await?,
        )
    }

    async fn write(&mut self, key: &Key, value: i64) -> Result<(), CallError> {
        let name = self.name("register", key);
        self.change(&name, &Cmd::set(&name, value)).await
    }

    async fn cas(&mut self, key: &Key, from: i64, to: i64) -> Result<Option<bool>, CallError> {
        let name = self.name("register", key);
        let mut swap = cmd("EVAL");
        swap.arg(SWAP).arg(1).arg(&name).arg(from).arg(to);
        self.change(&name, &swap).await.map(Some)
    }
}
