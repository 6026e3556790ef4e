//! The history of a run: all calls, each paired with its completion. A history is built from a record, which is the sequence of
//! invocations and completions in the run.
//!
//! A record is validated in one place only: in `Pairing`, which [`History::new`] and the readers of history files use. Code that
//! has a [`History`] can assume that the history is valid.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use crate::{
    Event, Index, Listener, Moment, Nanos, NodeId, Nodes, Operation, Outcome, Process, Reason,
    StandIns,
};

/// A call and its end.
#[derive(Debug, Clone, PartialEq)]
pub struct Span<O: Operation> {
    /// The call.
    pub call: O::Call,
    /// The outcome of the call; [`Outcome::Info`] if its end was not seen.
    pub outcome: Outcome<O::Return>,
    /// The process that made the call.
    pub process: Process,
    /// The node of the client that made the call, if it is known. Checkers go by it: they ask what the clients of each node can see.
    pub node: Option<NodeId>,
    /// The node that got the call, if that is another than its client's.
    pub redirect: Option<NodeId>,
    /// The position of the invocation in the record.
    pub invoked: Index,
    /// The position of the completion in the record, if there is one. `invoked` and `completed` define the real-time order: a
    /// span precedes another if and only if its `completed` is less than the other's `invoked`.
    pub completed: Option<Index>,
    /// The time at which the call was sent.
    pub start: Nanos,
    /// The time at which the call ended, if it did.
    pub end: Option<Nanos>,
}

/// The reason why a record is not a valid history.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Malformed {
    /// A call ends, but its process has no open call.
    #[error("event {at}: process {process} completes an operation that it never invoked", at = .index.0, process = .process.0)]
    Orphan {
        /// The position of the event.
        index: Index,
        /// The process.
        process: Process,
    },
    /// A process makes a call while another of its calls is open.
    #[error("event {at}: process {process} invokes an operation while its operation at event {open} is open", at = .index.0, process = .process.0, open = .open.0)]
    Overlap {
        /// The position of the event.
        index: Index,
        /// The process.
        process: Process,
        /// The position of the call that was open.
        open: Index,
    },
    /// A process makes another call after a call with an unknown outcome (`info`). Such an outcome must be the process's last.
    #[error("event {at}: process {process} invokes an operation after the outcome of its last one was lost (info ends a process)", at = .index.0, process = .process.0)]
    Revenant {
        /// The position of the event.
        index: Index,
        /// The process.
        process: Process,
    },
    /// The events are not in the order of their indices.
    #[error("event {at}: indices must increase, but the previous one is {previous}", at = .index.0, previous = .previous.0)]
    Order {
        /// The position of the event.
        index: Index,
        /// The index of the previous event.
        previous: Index,
    },
    /// The time runs backwards.
    #[error("event {at}: its time is earlier than that of the previous event", at = .index.0)]
    Time {
        /// The position of the event.
        index: Index,
    },
}

impl Malformed {
    /// Returns the position of the event that is wrong.
    pub fn index(&self) -> Index {
        match self {
            Self::Orphan { index, .. }
            | Self::Overlap { index, .. }
            | Self::Revenant { index, .. }
            | Self::Order { index, .. }
            | Self::Time { index } => *index,
        }
    }
}

/// Calls and their ends, in the order in which the calls were made.
#[derive(Debug, Clone, PartialEq)]
pub struct History<O: Operation> {
    stand_ins: Arc<StandIns>,
    spans: Vec<Span<O>>,
    nodes: Nodes,
    /// The invocations of the calls that the record marks as final.
    finals: BTreeSet<Index>,
}

impl<O: Operation> History<O> {
    /// Creates a history from events, and pairs each call with its end.
    ///
    /// If the end of a call is missing, its outcome is [`Outcome::Info`], and its span has no `completed`.
    pub fn new(
        nodes: Nodes,
        events: impl IntoIterator<Item = Event<O>>,
    ) -> Result<Self, Malformed> {
        let mut pairing = Pairing::default();
        for event in events {
            pairing.push(event)?;
        }
        Ok(pairing.finish(nodes))
    }

