//! Simulated systems, whose histories are used to test the checkers. Honest systems keep their promises, and broken systems have
//! one named bug each. Some of the systems are transactional stores. In the history of an honest store, a checker must find
//! exactly the anomalies that the store's isolation level allows in theory. In the history of a broken store, the checker must
//! find the bug and report it under the right name.
//!
//! The simulation is pure and deterministic: it has virtual time and no threads, and the same seed gives the same history. It
//! simulates concurrency: a scheduler interleaves the steps of many clients' calls, loses answers, and crashes the system.
//!
//! ```
//! use history::History;
//! use schism_sim::{Objects, nodes};
//!
//! let store = schism_sim::store("write-skew", Objects::Lists).expect("this store exists");
//! let events = store.run(1, 100, 5);
//! let history = History::new(nodes(), events).expect("well formed");
//! assert_eq!(history.spans().len(), 100);
//! ```

mod broken;
mod schedule;
mod service;
mod services;
mod simulated;
mod stores;
mod system;
mod systems;
mod txn;

pub use schedule::{Load, nodes};
pub use services::bank::{ACCOUNTS, BALANCE};
pub use simulated::{Bug, Promise, Simulated};
pub use stores::{store, stores};
pub use systems::{
    banks, counters, decisions, elections, guarded_inserts, locks, queues, registers, sets,
    snapshots, tables, unique_ids,
};
pub use txn::Objects;
