//! Checks the guarantee *monotonic writes*: the writes of a session to a key are seen in the session's order.
//!
//! A register shows the order of writes only to a session that reads it more than once. So a violation has this form: session A
//! read a write of session B, and then read an earlier write of B to the same key. The definition is in Terry et al., "Session
//! guarantees for weakly consistent replicated data", 1994, section 3.4. The check assumes monotonic reads: A's second read
//! must not see an older state than its first. PRAM (pipelined RAM) consistency implies both guarantees.
//!
//! The check is sound. It is complete for violations that involve only one key and one reading session. It takes
//! O(n log n) time.

use std::collections::BTreeMap;

use super::ops::{FIRST, Known};

/// Returns the violations. Each consists of four ops: two writes of one session, and two reads that saw them in the opposite order.
pub(super) fn find(known: &Known<'_>) -> Vec<Vec<u32>> {
    let mut found = Vec::new();
    for ops in &known.sessions {
        // For each key and each writing session: among this session's reads so far, the one that saw the writer's newest write.
        let mut latest: BTreeMap<(u32, u32), u32> = BTreeMap::new();
        for op in ops {
            let Some(source) = known.read(*op).filter(|source| *source != FIRST) else {
                continue;
            };
            let writer = known.ops[source as usize].session;
            let best = latest.entry((known.key(*op), writer)).or_insert(*op);
            let newest = known.source[*best as usize];
            // Ops are numbered in the order of their calls, so the higher number is the later write of the session.
            if newest > source {
                found.push(vec![source, newest, *best, *op]);
            } else {
                *best = *op;
            }
        }
    }
    found
}
