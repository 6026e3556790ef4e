//! The calls of a story: a few writes, one after the other, and reads of everything on each node that serves.

use std::{
    collections::{BTreeSet, VecDeque},
    sync::Arc,
    time::Duration,
};

use generator::{Boxed, Context, Generator, GeneratorExt as _, Next, Workers};
use history::{Codec, Event, Moment, Nanos, Outcome};
use parking_lot::Mutex;
use workloads::Load;

/// The pause after a call that has failed.
const AGAIN: u64 = 40_000_000;
/// The largest number of reads that a node gets after a step.
const READS: usize = 200;

/// What a step wants from the clients. Worker `i` must talk to node `i`.
#[derive(Debug, Clone, Copy)]
pub enum StepRequest {
    /// This many calls that change something.
    Calls(u32),
    /// Calls until one of those succeeds.
    Write,
    /// Each node answers all reads, or refuses them as healthy nodes do.
    Reads,
    /// Each node answers all reads, or fails one.
    TryReads,
}

/// What the calls of a step have shown.
#[derive(Debug, Clone, Default)]
pub struct StepResults {
    /// The calls that change something, with their nodes and outcomes, in words.
    pub writes: Vec<String>,
    /// Whether one of them has succeeded.
    pub has_written: bool,
    /// For each node, the number of those that failed, and the last error.
    pub refused: Vec<(u32, String)>,
}

#[derive(Default)]
struct Shared {
    heard: StepResults,
    /// The classes of the errors that nodes gave at the first reads, when all were healthy.
    usual: BTreeSet<String>,
}

/// The events that a generator has been told.
type Past<O> = Arc<Mutex<Vec<(Context, Event<O>)>>>;

/// The source of these calls.
pub(crate) struct StepCalls<O: Codec> {
    /// Returns the calls of the workload from their beginning.
    anew: Box<dyn Fn() -> Option<Load<O>> + Send>,
    pub(crate) is_read: fn(&O::Call) -> bool,
    pub(crate) changes: fn(&O::Call) -> bool,
    names: Vec<String>,
    /// What the workload's generator has been told so far.
    past: Past<O>,
    shared: Arc<Mutex<Shared>>,
    has_read: bool,
    /// The number of steps with writes, by which the nodes take turns.
    turns: usize,
}

impl<O: Codec> StepCalls<O> {
    pub(crate) fn new(
        anew: Box<dyn Fn() -> Option<Load<O>> + Send>,
        [is_read, changes]: [fn(&O::Call) -> bool; 2],
        names: Vec<String>,
    ) -> Self {
        Self {
            anew,
            is_read,
            changes,
            names,
            past: Arc::default(),
            shared: Arc::default(),
            has_read: false,
            turns: 0,
        }
    }

    /// Returns the calls of a step on these nodes, which end `within` this time. `calls` are those of the workload.
    pub(crate) fn calls(
        &mut self,
        wish: StepRequest,
        calls: Boxed<O>,
        on: &[usize],
        within: Duration,
    ) -> Boxed<O> {
        self.shared.lock().heard = StepResults {
            refused: vec![Default::default(); self.names.len()],
            ..StepResults::default()
        };
        let shared = Arc::clone(&self.shared);
        let inner: Boxed<O> = match wish {
            StepRequest::Reads | StepRequest::TryReads => {
                let reads = self.reads();
                Box::new(Reading::<O> {
                    due: on
                        .iter()
                        .map(|node| (*node, reads.clone(), Nanos(0)))
                        .collect(),
                    learns: !std::mem::replace(&mut self.has_read, true),
                    has_answer: false,
                    insists: matches!(wish, StepRequest::Reads),
                    shared,
                })
            }
            StepRequest::Calls(_) | StepRequest::Write => {
                let mut nodes = VecDeque::from(on.to_vec());
                nodes.rotate_left(self.turns.checked_rem(on.len()).unwrap_or_default());
                self.turns += 1;
                Box::new(Writing {
                    calls,
                    wish,
                    nodes,
                    open: None,
                    not_before: Nanos(0),
                    changes: self.changes,
                    names: self.names.clone(),
                    past: Arc::clone(&self.past),
                    shared,
                })
            }
        };
        inner.time_limit(within).boxed()
    }

    /// Returns what the last calls have shown.
    pub(crate) fn heard(&self) -> StepResults {
        self.shared.lock().heard.clone()
    }

    /// Returns the reads that the workload would make if it ended now. It can tell them only once, so a copy is brought up to date.
    fn reads(&self) -> VecDeque<O::Call> {
        let Some(Load {
            mut calls,
            mut last,
            ..
        }) = (self.anew)()
        else {
            return VecDeque::new();
        };
        for (cx, event) in self.past.lock().iter() {
            if matches!(event.moment, Moment::Invoke(_)) {
                let free = Workers::one(cx.worker(event.process));
                calls.next(&Context { free, ..*cx });
            }
            calls.update(cx, event);
        }
        let cx = Context {
            now: Nanos(0),
            workers: Workers::all(1),
            free: Workers::all(1),
            concurrency: 1,
        };
        let all = std::iter::from_fn(|| match last.next(&cx) {
            Next::Call(call, _) => Some(call),
            _ => None,
        });
        let mut known = BTreeSet::new();
        let is_new = |call: &O::Call| (self.is_read)(call) && known.insert(O::describe_call(call));
        all.take(READS).filter(is_new).collect()
    }
}

