//! Generates histories of a register that works correctly. Each call takes effect at a moment between its start and its end, so
//! the histories are valid by construction. The exception is a history with `Case::stale`, which gets one stale read.

#![allow(unreachable_pub, reason = "shared by a test and a benchmark")]

use std::{cmp::Reverse, collections::BinaryHeap};

use history::{
    Event, History, Index, Key, Moment, Nanos, Nodes, Outcome, Process, Reason, Register,
    RegisterCall, RegisterOp, RegisterReturn,
};
use rand::{RngExt, SeedableRng};
use rand_pcg::Pcg64Mcg;

/// The parameters for generating a history.
#[derive(Debug, Clone, Copy)]
pub struct Case {
    pub ops: usize,
    pub clients: u32,
    pub keys: i64,
    /// The number of values that a key can have; `None` if all values are distinct.
    pub values: Option<i64>,
    /// The probability, in thousandths, that a write or a compare-and-set ends with an unknown outcome.
    pub info: u32,
    /// Whether one read near the end is stale.
    pub stale: bool,
}

/// A stage in the life of a call. Each worker (a simulated client) makes one call at a time.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Step {
    Invoke,
    Effect,
    Complete,
}

/// Generates a history.
pub fn history(case: &Case, seed: u64) -> History<Register> {
    let mut rng = Pcg64Mcg::seed_from_u64(seed);
    let mut state = vec![None; case.keys as usize];
    let mut fresh = 0;
    let mut processes: Vec<Process> = (0..case.clients).map(Process).collect();
    let mut open: Vec<(i64, RegisterOp, Outcome<RegisterReturn>)> = Vec::new();
    open.resize_with(case.clients as usize, || {
        (0, RegisterOp::Read, Outcome::Ok(RegisterReturn::Done))
    });
    // The next step of each worker, the earliest first.
    let mut agenda: BinaryHeap<Reverse<(u64, u32, Step)>> = BinaryHeap::new();
    for worker in 0..case.clients {
        agenda.push(Reverse((u64::from(worker), worker, Step::Invoke)));
    }
    let (mut events, mut called, mut planted) = (Vec::with_capacity(case.ops * 2), 0, !case.stale);
    while let Some(Reverse((time, worker, step))) = agenda.pop() {
        let w = worker as usize;
        let mut emit = |process, moment| {
            let index = Index(events.len() as u32);
            events.push(Event::<Register> {
                index,
                time: Nanos(time),
                process,
                node: None,
                moment,
            });
        };
        let later = time + 1 + rng.random_range(0..100);
        match step {
            Step::Invoke if called == case.ops => continue,
            Step::Invoke => {
                called += 1;
                let key = rng.random_range(0..case.keys);
                let mut value = || match case.values {
                    Some(n) => rng.random_range(0..n),
                    None => {
                        fresh += 1;
                        fresh
                    }
                };
                let op = match (value(), called % 4, state[key as usize]) {
                    (v, 0, Some(from)) => RegisterOp::Cas { from, to: v },
                    (v, 1, _) => RegisterOp::Write(v),
                    _ => RegisterOp::Read,
                };
                open[w] = (key, op, Outcome::Ok(RegisterReturn::Done));
                emit(
                    processes[w],
                    Moment::Invoke(RegisterCall {
                        key: Key::Int(key),
                        op,
                    }),
                );
                agenda.push(Reverse((later, worker, Step::Effect)));
            }
            Step::Effect => {
                let (key, op, outcome) = &mut open[w];
                let held = &mut state[*key as usize];
                *outcome = match *op {
                    RegisterOp::Read => Outcome::Ok(RegisterReturn::Value(*held)),
                    RegisterOp::Write(v) => {
                        *held = Some(v);
                        Outcome::Ok(RegisterReturn::Done)
                    }
                    RegisterOp::Cas { from, to } if *held == Some(from) => {
                        *held = Some(to);
                        Outcome::Ok(RegisterReturn::Done)
                    }
                    RegisterOp::Cas { .. } => Outcome::Fail(Reason::new("cas-mismatch")),
                };
                if *op == RegisterOp::Read && !planted && called > case.ops * 9 / 10 {
                    planted = true;
                    // Return the initial value. It was overwritten long ago and no call writes it again, so this read is stale.
                    *outcome = Outcome::Ok(RegisterReturn::Value(None));
                }
                if *op != RegisterOp::Read && rng.random_range(0..1000) < case.info {
                    *outcome = Outcome::Info(Reason::new("timeout"));
                }
                agenda.push(Reverse((later, worker, Step::Complete)));
            }
            Step::Complete => {
                let outcome = open[w].2.clone();
                let lost = matches!(outcome, Outcome::Info(_));
                emit(processes[w], Moment::Complete(outcome));
                if lost {
                    processes[w].0 += case.clients;
                }
                agenda.push(Reverse((later, worker, Step::Invoke)));
            }
        }
    }
    History::new(Nodes::default(), events).expect("a history")
}
