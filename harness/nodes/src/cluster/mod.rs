//! The nodes of a run: how to reach them, what they lack, and the data that a run leaves on them.

pub mod access;
pub mod addresses;
pub mod clients;
pub mod deployed;
pub mod lease;
pub mod logins;
pub mod namespaces;
pub mod needs;
pub mod ownership;
pub mod runtime;
pub(crate) mod ssh_config;
pub mod supervisors;
