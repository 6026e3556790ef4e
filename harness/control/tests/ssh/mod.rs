//! Tests of how schism controls nodes over SSH. They use a real sshd on a port of this machine. If `/usr/sbin/sshd` is missing,
//! the tests print a warning and pass. Set `SCHISM_REQUIRE_SSHD=1` to make them fail instead.

#![expect(clippy::unwrap_used, reason = "a test should panic if its setup fails")]

mod commands;
mod files;
mod hosts;
mod logins;
mod losses;
mod proxies;
mod relay;
mod sshd;
mod sudo;
