//! A history as a plain table with a row for each call, for code that is the same for every operation.
//!
//! Code that is generic over the operation is compiled again for each of some thirty operations. Code that takes a `&dyn Table` is
//! compiled once. The table is a view: it copies no history, and makes the text of a call only when it is asked for.

use std::ops::Range;

use crate::{
    Codec, History, Index, Key, Nanos, NodeId, Nodes, Outcome, Process, Reason, Span, StandIns,
};

/// The calls of a history of any operation, in the order in which they were made.
pub trait Table: Sync {
    /// Returns the number of calls.
    fn calls(&self) -> usize;
    /// Returns the call at this position, which must be less than the number of calls.
    fn row(&self, at: usize) -> Row<'_>;
    /// Returns the names of the nodes.
    fn nodes(&self) -> &Nodes;
    /// Returns the values that integers stand in for.
    fn stand_ins(&self) -> &StandIns;
}

/// A call and its end. The fields mean the same as those of a [`Span`].
#[derive(Clone, Copy)]
pub struct Row<'a> {
    /// The function, the key and the text of the call.
    pub call: &'a dyn Describe,
    /// The outcome of the call.
    pub outcome: Status<'a>,
    /// The process that made the call.
    pub process: Process,
    /// The node of the client that made the call, if it is known.
    pub node: Option<NodeId>,
    /// The node that got the call: that of its client, unless the client was redirected. Measurements and pages go by it.
    pub receiver: Option<NodeId>,
    /// The position of the invocation in the record.
    pub invoked: Index,
    /// The position of the completion in the record, if there is one.
    pub completed: Option<Index>,
    /// The time at which the call was sent.
    pub start: Nanos,
    /// The time at which the call ended, if it did.
    pub end: Option<Nanos>,
}

/// An [`Outcome`] without its result.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Status<'a> {
    /// The operation took effect.
    Ok,
    /// The call certainly did not take effect.
    Fail(&'a Reason),
    /// The operation may or may not have taken effect.
    Info(&'a Reason),
}

/// What the [`Codec`] of its operation says about a call.
pub trait Describe: Sync {
    /// Returns the name of the function.
    fn name(&self) -> &'static str;
    /// Returns the object that the call is about; see [`Codec::key`].
    fn key(&self) -> Option<&Key>;
    /// Returns the argument as JSON text, if there is one.
    fn argument(&self) -> Option<String>;
    /// Returns the result as JSON text, if the call succeeded and has one.
    fn result(&self) -> Option<String>;
    /// Describes the call for people: `read 17`.
    fn describe_call(&self) -> String;
    /// Describes the call with its result, if it succeeded: `read 17 → 88`.
    fn describe(&self) -> String;
}

impl dyn Table + '_ {
    /// Returns all calls.
    pub fn rows(&self) -> impl DoubleEndedIterator<Item = Row<'_>> {
        self.rows_at(0..self.calls())
    }

    /// Returns the calls at these positions.
    pub fn rows_at(&self, positions: Range<usize>) -> impl DoubleEndedIterator<Item = Row<'_>> {
        positions.map(|at| self.row(at))
    }

    /// Returns the calls that were made at this time or later.
    pub fn rows_since(&self, time: Nanos) -> impl Iterator<Item = Row<'_>> {
        self.rows_at(self.first_since(time)..self.calls())
    }

    /// Returns the number of calls that were made before this time, which is the position of the first later one.
    pub fn first_since(&self, time: Nanos) -> usize {
        self.partition_point(&|row| row.start < time)
    }

    /// Returns the position of the call with this invocation. If there is none, the error is the position of the next call.
    pub fn position(&self, invoked: Index) -> Result<usize, usize> {
        let at = self.partition_point(&|row| row.invoked < invoked);
        match at < self.calls() && self.row(at).invoked == invoked {
            true => Ok(at),
            false => Err(at),
        }
    }

    /// Returns the name of the node of a call's client, or `?` if the node is not known.
    pub fn node_name(&self, row: &Row<'_>) -> &str {
        row.node.map_or("?", |id| self.nodes().name(id))
    }

    /// Returns the name of the node that got a call, or `?` if the node is not known.
    pub fn receiver_name(&self, row: &Row<'_>) -> &str {
        row.receiver.map_or("?", |id| self.nodes().name(id))
    }

    /// Returns the time of the last event.
    pub fn end(&self) -> Nanos {
        let ends = self.rows().map(|row| row.end.unwrap_or(row.start));
        ends.max().unwrap_or_default()
    }

    fn partition_point(&self, is_before: &dyn Fn(Row<'_>) -> bool) -> usize {
        let (mut low, mut high) = (0, self.calls());
        while low < high {
            let middle = low.midpoint(high);
            match is_before(self.row(middle)) {
                true => low = middle + 1,
                false => high = middle,
            }
        }
        low
    }
}

