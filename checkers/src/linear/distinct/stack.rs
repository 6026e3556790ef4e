//! Decides whether a stack (last in, first out) with distinct values is linearizable. O(n log n).
//!
//! Time is cut into *gaps*, which lie between neighbouring starts and ends of calls (see `cover`). From the end of its
//! insertion to the start of its removal, an element is *certainly inside*.
//!
//! **Elements without influence.** If the insertion and the removal of an element overlap, the element can go in and come out
//! at the same instant, whatever else is inside. So the element is ignored: the history has a legal order if and only if
//! the other calls have one. All other elements are certainly inside during some gaps.
//!
//! **Cutting.** The history is cut in each gap in which no element is certainly inside. All calls of an element can then take
//! effect on the same side of the cut. The elements between two neighbouring cuts are called a *component*, and each component
//! is judged separately. Concatenating the legal orders of the components gives a legal order of the whole history. This
//! order respects real time, because all calls of the earlier elements start before the cut, and all calls of the later
//! elements end after it. For the same reason, a call can answer "empty" if and only if there is a cut between its start and
//! its end.
//!
//! **Peeling.** Between the first insertion and the last removal of a component, the stack is never empty. So the element that
//! goes in first is at the *bottom* of the stack, and comes out last. This is only possible for an element with two properties:
//! its insertion starts before any other insertion ends, and its removal ends after all other removals have started. If no
//! element has both properties, this is a violation. If an element has both, it is put at the bottom, and the remaining
//! elements are judged without it. They may fall apart into several components.
//!
//! An element E with both properties can always be put at the bottom. To see why, take a legal order of the other elements. If
//! some of their calls take effect before E's insertion starts, move these calls to just after that start. The move is allowed,
//! because no other insertion ends before that start. Likewise, if some calls take effect after E's removal ends, move them to
//! just before that end. The calls stay in the same sequence.
//!
//! A violation is proved by a chain of elements: in each gap of the component, one of these elements is certainly inside. The
//! chain contains the insertion that ends first and the removal that starts last. These two calls decide which elements can be
//! at the bottom. So even if the chain is judged alone, none of its elements can be at the bottom. The smallest example is a
//! chain of two elements: a pushed, b pushed, a popped, b popped.
//!
//! **Complexity.** A component begins where the earliest insertion ends. It ends at the next gap in which no element is
//! certainly inside (a *hole*), which the tree `depth` finds. The candidates for the bottom are the elements whose insertion
//! starts before the component begins. Among them, the tree `candidates` finds the one whose removal ends last. Elements that are
//! not yet candidates are in the tree `waiting`. Components only shrink, so the beginning of an element's component can only move
//! later. A candidate therefore remains a candidate, and each element is moved from `waiting` to `candidates` only once. Each
//! time that a component is judged, it loses an element or is a violation. So the algorithm takes O(n log n).
//!
//! The idea of removing harmless elements one at a time is from Lee & Mathur (2024). The trees and the proof are ours.
//! Abdulla et al. (2025) decide stacks in O(n²).

use super::{
    Pattern, SHOWN, Violation,
    cover::{Cover, not_empty},
    elements::Elements,
    segments::{Depth, Largest},
};

pub(super) fn violations(elements: &Elements) -> Vec<Violation> {
    let mut found = wrong_order(elements);
    found.extend(not_empty(elements));
    found
}

/// Converts a time into a key for a `Largest` tree. Earlier times get larger keys, so the tree finds the earliest time.
fn early(time: u32) -> u32 {
    u32::MAX - time
}

fn wrong_order(elements: &Elements) -> Vec<Violation> {
    let items = &elements.items;
    // Positions are gaps. The position of an element is the first gap in which it is certainly inside.
    let positions = elements.ranks + 1;
    let mut present = Largest::new(positions);
    let mut waiting = Largest::new(positions);
    let mut candidates = Largest::new(positions);
    let mut depth = Depth::new(positions);
    let mut at = vec![0; positions as usize];
    for (i, item) in items.iter().enumerate().filter(|(_, item)| item.is_solid()) {
        at[item.put.end as usize] = i;
        present.set(item.put.end, early(item.put.end));
        waiting.set(item.put.end, early(item.put.start));
        depth.add(item.put.end, item.taken.start, 1);
    }
    let mut found = Vec::new();
    let mut open = vec![(0, elements.ranks)];
    while let Some((from, until)) = open.pop() {
        let Some((_, first)) = present.within(from, until) else {
            continue;
        };
        let hole = depth.next_free(first);
        // The elements to the right of this component are judged later.
        if hole < until {
            open.push((hole, until));
        }
        while let Some((start, place)) = waiting.within(first, hole)
            && start > early(first)
        {
            waiting.set(place, 0);
            let item = &items[at[place as usize]];
            // In the tree, the key 0 means "no key". `taken.end` is never 0, because time 0 is the start of the first call.
            candidates.set(place, item.taken.end);
        }
        match candidates.within(first, hole) {
            // The last removal of the component starts at the hole. So a candidate can be the bottom if its removal ends after
            // the hole.
            Some((end, place)) if end > hole => {
                let item = &items[at[place as usize]];
                present.set(place, 0);
                candidates.set(place, 0);
                depth.add(item.put.end, item.taken.start, -1);
                open.push((first, hole));
            }
            _ => found.push((first, hole)),
        }
        if found.len() == SHOWN {
            break;
        }
    }
    tell(elements, found, &at, &present)
}

/// Returns a violation for each component without a bottom. The proof uses only elements that have not been peeled off.
fn tell(
    elements: &Elements,
    components: Vec<(u32, u32)>,
    at: &[usize],
    present: &Largest,
) -> Vec<Violation> {
    if components.is_empty() {
        return Vec::new();
    }
    let mut left = elements.clone();
    let is_left = |place: u32| present.within(place, place + 1).is_some();
    left.items = (0..elements.ranks)
        .filter(|place| is_left(*place))
        .map(|place| elements.items[at[place as usize]])
        .collect();
    let cover = Cover::new(&left);
    let told = components.into_iter().map(|(from, until)| {
        let chain = cover.chain(from, until);
        let items: Vec<_> = chain.iter().map(|i| &left.items[*i]).collect();
        match items[..] {
            [a, b] => {
                let margin = (b.put.start - a.put.end).min(b.taken.start - a.taken.end);
                left.violation(Pattern::WrongOrder, &chain, None, margin)
            }
            _ => left.violation(Pattern::NoBottom, &chain, None, until - from),
        }
    });
    told.collect()
}
