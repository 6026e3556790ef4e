//! Simulates a store with eventual consistency: each write is replicated separately, and each read goes to an arbitrary replica.
//!
//! Registers behave as in Cassandra. A transaction is a batch of writes with one timestamp from a clock that may be wrong, and
//! the highest timestamp wins. Lists need another rule, because a write that arrives late with a low timestamp would insert its
//! element in front of elements that were already read. The writes to a list are therefore ordered by commit, and arrive at
//! every replica in that order.
//!
//! In the order of all writes, the writes of one transaction are never interleaved with those of another. This rules out write
//! cycles (G0), so the store provides read uncommitted (PL-1). It guarantees nothing more.

use std::collections::{BTreeMap, BTreeSet};

use history::Process;
use rand::RngExt;

use super::engine::{Engine, Objects};
use crate::system::{Progress, Rng, Ticket};

/// A timestamp, a transaction, and the position of a write in the transaction.
type Stamp = (u64, Ticket, usize);

struct Write {
    stamp: Stamp,
    key: usize,
    value: i64,
}

const REPLICAS: usize = 3;
/// The limit on clock skew: a clock may be behind, but only by less than this. It is never ahead.
const SKEW: u64 = 8;

/// A store whose replicas converge.
pub(crate) struct Eventual {
    objects: Objects,
    now: u64,
    writes: Vec<Write>,
    /// The writes that have arrived at each replica.
    replicas: Vec<BTreeSet<usize>>,
    running: BTreeMap<Ticket, Vec<(usize, i64)>>,
}

impl Eventual {
    pub(crate) fn new(objects: Objects) -> Self {
        Self {
            objects,
            now: SKEW,
            writes: Vec::new(),
            replicas: vec![BTreeSet::new(); REPLICAS],
            running: BTreeMap::new(),
        }
    }

    /// Returns whether a write may arrive at a replica. For a list, all earlier writes to the list must have arrived before.
    fn ready(&self, at: usize, replica: usize) -> bool {
        let (arrived, key) = (&self.replicas[replica], self.writes[at].key);
        let mut before = (0..at).filter(|other| self.writes[*other].key == key);
        self.objects == Objects::Registers || before.all(|other| arrived.contains(&other))
    }
}

impl Engine for Eventual {
    fn begin(&mut self, txn: Ticket, _: Process, _: &mut Rng) {
        self.running.insert(txn, Vec::new());
    }

    fn read(&mut self, txn: Ticket, key: usize, rng: &mut Rng) -> Progress<Vec<i64>> {
        let arrived = &self.replicas[rng.random_range(0..REPLICAS)];
        let writes = arrived.iter().map(|at| &self.writes[*at]);
        let mut found: Vec<&Write> = writes.filter(|write| write.key == key).collect();
        found.sort_by_key(|write| write.stamp);
        let own = self.running[&txn].iter().filter(|(k, _)| *k == key);
        let log = found.iter().map(|write| write.value);
        Progress::Done(log.chain(own.map(|(_, value)| *value)).collect())
    }

    fn write(&mut self, txn: Ticket, key: usize, value: i64) -> Progress<()> {
        let own = self.running.get_mut(&txn).expect("a running transaction");
        own.push((key, value));
        Progress::Done(())
    }

    fn commit(&mut self, txn: Ticket, rng: &mut Rng) -> Progress<()> {
        self.now += 1;
        let clock = match self.objects {
            Objects::Lists => self.now,
            Objects::Registers => self.now - rng.random_range(0..SKEW),
        };
        let near = rng.random_range(0..REPLICAS);
        let own = self.running.remove(&txn).expect("a running transaction");
        for (place, (key, value)) in own.into_iter().enumerate() {
            let (at, stamp) = (self.writes.len(), (clock, txn, place));
            self.writes.push(Write { stamp, key, value });
            if self.ready(at, near) {
                self.replicas[near].insert(at);
            }
        }
        Progress::Done(())
    }

    fn abort(&mut self, txn: Ticket) {
        self.running.remove(&txn);
    }

    /// Lets a write arrive at a replica.
    fn background(&mut self, rng: &mut Rng) {
        let replica = rng.random_range(0..REPLICAS);
        let arrived = &self.replicas[replica];
        let missing = (0..self.writes.len()).filter(|at| !arrived.contains(at));
        let ready = missing.filter(|at| self.ready(*at, replica));
        let ready: Vec<usize> = ready.take(6).collect();
        if !ready.is_empty() {
            self.replicas[replica].insert(ready[rng.random_range(0..ready.len())]);
        }
    }
}
