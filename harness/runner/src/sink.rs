//! Sinks: receivers of the events of a run. Examples are the history file, the counters for the progress line, and the checker
//! that works during the run. The user of this crate chooses which sinks a run has.

mod collector;
mod counters;
mod journal;
mod latency;

use std::{error::Error, fmt::Write, io, time::Duration};

pub use collector::Collector;
pub use counters::{Counters, ErrorCount, Outcomes, Second, Snapshot};
use history::{Event, Index, Nanos, NodeId, Nodes, Operation, Process};
pub use journal::JournalSink;

/// A receiver of all events of a run, in order. All sinks share one thread, which does nothing else.
pub trait Sink<O: Operation>: Send + 'static {
    /// Receives an event: a call began or ended.
    fn event(&mut self, event: &Event<O>);
    /// Receives a notice, such as the warning that no call has ended for a while.
    fn notice(&mut self, _at: Nanos, _notice: &Notice) {}
    /// Receives the position of a call's answer in the tested system's own order of changes, such as a revision number.
    /// `completed` is the index of the event that ended the call.
    fn revision(&mut self, _completed: Index, _revision: i64) {}
    /// Does periodic work, such as writing to the disk. The sinks' thread calls this method after every batch of events, and about
    /// every 20 ms while no events arrive. An error stops the current phase of the run: a run must not continue unrecorded.
    fn tick(&mut self, _now: Nanos) -> Result<(), SinkError> {
        Ok(())
    }
    /// Completes the work of the sink. The sinks' thread calls this method once, at the end.
    fn close(&mut self, _now: Nanos) -> Result<(), SinkError> {
        Ok(())
    }
}

/// The error of a sink that could not do its work. It says nothing about the system under test.
#[derive(Debug, thiserror::Error)]
#[error("{what}: {source}")]
pub struct SinkError {
    /// The action that failed, including what it acted on, such as the path of a file.
    pub what: String,
    /// The cause.
    pub source: Box<dyn Error + Send + Sync>,
}

impl SinkError {
    /// Creates a `SinkError` whose cause is an I/O error.
    pub fn io(what: impl Into<String>, source: io::Error) -> Self {
        Self {
            what: what.into(),
            source: source.into(),
        }
    }
}

/// A message about the run, other than the beginning or the end of a call.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Notice {
    /// A message from the generator.
    Log(String),
    /// No call has ended for a while.
    Stall {
        /// The time without a completed call.
        silent: Duration,
        /// The nodes with open calls, and how many calls are open at each of them.
        waiting: Vec<(NodeId, usize)>,
    },
    /// A client panicked. Its call ends as `info` (outcome unknown).
    ClientPanic {
        /// The node that the client talked to.
        node: NodeId,
        /// The process that made the call.
        process: Process,
        /// The panic message.
        message: String,
    },
    /// A worker cannot open a connection. Reported once per outage.
    NoConnection {
        /// The node.
        node: NodeId,
        /// The reason.
        reason: String,
    },
    /// A call was abandoned because it did not return even after its deadline. The client is blocking the thread that it runs on.
    Abandoned {
        /// The node that the client talks to.
        node: NodeId,
        /// The process that made the call.
        process: Process,
    },
}

impl Notice {
    /// Returns the notice as a text for users. The text can contain unescaped output of the system under test, so the caller
    /// must escape the text if necessary.
    pub fn describe(&self, nodes: &Nodes) -> String {
        match self {
            Self::Log(text) => text.clone(),
            Self::Stall { silent, waiting } => {
                let mut text = format!("no operation has ended for {:.0} s", silent.as_secs_f64());
                for (i, (node, calls)) in waiting.iter().enumerate() {
                    let lead = if i == 0 { "; waiting for" } else { "," };
                    // Writing to a string cannot fail.
                    let _ = write!(text, "{lead} {} ({calls})", nodes.name(*node));
                }
                text
            }
            Self::ClientPanic {
                node,
                process,
                message,
            } => format!(
                "the client of process {} at {} panicked: {message}",
                process.0,
                nodes.name(*node)
            ),
            Self::NoConnection { node, reason } => {
                format!("no connection to {}: {reason}", nodes.name(*node))
            }
            Self::Abandoned { node, process } => format!(
                "the client of process {} at {} is blocking its thread: the operation was abandoned",
                process.0,
                nodes.name(*node)
            ),
        }
    }
}

impl From<SinkError> for exit::Failure {
    fn from(error: SinkError) -> Self {
        Self::infrastructure(error.to_string())
    }
}
