//! The orders (commands) that the fault schedule gives to the nemesis, the part of schism that injects and heals faults. Orders
//! and their results are the calls and returns of an [`Operation`], so that the clients' scheduler can also drive the faults.
//!
//! An order can also watch for an event ([`NemesisOp::Watch`]) and return what was seen. A schedule therefore never needs to look at
//! the cluster itself. The schedule's decisions depend only on its seed and on the results of its orders. This holds whether the
//! schedule runs in real time or in virtual (simulated) time.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
    str::FromStr,
    time::Duration,
};

use history::{Nanos, Operation, fault::FaultId};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

use crate::{Cue, FaultSpec, Kind};

/// The nemesis, as an operation type.
#[derive(Debug, Clone, PartialEq)]
pub struct Nemesis;

impl Operation for Nemesis {
    type Call = NemesisOp;
    type Return = NemesisResult;
}

/// An order to the nemesis. What exactly the nemesis does depends only on the order and the state of the cluster.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum NemesisOp {
    /// Inject a new fault.
    Inject {
        /// The number of the fault, unique in this run.
        fault: FaultId,
        /// The kind of the fault, its possible targets and its options.
        spec: FaultSpec,
        /// The seed for all choices that `spec` leaves open.
        seed: u64,
    },
    /// Inject a new fault, unless another fault is in its way. In that case, record nothing, and fail with [`NemesisOp::NO_ROOM`].
    Offer {
        /// The number of the fault, unique in this run.
        fault: FaultId,
        /// The kind of the fault, its possible targets and its options.
        spec: FaultSpec,
        /// The seed for all choices that `spec` leaves open.
        seed: u64,
    },
    /// Repeat a fault of an earlier run. Given the same `seed` and `among`, the fault affects the same nodes. The exception is a
    /// fault that depends on which node leads: the leader is looked up again, and may now be another node.
    Repeat {
        /// The number of the fault, unique in this run.
        fault: FaultId,
        /// The kind of the fault, its possible targets and its options.
        spec: FaultSpec,
        /// The seed for all choices that `spec` leaves open.
        seed: u64,
        /// The effects of the other faults that were in force in the earlier run.
        among: Conditions,
    },
    /// Inject a fault whose moment has come. The undo log records such a fault in this form, so that a later run can wait for the
    /// same moment.
    At {
        /// The number of the fault, unique in this run.
        fault: FaultId,
        /// The kind of the fault, its possible targets and its options.
        spec: FaultSpec,
        /// The seed for all choices that `spec` leaves open.
        seed: u64,
        /// The wait for the moment.
        #[serde(rename = "ambush")]
        triggered: Box<TriggeredFault>,
        /// The time at which the wait began.
        armed: Nanos,
    },
    /// Wait briefly for an event. If the event does not happen, the order fails and can be repeated.
    Watch {
        /// The number of the fault that will follow.
        fault: FaultId,
        /// The event.
        event: Awaited,
    },
    /// Heal a fault.
    Heal {
        /// The number of the fault.
        fault: FaultId,
    },
}

impl NemesisOp {
    /// The class of the failure of an [`NemesisOp::Offer`] that may be repeated when another fault has healed.
    pub const NO_ROOM: &str = "no-room";

    /// Returns the number of the order's fault.
    pub fn fault(&self) -> FaultId {
        match self {
            Self::Inject { fault, .. }
            | Self::Offer { fault, .. }
            | Self::Repeat { fault, .. }
            | Self::At { fault, .. }
            | Self::Watch { fault, .. }
            | Self::Heal { fault } => *fault,
        }
    }
}

/// The effects of the other active faults at the time when a new fault was planned. The plan for the new fault depends only on
/// these effects, the seed and the leader.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Conditions {
    /// The nodes whose process was affected by another fault (killed or paused, for example), each with that fault's ID.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub busy: BTreeMap<String, FaultId>,
    /// The nodes that were cut off from a majority.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub apart: BTreeSet<String>,
    /// Whether a partition let each node reach only a bare majority.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub tight: bool,
}

impl Conditions {
    /// Returns whether no other fault was in force.
    pub(crate) fn is_none(&self) -> bool {
        *self == Self::default()
    }
}