impl<'a> Status<'a> {
    /// Returns whether the call is known to have taken effect.
    pub fn is_ok(self) -> bool {
        matches!(self, Self::Ok)
    }

    /// Returns the reason why the call failed, or why its outcome is unknown.
    pub fn reason(self) -> Option<&'a Reason> {
        match self {
            Self::Ok => None,
            Self::Fail(reason) | Self::Info(reason) => Some(reason),
        }
    }
}

impl<R> Outcome<R> {
    /// Returns the outcome without its result.
    pub fn status(&self) -> Status<'_> {
        match self {
            Self::Ok(_) => Status::Ok,
            Self::Fail(reason) => Status::Fail(reason),
            Self::Info(reason) => Status::Info(reason),
        }
    }
}

impl<O: Codec> Span<O> {
    /// Returns the call as a row of a table.
    pub fn row(&self) -> Row<'_> {
        Row {
            call: self,
            outcome: self.outcome.status(),
            process: self.process,
            node: self.node,
            receiver: self.redirect.or(self.node),
            invoked: self.invoked,
            completed: self.completed,
            start: self.start,
            end: self.end,
        }
    }
}

impl<O: Codec> Describe for Span<O> {
    fn name(&self) -> &'static str {
        O::name(&self.call)
    }

    fn key(&self) -> Option<&Key> {
        O::key(&self.call)
    }

    fn argument(&self) -> Option<String> {
        O::encode_call(&self.call).value
    }

    fn result(&self) -> Option<String> {
        match &self.outcome {
            Outcome::Ok(result) => O::encode_return(&self.call, result),
            Outcome::Fail(_) | Outcome::Info(_) => None,
        }
    }

    fn describe_call(&self) -> String {
        O::describe_call(&self.call)
    }

    fn describe(&self) -> String {
        match &self.outcome {
            Outcome::Ok(result) => O::describe(&self.call, result),
            Outcome::Fail(_) | Outcome::Info(_) => O::describe_call(&self.call),
        }
    }
}

impl<O: Codec> Table for History<O> {
    fn calls(&self) -> usize {
        self.spans().len()
    }

    fn row(&self, at: usize) -> Row<'_> {
        self.spans()[at].row()
    }

    fn nodes(&self) -> &Nodes {
        History::nodes(self)
    }

    fn stand_ins(&self) -> &StandIns {
        History::stand_ins(self)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Register, dsl};

    fn history() -> History<Register> {
        let drawing = "
            p0@n1: |-write x 1-|        |-read x fail:no-leader-|
            p1@n2:     |-read x -> 1-|                 |-write x 2-|
        ";
        dsl::parse(drawing).expect("a drawing")
    }

    #[test]
    fn a_row_has_the_node_the_outcome_and_the_text_of_its_call() {
        let history = history();
        let table: &dyn Table = &history;
        let (write, read, failed) = (table.row(0), table.row(1), table.row(2));
        assert_eq!(write.call.argument().as_deref(), Some("1"));
        assert_eq!((table.node_name(&read), read.call.name()), ("n2", "read"));
        assert_eq!(read.call.result().as_deref(), Some("1"));
        assert_eq!(read.call.describe(), "read x → 1");
        assert_eq!(failed.outcome, Status::Fail(&Reason::new("no-leader")));
        assert_eq!(failed.call.describe(), "read x");
        assert_eq!(Some(table.end()), table.row(3).end);
    }

    #[test]
    fn searches_agree_with_those_in_the_calls_themselves() {
        for history in [history(), history().part(&[])] {
            let (table, spans): (&dyn Table, _) = (&history, history.spans());
            for n in 0..100 {
                let (index, time) = (Index(n), Nanos(n.into()));
                let found = spans.binary_search_by_key(&index, |span| span.invoked);
                assert_eq!(table.position(index), found);
                let later = spans.iter().filter(|span| span.start >= time);
                assert_eq!(table.rows_since(time).count(), later.count());
            }
        }
    }
}
