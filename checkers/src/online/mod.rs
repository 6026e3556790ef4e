//! Checkers that judge calls while the run is still going on. They are called *watches*. A watch receives each event as it is
//! recorded, and raises an alarm if the events so far prove a violation.
//!
//! A watch treats a call that is still open as a call whose outcome is unknown. Later events therefore cannot refute an alarm.
//! After the run, other checkers read the whole history and find the exact violation. Not every violation raises an alarm: the
//! documentation of each watch says what it misses. A run without an alarm therefore means "no violation so far", and never a
//! pass.
//!
//! After an alarm, a watch no longer judges the object concerned, such as one key: one alarm is enough to stop the run.

mod alone;
mod counters;
mod ids;
mod maxima;
mod registers;
mod sets;
mod so_far;

pub use alone::Alone;
pub use counters::Counters;
use hashbrown::HashMap;
use history::{Event, Index, Moment, Nanos, NodeId, Operation, Outcome, Process};
pub use ids::Ids;
pub use registers::Registers;
pub use sets::Sets;
pub use so_far::SoFar;

type Map<K, V> = HashMap<K, V, foldhash::fast::FixedState>;

/// A report that the events so far prove a violation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Alarm {
    /// The position of the event that completed the proof.
    pub index: Index,
    /// The time of this event.
    pub time: Nanos,
    /// The name of the watch, such as `registers`.
    pub watch: &'static str,
    /// A description of the contradiction in one sentence.
    pub what: String,
    /// The calls that show the contradiction, by the positions of their invocations. After the run, the checkers find the
    /// smallest set of such calls.
    pub calls: Vec<Index>,
}

/// A checker that judges one kind of object during the run, call by call.
pub trait OnlineChecker<O: Operation>: Send {
    /// Returns the name of the watch.
    fn name(&self) -> &'static str;
    /// Receives a call that was made.
    fn called(&mut self, _at: Index, _call: &O::Call) {}
    /// Receives a call that ended. If the events so far prove a violation, returns a description and the calls that show it.
    fn ended(&mut self, ended: &Ended<'_, O>) -> Option<(String, Vec<Index>)>;
    /// Receives every event as it is recorded, before [`called`](Self::called) and [`ended`](Self::ended). Few watches need
    /// this.
    fn event(&mut self, _event: &Event<O>) -> Option<(String, Vec<Index>)> {
        None
    }
}

impl<O: Operation, W: OnlineChecker<O> + ?Sized> OnlineChecker<O> for Box<W> {
    fn name(&self) -> &'static str {
        (**self).name()
    }
    fn called(&mut self, at: Index, call: &O::Call) {
        (**self).called(at, call);
    }
    fn ended(&mut self, ended: &Ended<'_, O>) -> Option<(String, Vec<Index>)> {
        (**self).ended(ended)
    }
    fn event(&mut self, event: &Event<O>) -> Option<(String, Vec<Index>)> {
        (**self).event(event)
    }
}

/// An operation that ended.
pub struct Ended<'a, O: Operation> {
    /// The call.
    pub call: &'a O::Call,
    /// The outcome of the call.
    pub outcome: &'a Outcome<O::Return>,
    /// The position of the call's invocation.
    pub invoked: Index,
    /// The position of the call's completion.
    pub completed: Index,
    /// The time at which the call was made.
    pub start: Nanos,
    /// The time at which the call ended.
    pub end: Nanos,
    /// The process that made the call.
    pub process: Process,
    /// The node that received the call, if it is known.
    pub node: Option<NodeId>,
}

/// Pairs the beginning of each call with its end, and passes both to a watch. Besides the watch's own data, it stores only the
/// open calls.
pub struct Watcher<O: Operation> {
    watch: Box<dyn OnlineChecker<O>>,
    open: Map<Process, (Index, Nanos, O::Call)>,
}

impl<O: Operation> Watcher<O> {
    /// Returns a watcher for this watch.
    pub fn new(watch: impl OnlineChecker<O> + 'static) -> Self {
        Self {
            watch: Box::new(watch),
            open: Map::default(),
        }
    }

    /// Receives an event, and returns an alarm if the events so far prove a violation. A completion that has no matching
    /// invocation is ignored here, because [`History::new`](history::History::new) rejects it later.
    pub fn event(&mut self, event: &Event<O>) -> Option<Alarm> {
        let seen = self.watch.event(event);
        let ended = self.pair(event);
        let (what, mut calls) = seen.or(ended)?;
        calls.sort_unstable();
        calls.dedup();
        Some(Alarm {
            index: event.index,
            time: event.time,
            watch: self.watch.name(),
            what,
            calls,
        })
    }

    fn pair(&mut self, event: &Event<O>) -> Option<(String, Vec<Index>)> {
        match &event.moment {
            Moment::Invoke(call) => {
                self.watch.called(event.index, call);
                let open = (event.index, event.time, call.clone());
                self.open.insert(event.process, open);
                None
            }
            Moment::Complete(outcome) => {
                let (invoked, start, call) = self.open.remove(&event.process)?;
                let ended = Ended {
                    call: &call,
                    outcome,
                    invoked,
                    completed: event.index,
                    start,
                    end: event.time,
                    process: event.process,
                    node: event.node,
                };
                self.watch.ended(&ended)
            }
        }
    }
}

#[cfg(test)]
mod tests;
