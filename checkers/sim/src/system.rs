//! The two traits of the simulation: [`System`] answers calls, and [`Clients`] make them.

use history::{Operation, Outcome, Process};
use rand_pcg::Pcg64Mcg;

/// The random number generator for all choices of the simulation.
pub(crate) type Rng = Pcg64Mcg;

/// A number that identifies a call in progress.
pub(crate) type Ticket = u64;

/// A system that answers calls step by step. The scheduler interleaves the steps of different calls.
pub(crate) trait System<O: Operation> {
    /// Accepts a call.
    fn take(&mut self, ticket: Ticket, from: Process, call: &O::Call);

    /// Runs the next step of a call.
    fn step(&mut self, ticket: Ticket, rng: &mut Rng) -> Progress<O::Return>;

    /// Gives up a call. If it has not taken effect yet, it never will.
    fn give_up(&mut self, ticket: Ticket);

    /// Ends the session of a client whose call got no answer. The client may come back as another process.
    fn gone(&mut self, _: Process) {}

    /// Does work that no client asked for, such as replication and expiry.
    fn background(&mut self, _: &mut Rng) {}

    /// Loses everything that was in memory. All open calls have already been given up.
    fn crash(&mut self, _: &mut Rng) {}

    /// Prepares the system for the final calls. The faults are over, and there is time to deliver everything. From now on, there
    /// is only one call at a time.
    fn settle(&mut self) {}
}

/// The result of a step.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum Progress<R> {
    /// The call needs more steps, or has to wait.
    Going,
    /// The operation took effect.
    Done(R),
    /// The call did not take effect and never will, for this reason.
    Failed(&'static str),
}

/// The clients of a system.
pub(crate) trait Clients<O: Operation> {
    /// Returns the next call of a client.
    fn next(&mut self, of: Process, rng: &mut Rng) -> O::Call;

    /// Tells the clients how a call ended.
    fn ended(&mut self, _of: Process, _call: &O::Call, _outcome: &Outcome<O::Return>) {}

    /// Returns the next of the final calls, which run after the faults are over. Examples are a final read and a call that
    /// empties a queue. Returns `None` when no final calls remain.
    fn finally(&mut self) -> Option<O::Call> {
        None
    }
}
