//! Coordinates a transaction of the sharded store. The coordinator is the node that received the transaction. Each node that
//! is involved performs one part of the transaction when the coordinator asks. The protocol depends on [`Commits`](crate::Commits):
//!
//! - *Asynchronous*: the coordinator asks one node after the other to perform its part. In the meantime, other clients can see
//!   the parts that are done. If the coordinator dies between two parts, the remaining parts are never performed.
//! - *Synchronous*: two-phase commit (J. Gray, "Notes on data base operating systems", 1978). First, every node promises to
//!   perform its part, and locks its data. Then the coordinator records its decision and sends it to the nodes. A transaction
//!   happens completely or not at all. But a node that has made a promise answers no other calls until it knows the decision.
//!   If the coordinator is down, the node has to wait.

use std::sync::Arc;

use serde::{Serialize, de::DeserializeOwned};

use super::{
    Id, MESSAGE, Sharded,
    shard::Promise,
    task::{Task, Told},
};
use crate::{
    peers::{CallError, Reply},
    wire::Answer,
};

/// The parts of a transaction, each with the index of its node in the list of members.
pub(super) type Parts = Vec<(usize, Task)>;

/// The outcome of an attempt to perform a transaction.
#[derive(Debug)]
pub(super) enum Ended {
    /// All nodes did their parts, with these results.
    Done(Vec<(usize, Told)>),
    /// A node refused its part. Nothing was changed.
    Refused,
    /// Some keys are not on the node that was asked. Nothing was changed.
    Moved,
    /// The attempt has no result. The enclosed `Answer` says why.
    Failed(Answer),
}

impl Sharded {
    /// Asks each node to perform its part, one after the other.
    pub(super) async fn one_by_one(&self, parts: Parts) -> Ended {
        let mut done = Vec::new();
        for (node, task) in parts {
            let told = match node == self.peers.me {
                true => self.shard.run(task).await,
                false => self.ask(node, "/peer/shard/run", &task).await,
            };
            match self.understand(told) {
                Ok(told) => done.push((node, told)),
                Err(ended) if done.is_empty() => return ended,
                Err(_) => {
                    let words = "only some nodes did their part";
                    return Ended::Failed(Answer::Lost(words.into()));
                }
            }
        }
        Ended::Done(done)
    }

    /// Commits all parts, or none of them.
    pub(super) async fn all_or_none(self: &Arc<Self>, mut parts: Parts) -> Ended {
        // All coordinators lock the nodes in the same order, so transactions cannot deadlock.
        parts.sort_by_key(|(node, _)| *node);
        let nodes: Vec<usize> = parts.iter().map(|(node, _)| *node).collect();
        let id = self.decisions.begin();
        let mut promised = Vec::new();
        for (node, task) in parts {
            let told = match node == self.peers.me {
                true => self.promise(id, task).await,
                false => self.ask(node, "/peer/shard/promise", &(id, task)).await,
            };
            match self.understand(told) {
                Ok(told) => promised.push((node, told)),
                Err(ended) => {
                    self.end(id, &nodes, false);
                    return match ended {
                        Ended::Failed(failed) => {
                            Ended::Failed(Answer::Unavailable(format!("aborted: {failed:?}")))
                        }
                        ended => ended,
                    };
                }
            }
        }
        if let Err(e) = self.decisions.commit(id) {
            self.end(id, &nodes, false);
            return Ended::Failed(Answer::Lost(e.to_string()));
        }
        self.end(id, &nodes, true);
        Ended::Done(promised)
    }

    /// Returns the result of a part, or the outcome of the whole attempt if the part was not done.
    fn understand(&self, told: Result<Told, Answer>) -> Result<Told, Ended> {
        match told {
            Ok(Told::Refused) => Err(Ended::Refused),
            Ok(Told::Moved(locations)) => {
                for (slot, location) in locations {
                    self.shard.map.learn(slot, location);
                }
                Err(Ended::Moved)
            }
            Ok(told) => Ok(told),
            Err(failed) => Err(Ended::Failed(failed)),
        }
    }

    /// Ends a transaction, and sends the decision to all nodes. A node that does not get the message asks for the decision
    /// later.
    fn end(self: &Arc<Self>, id: Id, nodes: &[usize], commit: bool) {
        self.decisions.end(id);
        for node in nodes.iter().copied() {
            if node == self.peers.me {
                self.shard.decided(id, commit);
                continue;
            }
            let peers = self.peers.clone();
            tokio::spawn(async move {
                peers
                    .call(node, "/peer/shard/decided", &(id, commit), MESSAGE)
                    .await
            });
        }
    }

    /// Promises to perform a part of a transaction on the data of this node.
    pub(super) async fn promise(self: &Arc<Self>, id: Id, task: Task) -> Result<Told, Answer> {
        let (told, promise) = self.shard.promise(id, task).await?;
        if let Some(promise) = promise {
            tokio::spawn(self.clone().keep(promise));
        }
        Ok(told)
    }

    /// Waits for the decision on a promised part. Then performs the part if the transaction was committed, and unlocks the data.
    pub(super) async fn keep(self: Arc<Self>, mut promise: Promise) {
        let id = promise.id;
        let commit = loop {
            if let Some(commit) = promise.decision().await {
                break commit;
            }
            let decided = match id.by == self.peers.me {
                true => self.decisions.of(id),
                false => {
                    let asked = self.peers.call(id.by, "/peer/shard/decision", &id, MESSAGE);
                    match asked.await {
                        Ok(Reply { status: 200, body }) => {
                            serde_json::from_slice(&body).unwrap_or_default()
                        }
                        _ => None,
                    }
                }
            };
            if let Some(commit) = decided {
                break commit;
            }
        };
        self.shard.keep(promise, commit);
    }

    /// Sends a request to another node.
    async fn ask<T: DeserializeOwned>(
        &self,
        node: usize,
        path: &str,
        body: &(impl Serialize + Sync),
    ) -> Result<T, Answer> {
        match self.peers.call(node, path, body, MESSAGE).await {
            Ok(Reply { status: 200, body }) => {
                serde_json::from_slice(&body).map_err(|e| Answer::Lost(e.to_string()))
            }
            Ok(Reply { status, body }) => Err(Answer::of_command(status, &body)),
            Err(CallError::NotSent(why)) => Err(Answer::Unavailable(why)),
            Err(CallError::Lost(why)) => Err(Answer::Lost(why)),
        }
    }
}
