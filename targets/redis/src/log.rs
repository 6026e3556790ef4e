//! The log workload on Redis, with one stream for each log. A message's offset is computed from the ID of its stream entry.
//! Each client remembers its own position, so there are no consumer groups.

use std::collections::BTreeMap;

use history::ops::Record;
use kit::{CORRUPT_VALUE, CallError, Key, Log, NO_CONNECTION};
use redis::{Cmd, cmd};

use crate::{
    RedisClient,
    errors::{NOT_CONNECTED, strange},
    stored::Stored,
};

/// The maximum number of messages that one poll returns for a log.
const MOST: usize = 100;
/// The field of an entry that contains the message.
pub(crate) const FIELD: &str = "m";
/// The factor that converts the ID of an entry to an offset. An ID consists of a time in milliseconds and a number below this
/// factor. The offset is the time multiplied by the factor, plus the number.
const NUMBERS: i64 = 1_000_000;

/// The entries of a stream, each with its ID and its fields.
pub(crate) type Entries = Vec<(String, Vec<(Stored, Stored)>)>;

/// The position up to which a client has read.
#[derive(Debug, Default)]
pub(crate) struct Position {
    /// The logs that the client reads.
    assigned: Vec<Key>,
    /// For each log, the first offset that the client has not read yet.
    next: BTreeMap<Key, i64>,
}

/// Creates the command that appends a message to a stream.
fn add(stream: &str, message: i64) -> Cmd {
    let mut add = cmd("XADD");
    add.arg(stream).arg("*").arg(FIELD).arg(message);
    add
}

/// Returns the message in the fields of an entry.
pub(crate) fn message(
    stream: &str,
    id: &str,
    fields: &[(Stored, Stored)],
) -> Result<i64, CallError> {
    let entry = format!("entry {id} of {stream}");
    match fields {
        [(field, value)] if field.0 == FIELD.as_bytes() => value.number(&entry),
        _ => {
            let all = fields
                .iter()
                .flat_map(|(field, value)| [&field.0[..], &value.0[..]]);
            Err(Stored(all.collect::<Vec<_>>().join(&b' ')).corrupt(&entry))
        }
    }
}

/// Returns the offset for an ID of the form `MILLISECONDS-NUMBER`. Offsets have the same order as IDs.
fn offset(id: &str) -> Result<i64, CallError> {
    let parts = id.split_once('-');
    let parts =
        parts.and_then(|(time, n)| Some((time.parse::<i64>().ok()?, n.parse::<i64>().ok()?)));
    let parts = parts.filter(|(_, number)| (0..NUMBERS).contains(number));
    let offset = parts.and_then(|(time, number)| time.checked_mul(NUMBERS)?.checked_add(number));
    offset.ok_or_else(|| strange(format!("{id:?} is not an id")))
}

/// Returns the ID for an offset.
fn id(offset: i64) -> String {
    format!("{}-{}", offset / NUMBERS, offset % NUMBERS)
}

/// Changes the class of a connection error, so that schism keeps the client instead of replacing it. A new client would not know
/// how far the old client had read.
fn keeping(error: CallError) -> CallError {
    match error.class {
        NO_CONNECTION => CallError::unsent(NOT_CONNECTED.name, error.text),
        _ => error,
    }
}

impl Log for RedisClient {
    async fn send(&mut self, log: &Key, message: i64) -> Result<Option<i64>, CallError> {
        let name = self.name("log", log);
        let sent: String = self
            .change(&name, &add(&name, message))
            .await
            .map_err(keeping)?;
        offset(&sent).map(Some)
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
        for log in self.position.assigned.clone() {
            match self.following(&log).await {
                Ok(records) => all.push((log, records)),
                Err(error) if error.class == CORRUPT_VALUE => {
                    // This poll returns no messages, so the next poll must read them again.
                    for (log, records) in all {
                        if let Some(first) = records.first().and_then(|record| record.offset) {
                            self.position.next.insert(log, first);
                        }
                    }
                    return Err(error);
                }
                // Return the messages that were already read. The position has moved past them, so they would otherwise be lost.
                Err(_) if !all.is_empty() => break,
                Err(error) => return Err(keeping(error)),
            }
        }
        Ok(all)
    }
}

impl RedisClient {
    /// Returns the next messages of a log, and moves the client's position past them. A corrupt entry ends the messages. If
    /// it comes first, it is reported and skipped.
    async fn following(&mut self, log: &Key) -> Result<Vec<Record>, CallError> {
        let name = self.name("log", log);
        let from = self.position.next.get(log).copied().unwrap_or(0);
        let mut range = cmd("XRANGE");
        range.arg(&name).arg(id(from)).arg("+");
        range.arg("COUNT").arg(MOST);
        let entries: Entries = self.read(&name, &range).await?;
        let (mut records, mut next) = (Vec::new(), from);
        for (id, fields) in &entries {
            let offset = offset(id)?;
            match message(&name, id, fields) {
                Ok(value) => records.push(Record {
                    offset: Some(offset),
                    value,
                }),
                Err(_) if !records.is_empty() => break,
                Err(error) => {
                    self.position.next.insert(log.clone(), offset + 1);
                    return Err(error);
                }
            }
            next = offset + 1;
        }
        self.position.next.insert(log.clone(), next);
        Ok(records)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn offsets_stand_for_ids_and_are_in_their_order() {
        let ids = [
            "0-1",
            "1796000000000-0",
            "1796000000000-7",
            "1796000000001-0",
        ];
        let offsets = ids.map(|id| offset(id).expect("an id"));
        assert!(offsets.is_sorted());
        assert_eq!(offsets[2], 1_796_000_000_000_000_007);
        assert_eq!(offsets.map(id), ids);
        let error = offset("7").expect_err("not an id");
        assert_eq!(error.certainty, kit::Certainty::MayHaveHappened);
    }

    #[test]
    fn an_entry_is_corrupt_unless_it_has_exactly_one_message() {
        let read = |field: &str, value: &str| {
            message("s", "1-0", &[(Stored(field.into()), Stored(value.into()))])
        };
        assert_eq!(read("m", "7"), Ok(7));
        let corrupt = |text| Err(CallError::corrupt(format!("entry 1-0 of s holds {text:?}")));
        assert_eq!(read("m", "4x2"), corrupt("4x2"));
        assert_eq!(read("x", "7"), corrupt("x 7"));
    }
}
