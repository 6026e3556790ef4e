//! Gives every process its own generator. A process is a client that makes one call after another.

use std::collections::BTreeMap;

use history::{Event, Moment, Operation, Outcome, Process};

use super::any::Wait;
use crate::{Context, Generator, Next, Worker, Workers};

/// The generator that [`each_process`] returns.
#[derive(Debug, Clone)]
pub struct EachProcess<F, G> {
    make: F,
    /// The current process of each worker, and the generator of this process. The generator is `None` once it is done.
    own: BTreeMap<Worker, (Process, Option<G>)>,
    first: Worker,
}

/// Returns a generator that runs a separate generator for every process. `make` creates the generator of a process when the
/// process is ready for its first call. Each process runs on a worker. After a call with an unknown outcome (`info`), that worker
/// continues as a new process with a new generator. The returned generator is done when the generators of all processes are done.
pub fn each_process<F: FnMut(Process) -> G, G>(make: F) -> EachProcess<F, G> {
    EachProcess {
        make,
        own: BTreeMap::new(),
        first: 0,
    }
}

impl<O, F, G> Generator<O> for EachProcess<F, G>
where
    O: Operation,
    F: FnMut(Process) -> G + Send,
    G: Generator<O>,
{
    fn next(&mut self, cx: &Context) -> Next<O::Call> {
        let mut wait = Wait::default();
        let mut free = cx.free;
        // Begin with the worker `first`. Wrap around after the highest index, so that every worker gets its turn.
        while let Some(worker) = free.next_from(self.first) {
            free.remove(worker);
            self.first = worker + 1;
            let make = &mut self.make;
            let (_, own) = self.own.entry(worker).or_insert_with(|| {
                let process = Process(worker as u32);
                (process, Some(make(process)))
            });
            match own.next(&cx.narrow(&Workers::one(worker))) {
                found @ (Next::Call(..) | Next::Log(_)) => return found,
                other => wait.add(&other),
            }
        }
        // Never answer `Done` while a worker is busy: the worker may have more calls to make, or may continue as a new process.
        if !cx.idle() {
            wait.busy();
        }
        wait.answer()
    }

    fn update(&mut self, cx: &Context, event: &Event<O>) {
        let worker = cx.worker(event.process);
        let lost = matches!(event.moment, Moment::Complete(Outcome::Info(_)));
        match self.own.get_mut(&worker) {
            Some(slot) if lost => {
                let renewed = Process(event.process.0 + cx.concurrency as u32);
                *slot = (renewed, Some((self.make)(renewed)));
            }
            Some((_, own)) => own.update(&cx.narrow(&Workers::one(worker)), event),
            None => {}
        }
    }
}
