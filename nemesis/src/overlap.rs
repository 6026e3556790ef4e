//! Decides which faults cannot be in force on a node at the same time. All other faults can overlap in any way and heal in any
//! order. Everything that a fault creates on a node carries the fault's name, so that undoing one fault never affects another.
//!
//! Two faults never affect the same process, because the second fault chooses other nodes (see the module `choice`). A node has
//! other resources that faults cannot share, such as its clock. A fault's plan lists which of these resources the fault needs
//! ([`Plan::sole`]). If a listed resource is in use, the fault is skipped, and the reason is reported.
//!
//! A disk that is full or returns errors counts as a fault of the process: the process could not be started on such a disk, and
//! healing the disk starts the process. A slow disk does not, so it can meet a kill, a pause or the loss of unsynced data.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::{
    Kind,
    plan::{Action, Plan, Role},
};

/// A resource that exists only once on a node. If two faults used it at once, neither could restore the original state.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ExclusiveResource {
    /// The clock that the system follows. If two faults set it, the second would overwrite the time that the first had set.
    Clock,
    /// The limit on open files of the system's processes.
    OpenFiles,
    /// The traffic control of the devices that lead to the other nodes. Each device has only one root qdisc.
    TrafficControl,
    /// The threads of the system's processes. The fault `clock` stops them like a debugger, which is impossible while the fault
    /// `freeze` has frozen them.
    Threads,
}

impl fmt::Display for ExclusiveResource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Clock => "the clock",
            Self::OpenFiles => "the limit on open files",
            Self::TrafficControl => "the traffic control",
            Self::Threads => "the threads",
        })
    }
}

impl Plan {
    /// Returns a resource that both plans need but cannot share, such as `the clock of n2`. Returns `None` if the plans may
    /// overlap.
    pub(crate) fn both_want(&self, other: &Self) -> Option<String> {
        let process = self
            .processes()
            .find(|node| other.processes().any(|theirs| theirs == *node));
        let sole = || self.sole.iter().find(|mine| other.sole.contains(mine));
        let disk = || {
            self.disks()
                .iter()
                .find(|node| other.disks().contains(node))
        };
        process
            .map(|node| format!("the process of {node}"))
            .or_else(|| disk().map(|node| format!("the disk of {node}")))
            .or_else(|| sole().map(|(node, what)| format!("{what} of {node}")))
    }

    /// Returns the nodes whose process this plan affects. These are the nodes with a probe for the state of the process, and those
    /// of a fault of the user's own.
    pub(crate) fn processes(&self) -> impl Iterator<Item = &str> {
        let state = |action: &&Action| self.lasts || action.probe.role == Role::State;
        let actions = self.actions.iter().filter(state);
        actions.map(|action| action.node.as_str())
    }

    /// Returns the nodes whose data directory this plan needs for itself, because it changes, replaces or unmounts the directory.
    fn disks(&self) -> &[String] {
        match self.kind {
            Kind::Disk
            | Kind::Fill
            | Kind::ReadOnly
            | Kind::Corrupt
            | Kind::Membership
            | Kind::Power => &self.nodes,
            _ => &[],
        }
    }

    /// Reserves these resources on each node that the plan affects.
    pub(crate) fn alone_with(mut self, what: &[ExclusiveResource]) -> Self {
        let nodes = self.actions.iter().map(|action| &action.node);
        self.sole = nodes
            .flat_map(|node| what.iter().map(|sole| (node.clone(), *sole)))
            .collect();
        self
    }
}
