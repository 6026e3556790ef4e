//! Lists the *honest* simulated services: those that have no bug and keep their consistency guarantee. The services are grouped
//! by the type of their operations.

use history::{
    Register,
    ops::{
        Bank, Consensus, Counter, Election, Guarded, Lock, Queue, Rows, Set, Snapshot, UniqueIds,
    },
};

use super::served;
use crate::{
    Promise, Simulated,
    services::{
        bank, consensus, counter, election, guarded, lock, queue,
        quorum::{Majority, Quorum},
        register::{self, Followers, Leader},
        rows, set, snapshot, unique_ids,
    },
};

/// Returns the honest registers.
pub(super) fn registers() -> Vec<Simulated<Register>> {
    let linearizable = Promise::Honest("linearizable");
    vec![
        served(
            "leader",
            "a leader answers everything",
            linearizable,
            || (Leader::new(register::Honest), register::Callers::new(true)),
        ),
        served(
            "majority-quorum",
            "reads and writes go to a majority, with write-back",
            linearizable,
            || (Quorum::new(Majority), register::Callers::new(false)),
        ),
        served(
            "followers",
            "each client reads from its follower",
            Promise::Honest("sequential"),
            || (Followers::default(), register::Callers::new(true)),
        ),
    ]
}

/// Returns the honest sets, which only grow.
pub(super) fn sets() -> Vec<Simulated<Set>> {
    vec![
        served(
            "set",
            "a set on a single node",
            Promise::Honest("linearizable"),
            || (set::OnePlace::new(set::Honest), set::Callers::default()),
        ),
        served(
            "merging-set",
            "replicas that merge",
            Promise::Honest("eventual"),
            || (set::Merging::default(), set::Callers::default()),
        ),
    ]
}

/// Returns the honest counters.
pub(super) fn counters() -> Vec<Simulated<Counter>> {
    vec![served(
        "counter",
        "a counter on a single node",
        Promise::Honest("linearizable"),
        || (counter::Sum::new(counter::Honest), counter::Callers),
    )]
}

/// Returns the honest banks.
pub(super) fn banks() -> Vec<Simulated<Bank>> {
    vec![served(
        "bank",
        "each transfer and each read happens at a single moment",
        Promise::Honest("linearizable"),
        || (bank::Accounts::new(bank::Honest), bank::Callers),
    )]
}

/// Returns the honest queues.
pub(super) fn queues() -> Vec<Simulated<Queue>> {
    vec![
        served(
            "queue",
            "delivers each message once",
            Promise::Honest("exactly-once"),
            || (queue::Broker::new(queue::Once), queue::Callers::default()),
        ),
        served(
            "at-least-once-queue",
            "delivers each message until it is acknowledged",
            Promise::Honest("at-least-once"),
            || {
                (
                    queue::Broker::new(queue::AtLeastOnce),
                    queue::Callers::default(),
                )
            },
        ),
    ]
}

/// Returns the honest locks.
pub(super) fn locks() -> Vec<Simulated<Lock>> {
    vec![served(
        "lock",
        "a lock ends with its owner's session, and each owner gets a larger token",
        Promise::Honest("mutual-exclusion"),
        || (lock::Sessions::new(lock::Honest), lock::Callers::default()),
    )]
}

/// Returns the honest services that hand out ids.
pub(super) fn unique_ids() -> Vec<Simulated<UniqueIds>> {
    vec![served(
        "unique-ids",
        "a counter that forgets nothing",
        Promise::Honest("unique-ids"),
        || {
            (
                unique_ids::Counting::new(unique_ids::Honest),
                unique_ids::Callers,
            )
        },
    )]
}

/// Returns the honest groups that elect a leader.
pub(super) fn elections() -> Vec<Simulated<Election>> {
    vec![served(
        "election",
        "nodes write their votes to the disk before they send them",
        Promise::Honest("election"),
        || (election::Group::new(election::Honest), election::Callers),
    )]
}

/// Returns the honest groups that decide on values by consensus.
pub(super) fn decisions() -> Vec<Simulated<Consensus>> {
    vec![served(
        "paxos",
        "single decisions by majorities",
        Promise::Honest("consensus"),
        || {
            (
                consensus::Paxos::new(consensus::Honest),
                consensus::Callers::default(),
            )
        },
    )]
}

/// Returns the honest snapshot stores. Each register is written once, and one read returns several registers.
pub(super) fn snapshots() -> Vec<Simulated<Snapshot>> {
    vec![served(
        "snapshot",
        "one log",
        Promise::Honest("strict-serializable"),
        || {
            (
                snapshot::Registers::new(snapshot::Honest),
                snapshot::Callers::default(),
            )
        },
    )]
}

/// Returns the honest services with groups of rows. At most one row may be inserted into each group.
pub(super) fn guarded_inserts() -> Vec<Simulated<Guarded>> {
    vec![served(
        "guarded-inserts",
        "locks on predicates",
        Promise::Honest("serializable"),
        || {
            (
                guarded::Groups::new(guarded::Honest),
                guarded::Callers::default(),
            )
        },
    )]
}

/// Returns the honest tables whose rows are written together.
pub(super) fn tables() -> Vec<Simulated<Rows>> {
    vec![served(
        "table",
        "all rows at one moment",
        Promise::Honest("atomic-commit"),
        || (rows::Table::new(rows::Honest), rows::Callers::default()),
    )]
}
