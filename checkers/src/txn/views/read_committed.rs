//! Judges the isolation level read committed, with sessions: once a transaction has seen a write of another transaction, its
//! later reads see all writes of that transaction, or newer ones.
//!
//! The rule of the level: there is an order of commits that keeps the order of each session. *If T3 read something from T2, and
//! afterwards read the value that T1 wrote to x, and T2 also wrote x, then T2 comes before T1.* This is the definition of read
//! committed by Biswas & Enea, "On the complexity of checking transactional consistency", OOPSLA 2019. Without the order of
//! sessions, Bailis et al. 2013 call it monotonic atomic view. It is stronger than Adya's PL-2, which ignores the order of
//! reads.
//!
//! After a transaction has seen T2, only its next read of x must be checked. By the same rule, the values of x that it reads
//! after that come from later writers. For each transaction that was seen, the check goes through its writes or through the
//! reader's keys, whichever are fewer. O(n^1.5) for n steps (Møldrup & Pavlogiannis, "AWDIT", PLDI 2025, section 3), times a
//! logarithm for the look-up.

use super::{
    Ties, View,
    facts::{Facts, Read},
    overlap::{Keys, each_shared},
};

/// Finds transactions whose writes the reader saw in one read, but missed in a later read.
pub(super) fn find(facts: &Facts, reader: u32, keys: &Keys, ties: &mut Ties) {
    let reads = facts.reads(reader);
    for (seen_at, source) in super::overlap::sources(reads, reader) {
        each_shared(facts, source, keys, |writer, at| {
            let after = &at[at.partition_point(|i| *i as usize <= seen_at)..];
            let others = |i: &&u32| reads[**i as usize].source != source;
            if let Some(next) = after.iter().find(others) {
                let read: Read = reads[*next as usize];
                ties.note(facts, View::Monotonic, reader, read, writer);
            }
        });
    }
}
