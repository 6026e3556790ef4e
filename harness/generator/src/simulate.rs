//! Runs generators (the sources of a test's calls) in virtual time, without a real system. This is for testing generators, and
//! for inspecting the calls that they make.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BinaryHeap},
};

use history::{Event, Index, Moment, Nanos, Operation, Outcome, Reason};

use crate::{Generator, Scheduler, Step, Worker};

/// The limit on how many times in a row a generator may wait while no call is open (begun, but not yet completed). During such a
/// wait, nothing changes except the time. So if the generator reaches this limit, the simulation assumes an endless wait.
const STUCK: usize = 100_000;

/// A simulated system: it determines how long a call takes and how it ends.
pub trait System<O: Operation> {
    /// Returns the duration of a call in nanoseconds, and its outcome.
    fn answer(&mut self, call: &O::Call) -> (u64, Outcome<O::Return>);
}

impl<O: Operation, F: FnMut(&O::Call) -> (u64, Outcome<O::Return>)> System<O> for F {
    fn answer(&mut self, call: &O::Call) -> (u64, Outcome<O::Return>) {
        self(call)
    }
}

/// Returns a system where every call succeeds immediately. The function `ret` makes the return values.
pub fn quick<O: Operation>(ret: impl Fn(&O::Call) -> O::Return) -> impl System<O> {
    move |call: &O::Call| (0, Outcome::Ok(ret(call)))
}

/// Returns a system where every call succeeds after 10 ns.
pub fn perfect<O: Operation>(ret: impl Fn(&O::Call) -> O::Return) -> impl System<O> {
    move |call: &O::Call| (10, Outcome::Ok(ret(call)))
}

/// Returns a system where calls end as `fail`, `info` and `ok` in turn, each after 10 ns.
pub fn imperfect<O: Operation>(ret: impl Fn(&O::Call) -> O::Return) -> impl System<O> {
    let mut turn = 0;
    move |call: &O::Call| {
        turn += 1;
        let outcome = match turn % 3 {
            1 => Outcome::Fail(Reason::new("simulated")),
            2 => Outcome::Info(Reason::new("simulated")),
            _ => Outcome::Ok(ret(call)),
        };
        (10, outcome)
    }
}

/// Runs a generator to its end, and returns all events. If several calls end at the same time, their completions are recorded in
/// the order in which the calls began, and before any new call begins.
///
/// # Panics
/// If the generator keeps waiting although no call is open.
pub fn simulate<O: Operation>(
    concurrency: usize,
    generator: impl Generator<O>,
    mut system: impl System<O>,
) -> Vec<Event<O>> {
    let mut scheduler = Scheduler::new(concurrency, generator);
    let mut now = Nanos(0);
    let mut events: Vec<Event<O>> = Vec::new();
    let mut ends: BinaryHeap<Reverse<(Nanos, usize, Worker)>> = BinaryHeap::new();
    let mut outcomes: BTreeMap<Worker, Outcome<O::Return>> = BTreeMap::new();
    let mut stuck = 0;
    loop {
        while let Some(Reverse((at, _, worker))) = ends.peek().copied()
            && at <= now
        {
            ends.pop();
            let outcome = outcomes
                .remove(&worker)
                .expect("every open call has an outcome");
            events.push(scheduler.complete(at, worker, outcome));
        }
        let before = now;
        match scheduler.poll(now) {
            Step::Start(worker, process, call) => {
                stuck = 0;
                let (length, outcome) = system.answer(&call);
                ends.push(Reverse((Nanos(now.0 + length), events.len(), worker)));
                outcomes.insert(worker, outcome);
                events.push(Event {
                    index: Index(events.len() as u32),
                    time: now,
                    process,
                    node: None,
                    moment: Moment::Invoke(call),
                });
            }
            Step::WaitUntil(at) => {
                let next = ends.peek().map(|Reverse((end, ..))| *end);
                now = next.map_or(at, |end| end.min(at));
            }
            Step::WaitForCompletion => {
                now = ends.peek().expect("a call is open").0.0;
            }
            Step::Log(_) => {}
            Step::Finished => return events,
        }
        if now > before && ends.is_empty() {
            stuck += 1;
            assert!(
                stuck < STUCK,
                "the generator waits at {now}, and no operation is open"
            );
        }
    }
}
