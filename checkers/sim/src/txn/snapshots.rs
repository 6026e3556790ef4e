//! Simulates a store that keeps multiple versions of each key. A transaction reads from a snapshot, and its writes are invisible
//! to others until it commits. At the commit, the store checks for conflicts with what was committed in the meantime (Berenson et
//! al. 1995, section 4.2). The isolation level depends on the choice of the snapshot, and on what counts as a conflict:
//!
//! | snapshot | conflict | level |
//! |---|---|---|
//! | the latest | a key in the read set or write set has changed | strict serializable (Kung & Robinson 1981) |
//! | the latest | a key in the write set has changed | strong snapshot isolation |
//! | may lag, but includes all that the session wrote or saw | a key in the write set has changed | strong session snapshot isolation |
//! | may lag (Elnikety et al. 2005) | a key in the write set has changed | snapshot isolation |
//! | may lag, but includes all that the session wrote or saw | none | prefix consistency |

use std::collections::BTreeMap;

use history::Process;
use rand::RngExt;

use super::engine::{Engine, KEYS};
use crate::system::{Progress, Rng, Ticket};

/// The rules that decide the isolation level.
pub(crate) trait Rules {
    /// Returns the number of commits in a new transaction's snapshot. `all` is the number of commits so far, and `session` is the
    /// number of commits that the transaction's session has already seen.
    fn snapshot(&self, all: usize, session: usize, rng: &mut Rng) -> usize;

    /// Returns whether a transaction must not commit, given what has changed since its snapshot.
    fn conflict(&self, changed: Changed) -> bool {
        changed.written
    }

    /// Returns how many commits a statement sees.
    fn visible(&self, snapshot: usize, _all: usize) -> usize {
        snapshot
    }

    /// Returns how many commits survive a crash.
    fn durable(&self, all: usize, _: &mut Rng) -> usize {
        all
    }
}

/// The facts that decide whether a transaction conflicts. A key "has changed" if another transaction committed a write to it after
/// this transaction's snapshot.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Changed {
    /// Whether something that the transaction read has changed.
    pub(crate) read: bool,
    /// Whether something that the transaction wrote has changed.
    pub(crate) written: bool,
    /// Whether the transaction wrote anything.
    pub(crate) writes: bool,
}

/// Returns a snapshot that lags behind by a few commits.
pub(crate) fn lagging(all: usize, rng: &mut Rng) -> usize {
    all.saturating_sub(rng.random_range(0..4))
}

/// The rules of a store that uses the latest snapshot, and checks both reads and writes for conflicts.
pub(crate) struct Optimistic;

impl Rules for Optimistic {
    fn snapshot(&self, all: usize, _: usize, _: &mut Rng) -> usize {
        all
    }
    fn conflict(&self, changed: Changed) -> bool {
        changed.read || changed.written
    }
}

/// The rules of a store that uses the latest snapshot.
pub(crate) struct Strong;

impl Rules for Strong {
    fn snapshot(&self, all: usize, _: usize, _: &mut Rng) -> usize {
        all
    }
}

/// The rules of a store whose snapshots may lag behind, but always include what the session has written or seen.
pub(crate) struct StrongSession;

impl Rules for StrongSession {
    fn snapshot(&self, all: usize, session: usize, rng: &mut Rng) -> usize {
        lagging(all, rng).max(session)
    }
}

/// The rules of a store whose snapshots may lag behind.
pub(crate) struct Plain;

impl Rules for Plain {
    fn snapshot(&self, all: usize, _: usize, rng: &mut Rng) -> usize {
        lagging(all, rng)
    }
}

/// The rules of a store that chooses snapshots like `StrongSession`, but lets every transaction commit.
pub(crate) struct Prefix;

impl Rules for Prefix {
    fn snapshot(&self, all: usize, session: usize, rng: &mut Rng) -> usize {
        StrongSession.snapshot(all, session, rng)
    }
    fn conflict(&self, _: Changed) -> bool {
        false
    }
}

struct Running {
    session: Process,
    snapshot: usize,
    read: Vec<usize>,
    wrote: Vec<(usize, i64)>,
}

/// A store that uses snapshots.
pub(crate) struct Snapshots<R> {
    rules: R,
    /// The writes of each transaction, in the order of commits.
    commits: Vec<Vec<(usize, i64)>>,
    running: BTreeMap<Ticket, Running>,
    /// The number of commits that each session has seen or made.
    sessions: BTreeMap<Process, usize>,
}

impl<R> Snapshots<R> {
    pub(crate) fn new(rules: R) -> Self {
        Self {
            rules,
            commits: Vec::new(),
            running: BTreeMap::new(),
            sessions: BTreeMap::new(),
        }
    }
}

impl<R: Rules> Engine for Snapshots<R> {
    fn begin(&mut self, txn: Ticket, session: Process, rng: &mut Rng) {
        let known = self.sessions.get(&session).copied().unwrap_or(0);
        let running = Running {
            session,
            snapshot: self.rules.snapshot(self.commits.len(), known, rng),
            read: Vec::new(),
            wrote: Vec::new(),
        };
        self.running.insert(txn, running);
    }

    fn read(&mut self, txn: Ticket, key: usize, _: &mut Rng) -> Progress<Vec<i64>> {
        debug_assert!(key < KEYS);
        let txn = self.running.get_mut(&txn).expect("the txn has begun");
        txn.read.push(key);
        let visible = self.rules.visible(txn.snapshot, self.commits.len());
        let others = self.commits[..visible].iter().flatten();
        let log = others.chain(&txn.wrote).filter(|(k, _)| *k == key);
        Progress::Done(log.map(|(_, value)| *value).collect())
    }

    fn write(&mut self, txn: Ticket, key: usize, value: i64) -> Progress<()> {
        let txn = self.running.get_mut(&txn).expect("the txn has begun");
        txn.wrote.push((key, value));
        Progress::Done(())
    }

    fn commit(&mut self, txn: Ticket, _: &mut Rng) -> Progress<()> {
        let txn = self.running.remove(&txn).expect("the txn has begun");
        let since = &self.commits[txn.snapshot..];
        let changed = |key: &usize| since.iter().flatten().any(|(k, _)| k == key);
        let changed = Changed {
            read: txn.read.iter().any(changed),
            written: txn.wrote.iter().any(|(key, _)| changed(key)),
            writes: !txn.wrote.is_empty(),
        };
        if self.rules.conflict(changed) {
            return Progress::Failed("conflict");
        }
        let mut known = txn.snapshot;
        if changed.writes {
            self.commits.push(txn.wrote);
            known = self.commits.len();
        }
        let session = self.sessions.entry(txn.session).or_default();
        *session = known.max(*session);
        Progress::Done(())
    }

    fn abort(&mut self, txn: Ticket) {
        self.running.remove(&txn);
    }

    fn crash(&mut self, rng: &mut Rng) {
        let durable = self.rules.durable(self.commits.len(), rng);
        self.commits.truncate(durable);
        for known in self.sessions.values_mut() {
            *known = durable.min(*known);
        }
    }
}
