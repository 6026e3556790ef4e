//! Decides whether a register with read, write and compare-and-set is linearizable, provided that no value is written twice. The
//! algorithm is sound and complete. It takes O(n log n) time for n calls, at any concurrency, even if some outcomes are unknown.
//!
//! Gibbons & Korach, "Testing shared memories" (1997), section 4, solve the problem for reads and writes by comparing *zones*.
//! A zone is the latest start and the earliest end among a set of calls. This module adds compare-and-sets and unknown outcomes.
//!
//! The *maker* of a value is the write or compare-and-set that wrote it. A call *observes* a value if it reads the value, or if
//! it is a compare-and-set that expects the value.
//!
//! **Which calls happened.** A maker of unknown outcome happened if its value was observed by a call that happened. The end of
//! this maker counts as infinitely late. To find the calls that happened, begin with those whose end is known. Add the makers of
//! the values that they observed, then the makers of the values that these makers observed, and so on. All other calls are
//! dropped. They can be removed from every legal order, because no call that happened depends on them.
//!
//! **Blocks.** A *cluster* is the maker of a value and all reads of this value. In a legal order, the next maker comes only
//! after the whole cluster. A compare-and-set from `a` to `b` comes right after the cluster of `a`, and begins the cluster of
//! `b`. So compare-and-sets chain clusters into a *block*, and the calls of different blocks cannot interleave. A block begins
//! with a write. The initial value counts as written before all other calls. Three things are impossible, whatever the times of
//! the calls:
//!
//! - an observed value without a maker;
//! - two compare-and-sets that expect the same value;
//! - a chain of compare-and-sets that returns to its beginning.
//!
//! **Within a block**, the order is forced. It consists of groups: the first maker, the reads of its value in any order, the
//! next maker, and so on. This order respects real time if and only if no call ended before a call of an earlier group began.
//! To check this, compare the end of each call with the latest start in all earlier groups.
//!
//! **Between blocks.** Let `s` be the latest start of the calls in a block, and `f` the earliest end. Some call of block 1
//! ended before some call of block 2 began if and only if f1 < s2. All of block 1 must then precede all of block 2. The
//! blocks can be ordered if and only if this "must precede" relation has no cycle.
//!
//! If the relation has a cycle, there are two blocks that must each precede the other. To see why, let B be the block with the
//! smallest f in the cycle. Let A be the block before B in the cycle, and Z the block before A (Z may be B itself). Then
//! fB ≤ fZ < sA, so B must precede A. But A must also precede B.
//!
//! Hence it is enough to look for two blocks with f1 < s2 and f2 < s1. Sort the blocks by f. For each block X, consider the
//! blocks whose f is less than both fX and sX. Among these, take the block Y with the largest s. If sY > fX, then X and Y
//! conflict.
//!
//! **A legal order.** If there is no conflict, sort the blocks by their *key*, which is min(s, f). Within each block, use the
//! forced order, and sort the reads of a value by their starts. To see that the order of the blocks respects real time, let
//! f1 < s2, so that block 1 must precede block 2. Block 1 does sort first, because its key is less than both s2 and f2:
//!
//! - If f1 ≤ s1, the key is f1, which is less than s2. It is also less than f2: otherwise f2 < f1 ≤ s1, and block 2 would also
//!   have to precede block 1.
//! - If s1 < f1, the key is s1, which is less than f1 and so less than s2. It is also less than f2: otherwise f2 < s1, and
//!   block 2 would also have to precede block 1.

use super::prepare::{INITIAL, Kind, Op, Register1};

const NONE: u32 = u32::MAX;

/// A set of calls that cannot all have happened. `ops` holds their indices, in no particular order. If one of these calls observes
/// a value, the maker of that value also belongs to the conflict, even if it is not listed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Conflict {
    pub(super) ops: Vec<u32>,
    /// The distance by which the calls would have to move to resolve the conflict, counted in events of the history. If there are
    /// many conflicts, those with the widest margins are the most convincing.
    pub(super) margin: u32,
}

impl Conflict {
    /// Returns a conflict between calls that are impossible whatever their times are.
    fn absolute(ops: Vec<u32>) -> Self {
        Self {
            ops,
            margin: u32::MAX,
        }
    }
}

/// The ops that happened: the ops whose end is known, the makers of the values that those ops observed, and so on. If two
/// compare-and-sets of unknown outcome are observed only by each other, nothing proves that they happened, so both are left out.
struct Happened {
    kept: Vec<bool>,
    /// For each op whose outcome is unknown: the op that observed its value. This observer is the proof that the op happened.
    because: Vec<u32>,
}

