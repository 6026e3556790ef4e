//! Simulates a store with multiversion timestamp ordering (Reed 1978; Bernstein, Hadzilacos & Goodman 1987, 5.2). Each
//! transaction gets a timestamp when it begins. It reads versions with lower timestamps. If the writer of such a version is still
//! running, the reader waits for the writer to finish. A write is refused if a transaction with a higher timestamp has already
//! read the key. The order of timestamps is a serial order. Whether this order also follows real time depends on the clock that
//! gives the timestamps:
//!
//! | clock | isolation level of the store |
//! |---|---|
//! | one shared by all nodes | strict serializable |
//! | a skewed clock on each node, but the timestamps of a session always increase | strong session serializable |
//! | a skewed clock on each node | serializable |

use std::collections::BTreeMap;

use history::Process;
use rand::RngExt;

use super::engine::{Engine, KEYS};
use crate::system::{Progress, Rng, Ticket};

/// The rules of the store: how transactions get their timestamps, and which writes come too late.
pub(crate) trait Rules {
    /// Returns the time that a session's node reads from its clock. `now` is the true time, and `last`
    /// is the session's last timestamp.
    fn clock(&self, now: u64, last: u64, rng: &mut Rng) -> u64;

    /// Returns whether a write comes too late. `read_at` is the highest timestamp of a transaction that has read the key.
    fn late(&self, read_at: Stamp, write: Stamp) -> bool {
        read_at > write
    }
}

/// A timestamp: a time and a transaction number. The number makes the timestamp unique.
pub(crate) type Stamp = (u64, Ticket);

/// The bound on clock skew: a skewed clock is behind the true time by less than this amount.
const SKEW: u64 = 12;

/// The rules of a store with a single clock.
pub(crate) struct OneClock;

impl Rules for OneClock {
    fn clock(&self, now: u64, _: u64, _: &mut Rng) -> u64 {
        now
    }
}

/// The rules of a store with skewed clocks. Despite the skew, the timestamps of each session always increase.
pub(crate) struct SessionClocks;

impl Rules for SessionClocks {
    fn clock(&self, now: u64, last: u64, rng: &mut Rng) -> u64 {
        WrongClocks.clock(now, last, rng).max(last + 1)
    }
}

/// The rules of a store with skewed clocks.
pub(crate) struct WrongClocks;

impl Rules for WrongClocks {
    fn clock(&self, now: u64, _: u64, rng: &mut Rng) -> u64 {
        now.saturating_sub(rng.random_range(0..SKEW))
    }
}

#[derive(Default)]
struct Item {
    /// The values that were written at each timestamp, and whether they are committed.
    versions: BTreeMap<Stamp, (Vec<i64>, bool)>,
    /// The highest timestamp of a transaction that has read the item.
    read_at: Stamp,
}

/// A store that orders transactions by timestamps.
pub(crate) struct Timestamps<R> {
    rules: R,
    now: u64,
    items: Vec<Item>,
    stamps: BTreeMap<Ticket, Stamp>,
    sessions: BTreeMap<Process, u64>,
}

impl<R> Timestamps<R> {
    pub(crate) fn new(rules: R) -> Self {
        Self {
            rules,
            now: SKEW,
            items: (0..KEYS).map(|_| Item::default()).collect(),
            stamps: BTreeMap::new(),
            sessions: BTreeMap::new(),
        }
    }
}

impl<R: Rules> Engine for Timestamps<R> {
    fn begin(&mut self, txn: Ticket, session: Process, rng: &mut Rng) {
        self.now += 1;
        let last = self.sessions.entry(session).or_default();
        *last = self.rules.clock(self.now, *last, rng);
        self.stamps.insert(txn, (*last, txn));
    }

    fn read(&mut self, txn: Ticket, key: usize, _: &mut Rng) -> Progress<Vec<i64>> {
        let (item, stamp) = (&mut self.items[key], self.stamps[&txn]);
        let pending = |(at, (_, committed)): (&Stamp, &(Vec<i64>, bool))| *at < stamp && !committed;
        if item.versions.iter().any(pending) {
            return Progress::Going;
        }
        item.read_at = item.read_at.max(stamp);
        let visible = item.versions.range(..=stamp);
        Progress::Done(visible.flat_map(|(_, (log, _))| log.clone()).collect())
    }

    fn write(&mut self, txn: Ticket, key: usize, value: i64) -> Progress<()> {
        let (item, stamp) = (&mut self.items[key], self.stamps[&txn]);
        if self.rules.late(item.read_at, stamp) {
            self.abort(txn);
            return Progress::Failed("timestamp-too-old");
        }
        item.versions.entry(stamp).or_default().0.push(value);
        Progress::Done(())
    }

    fn commit(&mut self, txn: Ticket, _: &mut Rng) -> Progress<()> {
        let stamp = self.stamps.remove(&txn).expect("`txn` is running");
        for item in &mut self.items {
            if let Some((_, committed)) = item.versions.get_mut(&stamp) {
                *committed = true;
            }
        }
        Progress::Done(())
    }

    fn abort(&mut self, txn: Ticket) {
        if let Some(stamp) = self.stamps.remove(&txn) {
            for item in &mut self.items {
                item.versions.remove(&stamp);
            }
        }
    }
}
