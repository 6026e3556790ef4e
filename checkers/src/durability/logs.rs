//! What is owed to consumers that read all logs from their start: every acknowledged message, unless it was compacted.
//!
//! A message is lost if no final poll returns it, and such a consumer has gone past it or has waited for the recovery time. After a call
//! that did not succeed, a consumer may have lost its position, and counts only if it starts over again.

use std::collections::BTreeMap;

use history::{
    History, Index, Key, Nanos, Outcome, Process, Span,
    ops::{Log, LogCall, LogReturn, LogSeen, LogStep},
};

use super::{Audit, Ending, LOST, Lack, Ledger, Loss, position};
use crate::log::notices::Notice;

/// The largest number of lost messages that are reported although their calls were not kept.
const MOST: usize = 1000;

/// A set of messages. It needs a few bits for each if they count up.
#[derive(Debug, Default)]
pub struct Messages(BTreeMap<i64, u64>);

impl Messages {
    /// Adds a message.
    pub fn insert(&mut self, message: i64) {
        *self.0.entry(message >> 6).or_default() |= 1 << (message & 63);
    }

    /// Removes a message.
    pub fn remove(&mut self, message: i64) {
        let Some(bits) = self.0.get_mut(&(message >> 6)) else {
            return;
        };
        *bits &= !(1 << (message & 63));
        if *bits == 0 {
            self.0.remove(&(message >> 6));
        }
    }

    /// Returns whether there are none.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    fn contains(&self, message: i64) -> bool {
        self.0
            .get(&(message >> 6))
            .is_some_and(|bits| bits >> (message & 63) & 1 == 1)
    }

    fn iter(&self) -> impl Iterator<Item = i64> {
        let blocks = self
            .0
            .keys()
            .flat_map(|block| (0..64).map(move |bit| block << 6 | bit));
        blocks.filter(|message| self.contains(*message))
    }
}

#[derive(Default)]
pub(super) struct Logs {
    sends: u64,
    /// For each log, the acknowledged messages that no final poll has returned, and the highest offset of an acknowledged message.
    owed: BTreeMap<Key, (Messages, Option<i64>)>,
    /// The offset up to which each log is compacted.
    compacted: BTreeMap<String, i64>,
    readers: BTreeMap<Process, Reader>,
}

/// A consumer that has started over.
struct Reader {
    reached: BTreeMap<Key, i64>,
    /// The time since which it has received nothing.
    since: Nanos,
    last_poll: Option<Index>,
}

/// Returns the log, the message and the offset of each acknowledged send of a call.
fn sends(call: &Span<Log>) -> impl Iterator<Item = (&Key, i64, Option<i64>)> {
    let steps = match (&call.call, &call.outcome) {
        (LogCall::Do(asked), Outcome::Ok(LogReturn::Did { steps, .. })) => {
            Some(asked.iter().zip(steps))
        }
        _ => None,
    };
    steps.into_iter().flatten().filter_map(|step| match step {
        (LogStep::Send { key, value }, LogSeen::Sent(offset)) => Some((key, *value, *offset)),
        _ => None,
    })
}

impl Logs {
    fn polled(&mut self, call: &Span<Log>, steps: &[LogSeen]) {
        let mut reader = self.readers.get_mut(&call.process);
        if let Some(reader) = &mut reader {
            reader.last_poll = Some(call.invoked);
        }
        let [LogSeen::Polled(logs)] = steps else {
            return;
        };
        for entry @ (log, records) in logs {
            if let Some(Notice::Compacted(log, offset)) = Notice::of(entry) {
                let known = self.compacted.entry(log.to_owned()).or_insert(offset);
                *known = offset.max(*known);
            }
            let (Some((owed, _)), Some(last)) = (self.owed.get_mut(log), records.last()) else {
                continue;
            };
            records.iter().for_each(|record| owed.remove(record.value));
            if let Some(reader) = &mut reader {
                reader.since = call.end.unwrap_or(call.start);
                reader
                    .reached
                    .extend(last.offset.map(|offset| (log.clone(), offset)));
            }
        }
    }
}

impl Ledger<Log> for Logs {
    fn record(&mut self, call: &Span<Log>, is_final: bool) {
        match (&call.call, &call.outcome) {
            _ if !is_final => {
                for (log, message, offset) in sends(call) {
                    let (owed, head) = self.owed.entry(log.clone()).or_default();
                    owed.insert(message);
                    (*head, self.sends) = (offset.max(*head), self.sends + 1);
                }
            }
            (
                LogCall::Assign {
                    from_start: true, ..
                },
                Outcome::Ok(_),
            ) => {
                let reader = Reader {
                    reached: BTreeMap::new(),
                    since: call.end.unwrap_or(call.start),
                    last_poll: None,
                };
                self.readers.insert(call.process, reader);
            }
            (_, Outcome::Ok(LogReturn::Did { steps, .. })) => self.polled(call, steps),
            _ => _ = self.readers.remove(&call.process),
        }
    }

    fn audit(&self, history: &History<Log>, ending: &Ending<'_>) -> Audit {
        let spans = history.spans();
        let mut missing = BTreeMap::new();
        for (log, (owed, head)) in &self.owed {
            missing.extend(
                owed.iter()
                    .take(MOST)
                    .map(|message| ((log, message), (None, *head))),
            );
        }
        for call in spans {
            let owed = sends(call).filter(|(log, message, _)| {
                self.owed
                    .get(*log)
                    .is_some_and(|(owed, _)| owed.contains(*message))
            });
            missing.extend(
                owed.map(|(log, message, offset)| ((log, message), (Some(call.invoked), offset))),
            );
        }
        let readers = self
            .readers
            .values()
            .filter_map(|reader| Some((reader, position(history, reader.last_poll?)?)));
        let readers =
            Vec::from_iter(readers.filter(|(_, at)| !ending.excuses(history, &spans[*at])));
        let mut audit = Audit {
            writes: self.sends,
            ..Audit::default()
        };
        for ((log, message), (write, offset)) in missing {
            if self
                .compacted
                .get(&log.to_string())
                .is_some_and(|upto| offset <= Some(*upto))
            {
                continue;
            }
            let proofs = readers.iter().map(|(reader, at)| {
                let is_past = offset.is_some() && reader.reached.get(log).copied() >= offset;
                (
                    is_past,
                    spans[*at].start.max(reader.since).since(reader.since),
                    *at,
                )
            });
            let Some((is_certain, lasted, read)) = proofs.max() else {
                audit.unread = Some(format!("all of log {log}"));
                break;
            };
            let words =
                format!("had read log {log} from its start without getting message {message}");
            audit.losses.push(Loss {
                lack: Lack {
                    code: LOST,
                    key: Some(log.clone()),
                    write,
                    words,
                },
                read,
                lasted,
                is_certain,
            });
        }
        audit
    }
}
