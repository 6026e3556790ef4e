//! The file `network.json`: what the router has counted, and what clients and nodes have said about committed offsets. The list
//! of all messages may be too long to keep, so no number and no verdict depends on that list.

use std::{collections::BTreeMap, fs, io, path::Path};

use checkers::offsets::{Exchange, Offsets};
use history::Nanos;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::{clients::integer, message::Message};

/// The name of the file. A part of it would be useless, so it must be fetched whole.
pub const TALLY: &str = "network.json";

/// The contents of the file.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct Tally {
    /// The number of messages that were sent, including those from and to clients.
    pub(crate) all: u64,
    /// The number of messages that were sent among nodes and services.
    pub(crate) between_servers: u64,
    /// The number of lines that the list of all messages must have at least.
    pub(crate) listed: u64,
    /// The requests that commit or list offsets.
    offsets: Vec<Request>,
    /// The positions in `offsets` of the requests without an answer, by client and `msg_id`.
    #[serde(skip)]
    open: BTreeMap<(String, Option<i64>), usize>,
}

/// A request `commit_offsets` or `list_committed_offsets`. Times are in nanoseconds since 1970.
#[derive(Debug, Clone, Serialize, Deserialize)]
struct Request {
    node: String,
    commits: bool,
    sent: i64,
    /// The time of the answer, if the request succeeded.
    answered: Option<i64>,
    /// For each log, the offset to commit, or the offset that the node listed.
    offsets: BTreeMap<String, Option<i64>>,
}

impl Tally {
    pub(crate) fn save(&self, dir: &Path) -> io::Result<()> {
        fs::write(dir.join(TALLY), serde_json::to_vec(self)?)
    }

    /// Notes the request of a client, if it is about committed offsets.
    pub(crate) fn asked(&mut self, request: &Message, now: i64) {
        let body = &request.body;
        let (commits, offsets) = match (request.kind(), body.get("offsets"), body.get("keys")) {
            ("commit_offsets", Some(Value::Object(offsets)), _) => {
                let offsets = offsets.iter().map(|(log, at)| (log.clone(), integer(at)));
                (true, offsets.collect())
            }
            ("list_committed_offsets", _, Some(Value::Array(logs))) => {
                let logs = logs.iter().filter_map(Value::as_str);
                (false, logs.map(|log| (log.to_owned(), None)).collect())
            }
            _ => return,
        };
        let name = (request.src.clone(), request.number());
        self.open.insert(name, self.offsets.len());
        self.offsets.push(Request {
            node: request.dest.clone(),
            commits,
            sent: now,
            answered: None,
            offsets,
        });
    }

    /// Notes a node's answer to a client, if the request was noted.
    pub(crate) fn answered(&mut self, answer: &Message, now: i64) {
        let Some(at) = self.open.remove(&(answer.dest.clone(), answer.answers())) else {
            return;
        };
        let request = &mut self.offsets[at];
        match (request.commits, answer.kind(), answer.body.get("offsets")) {
            (true, "commit_offsets_ok", _) => {}
            (false, "list_committed_offsets_ok", Some(Value::Object(listed))) => {
                for (log, offset) in &mut request.offsets {
                    *offset = listed.get(log).and_then(integer);
                }
            }
            _ => return,
        }
        request.answered = Some(now);
    }

    /// Returns what was said about committed offsets. The function `at` converts a time to the time of the run.
    pub(crate) fn offsets(&self, at: impl Fn(i64) -> Nanos) -> Offsets {
        let mut all = Offsets::default();
        for request in &self.offsets {
            let into = match request.commits {
                true => &mut all.commits,
                false => &mut all.listings,
            };
            into.extend(request.offsets.iter().map(|(log, offset)| Exchange {
                node: request.node.clone(),
                log: log.clone(),
                offset: *offset,
                asked: at(request.sent),
                answered: request.answered.map(&at),
            }));
        }
        all
    }
}
