//! Tests clock faults on real processes. Each process reports the time that it sees: a database returns it from a query, a server
//! writes it to its log, and a Java virtual machine prints it.
//!
//! The tests need root, because they trace processes. The tests in `systems.rs` also need `redis-server`, `etcd-server`,
//! `postgresql-15` and a Java runtime. Each of these systems runs in its own namespaces.
#![expect(
    clippy::unwrap_used,
    clippy::print_stdout,
    reason = "a panic is the right way to fail a test; the tests print how long each system was stopped, because no assertion checks that time"
)]

mod agent;
mod java;
mod library;
mod life;
mod space;
mod systems;
