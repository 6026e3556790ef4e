//! The log workload on NATS, with one subject for each log, all in one stream. The offset of a message is its sequence number in
//! the stream. Each client remembers its own position and asks for the next message, so no JetStream consumers are needed.

use std::collections::{BTreeMap, BTreeSet};

use history::ops::Record;
use kit::{CORRUPT_VALUE, CallError, Key, Log, NO_CONNECTION};

use crate::{
    NatsClient,
    client::read,
    errors::{Ended, NOT_CONNECTED},
    jetstream::Store,
};

/// The maximum number of messages that one poll returns.
const MOST: usize = 100;

/// The position up to which a client has read.
#[derive(Debug, Default)]
pub(crate) struct Position {
    /// The logs that the client reads.
    assigned: Vec<Key>,
    /// For each log, the first offset that the client has not read yet.
    next: BTreeMap<Key, i64>,
    /// The offsets of the corrupt messages that the client has already reported.
    corrupt: BTreeSet<i64>,
}

impl Log for NatsClient {
    async fn create(&mut self) -> Result<(), CallError> {
        self.make_stream().await
    }

    async fn send(&mut self, log: &Key, message: i64) -> Result<Option<i64>, CallError> {
        let subject = self.stream.subject(log);
        let sent = self
            .publish(subject, Store::Once, message.to_string())
            .await;
        sent.map(Some).map_err(Ended::of_change)
    }

    async fn assign(&mut self, logs: &[Key], from_start: bool) -> Result<(), CallError> {
        if from_start {
            self.position.next.retain(|log, _| !logs.contains(log));
        }
        self.position.assigned = logs.to_vec();
        Ok(())
    }

    async fn poll(&mut self) -> Result<Vec<(Key, Vec<Record>)>, CallError> {
        let mut all: Vec<(Key, Vec<Record>)> = Vec::new();
        let mut room = MOST;
        for log in self.position.assigned.clone() {
            let mut records = Vec::new();
            while room > 0 {
                match self.following(&log).await {
                    Ok(None) => break,
                    Ok(Some(record)) => records.push(record),
                    Err(error) if error.class == CORRUPT_VALUE => {
                        // This poll returns no messages, so the next poll must read them again. It skips the corrupt one.
                        all.push((log, records));
                        for (log, records) in all {
                            if let Some(first) = records.first().and_then(|record| record.offset) {
                                self.position.next.insert(log, first);
                            }
                        }
                        return Err(error);
                    }
                    // Return the messages read so far. The position has moved past them, so no later poll would return them.
                    Err(_) if room < MOST => break,
                    Err(error) => return Err(error),
                }
                room -= 1;
            }
            all.push((log, records));
        }
        Ok(all)
    }
}

impl NatsClient {
    /// Returns the next message of a log, and moves the client's position past it.
    async fn following(&mut self, log: &Key) -> Result<Option<Record>, CallError> {
        let (stream, subject) = (self.stream.name.clone(), self.stream.subject(log));
        loop {
            let from = self.position.next.get(log).copied().unwrap_or(1);
            let link = self.link().await.map_err(keeping)?;
            let next = read(link.next(&stream, &subject, from)).await;
            let Some(message) = next.map_err(keeping)? else {
                return Ok(None);
            };
            self.position.next.insert(log.clone(), message.sequence + 1);
            self.revision = Some(message.sequence);
            match message.value(&subject) {
                Ok(value) => {
                    return Ok(Some(Record {
                        offset: Some(message.sequence),
                        value,
                    }));
                }
                Err(error) if self.position.corrupt.insert(message.sequence) => return Err(error),
                Err(_) => {}
            }
        }
    }
}

/// Changes the error class `NO_CONNECTION` to `not-connected`. After `NO_CONNECTION`, schism would replace the client, and the
/// new client would not know how far the old one had read.
fn keeping(error: CallError) -> CallError {
    match error.class {
        NO_CONNECTION => CallError::unsent(NOT_CONNECTED.name, error.text),
        _ => error,
    }
}
