//! Tests HDFS: a NameNode and its DataNodes, which are started over SSH and called over WebHDFS.
//!
//! - [`Product`] is the entry point of `schism run hdfs`, and [`Options`] holds the settings.
//! - [`Hdfs`] manages the servers on their nodes: it installs, starts and kills them, and collects logs.
//! - [`HdfsClient`] makes the calls. The calls of each workload are in a file named after the workload.
//! - [`errors`] says for each error whether the failed call may have taken effect.

mod above;
mod blocks;
mod client;
mod configuration;
pub mod errors;
mod health;
mod jars;
mod log;
mod numbered;
mod options;
mod product;
mod registers;
mod set;
mod system;
mod unique_ids;
mod web;

pub use above::{INTERRUPTIONS, SUPERVISE, forget_replaced, replaced};
pub use client::{Clients, HdfsClient};
pub use configuration::xml;
pub use options::Options;
pub use product::Product;
pub use system::{Hdfs, LOGGING};
