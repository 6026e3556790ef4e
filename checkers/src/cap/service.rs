//! The measured availability of a run, as plain data.

use history::{Nanos, fault::FaultId};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Whether a call is a read or a write.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Use {
    /// The call only reads.
    Read,
    /// The call may change something.
    Write,
}

impl Use {
    /// Both uses. A pair of figures has this order.
    pub const BOTH: [Self; 2] = [Self::Read, Self::Write];

    /// Returns the use of a call. A transaction that reads and writes is a write.
    pub fn of(is_read: bool, changes: bool) -> Self {
        match is_read && !changes {
            true => Self::Read,
            false => Self::Write,
        }
    }
}

/// How the nodes served their clients.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Service {
    /// The faults that were injected, in the order of their injection.
    pub faults: Vec<Impact>,
    /// The latency of reads and of writes while no fault was in force.
    pub normal: [Option<Latency>; 2],
    /// The length of a step in `nodes`.
    pub step: Nanos,
    /// The nodes that received calls.
    pub nodes: Vec<NodeService>,
}

impl Service {
    /// Returns the impact of a fault, if it was injected.
    pub fn of_fault(&self, id: FaultId) -> Option<&Impact> {
        self.faults.iter().find(|it| it.fault == id)
    }
}

/// The service of one node over time.
#[derive(Debug, Clone, PartialEq)]
pub struct NodeService {
    /// The name of the node.
    pub name: String,
    /// The reads and the writes of each step of time. A call counts in the step in which it ended, and as unanswered in each step
    /// through which it waited, until the node has answered a later call.
    pub steps: [Vec<Count>; 2],
}

/// A number of calls, and how many of them were answered. "No" is an answer, as to a compare-and-set whose comparison failed.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Count {
    /// The calls that were open at some moment of the period.
    pub asked: u64,
    /// Those whose answers came within the period.
    pub answered: u64,
}

impl Count {
    pub(super) fn add(&mut self, is_answered: bool) {
        self.asked += 1;
        self.answered += u64::from(is_answered);
    }

    /// Returns the calls of several periods or nodes together.
    pub fn sum(all: impl IntoIterator<Item = Self>) -> Self {
        all.into_iter().fold(Self::default(), |sum, one| Self {
            asked: sum.asked + one.asked,
            answered: sum.answered + one.answered,
        })
    }
}

/// The service during one fault.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Impact {
    /// The number of the fault in `faults.jsonl`.
    pub fault: FaultId,
    /// The end of the injection.
    pub from: Nanos,
    /// The beginning of the healing, or else the end of the run.
    pub until: Nanos,
    /// The sides of a partition, or the targets of another fault and the other nodes.
    pub sides: Vec<Side>,
}

/// Nodes that a fault has left in the same position.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Side {
    /// The names of the nodes.
    pub nodes: Vec<String>,
    /// Their position.
    pub role: Role,
    /// Their reads.
    pub reads: Access,
    /// Their writes.
    pub writes: Access,
}

impl Side {
    /// Returns the reads, or the writes.
    pub fn access(&self, of: Use) -> &Access {
        match of {
            Use::Read => &self.reads,
            Use::Write => &self.writes,
        }
    }
}

/// The position of a side in the cluster.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
pub enum Role {
    /// More than half of the nodes.
    Majority,
    /// Exactly half of the nodes.
    Half,
    /// Fewer than half of the nodes.
    Minority,
    /// The nodes of sides that overlap, as in a ring or a bridge.
    Overlapping,
    /// The targets of a fault that does not split the cluster into groups.
    Targets,
    /// All nodes except the targets.
    Others,
}

impl Role {
    /// Returns whether these nodes lack a majority, so that no failover can help them.
    pub fn is_cut_off(self) -> bool {
        matches!(self, Self::Half | Self::Minority | Self::Targets)
    }
}

/// The reads, or the writes, of one side during a fault.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Access {
    /// The calls.
    #[serde(flatten)]
    pub calls: Count,
    /// What their answers show.
    pub availability: Availability,
    /// The length of the longest outage, or zero.
    pub longest_outage: Nanos,
    /// The median latency of the answers.
    pub latency: Option<Nanos>,
    /// The first answer after the fault.
    pub recovery: Recovery,
    /// The outages, in their order.
    #[serde(skip)]
    pub outages: Vec<Outage>,
}

/// A time of at least 50 ms in which calls were made, but no answer came. It lasts from the beginning of the first such call to the next
/// answer, and lies within the fault.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Outage {
    /// The beginning.
    pub from: Nanos,
    /// The end.
    pub until: Nanos,
    /// The calls that were open in it.
    pub asked: u64,
}

impl Outage {
    pub(super) fn length(&self) -> Nanos {
        Nanos(self.until.0.saturating_sub(self.from.0))
    }

    /// Returns whether clients kept asking: at least twice, and once in two seconds on average. A single call that hangs shows little.
    pub(super) fn is_proven(&self) -> bool {
        self.asked >= 2 && self.asked * 2 >= self.until.since(self.from).as_secs()
    }
}

/// The availability of a side. Of several partitions, the latest variant in this order counts.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
pub enum Availability {
    /// There were fewer than five calls, or too few in the outage at the end.
    TooFewCalls,
    /// No answers came at the end, but the fault ended too soon to say that none would have come.
    TooShort,
    /// No outage was longer than a second.
    Available,
    /// Answers came again after a longer outage.
    Interrupted,
    /// In the second half of the fault, a node answered clearly fewer of its calls than it does without faults.
    Partial,
    /// The fault ended in an outage of over a second, or of over five seconds on a side that could fail over.
    Unavailable,
}

impl Availability {
    /// Returns whether the side served its clients at the end, if that is known.
    pub fn serves(self) -> Option<bool> {
        match self {
            Self::TooFewCalls | Self::TooShort => None,
            Self::Available | Self::Interrupted => Some(true),
            Self::Partial | Self::Unavailable => Some(false),
        }
    }
}

/// The first answer after a fault.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Recovery {
    /// The fault was not healed in this run.
    NotHealed,
    /// No call was open in the second after the healing.
    NotAsked,
    /// No answer came in ten minutes, or until the end of the run.
    Never,
    /// An answer came.
    After {
        /// The time from the end of the healing to the answer.
        time: Nanos,
        /// Whether another fault was in force during that time.
        disturbed: bool,
    },
}

/// The latency of some calls.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Latency {
    /// The latency that half of the calls did not exceed.
    pub median: Nanos,
    /// The latency that 99 percent of the calls did not exceed.
    pub p99: Nanos,
}
