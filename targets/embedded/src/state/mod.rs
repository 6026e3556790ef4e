//! The state machine of the embedded store, for the modes that keep a log: the state, and the commands that change the state.
//! Each replica applies the same commands in the same order, and must get the same results. So a result may depend only on the
//! state, the command, and the command's timestamp in the log.

mod bank;
mod calls;
mod cells;
mod counters;
mod ids;
mod locks;
mod logs;
mod queues;
mod sets;

use std::hash::{DefaultHasher, Hash, Hasher};

use history::{
    Key,
    ops::{RowStep, Table},
};
use serde::{Deserialize, Serialize};

pub(crate) use self::{
    calls::Applied,
    cells::{Cells, Step},
    logs::{Did, LogStep, Place},
    queues::Leased,
};

/// All data of a replica.
#[derive(Debug, Default, Hash)]
pub(crate) struct State {
    /// The values for registers and transactions.
    pub(crate) cells: Cells,
    bank: bank::Bank,
    counters: counters::Counters,
    ids: ids::Ids,
    locks: locks::Locks,
    logs: logs::Logs,
    queues: queues::Queues,
    sets: sets::Sets,
    table: Table,
}

/// A summary of a replica. Two replicas at the same position of the log must have the same hash.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Summary {
    /// The last entry that was applied, in words.
    pub(crate) position: String,
    /// The hash of all data.
    pub(crate) hash: u64,
}

/// A command that takes effect at one moment, completely or not at all.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Command {
    /// Runs these steps as one transaction. Returns the results of the reads, in their order.
    Transact(Vec<Step>),
    /// Runs these steps on the rows of the table, as one transaction. Returns the rows of each step.
    Rows(Vec<RowStep>),
    /// Opens the accounts `0..accounts`, unless they are already open.
    Open { accounts: u32, balance: i64 },
    /// Returns the balances of all accounts.
    Balances,
    /// Moves money. Returns whether the money was moved, which requires a sufficient balance.
    Transfer { from: Key, to: Key, amount: i64 },
    /// Adds an element to a set.
    Insert { set: Key, element: i64 },
    /// Returns the elements of a set.
    Elements { set: Key },
    /// Adds to a counter. Returns the sum.
    Add { counter: Key, amount: i64 },
    /// Returns the sum of a counter.
    Sum { counter: Key },
    /// Returns a number that was never returned before.
    NewId,
    /// Puts a message at the end of a queue.
    Enqueue { queue: Key, message: i64 },
    /// Permanently removes the first message from a queue, and returns it.
    Dequeue { queue: Key },
    /// Permanently removes up to `most` messages from the front of a queue, and returns them.
    Fetch { queue: Key, most: usize },
    /// Leases a message to a consumer. Without a timely acknowledgement, the message is also delivered to another consumer.
    Lease { queue: Key },
    /// Permanently removes a leased message from a queue. Returns whether the lease was still valid.
    Acknowledge { queue: Key, lease: i64 },
    /// Acquires a lock. Returns its token, or nothing if the lock has an owner.
    Acquire { lock: Key },
    /// Releases the lock that was acquired with this token. Returns whether the lock was still held.
    Release { lock: Key, token: i64 },
    /// Writes a token to the resource that a lock protects. Returns whether the resource accepted the write. If `fenced` is set,
    /// the resource refuses a token that is smaller than one that was already written.
    Guarded { lock: Key, token: i64, fenced: bool },
    /// Returns the tokens of all writes to the resource that a lock protects.
    Tokens { lock: Key },
    /// Sends to and polls message logs, in one transaction. These logs are user data, unlike the log of commands. Polls start at
    /// the positions in `from`. Returns the result of each step.
    Stream {
        steps: Vec<LogStep>,
        from: Vec<Place>,
    },
}

impl Command {
    /// Returns whether the command changes nothing. Such a command needs no entry in the log of commands.
    pub(crate) fn only_reads(&self) -> bool {
        match self {
            Self::Transact(steps) => steps.iter().all(|step| matches!(step, Step::Read(_))),
            Self::Rows(steps) => !steps.iter().any(|step| step.writes()),
            Self::Stream { steps, .. } => steps.iter().all(|step| *step == LogStep::Poll),
            Self::Balances | Self::Elements { .. } | Self::Sum { .. } | Self::Tokens { .. } => true,
            _ => false,
        }
    }

