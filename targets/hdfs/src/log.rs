//! The log workload on HDFS, with a folder for each log, and a file for each message. The name of the file is the offset of the
//! message.

use std::time::{Duration, Instant};

use history::ops::Record;
use kit::{CallError, Key, Log};

use crate::{
    HdfsClient,
    client::{foreign, path},
    errors::before_change,
    web::Content,
};

/// The maximum number of messages that one poll returns from each log.
const MOST: i64 = 20;
/// The time limit for reading the messages of one log in one poll. Each message takes two requests. Without this limit, a
/// consumer that is far behind would time out on a slow cluster, and restart at the same offset again and again.
const READING: Duration = Duration::from_millis(200);

fn folder(log: &Key) -> String {
    path(format_args!("logs/{log}"))
}

impl Log for HdfsClient {
    async fn send(&mut self, log: &Key, message: i64) -> Result<Option<i64>, CallError> {
        let offset = self.append(&folder(log), message.to_string()).await;
        offset.map(Some)
    }

    async fn assign(&mut self, logs: &[Key], from_start: bool) -> Result<(), CallError> {
        if from_start {
            self.next.retain(|log, _| !logs.contains(log));
        }
        self.logs = logs.to_vec();
        Ok(())
    }

    async fn poll(&mut self) -> Result<Vec<(Key, Vec<Record>)>, CallError> {
        let mut read = Vec::new();
        for log in &self.logs {
            let first = self.next.get(log).copied().unwrap_or(0);
            let (records, next) = self.messages(log, first).await?;
            read.push((log.clone(), records, next));
        }
        // Advance the consumer's offsets only after all logs were read. If a read fails, the next poll begins at the same
        // offsets.
        let mut polled = Vec::new();
        for (log, records, next) in read {
            self.next.insert(log.clone(), next);
            if !records.is_empty() {
                polled.push((log, records));
            }
        }
        Ok(polled)
    }
}

impl HdfsClient {
    /// Returns a batch of a log's messages that starts at the offset `first`, and the offset at which the next batch starts.
    async fn messages(&self, log: &Key, first: i64) -> Result<(Vec<Record>, i64), CallError> {
        let folder = folder(log);
        let mut records = Vec::new();
        let began = Instant::now();
        for offset in first..first + MOST {
            if !records.is_empty() && began.elapsed() > READING {
                return Ok((records, offset));
            }
            let path = format!("{folder}/{offset}");
            let content = self.web.read(&path).await;
            match content.map_err(|e| before_change(&e))? {
                Content::Text(text) => records.push(Record {
                    offset: Some(offset),
                    value: text.parse().map_err(|_| foreign(&path, &text))?,
                }),
                // The content of this message is lost, but later messages may still be readable.
                Content::Lost => {}
                Content::Absent => return Ok((records, offset)),
            }
        }
        Ok((records, first + MOST))
    }
}
