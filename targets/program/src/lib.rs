//! The target `program`, which tests a node program that the user has written. All nodes run the same program and speak
//! Maelstrom's protocol. A simulated network connects them.
//!
//! A program reads messages from standard input and writes messages to standard output, one JSON object per line. Every message
//! passes through a router, which is a separate process that runs schism's own binary. The router delays, loses and duplicates
//! messages at random; a seed makes these choices repeatable. During a partition, the router drops messages between the sides.
//! It also provides the services `lin-kv`, `seq-kv`, `lww-kv` and `lin-tso`. Programs are killed and paused with real signals.
//! None of this needs root.
//!
//! ```text
//! schism ──spawns──► router ──spawns──► n1 … n5     when schism ends, a pipe closes, and the router kills all programs
//!    │                 ▲ clients and commands: a Unix socket in the cluster's directory
//!    └─ commands that inject faults: `schism node program kill --dir D n1`, like those of any other target
//! ```
//!
//! The protocol is that of Maelstrom, by Kyle Kingsbury (<https://github.com/jepsen-io/maelstrom>), so that a program written for it
//! runs unchanged.

mod client;
mod clients;
mod commands;
mod errors;
mod layout;
mod message;
mod network;
mod process;
mod product;
mod router;
mod services;
mod shown;
mod story;
mod system;
mod tally;
mod topology;
mod trace;

pub use commands::node_main;
pub use network::Distribution;
pub use product::{Options, Product};
pub use shown::Shown;
pub use story::{Messages, Telling};
pub use system::{Program, ProgramConfig};
pub use tally::TALLY;
pub use topology::Topology;
