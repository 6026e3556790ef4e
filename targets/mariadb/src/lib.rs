//! Tests MariaDB: one server or a Galera cluster that is started over SSH, or servers that other people run. Such servers may
//! also run MySQL, which uses the same protocol.
//!
//! - [`Product`] is the entry point of `schism run mariadb`, and [`Options`] are its settings.
//! - [`Mariadb`] manages the servers on their nodes: it installs, starts and kills them, and collects logs.
//! - [`MariadbClient`] makes the calls to one server. The calls of each workload are in a file named after the workload.
//! - [`errors`] says what each error means for the call that it ended.

mod bank;
mod client;
mod connection;
mod counter;
pub mod errors;
mod groups;
mod options;
mod others;
mod product;
mod queue;
mod registers;
mod repair;
mod set;
mod snapshot;
mod system;
mod transactions;
mod unique_ids;

pub use client::MariadbClient;
pub use options::{Isolation, Options, Writes};
pub use product::Product;
pub use system::{Mariadb, PORT};
