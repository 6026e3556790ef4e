//! Tests databases for which schism has no client of its own. The user supplies an *adapter*: a file that describes the HTTP
//! request for each call, or that names a program that makes the calls.
//!
//! - [`AdapterFile`] is the file. It says how calls become requests and answers become outcomes, or it names the program that
//!   does this. It can also say how to start a node. [`Ops`] are its requests, for any workload.
//! - [`AdapterTarget`] opens clients, and [`AdapterClient`] is one of them. It uses [`http`] or [`stdio`].
//! - [`Launched`] starts the database on the nodes of a cluster. [`Attached`] is a database that is already running.
//! - [`conformance`] tests whether an adapter tells the truth, before any verdict relies on it.
//!
//! An adapter maps each call to `ok`, to `fail` (it certainly did not happen) or to `info` (it may have happened). If the
//! adapter cannot tell how a call that writes has ended, the outcome is `info`. A read that failed is always `fail`, which is
//! safe because it changed nothing.

mod address;
mod call;
mod client;
pub mod conformance;
mod file;
pub mod http;
mod ops;
mod rules;
pub mod spoken;
pub mod stdio;
mod system;
mod template;

pub use address::Address;
pub use call::Asked;
pub use client::{AdapterClient, AdapterTarget, Complaints};
pub use file::{AdapterFile, BadAdapter, Launch, Means, Words};
pub use ops::{Ops, Request, example};
pub use rules::{Outcomes, Symptom, Verdict};
pub use system::{Attached, Launched, Offers};
