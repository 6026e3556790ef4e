//! Checks the isolation level *read atomic*, taking sessions into account. A transaction must see either all writes of another
//! transaction or none. It must also see the earlier writes of its own session. A session is the sequence of one client's
//! transactions.
//!
//! Formally, there must be a commit order that keeps the order of each session and obeys the following rule. Suppose that T1 and
//! T2 both wrote x, and that T3 read T1's value. *If T3 read something from T2, or comes after T2 in the same session, then T2
//! commits before T1* (Biswas & Enea 2019). Without sessions, this is the definition of Bailis et al. 2014, 3.1.
//!
//! Among the transactions that precede T3 in its session, only the last writer of x needs to be checked: the order of the session
//! already puts all earlier writers before the last one. This last writer is found by a look-up. Like the check for read committed,
//! this check takes O(n^1.5) time for n reads and writes (Møldrup & Pavlogiannis 2025, section 3).

use super::{
    Ties, View,
    facts::Facts,
    overlap::{Keys, each_shared, sources},
};

/// Finds transactions whose writes the reader saw only in part. Records the resulting constraints on the commit order in `ties`.
pub(super) fn find(facts: &Facts, reader: u32, keys: &Keys, ties: &mut Ties) {
    let reads = facts.reads(reader);
    for (seen_at, source) in sources(reads, reader) {
        each_shared(facts, source, keys, |writer, at| {
            // Only the first read of the key counts, and only if it precedes the first read from `source`. `read_committed`
            // judges later reads. Two reads of a key with different results are reported elsewhere.
            if (at[0] as usize) < seen_at {
                ties.note(facts, View::Atomic, reader, reads[at[0] as usize], writer);
            }
        });
    }
}

/// Finds writes that the reader did not see, although they come from its own session.
pub(super) fn find_own(facts: &Facts, reader: u32, ties: &mut Ties) {
    let session = facts.session[reader as usize];
    for read in facts.reads(reader) {
        let runs = facts.runs(read.key);
        if let Ok(own) = runs.binary_search_by_key(&session, |run| run.session)
            && let Some(writer) = facts.latest(&runs[own], facts.place[reader as usize] - 1)
        {
            ties.note(facts, View::SessionAtomic, reader, *read, writer);
        }
    }
}
