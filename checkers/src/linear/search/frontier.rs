//! The frontier of the linearizability search: a set of configurations in which none dominates another. The search moves from one
//! frontier to the next. The parent module defines the terms configuration, domination and slot. It also explains when a call is
//! free, used or due.

use super::NONE;

/// The layout of a row, which represents one configuration.
#[derive(Clone, Copy)]
pub(super) struct Layout {
    /// The number of words in one mask over the slots.
    pub(super) words: usize,
    /// The number of words in a row. A row starts with two masks: the free calls and the used calls. The masks are followed by
    /// counters, one for each class of identical calls with unknown outcomes. Each counts how many calls of its class were used.
    pub(super) stride: usize,
}

/// A set of configurations where none dominates another.
pub(super) struct Frontier {
    layout: Layout,
    rows: Vec<u64>,
    /// The state of each row; [`NONE`] if the row was dominated.
    pub(super) states: Vec<u32>,
    /// For each row, the number that identifies its trail. A trail is the sequence of calls that led to a configuration.
    pub(super) trails: Vec<u32>,
    /// For each row: the next row with the same state, or [`NONE`]. The rows of each state thus form a linked list, whose first
    /// row is `heads[state]`.
    links: Vec<u32>,
    heads: Vec<u32>,
}

impl Frontier {
    pub(super) fn new(layout: Layout) -> Self {
        Self {
            layout,
            rows: Vec::new(),
            states: Vec::new(),
            trails: Vec::new(),
            links: Vec::new(),
            heads: Vec::new(),
        }
    }

    pub(super) fn clear(&mut self) {
        for state in self.states.drain(..).filter(|s| *s != NONE) {
            self.heads[state as usize] = NONE;
        }
        self.rows.clear();
        self.trails.clear();
        self.links.clear();
    }

    pub(super) fn row(&self, at: usize) -> &[u64] {
        &self.rows[at * self.layout.stride..(at + 1) * self.layout.stride]
    }

    pub(super) fn row_mut(&mut self, at: usize) -> &mut [u64] {
        &mut self.rows[at * self.layout.stride..(at + 1) * self.layout.stride]
    }

    pub(super) fn bytes(&self) -> u64 {
        (self.rows.capacity() * 8 + self.states.capacity() * 12 + self.heads.capacity() * 4) as u64
    }

    /// Adds a configuration unless it is dominated, and removes those that it dominates. Returns the number of comparisons.
    pub(super) fn insert(&mut self, state: u32, row: &[u64], trail: u32) -> u64 {
        if self.heads.len() <= state as usize {
            self.heads.resize(state as usize + 1, NONE);
        }
        let mut compared = 1;
        let mut previous = NONE;
        let mut at = self.heads[state as usize];
        while at != NONE {
            compared += 1;
            let link = self.links[at as usize];
            let old = self.row(at as usize);
            if dominates(self.layout, old, row) {
                return compared;
            }
            if dominates(self.layout, row, old) {
                self.states[at as usize] = NONE;
                match previous {
                    NONE => self.heads[state as usize] = link,
                    previous => self.links[previous as usize] = link,
                }
            } else {
                previous = at;
            }
            at = link;
        }
        self.links.push(self.heads[state as usize]);
        self.heads[state as usize] = self.states.len() as u32;
        self.states.push(state);
        self.trails.push(trail);
        self.rows.extend_from_slice(row);
        compared
    }

    /// Keeps only the `width` rows that used the fewest calls with unknown outcomes. The caller must first remove the dominated
    /// rows with `compact`.
    pub(super) fn keep_simplest(&mut self, width: usize) {
        let counts = 2 * self.layout.words;
        let mut order: Vec<(u64, usize)> = (0..self.states.len())
            .map(|at| (self.row(at)[counts..].iter().sum(), at))
            .collect();
        let (_, _, others) = order.select_nth_unstable(width - 1);
        // Reset the list heads of the removed rows here, because the next `clear` only resets the heads of the remaining rows.
        // This may also unlink rows that are kept. That is harmless: nothing uses the lists before the next `clear`.
        for (_, at) in others.iter() {
            self.heads[self.states[*at] as usize] = NONE;
            self.states[*at] = NONE;
        }
        self.compact();
    }

    /// Removes the rows that were dominated.
    pub(super) fn compact(&mut self) {
        if !self.states.contains(&NONE) {
            return;
        }
        let stride = self.layout.stride;
        let mut kept = 0;
        for at in 0..self.states.len() {
            if self.states[at] != NONE {
                self.states[kept] = self.states[at];
                self.trails[kept] = self.trails[at];
                self.rows
                    .copy_within(at * stride..(at + 1) * stride, kept * stride);
                kept += 1;
            }
        }
        self.states.truncate(kept);
        self.trails.truncate(kept);
        self.rows.truncate(kept * stride);
        // The lists are not used before the next `clear`, which only needs the states.
        self.links.clear();
    }
}

/// Returns whether configuration `a` dominates `b`. Each call must be free in `a`, or due in both, or used in both. In each
/// class of identical calls with unknown outcomes, `a` must not have used more calls than `b`.
fn dominates(layout: Layout, a: &[u64], b: &[u64]) -> bool {
    let n = layout.words;
    (0..n).all(|w| (b[w] | (a[n + w] ^ b[n + w])) & !a[w] == 0)
        && (2 * n..layout.stride).all(|w| a[w] <= b[w])
}
