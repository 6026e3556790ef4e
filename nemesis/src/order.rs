//! The orders (commands) that the fault schedule gives to the nemesis, the part of schism that injects and heals faults. Orders
//! and their results are the calls and returns of an [`Operation`], so that the clients' scheduler can also drive the faults.
//!
//! An order can also watch for an event ([`Order::Watch`]) and return what was seen. A schedule therefore never needs to look at
//! the cluster itself. The schedule's decisions depend only on its seed and on the results of its orders. This holds whether the
//! schedule runs in real time or in virtual (simulated) time.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
    str::FromStr,
};

use history::{Operation, fault::FaultId};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

use crate::FaultSpec;

/// The nemesis, as an operation type.
#[derive(Debug, Clone, PartialEq)]
pub struct Nemesis;

impl Operation for Nemesis {
    type Call = Order;
    type Return = Carried;
}

/// An order to the nemesis. What exactly the nemesis does depends only on the order and the state of the cluster.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Order {
    /// Inject a new fault.
    Inject {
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
        among: Among,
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

impl Order {
    /// Returns the number of the order's fault.
    pub fn fault(&self) -> FaultId {
        match self {
            Self::Inject { fault, .. }
            | Self::Repeat { fault, .. }
            | Self::Watch { fault, .. }
            | Self::Heal { fault } => *fault,
        }
    }
}

/// The effects of the other active faults at the time when a new fault was planned. The plan for the new fault depends only on
/// these effects, the seed and the leader.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Among {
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

impl Among {
    /// Returns whether no other fault was in force.
    pub fn is_none(&self) -> bool {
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
}

/// An event in a run that triggers a fault: `leader-change`, `1000 ops`, `1000 ok`.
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
                "{text:?} is not an event to wait for: write leader-change, 1000 ops (calls that ended) or 1000 ok \
                 (calls that succeeded)"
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
        }
    }
}

impl Serialize for Trigger {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        to.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for Trigger {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        String::deserialize(from)?
            .parse()
            .map_err(de::Error::custom)
    }
}

/// The result of an order.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Carried {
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
}