impl Happened {
    fn new(ops: &[Op], makers: &[u32]) -> Self {
        let mut kept: Vec<bool> = ops.iter().map(|op| !op.is_info()).collect();
        let mut because = vec![NONE; ops.len()];
        let mut open: Vec<u32> = (0..ops.len() as u32)
            .filter(|i| kept[*i as usize])
            .collect();
        while let Some(i) = open.pop() {
            let Some(seen) = ops[i as usize].observes() else {
                continue;
            };
            let maker = makers[seen as usize];
            if maker != NONE && !std::mem::replace(&mut kept[maker as usize], true) {
                because[maker as usize] = i;
                open.push(maker);
            }
        }
        Self { kept, because }
    }

    /// Extends the conflict: for each op in it whose outcome is unknown, adds the op that observed its value. This observer shows
    /// that the op happened. Without these observers, the conflict would prove nothing.
    fn prove(&self, conflict: &mut Conflict) {
        let mut at = 0;
        while let Some(op) = conflict.ops.get(at) {
            let because = self.because[*op as usize];
            if because != NONE && !conflict.ops.contains(&because) {
                conflict.ops.push(because);
            }
            at += 1;
        }
    }
}

/// The earliest end and the latest start within a block. `ends` is the op that ends first, and `starts` is the op that starts last.
#[derive(Debug, Clone, Copy)]
struct Zone {
    first_end: u32,
    ends: u32,
    last_start: u32,
    starts: u32,
}

/// The maker and the observers of each value, and the ops that happened.
struct Clusters<'a> {
    ops: &'a [Op],
    makers: Vec<u32>,
    happened: Happened,
    /// The readers of each value, as lists in one array.
    readers: Lists,
    /// For each value: the compare-and-set that replaced it. The block continues with that compare-and-set.
    following: Vec<u32>,
}

impl<'a> Clusters<'a> {
    /// Returns the clusters, and the conflicts that do not depend on time. If there are such conflicts, the blocks are not well
    /// defined.
    fn new(register: &Register1, ops: &'a [Op]) -> (Self, Vec<Conflict>) {
        let values = register.values.len();
        let mut makers = vec![NONE; values];
        for (i, op) in ops.iter().enumerate() {
            if let Some(v) = op.produces() {
                debug_assert!(
                    v != INITIAL && makers[v as usize] == NONE,
                    "a value is written twice"
                );
                makers[v as usize] = i as u32;
            }
        }
        let happened = Happened::new(ops, &makers);
        let readers = Lists::new(values, ops, |op| {
            (op.kind == Kind::Read).then_some(op.value)
        });
        let mut conflicts = Vec::new();
        let mut following = vec![NONE; values];
        for (i, op) in ops.iter().enumerate().filter(|(i, _)| happened.kept[*i]) {
            let Some(seen) = op.observes() else { continue };
            if seen != INITIAL && makers[seen as usize] == NONE {
                conflicts.push(Conflict::absolute(vec![i as u32]));
                continue;
            }
            if op.mutates() {
                match following[seen as usize] {
                    NONE => following[seen as usize] = i as u32,
                    other => conflicts.push(Conflict::absolute(vec![other, i as u32])),
                }
            }
        }
        let clusters = Self {
            ops,
            makers,
            happened,
            readers,
            following,
        };
        (clusters, conflicts)
    }

    /// Returns the values with which blocks begin: the initial value, and the values that came from a write, not from a
    /// compare-and-set.
    fn roots(&self) -> impl Iterator<Item = u32> {
        (0..self.makers.len() as u32).filter(|v| match self.makers[*v as usize] {
            NONE => *v == INITIAL,
            maker => {
                let maker = maker as usize;
                self.happened.kept[maker] && self.ops[maker].kind == Kind::Write
            }
        })
    }

    /// Returns the value that replaced `value` within its block, if any.
    fn next(&self, value: u32) -> Option<u32> {
        match self.following[value as usize] {
            NONE => None,
            next => Some(self.ops[next as usize].value),
        }
    }
}

/// Returns all conflicts, each within one block or between two. The list is empty iff the register is linearizable.
pub(super) fn conflicts(register: &Register1, ops: &[Op]) -> Vec<Conflict> {
    let (clusters, mut conflicts) = Clusters::new(register, ops);
    if conflicts.is_empty() {
        let mut visited = vec![false; register.values.len()];
        let mut zones = Vec::new();
        for root in clusters.roots() {
            zones.push(block(&clusters, root, &mut visited, &mut conflicts));
        }
        rings(&clusters, &mut visited, &mut conflicts);
        between(zones, &mut conflicts);
    }
    conflicts
        .iter_mut()
        .for_each(|c| clusters.happened.prove(c));
    conflicts
}

/// Returns a legal order of the ops that happened, or `None` if there are conflicts.
pub(super) fn order(register: &Register1, ops: &[Op]) -> Option<Vec<u32>> {
    if !conflicts(register, ops).is_empty() {
        return None;
    }
    let clusters = Clusters::new(register, ops).0;
    let mut visited = vec![false; register.values.len()];
    let mut blocks: Vec<(u32, u32)> = Vec::new();
    for root in clusters.roots() {
        let zone = block(&clusters, root, &mut visited, &mut Vec::new());
        blocks.push((zone.first_end.min(zone.last_start), root));
    }
    blocks.sort_unstable();
    let mut order = Vec::with_capacity(ops.len());
    for (_, root) in blocks {
        let mut value = Some(root);
        while let Some(v) = value {
            let maker = clusters.makers[v as usize];
            order.extend((maker != NONE).then_some(maker));
            order.extend_from_slice(clusters.readers.of(v));
            value = clusters.next(v);
        }
    }
    Some(order)
}

