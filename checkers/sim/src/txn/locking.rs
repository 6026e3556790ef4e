//! Simulates a store that locks items, writes in place, and undoes the writes on abort. Its isolation levels are Gray's degrees of
//! consistency, as given by Berenson et al. 1995, table 2. The anomalies that a store allows depend only on how long it keeps
//! each kind of lock. A *short* lock is kept only during the access, and a *long* lock until the end of the transaction:
//!
//! | read locks | write locks | level |
//! |---|---|---|
//! | long | long | two-phase locking: repeatable read (Adya's PL-2.99) |
//! | short | long | read committed (and monotonic atomic view, since a transaction releases all its locks at once) |
//! | none | long | read uncommitted |
//!
//! The histories here contain only reads and writes of single keys, and no predicates. Repeatable read differs from
//! serializability only for predicates, so the store in the first row of the table is serializable here.
//!
//! A transaction aborts if it has waited too long for a lock, which resolves deadlocks.

use std::collections::{BTreeMap, BTreeSet};

use history::Process;

use super::engine::{Engine, KEYS};
use crate::system::{Progress, Rng, Ticket};

/// The time for which a lock is kept.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Hold {
    /// The lock is not taken.
    None,
    /// The lock is kept during the access.
    Short,
    /// The lock is kept until the end of the transaction.
    Long,
}

/// The limit on a transaction's failed attempts to get locks. A transaction that reaches the limit aborts.
const PATIENCE: u32 = 12;

#[derive(Default)]
struct Item {
    /// All writes, with the transactions that made them.
    log: Vec<(Ticket, i64)>,
    writer: Option<Ticket>,
    readers: BTreeSet<Ticket>,
}

/// A store that uses locks.
pub(crate) struct Locking {
    read: Hold,
    write: Hold,
    items: Vec<Item>,
    /// The running transactions, and how often each has waited.
    waited: BTreeMap<Ticket, u32>,
}

impl Locking {
    pub(crate) fn new(read: Hold, write: Hold) -> Self {
        Self {
            read,
            write,
            items: (0..KEYS).map(|_| Item::default()).collect(),
            waited: BTreeMap::new(),
        }
    }

    fn wait<T>(&mut self, txn: Ticket) -> Progress<T> {
        let waited = self.waited.get_mut(&txn).expect("the transaction is open");
        *waited += 1;
        if *waited < PATIENCE {
            return Progress::Going;
        }
        self.abort(txn);
        Progress::Failed("lock-timeout")
    }

    fn release(&mut self, txn: Ticket) {
        self.waited.remove(&txn);
        for item in &mut self.items {
            item.readers.remove(&txn);
            item.writer = item.writer.filter(|writer| *writer != txn);
        }
    }
}

impl Engine for Locking {
    fn begin(&mut self, txn: Ticket, _: Process, _: &mut Rng) {
        self.waited.insert(txn, 0);
    }

    fn read(&mut self, txn: Ticket, key: usize, _: &mut Rng) -> Progress<Vec<i64>> {
        let item = &mut self.items[key];
        if self.read != Hold::None && item.writer.is_some_and(|writer| writer != txn) {
            return self.wait(txn);
        }
        if self.read == Hold::Long {
            item.readers.insert(txn);
        }
        Progress::Done(item.log.iter().map(|(_, value)| *value).collect())
    }

    fn write(&mut self, txn: Ticket, key: usize, value: i64) -> Progress<()> {
        let item = &mut self.items[key];
        let mut holders = item.readers.iter().chain(&item.writer);
        if holders.any(|holder| *holder != txn) {
            return self.wait(txn);
        }
        if self.write == Hold::Long {
            item.writer = Some(txn);
        }
        item.log.push((txn, value));
        Progress::Done(())
    }

    fn commit(&mut self, txn: Ticket, _: &mut Rng) -> Progress<()> {
        self.release(txn);
        Progress::Done(())
    }

    fn abort(&mut self, txn: Ticket) {
        self.release(txn);
        for item in &mut self.items {
            item.log.retain(|(writer, _)| *writer != txn);
        }
    }
}