    /// Creates a history from calls in any order. They must come from one valid record, such as that of a [`Flow`](crate::Flow).
    pub fn of_spans(nodes: Nodes, mut spans: Vec<Span<O>>) -> Self {
        spans.sort_by_key(|span| span.invoked);
        spans.dedup_by_key(|span| span.invoked);
        Self {
            stand_ins: Arc::default(),
            spans,
            nodes,
            finals: BTreeSet::new(),
        }
    }

    /// Returns the calls, in the order in which they were made.
    pub fn into_spans(self) -> Vec<Span<O>> {
        self.spans
    }

    /// Returns the calls, in the order in which they were made.
    pub fn spans(&self) -> &[Span<O>] {
        &self.spans
    }

    /// Returns the events of the record in their original order. Takes O(n log n) time, and a few words of memory per call.
    pub fn events(&self) -> impl Iterator<Item = Event<O>> {
        let mut places: Vec<(Index, u32)> = Vec::with_capacity(2 * self.spans.len());
        for (at, span) in (0..).zip(&self.spans) {
            places.push((span.invoked, at));
            places.extend(span.completed.map(|place| (place, at)));
        }
        places.sort_unstable();
        places.into_iter().map(|(index, at)| {
            let span = &self.spans[at as usize];
            let (time, node, moment) = match span.completed == Some(index) {
                false => (span.start, span.node, Moment::Invoke(span.call.clone())),
                true => (
                    span.end.expect("a completed call has an end time"),
                    span.redirect.or(span.node),
                    Moment::Complete(span.outcome.clone()),
                ),
            };
            Event {
                index,
                time,
                process: span.process,
                node,
                moment,
            }
        })
    }

    /// Returns a history of only these calls. Each call is identified by the position of its invocation.
    pub fn part(&self, calls: &[Index]) -> Self {
        let calls: BTreeSet<&Index> = calls.iter().collect();
        let kept = self.spans.iter().filter(|s| calls.contains(&s.invoked));
        Self {
            stand_ins: Arc::clone(&self.stand_ins),
            spans: kept.cloned().collect(),
            nodes: self.nodes.clone(),
            finals: self.finals.clone(),
        }
    }

    /// Returns whether the record marks a call as final, as Maelstrom's does with `:final? true`. A final call is made after all
    /// faults were healed and the system had time to recover.
    pub fn is_final(&self, span: &Span<O>) -> bool {
        self.finals.contains(&span.invoked)
    }

    /// Returns the same history with a table of the values that its integers stand in for.
    #[must_use]
    pub fn with_stand_ins(mut self, table: StandIns) -> Self {
        self.stand_ins = Arc::new(table);
        self
    }

    /// Returns the values that integers stand in for. A text about the history goes through this table before it is shown.
    pub fn stand_ins(&self) -> &StandIns {
        &self.stand_ins
    }

    /// Returns the names of the nodes.
    pub fn nodes(&self) -> &Nodes {
        &self.nodes
    }

    /// Returns the name of the node of a call's client, or `?` if the node is not known.
    pub fn node_name(&self, span: &Span<O>) -> &str {
        span.node.map_or("?", |id| self.nodes.name(id))
    }

    /// Returns the name of the node that got a call, or `?` if the node is not known.
    pub fn receiver_name(&self, span: &Span<O>) -> &str {
        (span.redirect.or(span.node)).map_or("?", |id| self.nodes.name(id))
    }
}

/// Pairs the beginnings and the ends of calls, one event at a time.
pub(crate) struct Pairing<O: Operation> {
    spans: Vec<Span<O>>,
    /// The states of the processes with small numbers. Runs of schism use small, dense numbers, but histories of other programs
    /// may have any numbers. Large numbers go into a map, so that one large number cannot grow this vector to gigabytes.
    dense: Vec<State>,
    sparse: BTreeMap<u32, State>,
    last: Option<(Index, Nanos)>,
    /// The reason in the `Info` outcome of a call whose end was not seen. All such calls share this value.
    unseen: Reason,
    finals: BTreeSet<Index>,
}

