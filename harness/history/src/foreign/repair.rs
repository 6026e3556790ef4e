//! Supplies the invocations or the processes that a history does not record. Where the text leaves open when a call began, the
//! call begins as early as it can have. A longer call allows more orders, so a repair cannot cause a violation.

use std::collections::BTreeMap;

use super::{Caller, Foreign, ForeignError, Kind};
use crate::Datum;

/// The functions whose value is a result, and not an argument.
pub(super) const ASKING: [&str; 7] = ["dequeue", "drain", "generate", "get", "poll", "pop", "read"];

/// The part of a history that is missing.
#[derive(Debug, Clone, Copy)]
pub(super) enum Repair {
    /// There are only completions. `named` says whether they have processes.
    Invocations { named: bool },
    /// Calls overlap, but they have no processes.
    Processes,
}

/// An op, and its position in the repaired history. Ops with the same position keep their order.
type Placed = (usize, Foreign);

impl Repair {
    /// Describes the repair for the user.
    pub(super) fn remark(self) -> &'static str {
        match self {
            Self::Invocations { .. } => {
                "the file has only completions: an operation may have begun at any time after the previous operation of its process"
            }
            Self::Processes => {
                "the file names no processes: a completion belongs to the open operation with the same function and value"
            }
        }
    }

    /// Repairs all ops of a history.
    pub(super) fn apply(self, ops: Vec<Foreign>) -> Result<Vec<Foreign>, ForeignError> {
        let mut placed = match self {
            Self::Invocations { named } => with_invocations(ops, named)?,
            Self::Processes => with_processes(ops)?,
        };
        placed.sort_by_key(|(position, _)| *position);
        Ok(placed.into_iter().map(|(_, op)| op).collect())
    }
}

fn with_invocations(ops: Vec<Foreign>, named: bool) -> Result<Vec<Placed>, ForeignError> {
    let done = || {
        ops.iter()
            .filter(|op| op.caller.is_client() && op.kind == Kind::Ok)
    };
    let keyed = done().all(|op| op.key.is_none() && op.keyed().is_some());
    // Without processes, transactions are in no particular order, as in Elle's examples. Other calls follow each other.
    let independent = !named && done().any(has_steps);
    let mut placed = Vec::with_capacity(2 * ops.len());
    // The position and the time of the last completion of each process.
    let mut last: BTreeMap<Caller, (usize, Option<i64>, u32)> = BTreeMap::new();
    for (position, mut op) in (1..).zip(ops) {
        if op.caller.is_client() {
            if op.kind == Kind::Invoke {
                return Err(op.wrong(
                    "this is the first invocation, but completions came before it".to_owned(),
                ));
            }
            if independent {
                op.caller = Caller::Process(position as i64 - 1);
            }
            let previous = last.insert(op.caller.clone(), (position, op.time, op.fraction));
            let (after, time, fraction) = previous.unwrap_or((0, op.time.map(|_| 0), 0));
            let asks = op.f.as_deref().is_some_and(|f| ASKING.contains(&f)) && !has_steps(&op);
            let value = match op.keyed() {
                _ if !asks => op.value.clone(),
                Some((key, _)) if keyed => Datum::vector([key.clone(), Datum::Nil]),
                _ => Datum::Nil,
            };
            let call = Foreign {
                kind: Kind::Invoke,
                value,
                time,
                fraction,
                index: None,
                error: op.error.clone().filter(|_| op.kind == Kind::Ok),
                ..op.clone()
            };
            placed.push((after, call));
        }
        placed.push((position, op));
    }
    Ok(placed)
}

/// Returns whether the value of an op is a list of steps, such as `[[:r 3 nil]]`.
fn has_steps(op: &Foreign) -> bool {
    let name = || op.value.as_seq()?.first()?.as_seq()?.first()?.as_name();
    name().is_some()
}

/// Gives each call a process of its own.
fn with_processes(ops: Vec<Foreign>) -> Result<Vec<Placed>, ForeignError> {
    let mut placed: Vec<Placed> = Vec::with_capacity(ops.len());
    let mut open: Vec<usize> = Vec::new();
    let mut calls = 0;
    for (position, mut op) in ops.into_iter().enumerate() {
        if op.kind == Kind::Invoke {
            op.caller = Caller::Process(calls);
            calls += 1;
            open.push(position);
        } else {
            let call = |at: &usize| &placed[*at].1;
            let mut fitting = open.clone();
            fitting.retain(|at| call(at).f == op.f && call(at).key == op.key);
            if fitting.len() > 1 {
                fitting.retain(|at| answers(&op.value, &call(at).value));
            }
            let Some((&oldest, others)) = fitting.split_first() else {
                return Err(op.wrong(
                    "this op has no process, and it is not clear which operation it completes"
                        .to_owned(),
                ));
            };
            op.caller = call(&oldest).caller.clone();
            open.retain(|at| *at != oldest);
            // If this op completes one of the others, a later op completes the oldest call. So any of them may be that old.
            let (begins, call) = &placed[oldest];
            let (begins, time, fraction) = (*begins, call.time, call.fraction);
            for &other in others {
                let (position, call) = &mut placed[other];
                (*position, call.index) = (begins, None);
                (call.time, call.fraction) = (time, fraction);
            }
        }
        placed.push((position, op));
    }
    Ok(placed)
}

/// Returns whether the value of a completion repeats that of an invocation, with anything in place of nil.
fn answers(answer: &Datum, asked: &Datum) -> bool {
    match (answer.as_seq(), asked.as_seq()) {
        (Some(answer), Some(asked)) => {
            answer.len() == asked.len() && answer.iter().zip(asked).all(|(a, b)| answers(a, b))
        }
        _ => asked.is_nil() || answer == asked,
    }
}
