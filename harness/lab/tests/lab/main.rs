//! Tests of labs, which are clusters of namespaces on this machine. The tests use labs just as users do. They need root and an
//! sshd. If either is missing, the tests print a warning and are skipped, or fail if `SCHISM_REQUIRE_LAB=1`. Every test uses its
//! own lab names, so tests can run in parallel, even while other labs are up.

#![expect(
    clippy::unwrap_used,
    clippy::print_stderr,
    reason = "test helpers may unwrap, and a skipped test must print a warning"
)]

mod bench;
mod end;
mod life;
mod nodes;
