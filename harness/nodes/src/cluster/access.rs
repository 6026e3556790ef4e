//! Describes how to reach the nodes of a run, and connects to them. The description is saved as `cluster.json` in the run
//! directory. After the run, `schism heal` reads `cluster.json` and the ledger. The ledger lists the faults to undo.
//! `cluster.json` contains no secrets, but says where to find them.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::{IpAddr, ToSocketAddrs, UdpSocket},
    path::PathBuf,
    sync::Arc,
};

use config::{ClusterConfig, SshConfig, nodes::NodeSpec};
use control::{Cluster, Container, Endpoint, Local, Node, Remote, Ssh};
use exit::Failure;
use serde::{Deserialize, Serialize};

use crate::cluster::logins::{Logins, lab_endpoint};

/// How to reach all nodes of a cluster.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "kebab-case")]
pub enum Access {
    /// Processes on this machine that end with the run: nodes of schism's built-in store, or copies of a user's program.
    Embedded {
        /// The names of the nodes.
        nodes: Vec<Node>,
        /// The directory of the nodes' files.
        place: PathBuf,
    },
    /// Nodes that were already running. Schism sends them calls, but does not manage them.
    Attached {
        /// The nodes.
        nodes: Vec<Node>,
    },
    /// A lab: a local cluster whose nodes are network namespaces.
    Lab {
        /// The name of the lab.
        name: String,
        /// True if the lab is removed at the end of the run.
        owned: bool,
        /// The names of the nodes in the run, unless they are the lab's own.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        names: Vec<String>,
    },
    /// Containers that all run on one container engine, such as Docker.
    Containers {
        /// The containers.
        nodes: Vec<Container>,
        /// The addresses of the clients, as the containers see them.
        clients: Vec<String>,
        /// The host of the engine, if that is another machine.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        host: Option<EngineHost>,
    },
    /// Remote hosts.
    Hosts {
        /// The hosts, each with its own login, port and name.
        nodes: Vec<NodeSpec>,
        /// The SSH settings that all hosts share.
        ssh: SshConfig,
        /// The addresses of those nodes that others do not call where SSH reaches them, by the name of the node.
        #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
        addresses: BTreeMap<String, IpAddr>,
    },
}

/// Another machine, on which a container engine runs.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct EngineHost {
    /// The host, with its login and port.
    pub(crate) at: NodeSpec,
    ssh: SshConfig,
}

impl EngineHost {
    /// Returns the host that a configuration names, if it names one.
    pub fn of(cluster: &ClusterConfig) -> Option<Self> {
        Some(Self {
            at: cluster.engine_host.clone()?,
            ssh: cluster.ssh.clone(),
        })
    }

    /// Returns an `Access` that lists this host once under each of the given node names. Each name gets its own connections to
    /// the host, and the error messages of these connections begin with that name.
    pub(crate) fn as_nodes<'a>(&self, names: impl IntoIterator<Item = &'a str>) -> Access {
        let named = |name: &str| NodeSpec {
            name: Some(name.to_owned()),
            ..self.at.clone()
        };
        Access::Hosts {
            nodes: names.into_iter().map(named).collect(),
            ssh: self.ssh.clone(),
            addresses: BTreeMap::new(),
        }
    }
}

/// The nodes that could be reached, and the errors of the others.
pub struct Reached {
    /// The nodes that could be reached.
    pub cluster: Cluster,
    /// The errors of the other nodes.
    pub failures: Vec<control::Error>,
}

impl Access {
    /// Connects to all nodes at once. If the nodes are a lab, this process must already be in the lab's network.
    pub fn connect(&self) -> Result<Cluster, Failure> {
        let Reached {
            cluster,
            mut failures,
        } = self.reach()?;
        match failures.is_empty() {
            true => Ok(cluster),
            false => Err(failures.swap_remove(0).into()),
        }
    }

