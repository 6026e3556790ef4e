//! The target `program` tests a node that the user has written. All nodes run the same program and speak Maelstrom's protocol. A
//! simulated network connects them.
//!
//! A program reads messages from standard input and writes messages to standard output, one JSON object per line. Every message
//! passes through a router, which is a process of schism's own binary. The router delays, loses and duplicates messages at
//! random, from a seed that makes a run repeatable. It drops messages between the sides while a partition lasts. The router also
//! provides the services `lin-kv`, `seq-kv`, `lww-kv` and `lin-tso`. Programs are killed and paused with real signals. None of
//! this needs root.
//!
//! ```text
//! schism ──spawns──► router ──spawns──► n1 … n5     a pipe from schism ends with it, and then the router kills all programs
//!    │                 ▲ clients and commands: a Unix socket in the cluster's directory
//!    └─ capability commands: `schism node program kill --dir D n1`, like those of any other target
//! ```
//!
//! The protocol is that of Maelstrom, by Kyle Kingsbury (<https://github.com/jepsen-io/maelstrom>), so that a program written for it
//! runs unchanged.

mod client;
mod clients;
mod commands;
mod layout;
mod message;
mod network;
mod process;
mod product;
mod router;
mod services;
mod story;
mod system;
mod trace;

pub use commands::node_main;
pub use product::{Options, Product};
pub use story::{Messages, Telling};
pub use system::{Program, ProgramConfig};
