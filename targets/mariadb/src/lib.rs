//! The target that lets schism test MariaDB. Over SSH, schism can start either a single server or a Galera cluster. It can also
//! connect to existing servers. These may run MariaDB or MySQL, since both use the same protocol.
//!
//! - [`Product`] is the entry point of `schism run mariadb`, and [`Options`] are its settings.
//! - [`Mariadb`] manages the servers on their nodes: it installs, starts and kills them, and collects logs.
//! - [`MariadbClient`] makes the calls to one server. The calls of each workload are in a file named after the workload.
//! - [`errors`] says, for each error, whether the failed call may have taken effect.

mod attached;
mod bank;
mod caveats;
mod client;
mod connection;
mod counter;
pub mod errors;
mod groups;
mod health;
mod options;
mod product;
mod queue;
mod registers;
mod released;
mod repair;
mod replicas;
mod set;
mod settings;
mod snapshot;
mod system;
mod transactions;
mod unique_ids;

pub use client::MariadbClient;
pub use options::{Isolation, Options, Writes};
pub use product::Product;
pub use system::{Mariadb, PORT};
