//! Defines the storage engine interface of the simulated transactional stores, and the system that runs transactions on an engine.
//!
//! An engine stores a log for each key: the sequence of all values that were written to the key. A read returns the part of the
//! log that the reader may see. A client that reads a list gets this whole part, and a client that reads a register gets only
//! its last value. So every engine supports both lists and registers.

use std::collections::BTreeMap;

use history::{Key, Process, Seen, Txn, TxnCall, TxnOp, TxnReturn, TxnStep};
use rand::RngExt;

use crate::system::{Clients, Progress, Rng, System, Ticket};

/// An engine that runs transactions, one access at a time.
pub(crate) trait Engine {
    /// Begins a transaction.
    fn begin(&mut self, txn: Ticket, session: Process, rng: &mut Rng);

    /// Returns the part of a key's log that the transaction may see. The transaction's own writes come last.
    fn read(&mut self, txn: Ticket, key: usize, rng: &mut Rng) -> Progress<Vec<i64>>;

    /// Appends a value to the log of a key.
    fn write(&mut self, txn: Ticket, key: usize, value: i64) -> Progress<()>;

    /// Commits a transaction. If this fails, the transaction has been rolled back.
    fn commit(&mut self, txn: Ticket, rng: &mut Rng) -> Progress<()>;

    /// Rolls a transaction back, unless its commit has already been decided.
    fn abort(&mut self, txn: Ticket);

    /// Does work that no client asked for.
    fn background(&mut self, _: &mut Rng) {}

    /// Simulates a crash, which loses everything that was in memory.
    fn crash(&mut self, _: &mut Rng) {}
}

/// The kind of object that a store holds under each key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Objects {
    /// Lists: `append` and `r`.
    Lists,
    /// Registers: `w` and `r`.
    Registers,
}

/// The number of keys.
pub(crate) const KEYS: usize = 24;

/// The number of keys that are in use at the same time. It is small, so that transactions often use the same keys.
const WINDOW: u64 = 4;

/// The number of calls after which a new key replaces an old one. New keys matter for registers, because a checker is certain of
/// only one fact about the order of a register's versions: the empty version came first. To use that fact, the checker needs reads
/// that see the empty version, and these occur only while a key is new.
const TURN: u64 = 6;

/// How many of every thousand transactions are rolled back by their clients, although they could commit.
const ROLLED_BACK: u32 = 30;

struct Running {
    session: Process,
    steps: Box<[TxnStep]>,
    begun: bool,
    /// The number of steps that are done.
    done: usize,
    seen: Vec<Vec<i64>>,
}

/// A system that runs transactions on an engine.
pub(crate) struct Transactions {
    engine: Box<dyn Engine>,
    objects: Objects,
    running: BTreeMap<Ticket, Running>,
}

impl Transactions {
    pub(crate) fn new(engine: Box<dyn Engine>, objects: Objects) -> Self {
        Self {
            engine,
            objects,
            running: BTreeMap::new(),
        }
    }

    fn answer(&self, seen: &[Vec<i64>]) -> TxnReturn {
        TxnReturn::new(seen.iter().map(|log| match (self.objects, log.last()) {
            (Objects::Lists, _) => Seen::List(log),
            (Objects::Registers, Some(last)) => Seen::Value(*last),
            (Objects::Registers, None) => Seen::Nothing,
        }))
    }
}

/// Returns the number of a key. All keys are small integers here.
fn number(key: &Key) -> usize {
    match key {
        Key::Int(n) => *n as usize,
        Key::Text(_) => unreachable!("the clients use integers"),
    }
}

impl System<Txn> for Transactions {
    fn take(&mut self, ticket: Ticket, from: Process, call: &TxnCall) {
        let running = Running {
            session: from,
            steps: call.0.clone(),
            begun: false,
            done: 0,
            seen: Vec::new(),
        };
        self.running.insert(ticket, running);
    }

    fn step(&mut self, ticket: Ticket, rng: &mut Rng) -> Progress<TxnReturn> {
        let txn = self.running.get_mut(&ticket).expect("the call is open");
        if !txn.begun {
            txn.begun = true;
            self.engine.begin(ticket, txn.session, rng);
            return Progress::Going;
        }
        let progress = match txn.steps.get(txn.done) {
            Some(step) => match step.op {
                TxnOp::Append(v) | TxnOp::Write(v) => {
                    self.engine.write(ticket, number(&step.key), v)
                }
                TxnOp::Read => match self.engine.read(ticket, number(&step.key), rng) {
                    Progress::Done(log) => {
                        txn.seen.push(log);
                        Progress::Done(())
                    }
                    Progress::Going => Progress::Going,
                    Progress::Failed(why) => Progress::Failed(why),
                },
            },
            None => {
                // A client can roll back only before it has requested the commit.
                let asked = txn.done > txn.steps.len();
                if !asked && rng.random_range(0..1000) < ROLLED_BACK {
                    self.engine.abort(ticket);
                    Progress::Failed("rolled-back")
                } else {
                    txn.done = txn.steps.len() + 1;
                    self.engine.commit(ticket, rng)
                }
            }
        };
        match progress {
            Progress::Going => Progress::Going,
            Progress::Done(()) if txn.done < txn.steps.len() => {
                txn.done += 1;
                Progress::Going
            }
            Progress::Done(()) => {
                let txn = self.running.remove(&ticket).expect("the call is open");
                Progress::Done(self.answer(&txn.seen))
            }
            Progress::Failed(why) => {
                self.running.remove(&ticket);
                Progress::Failed(why)
            }
        }
    }

    fn give_up(&mut self, ticket: Ticket) {
        if self.running.remove(&ticket).is_some_and(|txn| txn.begun) {
            self.engine.abort(ticket);
        }
    }

    fn background(&mut self, rng: &mut Rng) {
        self.engine.background(rng);
    }

    fn crash(&mut self, rng: &mut Rng) {
        self.engine.crash(rng);
    }
}

/// Clients that request short transactions on few keys. Every value is written only once.
pub(crate) struct Random {
    objects: Objects,
    calls: u64,
    value: i64,
}

impl Random {
    pub(crate) fn new(objects: Objects) -> Self {
        Self {
            objects,
            calls: 0,
            value: 0,
        }
    }
}

impl Clients<Txn> for Random {
    fn next(&mut self, _: Process, rng: &mut Rng) -> TxnCall {
        let reads = rng.random_range(1..10);
        let length = [1, 2, 2, 3, 4][rng.random_range(0..5usize)];
        self.calls += 1;
        let first = self.calls / TURN;
        let step = |_| {
            let key = (first + rng.random_range(0..WINDOW)) % KEYS as u64;
            let key = Key::Int(key as i64);
            let op = match rng.random_range(0..10) < reads {
                true => TxnOp::Read,
                false => {
                    self.value += 1;
                    match self.objects {
                        Objects::Lists => TxnOp::Append(self.value),
                        Objects::Registers => TxnOp::Write(self.value),
                    }
                }
            };
            TxnStep { key, op }
        };
        TxnCall((0..length).map(step).collect())
    }
}
