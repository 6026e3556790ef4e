//! Decides whether a priority queue with distinct values is linearizable. The smallest value must come out first. The check takes
//! O(n log n) time to sort the values, and nearly linear time after that.
//!
//! Time is cut into *gaps*, which lie between neighbouring starts and ends of calls (see `cover`). A value can come out in any
//! gap, unless a smaller value stays inside the queue for the whole gap. Larger values do not matter. So the algorithm places the
//! values in ascending order, and keeps each of them inside for as short a time as possible:
//!
//! 1. A gap is *free* if no smaller value stays inside for the whole gap. The value comes out in the first free gap that
//!    lies both within the call that removes the value and after the start of its insertion. If there is no such gap, the value
//!    came out in the wrong order.
//! 2. If this gap is before the end of the insertion, the value goes in and comes out within the gap, and occupies no gap.
//!    Otherwise the value goes in as late as possible, and occupies all gaps from the end of its insertion until it comes out.
//!
//! A call can answer "empty" if and only if some gap within the call is unoccupied.
//!
//! **Sound** (all reported violations are real): in every legal order, each value stays inside for at least the gaps that it
//! occupies in the algorithm. This follows by induction from the smallest value to the largest. In a legal order, a value comes
//! out in a gap only if no smaller value stays inside for that whole gap. By induction, this gap is free in the algorithm, too.
//! The algorithm chooses the first free gap, so it takes the value out no later than the legal order does. It also puts the value
//! in as late as possible. So a gap that is occupied in the algorithm is occupied in every legal order.
//!
//! **Complete** (no violation is missed): if the algorithm finds no violation, its placement of the values gives a legal order.
//! Each gap begins with the removals of values that went in during earlier gaps, in ascending order of value. Then come the
//! answers "empty", and the values that go in and come out within the gap. The other insertions come last.
//!
//! Free gaps are found by union-find (Gabow & Tarjan 1985). This works because an occupied gap never becomes free again.

use super::{Pattern, SHOWN, Violation, elements::Elements};

/// Stands for "no element".
const NONE: u32 = u32::MAX;

pub(super) fn violations(elements: &Elements) -> Vec<Violation> {
    let items = &elements.items;
    let mut order: Vec<u32> = (0..items.len() as u32).collect();
    order.sort_unstable_by_key(|i| items[*i as usize].value);
    let mut gaps = Gaps::new(elements.ranks);
    // For each value: the gap in which it comes out, or 0 if it occupies no gap.
    let mut until = vec![0; items.len()];
    let mut found = Vec::new();
    for item in order {
        let e = &items[item as usize];
        let out = gaps.free(e.put.start.max(e.taken.start));
        if e.removal.is_some() && out >= e.taken.end {
            if found.len() < SHOWN {
                let from = e.put.start.max(e.taken.start);
                let mut values = vec![item as usize];
                values.extend(gaps.proof(elements, &until, from, e.taken.end));
                let margin = out - e.taken.end + 1;
                found.push(elements.violation(Pattern::WrongOrder, &values, None, margin));
            }
            continue;
        }
        let out = match e.removal {
            Some(_) => out,
            None => elements.ranks,
        };
        if out >= e.put.end {
            gaps.take(e.put.end, out, item);
            until[item as usize] = out;
        }
    }
    let mut wrong = 0;
    for (call, when) in &elements.empties {
        let free = gaps.free(when.start);
        if free >= when.end && wrong < SHOWN {
            wrong += 1;
            let values = gaps.proof(elements, &until, when.start, when.end);
            let margin = free - when.end + 1;
            found.push(elements.violation(Pattern::NotEmpty, &values, Some(*call), margin));
        }
    }
    found
}

/// The free gaps, and the values in the other gaps.
struct Gaps {
    /// The links that lead from each gap to the next free gap. A free gap links to itself, and any other gap to a later gap.
    next: Vec<u32>,
    /// The smallest value that occupies each gap.
    owner: Vec<u32>,
}

impl Gaps {
    /// Returns `ranks` free gaps, followed by a sentinel gap that is never occupied.
    fn new(ranks: u32) -> Self {
        Self {
            next: (0..=ranks).collect(),
            owner: vec![NONE; ranks as usize],
        }
    }

    /// Returns the first free gap at or after `gap`.
    fn free(&mut self, gap: u32) -> u32 {
        let mut at = gap.min(self.owner.len() as u32) as usize;
        while self.next[at] as usize != at {
            // Halve the path on the way (path compression).
            self.next[at] = self.next[self.next[at] as usize];
            at = self.next[at] as usize;
        }
        at as u32
    }

    fn take(&mut self, from: u32, until: u32, owner: u32) {
        let mut gap = self.free(from);
        while gap < until {
            self.owner[gap as usize] = owner;
            self.next[gap as usize] = gap + 1;
            gap = self.free(gap + 1);
        }
    }

    /// Returns enough elements to prove that all gaps in `from..end` are occupied. The proof begins with the elements that occupy
    /// these gaps. Whenever the proof includes an element, it also includes the smaller elements that kept that element from
    /// coming out earlier.
    fn proof(&self, elements: &Elements, until: &[u32], from: u32, end: u32) -> Vec<usize> {
        let mut proof = hashbrown::HashSet::new();
        let mut order = Vec::new();
        let mut open = vec![(from, end)];
        while let Some((mut gap, end)) = open.pop() {
            while gap < end {
                let owner = self.owner[gap as usize] as usize;
                if proof.insert(owner) {
                    order.push(owner);
                    let e = &elements.items[owner];
                    if e.removal.is_some() {
                        open.push((e.put.end.max(e.taken.start), until[owner]));
                    }
                }
                gap = until[owner];
            }
        }
        order
    }
}
