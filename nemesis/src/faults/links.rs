//! The links that a network partition cuts, as a directed graph. Each node is identified by its index in a list of nodes.
//!
//! The shapes are those of Jepsen's `nemesis.clj`. For the ring of majorities, the nodes are placed on a circle. Each node keeps
//! its links to just enough of its nearest neighbours to form a majority with them. (The result is a circulant graph, which
//! exists for every number of nodes.)

use std::collections::BTreeSet;

/// The cut links `(from, to)`: packets from `from` do not arrive at `to`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Links {
    size: usize,
    cut: BTreeSet<(usize, usize)>,
}

impl Links {
    fn none(size: usize) -> Self {
        Self {
            size,
            cut: BTreeSet::new(),
        }
    }

    /// Cuts all links except those for which `keep` returns true.
    pub(crate) fn keeping(size: usize, keep: impl Fn(usize, usize) -> bool) -> Self {
        let mut links = Self::none(size);
        for from in 0..size {
            for to in 0..size {
                if from != to && !keep(from, to) {
                    links.cut.insert((from, to));
                }
            }
        }
        links
    }

    /// Cuts off the first `left` nodes from all others.
    pub(crate) fn split(size: usize, left: usize) -> Self {
        Self::keeping(size, |a, b| (a < left) == (b < left))
    }

    /// Cuts all links between two groups: the nodes before the middle node, and the nodes after it. The middle node keeps all its
    /// links.
    pub(crate) fn bridge(size: usize) -> Self {
        let middle = size / 2;
        Self::keeping(size, |a, b| {
            a == middle || b == middle || (a < middle) == (b < middle)
        })
    }

    /// Cuts the links from the other nodes to the first `left` nodes. If `mute` is true, cuts the links in the opposite
    /// direction instead.
    pub(crate) fn one_way(size: usize, left: usize, mute: bool) -> Self {
        Self::keeping(size, |from, to| {
            let (from, to) = if mute { (to, from) } else { (from, to) };
            !(from >= left && to < left)
        })
    }

    /// Cuts links so that every node can reach a majority, but no two nodes can reach the same majority. Returns `None` for
    /// fewer than four nodes, because no link would be cut.
    pub(crate) fn ring(size: usize) -> Option<Self> {
        if size < 4 {
            return None;
        }
        let neighbours = size / 2;
        // A node needs `neighbours` links for a majority. Half of them go left, and half go right. If `neighbours` is odd, the
        // remaining link goes to the node exactly opposite on the circle. If `size` is odd too, there is no opposite node, so
        // the number of links on each side is rounded up instead.
        let (each_side, opposite) = match (neighbours % 2, size % 2) {
            (0, _) => (neighbours / 2, false),
            (_, 0) => (neighbours / 2, true),
            (_, _) => (neighbours.div_ceil(2), false),
        };
        Some(Self::keeping(size, |a, b| {
            let apart = a.abs_diff(b).min(size - a.abs_diff(b));
            apart <= each_side || (opposite && apart * 2 == size)
        }))
    }

    /// Returns the cut links, in order.
    pub(crate) fn cut(&self) -> impl Iterator<Item = (usize, usize)> {
        self.cut.iter().copied()
    }

    /// Returns the nodes whose packets do not arrive at `to`.
    pub(super) fn unheard(&self, to: usize) -> Vec<usize> {
        (0..self.size)
            .filter(|from| self.cut.contains(&(*from, to)))
            .collect()
    }

    /// Returns whether both nodes hear each other.
    pub(super) fn whole(&self, a: usize, b: usize) -> bool {
        !self.cut.contains(&(a, b)) && !self.cut.contains(&(b, a))
    }

    /// Returns whether neither node hears the other.
    pub(super) fn severed(&self, a: usize, b: usize) -> bool {
        self.cut.contains(&(a, b)) && self.cut.contains(&(b, a))
    }

    /// Returns the maximal cliques of nodes that all hear each other, ordered by their first members. Uses the algorithm of Bron
    /// and Kerbosch (1973), which is fast for the graphs above because they are unions or rings of cliques.
    pub(crate) fn groups(&self) -> Vec<Vec<usize>> {
        fn grow(
            links: &Links,
            group: &mut Vec<usize>,
            mut open: Vec<usize>,
            mut done: Vec<usize>,
            found: &mut Vec<Vec<usize>>,
        ) {
            if open.is_empty() && done.is_empty() {
                let mut group = group.clone();
                group.sort_unstable();
                found.push(group);
                return;
            }
            let pivot = *open
                .iter()
                .chain(&done)
                .max_by_key(|p| {
                    open.iter()
                        .filter(|o| *o != *p && links.whole(**o, **p))
                        .count()
                })
                .expect("`open` or `done` has a node");
            let next: Vec<usize> = open
                .iter()
                .copied()
                .filter(|o| *o == pivot || !links.whole(*o, pivot))
                .collect();
            for node in next {
                let near = |list: &[usize]| -> Vec<usize> {
                    list.iter()
                        .copied()
                        .filter(|o| *o != node && links.whole(*o, node))
                        .collect()
                };
                group.push(node);
                grow(links, group, near(&open), near(&done), found);
                group.pop();
                open.retain(|o| *o != node);
                done.push(node);
            }
        }
        let mut found = Vec::new();
        grow(
            self,
            &mut Vec::new(),
            (0..self.size).collect(),
            Vec::new(),
            &mut found,
        );
        found.sort();
        found
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sees(links: &Links, node: usize) -> BTreeSet<usize> {
        (0..links.size)
            .filter(|other| links.whole(node, *other))
            .collect()
    }

    #[test]
    fn a_split_of_five_cuts_twelve_directed_links() {
        let links = Links::split(5, 2);
        assert_eq!(links.groups(), [vec![0, 1], vec![2, 3, 4]]);
        assert_eq!(links.cut().count(), 12);
        assert_eq!(links.unheard(0), [2, 3, 4]);
    }

    #[test]
    fn the_bridge_node_belongs_to_both_halves() {
        assert_eq!(Links::bridge(5).groups(), [vec![0, 1, 2], vec![2, 3, 4]]);
        assert_eq!(Links::bridge(4).groups(), [vec![0, 1, 2], vec![2, 3]]);
    }

    #[test]
    fn in_a_ring_each_node_sees_a_different_majority() {
        for size in 4..=25 {
            let links = Links::ring(size).unwrap();
            let views: BTreeSet<_> = (0..size).map(|n| sees(&links, n)).collect();
            assert_eq!(views.len(), size, "{size} nodes: two see the same majority");
            for view in &views {
                assert!(view.len() > size / 2, "{size} nodes: {view:?}");
                assert!(view.len() < size, "{size} nodes: {view:?}");
            }
            for (a, b) in links.cut() {
                assert!(links.severed(a, b));
            }
        }
        assert_eq!(Links::ring(3), None);
        assert_eq!(
            Links::ring(5).unwrap().groups(),
            [vec![0, 1], vec![0, 4], vec![1, 2], vec![2, 3], vec![3, 4]]
        );
    }

    #[test]
    fn a_one_way_partition_cuts_links_in_only_one_direction() {
        let deaf = Links::one_way(3, 1, false);
        assert_eq!(deaf.cut().collect::<Vec<_>>(), [(1, 0), (2, 0)]);
        let mute = Links::one_way(3, 1, true);
        assert_eq!(mute.cut().collect::<Vec<_>>(), [(0, 1), (0, 2)]);
        assert!(!mute.whole(0, 1) && !mute.severed(0, 1));
    }
}
