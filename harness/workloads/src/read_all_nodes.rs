//! Extends the final reads of a workload to every node, and repeats them while the nodes disagree or lack a write.
//!
//! 1. The workload makes its own final calls, which read each key on some node.
//! 2. Each of these reads is also sent to the nodes that have not answered it. A node gets `SWEEP` for this. If that is too short,
//!    the keys that it has answered are a sample, which is spread evenly over all keys.
//!    Of a very large number of reads, only a [`Sample`] is remembered for this.
//! 3. A read whose answers differ, or lack an acknowledged write, is repeated on all nodes, until that is over or no answer has changed
//!    for the recovery time.
//! 4. If they still differ, the node that has the most data is read last. So the finding does not depend on the order of the reads.
//!
//! A node that gives no answer is asked again until the recovery time is over, and so is a read that no node answers. A node that
//! refuses reads by design is not waited for.

use std::{
    collections::{BTreeMap, VecDeque},
    sync::Arc,
    time::Duration,
};

use checkers::{
    Refusals,
    convergence::{Contents, Holds, Sample},
    durability::Durability,
};
use generator::{Boxed, Context, Generator, Next, Worker, Workers};
use history::{Codec, Event, Index, Moment, Nanos, NodeId, OpenCalls, Outcome, Span};
use parking_lot::Mutex;

/// The time for which a node is asked for keys that it has not answered yet.
const SWEEP: Duration = Duration::from_secs(20);
/// The first pause between two rounds of reads. Each further pause is twice as long, up to `LONGEST_PAUSE`.
const SHORTEST_PAUSE: Duration = Duration::from_millis(100);
const LONGEST_PAUSE: Duration = Duration::from_secs(1);
/// The time for which a node is asked again if it refuses reads as healthy nodes do. It may be about to become the primary.
const GLANCE: Duration = Duration::from_millis(500);
/// The number of failures in a row after which a node is left alone for the rest of a round.
const IN_A_ROW: u32 = 3;
/// The number of times in a row that a read may fail on a node that answers other reads.
const TRIES: u32 = 5;

/// The plan for the final reads of a run. Worker `i` must talk to node `i` modulo the number of nodes, and each node needs a worker.
pub struct ReadAllNodes<O: Codec> {
    nodes: usize,
    patience: Duration,
    is_read: fn(&O::Call) -> bool,
    holds: Holds<O>,
    refusals: Arc<Mutex<Refusals>>,
    owed: Option<Arc<Mutex<Durability<O>>>>,
}

impl<O: Codec> ReadAllNodes<O> {
    /// Returns a plan for this number of nodes. `patience` is the system's recovery time, for which a replica may lag.
    pub fn new(
        nodes: usize,
        patience: Duration,
        is_read: fn(&O::Call) -> bool,
        holds: Holds<O>,
    ) -> Self {
        Self {
            nodes: nodes.max(1),
            patience,
            is_read,
            holds,
            refusals: Arc::default(),
            owed: None,
        }
    }

    /// Also repeats the reads that lack a write which this check demands.
    #[must_use]
    pub fn awaiting(self, durability: Option<Durability<O>>) -> Self {
        let owed = durability
            .filter(Durability::waits)
            .map(|it| Arc::new(Mutex::new(it)));
        Self { owed, ..self }
    }

    /// Returns the same calls, and learns from their outcomes what is written, and how healthy nodes refuse reads.
    /// Use it for the main phase.
    pub fn watching(&self, calls: Boxed<O>) -> Boxed<O> {
        Box::new(Watching {
            calls,
            nodes: self.nodes,
            is_read: self.is_read,
            reading: Workers::NONE,
            refusals: Arc::clone(&self.refusals),
            owed: self.owed.clone(),
            open: OpenCalls::default(),
        })
    }

    /// Returns the longest time that the reads take after the workload's own final calls have ended. Replicas that are still catching
    /// up get three times the recovery time.
    pub fn longest(&self) -> Duration {
        SWEEP + 3 * self.patience
    }