    /// Returns whether the answer contains values that clients have stored.
    pub(crate) fn returns_stored(&self) -> bool {
        self.only_reads()
            || matches!(
                self,
                Self::Transact(_)
                    | Self::Rows(_)
                    | Self::Add { .. }
                    | Self::Dequeue { .. }
                    | Self::Fetch { .. }
                    | Self::Lease { .. }
                    | Self::Stream { .. }
            )
    }

    /// Returns whether the effect of the command depends on the time.
    pub(crate) fn needs_time(&self) -> bool {
        matches!(
            self,
            Self::Acquire { .. } | Self::Release { .. } | Self::Lease { .. }
        )
    }
}

impl State {
    /// Summarizes the state, which is at this position of the log.
    pub(crate) fn summary(&self, position: String) -> Summary {
        let mut hasher = DefaultHasher::new();
        self.hash(&mut hasher);
        let hash = hasher.finish();
        Summary { position, hash }
    }

    /// Applies a command, and returns the answer in JSON. `now` is the command's timestamp in the log, and decides whether
    /// leases have ended.
    pub(crate) fn apply(&mut self, command: Command, now: u64) -> String {
        match command {
            Command::Transact(steps) => json(&self.cells.transact(steps)),
            Command::Rows(steps) => json(&Vec::from_iter(
                steps.into_iter().map(|step| self.table.apply(step)),
            )),
            Command::Open { accounts, balance } => json(&self.bank.open(accounts, balance)),
            Command::Balances => json(&self.bank.balances()),
            Command::Transfer { from, to, amount } => json(&self.bank.transfer(&from, &to, amount)),
            Command::Insert { set, element } => json(&self.sets.insert(set, element)),
            Command::Elements { set } => json(&self.sets.elements(&set)),
            Command::Add { counter, amount } => json(&self.counters.add(counter, amount)),
            Command::Sum { counter } => json(&self.counters.sum(&counter)),
            Command::NewId => json(&self.ids.next()),
            Command::Enqueue { queue, message } => json(&self.queues.enqueue(queue, message)),
            Command::Dequeue { queue } => json(&self.queues.dequeue(&queue)),
            Command::Fetch { queue, most } => json(&self.queues.fetch(&queue, most)),
            Command::Lease { queue } => json(&self.queues.lease(&queue, now)),
            Command::Acknowledge { queue, lease } => json(&self.queues.acknowledge(&queue, lease)),
            Command::Acquire { lock } => json(&self.locks.acquire(lock, now)),
            Command::Release { lock, token } => json(&self.locks.release(&lock, token, now)),
            Command::Guarded {
                lock,
                token,
                fenced,
            } => json(&self.locks.write(lock, token, fenced)),
            Command::Tokens { lock } => json(&self.locks.tokens(&lock)),
            Command::Stream { steps, from } => json(&self.logs.run(steps, from)),
        }
    }
}

/// Returns an answer as JSON.
pub(crate) fn json(answer: &impl Serialize) -> String {
    serde_json::to_string(answer).expect("answers are numbers, names and lists of them")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commands_round_trip_through_json() {
        let one = Key::Int(1);
        let commands = [
            Command::NewId,
            Command::Balances,
            Command::Transact(vec![
                Step::Append("1".into(), 2),
                Step::Read("1".into()),
                Step::Write("x".into(), -1),
            ]),
            Command::Transfer {
                from: one.clone(),
                to: Key::Text("savings".into()),
                amount: 5,
            },
            Command::Stream {
                steps: vec![
                    LogStep::Poll,
                    LogStep::Send {
                        log: one.clone(),
                        message: 7,
                    },
                ],
                from: vec![(one, 3)],
            },
        ];
        for command in commands {
            let text = json(&command);
            assert_eq!(serde_json::from_str::<Command>(&text).unwrap(), command);
        }
    }

    #[test]
    fn what_only_reads_changes_nothing() {
        let key = || Key::Int(0);
        let reads = [
            Command::Transact(vec![Step::Read("0".into())]),
            Command::Balances,
            Command::Elements { set: key() },
            Command::Sum { counter: key() },
            Command::Tokens { lock: key() },
            Command::Stream {
                steps: vec![LogStep::Poll],
                from: vec![(key(), 0)],
            },
        ];
        let mut state = State::default();
        let before = format!("{state:?}");
        for read in reads {
            assert!(read.only_reads(), "{read:?}");
            state.apply(read, 9);
        }
        assert_eq!(format!("{state:?}"), before);
        assert!(!Command::Dequeue { queue: key() }.only_reads());
        let writes = vec![Step::Read("0".into()), Step::Append("0".into(), 1)];
        assert!(!Command::Transact(writes).only_reads());
    }
}
