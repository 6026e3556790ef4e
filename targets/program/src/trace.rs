//! Records all messages between nodes in the file `messages.jsonl`, with one line for each message that arrived or was dropped.

use std::{
    fs::File,
    io::{self, BufWriter, Write},
    path::Path,
    time::{SystemTime, UNIX_EPOCH},
};

use serde::{Deserialize, Serialize};

use crate::message::Message;

/// The name of the file that lists the messages. This whole list is called the record.
pub(crate) const MESSAGES: &str = "messages.jsonl";

/// The fate of a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Fate {
    /// The receiver got the message.
    Arrived,
    /// A partition dropped the message.
    Cut,
    /// The network lost the message.
    Lost,
    /// The receiver was not running.
    Nobody,
}

/// One line of the record.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct Passed<M> {
    /// The time at which the message was sent, in nanoseconds since 1970.
    pub(crate) sent: i64,
    /// The time at which the message arrived or was dropped, in nanoseconds since 1970.
    pub(crate) ended: i64,
    pub(crate) fate: Fate,
    pub(crate) message: M,
}

/// The writer of the record.
#[derive(Debug)]
pub(crate) struct Trace(BufWriter<File>);

impl Trace {
    pub(crate) fn create(dir: &Path) -> io::Result<Self> {
        File::create(dir.join(MESSAGES)).map(|file| Self(BufWriter::new(file)))
    }

    /// Adds a message to the record. A full disk must not stop the network, so errors are ignored.
    pub(crate) fn add(&mut self, sent: i64, fate: Fate, message: &Message) {
        let Message { src, dest, body } = message;
        let passed = Passed {
            sent,
            ended: now(),
            fate,
            message: serde_json::json!({ "src": src, "dest": dest, "body": body }),
        };
        if let Ok(line) = serde_json::to_string(&passed) {
            let _ = writeln!(self.0, "{line}");
        }
    }

    pub(crate) fn flush(&mut self) {
        let _ = self.0.flush();
    }
}

/// Returns the time in nanoseconds since 1970.
pub(crate) fn now() -> i64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH);
    since.map_or(0, |since| {
        i64::try_from(since.as_nanos()).unwrap_or(i64::MAX)
    })
}
