//! The crate for authors of targets. A target is the code with which schism tests one database system. The crate has one trait
//! for each workload. A workload is a kind of test with its own calls. The methods of a trait are the usual operations of a
//! database client, such as `read` and `write`.
//!
//! The author of a target must answer one question that the other crates cannot answer: *what does this error say about the
//! call?* A call that was refused before it was sent certainly did not happen. A call whose answer was lost may have happened, or
//! may still happen. [`Certainty`] distinguishes these two cases. Every target must implement the method `classify`, which
//! returns the `Certainty` of an error.
//!
//! A target is made of three parts. Its [`Product`] is what the user names: the options, and the classes of errors. Given options
//! and nodes, it returns a [`Service`], which has a client for each workload, the promises and the caveats. The service contains a
//! [`control::System`], which installs, starts and stops the servers.
//!
//! A wrong [`Certainty::DidNotHappen`] makes a correct database look broken. An unnecessary
//! [`Certainty::MayHaveHappened`] only makes the check slower. If in doubt, choose `MayHaveHappened`.
//!
//! ```
//! use schism_kit::{AsClient, Certainty, Key, Registers, Session};
//!
//! /// A client of a database that has nothing in it and accepts nothing.
//! struct Void;
//!
//! #[derive(Debug)]
//! struct ReadOnly;
//! impl std::fmt::Display for ReadOnly {
//!     fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
//!         f.write_str("the void accepts nothing")
//!     }
//! }
//!
//! impl Session for Void {
//!     type Error = ReadOnly;
//!     fn classify(_: &ReadOnly) -> (Certainty, &'static str) {
//!         (Certainty::DidNotHappen, "read-only")
//!     }
//! }
//!
//! impl Registers for Void {
//!     async fn read(&mut self, _: &Key) -> Result<Option<i64>, ReadOnly> {
//!         Ok(None)
//!     }
//!     async fn write(&mut self, _: &Key, _: i64) -> Result<(), ReadOnly> {
//!         Err(ReadOnly)
//!     }
//! }
//!
//! // The runner, which makes the calls of a run, uses the client through `AsClient`.
//! let _client = AsClient(Void);
//! ```

mod asking;
mod attached;
mod bank;
mod broadcast;
mod consumer;
mod counter;
mod dialer;
mod echo;
mod election;
mod encryption;
mod error;
mod error_table;
mod facts;
mod failure_policy;
pub mod http;
mod job;
mod lock;
mod log;
mod maven;
mod nodes;
mod padding;
mod product;
mod queue;
mod register;
mod release;
mod revisions;
mod rows;
mod server_each;
mod servers;
mod service;
mod session;
mod set;
pub mod sql;
mod survey;
mod tables;
mod transactions;
mod unique_ids;

pub use asking::{ask_all, ask_first, block_on, first_failure, within};
pub use attached::{Attached, ExternalServers};
pub use bank::Bank;
pub use broadcast::Broadcast;
pub use checkers::{Caveat, caveat};
pub use consumer::{Consumer, Holding};
pub use control::{Digest, Excuse, Excused, Node, Replicas};
pub use counter::Counter;
pub use dialer::{Connection, Dialer};
pub use echo::Echo;
pub use election::Election;
#[cfg(feature = "tls")]
pub use encryption::handshake;
pub use encryption::{Attaching, ClientCertificate, Encryption};
pub use error::{CallError, ConnectError};
pub use error_table::{
    COMMON_CLASSES, ErrorClass, ErrorRow, ErrorTable, NOT_HELD, OVER_QUOTA, UNLISTED,
};
pub use facts::{ImageSettings, Stated};
pub use failure_policy::FailurePolicy;
pub use history::{CORRUPT_VALUE, Key, Seen, TxnCall, TxnOp, TxnReturn, TxnStep, ops::JobState};
pub use job::Job;
pub use lock::Lock;
pub use log::Log;
pub use maven::{Jars, JavaServer};
pub use nodes::{Complaint, QUIETLY, Unhealthy, all_run, check_health, clear, install};
pub use padding::Padding;
pub use product::Product;
pub use queue::Queue;
pub use register::Registers;
pub use release::{Deployment, FetchError, Release, Software, Source, Timers, Tiny, Version, Way};
pub use revisions::Revised;
pub use rows::{Groups, Snapshot, TimestampedRows};
pub use runner::{Client, NO_CONNECTION, Target, sent_to};
pub use server_each::most_named;
pub use servers::{Login, Server, Servers, Tls, host_port};
pub use service::{ClientFactory, Connector, Service};
pub use session::{AsClient, Session, WorkloadClient};
pub use set::Set;
pub use survey::{Need, Unknown};
pub use tables::Rows;
pub use transactions::Transactions;
pub use unique_ids::UniqueIds;
pub use workloads::Lacks;

/// What an error says about the call that it ended: whether the call may have happened.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Certainty {
    /// The call did not happen and never will.
    DidNotHappen,
    /// The call may have happened, or may still happen.
    MayHaveHappened,
}

/// Returns the text of an error and its causes in one line.
pub fn causes(error: &dyn std::error::Error) -> String {
    let mut text = error.to_string();
    let mut cause = error.source();
    while let Some(e) = cause {
        let more = e.to_string();
        if !text.contains(&more) {
            text.push_str(": ");
            text.push_str(&more);
        }
        cause = e.source();
    }
    text
}
