//! Lets a workload go on after the faults until a write succeeds. Those calls are part of the history, so the final reads must show
//! the write on every node.

use std::sync::{
    Arc,
    atomic::{AtomicBool, Ordering},
};

use generator::{Boxed, Context, Generator, Next};
use history::{Event, Moment, Nanos, Operation, Outcome};
use parking_lot::{Mutex, MutexGuard};

/// The number of calls that must have failed on a node before it counts as silent.
const SILENT: u32 = 3;
/// The nanoseconds after which suspended calls look whether they may go on.
const SUSPENDED: u64 = 10_000_000;

/// What a node has done with the calls that had to get a write.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Tally {
    /// The number of calls that succeeded.
    pub succeeded: u32,
    failed: u32,
    /// The number of failed writes.
    pub refused: u32,
    /// The error of the last one.
    pub refusal: String,
}

struct State<O: Operation> {
    calls: Boxed<O>,
    changes: fn(&O::Call) -> bool,
    /// For each worker whose open call is a write, the time at which it began.
    open: Vec<Option<Nanos>>,
    wrote: Option<Nanos>,
    /// One for each node. It is empty during the workload.
    tallies: Vec<Tally>,
    /// The time since which they count.
    since: Option<Nanos>,
    is_suspended: Arc<AtomicBool>,
}

/// The calls of a workload. Its copies share them, so that a later phase can continue where the workload has ended.
pub(crate) struct Writing<O: Operation> {
    state: Arc<Mutex<State<O>>>,
    /// The time since which a write must succeed, and whether each node must be heard too. Then the calls end.
    goal: Option<(Nanos, bool)>,
}

impl<O: Operation> Writing<O> {
    pub(crate) fn new(calls: Boxed<O>, changes: fn(&O::Call) -> bool) -> Self {
        let state = State {
            calls,
            changes,
            open: Vec::new(),
            wrote: None,
            tallies: Vec::new(),
            since: None,
            is_suspended: Arc::default(),
        };
        let (state, goal) = (Arc::new(Mutex::new(state)), None);
        Self { state, goal }
    }

    fn lock(&self) -> MutexGuard<'_, State<O>> {
        self.state.lock()
    }

    /// Returns the calls without an end.
    pub(crate) fn calls(&self) -> Self {
        let (state, goal) = (Arc::clone(&self.state), None);
        Self { state, goal }
    }

    /// Returns calls that end when a write has succeeded that began no earlier than `since`. With `survey`, they end instead when
    /// each node has answered or is silent. Worker `i` must talk to node `i` modulo `nodes`.
    pub(crate) fn again(&self, nodes: usize, since: Nanos, survey: bool) -> Self {
        let mut state = self.lock();
        if state.since.replace(since) != Some(since) {
            state.tallies = vec![Tally::default(); nodes];
        }
        let goal = Some((since, survey));
        Self {
            goal,
            ..self.calls()
        }
    }

    /// Acts as if a write had succeeded at the start of the run, so that another one is due.
    pub(crate) fn expect_writes(&self) {
        self.lock().wrote.get_or_insert_default();
    }

    /// Returns the time at which the last write began that has succeeded.
    pub(crate) fn wrote(&self) -> Option<Nanos> {
        self.lock().wrote
    }

    /// Returns a switch. While it is on, no call begins.
    pub(crate) fn suspension(&self) -> Arc<AtomicBool> {
        Arc::clone(&self.lock().is_suspended)
    }

    pub(crate) fn suspend_by(&self, switch: Arc<AtomicBool>) {
        self.lock().is_suspended = switch;
    }

    pub(crate) fn tallies(&self) -> Vec<Tally> {
        self.lock().tallies.clone()
    }
}

impl<O: Operation> Generator<O> for Writing<O> {
    fn next(&mut self, cx: &Context) -> Next<O::Call> {
        let mut state = self.lock();
        let is_heard = |tally: &Tally| tally.succeeded > 0 || tally.failed >= SILENT;
        match self.goal {
            Some((_, true)) if state.tallies.iter().all(is_heard) => Next::Done,
            Some((since, false)) if state.wrote >= Some(since) => Next::Done,
            _ if state.is_suspended.load(Ordering::Relaxed) => {
                Next::NotBefore(Nanos(cx.now.0 + SUSPENDED))
            }
            _ => state.calls.next(cx),
        }
    }

    fn update(&mut self, cx: &Context, event: &Event<O>) {
        let state = &mut *self.lock();
        state.calls.update(cx, event);
        let worker = cx.worker(event.process);
        state.open.resize(cx.concurrency, None);
        let outcome = match &event.moment {
            Moment::Invoke(call) => {
                state.open[worker] = (state.changes)(call).then_some(event.time);
                return;
            }
            Moment::Complete(outcome) => outcome,
        };
        let write = state.open[worker].take();
        if let Outcome::Ok(_) = outcome {
            state.wrote = state.wrote.max(write);
        }
        let Some(node) = worker.checked_rem(state.tallies.len()) else {
            return;
        };
        let tally = &mut state.tallies[node];
        match outcome {
            Outcome::Ok(_) => tally.succeeded += 1,
            Outcome::Fail(reason) | Outcome::Info(reason) => {
                tally.failed += 1;
                tally.refused += u32::from(write.is_some());
                // A compare-and-set may miss on any healthy node, which says less than another error.
                if write.is_some() && (tally.refusal.is_empty() || reason.class() != "cas-mismatch")
                {
                    tally.refusal = reason.to_string();
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use generator::{GeneratorExt as _, from_fn, simulate};
    use history::{Key, Reason, Register, RegisterCall, RegisterOp, RegisterReturn};

    use super::*;

    /// Makes up to 40 calls, which read and write in turn, on a node that refuses its first writes. Returns their number.
    fn calls_with(refusals: u32, survey: bool) -> (usize, Writing<Register>) {
        let mut ops = [[RegisterOp::Read, RegisterOp::Write(1)]; 20]
            .into_iter()
            .flatten();
        let key = Key::Int(0);
        let calls = from_fn(move |_| {
            Some(RegisterCall {
                key: key.clone(),
                op: ops.next()?,
            })
        });
        let writing = Writing::<Register>::new(calls.boxed(), |call| call.op != RegisterOp::Read);
        let mut writes = 0;
        let node = move |call: &RegisterCall| {
            writes += u32::from(call.op != RegisterOp::Read);
            let outcome = match call.op {
                RegisterOp::Read => Outcome::Ok(RegisterReturn::Value(None)),
                _ if writes <= refusals => Outcome::Fail(Reason::new("read-only")),
                _ => Outcome::Ok(RegisterReturn::Done),
            };
            (1000, outcome)
        };
        let events = simulate(1, writing.again(1, Nanos(0), survey), node);
        (events.len() / 2, writing)
    }

    #[test]
    fn the_calls_end_at_the_first_write_that_succeeds_and_reads_do_not_count() {
        let (calls, writing) = calls_with(2, false);
        assert!(calls == 6 && writing.wrote().is_some());
        let (calls, writing) = calls_with(99, false);
        assert_eq!((calls, writing.wrote()), (40, None));
        let tally = &writing.tallies()[0];
        assert_eq!((tally.refused, &*tally.refusal), (20, "read-only"));
    }

    #[test]
    fn a_survey_ends_when_each_node_has_answered() {
        assert_eq!(calls_with(99, true).0, 1);
    }
}
