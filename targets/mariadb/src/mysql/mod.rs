//! The target for MySQL. It has its own servers, and shares the clients with the target for MariaDB.

mod excuses;
mod group;
mod members;
mod options;
mod product;
mod software;
mod system;

pub use options::{Options, Replication};
pub use product::Product;
