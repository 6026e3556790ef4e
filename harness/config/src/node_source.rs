//! Where the nodes come from, and what follows from that.

use crate::{Config, LabChoice};

/// Where the nodes of a run come from.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum NodeSource {
    /// The configuration names no nodes. That suits only a target that runs on this machine.
    #[default]
    Unnamed,
    /// A lab or remote hosts, on which schism starts the system.
    Machines,
    /// Remote hosts or a kept lab, on which a supervisor already runs the system.
    Supervised,
    /// Containers or pods, in which the system already runs.
    Containers,
    /// A lab, on whose nodes schism starts the members of a Compose file.
    Composed,
    /// Servers that are already running. Schism only sends calls to them, and does not control them.
    Attached,
}

impl NodeSource {
    /// Returns the source that `cluster` and `target` name.
    pub fn of(config: &Config) -> Self {
        let (cluster, target) = (&config.cluster, &config.target);
        if cluster.has_containers() {
            Self::Containers
        } else if !cluster.compose.is_empty() {
            Self::Composed
        } else if cluster.supervised.is_some() {
            Self::Supervised
        } else if cluster.lab.is_some() || !cluster.nodes.is_empty() {
            Self::Machines
        } else if !target.at.is_empty() || registry::is_adapter(&target.adapter) {
            Self::Attached
        } else {
            Self::Unnamed
        }
    }

    /// Returns what runs can do with such nodes.
    pub(crate) fn capabilities(self, config: &Config) -> NodeCapabilities {
        let cluster = &config.cluster;
        NodeCapabilities {
            is_lab: cluster.lab.is_some() && cluster.supervised.is_none(),
            own_lab: match cluster.lab {
                Some(LabChoice::Nodes(count))
                    if cluster.supervised.is_none() && cluster.nodes.is_empty() =>
                {
                    Some(count)
                }
                _ => None,
            },
            hosts: cluster.nodes.len(),
            is_remote: !cluster.nodes.is_empty() || cluster.engine_host.is_some(),
            is_local: self == Self::Unnamed,
            sets_up_servers: self == Self::Machines,
            starts_servers: matches!(self, Self::Machines | Self::Composed),
            has_own_servers: matches!(self, Self::Supervised | Self::Containers | Self::Attached),
            takes_only_calls: self == Self::Attached,
            has_few_faults: self == Self::Containers,
            runs_images: self == Self::Composed,
        }
    }
}

/// What runs can do with the nodes, and who owns their servers. Only the configuration and provisioning ask for the [`NodeSource`]; all
/// later code reads this.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct NodeCapabilities {
    /// The nodes are processes on this machine.
    pub is_local: bool,
    /// They are those of a lab, in which no supervisor runs the servers.
    pub is_lab: bool,
    /// Their number, if they are those of a lab that ends with the run.
    pub own_lab: Option<u8>,
    /// The number of the user's hosts among them.
    pub hosts: usize,
    /// Their commands go to other machines.
    pub is_remote: bool,
    /// The target installs and configures the servers, so a run may choose their release and settings.
    pub sets_up_servers: bool,
    /// A run starts the servers on the nodes of a cluster.
    pub starts_servers: bool,
    /// The servers ran before the run, and keep their data after it.
    pub has_own_servers: bool,
    /// schism can call the servers, but has no access to their nodes.
    pub takes_only_calls: bool,
    /// An engine stands between schism and the servers, so there are no faults of clocks or disks, and no moments.
    pub has_few_faults: bool,
    /// Each node runs the image of one service. So their number is fixed, and only the members have the system's data.
    pub runs_images: bool,
}

impl NodeCapabilities {
    /// Returns whether the nodes are those of a lab that ends with the run.
    pub fn has_own_lab(&self) -> bool {
        self.own_lab.is_some()
    }
}
