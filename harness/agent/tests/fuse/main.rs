//! Tests the filesystem that loses unsynced data. It is mounted in namespaces that end with the test, and examined through the
//! files in it.
//!
//! `tests/faults/databases.rs` tests databases on this filesystem, with the whole program and its checkers.
//!
//! The tests need root, `unshare`, `nsenter`, `setpriv`, `ip` and /dev/fuse. Without these, they print a message and are skipped,
//! or fail if `SCHISM_REQUIRE_ROOT=1`.
#![expect(clippy::unwrap_used, reason = "a test that cannot go on has failed")]

mod files;
mod life;
mod space;

/// The path of `schism-node`, the program that runs the filesystem.
const PROGRAM: &str = env!("CARGO_BIN_EXE_schism-node");
