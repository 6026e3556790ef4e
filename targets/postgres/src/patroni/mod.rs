//! Tests PostgreSQL under Patroni, a cluster manager that elects the primary and fails over automatically. Each node runs
//! Patroni, a PostgreSQL server, and a member of an etcd cluster.

mod configuration;
pub(crate) mod mode;
mod product;
mod system;

pub use product::{Options, Product};
pub use system::Patroni;