/// Finds chains of compare-and-sets that return to their beginning.
fn rings(clusters: &Clusters<'_>, visited: &mut [bool], conflicts: &mut Vec<Conflict>) {
    let Clusters { ops, makers, .. } = clusters;
    for v in 0..makers.len() {
        let maker = makers[v];
        if maker == NONE || !clusters.happened.kept[maker as usize] || visited[v] {
            continue;
        }
        let mut ring = Vec::new();
        let mut at = v;
        while !visited[at] {
            visited[at] = true;
            ring.push(makers[at]);
            let Kind::Cas(from) = ops[makers[at] as usize].kind else {
                break;
            };
            at = from as usize;
        }
        conflicts.push(Conflict::absolute(ring));
    }
}

/// Checks that the forced order of one block respects real time, and records conflicts. Returns the zone of the block.
fn block(
    clusters: &Clusters<'_>,
    root: u32,
    visited: &mut [bool],
    conflicts: &mut Vec<Conflict>,
) -> Zone {
    let Clusters { ops, makers, .. } = clusters;
    // The initial value was written before all other calls.
    let mut zone = match makers[root as usize] {
        NONE => Zone {
            first_end: 0,
            ends: NONE,
            last_start: 0,
            starts: NONE,
        },
        _ => Zone {
            first_end: NONE,
            ends: NONE,
            last_start: 0,
            starts: NONE,
        },
    };
    // The latest start in the groups before this one.
    let mut before = (0, NONE);
    let mut take = |group: &[u32], zone: &mut Zone| {
        let mut latest = before;
        for &i in group {
            let op = &ops[i as usize];
            if op.end < before.0 {
                conflicts.push(Conflict {
                    ops: vec![before.1, i],
                    margin: before.0 - op.end,
                });
            }
            if op.start > latest.0 {
                latest = (op.start, i);
            }
            if op.end < zone.first_end {
                (zone.first_end, zone.ends) = (op.end, i);
            }
        }
        before = latest;
        (zone.last_start, zone.starts) = before;
    };
    let mut value = root;
    loop {
        visited[value as usize] = true;
        if makers[value as usize] != NONE {
            take(&[makers[value as usize]], &mut zone);
        }
        take(clusters.readers.of(value), &mut zone);
        match clusters.next(value) {
            None => return zone,
            Some(next) => value = next,
        }
    }
}

/// Finds pairs of blocks that must each precede the other.
fn between(mut zones: Vec<Zone>, conflicts: &mut Vec<Conflict>) {
    zones.sort_unstable_by_key(|zone| zone.first_end);
    // For each prefix of `zones`: the position of the zone with the largest `last_start`.
    let mut largest = Vec::with_capacity(zones.len());
    let mut best = 0usize;
    for (i, zone) in zones.iter().enumerate() {
        if zone.last_start > zones[best].last_start {
            best = i;
        }
        largest.push(best as u32);
    }
    for zone in &zones {
        let until = zone.first_end.min(zone.last_start);
        let before = zones.partition_point(|other| other.first_end < until);
        let Some(other) = before.checked_sub(1).map(|i| zones[largest[i] as usize]) else {
            continue;
        };
        if other.last_start > zone.first_end {
            let all = [other.ends, other.starts, zone.ends, zone.starts];
            conflicts.push(Conflict {
                ops: all.into_iter().filter(|i| *i != NONE).collect(),
                margin: (other.last_start - zone.first_end).min(zone.last_start - other.first_end),
            });
        }
    }
}

/// Lists of ops by value, in one array.
struct Lists {
    offsets: Vec<u32>,
    items: Vec<u32>,
}

impl Lists {
    fn new(values: usize, ops: &[Op], value: impl Fn(&Op) -> Option<u32>) -> Self {
        let mut offsets = vec![0u32; values + 2];
        for v in ops.iter().filter_map(&value) {
            offsets[v as usize + 2] += 1;
        }
        for v in 2..offsets.len() {
            offsets[v] += offsets[v - 1];
        }
        let mut items = vec![0; offsets[values + 1] as usize];
        for (i, op) in ops.iter().enumerate() {
            if let Some(v) = value(op) {
                items[offsets[v as usize + 1] as usize] = i as u32;
                offsets[v as usize + 1] += 1;
            }
        }
        Self { offsets, items }
    }

    fn of(&self, value: u32) -> &[u32] {
        &self.items
            [self.offsets[value as usize] as usize..self.offsets[value as usize + 1] as usize]
    }
}
