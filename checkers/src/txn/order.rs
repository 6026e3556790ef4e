//! Finds two kinds of edges for the dependency graph of transactions: the order of each process's transactions, and real-time
//! order. Both follow from the recorded history alone, without the values that were read or written.
//!
//! In real-time order, transaction A comes before transaction B if A ended before B began. There may be n² such pairs. To keep
//! the number of edges linear, the graph gets additional nodes, called hubs, which stand for moments in time. Each hub has an edge
//! to the next hub. A transaction has an edge to the first hub after its end. A hub has edges to the transactions that began
//! between that hub and the next. When a transaction begins, a new hub is created only if some transaction has ended since the
//! last hub.

use foldhash::fast::FixedState;
use hashbrown::HashMap;
use rayon::prelude::*;

use super::graph::{Edge, Label};

/// Returns an edge from each committed transaction to the next committed transaction of the same process. O(n).
pub(super) fn processes(processes: &[u32], committed: &[bool]) -> Vec<Edge> {
    let mut edges = Vec::with_capacity(processes.len());
    let mut last: HashMap<u32, u32, FixedState> = HashMap::default();
    for (to, process) in (0..).zip(processes) {
        if !committed[to as usize] {
            continue;
        }
        if let Some(from) = last.insert(*process, to) {
            edges.push(Edge {
                from,
                to,
                label: Label::Process,
            });
        }
    }
    edges
}

/// Returns the edges of real time, and how many hubs they use. The hubs are numbered from `first`. `invoked` has the event that began
/// each transaction, and `ended` returns the one that reported its commit. O(n log n).
pub(super) fn realtime(
    invoked: &[u32],
    ended: impl Fn(u32) -> Option<u32>,
    committed: &[bool],
    first: u32,
) -> (Vec<Edge>, u32) {
    let mut edges = Vec::with_capacity(3 * invoked.len());
    let label = Label::Realtime;
    let mut ends: Vec<(u32, u32)> = (0..invoked.len() as u32)
        .filter_map(|txn| Some((ended(txn)?, txn)))
        .collect();
    ends.par_sort_unstable();
    let mut ends = ends.into_iter().peekable();
    let mut hubs = 0;
    // Whether a transaction began since the last hub was created.
    let mut stale = true;
    for (txn, invoked) in invoked.iter().enumerate() {
        if !committed[txn] {
            continue;
        }
        while let Some((_, from)) = ends.next_if(|(end, _)| end < invoked) {
            if stale {
                if hubs > 0 {
                    edges.push(Edge {
                        from: first + hubs - 1,
                        to: first + hubs,
                        label,
                    });
                }
                hubs += 1;
                stale = false;
            }
            edges.push(Edge {
                from,
                to: first + hubs - 1,
                label,
            });
        }
        if hubs > 0 {
            edges.push(Edge {
                from: first + hubs - 1,
                to: txn as u32,
                label,
            });
            stale = true;
        }
    }
    (edges, hubs)
}
