//! The mode of the embedded store in which every node is a primary. A node performs each call on its own data, answers at once,
//! and sends the new values to the other nodes in the background. If two nodes changed the same key, the last write by wall clock
//! wins, as in directory servers (Sun Java System Directory Server Enterprise Edition 6, "Multi-Master Replication").
//!
//! Every node can always answer, and in the end all nodes have the same values. But if two nodes change a key at the same time,
//! one of the changes is lost. If clocks are wrong, the lost change can be the newer one.

use std::{io, path::Path, sync::Arc};

use tokio::sync::Mutex;

use crate::{
    homes::Place,
    latest::Latest,
    peers::Peers,
    replica::Entries,
    stamped::Stamped,
    state::{Cells, Command, json},
    value::Value,
    wire::{Answer, Call, Op, Request},
};

/// One node of the store.
pub(crate) struct MultiPrimary {
    pub(crate) latest: Latest<Stamped>,
    /// The lock that a transaction holds, so that transactions on one node take place one after the other.
    turn: Mutex<()>,
}

impl MultiPrimary {
    /// Starts the node with the data in its directory.
    pub(crate) fn open(node_dir: &Path, peers: Arc<Peers>) -> io::Result<Self> {
        let homes = peers.members().len();
        Ok(Self {
            latest: Latest::open(node_dir, peers, homes)?,
            turn: Mutex::new(()),
        })
    }

    /// Performs a client's call.
    pub(crate) async fn perform(&self, call: Call) -> Answer {
        let steps = match call {
            Call::Register(Request { key, op }) => match op {
                Op::Read => return Answer::Value(self.get(&key)),
                Op::Write(value) => return self.write([(key, value)]).await,
                Op::Cas { .. } => return Answer::Unsupported,
            },
            Call::Command(Command::Transact(steps)) => steps,
            Call::Command(_) => return Answer::Unsupported,
        };
        // Transactions on one node take place one after the other. Nothing protects them from transactions on other nodes.
        let _turn = self.turn.lock().await;
        let (seen, changed) = Cells::plan(steps, |key| self.get(key));
        match self.write(changed).await {
            Answer::Done => Answer::Json(json(&seen)),
            failed => failed,
        }
    }

    fn get(&self, key: &str) -> Option<Value> {
        self.latest.get(key).map(|stamped| stamped.value)
    }

    /// Stores values on this node, and sends them to the other nodes without waiting for answers.
    async fn write(&self, values: impl IntoIterator<Item = (String, Value)>) -> Answer {
        let values = values.into_iter();
        let news: Entries<Stamped> = values
            .map(|(key, value)| (key, self.latest.stamp(value)))
            .collect();
        if let Err(e) = self.latest.merge(&news) {
            return Answer::Lost(e.to_string());
        }
        for (key, stamped) in &news {
            let others = self.latest.peers.others().map(Place::own);
            self.latest.replicate(key, stamped, others, 0).await;
        }
        Answer::Done
    }
}
