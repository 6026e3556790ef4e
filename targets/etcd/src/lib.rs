//! Tests etcd. schism starts any release of etcd over SSH, and calls it through its HTTP/JSON gateway.
//!
//! - [`Product`] is the entry point of `schism run etcd`.
//! - [`Etcd`] manages the members on their nodes: it installs, starts, kills and pauses them, finds the leader, and collects logs.
//! - [`Clients`] opens clients, and [`EtcdClient`] is one of them. The calls of each workload are in a file with the name of the
//!   workload.
//! - [`gateway`] sends the requests, and [`errors`] says for each error whether the failed call may have taken effect.

mod access;
mod administration;
mod attached;
mod catalogue;
pub mod client;
mod compaction;
mod election;
pub mod errors;
pub mod gateway;
mod lease;
mod lock;
mod membership;
mod product;
mod registers;
mod replicas;
mod requests;
mod revisions;
mod security;
mod set;
mod software;
mod stream;
mod survey;
mod system;
mod tables;
mod transactions;
mod watch;

pub use client::{Clients, EtcdClient};
pub use lease::LEASE;
pub use product::{Options, Product};
pub use system::{CLIENT_PORT, Etcd};
