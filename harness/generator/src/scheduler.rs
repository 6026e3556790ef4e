//! The scheduler: the state machine that decides when each call to the system under test starts, and on which worker.
//!
//! The scheduler has no clock and no threads. A driver passes in the current time and the calls that ended, and carries out the
//! scheduler's steps. The driver for real runs is in the crate `runner`, and the one for virtual time is
//! [`simulate`](crate::simulate). The scheduler remembers the present state of each worker, but no past calls. So memory does not
//! limit the length of a run.

use history::{Event, Index, Moment, Nanos, Operation, Outcome, Process};

use crate::{Context, Generator, Next, Worker, Workers};

/// The interval, in nanoseconds, at which the scheduler polls a waiting generator if no call is open. The generator may be
/// waiting for something outside the run.
const IDLE_PENDING: u64 = 1_000_000;

/// The next step of the driver.
#[derive(Debug, Clone, PartialEq)]
pub enum Step<C> {
    /// Start this call now on this worker, as this process. Report its end to [`Scheduler::complete`].
    Start(Worker, Process, C),
    /// Poll again at this time, or as soon as a call has ended.
    WaitUntil(Nanos),
    /// Poll again as soon as a call has ended. At least one call is open.
    WaitForCompletion,
    /// Print this line for the user, and poll again.
    Log(String),
    /// Stop: there are no more calls to start, and all calls have ended.
    Finished,
}

/// The state machine that decides which call starts when, and on which worker.
///
/// Workers take turns: a call goes to the first free worker after the one that received the previous call. So every worker gets
/// its share of the calls, and the choice of the worker does not depend on chance.
#[derive(Debug)]
pub struct Scheduler<O: Operation, G> {
    generator: G,
    processes: Vec<Process>,
    cx: Context,
    cursor: Worker,
    events: u32,
    exhausted: bool,
    waiting: Option<(O::Call, Workers)>,
}

impl<O: Operation, G: Generator<O>> Scheduler<O, G> {
    /// Creates a scheduler for the workers `0..concurrency`. At first, worker 0 makes calls as process 0, worker 1 as process 1,
    /// and so on.
    ///
    /// # Panics
    /// If `concurrency` is zero or above [`Workers::MAX`].
    pub fn new(concurrency: usize, generator: G) -> Self {
        assert!(concurrency > 0, "a run needs a worker");
        let workers = Workers::all(concurrency);
        Self {
            generator,
            processes: (0..concurrency as u32).map(Process).collect(),
            cx: Context {
                now: Nanos(0),
                workers,
                free: workers,
                concurrency,
            },
            cursor: 0,
            events: 0,
            exhausted: false,
            waiting: None,
        }
    }

    /// Returns the next step. The driver must poll again until a step tells it to wait. The driver must carry out every `Start`
    /// and `Log`, because each is returned only once. The other steps do not change the scheduler.
    pub fn poll(&mut self, now: Nanos) -> Step<O::Call> {
        self.cx.now = self.cx.now.max(now);
        if self.exhausted && self.waiting.is_none() {
            return match self.cx.idle() {
                true => Step::Finished,
                false => Step::WaitForCompletion,
            };
        }
        if self.cx.free.is_empty() {
            return Step::WaitForCompletion;
        }
        let next = match self.waiting.take() {
            Some((call, on)) => Next::Call(call, on),
            None => self.generator.next(&self.cx),
        };
        match next {
            Next::Call(call, on) => match on.and(&self.cx.free).next_from(self.cursor) {
                Some(worker) => self.start(worker, call),
                None => {
                    assert!(
                        !on.and(&self.cx.workers).is_empty(),
                        "a generator wants workers that this run does not have"
                    );
                    self.waiting = Some((call, on));
                    Step::WaitForCompletion
                }
            },
            // Only return a time that is still to come. For a time that has passed, the driver would poll again and again
            // without a pause, so the arms below treat a past time like `Pending`.
            Next::NotBefore(at) if at > self.cx.now => Step::WaitUntil(at),
            Next::NotBefore(_) | Next::Pending if self.cx.idle() => {
                Step::WaitUntil(Nanos(self.cx.now.0 + IDLE_PENDING))
            }
            Next::NotBefore(_) | Next::Pending => Step::WaitForCompletion,
            Next::Log(line) => Step::Log(line),
            Next::Done => {
                self.exhausted = true;
                self.poll(now)
            }
        }
    }

    /// Records the end of a call as an event. Passes this event to the generator, and also returns it. After the outcome `info`
    /// (unknown), the worker continues as a new process.
    ///
    /// # Panics
    /// If the worker has no open call. The driver's records would then be wrong, and so would the history.
    pub fn complete(
        &mut self,
        now: Nanos,
        worker: Worker,
        outcome: Outcome<O::Return>,
    ) -> Event<O> {
        assert!(
            self.cx.workers.contains(worker) && !self.cx.free.contains(worker),
            "worker {worker} has no operation to complete"
        );
        self.cx.now = self.cx.now.max(now);
        self.cx.free.insert(worker);
        let process = self.processes[worker];
        if matches!(outcome, Outcome::Info(_)) {
            self.processes[worker] = Process(process.0 + self.processes.len() as u32);
        }
        let event = self.event(process, Moment::Complete(outcome));
        self.generator.update(&self.cx, &event);
        event
    }

    /// Continues with another generator. Workers, processes and open calls stay as they are. Use this for a final phase that must
    /// run regardless of what happened earlier, or for a phase that is chosen during the run.
    pub fn resume<H: Generator<O>>(self, generator: H) -> Scheduler<O, H> {
        Scheduler {
            generator,
            processes: self.processes,
            cx: self.cx,
            cursor: self.cursor,
            events: self.events,
            exhausted: false,
            waiting: None,
        }
    }

    /// Starts no more calls: [`poll`](Self::poll) waits for the open calls and then returns `Finished`.
    pub fn stop(&mut self) {
        self.exhausted = true;
        self.waiting = None;
    }

    /// Returns the current process of a worker, which is also the process of its open call.
    ///
    /// # Panics
    /// If there is no such worker.
    pub fn process(&self, worker: Worker) -> Process {
        self.processes[worker]
    }

    /// Returns the workers that have no open call.
    pub fn free(&self) -> &Workers {
        &self.cx.free
    }

    fn start(&mut self, worker: Worker, call: O::Call) -> Step<O::Call> {
        self.cursor = worker + 1;
        self.cx.free.remove(worker);
        let process = self.processes[worker];
        let event = self.event(process, Moment::Invoke(call));
        self.generator.update(&self.cx, &event);
        match event.moment {
            Moment::Invoke(call) => Step::Start(worker, process, call),
            Moment::Complete(_) => unreachable!("an invocation was made above"),
        }
    }

    fn event(&mut self, process: Process, moment: Moment<O>) -> Event<O> {
        let index = Index(self.events);
        self.events = self.events.wrapping_add(1);
        Event {
            index,
            time: self.cx.now,
            process,
            node: None,
            moment,
        }
    }
}
