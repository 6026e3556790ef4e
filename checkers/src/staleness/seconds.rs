//! Measures how stale reads are, as a duration: finds the smallest Δ for which a register is Δ-atomic. The result is exact. It is
//! found by a binary search, which takes at most 63 steps of O(n log n) each.
//!
//! A history is Δ-atomic if it becomes linearizable when the start of every read is moved Δ earlier (Golab, Li & Shah,
//! "Analyzing consistency properties for fun and profit", PODC 2011). So a read may return a value that was current up to Δ
//! before the read began. Moving the start of a read earlier can remove ordering constraints, but never adds one. So if a history
//! is Δ-atomic for some Δ, it is also Δ-atomic for every larger Δ.
//!
//! The cluster of a value consists of its write and its reads. Cluster A must come before cluster B if some call of A ends before
//! some call of B starts. Two clusters conflict iff each must come before the other. Only the starts of reads depend on Δ. If two
//! clusters conflict for every Δ, some read ended before the write of its value began. Such reads are reported elsewhere and never
//! reach this module, so a large enough Δ always exists.

use super::clusters::Cluster;

/// The smallest sufficient Δ, and two clusters that conflict for every smaller Δ.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Behind {
    pub(super) by: i64,
    pub(super) stale: usize,
    pub(super) newer: usize,
}

/// Returns the smallest Δ; `None` if no read was stale.
pub(super) fn behind(clusters: &[Cluster]) -> Option<Behind> {
    let mut order: Vec<u32> = (0..clusters.len() as u32).collect();
    order.sort_by_key(|i| clusters[*i as usize].end);
    let last: Vec<(i64, Option<i64>)> = (clusters.iter())
        .map(|c| (c.start, c.last_read().map(|read| read.start)))
        .collect();
    conflict(clusters, &order, &last, 0)?;
    // Invariant: two clusters conflict for Δ = `low`, and no clusters conflict for Δ = `high`.
    let latest = last.iter().filter_map(|(_, read)| *read).max().unwrap_or(0);
    let (mut low, mut high) = (0, latest + 1);
    while high - low > 1 {
        let middle = low + (high - low) / 2;
        match conflict(clusters, &order, &last, middle) {
            Some(_) => low = middle,
            None => high = middle,
        }
    }
    let (a, b) = conflict(clusters, &order, &last, low).expect("`low` has a conflict");
    // Decide which of the two clusters is stale. A cluster is stale if moving the starts of its own reads earlier by `high` is
    // enough to resolve the conflict.
    let enough = |x: usize, y: usize| clusters[x].last_start(high) <= clusters[y].end;
    let (stale, newer) = if enough(a, b) { (a, b) } else { (b, a) };
    Some(Behind {
        by: high,
        stale,
        newer,
    })
}

/// Returns two clusters that conflict for Δ = `earlier`, that is, each would have to come before the other. `order` lists the
/// positions of the clusters, sorted by `end`. For each cluster, `last` holds the start of its write and the start of its last read.
fn conflict(
    clusters: &[Cluster],
    order: &[u32],
    last: &[(i64, Option<i64>)],
    earlier: i64,
) -> Option<(usize, usize)> {
    let start = |i: u32| {
        let (write, read) = last[i as usize];
        read.map_or(write, |read| write.max(read - earlier))
    };
    let end = |i: u32| clusters[i as usize].end;
    // For each prefix of `order`: the cluster that contains the call with the latest start.
    let mut latest: Vec<u32> = Vec::with_capacity(order.len());
    for &i in order {
        let best = latest.last().copied().unwrap_or(i);
        latest.push(if start(i) > start(best) { i } else { best });
    }
    order.iter().find_map(|&i| {
        let until = end(i).min(start(i));
        let before = order.partition_point(|other| end(*other) < until);
        let other = latest[before.checked_sub(1)?];
        (start(other) > end(i)).then_some((other as usize, i as usize))
    })
}

/// Returns whether the register is linearizable, if each compare-and-set is treated as a read and a write.
pub(super) fn is_atomic(clusters: &[Cluster]) -> bool {
    behind(clusters).is_none()
}
