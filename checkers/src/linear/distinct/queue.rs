//! Decides whether a FIFO queue with distinct values is linearizable. O(n log n).
//!
//! An *element* is a value together with the calls that inserted and removed it. The module `elements` finds violations within
//! the calls of a single element. This module finds the two remaining kinds of violations. Below, a, b, c and d are elements.
//!
//! **Wrong order**: the insertion of a ended before the insertion of b began, but the removal of b ended before the removal of
//! a began. If no call returned "empty", there is no other kind of violation (Henzinger, Sezgin & Vafeiadis 2013; Bouajjani et
//! al. 2015). Proof:
//!
//! 1. An element goes in before it comes out, so its calls can be shortened. If its insertion ends after its removal ends, let
//!    both end when the removal ends. If its removal starts before its insertion starts, let both start when the insertion starts.
//! 2. Write a → b if a must go through the queue before b: the insertion of a ended before that of b began, or the removal of a
//!    ended before that of b began. If → has no cycle, there is an order of the elements that agrees with it. Let each call
//!    take effect as early as this order allows. The result is a legal order of the calls.
//! 3. If → has a cycle, take a shortest one. Its edges come alternately from insertions and removals, because two successive edges
//!    of the same kind could be replaced by one. Suppose that the cycle has more than two edges. Then it contains a → b by
//!    insertions, b → c by removals, and c → d by insertions. There are two cases, and both contradict the choice of a shortest
//!    cycle:
//!    - The insertion of a ends before the insertion of c ends. Since c → d, the insertion of a also ends before the insertion of
//!      d begins. So a → d, which shortens the cycle.
//!    - The insertion of c ends no later than the insertion of a ends. Since a → b, the insertion of c also ends before the
//!      insertion of b begins. So c → b, which forms a cycle of two edges with b → c.
//! 4. So a shortest cycle has two edges: a went in first, but b came out first. This is the wrong order described above. The
//!    shortening in step 1 cannot have created this cycle:
//!    - If step 1 shortened the insertion of a, this insertion now ends when the removal of a ends. The edge a → b then means that
//!      a was out before b went in, so b did not come out first.
//!    - If step 1 shortened the removal of a, this removal now starts when the insertion of a starts. The edge b → a then means
//!      that b was out before a went in, so a did not go in first.
//!
//! **Not empty**: a call returned "empty", but at each moment of the call, some element was certainly in the queue. If there is
//! no such violation, the "empty" answers do not restrict the order of the other calls. Proof:
//!
//! 1. Each call that returned "empty" has a moment at which no element is certainly in the queue. Cut the history at this moment.
//!    No element has to be in the queue at the cut, so each element's insertion and removal can take effect on the same side of
//!    the cut. Assign the element to this side. If one of its calls crosses the cut, shorten the call to the part on this side.
//! 2. On the left side, all calls start before the cut. On the right side, all calls end after the cut. So two calls of the same
//!    side that overlapped still overlap after the shortening. Therefore no two elements of a side are in the wrong order, and each
//!    side has a legal order.
//! 3. Concatenate the legal order of the left side, the "empty" answer, and the legal order of the right side. The result is a
//!    legal order of the whole history. It respects real time, because the calls on the left side start before the cut, and the
//!    calls on the right side end after it.

use super::{Pattern, SHOWN, Violation, cover::not_empty, elements::Elements};

pub(super) fn violations(elements: &Elements) -> Vec<Violation> {
    let mut found = wrong_order(elements);
    found.extend(not_empty(elements));
    found
}

/// Returns pairs of elements that came out in the wrong order. For each element b, the candidates are the elements whose
/// insertion ended before the insertion of b began. It is enough to compare b with the candidate whose removal started last.
fn wrong_order(elements: &Elements) -> Vec<Violation> {
    let items = &elements.items;
    let order = |by: fn(&super::elements::Element) -> u32| {
        let mut order: Vec<u32> = (0..items.len() as u32).collect();
        order.sort_unstable_by_key(|i| by(&items[*i as usize]));
        order
    };
    let mut found = Vec::new();
    let by_end = order(|item| item.put.end);
    let mut earlier = by_end.iter().map(|i| *i as usize).peekable();
    let mut last: Option<usize> = None;
    for second in order(|item| item.put.start) {
        let b = &items[second as usize];
        while let Some(i) = earlier.next_if(|i| items[*i].put.end < b.put.start) {
            if last.is_none_or(|last| items[last].taken.start < items[i].taken.start) {
                last = Some(i);
            }
        }
        let Some(first) = last else { continue };
        let a = &items[first];
        if b.taken.end < a.taken.start {
            let margin = (b.put.start - a.put.end).min(a.taken.start - b.taken.end);
            let both = [first, second as usize];
            found.push((margin, both));
        }
    }
    found.sort_unstable_by_key(|(margin, both)| (std::cmp::Reverse(*margin), *both));
    let told = found.into_iter().take(SHOWN);
    told.map(|(margin, both)| elements.violation(Pattern::WrongOrder, &both, None, margin))
        .collect()
}
