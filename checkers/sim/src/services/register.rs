//! Simulates registers in two forms. In the first form, a leader keeps a log of all writes and answers all calls. These
//! registers are linearizable. In the second form, followers answer the calls. Each follower has a prefix of the log. These
//! registers are sequentially consistent, because a client always uses the same follower, and a write is acknowledged only
//! after the client's follower has the write.

use std::collections::{BTreeMap, BTreeSet};

use history::{Key, Process, Register, RegisterCall, RegisterOp, RegisterReturn};
use rand::RngExt;

use crate::{
    schedule::{NODES, node_of},
    service::Service,
    system::{Clients, Progress, Rng},
};

/// All writes, in order.
pub(crate) type Log = Vec<(Key, i64)>;

/// Returns the value of a key at the end of a log.
pub(crate) fn holds(log: &[(Key, i64)], key: &Key) -> Option<i64> {
    let last = log.iter().rev().find(|(k, _)| k == key);
    last.map(|(_, value)| *value)
}

/// The behaviour of a leader. The default methods are those of the honest leader, which has no bug.
pub(crate) trait Rules {
    /// Returns how much of the log a read sees.
    fn visible(&self, log: &Log, _: &mut Rng) -> usize {
        log.len()
    }
    /// Returns how much of the log survives a crash.
    fn durable(&self, log: &Log, _: &mut Rng) -> usize {
        log.len()
    }
    /// Returns whether a compare-and-set compares and sets at a single moment.
    fn atomic(&self) -> bool {
        true
    }
    /// Returns whether the leader leaves a write out of the log when it refuses that write for lack of a quorum.
    fn withdraws(&self) -> bool {
        true
    }
}

/// The rules of the honest leader.
pub(crate) struct Honest;

impl Rules for Honest {}

/// The number of writes that are refused, out of a hundred.
const REFUSED: u32 = 3;

/// Registers that a leader keeps.
pub(crate) struct Leader<R> {
    rules: R,
    log: Log,
}

impl<R> Leader<R> {
    pub(crate) fn new(rules: R) -> Self {
        Self {
            rules,
            log: Log::new(),
        }
    }
}

impl<R: Rules> Leader<R> {
    fn write(&mut self, key: &Key, value: i64, rng: &mut Rng) -> Progress<RegisterReturn> {
        let refused = rng.random_range(0..100) < REFUSED;
        if !refused || !self.rules.withdraws() {
            self.log.push((key.clone(), value));
        }
        match refused {
            true => Progress::Failed("no-quorum"),
            false => Progress::Done(RegisterReturn::Done),
        }
    }
}

impl<R: Rules> Service<Register> for Leader<R> {
    /// Whether a compare-and-set has already made its comparison.
    type Stage = bool;

    fn serve(
        &mut self,
        _: Process,
        call: &RegisterCall,
        compared: &mut bool,
        rng: &mut Rng,
    ) -> Progress<RegisterReturn> {
        match call.op {
            RegisterOp::Read => {
                let visible = self.rules.visible(&self.log, rng);
                let value = holds(&self.log[..visible], &call.key);
                Progress::Done(RegisterReturn::Value(value))
            }
            RegisterOp::Write(value) => self.write(&call.key, value, rng),
            RegisterOp::Cas { from, to } => {
                if !*compared && holds(&self.log, &call.key) != Some(from) {
                    return Progress::Failed("cas-mismatch");
                }
                if !*compared && !self.rules.atomic() {
                    *compared = true;
                    return Progress::Going;
                }
                self.write(&call.key, to, rng)
            }
        }
    }

    fn crash(&mut self, rng: &mut Rng) {
        let durable = self.rules.durable(&self.log, rng);
        self.log.truncate(durable);
    }
}

const FOLLOWERS: usize = NODES;

/// Registers that are read from followers.
#[derive(Default)]
pub(crate) struct Followers {
    log: Log,
    /// For each follower, the number of log entries that it has.
    applied: [usize; FOLLOWERS],
}

impl Service<Register> for Followers {
    /// The position of the call's write in the log, or `None` if the call has not written yet. After writing, the call waits until
    /// the client's follower has the write.
    type Stage = Option<usize>;

    fn serve(
        &mut self,
        from: Process,
        call: &RegisterCall,
        written: &mut Option<usize>,
        _: &mut Rng,
    ) -> Progress<RegisterReturn> {
        let applied = self.applied[usize::from(node_of(from).0)];
        match (call.op, *written) {
            (RegisterOp::Read, _) => {
                let value = holds(&self.log[..applied], &call.key);
                Progress::Done(RegisterReturn::Value(value))
            }
            (_, Some(at)) if applied > at => Progress::Done(RegisterReturn::Done),
            (_, Some(_)) => Progress::Going,
            (RegisterOp::Write(value) | RegisterOp::Cas { to: value, .. }, None) => {
                if let RegisterOp::Cas { from, .. } = call.op
                    && holds(&self.log, &call.key) != Some(from)
                {
                    return Progress::Failed("cas-mismatch");
                }
                *written = Some(self.log.len());
                self.log.push((call.key.clone(), value));
                Progress::Going
            }
        }
    }

    fn background(&mut self, rng: &mut Rng) {
        let applied = &mut self.applied[rng.random_range(0..FOLLOWERS)];
        *applied = self.log.len().min(*applied + 1);
    }

    fn settle(&mut self) {
        self.applied = [self.log.len(); FOLLOWERS];
    }
}

/// Clients of registers. At least half of their calls are reads, on average.
pub(crate) struct Callers {
    /// Whether the clients also compare and set.
    cas: bool,
    value: i64,
    /// For each key, the value that was last read or written. A compare-and-set expects this value.
    known: BTreeMap<Key, i64>,
    unread: BTreeSet<Key>,
}

const KEYS: i64 = 3;

impl Callers {
    pub(crate) fn new(cas: bool) -> Self {
        Self {
            cas,
            value: 0,
            known: BTreeMap::new(),
            unread: (0..KEYS).map(Key::Int).collect(),
        }
    }
}

impl Clients<Register> for Callers {
    fn next(&mut self, _: Process, rng: &mut Rng) -> RegisterCall {
        let key = Key::Int(rng.random_range(0..KEYS));
        let op = match (rng.random_range(0..4), self.known.get(&key)) {
            (0, _) => {
                self.value += 1;
                RegisterOp::Write(self.value)
            }
            (1, Some(from)) if self.cas => {
                self.value += 1;
                RegisterOp::Cas {
                    from: *from,
                    to: self.value,
                }
            }
            _ => RegisterOp::Read,
        };
        RegisterCall { key, op }
    }

    fn ended(
        &mut self,
        _: Process,
        call: &RegisterCall,
        outcome: &history::Outcome<RegisterReturn>,
    ) {
        let history::Outcome::Ok(ret) = outcome else {
            return;
        };
        let value = match (call.op, ret) {
            (_, RegisterReturn::Value(value)) => *value,
            (RegisterOp::Write(value) | RegisterOp::Cas { to: value, .. }, _) => Some(value),
            (RegisterOp::Read, RegisterReturn::Done) => None,
        };
        if let Some(value) = value {
            self.known.insert(call.key.clone(), value);
        }
    }

    fn finally(&mut self) -> Option<RegisterCall> {
        let key = self.unread.pop_first()?;
        Some(RegisterCall {
            key,
            op: RegisterOp::Read,
        })
    }
}
