//! Lists the broken simulated services, grouped by type (registers, sets, queues and so on). Each service has one deliberate bug.

use history::{
    Register,
    ops::{
        Bank, Consensus, Counter, Election, Guarded, Lock, Queue, Rows, Set, Snapshot, UniqueIds,
    },
};

use super::served;
use crate::{
    Simulated,
    broken::{
        added_twice, compare_then_set, counted_twice, disordered_writes, expired_lease,
        forgotten_decision, forgotten_term, forgotten_token, forgotten_vote, forked_reads,
        lost_elements, lost_increment, lost_messages, missed_write, no_write_back, overdraft,
        own_value_first, phantom_insert, redelivery, refused_but_kept, repeated_ids,
        rollback_in_name, sloppy_quorum, stale_follower, stale_set, torn_read, torn_write,
        unsynced_log,
    },
    services::{
        bank, consensus, counter, election, guarded, lock, queue,
        quorum::Quorum,
        register::{self, Leader},
        rows, set, snapshot, unique_ids,
    },
    stores::bug,
};

/// Returns the broken registers.
pub(super) fn registers() -> Vec<Simulated<Register>> {
    vec![
        served(
            "stale-follower",
            "followers answer reads",
            bug("linearizable", "stale-read", &[]),
            || {
                (
                    Leader::new(stale_follower::ReadsAnywhere),
                    register::Callers::new(true),
                )
            },
        ),
        served(
            "unsynced-log",
            "a crash loses the end of the log",
            bug("linearizable", "lost-write", &[]),
            || {
                (
                    Leader::new(unsynced_log::Unsynced),
                    register::Callers::new(true),
                )
            },
        ),
        served(
            "compare-then-set",
            "compares and sets in separate steps",
            bug("linearizable", "forked-cas", &[]),
            || {
                (
                    Leader::new(compare_then_set::CompareThenSet),
                    register::Callers::new(true),
                )
            },
        ),
        served(
            "refused-but-kept",
            "refuses writes but keeps them",
            bug("linearizable", "aborted-read", &[]),
            || {
                (
                    Leader::new(refused_but_kept::Keeps),
                    register::Callers::new(true),
                )
            },
        ),
        served(
            "sloppy-quorum",
            "quorums of two out of five",
            bug("linearizable", "stale-read", &[]),
            || {
                (
                    Quorum::new(sloppy_quorum::TwoOfFive),
                    register::Callers::new(false),
                )
            },
        ),
        served(
            "no-write-back",
            "majorities, without write-back",
            bug("linearizable", "non-monotonic-read", &[]),
            || {
                (
                    Quorum::new(no_write_back::ReadsOnly),
                    register::Callers::new(false),
                )
            },
        ),
    ]
}

/// Returns the broken sets.
pub(super) fn sets() -> Vec<Simulated<Set>> {
    vec![
        served(
            "lost-elements",
            "a crash loses the last elements",
            bug("eventual", "lost-element", &[]),
            || {
                (
                    set::OnePlace::new(lost_elements::InMemory),
                    set::Callers::default(),
                )
            },
        ),
        served(
            "stale-set",
            "followers answer reads",
            bug("linearizable", "stale-read", &[]),
            || {
                (
                    set::OnePlace::new(stale_set::ReadsAnywhere),
                    set::Callers::default(),
                )
            },
        ),
        served(
            "added-twice",
            "a retry adds again",
            bug("eventual", "duplicate-element", &[]),
            || {
                (
                    set::OnePlace::new(added_twice::Retries),
                    set::Callers::default(),
                )
            },
        ),
    ]
}

/// Returns the broken counters.
pub(super) fn counters() -> Vec<Simulated<Counter>> {
    vec![
        served(
            "lost-increment",
            "reads, adds and writes in separate steps",
            bug("linearizable", "counter-too-low", &[]),
            || {
                (
                    counter::Sum::new(lost_increment::ReadThenWrite),
                    counter::Callers,
                )
            },
        ),
        served(
            "counted-twice",
            "a retry adds again",
            bug("linearizable", "counter-too-high", &[]),
            || {
                (
                    counter::Sum::new(counted_twice::TriesAgain),
                    counter::Callers,
                )
            },
        ),
    ]
}

/// Returns the broken banks.
pub(super) fn banks() -> Vec<Simulated<Bank>> {
    vec![
        served(
            "torn-read",
            "reads account by account",
            bug("linearizable", "wrong-total", &[]),
            || {
                (
                    bank::Accounts::new(torn_read::AccountByAccount),
                    bank::Callers,
                )
            },
        ),
        served(
            "overdraft",
            "checks the balance first and withdraws later",
            bug("linearizable", "negative-balance", &[]),
            || (bank::Accounts::new(overdraft::LooksFirst), bank::Callers),
        ),
    ]
}

