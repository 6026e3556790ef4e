//! Divides the calls of one register into clusters. The staleness of the reads is computed from these clusters. A cluster consists
//! of a value, the call that wrote the value, and the calls that read the value.
//!
//! A compare-and-set counts as a read of the expected value and a write of the new value. This read and this write may happen
//! at different moments during the call. A write of unknown outcome counts only if another call observed its value, as in
//! [`linear`](crate::linear).

use std::collections::BTreeMap;

use history::{History, Outcome, Register, RegisterOp, RegisterReturn};

/// The number that stands for the end of a call that never ended.
pub(super) const NEVER: i64 = i64::MAX;

/// A read, or the expected value of a compare-and-set.
#[derive(Debug, Clone, Copy)]
pub(super) struct Read {
    pub(super) start: i64,
    pub(super) end: i64,
    pub(super) call: usize,
}

/// A value, with its write and its reads.
#[derive(Debug, Clone)]
pub(super) struct Cluster {
    /// The call that wrote the value; `None` for the initial value.
    pub(super) writer: Option<usize>,
    pub(super) start: i64,
    /// The time by which the value had certainly been written: the earliest end among its write and its reads.
    pub(super) end: i64,
    pub(super) reads: Vec<Read>,
}

impl Cluster {
    /// Returns the read that began last.
    pub(super) fn last_read(&self) -> Option<&Read> {
        self.reads.iter().max_by_key(|read| read.start)
    }

    /// Returns the latest start among the cluster's calls, after subtracting `earlier` from the start of each read.
    pub(super) fn last_start(&self, earlier: i64) -> i64 {
        let last = self.last_read().map(|read| read.start - earlier);
        self.start.max(last.unwrap_or(i64::MIN))
    }
}

/// The reason why the calls of a register cannot be divided into clusters.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Unclear {
    /// A value was written twice.
    Repeated,
    /// A read returned a value that no call had tried to write before the read ended. The number is the index of the read among
    /// the history's calls.
    Unfounded(usize),
}

/// The effects of one call. `start` and `end` are either positions in the history or clock times. All `Op`s that are processed
/// together use the same one of these two units.
#[derive(Debug, Clone, Copy)]
pub(super) struct Op {
    pub(super) observes: Option<Option<i64>>,
    pub(super) makes: Option<i64>,
    pub(super) start: i64,
    pub(super) end: i64,
    pub(super) call: usize,
}

/// Returns the effects of `calls`, in the same order. Leaves out failed calls, and reads that have no result.
pub(super) fn ops(
    history: &History<Register>,
    calls: &[usize],
    clock: fn(&history::Span<Register>) -> (i64, i64),
) -> Vec<Op> {
    let mut ops = Vec::with_capacity(calls.len());
    for &call in calls {
        let span = &history.spans()[call];
        let (start, end) = clock(span);
        let (end, ret) = match &span.outcome {
            Outcome::Ok(ret) => (end, Some(ret)),
            Outcome::Info(_) => (NEVER, None),
            Outcome::Fail(_) => continue,
        };
        let (observes, makes) = match (span.call.op, ret) {
            (RegisterOp::Read, Some(RegisterReturn::Value(seen))) => (Some(*seen), None),
            (RegisterOp::Read, _) => continue,
            (RegisterOp::Write(v), _) => (None, Some(v)),
            (RegisterOp::Cas { from, to }, _) => (Some(Some(from)), Some(to)),
        };
        ops.push(Op {
            observes,
            makes,
            start,
            end,
            call,
        });
    }
    ops
}

/// Returns the clusters of one key. The cluster of the initial value comes first.
pub(super) fn clusters(ops: &[Op]) -> Result<Vec<Cluster>, Unclear> {
    let mut makers: BTreeMap<Option<i64>, usize> = BTreeMap::new();
    for (i, op) in ops.iter().enumerate() {
        if let Some(v) = op.makes
            && makers.insert(Some(v), i).is_some()
        {
            return Err(Unclear::Repeated);
        }
    }
    let mut happened: Vec<bool> = ops.iter().map(|op| op.end != NEVER).collect();
    let mut open: Vec<usize> = (0..ops.len()).filter(|i| happened[*i]).collect();
    while let Some(i) = open.pop() {
        let Some(seen) = ops[i].observes else {
            continue;
        };
        match (seen, makers.get(&seen)) {
            (_, Some(maker)) if !std::mem::replace(&mut happened[*maker], true) => {
                open.push(*maker);
            }
            (Some(_), None) => return Err(Unclear::Unfounded(ops[i].call)),
            (_, Some(_)) | (None, None) => {}
        }
    }
    let mut clusters = vec![Cluster {
        writer: None,
        start: -1,
        end: -1,
        reads: Vec::new(),
    }];
    let mut places: BTreeMap<Option<i64>, usize> = BTreeMap::from([(None, 0)]);
    for (i, op) in ops.iter().enumerate().filter(|(i, _)| happened[*i]) {
        if op.makes.is_some() && makers[&op.makes] == i {
            places.insert(op.makes, clusters.len());
            clusters.push(Cluster {
                writer: Some(op.call),
                start: op.start,
                end: op.end,
                reads: Vec::new(),
            });
        }
    }
    for op in ops
        .iter()
        .enumerate()
        .filter(|(i, _)| happened[*i])
        .map(|(_, op)| op)
    {
        let Some(seen) = op.observes else { continue };
        let cluster = &mut clusters[places[&seen]];
        if op.end < cluster.start {
            return Err(Unclear::Unfounded(op.call));
        }
        cluster.end = cluster.end.min(op.end);
        cluster.reads.push(Read {
            start: op.start,
            end: op.end,
            call: op.call,
        });
    }
    Ok(clusters)
}
