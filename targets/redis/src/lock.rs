//! The lock workload on Redis. A lock is a key with a random value, and it expires after [`LEASE`]. The client that creates the
//! key has the lock. This client gets the next number of a counter as its fencing token. Only the client that knows the value
//! can release the lock. Source: "Distributed Locks with Redis", in the documentation of Redis.
//!
//! Each lock protects a resource: a list to which each write appends the writer's token. The resource knows nothing about locks,
//! so a client may continue to write after its lock has passed to another client. Only fencing can prevent this: a fenced write
//! is refused if the list already contains a larger token.

use std::time::Duration;

use kit::{CallError, Key, Lock};
use redis::{Cmd, cmd};

use crate::{RedisClient, stored::numbers};

/// The lifetime of a lock.
pub(crate) const LEASE: Duration = Duration::from_secs(2);

/// The last part of the name of the key that holds a lock.
pub(crate) const OWNER: &str = "owner";

/// Acquires a lock if it is free, and increases the token counter. Both must happen in one step. Otherwise a client could pause
/// after acquiring the lock, lose it to another client, and then get a larger token than the new owner.
const TAKE: &str = "if not redis.call('SET', KEYS[1], ARGV[1], 'NX', 'PX', ARGV[2]) then return 0 end \
    return redis.call('INCR', KEYS[2])";

/// Removes the key of a lock if the key still holds the caller's random value, `ARGV[1]`.
const GIVE_BACK: &str =
    "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end return 0";

/// Appends the token `ARGV[1]` to a list. If `ARGV[2]` is 1, the script refuses the token when the list has a larger one.
const WRITE: &str = "if ARGV[2] == '1' then for _, other in ipairs(redis.call('LRANGE', KEYS[1], 0, -1)) do \
    if not tonumber(other) then return {err = 'GARBAGE ' .. other} end \
    if tonumber(other) > tonumber(ARGV[1]) then return 0 end end end redis.call('RPUSH', KEYS[1], ARGV[1]) return 1";

/// The names of the keys that belong to a lock. The part in braces keeps all of them on one server of a Redis Cluster.
pub(crate) struct Names {
    pub(crate) owner: String,
    pub(crate) counter: String,
    resource: String,
}

impl RedisClient {
    /// Returns the names of the keys that belong to a lock.
    pub(crate) fn lock_names(&self, lock: &Key) -> Names {
        Names::new(&self.space, lock)
    }
}

impl Names {
    pub(crate) fn new(space: &str, lock: &Key) -> Self {
        let name = |what| format!("{space}:lock:{{{lock}}}:{what}");
        Self {
            owner: name(OWNER),
            counter: name("counter"),
            resource: name("resource"),
        }
    }

    /// Creates the command that acquires the lock with this value. The answer is the token, or 0 if another client has the lock.
    pub(crate) fn take(&self, value: &str) -> Cmd {
        let mut take = cmd("EVAL");
        take.arg(TAKE).arg(2).arg(&self.owner).arg(&self.counter);
        take.arg(value).arg(LEASE.as_millis() as u64);
        take
    }

    /// Creates the command that releases the lock if it still has this value. The answer is 1 if the lock was released, and 0 if
    /// not.
    pub(crate) fn give_back(&self, value: &str) -> Cmd {
        let mut give = cmd("EVAL");
        give.arg(GIVE_BACK).arg(1).arg(&self.owner).arg(value);
        give
    }
}

/// Returns a random value that no other client has.
pub(crate) fn value() -> String {
    format!("{:032x}", rand::random::<u128>())
}

impl Lock for RedisClient {
    async fn acquire(&mut self, lock: &Key) -> Result<Option<i64>, CallError> {
        let (names, value) = (self.lock_names(lock), value());
        let token: i64 = self.change(&names.counter, &names.take(&value)).await?;
        if token == 0 {
            return Ok(None);
        }
        self.locks.insert(lock.clone(), value);
        Ok(Some(token))
    }

    async fn release(&mut self, lock: &Key) -> Result<bool, CallError> {
        let Some(value) = self.locks.remove(lock) else {
            return Ok(false);
        };
        let names = self.lock_names(lock);
        self.change(&names.owner, &names.give_back(&value)).await
    }

    async fn write(&mut self, lock: &Key, token: i64, fenced: bool) -> Result<bool, CallError> {
        let resource = self.lock_names(lock).resource;
        let mut write = cmd("EVAL");
        write.arg(WRITE).arg(1).arg(&resource);
        write.arg(token).arg(u8::from(fenced));
        self.change(&resource, &write).await
    }

    async fn tokens(&mut self, lock: &Key) -> Result<Vec<i64>, CallError> {
        let resource = self.lock_names(lock).resource;
        let tokens = self.read(&resource, &Cmd::lrange(&resource, 0, -1)).await?;
        numbers(&resource, tokens)
    }
}
