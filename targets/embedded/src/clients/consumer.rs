//! The embedded store's client for message logs: it sends messages to logs and polls them.

use std::collections::BTreeMap;

use history::ops::{LogSeen, LogStep, Record};
use kit::{Certainty, Key, Log, Session};

use crate::{
    Client, ClientError,
    state::{self, Command, Did},
};

/// A client that remembers its position in each log.
#[derive(Debug)]
pub(crate) struct Consumer {
    client: Client,
    /// The logs that the client reads.
    assigned: Vec<Key>,
    /// The offset of the next message to read, for each log that the client has polled.
    next: BTreeMap<Key, usize>,
}

impl From<Client> for Consumer {
    fn from(client: Client) -> Self {
        Self {
            client,
            assigned: Vec::new(),
            next: BTreeMap::new(),
        }
    }
}

impl Consumer {
    /// Runs steps in one transaction, and advances the client's positions past the polled messages.
    async fn run(&mut self, steps: &[LogStep]) -> Result<Vec<LogSeen>, ClientError> {
        let place = |log: &Key| (log.clone(), self.next.get(log).copied().unwrap_or(0));
        let from = self.assigned.iter().map(place).collect();
        let steps = steps.iter().map(|step| match step {
            LogStep::Send { key, value } => state::LogStep::Send {
                log: key.clone(),
                message: *value,
            },
            LogStep::Poll => state::LogStep::Poll,
        });
        let steps = steps.collect();
        let did: Vec<Did> = self.client.ask(&Command::Stream { steps, from }).await?;
        let seen = did.into_iter().map(|did| match did {
            Did::Sent(offset) => LogSeen::Sent(Some(offset as i64)),
            Did::Polled(logs) => {
                let polled = logs.into_iter().map(|(log, first, messages)| {
                    self.next.insert(log.clone(), first + messages.len());
                    let records = (first as i64..).zip(messages);
                    let records = records.map(|(offset, value)| Record {
                        offset: Some(offset),
                        value,
                    });
                    (log, records.collect())
                });
                LogSeen::Polled(polled.collect())
            }
        });
        Ok(seen.collect())
    }
}

impl Session for Consumer {
    type Error = ClientError;
    /// Returns whether the call may have happened, and the class of the error. Other clients report a missing connection as
    /// [`kit::NO_CONNECTION`], and the runner then replaces the client. But a new consumer would not know the positions in the
    /// logs. This client therefore reports the class `not-sent` and stays in use. It recovers by itself, because it opens a new
    /// connection for each call.
    fn classify(error: &ClientError) -> (Certainty, &'static str) {
        match error {
            ClientError::NotSent(_) => (Certainty::DidNotHappen, "not-sent"),
            other => super::classify(other),
        }
    }
}

impl Log for Consumer {
    /// The store has no consumer groups, so logs cannot be distributed among consumers.
    const LACKS: &'static [&'static str] = &["subscribe"];

    async fn send(&mut self, log: &Key, message: i64) -> Result<Option<i64>, ClientError> {
        let send = LogStep::Send {
            key: log.clone(),
            value: message,
        };
        Ok(match self.run(&[send]).await?.first() {
            Some(LogSeen::Sent(offset)) => *offset,
            _ => None,
        })
    }
    async fn assign(&mut self, logs: &[Key], from_start: bool) -> Result<(), ClientError> {
        if from_start {
            self.next.retain(|log, _| !logs.contains(log));
        }
        self.assigned = logs.to_vec();
        Ok(())
    }
    async fn poll(&mut self) -> Result<Vec<(Key, Vec<Record>)>, ClientError> {
        Ok(match self.run(&[LogStep::Poll]).await?.pop() {
            Some(LogSeen::Polled(records)) => records,
            _ => Vec::new(),
        })
    }
    async fn txn(&mut self, steps: &[LogStep]) -> Result<Vec<LogSeen>, ClientError> {
        self.run(steps).await
    }
}
