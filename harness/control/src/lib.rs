//! Runs commands on the nodes of a cluster. A node can be this machine, a container on this machine, or a host that is reached
//! over SSH. The crate also defines the *capabilities* of a system under test: traits for the actions that faults need, such as
//! killing a process or finding the leader.

#[doc(hidden)]
pub mod assertions;
mod capability;
mod children;
mod command;
mod container;
mod daemon;
#[doc(hidden)]
pub mod exits;
mod health;
#[doc(hidden)]
pub mod interrupt;
mod layout;
mod local;
mod mark;
mod memory_file;
#[doc(hidden)]
pub mod meter;
mod node;
mod parcel;
mod quote;
mod remote;
#[doc(hidden)]
pub mod silence;
mod sockets;
mod ssh;
mod sudo;
mod token;
mod upgrades;

pub use capability::{
    Administration, Chore, Clocks, Cluster, DataFiles, Manner, Measure, Membership, Net, Peer,
    Primaries, Processes, Protocol, REFUSED, Slow, System,
};
#[doc(hidden)]
pub use children::Guarded;
pub use command::{Command, Output, TELLS};
pub use container::{Container, Engine, Objection};
#[doc(hidden)]
pub use daemon::Deed;
pub use daemon::{Daemon, Daemons, Supervised, WHOLE_LOG};
pub use health::{
    Digest, ENDED_AT_ONCE, Excuse, Excused, Illness, Replicas, STARVED, STOPPED, ending, starved,
    waits,
};
pub use layout::{Group, Layout, Owners};
pub use local::Local;
pub use memory_file::MemoryFile;
pub use node::Node;
pub use parcel::Parcel;
pub use quote::{Unquotable, quote};
#[doc(hidden)]
pub use remote::brief;
pub use remote::{Error, Remote, RemoteExt};
pub use sockets::{Socket, Sockets};
pub use ssh::{Auth, Endpoint, HostKeys, OpenSsh, Password, Ssh};
pub use token::{pin_tokens, token};
pub use upgrades::Upgrades;
