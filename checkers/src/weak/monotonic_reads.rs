//! Checks the guarantee of monotonic reads: once a session has read a value of a key, it never reads an older value of this key.
//!
//! A session violates the guarantee if it reads one version, then another, and then the first again. It is also a
//! violation to read the initial value after another version. The definition is in Terry et al., "Session guarantees for weakly
//! consistent replicated data", 1994, section 3.2. Every violation that the check reports is real. The check finds all violations
//! that are visible in one session's reads of one key. It takes O(n log n) time.

use std::collections::BTreeMap;

use super::ops::{FIRST, Known};

/// Returns a list of ops for each violation. The list contains the reads that contradict the guarantee, and the writes whose
/// values they returned.
pub(super) fn find(known: &Known<'_>) -> Vec<Vec<u32>> {
    let mut found = Vec::new();
    for ops in &known.sessions {
        // `last` has the last read of each key, and `of` has the last read of each version.
        let mut last: BTreeMap<u32, u32> = BTreeMap::new();
        let mut of: BTreeMap<u32, u32> = BTreeMap::new();
        for op in ops {
            let Some(source) = known.read(*op) else {
                continue;
            };
            let previous = last.insert(known.key(*op), *op);
            let between = previous.filter(|p| known.read(*p) != Some(source));
            if let Some(between) = between {
                let newer = known.source[between as usize];
                if source == FIRST {
                    found.push(vec![newer, between, *op]);
                } else if let Some(before) = of.get(&source).filter(|_| newer != FIRST) {
                    found.push(vec![source, newer, *before, between, *op]);
                }
            }
            of.insert(source, *op);
        }
    }
    found
}
