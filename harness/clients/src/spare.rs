//! Keeps asking a node at a steady rate while all of its clients wait.
//!
//! A client makes one call after another. A node that does not answer would so get hardly any calls, just when its availability is in
//! question (coordinated omission). Spare clients fill that gap with the workload's own calls, which are recorded and checked like all others.

use std::time::Duration;

use generator::{Boxed, Context, Generator, Next, Worker, Workers};
use history::{Event, Moment, Nanos, Operation};
use workloads::pace::Rate;

use crate::{
    Setup,
    unsent::{self, DRAWS},
};

/// The shortest time between two reads of a node by spare clients, and between two writes.
const PERIOD: Duration = Duration::from_millis(500);
/// The spare clients of a node. With the usual timeout, one is always free.
const PER_NODE: usize = 20;
/// The same if opening a client may take this long. Such a client may be a program of its own.
const COSTLY: (usize, Duration) = (8, Duration::from_secs(10));

/// The spare clients of a run. Their workers follow the others, and worker `i` talks to node `i` modulo the number of nodes.
#[derive(Debug, Clone, Copy)]
pub(crate) struct SpareClients {
    nodes: usize,
    /// The number of the other workers.
    first: Worker,
    per_node: usize,
    period: Duration,
}

impl SpareClients {
    /// Returns the spare clients of a setup. There are none unless each node has a client of its own.
    pub(crate) fn of(setup: &Setup<'_>) -> Option<Self> {
        let (nodes, first) = (setup.nodes.len(), setup.clients);
        let wanted = match setup.limits.connect_deadline < COSTLY.1 {
            true => PER_NODE,
            false => COSTLY.0,
        };
        let per_node = wanted.min(Workers::MAX.saturating_sub(first).checked_div(nodes)?);
        if !setup.has_spare_clients || first < nodes || per_node == 0 {
            return None;
        }
        // They ask no faster than the run's rate, and each has its answer or has given up before its next turn.
        let by_rate = match setup.rate {
            Rate::Unlimited => Duration::ZERO,
            Rate::PerSecond(rate) => Duration::try_from_secs_f64(2.0 * nodes as f64 / rate).ok()?,
        };
        let by_timeout = setup.limits.op_deadline * 2 / per_node as u32;
        Some(Self {
            nodes,
            first,
            per_node,
            period: PERIOD.max(by_rate).max(by_timeout),
        })
    }

    /// Returns their number.
    pub(crate) fn count(self) -> usize {
        self.nodes * self.per_node
    }

    /// Returns the `usual` calls, and beside them those of the spare clients, which come from the same `workload`.
    pub(crate) fn beside<O: Operation>(
        self,
        usual: Boxed<O>,
        workload: Boxed<O>,
        [is_read, changes]: [fn(&O::Call) -> bool; 2],
    ) -> Boxed<O> {
        let of_node = |node, workers: std::ops::Range<Worker>| {
            Workers::from_iter(workers.filter(|it| it % self.nodes == node))
        };
        let nodes = (0..self.nodes).map(|node| NodeClients {
            own: of_node(node, 0..self.first),
            spare: of_node(node, self.first..self.first + self.count()),
            due: [Nanos(0); 2],
        });
        Box::new(SteadyCalls {
            nodes: nodes.collect(),
            spare: self,
            usual,
            workload,
            is_read,
            changes,
        })
    }
}

struct NodeClients {
    own: Workers,
    spare: Workers,
    /// The times at which the node is due for a read, and for a write.
    due: [Nanos; 2],
}

struct SteadyCalls<O: Operation> {
    spare: SpareClients,
    nodes: Vec<NodeClients>,
    usual: Boxed<O>,
    workload: Boxed<O>,
    is_read: fn(&O::Call) -> bool,
    changes: fn(&O::Call) -> bool,
}

impl<O: Operation> SteadyCalls<O> {
    /// Returns 0 for a read, and 1 for a write.
    fn kind(&self, call: &O::Call) -> usize {
        checkers::cap::Use::of((self.is_read)(call), (self.changes)(call)) as usize
    }

    fn later(&self, time: Nanos) -> Nanos {
        Nanos(time.0 + self.spare.period.as_nanos() as u64)
    }

