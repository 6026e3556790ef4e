//! Reduces an impossible (not linearizable) history to a small part that is still impossible, for any [`Object`]. This part is
//! reported as the witness of a violation.
//!
//! Calls are removed in only two ways:
//!
//! - The search reports the earliest event such that the history up to that event is impossible. Calls that were made after this
//!   event may be removed, and calls that ended after it count as unfinished: see [`One::question`].
//! - The object's [`Marks`](super::Marks) say which other calls may be removed. A *mark* is a label through which one call depends
//!   on another: one call *makes* the mark, and the other *sees* it. For example, a write makes the mark of its value, and a read
//!   of that value sees the mark. The write must stay as long as the read stays. Each model gives its own proof that its marks are
//!   correct.
//!
//! The method is delta debugging (Zeller & Hildebrandt 2002) over *units*. A unit consists of calls that must be removed
//! together. The reduction removes smaller and smaller ranges of units, until no single unit can be removed. If the search cannot
//! judge the remaining calls within its budget, the removal is undone.

use std::rc::Rc;

use history::Index;

use super::{asked::One, object::Object, problem::Answer, search::search};
use crate::Budget;

/// The budget for judging each part is the whole budget divided by this number.
const SHRINKING: u64 = 200;
/// The limit on search steps per remaining call, in attempts that remove several units at once. These attempts often remove the
/// calls that determine the state. The remaining calls then have so many possible orders that a longer search is not worthwhile.
const GUESSING: u64 = 256;
/// The limit on the total work of a reduction. Each attempt counts the calls of the part that it judges. Once the sum exceeds this
/// limit, no more parts are judged.
const EFFORT: u64 = 5_000_000;

/// The remaining part of a history, from which nothing more can be removed.
pub(super) struct Reduced {
    pub(super) units: Units,
    /// Whether the search could judge every attempt to remove one more unit. If not, there may be a smaller part.
    complete: bool,
}

impl Reduced {
    /// Returns the positions of the witness in `one.spans`, in order. The witness consists of the remaining calls that matter
    /// up to the event `until`.
    pub(super) fn witness<M: Object>(
        &self,
        one: &One<'_, M>,
        initial: &M,
        until: Index,
    ) -> Vec<usize> {
        let question = one.question(initial, |at| self.units.stays[at], Some(until));
        let mut witness: Vec<usize> = question.parts.iter().map(|p| p.span as usize).collect();
        witness.sort_unstable();
        witness.dedup();
        witness
    }

    /// Returns whether the witness is known to be minimal: none of its units can be removed, and each of its calls belongs to a
    /// unit. If a call belongs to no unit, it may be unnecessary, but no rule allows its removal.
    pub(super) fn minimal(&self, witness: &[usize]) -> bool {
        self.complete && witness.iter().all(|at| self.units.of[*at].is_some())
    }
}

/// Reduces the history of an object whose calls up to the event `until` are known to have no legal order.
pub(super) fn reduce<M: Object>(
    one: &One<'_, M>,
    initial: &M,
    until: Index,
    budget: Budget,
) -> Reduced {
    let mut effort = 0;
    let mut fails = |units: &Units, guessing: bool| {
        let question = one.question(initial, |at| units.stays[at], Some(until));
        effort += question.parts.len() as u64;
        let steps = match guessing {
            true => (budget.steps / SHRINKING).min(question.parts.len() as u64 * GUESSING),
            false => budget.steps / SHRINKING,
        };
        match effort {
            ..=EFFORT => match search(&question.problem, Budget { steps, ..budget }) {
                Answer::Violation { .. } => Some(true),
                Answer::Linearizable => Some(false),
                Answer::Exhausted { .. } => None,
            },
            _ => None,
        }
    };
    let mut units = Units::new(one);
    let late: Vec<u32> = (0..units.members.len() as u32)
        .filter(|u| {
            let mut members = units.members[*u as usize].iter();
            members.all(|at| one.spans[*at as usize].invoked > until)
        })
        .collect();
    units.remove(&late);
    let mut left = units.left();
    let mut stretch = left.len().max(1);
    loop {
        let (mut changed, mut complete) = (false, true);
        let mut from = 0;
        while from < left.len() {
            let to = (from + stretch).min(left.len());
            let mut fewer = units.clone();
            let possible = fewer.remove(&left[from..to]);
            let answer = if possible {
                fails(&fewer, stretch > 1)
            } else {
                Some(false)
            };
            complete &= answer.is_some();
            if answer == Some(true) {
                units = fewer;
                left = units.left();
                changed = true;
            } else {
                from = to;
            }
        }
        match stretch {
            1 if !changed => return Reduced { units, complete },
            1 => {}
            _ => stretch /= 2,
        }
    }
}

