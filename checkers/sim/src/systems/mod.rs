//! Lists the simulated services, grouped by their operations. Each list has the honest services first, and then the broken ones.
//! A service is honest if it keeps its promises.

mod broken;
mod honest;

use history::{
    Operation, Register,
    ops::{
        Bank, Consensus, Counter, Election, Guarded, Lock, Queue, Rows, Set, Snapshot, UniqueIds,
    },
};

use crate::{
    Promise, Simulated,
    service::{Served, Service},
    system::Clients,
};

/// Returns a simulated system that consists of a service and its clients. `start` creates both anew for every run.
fn served<O, S, C>(
    name: &'static str,
    does: &'static str,
    promise: Promise,
    start: fn() -> (S, C),
) -> Simulated<O>
where
    O: Operation,
    S: Service<O> + 'static,
    C: Clients<O> + 'static,
{
    Simulated::new(name, does, promise, move || {
        let (service, clients) = start();
        (Served::new(service), clients)
    })
}

fn both<O: Operation>(
    mut honest: Vec<Simulated<O>>,
    broken: Vec<Simulated<O>>,
) -> Vec<Simulated<O>> {
    honest.extend(broken);
    honest
}

/// Returns all simulated registers.
pub fn registers() -> Vec<Simulated<Register>> {
    both(honest::registers(), broken::registers())
}

/// Returns all simulated grow-only sets.
pub fn sets() -> Vec<Simulated<Set>> {
    both(honest::sets(), broken::sets())
}

/// Returns all simulated counters.
pub fn counters() -> Vec<Simulated<Counter>> {
    both(honest::counters(), broken::counters())
}

/// Returns all simulated banks. A bank has [`ACCOUNTS`](crate::ACCOUNTS) accounts, and each account starts with the amount
/// [`BALANCE`](crate::BALANCE).
pub fn banks() -> Vec<Simulated<Bank>> {
    both(honest::banks(), broken::banks())
}

/// Returns all simulated queues.
pub fn queues() -> Vec<Simulated<Queue>> {
    both(honest::queues(), broken::queues())
}

/// Returns all simulated locks.
pub fn locks() -> Vec<Simulated<Lock>> {
    both(honest::locks(), broken::locks())
}

/// Returns all simulated services that hand out ids.
pub fn unique_ids() -> Vec<Simulated<UniqueIds>> {
    both(honest::unique_ids(), broken::unique_ids())
}

/// Returns all simulated groups that elect a leader.
pub fn elections() -> Vec<Simulated<Election>> {
    both(honest::elections(), broken::elections())
}

/// Returns all simulated groups that agree on decisions by consensus.
pub fn decisions() -> Vec<Simulated<Consensus>> {
    both(honest::decisions(), broken::decisions())
}

/// Returns all simulated stores of write-once registers. A read of such a store returns several registers at a time.
pub fn snapshots() -> Vec<Simulated<Snapshot>> {
    both(honest::snapshots(), broken::snapshots())
}

/// Returns all simulated services with groups of rows. At most one row may be inserted into each group.
pub fn guarded_inserts() -> Vec<Simulated<Guarded>> {
    both(honest::guarded_inserts(), broken::guarded_inserts())
}

/// Returns all simulated tables. Each write sets all rows of a table to one value.
pub fn tables() -> Vec<Simulated<Rows>> {
    both(honest::tables(), broken::tables())
}
