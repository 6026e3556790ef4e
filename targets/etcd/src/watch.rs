//! The watch workload on etcd. Each key is a log, and each change of the key is a message in this log. The offset of the message
//! is the revision that made the change.
//!
//! A client watches all its keys with a single request, whose answer is a stream. If the connection is lost, the client sends a
//! new request. For each key, this request begins at the first revision that the client has not seen. Until the etcd member
//! answers, the client sees no new changes; etcd's own client libraries behave the same way.
//!
//! The client returns changes exactly as etcd sends them, so the checker can find a change that arrives twice or too late.

use std::{collections::BTreeMap, time::Duration};

use history::ops::Record;
use kit::{Key, Log};
use serde_json::{Value, json};
use tokio::time::{Instant, sleep, timeout, timeout_at};

use crate::{
    client::EtcdClient,
    errors::{EtcdError, GatewayError},
    gateway::Messages,
    requests::{encoded, entry, is_true, number, revision},
};

/// The longest time that a poll waits for the first change. If a watch begins at an old revision, its first change can be slow to
/// arrive, because etcd serves such watches only ten times a second.
const PATIENCE: Duration = Duration::from_millis(250);

/// The time within which etcd must begin to answer a watch request.
const OPENING: Duration = Duration::from_secs(1);

/// The time without messages after which the client sends a new request. A connection may be lost without either side knowing.
const SILENCE: Duration = Duration::from_secs(2);

/// The state of a client's watches.
#[derive(Debug, Default)]
pub(crate) struct Watcher {
    /// The keys that are watched, in the order of the request.
    logs: Vec<Key>,
    /// For each key that the client ever watched, the first revision that it has not seen yet.
    next: BTreeMap<Key, i64>,
    /// The stream of answers, with the time of its last message; `None` if the connection was lost.
    answer: Option<(Messages, Instant)>,
    /// A deferred error. If a poll receives changes and then an error, it returns the changes, and the next poll returns the error.
    trouble: Option<EtcdError>,
}

/// The changes of each key.
type Changes = BTreeMap<Key, Vec<Record>>;

impl Log for EtcdClient {
    async fn send(&mut self, log: &Key, message: i64) -> Result<Option<i64>, EtcdError> {
        let path = self.path(log);
        self.put(&path, &message.to_string()).await?;
        Ok(self.revision)
    }

    async fn assign(&mut self, logs: &[Key], from_start: bool) -> Result<(), EtcdError> {
        let watcher = &mut self.watcher;
        watcher.answer = None;
        watcher.trouble = None;
        watcher.logs = logs.to_vec();
        if from_start {
            watcher.next.retain(|log, _| !logs.contains(log));
        }
        Ok(())
    }

    async fn poll(&mut self) -> Result<Vec<(Key, Vec<Record>)>, EtcdError> {
        if let Some(trouble) = self.watcher.trouble.take() {
            return Err(trouble);
        }
        let mut changes = Changes::new();
        if self.watcher.logs.is_empty() {
            return Ok(Vec::new());
        }
        if self.listens().await? {
            self.receive(&mut changes).await?;
        }
        let heard = self.watcher.answer.as_ref().map(|(_, heard)| heard);
        if changes.is_empty() && heard.is_some_and(|heard| heard.elapsed() >= SILENCE) {
            self.watcher.answer = None;
            if self.listens().await? {
                self.receive(&mut changes).await?;
            }
        }
        Ok(changes.into_iter().collect())
    }
}

impl EtcdClient {
    /// Receives the changes that arrive within [`PATIENCE`].
    async fn receive(&mut self, changes: &mut Changes) -> Result<(), EtcdError> {
        let end = Instant::now() + PATIENCE;
        while let Some((answer, heard)) = &mut self.watcher.answer
            && Instant::now() < end
        {
            // If there are changes already, take any further messages that have arrived, but do not wait for more.
            let until = match changes.is_empty() {
                true => end,
                false => Instant::now(),
            };
            let told = match timeout_at(until, answer.next()).await {
                Err(_) => break,
                Ok(Err(GatewayError::Lost(_))) => {
                    self.watcher.answer = None;
                    break;
                }
                Ok(Err(error)) => Err(error.into()),
                Ok(Ok(message)) => {
                    *heard = Instant::now();
                    self.told(&message, changes)
                }
            };
            if let Err(trouble) = told {
                self.watcher.answer = None;
                if changes.is_empty() {
                    return Err(trouble);
                }
                self.watcher.trouble = Some(trouble);
            }
        }
        Ok(())
    }

    /// Starts the watches if they are not running. Returns whether they run now.
    async fn listens(&mut self) -> Result<bool, GatewayError> {
        if self.watcher.answer.is_some() {
            return Ok(true);
        }
        let logs = self.watcher.logs.iter().zip(1..);
        let asked = logs.map(|(log, id): (_, i64)| {
            let next = self.watcher.next.get(log).copied().unwrap_or(1);
            json!({ "create_request": {
                "key": encoded(&self.path(log)),
                "start_revision": next.to_string(),
                "watch_id": id.to_string(),
            }})
        });
        let asked: Vec<Value> = asked.collect();
        match timeout(OPENING, self.gateway.open("watch", &asked)).await {
            Ok(Ok(answer)) => {
                self.watcher.answer = Some((answer, Instant::now()));
                Ok(true)
            }
            Err(_) | Ok(Err(GatewayError::Connect(_) | GatewayError::Lost(_))) => {
                // A member that is down refuses connections immediately. The pause limits the number of attempts.
                sleep(PATIENCE).await;
                Ok(false)
            }
            Ok(Err(error)) => Err(error),
        }
    }

    /// Adds the changes in a message to `changes`.
    fn told(&mut self, message: &Value, changes: &mut Changes) -> Result<(), EtcdError> {
        let strange = || GatewayError::strange(message);
        let Some(result) = message.get("result") else {
            let error = message.get("error").ok_or_else(strange)?;
            let code = error.get("grpc_code").and_then(Value::as_i64);
            let words = error.get("message").and_then(Value::as_str);
            self.watcher.answer = None;
            return match (code, words) {
                // The code 14 means "unavailable": the member is shutting down.
                (Some(14), _) => Ok(()),
                (Some(code), Some(words)) => Err(EtcdError::Request(GatewayError::Refused {
                    code,
                    message: words.to_owned(),
                })),
                _ => Err(strange().into()),
            };
        };
        self.revision = revision(message);
        let id = usize::try_from(number(result, "watch_id")).ok();
        let log = id.and_then(|id| self.watcher.logs.get(id.checked_sub(1)?));
        let log = log.ok_or_else(strange)?.clone();
        let forgotten = number(result, "compact_revision");
        if forgotten > 0 {
            self.watcher.next.insert(log, forgotten);
            return Err(EtcdError::Compacted(forgotten));
        }
        if is_true(result, "canceled") {
            return Err(strange().into());
        }
        let events = result.get("events").and_then(Value::as_array);
        for event in events.into_iter().flatten() {
            let change = entry(event.get("kv").ok_or_else(strange)?)?;
            let value = change.value.parse();
            let record = Record {
                offset: Some(change.changed),
                value: value.map_err(|_| strange())?,
            };
            changes.entry(log.clone()).or_default().push(record);
            let next = self.watcher.next.entry(log.clone()).or_default();
            *next = (*next).max(change.changed + 1);
        }
        Ok(())
    }
}
