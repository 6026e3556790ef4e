//! Checks each key for sequential consistency (Lamport 1979), which for a single key is also called coherence. The key's reads
//! and writes must fit into one order that respects the order of every session. In this order, each read must see the last write
//! before it.
//!
//! If each value is written only once, every write in this order is directly followed by all reads of its value. So it is
//! sufficient to order the writes (the versions of the key) such that no session goes back to an older version. If that is
//! possible, the key also satisfies all four session guarantees, such as monotonic reads. The check is sound and complete, and
//! takes O(n log n).

use super::{
    ops::{FIRST, Known},
    versions::{Edge, Key, acyclic, cycle},
};

/// Returns the ops of each violation. There are three kinds: the versions form a cycle, a session reads the initial value after
/// another version, or a session reads a version before writing that version itself.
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
