//! Tests Ethereum: a private chain of geth nodes, all of which seal blocks. They use the protocol clique (EIP-225), in which only
//! known accounts may seal, and which needs no mining.
//!
//! - [`Product`] is the entry point of `schism run ethereum`, and [`Options`] are its settings.
//! - [`Ethereum`] manages the nodes: it builds, starts and kills them, and collects logs.
//! - [`EthereumClient`] sends payments and waits until they are confirmed. It makes the calls of the workloads `set` and
//!   `counter`.
//! - [`errors`] says for each error whether the failed call may have taken effect.

mod access;
mod accounts;
mod chain;
mod client;
mod configuration;
mod counter;
pub mod errors;
mod health;
mod options;
mod product;
mod program;
mod replaced;
mod rpc;
mod set;
mod system;

pub use client::EthereumClient;
pub use options::{Accounts, Gcmode, Options};
pub use product::Product;
pub use system::{Ethereum, PORT};
