//! A plan describes the actions of a fault as data, so it can be shown before it is carried out, and replayed from a file. Each plan
//! is written to the undo log (a journal on disk), together with everything that is needed to undo the fault. Planning runs no
//! commands: only the module `inject` does.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
};

use control::{
    Command, Net, Node, Processes, System,
    meter::{Requests, What},
};
use history::fault::{Cut, FaultId};
use serde::{Deserialize, Serialize};

use crate::{Capabilities, Case, ExclusiveResource, Kind};

/// The actions of a fault.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Plan {
    /// The kind of the fault.
    pub kind: Kind,
    /// The description for people: `{n1 n2} | {n3 n4 n5}`.
    pub what: String,
    /// The target nodes.
    pub nodes: Vec<String>,
    /// The sides of a partition. The nodes within a side can still reach each other.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub sides: Vec<Vec<String>>,
    /// What the sides do not tell.
    #[serde(default, skip_serializing_if = "Cut::is_plain")]
    pub cut: Cut,
    /// The directed links `(from, to)` that a partition cuts. Schism's clients appear under the name [`CLIENTS`].
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub cuts: Vec<(String, String)>,
    /// The directed links on which packets are delayed, lost or corrupted.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub shaped: Vec<(String, String)>,
    /// The ports to which the fault is limited: those between nodes, or else those of the clients.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub ports: Vec<u16>,
    /// The resources that this fault needs exclusively, as `(node, resource)`. A fault that kills or pauses a process also needs
    /// that process exclusively, but processes are not listed here: they are found through the probes of `actions`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub sole: Vec<(String, ExclusiveResource)>,
    /// Whether this is a chore with an undo: a fault of the user's own, which lasts.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub lasts: bool,
    /// The actions, at most one for each node.
    pub actions: Vec<Action>,
    /// The probes that show which links are cut, and which are not.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub probes: Vec<Probe>,
    /// Notes for the user, for example about decisions that the user did not explicitly request.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub notes: Vec<String>,
}

/// The name of schism's clients as an end of a link.
pub const CLIENTS: &str = "clients";

/// The exit status with which a probe says that the fault will not take effect, so that more probing is in vain.
pub(crate) const NO_EFFECT: i32 = 87;

/// The commands for one node: apply and undo.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Action {
    /// The name of the node.
    pub node: String,
    /// The command that applies the fault.
    pub apply: Command,
    /// The command that undoes the fault. It can be repeated, and does no harm if `apply` never ran.
    pub undo: Command,
    /// The probe that shows the state of this node alone.
    pub probe: Probe,
}

/// A check of a fault's effect, with the answers that are expected while the fault is in force and after it is gone.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Probe {
    /// What the probe checks.
    pub role: Role,
    /// How the probe is run.
    pub ask: Ask,
    /// The answer while the fault is in force.
    pub during: Expect,
    /// The answer when the fault is gone.
    pub after: Expect,
    /// The link `(from, to)` that the probe tests. If another fault cuts the same link, the answer proves nothing.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub link: Option<(String, String)>,
    /// The nodes whose process must be running for the probe to get an answer. For example, a system that cuts its own links
    /// cannot report on them unless it is running.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub needs: Vec<String>,
}

/// The subject of a probe.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Role {
    /// The state of a process.
    State,
    /// The packet filter rules on a node. They show that a fault was applied, but not that it takes effect.
    Rules,
    /// A link across the cut.
    Across,
    /// A link that is not cut.
    Inside,
    /// A connection from our clients to a node.
    Client,
    /// The packets that a node has dropped.
    Dropped,
    /// The packets that have gone through a node's shaper.
    Shaped,
    /// The effect of the fault, measured on a node: a clock, a delay, a file, a load.
    Effect,
}

/// The way in which a probe is run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Ask {
    /// A command on a node.
    On {
        /// The name of the node.
        node: String,
        /// The command.
        command: Command,
    },
    /// A TCP connection from this machine, where the clients run.
    Connect {
        /// The host name or address.
        address: String,
        /// The port.
        port: u16,
    },
    /// A measurement with TCP handshakes from this machine.
    Measure {
        /// The host name or address.
        address: String,
        /// The port.
        port: u16,
        /// The quantity.
        what: What,
        /// The number and the pace of the handshakes.
        requests: Requests,
    },
}

/// An expected answer.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Expect {
    /// The answer is exit status zero, or a connection.
    Succeeds,
    /// The answer is a non-zero exit status, or a failure to connect.
    Fails,
    /// The answer is exactly this text.
    Prints(String),
    /// The answer contains this line.
    Lists(String),
    /// The answer does not contain this line.
    Lacks(String),
    /// The answer is a number above zero.
    Positive,
    /// The answer is a line that begins with a whole number in this range, including both ends: `51 ms`.
    Between(i64, i64),
    /// Any answer. A probe that accepts any answer proves nothing, and is only useful for sending packets that a `Positive` probe
    /// counts. So it runs only while some `Positive` probe has not yet seen a number above zero.
    Anything,
}

