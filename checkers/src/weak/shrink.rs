//! Reduces a witness as far as possible. A witness is a set of calls that contradicts a session guarantee, such as monotonic
//! reads. Removing a call never creates a false violation: fewer calls mean fewer constraints, and if a write is removed, the
//! reads that saw its value are ignored. After each removal, the remaining calls are judged again. If the violation is gone, the
//! removed call is put back.

use std::collections::BTreeMap;

use super::ops::{Known, Op};

/// The size limit for reducing a witness, in ops (reads and writes). A larger witness is left as it is.
const MOST: usize = 256;

/// Returns the ops of a minimal set of calls that still contradicts a guarantee. `find` searches for violations of that guarantee.
/// The returned flag is `false` if the witness was left unreduced. This happens if the witness is too large, or does not contradict
/// the guarantee by itself.
pub(super) fn shrink(
    known: &Known<'_>,
    witness: &[u32],
    find: fn(&Known<'_>) -> Vec<Vec<u32>>,
) -> (Vec<u32>, bool) {
    // A compare-and-set has two adjacent ops. Keep both or none.
    let call = |op: u32| known.ops.get(op as usize).map(|op| op.at);
    let both = witness
        .iter()
        .flat_map(|op| [op.saturating_sub(1), *op, op + 1].map(|o| (*op, o)));
    let both = both.filter(|(op, other)| call(*op) == call(*other));
    let mut kept: Vec<u32> = both.map(|(_, other)| other).collect();
    kept.sort_unstable();
    kept.dedup();
    if kept.len() > MOST || !contradicts(known, &kept, find) {
        return (kept, false);
    }
    loop {
        let before = kept.len();
        let mut calls: Vec<Option<u32>> = kept.iter().map(|op| call(*op)).collect();
        calls.dedup();
        for gone in calls {
            let rest = kept.iter().copied().filter(|op| call(*op) != gone);
            let rest: Vec<u32> = rest.collect();
            if contradicts(known, &rest, find) {
                kept = rest;
            }
        }
        if kept.len() == before {
            return (kept, true);
        }
    }
}

/// Returns whether these ops alone contradict the guarantee.
fn contradicts(known: &Known<'_>, kept: &[u32], find: fn(&Known<'_>) -> Vec<Vec<u32>>) -> bool {
    let mut sessions = BTreeMap::new();
    let op = |at: &u32| {
        let op = known.ops[*at as usize];
        let next = sessions.len() as u32;
        let session = *sessions.entry(op.session).or_insert(next);
        Op { session, ..op }
    };
    let ops: Vec<Op> = kept.iter().map(op).collect();
    !find(&Known::of(&ops)).is_empty()
}
