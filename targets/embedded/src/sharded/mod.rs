//! The sharded mode of the embedded store, in which each key belongs to one node. Every node knows the owner of each key
//! (`map.rs`), and forwards calls to it. A transaction on the keys of several nodes has a coordinator (`coordinator.rs`), which
//! tells each of these nodes to perform its part. Keys can move to other nodes while clients work (`moves.rs`).

mod coordinator;
mod decisions;
mod load;
mod map;
mod moves;
mod shard;
mod task;
#[cfg(test)]
mod tests;

use std::{io, path::Path, sync::Arc, time::Duration};

use history::Key;
use tokio::time::{Instant, sleep};

use self::{
    coordinator::{Ended, Parts},
    decisions::{Decisions, Id},
    map::Map,
    shard::Shard,
    task::{Task, Told},
};
pub(crate) use self::{load::distribution, map::Location};
use crate::{
    chronicle::Chronicle,
    options::{Commits, Reshard, Sharding},
    peers::Peers,
    state::{Command, Step, json},
    value::Value,
    wire::{Answer, Call, parse},
};

/// The timeout for one message to another node. It includes the time that the receiver spends waiting for its own lock.
const MESSAGE: Duration = Duration::from_secs(1);
/// The longest time that a call waits while its keys are moving to another node.
const ON_THE_WAY: Duration = Duration::from_secs(1);
/// The pause between two attempts of a call whose keys are moving.
const AGAIN: Duration = Duration::from_millis(10);

/// One node: it has some of the keys, and coordinates the transactions that it receives.
pub(crate) struct Sharded {
    commits: Commits,
    reshard: Reshard,
    peers: Arc<Peers>,
    chronicle: Chronicle,
    shard: Shard,
    decisions: Decisions,
}

impl Sharded {
    /// Starts the node with the data in its directory.
    pub(crate) fn open(
        node_dir: &Path,
        peers: Arc<Peers>,
        commits: Commits,
        sharding: Sharding,
        reshard: Reshard,
        chronicle: Chronicle,
    ) -> io::Result<Arc<Self>> {
        let map = Map::new(sharding, peers.me, peers.members().len());
        let (shard, promised) = Shard::open(&node_dir.join("log.jsonl"), map)?;
        let node = Arc::new(Self {
            commits,
            reshard,
            shard,
            decisions: Decisions::open(&node_dir.join("decisions.jsonl"), peers.me)?,
            peers,
            chronicle,
        });
        if let Some(promise) = promised {
            tokio::spawn(node.clone().keep(promise));
        }
        if reshard != Reshard::Never {
            tokio::spawn(node.clone().rebalance());
        }
        Ok(node)
    }

    /// Performs a client's call.
    pub(crate) async fn perform(self: &Arc<Self>, call: Call) -> Answer {
        // Perform the call in a separate Tokio task, so that the call continues if the client closes its connection.
        let performed = tokio::spawn(self.clone().find_and_perform(call));
        performed
            .await
            .unwrap_or_else(|panicked| Answer::Lost(panicked.to_string()))
    }

    /// Performs a call on the nodes that have its keys. If some keys have moved, finds them and tries again.
    async fn find_and_perform(self: Arc<Self>, call: Call) -> Answer {
        let deadline = Instant::now() + ON_THE_WAY;
        loop {
            let Some((parts, owners)) = self.parts(&call) else {
                return Answer::Unsupported;
            };
            let ended = match (parts.as_slice(), self.commits) {
                ([_], _) | (_, Commits::Asynchronous) => self.one_by_one(parts).await,
                (_, Commits::Synchronous) => self.all_or_none(parts).await,
            };
            return match ended {
                Ended::Done(told) => answer(&call, &owners, told),
                // Only a transfer can be refused, for lack of money.
                Ended::Refused => Answer::Json(json(&false)),
                Ended::Moved if Instant::now() < deadline => {
                    sleep(AGAIN).await;
                    continue;
                }
                Ended::Moved => Answer::Unavailable("keys are on their way to another node".into()),
                Ended::Failed(failed) => failed,
            };
        }
    }

