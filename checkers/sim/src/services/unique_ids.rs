//! Simulates a service that generates ids: for each call, it increments a counter and returns the new value as the id.

use history::{
    Key, Process,
    ops::{UniqueIds, UniqueIdsCall, UniqueIdsReturn},
};

use crate::{
    service::Service,
    system::{Clients, Progress, Rng},
};

/// The behaviour of the service. The default methods are those of the honest service, which has no bug.
pub(crate) trait Rules {
    /// Returns the value of the counter after a crash. `next` is the value before the crash.
    fn remembers(&self, next: i64) -> i64 {
        next
    }
}

/// The rules of the honest service.
pub(crate) struct Honest;

impl Rules for Honest {}

/// A service that counts.
pub(crate) struct Counting<R> {
    rules: R,
    next: i64,
}

impl<R> Counting<R> {
    pub(crate) fn new(rules: R) -> Self {
        Self { rules, next: 0 }
    }
}

impl<R: Rules> Service<UniqueIds> for Counting<R> {
    type Stage = ();

    fn serve(
        &mut self,
        _: Process,
        _: &UniqueIdsCall,
        (): &mut (),
        _: &mut Rng,
    ) -> Progress<UniqueIdsReturn> {
        self.next += 1;
        Progress::Done(UniqueIdsReturn(Key::Int(self.next)))
    }

    fn crash(&mut self, _: &mut Rng) {
        self.next = self.rules.remembers(self.next);
    }
}

/// Clients that ask for ids.
pub(crate) struct Callers;

impl Clients<UniqueIds> for Callers {
    fn next(&mut self, _: Process, _: &mut Rng) -> UniqueIdsCall {
        UniqueIdsCall
    }
}
