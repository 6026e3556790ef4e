//! The scheduler of the simulation: interleaves the steps of many clients' calls, loses answers, and crashes the system. All of
//! this happens in virtual time and is determined by one seed. Time advances in discrete moments. At each moment, a client makes a
//! call, a call takes a step, or the system does background work.
//!
//! A client that gives up waiting for an answer records the outcome `info`, which means unknown. The system may then drop the
//! call, or keep working on it. In the second case, the call may take effect much later. The call may also have taken effect
//! already, with only its answer lost. A crash ends all open calls, and no client learns which of these calls took effect. If the
//! system refuses a call, the client records `fail`.

use history::{Event, Index, Moment, Nanos, NodeId, Nodes, Operation, Outcome, Process, Reason};
use rand::{RngExt, SeedableRng};

use crate::system::{Clients, Progress, Rng, System, Ticket};

/// The number of calls, and the frequency of faults.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Load {
    /// The number of calls, excluding the final calls at the end of the run.
    pub ops: usize,
    /// The number of clients that call at the same time.
    pub concurrency: u32,
    /// The probability, at each step of a call, that the client gives up waiting for the answer. In thousandths.
    pub lost: u32,
    /// The probability, at each moment, that the system crashes. In ten-thousandths.
    pub crashes: u32,
}

/// The number of nodes, for systems in which it matters which node a client asks.
pub(crate) const NODES: usize = 3;

/// Returns the node that a process asks.
pub(crate) fn node_of(process: Process) -> NodeId {
    NodeId((process.0 as usize % NODES) as u16)
}

/// Returns the names of the nodes.
pub fn nodes() -> Nodes {
    Nodes::new(["n1", "n2", "n3"])
}

/// A call whose client is waiting.
struct Open<R> {
    ticket: Ticket,
    /// The answer, once it is on its way to the client.
    answer: Option<Outcome<R>>,
}

struct Client<O: Operation> {
    process: Process,
    call: Option<(O::Call, Open<O::Return>)>,
}

struct Simulation<'a, O: Operation> {
    system: &'a mut dyn System<O>,
    asker: &'a mut dyn Clients<O>,
    rng: Rng,
    load: Load,
    time: u64,
    tickets: Ticket,
    clients: Vec<Client<O>>,
    /// Calls that go on although their clients have given up.
    orphans: Vec<Ticket>,
    events: Vec<Event<O>>,
}

/// The time limit, in moments per call: a run of 10 calls ends after at most 10 × `PATIENCE` moments, not counting the final calls.
/// A call that is still open at that point is assumed to be stuck forever.
const PATIENCE: usize = 200;

/// Runs clients against a system, and returns the history.
pub(crate) fn run<O: Operation>(
    system: &mut dyn System<O>,
    asker: &mut dyn Clients<O>,
    load: Load,
    seed: u64,
) -> Vec<Event<O>> {
    let client = |n| Client {
        process: Process(n),
        call: None,
    };
    let mut simulation = Simulation {
        system,
        asker,
        rng: Rng::seed_from_u64(seed),
        load,
        time: 0,
        tickets: 0,
        clients: (0..load.concurrency.max(1)).map(client).collect(),
        orphans: Vec::new(),
        events: Vec::with_capacity(load.ops * 2),
    };
    simulation.main();
    simulation.end();
    simulation.events
}