/// The input for planning a fault: the current state of the cluster.
pub struct View<'a> {
    /// The number of the planned fault.
    pub fault: FaultId,
    /// The nodes, in the cluster's order.
    pub nodes: &'a [Node],
    /// The addresses of our clients. Empty if they are unknown.
    pub control_addresses: &'a [String],
    /// A function that returns the port at which a node serves clients.
    pub client_port: &'a dyn Fn(&Node) -> u16,
    /// The means of cutting links.
    pub net: Option<&'a dyn Net>,
    /// Whether the system itself cuts its links, inside its processes.
    pub own_links: bool,
    /// The means of killing and pausing processes.
    pub processes: Option<&'a dyn Processes>,
    /// The system under test, for faults that need its other capabilities, such as its data files.
    pub system: &'a dyn System,
    /// The fault-injection tools that come from the cluster and not from the system, such as the traffic shaper.
    pub capabilities: &'a Capabilities,
    /// Whether this system can report its leader.
    pub has_leader: bool,
    /// The leaders, if the system was asked for them.
    pub leaders: &'a Leaders,
    /// The nodes whose process is already affected by another fault (killed or paused, for example), each with that fault's ID.
    pub busy: &'a BTreeMap<String, FaultId>,
    /// The nodes that an active fault has cut off from a majority.
    pub apart: &'a BTreeSet<String>,
    /// Whether an active partition lets each node reach only a bare majority, as a ring does.
    pub tight: bool,
}

impl View<'_> {
    /// Returns the name of the fault on the nodes: `f3`.
    pub(crate) fn fault_name(&self) -> String {
        format!("f{}", self.fault.0)
    }
    /// Returns the names of all nodes.
    pub(crate) fn names(&self) -> Vec<String> {
        self.nodes.iter().map(|n| n.name.clone()).collect()
    }
    /// Returns the impaired nodes: those that are killed, paused, or cut off from a majority.
    pub(crate) fn impaired(&self) -> BTreeSet<&str> {
        let taken = self.busy.keys().chain(self.apart);
        taken.map(String::as_str).collect()
    }
    /// Returns how many more nodes may be impaired while a working majority remains. Faults of different kinds often overlap by
    /// chance, and this should not stop the whole system. Users who want to impair a majority can ask for it (`at: majority`).
    pub(crate) fn spare(&self) -> usize {
        if self.tight {
            return 0;
        }
        (self.nodes.len().saturating_sub(1) / 2).saturating_sub(self.impaired().len())
    }
    /// Returns the path of the schism executable on a node, for faults that need it there ([`Case::helper`]).
    pub(crate) fn helper(&self, node: &Node) -> Result<&str, Skip> {
        let path = self.capabilities.helper.get(&node.name);
        path.map(String::as_str)
            .ok_or_else(|| Skip(format!("schism has not been uploaded to {}", node.name)))
    }
    /// Returns the node with this name.
    pub(crate) fn node(&self, name: &str) -> Result<&Node, Skip> {
        self.nodes
            .iter()
            .find(|n| n.name == name)
            .ok_or_else(|| Skip(format!("no node {name} in the cluster")))
    }
}

/// The leaders, if a fault needs them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Leaders {
    /// The system was not asked, or it has no leader.
    NotAsked,
    /// The nodes that claim to lead, in the cluster's order. If the list is empty, the string may explain why.
    Said(Vec<String>, String),
}

/// The reason why a fault was skipped. This is recorded, and is not an error.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct Skip(pub String);

/// A kind of fault.
pub trait Fault {
    /// Returns the description for users.
    fn about(&self) -> About;

    /// Refuses the fault if it is impossible on this cluster. Otherwise, finds the tools that the fault needs, such as the packet
    /// filters of the nodes.
    fn check(&self, case: &mut Case<'_>);

    /// Plans the fault. All choices depend only on the seed and the view, so the same seed and the same view give the same plan.
    fn plan(&self, view: &View<'_>, seed: u64) -> Result<Plan, Skip>;

    /// Returns whether the plan for this seed and number of nodes needs to know the leader.
    fn wants_leader(&self, _nodes: usize, _has_leader: bool, _seed: u64) -> bool {
        false
    }

    /// Adds a possible target, as in `kill@leader`. Returns false if this fault has no targets.
    fn aim(&mut self, _at: &str) -> bool {
        false
    }

    /// Returns the possible targets as text for people. Empty if none were set.
    fn places(&self) -> String {
        String::new()
    }
}

/// The description of a kind of fault. Each text is a sentence without a full stop.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct About {
    /// The effect of the fault.
    pub does: &'static str,
    /// The requirements of the fault.
    pub needs: &'static str,
    /// The way in which the effect is verified.
    pub verified: &'static str,
    /// The way in which the fault is undone.
    pub healed: &'static str,
}

impl Plan {
    /// Returns an empty plan.
    pub fn new(kind: Kind, what: impl Into<String>) -> Self {
        Self {
            kind,
            what: what.into(),
            nodes: Vec::new(),
            sides: Vec::new(),
            cut: Cut::default(),
            cuts: Vec::new(),
            shaped: Vec::new(),
            ports: Vec::new(),
            sole: Vec::new(),
            lasts: false,
            actions: Vec::new(),
            probes: Vec::new(),
            notes: Vec::new(),
        }
    }

    /// Returns the nodes whose link with the clients is cut or shaped.
    pub(crate) fn clients(&self) -> Vec<String> {
        let links = self.cuts.iter().chain(&self.shaped);
        let links = links.filter(|(from, _)| from == CLIENTS);
        links.map(|(_, to)| to.clone()).collect()
    }

    /// Returns the links between nodes that are cut or shaped.
    pub(crate) fn links_of_nodes(&self) -> Vec<(String, String)> {
        let links = self.cuts.iter().chain(&self.shaped);
        let links = links.filter(|(from, to)| from != CLIENTS && to != CLIENTS);
        links.cloned().collect()
    }

    /// Returns whether the plan hits links of the clients, and none between nodes.
    pub(crate) fn hits_only_clients(&self) -> bool {
        !self.clients().is_empty() && self.links_of_nodes().is_empty()
    }
}

impl fmt::Display for Plan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.kind, self.what)
    }
}