    /// Connects to all nodes at once, and also reports those that cannot be reached.
    pub fn reach(&self) -> Result<Reached, Failure> {
        match self {
            Self::Embedded { nodes, .. } | Self::Attached { nodes } => {
                let local = |node: &Node| Arc::new(Local::new(node.clone())) as Arc<dyn Remote>;
                let cluster = Cluster::new(nodes.iter().map(local).collect(), Vec::new());
                Ok(Reached {
                    cluster,
                    failures: Vec::new(),
                })
            }
            Self::Containers {
                nodes,
                clients,
                host,
            } => {
                let names = nodes.iter().map(|one| one.node().name.as_str());
                let host = host.as_ref().map(|host| host.as_nodes(names).connect());
                let host = host.transpose()?;
                let remote = |one: &Container| -> Arc<dyn Remote> {
                    Arc::new(match &host {
                        Some(host) => one.clone().on(Arc::clone(host.remote(&one.node().name))),
                        None => one.clone(),
                    })
                };
                Ok(Reached {
                    cluster: Cluster::new(nodes.iter().map(remote).collect(), clients.clone()),
                    failures: Vec::new(),
                })
            }
            Self::Lab { name, names, .. } => {
                let lab = lab::Lab::find(name)?;
                let control = lab.control_address().to_string();
                let mut nodes = lab.ssh()?;
                nodes
                    .iter_mut()
                    .zip(names)
                    .for_each(|(to, name)| to.node.name.clone_from(name));
                let endpoints = nodes.into_iter().map(lab_endpoint).collect();
                Ok(connect_all(endpoints, vec![control]))
            }
            Self::Hosts {
                nodes,
                ssh,
                addresses,
            } => {
                let Logins {
                    mut endpoints,
                    mut hosts,
                } = Logins::of(nodes, ssh)?;
                for (at, spec) in nodes.iter().enumerate() {
                    if let Some(ip) = addresses.get(&name_of(at, spec)) {
                        endpoints[at].set_node_address(ip.to_string());
                        hosts[at].0 = ip.to_string();
                    }
                }
                let mut reached = connect_all(endpoints, own_addresses(&hosts));
                reached.cluster.has_firewalls = true;
                Ok(reached)
            }
        }
    }
}

/// Returns the local addresses from which this machine connects to these hosts. The packet filters of the hosts recognize clients
/// by these addresses. To find the addresses, this function connects UDP sockets. Connecting sends no packet, but makes the kernel
/// choose the local address.
fn own_addresses(hosts: &[(String, u16)]) -> Vec<String> {
    let ask = |(host, port): &(String, u16)| -> std::io::Result<String> {
        let to = (host.as_str(), *port)
            .to_socket_addrs()?
            .next()
            .ok_or(std::io::ErrorKind::NotFound)?;
        let any = if to.is_ipv4() { "0.0.0.0:0" } else { "[::]:0" };
        let socket = UdpSocket::bind(any)?;
        socket.connect(to)?;
        Ok(socket.local_addr()?.ip().to_string())
    };
    let addresses: BTreeSet<String> = hosts.iter().filter_map(|h| ask(h).ok()).collect();
    addresses.into_iter().collect()
}

fn connect_all(endpoints: Vec<Endpoint>, control_addresses: Vec<String>) -> Reached {
    let results: Vec<Result<Ssh, control::Error>> = std::thread::scope(|scope| {
        let opening: Vec<_> = endpoints
            .into_iter()
            .map(|to| scope.spawn(move || Ssh::connect(to)))
            .collect();
        let wait = |h: std::thread::ScopedJoinHandle<'_, _>| {
            h.join()
                .unwrap_or_else(|panic| std::panic::resume_unwind(panic))
        };
        opening.into_iter().map(wait).collect()
    });
    let mut remotes: Vec<Arc<dyn Remote>> = Vec::new();
    let mut failures = Vec::new();
    for result in results {
        match result {
            Ok(ssh) => remotes.push(Arc::new(ssh)),
            Err(e) => failures.push(e),
        }
    }
    Reached {
        cluster: Cluster::new(remotes, control_addresses),
        failures,
    }
}

/// Returns the name of the node at the position `place`, counted from 0: the given name, or else `n1`, `n2` and so on.
pub fn name_of(place: usize, spec: &NodeSpec) -> String {
    spec.name
        .clone()
        .unwrap_or_else(|| format!("n{}", place + 1))
}
