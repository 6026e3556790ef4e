//! The bank workload on Redis. All accounts are fields of a single Redis hash. Each transfer is a Lua script, which Redis runs
//! atomically.

use std::collections::BTreeMap;

use kit::{Bank, CallError, Key};
use redis::{Cmd, cmd, pipe};

use crate::{RedisClient, stored::Stored};

/// The script that moves the amount `ARGV[3]` from the account `ARGV[1]` to the account `ARGV[2]`. If the first account has too
/// little money, the script changes nothing and returns 0.
const TRANSFER: &str = "local held = redis.call('HGET', KEYS[1], ARGV[1]) \
    if not held or redis.call('HEXISTS', KEYS[1], ARGV[2]) == 0 then return {err = 'ERR the account does not exist'} end \
    if not tonumber(held) then return {err = 'GARBAGE ' .. held} end \
    if tonumber(held) < tonumber(ARGV[3]) then return 0 end \
    redis.call('HINCRBY', KEYS[1], ARGV[1], -ARGV[3]) redis.call('HINCRBY', KEYS[1], ARGV[2], ARGV[3]) return 1";

impl Bank for RedisClient {
    async fn open(&mut self, accounts: u32, balance: i64) -> Result<(), CallError> {
        let name = self.name("bank", &Key::Int(0));
        let mut all = pipe();
        all.atomic();
        for account in 0..accounts {
            // HSETNX does not change the balance of an account that exists already.
            all.hset_nx(&name, account, balance);
        }
        self.together(&name, &all).await
    }

    async fn balances(&mut self) -> Result<BTreeMap<Key, i64>, CallError> {
        let name = self.name("bank", &Key::Int(0));
        let all: BTreeMap<Stored, Stored> = self.read(&name, &Cmd::hgetall(&name)).await?;
        let account =
            |(id, n): (Stored, Stored)| Ok((Key::Int(id.number(&name)?), n.number(&name)?));
        all.into_iter().map(account).collect()
    }

    async fn transfer(&mut self, from: &Key, to: &Key, amount: i64) -> Result<bool, CallError> {
        let name = self.name("bank", &Key::Int(0));
        let mut transfer = cmd("EVAL");
        transfer.arg(TRANSFER).arg(1).arg(&name);
        transfer
            .arg(from.to_string())
            .arg(to.to_string())
            .arg(amount);
        self.change(&name, &transfer).await
    }
}
