//! Judges the guarantees that a system gives to each session: read your writes, monotonic reads, monotonic writes, writes follow
//! reads, PRAM, causal consistency, and sequential consistency of each single key.
//!
//! [`Sessions`] is the checker. It works on histories of registers, and each guarantee has its own file. The module `ops` splits
//! a history into sessions and selects the reads to check. A session consists of the calls of one process, up to its first call
//! of unknown outcome. Real time is ignored: a session that receives no updates may read old values forever.
//!
//! The checker must know which write each read saw. It therefore checks only reads that returned the initial value, or a value
//! that was written to the key exactly once. All other reads are counted, but not checked.
//!
//! PRAM implies *read your writes*, *monotonic reads* and *monotonic writes*. Causal consistency implies these three guarantees and
//! *writes follow reads*. Sequential consistency of each key also implies all four, but only among the calls on a single key.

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