    /// Divides a call into parts, one for each node that has some of its keys. Also returns the node for each step of a
    /// transaction. Returns `None` if this store does not support the call.
    fn parts(&self, call: &Call) -> Option<(Parts, Vec<usize>)> {
        let owner = |key: &str| self.shard.map.owner(key);
        let parts = match call {
            Call::Register(request) => {
                vec![(owner(&request.key), Task::Register(request.clone()))]
            }
            Call::Command(Command::Transact(steps)) => {
                let owners: Vec<usize> = steps.iter().map(|step| owner(step.key())).collect();
                let steps = owners.iter().copied().zip(steps.iter().cloned());
                return Some((grouped(steps, Task::Transact), owners));
            }
            Call::Command(Command::Open { accounts, balance }) => {
                let all = (0..*accounts).map(|n| Key::Int(n.into()));
                let open = all.map(|account| (owner(&account.to_string()), account));
                grouped(open, |accounts| Task::Open(accounts, *balance))
            }
            Call::Command(Command::Balances) => {
                let all = 0..self.peers.members().len();
                all.map(|node| (node, Task::Balances)).collect()
            }
            // Debit `from` before crediting `to`. If `from` has too little money, the transfer is then refused before anything
            // has changed.
            Call::Command(Command::Transfer { from, to, amount }) if *amount >= 0 => {
                let changes = [(from, -amount), (to, *amount)];
                let changes = changes.map(|(key, by)| (owner(&key.to_string()), (key.clone(), by)));
                grouped(changes, Task::Change)
            }
            Call::Command(_) => return None,
        };
        Some((parts, Vec::new()))
    }

    /// Answers a message from another node. `what` is the last part of the message's path.
    pub(crate) async fn answer(
        self: &Arc<Self>,
        what: &str,
        body: &[u8],
    ) -> Result<Answer, Answer> {
        Ok(Answer::Json(match what {
            "run" => json(&self.shard.run(parse(body)?).await?),
            "promise" => {
                let (id, task): (Id, Task) = parse(body)?;
                json(&self.promise(id, task).await?)
            }
            "decided" => {
                let (id, commit): (Id, bool) = parse(body)?;
                self.shard.decided(id, commit);
                json(&())
            }
            "decision" => json(&self.decisions.of(parse(body)?)),
            "take" => {
                self.shard.take(parse(body)?).await?;
                json(&())
            }
            "load" => json(&self.calls_here()),
            _ => return Err(Answer::Rejected(format!("unknown message {what:?}"))),
        }))
    }

    /// Returns where a key is, as far as this node knows.
    pub(crate) fn location(&self, key: &str) -> Location {
        self.shard.map.location(self.shard.map.slot(key))
    }

    /// Returns how many calls have used the keys of this node since the node was started.
    pub(crate) fn calls_here(&self) -> u64 {
        self.shard.calls()
    }
}

/// Returns the answer to a call from the results of its parts. `owners` has the node for each step of a transaction.
fn answer(call: &Call, owners: &[usize], mut told: Vec<(usize, Told)>) -> Answer {
    match call {
        Call::Register(_) => match told.pop() {
            Some((_, Told::Value(value))) => Answer::Value(value),
            Some((_, Told::Done)) => Answer::Done,
            _ => Answer::Mismatch,
        },
        Call::Command(Command::Transact(steps)) => {
            let seen = told.into_iter().map(|(node, told)| match told {
                Told::Seen(seen) => (node, seen.into_iter()),
                _ => (node, Vec::new().into_iter()),
            });
            let mut seen: Vec<_> = seen.collect();
            let steps = steps.iter().zip(owners);
            let reads = steps.filter(|(step, _)| matches!(step, Step::Read(_)));
            let reads: Option<Vec<Option<Value>>> = reads
                .map(|(_, owner)| seen.iter_mut().find(|(node, _)| node == owner)?.1.next())
                .collect();
            match reads {
                Some(reads) => Answer::Json(json(&reads)),
                None => Answer::Lost("a node did not return the results of its reads".into()),
            }
        }
        Call::Command(Command::Balances) => {
            let accounts = told.into_iter().flat_map(|(_, told)| match told {
                Told::Balances(accounts) => accounts,
                _ => Vec::new(),
            });
            let mut accounts: Vec<(Key, i64)> = accounts.collect();
            accounts.sort();
            Answer::Json(json(&accounts))
        }
        Call::Command(Command::Transfer { .. }) => Answer::Json(json(&true)),
        Call::Command(_) => Answer::Json(json(&())),
    }
}

/// Collects the items of each node into one task. The nodes are in the order in which they first occur.
fn grouped<T>(items: impl IntoIterator<Item = (usize, T)>, task: impl Fn(Vec<T>) -> Task) -> Parts {
    let mut groups: Vec<(usize, Vec<T>)> = Vec::new();
    for (node, item) in items {
        match groups.iter_mut().find(|(known, _)| *known == node) {
            Some((_, group)) => group.push(item),
            None => groups.push((node, vec![item])),
        }
    }
    let groups = groups.into_iter();
    groups.map(|(node, group)| (node, task(group))).collect()
}