    /// Returns the workload's next call of this kind, if it has one.
    fn draw(&mut self, cx: &Context, worker: Worker, kind: usize) -> Option<O::Call> {
        let free = Workers::one(worker);
        let cx = Context {
            free,
            workers: free,
            ..*cx
        };
        for _ in 0..DRAWS {
            let Next::Call(call, _) = self.workload.next(&cx) else {
                break;
            };
            if self.kind(&call) == kind {
                return Some(call);
            }
            unsent::discard(&mut self.workload, &cx, worker, call);
        }
        None
    }
}

impl<O: Operation> Generator<O> for SteadyCalls<O> {
    fn next(&mut self, cx: &Context) -> Next<O::Call> {
        let mut wake = match self.usual.next(cx) {
            Next::NotBefore(at) if at > cx.now => Some(at),
            Next::NotBefore(_) | Next::Pending => None,
            other => return other,
        };
        for at in 0..self.nodes.len() {
            for kind in 0..2 {
                let node = &self.nodes[at];
                // The first spare clients are the likeliest to have a connection.
                let free = node.spare.and(&cx.free).lowest();
                let Some(worker) = free.filter(|_| node.own.and(&cx.free).is_empty()) else {
                    break;
                };
                if node.due[kind] <= cx.now {
                    self.nodes[at].due[kind] = self.later(cx.now);
                    if let Some(call) = self.draw(cx, worker, kind) {
                        return Next::Call(call, Workers::one(worker));
                    }
                }
                let due = self.nodes[at].due[kind];
                wake = Some(wake.map_or(due, |it| it.min(due)));
            }
        }
        wake.map_or(Next::Pending, Next::NotBefore)
    }

    fn update(&mut self, cx: &Context, event: &Event<O>) {
        let worker = cx.worker(event.process);
        if let Moment::Invoke(call) = &event.moment {
            let (kind, due) = (self.kind(call), self.later(event.time));
            self.nodes[worker % self.spare.nodes].due[kind] = due;
        }
        match worker < self.spare.first {
            true => self.usual.update(cx, event),
            false => self.workload.update(cx, event),
        }
    }
}

#[cfg(test)]
mod tests {
    use generator::{GeneratorExt as _, Scheduler, Seed, Step};
    use history::{Outcome, Reason};
    use workloads::{Conditions, Registers, Workload};

    use super::*;
    use crate::writes::Writing;

    /// Returns the calls of ten seconds on two nodes, as times, workers and whether each is a read. Node 1 lets its calls time out.
    fn calls(period: Duration) -> Vec<(u64, Worker, bool)> {
        let conditions = Conditions {
            seed: Seed(1),
            clients: 4,
            lacks: Default::default(),
            settle: Default::default(),
        };
        let load = Registers::load(&Default::default(), &conditions).unwrap();
        let writing = Writing::new(load.calls, Registers::changes);
        let spare = SpareClients {
            nodes: 2,
            first: 4,
            per_node: PER_NODE,
            period,
        };
        let usual = writing.calls().rate(100.0, Seed(2)).on(Workers::all(4));
        let kinds = [Registers::is_read, Registers::changes];
        let calls = spare.beside(usual.boxed(), writing.calls().boxed(), kinds);
        let mut scheduler = Scheduler::new(4 + spare.count(), calls);
        let (mut made, mut open) = (Vec::new(), Vec::new());
        for ms in 0..10_000 {
            let now = Nanos::from_millis(ms);
            for (_, worker) in open.extract_if(.., |it: &mut (u64, Worker)| it.0 == ms) {
                scheduler.complete(now, worker, Outcome::Info(Reason::new("timeout")));
            }
            while let Step::Start(worker, _, call) = scheduler.poll(now) {
                made.push((ms, worker, Registers::is_read(&call)));
                open.push((ms + [1, 4_999][worker % 2], worker));
            }
        }
        made
    }

    #[test]
    fn a_node_that_never_answers_is_asked_at_a_steady_rate_and_a_healthy_one_as_before() {
        let made = calls(PERIOD);
        for is_read in [true, false] {
            let hanging = made.iter().filter(|it| it.1 % 2 == 1 && it.2 == is_read);
            let times = Vec::from_iter(hanging.map(|it| it.0).chain([10_000]));
            let longest = times.windows(2).map(|it| it[1] - it[0]).max();
            // One of the node's own clients may become free just then, and wait for its turn.
            assert!(matches!(longest, Some(500..600)), "{times:?}");
        }
        assert!(made.iter().all(|it| it.1 % 2 == 1 || it.1 < 4 || it.0 == 0));
        let slow = calls(Duration::from_secs(100));
        assert!(slow.iter().filter(|it| it.1 % 2 == 1).count() <= 6);
    }
}