    /// Returns all final calls. `own` has the final calls of the workload.
    pub fn after(self, own: Boxed<O>) -> Boxed<O> {
        Box::new(Reading {
            nodes: (0..self.nodes).map(|_| Node::default()).collect(),
            plan: self,
            own: Some(own),
            reads: Vec::new(),
            places: BTreeMap::new(),
            sample: Sample::default(),
            unanswered: BTreeMap::new(),
            open: OpenCalls::default(),
            changed: Nanos(0),
            deadline: None,
            not_before: Nanos(0),
            pause: Duration::ZERO,
            closing: false,
        })
    }
}

fn later(time: Nanos, by: Duration) -> Nanos {
    Nanos(
        time.0
            .saturating_add(u64::try_from(by.as_nanos()).unwrap_or(u64::MAX)),
    )
}

/// The generator that [`ReadAllNodes::watching`] returns.
struct Watching<O: Codec> {
    calls: Boxed<O>,
    nodes: usize,
    is_read: fn(&O::Call) -> bool,
    /// The workers whose open call is a read.
    reading: Workers,
    refusals: Arc<Mutex<Refusals>>,
    owed: Option<Arc<Mutex<Durability<O>>>>,
    open: OpenCalls<Worker, (O::Call, Index, Nanos)>,
}

impl<O: Codec> Watching<O> {
    /// Takes note of what a call writes.
    fn record(&mut self, worker: Worker, event: &Event<O>) {
        let Some(owed) = &self.owed else { return };
        match (&event.moment, self.open.remove(&worker)) {
            (Moment::Invoke(call), _) => {
                self.open
                    .insert(worker, (call.clone(), event.index, event.time));
            }
            // After a crash, a generator is shown calls that nobody has made. They have no place in the history.
            (Moment::Complete(outcome), Some((call, invoked, start))) if invoked != event.index => {
                let call = Span {
                    call,
                    outcome: outcome.clone(),
                    process: event.process,
                    node: Some(NodeId((worker % self.nodes) as u16)),
                    redirect: None,
                    invoked,
                    completed: Some(event.index),
                    start,
                    end: Some(event.time),
                };
                let mut owed = owed.lock();
                owed.record(&call, &(Nanos(u64::MAX)..=Nanos(u64::MAX)));
                owed.forget(event.index);
            }
            (Moment::Complete(_), _) => {}
        }
    }
}

impl<O: Codec> Generator<O> for Watching<O> {
    fn next(&mut self, cx: &Context) -> Next<O::Call> {
        self.calls.next(cx)
    }

    fn update(&mut self, cx: &Context, event: &Event<O>) {
        let worker = cx.worker(event.process);
        match &event.moment {
            Moment::Invoke(call) if (self.is_read)(call) => self.reading.insert(worker),
            Moment::Complete(outcome) if self.reading.remove(worker) => {
                self.refusals.lock().record(
                    NodeId((worker % self.nodes) as u16),
                    outcome.status(),
                    false,
                );
            }
            _ => {}
        }
        self.record(worker, event);
        self.calls.update(cx, event);
    }
}

/// The generator that [`ReadAllNodes::after`] returns.
struct Reading<O: Codec> {
    plan: ReadAllNodes<O>,
    /// The final calls of the workload; `None` after they have ended.
    own: Option<Boxed<O>>,
    nodes: Vec<Node>,
    reads: Vec<Read<O::Call>>,
    /// The position of each read in `reads`, by its description.
    places: BTreeMap<String, usize>,
    sample: Sample,
    /// The workload's own reads whose last attempt has failed, each with the time since which it fails.
    unanswered: BTreeMap<String, (O::Call, Nanos)>,
    /// The open call of each worker, and the time at which it began.
    open: OpenCalls<Worker, (O::Call, Nanos)>,
    /// The last time at which a node changed an answer.
    changed: Nanos,
    /// The time after which no read begins. It is set when the workload's own calls have ended.
    deadline: Option<Nanos>,
    /// The start of the current round.
    not_before: Nanos,
    /// The pause before the next round.
    pause: Duration,
    /// Whether the current round is the last one.
    closing: bool,
}

#[derive(Default)]
struct Node {
    /// The reads that are left in this round, as positions in `Reading::reads`.
    queue: VecDeque<usize>,
    has_answered: bool,
    /// The time after which the node is not asked for new keys. It is set by the node's first answer in step 2.
    sweeps_until: Option<Nanos>,
    /// The time at which the node's current series of failures began, and the length of the series.
    failing: Option<(Nanos, u32)>,
    /// Whether the node has failed for so long that it is not asked again.
    given_up: bool,
}

