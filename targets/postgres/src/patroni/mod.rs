//! Tests PostgreSQL under Patroni, a cluster manager that elects the primary and fails over automatically. Each node runs a
//! member of etcd, Patroni, and a PostgreSQL server.

mod configuration;
mod product;
mod system;

pub use product::{Options, Product};
pub use system::Patroni;
