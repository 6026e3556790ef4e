//! The events in the record of a run. Each event is the beginning or the end of a call.

use std::sync::Arc;

use crate::{Index, Nanos, Operation, Outcome, Process};

/// The position of a node in the [`Nodes`] of a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct NodeId(pub u16);

/// The names of a run's nodes, in the order of their [`NodeId`]s. Clones are cheap.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Nodes(Arc<[Arc<str>]>);

impl Nodes {
    /// Returns a table of these names. The first is `NodeId(0)`.
    pub fn new<S: AsRef<str>>(names: impl IntoIterator<Item = S>) -> Self {
        Self(names.into_iter().map(|n| Arc::from(n.as_ref())).collect())
    }
    /// Returns the name of a node; `?` if the table does not have this id.
    pub fn name(&self, id: NodeId) -> &str {
        self.0.get(usize::from(id.0)).map_or("?", |n| n)
    }
    /// Returns the id and the name of each node, in the order of the ids.
    pub fn iter(&self) -> impl ExactSizeIterator<Item = (NodeId, &str)> {
        self.0
            .iter()
            .enumerate()
            .map(|(i, n)| (NodeId(i as u16), &**n))
    }
    /// Returns the id of the node with this name.
    pub fn id(&self, name: &str) -> Option<NodeId> {
        self.0
            .iter()
            .position(|n| &**n == name)
            .map(|i| NodeId(i as u16))
    }
}

/// One event in the record of a run.
#[derive(Debug, Clone, PartialEq)]
pub struct Event<O: Operation> {
    /// The position of the event in the record.
    pub index: Index,
    /// The time of the event. A call begins just before it is sent, and ends just after the answer has come.
    pub time: Nanos,
    /// The process that made the call.
    pub process: Process,
    /// The node that was asked, if it is known.
    pub node: Option<NodeId>,
    /// The beginning or the end of the call.
    pub moment: Moment<O>,
}

/// The beginning or the end of a call.
#[derive(Debug, Clone, PartialEq)]
pub enum Moment<O: Operation> {
    /// The call was made.
    Invoke(O::Call),
    /// The operation ended.
    Complete(Outcome<O::Return>),
}

impl<O: Operation> Moment<O> {
    /// Returns the value of the event's `type` field in a history file: `invoke`, `ok`, `fail` or `info`.
    pub(crate) fn word(&self) -> &'static str {
        match self {
            Self::Invoke(_) => "invoke",
            Self::Complete(Outcome::Ok(_)) => "ok",
            Self::Complete(Outcome::Fail(_)) => "fail",
            Self::Complete(Outcome::Info(_)) => "info",
        }
    }
}
