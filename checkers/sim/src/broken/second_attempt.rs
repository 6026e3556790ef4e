//! A simulated store with a bug in its client driver: if a commit gets no answer, the driver runs the transaction again, and
//! returns what the second attempt read. If the first attempt did commit, the second attempt sees the writes of the first. So a
//! transaction may appear to read a value before the step in which it writes that value.

use std::collections::BTreeMap;

use history::{Process, Txn, TxnCall, TxnReturn};
use rand::RngExt;

use crate::system::{Progress, Rng, System, Ticket};

/// A system behind a driver that runs some transactions twice.
pub(crate) struct TriesTwice<S> {
    system: S,
    calls: BTreeMap<Ticket, (Process, TxnCall)>,
}

impl<S> TriesTwice<S> {
    pub(crate) fn new(system: S) -> Self {
        Self {
            system,
            calls: BTreeMap::new(),
        }
    }
}

impl<S: System<Txn>> System<Txn> for TriesTwice<S> {
    fn take(&mut self, ticket: Ticket, from: Process, call: &TxnCall) {
        self.calls.insert(ticket, (from, call.clone()));
        self.system.take(ticket, from, call);
    }

    fn step(&mut self, ticket: Ticket, rng: &mut Rng) -> Progress<TxnReturn> {
        let progress = self.system.step(ticket, rng);
        if matches!(progress, Progress::Done(_))
            && let Some((from, call)) = self.calls.remove(&ticket)
            && rng.random_bool(0.05)
        {
            self.system.take(ticket, from, &call);
            return Progress::Going;
        }
        progress
    }

    fn give_up(&mut self, ticket: Ticket) {
        self.system.give_up(ticket);
    }

    fn background(&mut self, rng: &mut Rng) {
        self.system.background(rng);
    }

    fn crash(&mut self, rng: &mut Rng) {
        self.system.crash(rng);
    }
}
