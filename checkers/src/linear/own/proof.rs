//! Finds a few calls that prove a violation, without knowing what the calls mean.
//!
//! Leaving calls out proves nothing: without its write, every read is wrong. So the calls outside the proof stay. Those that ended before
//! the proof begins must take effect, and yield the states from which it starts. All others *may* take effect, at any moment of theirs. If
//! the calls of the proof still have no legal order, then neither has the history.
//!
//! Two more conditions make a proof useful. Its calls alone have no legal order either, so a file with only them fails too. And they also
//! contradict each other in the latest state that allows the last call. So the proof of a stale read includes the write that it missed.

use std::{cmp::Reverse, collections::BTreeSet};

use super::{
    meter::Meter,
    search::{Op, Search},
};
use crate::linear::NEVER;

/// The number of latest calls that are tried as one of two.
const PAIRED: usize = 64;
/// The number of latest calls that must hold the contradiction with the state that allows the last call. Otherwise that state is ignored.
const NEAR: usize = 256;

/// The calls that prove a violation.
pub(super) struct Proof {
    /// Their positions in the list of ops, in ascending order.
    pub(super) calls: Vec<usize>,
    /// Whether every attempt to leave one out was decided.
    pub(super) is_minimal: bool,
}

/// What a proof may cost.
#[derive(Debug, Clone, Copy)]
pub(super) struct Allowance {
    pub(super) questions: u64,
    pub(super) steps: u64,
}

struct Prover<'a, 'm> {
    ops: &'a [Op],
    initial: &'a [u32],
    meter: &'a mut Meter<'m>,
    left: Allowance,
    /// The call whose return no order explains.
    last: usize,
    /// A state that allows that call.
    allowing: Option<u32>,
    /// The calls that probably changed the state. They make the clearest proofs.
    changes: BTreeSet<usize>,
    is_decided: bool,
}

/// Returns the proof for a search that found no legal order. `ops` are in the order of their starts.
pub(super) fn prove(
    ops: &[Op],
    initial: &[u32],
    search: &Search,
    meter: &mut Meter<'_>,
    left: Allowance,
) -> Proof {
    let last = search.stuck();
    meter.allow(left.questions / 2, u64::MAX);
    let answers = search.all_states().into_iter();
    let allowing = answers
        .map_while(|state| Some((state, meter.next(state, ops[last].class).ok()?)))
        .find_map(|(state, next)| (!next.is_empty()).then_some(state));
    let mut prover = Prover {
        ops,
        initial,
        meter,
        left,
        last,
        allowing,
        changes: search.changes(),
        is_decided: true,
    };
    let all: Vec<usize> = (0..ops.len())
        .filter(|at| ops[*at].end <= ops[last].end)
        .collect();
    let calls = prover.near(&all).or_else(|| {
        prover.allowing.take()?;
        prover.near(&all)
    });
    let calls = prover.reduced(calls.unwrap_or(all));
    Proof {
        calls,
        is_minimal: prover.is_decided,
    }
}

impl Prover<'_, '_> {
    /// Returns a proof among the latest of `all` calls.
    fn near(&mut self, all: &[usize]) -> Option<Vec<usize>> {
        let (ops, last) = (self.ops, self.last);
        // A value from nowhere needs no second call.
        if self.allowing.is_none() && ops[last].observes && self.proves(&[last]) {
            return Some(vec![last]);
        }
        let others = all.iter().rev().copied().filter(|at| *at != last);
        let mut others: Vec<usize> = others.take(PAIRED).collect();
        others.sort_by_key(|at| {
            let op = ops[*at];
            (
                !self.changes.contains(at),
                op.end > ops[last].start,
                Reverse(op.end),
            )
        });
        let pairs = others
            .into_iter()
            .map(|at| vec![at.min(last), at.max(last)]);
        let most = self.allowing.map_or(all.len(), |_| NEAR);
        let lengths = (2..usize::BITS)
            .map(|n| 1 << n)
            .take_while(|n| n / 2 < most);
        let ends = lengths.map(|length| {
            let from = all.len().saturating_sub(length);
            let early = all[..from].iter().filter(|at| **at == last);
            Vec::from_iter(early.chain(&all[from..]).copied())
        });
        pairs.chain(ends).find(|calls| self.proves(calls))
    }

    /// Leaves out as many calls of a proof as it can: first those that observe, and then smaller and smaller ranges.
    fn reduced(&mut self, mut calls: Vec<usize>) -> Vec<usize> {
        let (ops, last) = (self.ops, self.last);
        self.is_decided = true;
        if calls.len() <= 2 {
            return calls;
        }
        let mut changes = calls.clone();
        changes.retain(|at| *at == last || !ops[*at].observes);
        if changes.len() < calls.len() && self.proves(&changes) {
            calls = changes;
        }
        let mut range = calls.len().div_ceil(2);
        loop {
            let (before, mut from) = (calls.len(), 0);
            self.is_decided = true;
            while from < calls.len() {
                if self.left.steps == 0 {
                    self.is_decided = false;
                    return calls;
                }
                let stays =
                    |(n, at): &(usize, &usize)| **at == last || !(from..from + range).contains(n);
                let fewer =
                    Vec::from_iter(calls.iter().enumerate().filter(stays).map(|(_, at)| *at));
                match fewer.len() < calls.len() && self.proves(&fewer) {
                    true => calls = fewer,
                    false => from += range,
                }
            }
            if range == 1 && calls.len() == before {
                return calls;
            }
            range = range.div_ceil(2);
        }
    }

    /// Returns whether these calls meet all conditions of a proof.
    fn proves(&mut self, calls: &[usize]) -> bool {
        if self.left.steps == 0 {
            self.is_decided = false;
            return false;
        }
        let (from, until) = (self.ops[calls[0]].start, self.ops[self.last].end);
        let made = self
            .ops
            .iter()
            .enumerate()
            .take_while(|(_, op)| op.start < until);
        let relaxed = made.map(|(at, op)| Op {
            end: if op.end > until { NEVER } else { op.end },
            is_optional: op.end > from && calls.binary_search(&at).is_err(),
            ..*op
        });
        let relaxed: Vec<Op> = relaxed.collect();
        self.left.steps = self.left.steps.saturating_sub(relaxed.len() as u64);
        let is_late = |op: &Op| op.start >= from || op.end != NEVER && op.end > from;
        let late = Vec::from_iter(relaxed.iter().copied().filter(is_late));
        let alone = Vec::from_iter(calls.iter().map(|at| self.ops[*at]));
        let (initial, allowing) = (self.initial, self.allowing);
        allowing.is_none_or(|state| self.fails(&late, &[state]))
            && self.fails(&alone, initial)
            && self.fails(&relaxed, initial)
    }

    /// Returns whether the ops are known to have no legal order from these states.
    fn fails(&mut self, ops: &[Op], states: &[u32]) -> bool {
        let (meter, left) = (&mut *self.meter, &mut self.left);
        let before = (meter.questions, meter.steps);
        // One hard attempt must leave something for the others.
        meter.allow(left.questions / 3, left.steps / 3);
        let is_legal = Search::new(ops, states).run(meter);
        left.questions -= meter.questions - before.0;
        left.steps = left.steps.saturating_sub(meter.steps - before.1);
        self.is_decided &= is_legal.is_ok();
        is_legal == Ok(false)
    }
}