/// Makes one call of the workload after the other.
struct Writing<O: Codec> {
    calls: Boxed<O>,
    wish: StepRequest,
    /// The next call goes to the first of these.
    nodes: VecDeque<usize>,
    /// The open call, if it changes something.
    open: Option<O::Call>,
    not_before: Nanos,
    changes: fn(&O::Call) -> bool,
    names: Vec<String>,
    past: Past<O>,
    shared: Arc<Mutex<Shared>>,
}

impl<O: Codec> Generator<O> for Writing<O> {
    fn next(&mut self, cx: &Context) -> Next<O::Call> {
        let heard = &self.shared.lock().heard;
        let is_done = match self.wish {
            StepRequest::Calls(count) => heard.writes.len() >= count as usize,
            StepRequest::Write | StepRequest::Reads | StepRequest::TryReads => heard.has_written,
        };
        match self.nodes.front().filter(|_| !is_done) {
            _ if !cx.idle() => Next::Pending,
            None => Next::Done,
            Some(_) if cx.now < self.not_before => Next::NotBefore(self.not_before),
            Some(node) => {
                let only = Workers::one(*node);
                match self.calls.next(&Context { free: only, ..*cx }) {
                    Next::Call(call, _) => Next::Call(call, only),
                    // The workload has nothing for this node's worker.
                    Next::Pending => {
                        self.nodes.pop_front();
                        Next::NotBefore(cx.now)
                    }
                    other => other,
                }
            }
        }
    }

    fn update(&mut self, cx: &Context, event: &Event<O>) {
        self.calls.update(cx, event);
        self.past.lock().push((*cx, event.clone()));
        let outcome = match &event.moment {
            Moment::Invoke(call) => return self.open = (self.changes)(call).then(|| call.clone()),
            Moment::Complete(outcome) => outcome,
        };
        let (node, heard) = (cx.worker(event.process), &mut self.shared.lock().heard);
        if !matches!(outcome, Outcome::Ok(_)) {
            self.not_before = Nanos(event.time.0 + AGAIN);
        }
        let Some(call) = self.open.take() else {
            return;
        };
        self.nodes.rotate_left(usize::from(!self.nodes.is_empty()));
        let ending = match outcome {
            Outcome::Ok(_) => "",
            Outcome::Fail(_) => ", which failed",
            Outcome::Info(_) => ", without an answer",
        };
        let (call, name) = (O::describe_call(&call), &self.names[node]);
        heard.writes.push(format!("{call} on {name}{ending}"));
        match outcome {
            Outcome::Ok(_) => heard.has_written = true,
            Outcome::Fail(why) | Outcome::Info(why) => {
                heard.refused[node] = (heard.refused[node].0 + 1, why.to_string());
            }
        }
    }
}

/// Sends each read to each node, again and again until it is answered.
struct Reading<O: Codec> {
    /// Each node, the reads that it has not answered, and the time of its next one.
    due: Vec<(usize, VecDeque<O::Call>, Nanos)>,
    /// Whether these are the first reads.
    learns: bool,
    has_answer: bool,
    /// Whether a read that has failed is sent again.
    insists: bool,
    shared: Arc<Mutex<Shared>>,
}

impl<O: Codec> Generator<O> for Reading<O> {
    fn next(&mut self, cx: &Context) -> Next<O::Call> {
        self.due.retain(|(_, reads, _)| !reads.is_empty());
        let free = self.due.iter().filter(|(node, ..)| cx.free.contains(*node));
        match free.min_by_key(|(.., at)| *at) {
            Some((.., at)) if cx.now < *at => Next::NotBefore(*at),
            Some((node, reads, _)) => Next::Call(reads[0].clone(), Workers::one(*node)),
            None if self.due.is_empty() => Next::Done,
            None => Next::Pending,
        }
    }

    fn update(&mut self, cx: &Context, event: &Event<O>) {
        let mut due = self.due.iter_mut();
        let own = due.find(|(node, ..)| *node == cx.worker(event.process));
        let (Some((_, reads, next)), Moment::Complete(outcome)) = (own, &event.moment) else {
            return;
        };
        let usual = &mut self.shared.lock().usual;
        match outcome {
            Outcome::Ok(_) => (self.has_answer, _) = (true, reads.pop_front()),
            _ if !self.insists => reads.clear(),
            Outcome::Fail(why)
                if self.has_answer && (self.learns || usual.contains(why.class())) =>
            {
                usual.insert(why.class().to_owned());
                reads.clear();
            }
            Outcome::Fail(_) | Outcome::Info(_) => *next = Nanos(event.time.0 + AGAIN),
        }
    }
}
