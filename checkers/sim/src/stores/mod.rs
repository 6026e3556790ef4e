//! Lists all simulated transactional stores, both the correct ones and those with a deliberate bug.

mod broken;
mod honest;

use history::Txn;

use crate::{
    Bug, Objects, Promise, Simulated,
    txn::engine::{Engine, Random, Transactions},
};

/// Returns all transactional stores. The stores without a bug come first, from the strongest isolation level to the weakest.
/// `objects` decides whether the keys hold lists or registers.
pub fn stores(objects: Objects) -> Vec<Simulated<Txn>> {
    let mut all = honest::stores(objects);
    all.extend(broken::stores(objects));
    all
}

/// Returns the store with this name.
pub fn store(name: &str, objects: Objects) -> Option<Simulated<Txn>> {
    stores(objects).into_iter().find(|store| store.name == name)
}

pub(crate) fn simulated<E: Engine + 'static>(
    name: &'static str,
    does: &'static str,
    promise: Promise,
    objects: Objects,
    engine: impl Fn() -> E + Send + Sync + 'static,
) -> Simulated<Txn> {
    Simulated::new(name, does, promise, move || {
        let engine = Box::new(engine());
        (Transactions::new(engine, objects), Random::new(objects))
    })
}

/// Describes the bug of a store. `promised` is the isolation level that the store claims, and `code` names the anomaly that the
/// bug causes. `keeps` lists the levels that the store satisfies despite the bug.
pub(crate) fn bug(
    promised: &'static str,
    code: &'static str,
    keeps: &'static [&'static str],
) -> Promise {
    Promise::Broken(Bug {
        promised,
        code,
        keeps,
    })
}
