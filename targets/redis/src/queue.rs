//! The queue workload on Redis. A queue is a list, or a stream with a consumer group.
//!
//! If a client dies after it took a message from a list, the message is lost. A stream keeps each message until a client
//! acknowledges it, and redelivers the message to another client if necessary.

use std::time::{Duration, Instant};

use kit::{CallError, Key, Queue};
use redis::{Cmd, cmd};

use crate::{
    RedisClient,
    errors::{GROUP_EXISTS, IN_FLIGHT, NO_GROUP, strange},
    log::{Entries, FIELD, message},
    stored::optional,
};

/// The consumer group to which all clients belong.
const GROUP: &str = "schism";
/// The consumer name that all clients share. Clients need no names of their own, because messages without an acknowledgement are
/// found by their age.
const CONSUMER: &str = "client";
/// The time after which a message without an acknowledgement is given to another client.
const ACKNOWLEDGED: Duration = Duration::from_secs(1);
/// The longest time that a dequeue waits while other clients hold messages that they have not acknowledged yet.
const PATIENCE: Duration = Duration::from_secs(2);
const PAUSE: Duration = Duration::from_millis(50);

impl Queue for RedisClient {
    async fn enqueue(&mut self, queue: &Key, message: i64) -> Result<(), CallError> {
        let name = self.name("queue", queue);
        match self.options.streams {
            false => self.change(&name, &Cmd::lpush(&name, message)).await,
            true => self.put(&name, message).await,
        }
    }

    async fn dequeue(&mut self, queue: &Key) -> Result<Option<i64>, CallError> {
        let name = self.name("queue", queue);
        match self.options.streams {
            false => optional(&name, self.change(&name, &Cmd::rpop(&name, None)).await?),
            true => self.take(&name).await,
        }
    }
}

impl RedisClient {
    /// Adds a message to a stream. The consumer group is created only together with its stream, because a new group would hide that
    /// the server has lost the old one.
    async fn put(&mut self, stream: &str, message: i64) -> Result<(), CallError> {
        let mut add = cmd("XADD");
        add.arg(stream)
            .arg("NOMKSTREAM")
            .arg("*")
            .arg(FIELD)
            .arg(message);
        while self.change::<Option<String>>(stream, &add).await?.is_none() {
            let mut make = cmd("XGROUP");
            make.arg("CREATE").arg(stream).arg(GROUP);
            make.arg(0).arg("MKSTREAM");
            if let Err(error) = self.change::<String>(stream, &make).await
                && error.class != GROUP_EXISTS.name
            {
                return Err(error);
            }
        }
        Ok(())
    }

    /// Takes a message from a stream. Returns `None` only if every message has been acknowledged. An unacknowledged message
    /// still counts as queued: if the client that took it dies, the stream delivers the message again.
    async fn take(&mut self, stream: &str) -> Result<Option<i64>, CallError> {
        let began = Instant::now();
        while began.elapsed() < PATIENCE {
            let mut given = match self.fresh(stream).await {
                Err(error) if error.class == NO_GROUP.name => {
                    let exists: bool = self.read(stream, &Cmd::exists(stream)).await?;
                    return if exists { Err(error) } else { Ok(None) };
                }
                given => given?,
            };
            if given.is_empty() {
                given = self.left(stream).await?;
            }
            if let Some((id, fields)) = given.first() {
                let mut acknowledge = cmd("XACK");
                acknowledge.arg(stream).arg(GROUP).arg(id);
                // Ignore the result, because the client already has the message. At worst, the message is delivered again.
                let _: Result<i64, _> = self.change(stream, &acknowledge).await;
                return message(stream, id, fields).map(Some);
            }
            let mut pending = cmd("XPENDING");
            pending.arg(stream).arg(GROUP);
            let (waiting, ..): (u64, redis::Value, redis::Value, redis::Value) =
                self.read(stream, &pending).await?;
            if waiting == 0 {
                return Ok(None);
            }
            tokio::time::sleep(PAUSE).await;
        }
        let why = "the remaining messages were given to other clients, which have not acknowledged them yet";
        Err(CallError::unsent(IN_FLIGHT.name, why))
    }

    /// Asks for a message that no client has had yet.
    async fn fresh(&mut self, stream: &str) -> Result<Entries, CallError> {
        let mut ask = cmd("XREADGROUP");
        ask.arg("GROUP").arg(GROUP).arg(CONSUMER);
        ask.arg("COUNT").arg(1).arg("STREAMS").arg(stream).arg(">");
        // This command counts as a read, because it cannot remove a message: the message stays queued until it is acknowledged.
        let answer: Option<Vec<(String, Entries)>> = self.read(stream, &ask).await?;
        let streams = answer.unwrap_or_default();
        Ok(streams.into_iter().flat_map(|(_, given)| given).collect())
    }

    /// Asks for a message that another client got, but did not acknowledge in time.
    async fn left(&mut self, stream: &str) -> Result<Entries, CallError> {
        let mut ask = cmd("XAUTOCLAIM");
        ask.arg(stream).arg(GROUP).arg(CONSUMER);
        ask.arg(ACKNOWLEDGED.as_millis() as u64).arg("0-0");
        ask.arg("COUNT").arg(1);
        // The length of the answer varies: since Redis 7, it has an extra last element with the IDs of deleted entries.
        let answer: Vec<redis::Value> = self.read(stream, &ask).await?;
        let given = answer.get(1).cloned().unwrap_or(redis::Value::Nil);
        redis::from_redis_value(given).map_err(strange)
    }
}
