//! The calls that a workload makes after all faults were healed, to find out which data the system has kept.
//!
//! With `each_once`, each call must succeed on at least one client. With `until`, each call must succeed on every client. In both
//! cases, every client must make at least one call: a node might never catch up with the others, and only a client of that node
//! would notice. A failed call is retried after a pause, since a cluster that was just healed may need a moment. It is given up
//! when it has failed for the recovery time.

use std::{collections::VecDeque, time::Duration};

use generator::{Boxed, Context, Generator, Next, Worker, Workers};
use history::{Event, Moment, Nanos, OpenCalls, Operation, Outcome};

/// The number of times that a failed call is retried on its assigned client. If all these retries fail, any client may make the
/// call, and the count starts again. A call that is open to all clients gets at least this number of retries.
const TRIES: u32 = 12;
/// The pause between two attempts.
const PAUSE: Duration = Duration::from_millis(300);

/// Returns whether a call met a corrupt value. That fails the run, and waiting does not mend it.
pub(crate) fn is_garbage<R>(outcome: &Outcome<R>) -> bool {
    matches!(outcome, Outcome::Fail(why) | Outcome::Info(why) if checkers::health::Intact::reports(why))
}

/// Repeats each call until it has succeeded, and gives every client at least one call. The function `calls` runs when the final
/// phase begins.
pub(crate) fn each_once<O: Operation>(
    patience: Duration,
    calls: impl FnOnce() -> Vec<O::Call> + Send + 'static,
) -> Boxed<O> {
    last(patience, calls, |_| true, false)
}

/// Makes every client repeat every call until `enough` accepts an answer. Because all clients take part, the calls also find data
/// that only one client has. For example, a client may have fetched messages from a queue but not returned them yet.
pub(crate) fn until<O: Operation>(
    patience: Duration,
    calls: impl FnOnce() -> Vec<O::Call> + Send + 'static,
    enough: fn(&O::Return) -> bool,
) -> Boxed<O> {
    last(patience, calls, enough, true)
}

/// Passes calls through, and tells how many remain. `gain` says how many units of work an answer has done, and `total` how many there
/// are for this number of workers.
pub(crate) fn measured<O: Operation>(
    calls: Boxed<O>,
    gain: fn(&O::Return) -> u64,
    total: impl Fn(usize) -> u64 + Send + 'static,
) -> Boxed<O> {
    Box::new(Measured {
        calls,
        gain,
        total,
        workers: 0,
        answers: 0,
        done: 0,
    })
}

struct Measured<O: Operation, T> {
    calls: Boxed<O>,
    gain: fn(&O::Return) -> u64,
    total: T,
    workers: usize,
    /// The number of answers that did some work, and the sum of that work.
    answers: u64,
    done: u64,
}

impl<O: Operation, T: Fn(usize) -> u64 + Send> Generator<O> for Measured<O, T> {
    fn next(&mut self, cx: &Context) -> Next<O::Call> {
        self.workers = cx.workers.len();
        self.calls.next(cx)
    }

    fn update(&mut self, cx: &Context, event: &Event<O>) {
        if let Moment::Complete(Outcome::Ok(answer)) = &event.moment {
            let gain = (self.gain)(answer);
            self.answers += u64::from(gain > 0);
            self.done += gain;
        }
        self.calls.update(cx, event);
    }

    fn remaining(&self) -> Option<u64> {
        let left = (self.total)(self.workers).saturating_sub(self.done);
        left.saturating_mul(self.answers).checked_div(self.done)
    }
}

fn last<O: Operation>(
    patience: Duration,
    calls: impl FnOnce() -> Vec<O::Call> + Send + 'static,
    enough: fn(&O::Return) -> bool,
    all_by_each: bool,
) -> Boxed<O> {
    Box::new(Last::<O> {
        patience,
        calls: Some(Box::new(calls)),
        enough,
        all_by_each,
        due: Vec::new(),
        rest: VecDeque::new(),
        given: None,
        open: OpenCalls::default(),
        answered: Workers::NONE,
    })
}

struct Last<O: Operation> {
    /// The recovery time.
    patience: Duration,
    calls: Option<Box<dyn FnOnce() -> Vec<O::Call> + Send>>,
    enough: fn(&O::Return) -> bool,
    /// Whether every client makes every call. If not, one client is enough for each call.
    all_by_each: bool,
    /// Calls for one particular worker, and calls that failed.
    due: Vec<Task<O::Call>>,
    /// Calls for any free worker.
    rest: VecDeque<O::Call>,
    given: Option<Task<O::Call>>,
    open: OpenCalls<Worker, Task<O::Call>>,
    /// The workers on which a call has succeeded.
    answered: Workers,
}