struct Read<C> {
    call: C,
    /// The last answer of each node that gave one, and the time at which that call began.
    answers: BTreeMap<usize, (Contents, Nanos)>,
    /// For each node on which the read fails, the number of failures in a row.
    failures: BTreeMap<usize, u32>,
    /// The last time at which a node gave a new answer. If none has, the time of the first failure.
    since: Nanos,
    /// Whether the last answer lacks an acknowledged write.
    lacks: bool,
}

impl<C> Read<C> {
    fn differs(&self) -> bool {
        let mut answers = self.answers.values().map(|(contents, _)| contents);
        answers
            .next()
            .is_some_and(|first| answers.any(|other| other != first))
    }

    /// Returns the node whose answer has the most elements, or else the largest values.
    fn fullest(&self) -> Option<usize> {
        let size = |contents: &Contents| {
            contents
                .iter()
                .map(|(_, values)| values.len())
                .sum::<usize>()
        };
        let fullest = self
            .answers
            .iter()
            .max_by_key(|&(_, (contents, _))| (size(contents), contents));
        fullest.map(|(node, _)| *node)
    }
}

impl<O: Codec> Reading<O> {
    /// Returns whether a node must be sent a read.
    fn is_due(&self, read: usize, node: usize, now: Nanos) -> bool {
        let (read, state) = (&self.reads[read], &self.nodes[node]);
        let hopeless = state.has_answered && read.failures.get(&node).is_some_and(|n| *n >= TRIES);
        if read.answers.is_empty() {
            return now < later(read.since, self.plan.patience);
        }
        if state.given_up || hopeless {
            return false;
        }
        match read.answers.get(&node) {
            None => state.sweeps_until.is_none_or(|until| now < until),
            Some((_, began)) => {
                (read.lacks || read.differs())
                    && *began < later(read.since.max(self.changed), self.plan.patience)
            }
        }
    }

    /// Fills the queues of the nodes. Returns false if all reads have been made.
    fn begin_round(&mut self, now: Nanos) -> bool {
        if self.closing {
            return false;
        }
        // In this order, the first reads of any number are spread evenly over all keys.
        let mut order: Vec<usize> = (0..self.reads.len()).collect();
        order.sort_unstable_by_key(|read| read.reverse_bits());
        for node in 0..self.nodes.len() {
            let due = order
                .iter()
                .copied()
                .filter(|read| self.is_due(*read, node, now));
            self.nodes[node].queue = due.collect();
        }
        self.closing = self.nodes.iter().all(|node| node.queue.is_empty());
        if self.closing {
            for (at, read) in self
                .reads
                .iter()
                .enumerate()
                .filter(|(_, read)| read.differs())
            {
                if let Some(node) = read.fullest().filter(|node| !self.nodes[*node].given_up) {
                    self.nodes[node].queue.push_back(at);
                }
            }
        } else {
            self.not_before = later(now, self.pause);
            self.pause = (2 * self.pause).clamp(SHORTEST_PAUSE, LONGEST_PAUSE);
        }
        true
    }

    /// Returns the next read of this round for a free worker.
    fn take(&mut self, cx: &Context) -> Option<Next<O::Call>> {
        for worker in cx.free.iter() {
            let node = worker % self.nodes.len();
            while let Some(read) = self.nodes[node].queue.pop_front() {
                if self.closing || self.is_due(read, node, cx.now) {
                    return Some(Next::Call(
                        self.reads[read].call.clone(),
                        Workers::one(worker),
                    ));
                }
            }
        }
        None
    }

    /// Keeps track of the workload's own reads that have not succeeded.
    fn follow(&mut self, call: &O::Call, is_ok: bool, now: Nanos) {
        if !is_ok {
            self.unanswered
                .entry(O::describe_call(call))
                .or_insert_with(|| (call.clone(), now));
        } else if !self.unanswered.is_empty() {
            self.unanswered.remove(&O::describe_call(call));
        }
    }

