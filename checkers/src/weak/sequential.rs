//! Checks each key for sequential consistency: there must be one order of the key's reads and writes that respects the order of
//! every session, and in which each read sees the last write before it (Lamport 1979; for one location it is called coherence).
//!
//! If values are written once, a write and its reads are next to each other in this order. So it is sufficient to find an order
//! of the versions, in which the versions that a session wrote or read are in the session's order. If there is such an order,
//! the key also keeps all four session guarantees, such as monotonic reads. Sound and complete. O(n).

use super::{
    ops::{FIRST, Known},
    versions::{Edge, Key, acyclic, cycle},
};

/// Returns the ops that contradict the guarantee: a cycle of versions, the initial value after another version, or a version
/// that was read before it was written.
pub(super) fn find(known: &Known<'_>) -> Vec<Vec<u32>> {
    let mut found = Vec::new();
    for key in Key::all(known) {
        let mut edges = Vec::new();
        for session in &key.sessions {
            let mut last: Option<u32> = None;
            for op in session {
                let version = known.source[*op as usize];
                if !known.is_write(*op) && known.read(*op).is_none() {
                    continue;
                }
                if version == FIRST {
                    if let Some(last) = last {
                        found.push(vec![known.source[last as usize], last, *op]);
                    }
                    continue;
                }
                if version > *op
                    && known.ops[version as usize].session == known.ops[*op as usize].session
                {
                    found.push(vec![*op, version]);
                }
                if let Some(last) = last {
                    let from = known.source[last as usize];
                    if from != version {
                        edges.push(Edge {
                            from,
                            to: version,
                            why: [last, *op],
                        });
                    }
                }
                last = Some(*op);
            }
        }
        if !acyclic(&edges) {
            found.extend(cycle(&edges));
        }
    }
    found
}
