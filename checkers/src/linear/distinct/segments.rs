//! Two segment trees for the linearizability check of stacks. One stores a number (a *key*) at each position, and returns the
//! largest key in a range of positions. The other finds positions that no interval covers.

/// A tree that stores a key at each position, and finds the largest key in a range of positions. O(log n) per operation.
pub(super) struct Largest {
    leaves: usize,
    /// The tree. Each node holds the largest key in its subtree (0 if there is none) and that key's position. Node `i` has the
    /// children `2i` and `2i + 1`.
    nodes: Vec<(u32, u32)>,
}

impl Largest {
    /// Returns a tree without keys.
    pub(super) fn new(positions: u32) -> Self {
        let leaves = (positions as usize).next_power_of_two();
        Self {
            leaves,
            nodes: vec![(0, 0); 2 * leaves],
        }
    }

    /// Sets the key at a position; 0 removes it.
    pub(super) fn set(&mut self, position: u32, key: u32) {
        let mut at = self.leaves + position as usize;
        self.nodes[at] = (key, position);
        while at > 1 {
            at /= 2;
            self.nodes[at] = self.nodes[2 * at].max(self.nodes[2 * at + 1]);
        }
    }

    /// Returns the largest key in `from .. until`, and its position.
    pub(super) fn within(&self, from: u32, until: u32) -> Option<(u32, u32)> {
        let (mut low, mut high) = (self.leaves + from as usize, self.leaves + until as usize);
        let mut best = (0, 0);
        while low < high {
            if low % 2 == 1 {
                best = best.max(self.nodes[low]);
                low += 1;
            }
            if high % 2 == 1 {
                high -= 1;
                best = best.max(self.nodes[high]);
            }
            (low, high) = (low / 2, high / 2);
        }
        (best.0 > 0).then_some(best)
    }
}

/// A tree that stores the *depth* of each position (the number of intervals that cover the position), and finds the next
/// uncovered position. O(log n) per operation.
pub(super) struct Depth {
    leaves: usize,
    /// The smallest depth in each node's subtree, not counting the pending changes of the node's ancestors.
    least: Vec<i32>,
    /// The pending change of each node: an amount that was added to the depth of all positions in the node's subtree. The entries
    /// of the node's descendants do not include this amount.
    pending: Vec<i32>,
}

impl Depth {
    /// Returns a tree in which no position is covered.
    pub(super) fn new(positions: u32) -> Self {
        let leaves = (positions as usize).next_power_of_two();
        Self {
            leaves,
            least: vec![0; 2 * leaves],
            pending: vec![0; 2 * leaves],
        }
    }

    /// Adds `by` to the depth of the positions `from .. until`.
    pub(super) fn add(&mut self, from: u32, until: u32, by: i32) {
        let (first, last) = (self.leaves + from as usize, self.leaves + until as usize);
        let (mut low, mut high) = (first, last);
        while low < high {
            if low % 2 == 1 {
                self.apply(low, by);
                low += 1;
            }
            if high % 2 == 1 {
                high -= 1;
                self.apply(high, by);
            }
            (low, high) = (low / 2, high / 2);
        }
        self.recompute_above(first);
        self.recompute_above(last - 1);
    }

    fn apply(&mut self, node: usize, by: i32) {
        self.least[node] += by;
        self.pending[node] += by;
    }

    fn recompute_above(&mut self, leaf: usize) {
        let mut at = leaf;
        while at > 1 {
            at /= 2;
            self.least[at] = self.least[2 * at].min(self.least[2 * at + 1]) + self.pending[at];
        }
    }

    /// Returns the first uncovered position after `from`. The position `from` must be covered, and a later one must be
    /// uncovered.
    pub(super) fn next_free(&self, from: u32) -> u32 {
        let mut node = self.leaves + from as usize;
        // The sum of the pending changes above the node, which also apply to its sibling.
        let mut above: i32 = std::iter::successors(Some(node / 2), |at| Some(at / 2))
            .take_while(|at| *at > 0)
            .map(|at| self.pending[at])
            .sum();
        while node > 1 {
            if node.is_multiple_of(2) && self.least[node + 1] + above == 0 {
                return self.descend(node + 1, above);
            }
            node /= 2;
            above -= self.pending[node];
        }
        unreachable!("the position after the history's last operation is always uncovered")
    }

    /// Returns the first uncovered position below this node. There must be such a position.
    fn descend(&self, mut node: usize, mut above: i32) -> u32 {
        while node < self.leaves {
            above += self.pending[node];
            node *= 2;
            if self.least[node] + above != 0 {
                node += 1;
            }
        }
        (node - self.leaves) as u32
    }
}
