//! Judges the guarantees that a system gives to each session: read your writes, monotonic reads, monotonic writes, writes follow
//! reads, PRAM, causal consistency, and sequential consistency of each single key.
//!
//! [`Sessions`] is the checker, which judges registers. Each guarantee has its own file. The module `ops` defines what a session
//! is and which reads count: a session is a process until its first call of unknown outcome. Real time is ignored: a session
//! that receives no updates may read old values forever. A value must be written only once per key, because only then does a
//! read of this value show which write it saw. Other values are ignored and counted.
//!
//! PRAM implies the first three guarantees, and causal consistency implies the first four. Sequential consistency of keys also
//! implies the first four, as far as a single key can show them.

mod causal;
mod monotonic_reads;
mod monotonic_writes;
mod ops;
mod pram;
mod read_your_writes;
mod seen;
mod sequential;
mod sessions;
mod shrink;
mod versions;
mod writes_follow_reads;

#[cfg(test)]
mod differential;
#[cfg(test)]
mod textbook;

pub use sessions::{Guarantee, Sessions};
