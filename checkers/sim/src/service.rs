//! Turns a [`Service`] into a simulated [`System`]. A service is simpler to write than a system. The service answers each call in
//! one or more stages, and [`Served`] keeps the state of each call between the stages.

use std::collections::BTreeMap;

use history::{Operation, Process};

use crate::system::{Progress, Rng, System, Ticket};

/// A service that answers calls.
pub(crate) trait Service<O: Operation> {
    /// The state of a call between two stages.
    type Stage: Default;

    /// Runs the next stage of a call. A service with a single stage answers at once.
    fn serve(
        &mut self,
        from: Process,
        call: &O::Call,
        stage: &mut Self::Stage,
        rng: &mut Rng,
    ) -> Progress<O::Return>;

    /// Handles a client that has lost its session.
    fn gone(&mut self, _: Process) {}

    /// Does work that no client asked for.
    fn background(&mut self, _: &mut Rng) {}

    /// Loses everything that was only in memory.
    fn crash(&mut self, _: &mut Rng) {}

    /// Prepares the service for the final calls, after the last fault.
    fn settle(&mut self) {}
}

struct Job<C, S> {
    from: Process,
    call: C,
    /// The state of the call. `None` until the call reaches the service.
    stage: Option<S>,
}

/// A system that runs a service. Each call needs one step to reach the service.
pub(crate) struct Served<O: Operation, S: Service<O>> {
    service: S,
    jobs: BTreeMap<Ticket, Job<O::Call, S::Stage>>,
}

impl<O: Operation, S: Service<O>> Served<O, S> {
    pub(crate) fn new(service: S) -> Self {
        Self {
            service,
            jobs: BTreeMap::new(),
        }
    }
}

impl<O: Operation, S: Service<O>> System<O> for Served<O, S> {
    fn take(&mut self, ticket: Ticket, from: Process, call: &O::Call) {
        let job = Job {
            from,
            call: call.clone(),
            stage: None,
        };
        self.jobs.insert(ticket, job);
    }

    fn step(&mut self, ticket: Ticket, rng: &mut Rng) -> Progress<O::Return> {
        let job = self.jobs.get_mut(&ticket).expect("`take` stored the job");
        let Some(stage) = &mut job.stage else {
            job.stage = Some(S::Stage::default());
            return Progress::Going;
        };
        let progress = self.service.serve(job.from, &job.call, stage, rng);
        if progress != Progress::Going {
            self.jobs.remove(&ticket);
        }
        progress
    }

    fn give_up(&mut self, ticket: Ticket) {
        self.jobs.remove(&ticket);
    }

    fn gone(&mut self, process: Process) {
        self.service.gone(process);
    }

    fn background(&mut self, rng: &mut Rng) {
        self.service.background(rng);
    }

    fn crash(&mut self, rng: &mut Rng) {
        self.service.crash(rng);
    }

    fn settle(&mut self) {
        self.service.settle();
    }
}
