//! Tests the FUSE filesystem that loses unsynced data. Each test mounts the filesystem in temporary namespaces, and examines it
//! by reading and writing files.
//!
//! `tests/faults/databases.rs` tests databases on this filesystem, with the whole program and its checkers.
//!
//! The tests need root, `unshare`, `nsenter`, `setpriv`, `ip` and /dev/fuse.
#![expect(
    clippy::unwrap_used,
    reason = "a panic is the right way to fail a test"
)]

mod files;
mod kernel;
mod life;
mod moments;
mod space;

/// The path of `schism-node`, the program that runs the filesystem.
const PROGRAM: &str = env!("CARGO_BIN_EXE_schism-node");
