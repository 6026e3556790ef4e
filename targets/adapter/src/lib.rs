//! Tests databases for which schism has no client of its own. The user supplies an *adapter*: a file that either describes the
//! HTTP request for each call, or names a program that makes the calls.
//!
//! - [`AdapterFile`] is the parsed file. It says how to translate calls into requests and answers into outcomes, or it names a
//!   program that translates them. The file can also say how to start a node. [`Ops`] holds the file's requests, by workload.
//! - [`AdapterTarget`] opens clients. Each client is an [`AdapterClient`], which makes its calls through `http` or [`stdio`].
//! - [`Launched`] starts the database on the nodes of a cluster. [`Attached`] is a database that is already running.
//! - [`conformance`] tests whether an adapter reports outcomes correctly, before any verdict relies on the adapter.
//!
//! An adapter maps each call to `ok`, to `fail` (it certainly did not happen) or to `info` (it may have happened). If the
//! adapter cannot tell how a write ended, the outcome is `info`. An unsuccessful read is always `fail`, which is safe because a
//! read changes nothing. A stored value that no client could have written fails the run.

mod address;
mod call;
mod client;
pub mod conformance;
mod contained;
mod declared;
mod driver_ref;
mod errors;
mod file;
mod garbage;
mod health;
mod http;
mod jinja;
pub mod json_workload;
mod keys;
mod launch;
mod launched;
mod library;
mod logs;
mod operations;
mod ops;
mod options;
mod place;
mod plan;
mod primary;
mod reach;
mod release;
mod roles;
mod rules;
mod shipment;
pub mod stdio;
mod system;
mod template;
mod transport;

pub use address::Address;
pub use call::Asked;
pub use client::{AdapterClient, AdapterTarget, Complaints};
pub use contained::Contained;
pub use driver_ref::{CLIENTS, DriverRef};
pub use errors::ERROR_CLASSES;
pub use file::{AdapterFile, BadAdapter, Means, Words};
pub use keys::keys;
pub use launch::Launch;
pub use launched::Launched;
pub use library::{library_ends, node_main};
pub use ops::{Ops, Request, example};
pub use options::Declared;
pub use place::mistake as mistake_at;
pub use rules::{Outcomes, Symptom, Verdict};
pub use system::Attached;