/// The state of a process.
#[derive(Debug, Clone, Copy)]
enum State {
    Idle,
    /// The process has an open call, at this position in `spans`.
    Open(u32),
    Ended,
}

/// The limit for process numbers in `Pairing::dense`. With this limit, the vector takes at most 8 MiB.
const DENSE: u32 = 1 << 20;

impl<O: Operation> Default for Pairing<O> {
    fn default() -> Self {
        Self {
            spans: Vec::new(),
            dense: Vec::new(),
            sparse: BTreeMap::new(),
            last: None,
            unseen: Reason::new("no-completion"),
            finals: BTreeSet::new(),
        }
    }
}

impl<O: Operation> Pairing<O> {
    /// Returns the open call of a process.
    pub(crate) fn open(&self, process: Process) -> Option<&O::Call> {
        match self.state(process) {
            State::Open(at) => Some(&self.spans[at as usize].call),
            State::Idle | State::Ended => None,
        }
    }

    /// Marks the open call of a process as final, if the process has one.
    pub(crate) fn mark_final(&mut self, process: Process) {
        if let State::Open(at) = self.state(process) {
            self.finals.insert(self.spans[at as usize].invoked);
        }
    }

    /// Returns the time at which the open call of a process began.
    pub(crate) fn began(&self, process: Process) -> Option<Nanos> {
        match self.state(process) {
            State::Open(at) => Some(self.spans[at as usize].start),
            State::Idle | State::Ended => None,
        }
    }

    /// Adds the next event.
    pub(crate) fn push(&mut self, event: Event<O>) -> Result<(), Malformed> {
        let Event {
            index,
            time,
            process,
            node,
            moment,
        } = event;
        if let Some((previous, before)) = self.last {
            if index <= previous {
                return Err(Malformed::Order { index, previous });
            }
            if time < before {
                return Err(Malformed::Time { index });
            }
        }
        self.last = Some((index, time));
        match (moment, self.state(process)) {
            (Moment::Invoke(_), State::Open(at)) => Err(Malformed::Overlap {
                index,
                process,
                open: self.spans[at as usize].invoked,
            }),
            (Moment::Invoke(_), State::Ended) => Err(Malformed::Revenant { index, process }),
            (Moment::Invoke(call), State::Idle) => {
                self.set(process, State::Open(self.spans.len() as u32));
                self.spans.push(Span {
                    call,
                    outcome: Outcome::Info(self.unseen.clone()),
                    process,
                    node,
                    redirect: None,
                    invoked: index,
                    completed: None,
                    start: time,
                    end: None,
                });
                Ok(())
            }
            (Moment::Complete(outcome), State::Open(at)) => {
                let after = match outcome {
                    Outcome::Info(_) => State::Ended,
                    Outcome::Ok(_) | Outcome::Fail(_) => State::Idle,
                };
                self.set(process, after);
                let span = &mut self.spans[at as usize];
                span.completed = Some(index);
                span.end = Some(time);
                span.redirect = node.filter(|_| node != span.node);
                span.outcome = outcome;
                Ok(())
            }
            (Moment::Complete(_), State::Idle | State::Ended) => {
                Err(Malformed::Orphan { index, process })
            }
        }
    }

    /// Adds the next event, tells `listener` about its call, and forgets the call if it has ended. All events must come this way.
    pub(crate) fn pass(
        &mut self,
        event: Event<O>,
        listener: &mut dyn Listener<O>,
    ) -> Result<(), Malformed> {
        let before = self.state(event.process);
        self.push(event)?;
        let State::Open(at) = before else {
            listener.began(&self.spans[self.spans.len() - 1]);
            return Ok(());
        };
        let span = self.spans.swap_remove(at as usize);
        if let Some(moved) = self.spans.get(at as usize) {
            self.set(moved.process, State::Open(at));
        }
        listener.ended(span, &self.spans);
        Ok(())
    }

    /// Hands the calls that are still open to `listener`.
    pub(crate) fn drain(&mut self, listener: &mut dyn Listener<O>) {
        while let Some(span) = self.spans.pop() {
            listener.ended(span, &self.spans);
        }
    }