/// The units of a history, and the dependencies between them. A unit cannot be removed while a remaining call outside the unit sees
/// one of its marks.
#[derive(Clone)]
pub(super) struct Units {
    /// Whether each call is still present.
    pub(super) stays: Vec<bool>,
    /// The unit of each call; `None` if the call may not be removed.
    of: Rc<Vec<Option<u32>>>,
    members: Rc<Vec<Vec<u32>>>,
    /// For each unit: the other units that make a mark seen by this unit's calls.
    watching: Rc<Vec<Vec<u32>>>,
    /// For each unit: the number of times that its marks are seen by remaining calls outside the unit.
    watched: Vec<u32>,
}

impl Units {
    pub(super) fn new<M: Object>(one: &One<'_, M>) -> Self {
        let marks = M::marks(&one.spans);
        let all = marks
            .iter()
            .flat_map(|m| m.made.iter().flatten().chain(&m.seen));
        let mut first_of = vec![None; all.max().map_or(0, |mark| *mark as usize + 1)];
        // Join each call to the first call that makes the same mark (union-find).
        let mut joined: Vec<u32> = (0..marks.len() as u32).collect();
        let root = |joined: &mut Vec<u32>, mut at: u32| {
            while joined[at as usize] != at {
                joined[at as usize] = joined[joined[at as usize] as usize];
                at = joined[at as usize];
            }
            at
        };
        for (at, mark) in marks.iter().enumerate() {
            for made in mark.made.iter().flatten() {
                let first = *first_of[*made as usize].get_or_insert(at as u32);
                let (a, b) = (root(&mut joined, first), root(&mut joined, at as u32));
                joined[a.max(b) as usize] = a.min(b);
            }
        }
        let mut unit_of_root = vec![None; marks.len()];
        let mut members: Vec<Vec<u32>> = Vec::new();
        let mut of = vec![None; marks.len()];
        for (at, _) in marks.iter().enumerate().filter(|(_, m)| m.made.is_some()) {
            let root = root(&mut joined, at as u32) as usize;
            let unit = *unit_of_root[root].get_or_insert_with(|| {
                members.push(Vec::new());
                members.len() as u32 - 1
            });
            members[unit as usize].push(at as u32);
            of[at] = Some(unit);
        }
        let mut watched = vec![0; members.len()];
        let mut watching = vec![Vec::new(); members.len()];
        for (at, mark) in marks.iter().enumerate() {
            for seen in &mark.seen {
                let maker = first_of[*seen as usize].and_then(|first| of[first as usize]);
                let Some(maker) = maker.filter(|maker| Some(*maker) != of[at]) else {
                    continue;
                };
                watched[maker as usize] += 1;
                if let Some(own) = of[at] {
                    watching[own as usize].push(maker);
                }
            }
        }
        Self {
            stays: vec![true; marks.len()],
            of: Rc::new(of),
            members: Rc::new(members),
            watching: Rc::new(watching),
            watched,
        }
    }

    /// Returns these calls together with all calls of the same units, in order.
    pub(super) fn whole(&self, calls: impl Iterator<Item = usize>) -> Vec<usize> {
        let mut whole = Vec::new();
        for call in calls {
            match self.of[call] {
                Some(unit) => {
                    let members = self.members[unit as usize].iter();
                    whole.extend(members.map(|at| *at as usize));
                }
                None => whole.push(call),
            }
        }
        whole.sort_unstable();
        whole.dedup();
        whole
    }

    /// Returns the units that are present.
    pub(super) fn left(&self) -> Vec<u32> {
        let there = |u: &u32| self.stays[self.members[*u as usize][0] as usize];
        (0..self.members.len() as u32).filter(there).collect()
    }

    /// Removes the units in `unwanted`, but keeps a unit if a remaining call outside it sees one of its marks. Returns whether any
    /// unit was removed.
    pub(super) fn remove(&mut self, unwanted: &[u32]) -> bool {
        let mut open: Vec<u32> = unwanted.to_vec();
        let mut wanted = vec![true; self.members.len()];
        unwanted.iter().for_each(|u| wanted[*u as usize] = false);
        let mut any = false;
        while let Some(unit) = open.pop() {
            let u = unit as usize;
            let gone = !self.stays[self.members[u][0] as usize];
            if gone || wanted[u] || self.watched[u] > 0 {
                continue;
            }
            any = true;
            for at in &self.members[u] {
                self.stays[*at as usize] = false;
            }
            for seen in &self.watching[u] {
                self.watched[*seen as usize] -= 1;
                if self.watched[*seen as usize] == 0 {
                    open.push(*seen);
                }
            }
        }
        any
    }
}