struct Task<C> {
    call: C,
    on: Option<Worker>,
    tries: u32,
    /// The time since which the call has failed.
    failing: Option<Nanos>,
    not_before: Nanos,
}

impl<O: Operation> Last<O> {
    fn begin(&mut self, cx: &Context) {
        let Some(calls) = self.calls.take() else {
            return;
        };
        let calls = calls();
        if calls.is_empty() {
            return;
        }
        let share = match self.all_by_each {
            true => calls.len(),
            false => 1,
        };
        for (i, worker) in cx.workers.iter().enumerate() {
            let own = calls.iter().cycle().skip(i % calls.len()).take(share);
            self.due.extend(own.map(|call| Task {
                call: call.clone(),
                on: Some(worker),
                tries: 0,
                failing: None,
                not_before: Nanos(0),
            }));
        }
        self.rest = calls.into_iter().skip(self.due.len()).collect();
    }

    fn give(&mut self, task: Task<O::Call>, free: &Workers) -> Next<O::Call> {
        let call = task.call.clone();
        let workers = task.on.map_or(*free, Workers::one);
        self.given = Some(task);
        Next::Call(call, workers)
    }
}

impl<O: Operation> Generator<O> for Last<O> {
    fn next(&mut self, cx: &Context) -> Next<O::Call> {
        self.begin(cx);
        // Keep calls away from nodes that refuse them, because each refusal uses up one of the call's attempts.
        let free = match self.answered.is_empty() {
            true => cx.free,
            false => cx.free.and(&self.answered),
        };
        let can = |task: &Task<O::Call>| {
            task.on
                .map_or(!free.is_empty(), |worker| cx.free.contains(worker))
        };
        let ready = |task: &Task<O::Call>| can(task) && task.not_before <= cx.now;
        if let Some(at) = self.due.iter().position(ready) {
            let task = self.due.swap_remove(at);
            return self.give(task, &free);
        }
        if !free.is_empty()
            && let Some(call) = self.rest.pop_front()
        {
            let task = Task {
                call,
                on: None,
                tries: 0,
                failing: None,
                not_before: cx.now,
            };
            return self.give(task, &free);
        }
        let waiting = self.due.iter().filter(|task| can(task));
        match waiting.map(|task| task.not_before).min() {
            Some(at) => Next::NotBefore(at),
            None if self.due.is_empty() && self.rest.is_empty() && self.open.is_empty() => {
                Next::Done
            }
            None => Next::Pending,
        }
    }

    fn update(&mut self, cx: &Context, event: &Event<O>) {
        let worker = cx.worker(event.process);
        let outcome = match &event.moment {
            Moment::Invoke(_) => {
                if let Some(task) = self.given.take() {
                    self.open.insert(worker, task);
                }
                return;
            }
            Moment::Complete(outcome) => outcome,
        };
        let Some(mut task) = self.open.remove(&worker) else {
            return;
        };
        if matches!(outcome, Outcome::Ok(_)) {
            self.answered.insert(worker);
        }
        match outcome {
            Outcome::Ok(ret) if (self.enough)(ret) => return,
            Outcome::Ok(_) => (task.tries, task.failing) = (0, None),
            Outcome::Fail(_) | Outcome::Info(_) => {
                task.tries += 1;
                task.failing.get_or_insert(cx.now);
                task.not_before = Nanos(cx.now.0 + PAUSE.as_nanos() as u64);
            }
        }
        if task.tries > TRIES {
            // Open the call to all clients, since another client may get an answer.
            if task.on.take().is_some() {
                task.tries = 0;
            } else if is_garbage(outcome)
                || task
                    .failing
                    .is_some_and(|since| cx.now.since(since) >= self.patience)
            {
                return;
            }
        }
        self.due.push(task);
    }