impl<O: Operation> Simulation<'_, O> {
    fn main(&mut self) {
        let mut left = self.load.ops;
        for _ in 0..self.load.ops * PATIENCE {
            if left == 0 && self.clients.iter().all(|c| c.call.is_none()) {
                return;
            }
            self.time += self.rng.random_range(1_000..1_000_000);
            if self.rng.random_range(0..10_000) < self.load.crashes {
                self.crash();
            }
            let (clients, orphans) = (self.clients.len(), self.orphans.len());
            match self.rng.random_range(0..clients + orphans + 1) {
                n if n < clients && self.clients[n].call.is_some() => self.advance(n),
                n if n < clients && left > 0 => {
                    left -= 1;
                    self.invoke(n);
                }
                n if n < clients => {}
                n if n < clients + orphans => {
                    let ticket = self.orphans[n - clients];
                    if self.system.step(ticket, &mut self.rng) != Progress::Going {
                        self.orphans.swap_remove(n - clients);
                    }
                }
                _ => self.system.background(&mut self.rng),
            }
        }
    }

    /// Makes the final calls one after the other, through a new client.
    fn end(&mut self) {
        let waiting = self.clients.iter().filter_map(|c| c.call.as_ref());
        let open = waiting.filter(|(_, open)| open.answer.is_none());
        let open: Vec<Ticket> = open.map(|(_, open)| open.ticket).collect();
        for ticket in self.orphans.drain(..).chain(open) {
            self.system.give_up(ticket);
        }
        self.system.settle();
        let process = self.fresh();
        self.clients.push(Client {
            process,
            call: None,
        });
        let n = self.clients.len() - 1;
        self.load.lost = 0;
        while let Some(call) = self.asker.finally() {
            self.time += 1_000_000;
            self.ask(n, call);
            for _ in 0..PATIENCE {
                if self.clients[n].call.is_none() {
                    break;
                }
                self.time += 1_000;
                self.advance(n);
            }
        }
    }

    fn invoke(&mut self, n: usize) {
        let call = self.asker.next(self.clients[n].process, &mut self.rng);
        self.ask(n, call);
    }

    fn ask(&mut self, n: usize, call: O::Call) {
        let (ticket, process) = (self.tickets, self.clients[n].process);
        self.tickets += 1;
        self.record(process, Moment::Invoke(call.clone()));
        self.system.take(ticket, process, &call);
        self.clients[n].call = Some((
            call,
            Open {
                ticket,
                answer: None,
            },
        ));
    }

    fn advance(&mut self, n: usize) {
        let Some((_, open)) = &mut self.clients[n].call else {
            return;
        };
        if self.rng.random_range(0..1000) < self.load.lost {
            let ticket = open.ticket;
            if open.answer.is_none() {
                match self.rng.random_bool(0.5) {
                    true => self.orphans.push(ticket),
                    false => self.system.give_up(ticket),
                }
            }
            return self.complete(n, Outcome::Info(Reason::new("timeout")));
        }
        if let Some(answer) = open.answer.take() {
            return self.complete(n, answer);
        }
        open.answer = match self.system.step(open.ticket, &mut self.rng) {
            Progress::Going => None,
            Progress::Done(ret) => Some(Outcome::Ok(ret)),
            Progress::Failed(why) => Some(Outcome::Fail(Reason::new(why))),
        };
    }

    fn crash(&mut self) {
        for ticket in std::mem::take(&mut self.orphans) {
            self.system.give_up(ticket);
        }
        for n in 0..self.clients.len() {
            if let Some((_, open)) = &self.clients[n].call {
                if open.answer.is_none() {
                    self.system.give_up(open.ticket);
                }
                self.complete(n, Outcome::Info(Reason::new("connection-reset")));
            }
        }
        self.system.crash(&mut self.rng);
    }

    fn complete(&mut self, n: usize, outcome: Outcome<O::Return>) {
        let process = self.clients[n].process;
        let (call, _) = self.clients[n].call.take().expect("an open call");
        self.asker.ended(process, &call, &outcome);
        if matches!(outcome, Outcome::Info(_)) {
            self.clients[n].process = self.fresh();
            self.system.gone(process);
        }
        self.record(process, Moment::Complete(outcome));
    }

    /// Returns an unused process number. A client needs a new number after each of its calls that ends with an unknown outcome.
    fn fresh(&self) -> Process {
        let last = self.clients.iter().map(|c| c.process.0).max();
        Process(last.map_or(0, |p| p + 1))
    }

    fn record(&mut self, process: Process, moment: Moment<O>) {
        self.events.push(Event {
            index: Index(self.events.len() as u32),
            time: Nanos(self.time),
            process,
            node: Some(node_of(process)),
            moment,
        });
    }
}
