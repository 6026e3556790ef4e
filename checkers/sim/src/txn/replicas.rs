//! Simulates a replicated store. Each replica commits transactions on its own, and later sends each whole transaction to the other
//! replicas. A transaction reads from the replica of its session, or occasionally from another replica. It sees the state that the
//! replica had when the transaction began.
//!
//! All replicas agree on the order of the writes to a key: before a replica commits a write, it fetches the earlier writes to the
//! same key. Otherwise, replicas could order the elements of a list differently, and the order of a register's versions would be
//! unknown.
//!
//! Two rules decide the isolation level. The first says which transactions a replica must already have before it can receive a
//! given transaction. The second says whether two concurrent writers of a key may both commit:
//!
//! | what the receiving replica must have | both may commit | level |
//! |---|---|---|
//! | everything that the committing replica had | no | parallel snapshot isolation (Sovran et al. 2011) |
//! | everything that the committing replica had, including what the session wrote or saw | yes | causal (Lloyd et al. 2011, COPS) |
//! | the session's earlier writes, and the writes that the transaction overwrites | yes | PRAM (Lipton & Sandberg 1988) |

use std::collections::{BTreeMap, BTreeSet};

use history::Process;
use rand::RngExt;

use super::engine::Engine;
use crate::{
    schedule::{NODES, node_of},
    system::{Progress, Rng, Ticket},
};

/// A set of transactions, given by their numbers in the order of commits.
pub(crate) type Set = BTreeSet<usize>;

/// The rules that decide the isolation level.
pub(crate) trait Rules {
    /// Returns whether a replica must fetch everything that a session wrote or saw before answering that session.
    fn sessions(&self) -> bool;

    /// Returns whether a transaction aborts on a write conflict, that is, if its snapshot lacks the latest version of a key that
    /// it writes.
    fn first_committer_wins(&self) -> bool {
        false
    }

    /// Returns the transactions that must be delivered before a given transaction. `of` is the past of that transaction.
    fn needs(&self, of: Past<'_>) -> Set;
}

/// The transactions that came before a transaction.
pub(crate) struct Past<'a> {
    /// The transactions that its replica had at the time of the commit.
    pub(crate) replica: &'a Set,
    /// The earlier writes of its session.
    pub(crate) session: &'a Set,
    /// The last writers of the keys that it wrote.
    pub(crate) replaced: &'a Set,
}

/// The rules for parallel snapshot isolation. Each replica may have transactions that the others lack, but concurrent writers of
/// a key do not both commit.
pub(crate) struct Parallel;

impl Rules for Parallel {
    fn sessions(&self) -> bool {
        false
    }
    fn first_committer_wins(&self) -> bool {
        true
    }
    fn needs(&self, of: Past<'_>) -> Set {
        of.replica.clone()
    }
}

/// The rules for causal consistency. A transaction is delivered only after everything that it depends on.
pub(crate) struct Causal;

impl Rules for Causal {
    fn sessions(&self) -> bool {
        true
    }
    fn needs(&self, of: Past<'_>) -> Set {
        of.replica.clone()
    }
}

/// The rules for PRAM. The writes of each session are delivered in order.
pub(crate) struct Pram;

impl Rules for Pram {
    fn sessions(&self) -> bool {
        true
    }
    fn needs(&self, of: Past<'_>) -> Set {
        of.session | of.replaced
    }
}

struct Running {
    session: Process,
    replica: usize,
    snapshot: Set,
    wrote: Vec<(usize, i64)>,
}

/// The transactions that a session has committed, and those that it has seen.
#[derive(Default)]
struct Session {
    wrote: Set,
    saw: Set,
}

/// A transaction that committed.
struct Commit {
    writes: Vec<(usize, i64)>,
    needs: Set,
}

/// A store with a few replicas.
pub(crate) struct Replicas<R> {
    rules: R,
    commits: Vec<Commit>,
    /// The transactions that each replica has.
    replicas: Vec<Set>,
    running: BTreeMap<Ticket, Running>,
    sessions: BTreeMap<Process, Session>,
}

const REPLICAS: usize = NODES;
/// On average, one in this many transactions goes to a random replica instead of the replica of its session.
const MOVES: u32 = 5;

