//! The calls of an episode. Another thread says which node gets a write or a read, and no call waits for an earlier one.

use std::{
    collections::{BTreeMap, VecDeque},
    sync::Arc,
    time::Duration,
};

use generator::{Boxed, Context, Generator, Next, Workers};
use history::{Codec, Event, Moment, Nanos, Outcome};
use parking_lot::{Mutex, MutexGuard};

use crate::unsent::{self, DRAWS};

/// The nanoseconds between two looks for orders, and between two calls of the steady load.
const LOOK: u64 = 1_000_000;
const STEADY: u64 = 20_000_000;

/// The nanoseconds for which a write must have hung before the last free client of its node sends another. Each further client halves
/// that. A server may never answer what it gets during an election, and if all clients waited, a failover would seem as long as their timeout.
const LAST_CLIENT: u64 = 800_000_000;
/// The nanoseconds after which a client that still waits no longer counts among those of its node. Patient clients may wait through
/// several episodes for answers that never come, and would leave those without any load.
const STUCK: u64 = 2_500_000_000;
/// The number of the workload's last reads that stand for its data.
const RECENT: usize = 2;

/// What a node is sent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CallRequest {
    /// A write, unless the node has few clients left, and one of them has just begun to wait for a write.
    Write,
    /// A write, unless it would take one of the last quarter of the node's clients.
    Burst,
    /// The workload's last reads.
    Reads,
    /// The workload's next call, unless a quarter of the node's clients already wait.
    Steady,
    /// A write, unless half of the node's clients already wait.
    Flood,
}

/// What a node has done with the calls since [`ClientControl::listen`].
#[derive(Debug, Clone, Default)]
pub struct Replies {
    /// Whether a write has succeeded.
    pub has_written: bool,
    /// Whether a read has succeeded.
    pub has_read: bool,
    /// The number of calls that have failed.
    pub refused: u32,
    /// The last error.
    pub refusal: String,
}

/// The handle with which the calls are steered.
#[derive(Debug, Clone)]
pub struct ClientControl(Arc<Mutex<PendingCalls>>);

#[derive(Debug, Default)]
struct PendingCalls {
    due: VecDeque<(usize, CallRequest)>,
    loaded: VecDeque<usize>,
    /// The time between two calls of the load, if it is not the usual light one.
    gap: Option<Duration>,
    flooded: Vec<usize>,
    replies: Vec<Replies>,
    /// The workers whose open calls count for the replies, and whether each is a write.
    open: Vec<(usize, bool)>,
    written: u64,
    /// The number of calls that have begun on each node.
    begun: BTreeMap<usize, u64>,
    is_over: bool,
}

impl ClientControl {
    /// Returns the client control for so many nodes. Worker `i` must talk to node `i` modulo their number.
    pub fn new(nodes: usize) -> Self {
        let replies = vec![Replies::default(); nodes];
        Self(Arc::new(Mutex::new(PendingCalls {
            replies,
            ..PendingCalls::default()
        })))
    }

    fn lock(&self) -> MutexGuard<'_, PendingCalls> {
        self.0.lock()
    }

    /// Orders a call. It is left out if no client of the node is free.
    pub fn send(&self, node: usize, call_request: CallRequest) {
        self.lock().due.push_back((node, call_request));
    }

    /// Returns whether all orders were handed to clients.
    pub fn has_sent(&self) -> bool {
        self.lock().due.is_empty()
    }

    /// Says which nodes get a steady load.
    pub fn load(&self, nodes: Vec<usize>) {
        let loaded = &mut self.lock().loaded;
        if loaded.len() != nodes.len() || !nodes.iter().all(|it| loaded.contains(it)) {
            *loaded = nodes.into();
        }
    }

    /// Sets the time between two calls of the steady load, which may then take half of a node's clients.
    pub fn pace(&self, gap: Option<Duration>) {
        self.lock().gap = gap;
    }

    /// Says which nodes get a write each millisecond, as far as they have free clients.
    pub fn flood(&self, nodes: Vec<usize>) {
        self.lock().flooded = nodes;
    }

    /// Forgets the replies so far, and those to calls that are open.
    pub fn listen(&self) {
        let mut orders = self.lock();
        orders.open.clear();
        orders.replies.fill(Replies::default());
    }

    /// Returns the replies of a node.
    pub fn replies(&self, node: usize) -> Replies {
        self.lock().replies[node].clone()
    }

    /// Returns the number of writes that were heard to succeed.
    pub fn written(&self) -> u64 {
        self.lock().written
    }

    /// Returns the number of calls that have begun on a node.
    pub fn begun(&self, node: usize) -> u64 {
        self.lock().begun.get(&node).copied().unwrap_or_default()
    }

    /// Ends the calls.
    pub fn end(&self) {
        self.lock().is_over = true;
    }
}

