//! Tests of labs, which are clusters of namespaces on this machine. The tests use labs just as users do. They need root and an
//! sshd. Every test uses its own lab names, so tests can run in parallel, even while other labs are up.

#![expect(clippy::unwrap_used, reason = "test helpers may unwrap")]

mod bench;
mod end;
mod life;
mod nodes;
