//! Decides in which way a register violated linearizability, for example by a stale read. The input is a *witness*: the calls that
//! prove the violation. A *mutation* is a write or a compare-and-set.

use super::prepare::{FastMap, INITIAL, Kind, Op, Register1};

/// The kind of violation in a witness.
pub(super) enum Story {
    /// A call observed a value that was never written: either no call tried to write it, or every call that tried failed.
    FromNowhere { seen: Op, failed: Option<u32> },
    /// A call observed a value, and ended before the write of this value began.
    Future { seen: Op, made: Op },
    /// Two compare-and-sets that both replaced the same value.
    Forked { first: Op, second: Op },
    /// A call did not observe a mutation, although the mutation was acknowledged before the call began. `by` is the mutation,
    /// and `seen` is the call. `lost` is set if the mutation was lost for good, as decided by the function `lost`.
    Stale { by: Op, seen: Op, lost: bool },
    /// A read of a newer value, and a later read of an older one.
    Backwards { newer: Op, older: Op },
    /// Any other violation.
    Tangle,
}

/// Recognizes the kind of violation. The calls of the witness must be sorted by start time.
pub(super) fn read(register: &Register1, witness: &[Op]) -> Story {
    // Witnesses may be long chains, so avoid comparing each call with every other call.
    let mut made: FastMap<u32, (&Op, u32)> = FastMap::default();
    for op in witness.iter().filter(|op| op.mutates()) {
        made.entry(op.value).or_insert((op, 0)).1 += 1;
    }
    let only_maker = |v: u32| made.get(&v).filter(|(_, n)| *n == 1).map(|(op, _)| *op);
    let mut ever = vec![false; register.values.len()];
    ever[INITIAL as usize] = true;
    for v in register.ops.iter().filter_map(Op::produces) {
        ever[v as usize] = true;
    }
    let observers = || witness.iter().filter_map(|op| Some((op, op.observes()?)));
    for (seen, v) in observers() {
        if !ever[v as usize] {
            let failed = register.failed.iter().find(|(value, _)| *value == v);
            return Story::FromNowhere {
                seen: *seen,
                failed: failed.map(|(_, span)| *span),
            };
        }
    }
    for (seen, v) in observers() {
        if let Some(made) = only_maker(v).filter(|made| seen.precedes(made)) {
            return Story::Future {
                seen: *seen,
                made: *made,
            };
        }
    }
    let mut swaps: FastMap<u32, &Op> = FastMap::default();
    for (second, v) in observers().filter(|(op, _)| op.mutates()) {
        let once = only_maker(v).is_some() || v == INITIAL && !made.contains_key(&v);
        if let Some(first) = swaps.insert(v, second).filter(|_| once) {
            return Story::Forked {
                first: *first,
                second: *second,
            };
        }
    }
    let mut ended: Vec<&Op> = witness.iter().filter(|op| op.mutates()).collect();
    ended.sort_unstable_by_key(|op| op.end);
    for (seen, v) in observers() {
        // Find the last mutation that certainly overwrote the value before the observation began.
        let before = ended.partition_point(|op| op.precedes(seen));
        let Some(by) = ended[..before].iter().rev().find(|op| op.value != v) else {
            continue;
        };
        let first = v == INITIAL && !made.contains_key(&v);
        if first || only_maker(v).is_some_and(|own| own.precedes(by)) {
            return Story::Stale {
                by: **by,
                seen: *seen,
                lost: lost(register, by, seen),
            };
        }
    }
    let reads = || witness.iter().filter(|op| op.kind == Kind::Read);
    for (older, v) in observers() {
        let newer = reads().find(|op| op.value != v && op.precedes(older));
        if let Some(newer) = newer {
            return Story::Backwards {
                newer: *newer,
                older: *older,
            };
        }
    }
    Story::Tangle
}

/// Returns whether the mutation `by` was lost, rather than just missed by one stale read. All of these must hold:
/// - No call observed the mutation.
/// - No other mutation can have overwritten it.
/// - `seen` is a read, and at least two reads after the mutation returned the old value that `seen` found.
fn lost(register: &Register1, by: &Op, seen: &Op) -> bool {
    let observed = register
        .ops
        .iter()
        .any(|op| op.observes() == Some(by.value));
    let overwritten = register
        .ops
        .iter()
        .any(|op| op.mutates() && op.start != by.start && op.end > by.start);
    if seen.kind != Kind::Read || observed || overwritten {
        return false;
    }
    let missed = |op: &&Op| op.kind == Kind::Read && by.precedes(op) && op.value == seen.value;
    register.ops.iter().filter(missed).count() > 1
}