impl<R: Rules> Replicas<R> {
    pub(crate) fn new(rules: R) -> Self {
        Self {
            rules,
            commits: Vec::new(),
            replicas: vec![Set::new(); REPLICAS],
            running: BTreeMap::new(),
            sessions: BTreeMap::new(),
        }
    }

    /// Delivers transactions to a replica, together with all transactions that must be delivered before them.
    fn fetch(&mut self, replica: usize, wanted: &Set) {
        let has = &mut self.replicas[replica];
        let mut missing: Vec<usize> = wanted.difference(has).copied().collect();
        while let Some(commit) = missing.pop() {
            if has.insert(commit) {
                missing.extend(self.commits[commit].needs.difference(has));
            }
        }
    }

    /// Returns the last transaction that wrote to each of these keys.
    fn last_writers(&self, keys: &[(usize, i64)]) -> Set {
        let last = |key: usize| {
            let wrote = |commit: &Commit| commit.writes.iter().any(|(k, _)| *k == key);
            self.commits.iter().rposition(wrote)
        };
        keys.iter().filter_map(|(key, _)| last(*key)).collect()
    }
}

impl<R: Rules> Engine for Replicas<R> {
    fn begin(&mut self, txn: Ticket, session: Process, rng: &mut Rng) {
        let replica = match rng.random_range(0..MOVES) {
            0 => rng.random_range(0..REPLICAS),
            _ => usize::from(node_of(session).0),
        };
        if self.rules.sessions()
            && let Some(past) = self.sessions.get(&session)
        {
            let past = &past.saw | &past.wrote;
            self.fetch(replica, &past);
        }
        let running = Running {
            session,
            replica,
            snapshot: self.replicas[replica].clone(),
            wrote: Vec::new(),
        };
        self.running.insert(txn, running);
    }

    fn read(&mut self, txn: Ticket, key: usize, _: &mut Rng) -> Progress<Vec<i64>> {
        let txn = &self.running[&txn];
        let others = txn.snapshot.iter().flat_map(|c| &self.commits[*c].writes);
        let log = others.chain(&txn.wrote).filter(|(k, _)| *k == key);
        Progress::Done(log.map(|(_, value)| *value).collect())
    }

    fn write(&mut self, txn: Ticket, key: usize, value: i64) -> Progress<()> {
        let txn = self.running.get_mut(&txn).expect("a running transaction");
        txn.wrote.push((key, value));
        Progress::Done(())
    }

    fn commit(&mut self, txn: Ticket, _: &mut Rng) -> Progress<()> {
        let txn = self.running.remove(&txn).expect("a running transaction");
        let replaced = self.last_writers(&txn.wrote);
        if self.rules.first_committer_wins() && !replaced.is_subset(&txn.snapshot) {
            return Progress::Failed("conflict");
        }
        let mut saw = txn.snapshot;
        if !txn.wrote.is_empty() {
            self.fetch(txn.replica, &replaced);
            let session = self.sessions.entry(txn.session).or_default();
            let needs = self.rules.needs(Past {
                replica: &self.replicas[txn.replica],
                session: &session.wrote,
                replaced: &replaced,
            });
            let commit = self.commits.len();
            session.wrote.insert(commit);
            saw.insert(commit);
            self.replicas[txn.replica].insert(commit);
            self.commits.push(Commit {
                writes: txn.wrote,
                needs,
            });
        }
        let session = self.sessions.entry(txn.session).or_default();
        session.saw.append(&mut saw);
        Progress::Done(())
    }

    fn abort(&mut self, txn: Ticket) {
        self.running.remove(&txn);
    }

    /// Delivers one transaction to one replica, if the replica has everything that the transaction needs.
    fn background(&mut self, rng: &mut Rng) {
        let has = &mut self.replicas[rng.random_range(0..REPLICAS)];
        let missing = (0..self.commits.len()).filter(|commit| !has.contains(commit));
        let ready = missing.filter(|commit| self.commits[*commit].needs.is_subset(has));
        let ready: Vec<usize> = ready.collect();
        if !ready.is_empty() {
            has.insert(ready[rng.random_range(0..ready.len())]);
        }
    }
}