    fn remaining(&self) -> Option<u64> {
        Some((self.due.len() + self.rest.len() + self.open.len()) as u64)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use generator::simulate;
    use history::{
        Key, Process, Reason, Register, RegisterCall, RegisterOp::Read, RegisterReturn::Value,
    };

    use super::*;

    fn reads(n: i64) -> Vec<RegisterCall> {
        let read = |key| RegisterCall {
            key: Key::Int(key),
            op: Read,
        };
        (0..n).map(read).collect()
    }

    /// Returns the keys that were read, the processes that read a key, and the number of calls.
    fn seen(events: &[Event<Register>]) -> (BTreeSet<Key>, BTreeSet<Process>, usize) {
        let mut open = OpenCalls::default();
        let (mut keys, mut processes, mut calls) = (BTreeSet::new(), BTreeSet::new(), 0);
        for event in events {
            match &event.moment {
                Moment::Invoke(call) => {
                    calls += 1;
                    open.insert(event.process, call.key.clone());
                }
                Moment::Complete(Outcome::Ok(_)) => {
                    keys.extend(open.remove(&event.process));
                    processes.insert(event.process);
                }
                Moment::Complete(_) => {}
            }
        }
        (keys, processes, calls)
    }

    #[test]
    fn every_key_is_read_and_every_client_reads() {
        for (keys, clients) in [(3, 5), (5, 3), (40, 4)] {
            let ok = |_: &RegisterCall| (10, Outcome::Ok(Value(None)));
            let events = simulate(
                clients,
                each_once::<Register>(Duration::ZERO, move || reads(keys)),
                ok,
            );
            let (read, by, calls) = seen(&events);
            assert_eq!(read.len(), keys as usize);
            assert_eq!(by.len(), clients);
            assert_eq!(calls, clients.max(keys as usize));
        }
    }

    #[test]
    fn the_calls_that_remain_are_estimated_from_the_work_so_far() {
        struct Looking(Boxed<Register>, std::sync::mpsc::Sender<u64>);
        impl Generator<Register> for Looking {
            fn next(&mut self, cx: &Context) -> Next<RegisterCall> {
                self.0.next(cx)
            }
            fn update(&mut self, cx: &Context, event: &Event<Register>) {
                self.0.update(cx, event);
                if matches!(event.moment, Moment::Complete(_)) {
                    self.1.send(self.0.remaining().unwrap()).unwrap();
                }
            }
        }
        let calls = measured(
            each_once::<Register>(Duration::ZERO, || reads(4)),
            |_| 5,
            |workers| 10 * workers as u64,
        );
        let (tell, told) = std::sync::mpsc::channel();
        simulate(2, Looking(calls, tell), |_: &RegisterCall| {
            (10, Outcome::Ok(Value(None)))
        });
        assert_eq!(told.iter().collect::<Vec<_>>(), [3, 2, 1, 0]);
    }

    #[test]
    fn a_call_that_failed_is_made_again_and_not_for_ever() {
        let mut turn = 0;
        let flaky = |_: &RegisterCall| {
            turn += 1;
            match turn % 3 {
                0 => (10, Outcome::Ok(Value(None))),
                1 => (10, Outcome::Fail(Reason::new("simulated"))),
                _ => (10, Outcome::Info(Reason::new("simulated"))),
            }
        };
        let events = simulate(4, each_once::<Register>(Duration::ZERO, || reads(9)), flaky);
        assert_eq!(seen(&events).0.len(), 9);

        let dead = |_: &RegisterCall| (10, Outcome::Fail(Reason::new("simulated")));
        let events = simulate(4, each_once::<Register>(Duration::ZERO, || reads(9)), dead);
        let (read, _, calls) = seen(&events);
        assert!(read.is_empty() && calls > 9 * TRIES as usize);
    }

    #[test]
    fn a_call_that_fails_is_repeated_for_the_recovery_time_unless_it_meets_garbage() {
        for (class, seconds) in [("unavailable", 60), (history::CORRUPT_VALUE, 7)] {
            let dead = |_: &RegisterCall| (10, Outcome::Fail(Reason::new(class)));
            let events = simulate(
                1,
                each_once::<Register>(Duration::from_secs(60), || reads(1)),
                dead,
            );
            assert_eq!(
                events.last().unwrap().time.since(Nanos(0)).as_secs(),
                seconds
            );
        }
    }

    #[test]
    fn a_call_is_repeated_until_its_answer_is_accepted() {
        let mut left = 7;
        let countdown = |_: &RegisterCall| {
            left -= 1;
            (10, Outcome::Ok(Value((left >= 0).then_some(left))))
        };
        let empty = |ret: &_| *ret == Value(None);
        let events = simulate(
            2,
            until::<Register>(Duration::ZERO, || reads(3), empty),
            countdown,
        );
        assert_eq!(
            seen(&events).2,
            7 + 2 * 3,
            "each client makes each operation"
        );
    }
}
