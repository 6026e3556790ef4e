//! Finds the times at which a queue, a stack or a priority queue is certainly not empty, and the elements that prove it. At these
//! times, the answer "empty" is impossible.
//!
//! All starts and ends of calls are numbered in order of time, and these numbers are called *ranks*. A *gap* is the time
//! between two neighbouring ranks: gap `g` lies between ranks `g` and `g + 1`. A call from rank `s` to rank `t` takes effect in
//! one of the gaps `s .. t`.
//!
//! An element is certainly inside the object from the end of its insertion to the start of its removal. This interval consists of
//! the gaps `put.end .. taken.start`. If the intervals of several elements together cover a range of gaps, the object is certainly
//! not empty during the whole range.

use super::{Pattern, SHOWN, Violation, elements::Elements};

/// The elements that are certainly inside during at least one gap, sorted by the start of their intervals.
pub(super) struct Cover {
    /// For each element: the first gap of its interval, the first gap after its interval, and the index of the element.
    by_start: Vec<(u32, u32, u32)>,
    /// For each prefix of `by_start`: the position in `by_start` of the element whose interval of gaps ends last.
    furthest: Vec<u32>,
    /// For each element in `by_start`: the first gap in which the object may be empty, searching from the start of the element's
    /// interval.
    solid_until: Vec<u32>,
}

impl Cover {
    pub(super) fn new(elements: &Elements) -> Self {
        let solid = elements
            .items
            .iter()
            .enumerate()
            .filter(|(_, e)| e.is_solid());
        let mut by_start: Vec<_> = solid
            .map(|(i, e)| (e.put.end, e.taken.start, i as u32))
            .collect();
        by_start.sort_unstable();
        let mut furthest: Vec<u32> = Vec::with_capacity(by_start.len());
        for (at, (_, until, _)) in by_start.iter().enumerate() {
            let best = furthest.last().copied();
            let better = best.is_none_or(|best| *until > by_start[best as usize].1);
            furthest.push(if better { at as u32 } else { best.unwrap_or(0) });
        }
        let mut solid_until = vec![0; by_start.len()];
        for at in (0..by_start.len()).rev() {
            let reach = by_start[furthest[at] as usize].1;
            solid_until[at] = match by_start.get(at + 1) {
                Some((start, _, _)) if *start <= reach => solid_until[at + 1],
                _ => reach,
            };
        }
        Self {
            by_start,
            furthest,
            solid_until,
        }
    }

    /// Returns the first gap at or after `from` in which the object may be empty. O(log n).
    pub(super) fn hole(&self, from: u32) -> u32 {
        let before = self
            .by_start
            .partition_point(|(start, _, _)| *start <= from);
        match before.checked_sub(1) {
            Some(at) => self.solid_until[at].max(from),
            None => from,
        }
    }

    /// Returns as few elements as possible that together cover the gaps `from .. until`: in each gap, one of the elements is
    /// certainly inside. Returns an empty list if some gap is covered by no element. Takes O(log n) per returned element.
    pub(super) fn chain(&self, from: u32, until: u32) -> Vec<usize> {
        let mut chain = Vec::new();
        let mut at = from;
        while at < until {
            let before = self.by_start.partition_point(|(start, _, _)| *start <= at);
            let next = before.checked_sub(1);
            let next = next.map(|i| self.by_start[self.furthest[i] as usize]);
            match next.filter(|(_, end, _)| *end > at) {
                Some((_, end, item)) => {
                    chain.push(item as usize);
                    at = end;
                }
                None => return Vec::new(),
            }
        }
        chain
    }
}

/// Returns violations for the answers "empty" that cannot be true.
pub(super) fn not_empty(elements: &Elements) -> Vec<Violation> {
    if elements.empties.is_empty() {
        return Vec::new();
    }
    let cover = Cover::new(elements);
    let wrong = |(call, when): &(u32, super::elements::Interval)| {
        let hole = cover.hole(when.start);
        (hole >= when.end).then(|| {
            let chain = cover.chain(when.start, when.end);
            let margin = hole.min(elements.ranks) - when.end;
            elements.violation(Pattern::NotEmpty, &chain, Some(*call), margin + 1)
        })
    };
    elements
        .empties
        .iter()
        .filter_map(wrong)
        .take(SHOWN)
        .collect()
}