    /// Returns whether the outcome of a process's last call is unknown. If so, the process cannot make another call.
    pub(crate) fn ended(&self, process: Process) -> bool {
        matches!(self.state(process), State::Ended)
    }

    /// Returns the history of all events that were added.
    pub(crate) fn finish(mut self, nodes: Nodes) -> History<O> {
        self.spans.shrink_to_fit();
        History {
            stand_ins: Arc::default(),
            spans: self.spans,
            finals: self.finals,
            nodes,
        }
    }

    fn state(&self, process: Process) -> State {
        let known = match process.0 < DENSE {
            true => self.dense.get(process.0 as usize),
            false => self.sparse.get(&process.0),
        };
        known.copied().unwrap_or(State::Idle)
    }

    fn set(&mut self, process: Process, state: State) {
        if process.0 >= DENSE {
            self.sparse.insert(process.0, state);
            return;
        }
        let at = process.0 as usize;
        if self.dense.len() <= at {
            self.dense.resize(at + 1, State::Idle);
        }
        self.dense[at] = state;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Key, Register, RegisterCall, RegisterOp, RegisterReturn};

    fn event(index: u32, process: u32, moment: Moment<Register>) -> Event<Register> {
        Event {
            index: Index(index),
            time: Nanos(u64::from(index)),
            process: Process(process),
            node: None,
            moment,
        }
    }
    fn call() -> Moment<Register> {
        Moment::Invoke(RegisterCall {
            key: Key::Int(1),
            op: RegisterOp::Write(1),
        })
    }
    fn ok() -> Moment<Register> {
        Moment::Complete(Outcome::Ok(RegisterReturn::Done))
    }
    fn info() -> Moment<Register> {
        Moment::Complete(Outcome::Info(Reason::new("timeout")))
    }
    fn refused<const N: usize>(events: [Event<Register>; N]) -> Malformed {
        History::new(Nodes::default(), events).expect_err("malformed")
    }

    #[test]
    fn calls_are_paired_with_their_ends_by_process_however_large_its_number() {
        let events = [
            event(0, u32::MAX, call()),
            event(1, 3, call()),
            event(2, u32::MAX, ok()),
            event(3, 7, call()),
            event(4, 7, info()),
        ];
        let history = History::new(Nodes::default(), events).expect("well formed");
        let ends: Vec<_> = history.spans().iter().map(|s| s.completed).collect();
        assert_eq!(ends, [Some(Index(2)), None, Some(Index(4))]);
        assert_eq!(
            history.spans()[1].outcome,
            Outcome::Info(Reason::new("no-completion"))
        );
    }

    #[test]
    fn a_completion_without_a_call_is_refused() {
        let (index, process) = (Index(2), Process(0));
        assert_eq!(
            refused([event(0, 0, call()), event(1, 0, ok()), event(2, 0, ok())]),
            Malformed::Orphan { index, process }
        );
    }

    #[test]
    fn a_call_while_another_is_open_is_refused() {
        let (index, process, open) = (Index(5), Process(9), Index(4));
        assert_eq!(
            refused([event(4, 9, call()), event(5, 9, call())]),
            Malformed::Overlap {
                index,
                process,
                open
            }
        );
    }

    #[test]
    fn a_call_after_an_unknown_outcome_is_refused() {
        for process in [0, u32::MAX] {
            let found = refused([
                event(0, process, call()),
                event(1, process, info()),
                event(2, process, call()),
            ]);
            let (index, process) = (Index(2), Process(process));
            assert_eq!(found, Malformed::Revenant { index, process });
        }
    }

    #[test]
    fn indices_that_do_not_increase_are_refused() {
        let (index, previous) = (Index(3), Index(3));
        assert_eq!(
            refused([event(3, 0, call()), event(3, 0, ok())]),
            Malformed::Order { index, previous }
        );
    }

    #[test]
    fn time_that_runs_backwards_is_refused() {
        let early = Event {
            time: Nanos(0),
            ..event(2, 0, ok())
        };
        assert_eq!(
            refused([event(1, 0, call()), early]),
            Malformed::Time { index: Index(2) }
        );
    }
}
