//! Reduces an impossible (not linearizable) history of a register to a small part that is still impossible. This part is reported
//! as the *witness* of a violation.
//!
//! Removing arbitrary calls could make a legal history illegal: if a write is removed, its value seems to come from nowhere.
//! [`Removal`] therefore decides which calls may be removed. Its rules ensure that if the remaining part is impossible, so is the
//! whole history.
//!
//! A *mutation* is a write or a compare-and-set. A call *observes* a value if it reads the value, or if it is a compare-and-set
//! that expects the value.
//!
//! A call may be removed if each legal order of the calls stays legal without it. This is true for three kinds of calls:
//!
//! - A read, or a compare-and-set from a value to itself: it changes nothing.
//! - A mutation `m` that writes `v`, if no call can have observed this `v`. This is certain if every other call that observes
//!   `v` ended before `m` began, or began after `m` was overwritten. Here `m` counts as overwritten at the end of any
//!   mutation that began after `m` ended. To see that `m` may be removed, take a legal order of all calls. No call that
//!   observes `v` stands between `m` and the next mutation. That mutation is a write, because a compare-and-set would have to
//!   observe the `v` that `m` wrote. The order remains legal without `m`, since this write replaces `v` anyway.
//! - The only remaining mutation that writes `v`, if no read observes `v`. Once it is removed, the compare-and-sets that expect
//!   `v` are treated as writes. A write is possible wherever a compare-and-set is, so a legal order stays legal. After this
//!   change, no call observes `v`. This rule shortens chains of compare-and-sets, which may be as long as the history.
//!
//! So a compare-and-set in a witness counts as a write if no call of the witness wrote the value that it expects. The function
//! [`part`] makes this change. There is one exception: if no call of the *whole* history wrote the expected value, the
//! compare-and-set stays as it is, because it is impossible on its own.
//!
//! If a read observes `v`, one mutation that writes `v` is always kept, so that the report shows where the value came from.
//!
//! The method is delta debugging (Zeller & Hildebrandt 2002), restricted to the removals above. It first checks whether the
//! latest calls are impossible on their own. It then removes smaller and smaller ranges of calls, and finally single calls. It
//! stops when any further permitted removal would make the remaining calls linearizable.

use std::collections::BTreeSet;

use super::prepare::{INITIAL, Kind, Op, Register1};

/// Builds a separate register from `ops`, a subset of the ops of `register`. Values are renumbered, so that the cost of judging a
/// few ops does not depend on the total number of values. A compare-and-set becomes a write if its expected value was written
/// by removed calls and by no call in `ops`.
pub(super) fn part(register: &Register1, ops: &[Op]) -> Register1 {
    let mut old: Vec<u32> = ops
        .iter()
        .flat_map(|op| [Some(op.value), op.observes()])
        .flatten()
        .filter(|v| *v != INITIAL)
        .collect();
    old.sort_unstable();
    old.dedup();
    let number = |v: u32| match v {
        INITIAL => INITIAL,
        v => old.partition_point(|o| *o < v) as u32 + 1,
    };
    let mut made = vec![false; old.len() + 1];
    made[INITIAL as usize] = true;
    for v in ops.iter().filter_map(Op::brings) {
        made[number(v) as usize] = true;
    }
    let ops = ops.iter().map(|op| Op {
        kind: match kind_in_part(register, op, |from| made[number(from) as usize]) {
            Kind::Cas(from) => Kind::Cas(number(from)),
            other => other,
        },
        value: number(op.value),
        ..*op
    });
    Register1 {
        key: register.key.clone(),
        ops: ops.collect(),
        made,
        values: std::iter::once(&INITIAL)
            .chain(&old)
            .map(|v| register.values[*v as usize])
            .collect(),
        failed: Vec::new(),
        distinct: register.distinct,
    }
}

/// Returns `ops`, adjusted for the removal of all other ops: a compare-and-set becomes a write if its expected value was
/// written by removed calls and by no call in `ops`.
pub(super) fn alone(register: &Register1, ops: &[Op]) -> Vec<Op> {
    let made: BTreeSet<u32> = ops.iter().filter_map(Op::brings).collect();
    let here = |from| from == INITIAL || made.contains(&from);
    let kind = |op: &Op| kind_in_part(register, op, here);
    ops.iter()
        .map(|op| Op {
            kind: kind(op),
            ..*op
        })
        .collect()
}

/// Returns the kind that `op` has in a reduced history. A compare-and-set becomes a write if its expected value was written by
/// removed calls and by no remaining call. `here` tells whether a value is the initial value or is written by a remaining call.
fn kind_in_part(register: &Register1, op: &Op, here: impl Fn(u32) -> bool) -> Kind {
    match op.kind {
        Kind::Cas(from) if !here(from) && register.made[from as usize] => Kind::Write,
        other => other,
    }
}

/// The rules for the removal of calls.
struct Removal {
    /// For each value: the starts and the ends of the calls that observe it, each sorted.
    observers: Vec<(Vec<u32>, Vec<u32>)>,
    /// For each value: the number of reads that observe it.
    reads: Vec<u32>,
    /// For each value: the starts of the mutations that write it, not counting compare-and-sets from the value to itself.
    makers: Vec<BTreeSet<u32>>,
    /// For each mutation, in order of start: its start, and the earliest end among this mutation and all later ones.
    ends: Vec<(u32, u32)>,
}

