//! Checks the guarantee "read your writes": a session reads the value that it last wrote to a key, or a newer value.
//!
//! After a session has written to a key, the session must read neither the initial value nor one of its own older values. Any
//! value from another session counts as newer. The definition is in Terry et al., "Session guarantees for weakly consistent
//! replicated data" (PDIS 1994), section 3.1. The check is sound. It is complete for violations that involve a single key. It
//! takes O(n log n) time.

use std::collections::BTreeMap;

use super::ops::{FIRST, Known};

/// Returns the ops of each violation: the older write that the read saw (if any), the write that the read missed, and the read.
pub(super) fn find(known: &Known<'_>) -> Vec<Vec<u32>> {
    let mut found = Vec::new();
    for ops in &known.sessions {
        let mut last: BTreeMap<u32, u32> = BTreeMap::new();
        for op in ops {
            let key = known.key(*op);
            if known.is_write(*op) {
                last.insert(key, *op);
                continue;
            }
            let (Some(source), Some(own)) = (known.read(*op), last.get(&key)) else {
                continue;
            };
            if source == FIRST {
                found.push(vec![*own, *op]);
            } else if source < *own
                && known.ops[source as usize].session == known.ops[*op as usize].session
            {
                found.push(vec![source, *own, *op]);
            }
        }
    }
    found
}
