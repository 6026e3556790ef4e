//! Tests of how schism controls nodes over SSH. They use a real sshd on a port of this machine.

#![expect(clippy::unwrap_used, reason = "a test should panic if its setup fails")]

mod commands;
mod files;
mod hosts;
mod logins;
mod losses;
mod relay;
mod sshd;
mod sudo;