impl Removal {
    fn new(values: usize, ops: &[Op]) -> Self {
        let mut observers = vec![(Vec::new(), Vec::new()); values];
        let mut makers = vec![BTreeSet::new(); values];
        let mut ends: Vec<(u32, u32)> = Vec::new();
        let mut reads = vec![0; values];
        for op in ops {
            if op.kind == Kind::Read {
                reads[op.value as usize] += 1;
            }
            if let Some(v) = op.observes() {
                observers[v as usize].0.push(op.start);
                observers[v as usize].1.push(op.end);
            }
            if let Some(v) = op.brings() {
                makers[v as usize].insert(op.start);
                ends.push((op.start, op.end));
            }
        }
        for (_, ends) in &mut observers {
            ends.sort_unstable();
        }
        for i in (1..ends.len()).rev() {
            ends[i - 1].1 = ends[i - 1].1.min(ends[i].1);
        }
        Self {
            observers,
            reads,
            makers,
            ends,
        }
    }

    fn permits(&self, op: &Op) -> bool {
        let Some(v) = op.brings() else {
            return true;
        };
        let (starts, ends) = &self.observers[v as usize];
        if starts.is_empty() {
            return true;
        }
        let makers = &self.makers[v as usize];
        if v != INITIAL && makers.len() == 1 && self.reads[v as usize] == 0 {
            return true;
        }
        let later = self.ends.partition_point(|(start, _)| *start <= op.end);
        let overwritten = self.ends.get(later).map_or(u32::MAX, |(_, end)| *end);
        // Do not count the observing calls that ended before `op` began, since they did not observe its value.
        let before = ends.partition_point(|end| *end < op.start);
        let observing = starts.partition_point(|start| *start < overwritten) - before;
        let first = ends.get(before).copied().unwrap_or(u32::MAX);
        let explained = makers
            .range(..first)
            .take(2)
            .any(|start| *start != op.start);
        observing == 0 && (explained || before == ends.len() && makers.len() > 1)
    }

    /// Records that a mutation was removed.
    fn forget(&mut self, op: &Op) {
        if let Some(v) = op.brings() {
            self.makers[v as usize].remove(&op.start);
        }
    }
}

/// Returns, for each op, whether that op may be removed while all other ops stay.
pub(super) fn removable(register: &Register1, ops: &[Op]) -> Vec<bool> {
    let removal = Removal::new(register.values.len(), ops);
    ops.iter().map(|op| removal.permits(op)).collect()
}

/// The largest number of rounds that `without` makes. One round is not always enough: removing the calls that observe a value can
/// make the mutation that wrote the value removable in the next round.
const ROUNDS: usize = 16;

/// Removes each op that is both `unwanted` and removable, and returns the remaining ops.
///
/// Within a round, calls are removed in order of their starts. So when a call is removed, the later call that overwrote its
/// value is still there.
fn without(register: &Register1, ops: &[Op], unwanted: impl Fn(&Op) -> bool) -> Vec<Op> {
    let mut ops = ops.to_vec();
    for _ in 0..ROUNDS {
        let mut removal = Removal::new(register.values.len(), &ops);
        let all = ops.len();
        ops.retain(|op| {
            let goes = unwanted(op) && removal.permits(op);
            if goes {
                removal.forget(op);
            }
            !goes
        });
        if ops.len() == all {
            break;
        }
    }
    ops
}

/// The exclusive upper bound on the number of calls that [`latest`] takes from the end of a history.
const LATEST: usize = 4096;

/// Returns the last few calls that had ended by `until`, if they are impossible on their own (`fails`). The result also includes
/// any earlier calls that are not removable. Tries longer and longer suffixes, and returns `None` if all of them are linearizable.
pub(super) fn latest(
    register: &Register1,
    ops: &[Op],
    until: u32,
    mut fails: impl FnMut(&[Op]) -> bool,
) -> Option<Vec<Op>> {
    let kept = without(register, ops, |op| op.end > until);
    let lengths = std::iter::successors(Some(16), |n| Some(n * 4));
    lengths
        .take_while(|n| *n < kept.len().min(LATEST))
        .map(|n| {
            let from = kept[kept.len() - n].start;
            without(register, &kept, |op| op.start < from)
        })
        .find(|few| fails(few))
}

/// Returns a part of `ops` that is still impossible (`fails`), and from which no more calls can be removed.
///
/// `until` is the time in the history by which the violation was certain. Calls that ended later are usually not needed.
pub(super) fn shrink(
    register: &Register1,
    ops: &[Op],
    until: u32,
    mut fails: impl FnMut(&[Op]) -> bool,
) -> Vec<Op> {
    let mut kept = latest(register, ops, until, &mut fails).unwrap_or_else(|| {
        let before = without(register, ops, |op| op.end > until);
        if fails(&before) { before } else { ops.to_vec() }
    });
    let mut may = removable(register, &kept);
    let mut stretch = (kept.len() / 2).max(1);
    loop {
        let mut changed = false;
        let mut from = 0;
        while from < kept.len() {
            let to = (from + stretch).min(kept.len());
            // Skip a range that has no removable call. Long chains of unremovable calls are common.
            if !may[from..to].contains(&true) {
                from = to;
                continue;
            }
            let (first, last) = (kept[from].start, kept[to - 1].start);
            let fewer = without(register, &kept, |op| (first..=last).contains(&op.start));
            if fails(&fewer) {
                kept = fewer;
                may = removable(register, &kept);
                changed = true;
            } else {
                from = to;
            }
        }
        match stretch {
            1 if !changed => return kept,
            1 => {}
            _ => stretch /= 2,
        }
    }
}