/// Returns the broken queues.
pub(super) fn queues() -> Vec<Simulated<Queue>> {
    vec![
        served(
            "lost-messages",
            "a crash loses the newest messages",
            bug("at-least-once", "lost-message", &[]),
            || {
                (
                    queue::Broker::new(lost_messages::InMemory),
                    queue::Callers::default(),
                )
            },
        ),
        served(
            "redelivery",
            "redelivers messages that were not acknowledged in time",
            bug("exactly-once", "duplicate-delivery", &[]),
            || {
                (
                    queue::Broker::new(redelivery::Impatient),
                    queue::Callers::default(),
                )
            },
        ),
    ]
}

/// Returns the broken locks.
pub(super) fn locks() -> Vec<Simulated<Lock>> {
    vec![
        served(
            "expired-lease",
            "a lease that expires while its owner is still working",
            bug("mutual-exclusion", "two-owners", &[]),
            || {
                (
                    lock::Sessions::new(expired_lease::Expires),
                    lock::Callers::default(),
                )
            },
        ),
        served(
            "forgotten-token",
            "fencing tokens are reset by a crash",
            bug("mutual-exclusion", "fencing-token-backwards", &[]),
            || {
                (
                    lock::Sessions::new(forgotten_token::StartsAgain),
                    lock::Callers::default(),
                )
            },
        ),
    ]
}

/// Returns the broken services that hand out ids.
pub(super) fn unique_ids() -> Vec<Simulated<UniqueIds>> {
    vec![served(
        "repeated-ids",
        "a counter that is saved only occasionally",
        bug("unique-ids", "duplicate-id", &[]),
        || {
            (
                unique_ids::Counting::new(repeated_ids::EveryTenth),
                unique_ids::Callers,
            )
        },
    )]
}

/// Returns the broken leader-election services.
pub(super) fn elections() -> Vec<Simulated<Election>> {
    vec![
        served(
            "forgotten-vote",
            "a crash loses the vote",
            bug("election", "two-leaders", &[]),
            || {
                (
                    election::Group::new(forgotten_vote::VotesTwice),
                    election::Callers,
                )
            },
        ),
        served(
            "forgotten-term",
            "a crash loses the term",
            bug("election", "term-backwards", &[]),
            || {
                (
                    election::Group::new(forgotten_term::EveryFourth),
                    election::Callers,
                )
            },
        ),
    ]
}

/// Returns the broken consensus services.
pub(super) fn decisions() -> Vec<Simulated<Consensus>> {
    vec![
        served(
            "own-value-first",
            "a proposer that insists on its own value",
            bug("consensus", "two-decisions", &[]),
            || {
                (
                    consensus::Paxos::new(own_value_first::Insists),
                    consensus::Callers::default(),
                )
            },
        ),
        served(
            "forgotten-decision",
            "a crash loses the decision",
            bug("consensus", "decision-forgotten", &[]),
            || {
                (
                    consensus::Paxos::new(forgotten_decision::Forgets),
                    consensus::Callers::default(),
                )
            },
        ),
    ]
}

/// Returns the broken stores in which one read returns several registers.
pub(super) fn snapshots() -> Vec<Simulated<Snapshot>> {
    vec![
        served(
            "forked-reads",
            "orders writes only per client",
            bug("long-fork", "long-fork", &[]),
            || {
                (
                    snapshot::Registers::new(forked_reads::ClientByClient),
                    snapshot::Callers::default(),
                )
            },
        ),
        served(
            "disordered-writes",
            "applies writes in any order",
            bug("sequential", "sequential-violation", &[]),
            || {
                (
                    snapshot::Registers::new(disordered_writes::AsTheyCome),
                    snapshot::Callers::default(),
                )
            },
        ),
        served(
            "missed-write",
            "each shard uses its own clock",
            bug("causal-reverse", "causal-reverse", &[]),
            || {
                (
                    snapshot::Registers::new(missed_write::ClockOfEachShard),
                    snapshot::Callers::default(),
                )
            },
        ),
    ]
}

/// Returns the broken services with groups of rows. At most one row may be inserted into each group.
pub(super) fn guarded_inserts() -> Vec<Simulated<Guarded>> {
    vec![served(
        "phantom-insert",
        "locks only existing rows",
        bug("serializable", "predicate-write-skew", &[]),
        || {
            (
                guarded::Groups::new(phantom_insert::LocksRows),
                guarded::Callers::default(),
            )
        },
    )]
}

/// Returns the broken tables whose rows are written together.
pub(super) fn tables() -> Vec<Simulated<Rows>> {
    vec![
        served(
            "torn-write",
            "rows become visible one by one",
            bug("atomic-commit", "fractured-read", &[]),
            || {
                (
                    rows::Table::new(torn_write::RowByRow),
                    rows::Callers::default(),
                )
            },
        ),
        served(
            "rollback-in-name",
            "a rollback that is reported but not carried out",
            bug("atomic-commit", "aborted-read", &[]),
            || {
                (
                    rows::Table::new(rollback_in_name::LeavesIt),
                    rows::Callers::default(),
                )
            },
        ),
    ]
}