/// An event to watch for.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Awaited {
    /// The leader is a node that is not in `besides`.
    Leader {
        /// The leaders that the last watch has seen.
        besides: Vec<String>,
    },
    /// Enough client calls have ended.
    Ops {
        /// How many calls must have ended.
        at_least: u64,
        /// Whether only successful calls count.
        ok: bool,
    },
    /// A node has reached a moment.
    Moment(Box<TriggeredFault>),
}

/// A fault's wait for a moment.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TriggeredFault {
    pub(crate) cue: Cue,
    pub(crate) kind: Kind,
    /// Whether the disk stops at the moment until the fault is applied.
    pub(crate) hold: bool,
    /// The time from the moment to the fault.
    pub(crate) after: Duration,
}

impl TriggeredFault {
    pub(crate) fn new(cue: &Cue, fault: &FaultSpec, after: Duration) -> Self {
        Self {
            cue: cue.clone(),
            kind: fault.kind(),
            hold: cue.file.is_some() && after.is_zero() && fault.strikes_held_disk(),
            after,
        }
    }
}

/// An event in a run that triggers a fault: `leader-change`, `1000 ops`, `1000 ok`, or a moment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Trigger {
    /// The leader has changed.
    LeaderChange,
    /// A number of client calls have ended.
    Ops {
        /// The number of calls.
        count: u64,
        /// Whether only successful calls count.
        ok: bool,
    },
    /// A node has reached a moment.
    Moment(&'static Cue),
}

impl Trigger {
    /// Returns the moment, if the event is one.
    pub fn cue(self) -> Option<&'static Cue> {
        match self {
            Self::Moment(cue) => Some(cue),
            Self::LeaderChange | Self::Ops { .. } => None,
        }
    }
}

impl FromStr for Trigger {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let words: Vec<&str> = text.split_whitespace().collect();
        let ops = |count: &str, ok| match count.parse() {
            Ok(count) if count > 0 => Some(Self::Ops { count, ok }),
            _ => None,
        };
        let known = match words[..] {
            ["leader-change"] => Some(Self::LeaderChange),
            [count, "ops"] => ops(count, false),
            [count, "ok"] => ops(count, true),
            _ => None,
        };
        known.ok_or_else(|| {
            format!(
                "{text:?} is not an event to wait for: write leader-change, 1000 ops (operations that ended) or 1000 ok \
                 (operations that succeeded)"
            )
        })
    }
}

impl fmt::Display for Trigger {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::LeaderChange => f.write_str("leader-change"),
            Self::Ops { count, ok: false } => write!(f, "{count} ops"),
            Self::Ops { count, ok: true } => write!(f, "{count} ok"),
            Self::Moment(cue) => cue.fmt(f),
        }
    }
}

impl Serialize for Trigger {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Moment(cue) => cue.serialize(to),
            _ => to.collect_str(self),
        }
    }
}

impl<'de> Deserialize<'de> for Trigger {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        struct Visitor;
        impl<'de> de::Visitor<'de> for Visitor {
            type Value = Trigger;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("an event such as leader-change, or a trigger point such as { file: \"*.tmp\", op: rename }")
            }
            fn visit_str<E: de::Error>(self, text: &str) -> Result<Trigger, E> {
                text.parse().map_err(E::custom)
            }
            fn visit_map<A: de::MapAccess<'de>>(self, map: A) -> Result<Trigger, A::Error> {
                let cue = Cue::deserialize(de::value::MapAccessDeserializer::new(map))?;
                cue.check().map_err(de::Error::custom)?;
                Ok(Trigger::Moment(cue.kept()))
            }
        }
        from.deserialize_any(Visitor)
    }
}

/// The result of an order.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum NemesisResult {
    /// The fault was applied on all nodes.
    Injected {
        /// The description of the fault, for people.
        what: String,
        /// Whether a probe verified its effect.
        verified: bool,
    },
    /// The fault was undone on all nodes, or there was nothing to undo.
    Healed {
        /// Whether a probe verified that the effect is gone.
        verified: bool,
    },
    /// The event has happened: these nodes are the leaders.
    Leads(Vec<String>),
    /// The event has happened: this number of calls has ended.
    Ops(u64),
    /// The event has happened: this node has reached the moment.
    Reached(String),
    /// The moment did not come in time, and the fault no longer waits for it.
    NotReached,
}