/// The generator that obeys a client control.
pub(crate) struct ControlledCalls<O: Codec> {
    client_control: ClientControl,
    calls: Boxed<O>,
    /// Tells the reads, if they can be left out and repeated. Otherwise, the calls come as the workload makes them.
    is_read: Option<fn(&O::Call) -> bool>,
    changes: fn(&O::Call) -> bool,
    recent: VecDeque<O::Call>,
    /// The reads that are to be repeated, with their nodes.
    again: Vec<(usize, O::Call)>,
    /// The workers that repeat a read. The workload does not hear of it.
    repeating: Workers,
    next_steady: Nanos,
    /// For each node, the time of its next write in a flood.
    next_flood: Vec<Nanos>,
    /// The workers with an open call, its beginning, and whether it is a write.
    waiting: BTreeMap<usize, (Nanos, bool)>,
}

impl<O: Codec> ControlledCalls<O> {
    pub(crate) fn new(
        client_control: ClientControl,
        calls: Boxed<O>,
        is_read: Option<fn(&O::Call) -> bool>,
        changes: fn(&O::Call) -> bool,
    ) -> Self {
        let (recent, again, next_steady) = Default::default();
        let next_flood = vec![Nanos(0); client_control.lock().replies.len()];
        Self {
            client_control,
            calls,
            is_read,
            changes,
            recent,
            again,
            repeating: Workers::NONE,
            next_steady,
            next_flood,
            waiting: BTreeMap::new(),
        }
    }

    /// Returns the workload's next call for a request. The workload is told that those before it have failed.
    fn draw(&mut self, cx: &Context, call_request: CallRequest) -> Option<Next<O::Call>> {
        for drawn in 1..=DRAWS {
            let Next::Call(call, on) = self.calls.next(cx) else {
                return None;
            };
            // The first clients are the likeliest to have a connection.
            let worker = on.and(&cx.free).lowest();
            let Some((worker, is_read)) = worker.zip(
                self.is_read
                    .map(|is_read| is_read(&call) && !(self.changes)(&call)),
            ) else {
                return Some(Next::Call(
                    call,
                    if worker.is_some() {
                        on.and(&cx.free)
                    } else {
                        on
                    },
                ));
            };
            if is_read {
                let words = O::describe_call(&call);
                self.recent.retain(|it| O::describe_call(it) != words);
                self.recent.push_front(call.clone());
                self.recent.truncate(RECENT);
            }
            // A workload may offer no write until a read has succeeded, as `bank` does.
            let must_read = is_read && drawn == DRAWS;
            if call_request == CallRequest::Steady
                || must_read
                || is_read == (call_request == CallRequest::Reads)
            {
                return Some(Next::Call(call, Workers::one(worker)));
            }
            unsent::discard(&mut self.calls, cx, worker, call);
        }
        None
    }
}

impl<O: Codec> Generator<O> for ControlledCalls<O> {
    fn next(&mut self, cx: &Context) -> Next<O::Call> {
        let client_control = self.client_control.clone();
        let mut orders = client_control.lock();
        if orders.is_over {
            return Next::Done;
        }
        if let Some(node) = orders.loaded.pop_front_if(|_| cx.now >= self.next_steady) {
            let gap = orders.gap.map_or(STEADY, |it| it.as_nanos() as u64);
            self.next_steady = Nanos(cx.now.0.saturating_add(gap));
            orders.loaded.push_back(node);
            orders.due.push_back((node, CallRequest::Steady));
        }
        let is_due = |node: &usize| orders.due.is_empty() && cx.now >= self.next_flood[*node];
        for node in Vec::from_iter(orders.flooded.iter().copied().filter(is_due)) {
            self.next_flood[node] = Nanos(cx.now.0 + LOOK);
            orders.due.push_back((node, CallRequest::Flood));
        }
        let nodes = orders.replies.len();
        let free_of = |node| {
            let mut own = Workers::NONE;
            (node..cx.concurrency)
                .step_by(nodes)
                .for_each(|it| own.insert(it));
            own.and(&cx.free)
        };
        loop {
            while let Some((node, read)) = self.again.pop() {
                if let Some(worker) = free_of(node).lowest() {
                    self.repeating.insert(worker);
                    return Next::Call(read, Workers::one(worker));
                }
            }
            let Some((node, call_request)) = orders.due.pop_front() else {
                return Next::NotBefore(Nanos(cx.now.0 + LOOK));
            };
            let own = self.waiting.iter().filter(|it| it.0 % nodes == node);
            let mut ages =
                own.map(|(_, (since, is_write))| (cx.now.0.saturating_sub(since.0), *is_write));
            let stuck = ages.clone().filter(|it| it.0 >= STUCK).count();
            let (free, all) = (free_of(node), cx.concurrency / nodes);
            // If more hang than can be patient, the node does not answer, and the rest is needed to see when it does.
            let each = all - stuck.min(all / 2);
            let gap = (2 * LAST_CLIENT) >> free.len().min(32);
            let spared = match call_request {
                CallRequest::Write if ages.any(|(age, is_write)| is_write && age < gap) => {
                    usize::MAX
                }
                // Even of three clients, one is left for reads.
                CallRequest::Burst => (each + 1) / 4,
                CallRequest::Flood => each / 2,
                CallRequest::Steady if orders.gap.is_some() => each / 2,
                CallRequest::Steady => each * 3 / 4,
                CallRequest::Write | CallRequest::Reads => 0,
            };
            if call_request == CallRequest::Reads && !self.recent.is_empty() {
                self.again
                    .extend(self.recent.iter().rev().map(|it| (node, it.clone())));
            } else if free.len() > spared
                && let Some(call) = self.draw(&Context { free, ..*cx }, call_request)
            {
                return call;
            }
        }
    }

