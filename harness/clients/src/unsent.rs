//! Skips calls of a workload, to get one of a certain kind.

use generator::{Boxed, Context, Worker};
use history::{Event, Index, Moment, Operation, Outcome, Process, Reason};

/// The number of the workload's calls among which one of the wanted kind is looked for.
pub(crate) const DRAWS: usize = 32;

/// Tells a workload that the call which it has just given was not sent.
pub(crate) fn discard<O: Operation>(
    calls: &mut Boxed<O>,
    cx: &Context,
    worker: Worker,
    call: O::Call,
) {
    let unsent = Outcome::Fail(Reason::new(runner::NO_CONNECTION));
    for moment in [Moment::Invoke(call), Moment::Complete(unsent)] {
        let event = Event {
            index: Index(0),
            time: cx.now,
            process: Process(worker as u32),
            node: None,
            moment,
        };
        calls.update(cx, &event);
    }
}
