//! Judges the isolation level read committed, with sessions. Once a reader has seen one write of a transaction T, the reader's
//! later reads must see all writes of T, or newer ones.
//!
//! The level requires an order of commits that keeps the order of each session and obeys the following rule. *Suppose that T1 and T2
//! both wrote x. If T3 read something from T2, and afterwards read x from T1, then T2 comes before T1.* This is the definition of read
//! committed by Biswas & Enea, "On the complexity of checking transactional consistency", OOPSLA 2019. Bailis et al. 2013 define
//! the same level without the order of sessions, and call it monotonic atomic view. The level is stronger than Adya's PL-2, which
//! ignores the order of reads.
//!
//! After T3 has read from T2, it is enough to check T3's next read of x from a writer other than T2. Call that writer T1. If T3
//! later reads x from another writer, the same rule puts that writer after T1, and therefore after T2. For each pair of T2 and T3,
//! the check goes through T2's writes or through T3's keys, whichever are fewer. This takes O(n^1.5) time for n steps (Møldrup &
//! Pavlogiannis, "AWDIT", PLDI 2025, section 3), times a logarithmic factor for the look-up.

use super::{
    Ties, View,
    facts::{Facts, Read},
    overlap::{Keys, each_shared},
};

/// Applies the rule above with `reader` as T3. For each T2 that the reader read from and each key x that T2 wrote, finds the next
/// read of x from another writer. Records in `ties` that this read must see T2's write, or a newer one.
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
