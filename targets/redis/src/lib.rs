//! Tests Redis. schism either starts the servers over SSH, or uses servers that someone else runs. There may be one server, a
//! primary with replicas and Sentinel, a Redis Cluster, or independent servers for Redlock.
//!
//! - [`Product`] is the entry point of `schism run redis`, and [`Options`] are its settings.
//! - `Redis` manages the servers on their nodes: it installs, starts and kills the servers, finds the primary, and collects logs.
//! - [`RedisClient`] makes the calls. The calls of each workload are in a file with the name of the workload.
//! - `errors` says for each error whether the failed call may have taken effect.

mod attached;
mod bank;
mod client;
mod configuration;
mod connection;
mod counter;
mod digest;
mod errors;
mod failover;
mod health;
mod info;
mod lines;
mod lock;
mod log;
mod operator;
mod options;
mod owners;
mod product;
mod queue;
mod redlock;
mod registers;
mod roles;
mod set;
mod settings;
mod slots;
mod software;
mod stored;
mod survey;
mod system;
mod transactions;
mod unique_ids;
mod written;

pub use client::RedisClient;
pub use options::{Flush, Options, Topology};
pub use product::Product;
pub(crate) use system::{PORT, Redis, SENTINEL_PORT};
