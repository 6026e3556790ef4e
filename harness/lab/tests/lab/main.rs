//! Tests of labs, which are clusters of namespaces on this machine. The tests use labs in the same way as users. They need root
//! and an sshd. Without these, they print a warning, or fail if `SCHISM_REQUIRE_LAB=1`. Every test has its own names for labs,
//! so tests can run in parallel, even while other labs are up.

#![expect(
    clippy::unwrap_used,
    clippy::print_stderr,
    reason = "a test's helpers are tests, and a skipped test must be heard"
)]

mod bench;
mod end;
mod life;
mod nodes;