    fn update(&mut self, cx: &Context, event: &Event<O>) {
        let (worker, mut orders) = (cx.worker(event.process), self.client_control.lock());
        if !self.repeating.contains(worker) {
            self.calls.update(cx, event);
        }
        let outcome = match &event.moment {
            Moment::Invoke(call) => {
                let is_write = (self.changes)(call);
                let node = worker % orders.replies.len();
                *orders.begun.entry(node).or_default() += 1;
                self.waiting.insert(worker, (event.time, is_write));
                return orders.open.push((worker, is_write));
            }
            Moment::Complete(outcome) => outcome,
        };
        self.repeating.remove(worker);
        self.waiting.remove(&worker);
        let node = worker % orders.replies.len();
        // Thousands of writes of unknown outcome would leave a checker without a verdict.
        if matches!(outcome, Outcome::Info(_)) {
            self.next_flood[node] = Nanos(cx.now.0 + STEADY * 5);
        }
        let Some((_, is_write)) = orders.open.extract_if(.., |it| it.0 == worker).next() else {
            return;
        };
        orders.written += u64::from(is_write && matches!(outcome, Outcome::Ok(_)));
        let replies = &mut orders.replies[node];
        match outcome {
            Outcome::Ok(_) if is_write => replies.has_written = true,
            Outcome::Ok(_) => replies.has_read = true,
            Outcome::Fail(why) | Outcome::Info(why) => {
                (replies.refused, replies.refusal) = (replies.refused + 1, why.to_string())
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use generator::{Scheduler, Seed, Step};
    use workloads::{Banks, Conditions, ListAppend, Workload};

    use super::*;

    fn steered<W: Workload>(
        clients: usize,
    ) -> (ClientControl, Scheduler<W::Op, ControlledCalls<W::Op>>) {
        let conditions = Conditions {
            seed: Seed(1),
            clients,
            lacks: Default::default(),
            settle: Default::default(),
        };
        let calls = W::load(&Default::default(), &conditions).unwrap().calls;
        let client_control = ClientControl::new(2);
        let steered =
            ControlledCalls::new(client_control.clone(), calls, Some(W::is_read), W::changes);
        (client_control, Scheduler::new(clients, steered))
    }

    #[test]
    fn a_workload_that_must_read_before_it_writes_may_do_so() {
        let (client_control, mut scheduler) = steered::<Banks>(32);
        let sent = |scheduler: &mut Scheduler<_, _>, node| {
            client_control.send(node, CallRequest::Write);
            match scheduler.poll(Nanos(0)) {
                Step::Start(_, _, call) => Some(Banks::changes(&call)),
                _ => None,
            }
        };
        let balances = || Outcome::Ok(history::ops::BankReturn::Balances(Default::default()));
        assert_eq!(
            [0, 1].map(|node| sent(&mut scheduler, node)),
            [Some(false); 2]
        );
        scheduler.complete(Nanos(0), 0, balances());
        assert_eq!(
            sent(&mut scheduler, 0),
            None,
            "the other read is still open"
        );
        scheduler.complete(Nanos(0), 1, balances());
        assert_eq!(sent(&mut scheduler, 0), Some(true));
    }

    #[test]
    fn the_load_goes_on_beside_calls_that_are_never_answered() {
        let (client_control, mut scheduler) = steered::<ListAppend>(32);
        let sent = [0, STUCK / 2, STUCK, STUCK * 3].map(|now| {
            (0..50).for_each(|_| client_control.send(1, CallRequest::Flood));
            let steps = std::iter::repeat_with(|| scheduler.poll(Nanos(now)));
            steps.take_while(|it| matches!(it, Step::Start(..))).count()
        });
        assert_eq!(sent, [8, 0, 4, 0]);
    }

    #[test]
    fn a_burst_leaves_clients_for_reads_and_no_read_repeats_a_write() {
        for (clients, writes, reads) in [(32, 12, 4), (6, 2, 1)] {
            let (client_control, mut scheduler) = steered::<ListAppend>(clients);
            let mut sent = |call_request| {
                (0..50).for_each(|_| client_control.send(1, call_request));
                Vec::from_iter(std::iter::from_fn(|| match scheduler.poll(Nanos(0)) {
                    Step::Start(worker, _, call) => Some((worker % 2, ListAppend::changes(&call))),
                    _ => None,
                }))
            };
            assert_eq!(sent(CallRequest::Burst), vec![(1, true); writes]);
            assert!(sent(CallRequest::Write).is_empty() && sent(CallRequest::Flood).is_empty());
            assert_eq!(sent(CallRequest::Reads), vec![(1, false); reads]);
        }
    }
}