    /// Returns the position of a read, which may be a new one.
    fn place(&mut self, call: O::Call, now: Nanos) -> usize {
        let at = *self
            .places
            .entry(O::describe_call(&call))
            .or_insert(self.reads.len());
        if at == self.reads.len() {
            self.reads.push(Read {
                call,
                answers: BTreeMap::new(),
                failures: BTreeMap::new(),
                since: now,
                lacks: false,
            });
        }
        at
    }

    fn answered(
        &mut self,
        node: usize,
        call: O::Call,
        (contents, lacks): (Contents, bool),
        began: Nanos,
        now: Nanos,
    ) {
        let state = &mut self.nodes[node];
        (state.has_answered, state.failing, state.given_up) = (true, None, false);
        if self.deadline.is_some() {
            state.sweeps_until.get_or_insert(later(now, SWEEP));
        }
        let at = self.place(call, now);
        let read = &mut self.reads[at];
        match read.answers.get(&node) {
            Some((before, _)) if *before == contents => {}
            Some(_) => self.changed = now,
            None => read.since = now,
        }
        read.lacks = lacks;
        read.failures.remove(&node);
        read.answers.insert(node, (contents, began));
        // No queue refers to a position yet.
        if self.deadline.is_none() {
            self.sample.thin(&mut self.reads, &mut self.places);
        }
    }

    fn failed(&mut self, node: usize, call: &O::Call, is_usual: bool, now: Nanos) {
        if let Some(at) = self.places.get(&O::describe_call(call)) {
            *self.reads[*at].failures.entry(node).or_default() += 1;
        }
        let state = &mut self.nodes[node];
        let (since, count) = state.failing.get_or_insert((now, 0));
        *count += 1;
        let patience = if is_usual { GLANCE } else { self.plan.patience };
        state.given_up = *count >= IN_A_ROW && now.since(*since) >= patience;
        if *count >= IN_A_ROW {
            state.queue.clear();
        }
    }
}

impl<O: Codec> Generator<O> for Reading<O> {
    fn next(&mut self, cx: &Context) -> Next<O::Call> {
        match self.own.next(cx) {
            Next::Done => {}
            other => return other,
        }
        if self.deadline.is_none() && !cx.idle() {
            return Next::Pending;
        }
        for (call, since) in std::mem::take(&mut self.unanswered).into_values() {
            self.place(call, since);
        }
        if cx.now
            >= *self
                .deadline
                .get_or_insert(later(cx.now, self.plan.longest()))
        {
            return Next::Done;
        }
        loop {
            if cx.now < self.not_before {
                return Next::NotBefore(self.not_before);
            }
            if let Some(call) = self.take(cx) {
                return call;
            }
            if !cx.idle() {
                return Next::Pending;
            }
            if !self.begin_round(cx.now) {
                return Next::Done;
            }
        }
    }

    fn update(&mut self, cx: &Context, event: &Event<O>) {
        self.own.update(cx, event);
        let worker = cx.worker(event.process);
        let outcome = match &event.moment {
            Moment::Invoke(call) => {
                if (self.plan.is_read)(call) {
                    self.open.insert(worker, (call.clone(), event.time));
                }
                return;
            }
            Moment::Complete(outcome) => outcome,
        };
        let Some((call, began)) = self.open.remove(&worker) else {
            return;
        };
        let node = worker % self.nodes.len();
        if self.deadline.is_none() && !crate::last::is_garbage(outcome) {
            self.follow(&call, matches!(outcome, Outcome::Ok(_)), event.time);
        }
        self.plan
            .refusals
            .lock()
            .record(NodeId(node as u16), outcome.status(), true);
        match outcome {
            Outcome::Ok(ret) => match (self.plan.holds)(&call, ret) {
                Some(contents) => {
                    let lacks = self
                        .plan
                        .owed
                        .as_ref()
                        .is_some_and(|owed| owed.lock().lacks(&call, ret));
                    self.answered(node, call, (contents, lacks), began, event.time);
                }
                None => self.failed(node, &call, false, event.time),
            },
            Outcome::Fail(reason) | Outcome::Info(reason) => {
                let is_usual = self.plan.refusals.lock().is_usual(reason);
                self.failed(node, &call, is_usual, event.time);
            }
        }
    }
}

#[cfg(test)]
mod tests;
