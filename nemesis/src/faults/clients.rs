//! The option `clients` of `partition` and `packets`: the link between schism's clients and a node.
//!
//! The link consists of the TCP connections from the clients' addresses to certain ports of the node. All other traffic from these
//! addresses is schism's own access, and so is that to the port at which it has logged in. Faults change only the node, never the
//! machine of the clients.

use std::{net::ToSocketAddrs as _, time::Duration};

use control::{
    Node,
    meter::{self, Requests},
};
use serde::{Deserialize, Serialize};

use super::ports::{Listed, Ports};
use crate::{
    Case, DISCARD, FaultSpec, HostNetwork,
    plan::{Ask, Expect, Probe, Role, Skip, View},
};

/// Whether a fault of the network hits the link between the clients and its nodes.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "Written", into = "Written")]
pub enum Clients {
    /// It hits only links between nodes.
    #[default]
    Spared,
    /// It hits the clients' link too.
    Too,
    /// It hits only the clients' link.
    Only,
}

#[derive(Serialize, Deserialize)]
#[serde(untagged, expecting = "expected true, false or only")]
enum Written {
    Flag(bool),
    Word(String),
}

const ONLY: &str = "only";

impl TryFrom<Written> for Clients {
    type Error = String;

    fn try_from(written: Written) -> Result<Self, String> {
        match written {
            Written::Flag(false) => Ok(Self::Spared),
            Written::Flag(true) => Ok(Self::Too),
            Written::Word(word) if word == ONLY => Ok(Self::Only),
            Written::Word(word) => Err(format!("expected true, false or {ONLY}, not {word:?}")),
        }
    }
}

impl From<Clients> for Written {
    fn from(clients: Clients) -> Self {
        match clients {
            Clients::Spared => Self::Flag(false),
            Clients::Too => Self::Flag(true),
            Clients::Only => Self::Word(ONLY.to_owned()),
        }
    }
}

/// What is known about the link between the clients and a node, from a look before the run.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct ClientLink {
    /// The port at which schism has logged in to the node.
    login_port: Option<u16>,
    /// The port that serves clients as a container has it inside, if the node is one.
    inside_port: Option<u16>,
    /// Whether the clients call a forwarded port, which answers handshakes itself.
    is_forwarded: bool,
    /// The time of a handshake without any fault.
    pub(super) round_trip: Duration,
    /// Whether the node answers at [`DISCARD`].
    answers_at_other_port: bool,
}

/// The port of a login that does not say which it has used.
const SSH: u16 = 22;

/// A node whose link with the clients a fault hits.
pub(super) struct Target<'a> {
    pub(super) node: &'a Node,
    pub(super) link: ClientLink,
    /// The ports that are hit, as the clients call them.
    pub(super) ports: Vec<u16>,
}

impl Clients {
    /// Returns whether the clients' link is left alone.
    pub fn are_spared(&self) -> bool {
        *self == Self::Spared
    }

    /// Returns whether no link between nodes is hit in a cluster of this size.
    pub(super) fn are_alone(self, size: usize) -> bool {
        self == Self::Only || self == Self::Too && size == 1
    }

    /// Refuses a fault for which there is no link, and looks at the clients' links if the fault hits them. Returns whether other
    /// checks are of use.
    pub(super) fn check(self, case: &mut Case<'_>, ports: &Ports) -> bool {
        let (cluster, system) = (case.cluster, case.system);
        let (size, own_links) = (cluster.nodes().len(), system.net().is_some());
        let (why, instead) = match self {
            Self::Spared if size > 1 => return true,
            Self::Too if size > 1 && own_links => return true,
            Self::Spared if own_links => (
                "a cluster of one node has no links to cut".to_owned(),
                "use at least two nodes, or kill and pause",
            ),
            Self::Spared => (
                "a cluster of one node has no links between nodes".to_owned(),
                "use at least two nodes, or hit the link of its clients with `clients: true`",
            ),
            _ if own_links => (
                format!(
                    "{} controls its links itself, and cannot hit only that of the clients",
                    system.name()
                ),
                "use a lab, hosts or containers",
            ),
            _ if cluster.control_addresses.is_empty() => (
                "the address that clients come from is not known".to_owned(),
                "leave `clients` out",
            ),
            _ => return self.look(case, ports),
        };
        case.refuse(why, instead);
        false
    }

    /// Finds the clients' links, unless this is already done. Returns whether the fault has a port on each.
    fn look(self, case: &mut Case<'_>, ports: &Ports) -> bool {
        let (cluster, system) = (case.cluster, case.system);
        let nodes = cluster.nodes();
        if case.capabilities.client_links.is_empty() {
            let found = cluster.on_each(nodes, |node, remote| {
                let port = system.client_port(node);
                let inside_port = remote.container().map(|it| it.inside(port));
                let is_host = inside_port.is_none();
                let login = is_host.then(|| HostNetwork::of(remote)).transpose()?;
                let is_forwarded = cluster.forwarded.contains_key(&node.name);
                let direct = |port| (!is_forwarded).then(|| handshake(node, port))?;
                Ok(ClientLink {
                    login_port: login.map(|it| it.login_port.unwrap_or(SSH)),
                    inside_port,
                    is_forwarded,
                    round_trip: direct(port).unwrap_or_default(),
                    answers_at_other_port: is_host && direct(DISCARD).is_some(),
                })
            });
            match found.into_iter().collect::<Result<Vec<_>, _>>() {
                Ok(links) => {
                    let names = nodes.iter().map(|it| it.name.clone());
                    case.capabilities.client_links = names.zip(links).collect();
                }
                Err(error) => {
                    case.refuse(error.to_string(), "check the connection to that node");
                    return false;
                }
            }
        }
        let alone = self.are_alone(nodes.len());
        let wrong = nodes.iter().find_map(|node| {
            let link = case.capabilities.client_links.get(&node.name)?;
            let client_port = system.client_port(node);
            let hit = link.ports(node, client_port, ports.named(), alone, &mut Vec::new());
            hit.err().filter(|_| client_port != 0)
        });
        if let Some(Skip(why)) = &wrong {
            case.refuse(
                why,
                "name the port that serves clients, or leave `ports` out",
            );
        }
        wrong.is_none()
    }

    /// Returns those of the `named` nodes whose link with the clients is hit. `size` is that of the whole cluster.
    pub(super) fn targets<'a>(
        self,
        (view, size): (&View<'a>, usize),
        named: &[String],
        ports: &Ports,
        notes: &mut Vec<String>,
    ) -> Result<Vec<Target<'a>>, Skip> {
        let (mut targets, alone) = (Vec::new(), self.are_alone(size));
        let is_hit = |it: &&Node| !self.are_spared() && named.contains(&it.name);
        for node in view.nodes.iter().filter(is_hit) {
            let client_port = (view.client_port)(node);
            if view.control_addresses.is_empty() && !view.own_links {
                return Err(Skip(
                    "the address that clients come from is not known".into(),
                ));
            } else if client_port == 0 && !view.own_links {
                notes.push(format!("{node} serves no clients"));
                continue;
            }
            let link = view.capabilities.client_links.get(&node.name);
            let link = link.copied().unwrap_or_default();
            let ports = link.ports(node, client_port, ports.named(), alone, notes)?;
            targets.push(Target { node, link, ports });
        }
        match alone && targets.is_empty() {
            true => Err(Skip(format!("{} serves no clients", named.join(" ")))),
            false => Ok(targets),
        }
    }
}

/// Returns the time of a handshake between this machine and a port of a node, if it is answered.
fn handshake(node: &Node, port: u16) -> Option<Duration> {
    let to = (node.address.as_str(), port).to_socket_addrs().ok()?.next();
    let requests = Requests {
        count: 3,
        gap: Duration::from_millis(2),
        size: 0,
        wait: Duration::from_millis(900),
    };
    meter::round_trip(to.filter(|_| port != 0)?, requests)
}

impl ClientLink {
    /// Returns the ports at which a fault hits the link: the one that serves clients, and the `named` ones. If the fault hits the clients
    /// `alone`, the named ones take its place.
    fn ports(
        &self,
        node: &Node,
        client_port: u16,
        named: &[u16],
        alone: bool,
        notes: &mut Vec<String>,
    ) -> Result<Vec<u16>, Skip> {
        let usual = (!alone || named.is_empty()).then_some(&client_port);
        let (mut hit, mut spared) = (Vec::new(), Vec::new());
        for &port in usual.into_iter().chain(named) {
            match self.inside_port {
                Some(inside) if port == inside || port == client_port => hit.push(client_port),
                Some(inside) => spared.push(format!(
                    "the clients call {node} only at port {inside}, and not at {port}"
                )),
                None if self.login_port == Some(port) => spared.push(format!(
                    "schism logs in to {node} at port {port}, and never hits its own connections"
                )),
                None if hit.contains(&port) => {}
                None => hit.push(port),
            }
        }
        hit.dedup();
        if hit.is_empty() {
            return Err(Skip(spared.join("; ")));
        }
        notes.append(&mut spared);
        Ok(hit)
    }
}

impl Target<'_> {
    /// Returns the ports that are hit, as the node has them.
    pub(super) fn own_ports(&self) -> Vec<u16> {
        (self.link.inside_port).map_or_else(|| self.ports.clone(), |inside| vec![inside])
    }

    /// Returns a port at which the node answers the clients' machine, and which is not hit.
    pub(super) fn spared_port(&self) -> Option<u16> {
        (self.link.answers_at_other_port && !self.ports.contains(&DISCARD)).then_some(DISCARD)
    }
}

/// Lets the clients' probes of a cut try a port that is hit, and adds one that tries a port that is not.
pub(super) fn aim(probes: &mut Vec<Probe>, targets: &[Target<'_>]) {
    let mut spared = None;
    for (probe, target) in (probes.iter_mut().filter(|it| it.role == Role::Client)).zip(targets) {
        let at = |port| Ask::Connect {
            address: target.node.address.clone(),
            port,
        };
        if !target.link.is_forwarded {
            probe.ask = at(target.ports[0]);
        }
        spared = spared.or(target.spared_port().map(|port| Probe {
            role: Role::Inside,
            ask: at(port),
            during: Expect::Succeeds,
            ..probe.clone()
        }));
    }
    probes.extend(spared);
}

/// Returns the names of the targets, their ports, and both in words: `{n1 n2} at port 2379`.
pub(super) fn describe(targets: &[Target<'_>]) -> (Vec<String>, Vec<u16>, String) {
    let names = Vec::from_iter(targets.iter().map(|it| it.node.name.clone()));
    let mut ports = Vec::from_iter(targets.iter().flat_map(Target::own_ports));
    ports.sort_unstable();
    ports.dedup();
    let words = format!("{{{}}} at {}", names.join(" "), Listed(&ports));
    (names, ports, words)
}

impl FaultSpec {
    /// Returns the option `clients`, if the fault has it.
    pub fn clients(&self) -> Option<Clients> {
        match self {
            Self::Partition(it) => Some(it.clients),
            Self::Packets(it) => Some(it.clients),
            _ => None,
        }
    }

    /// Sets the option `clients`, if the fault has it.
    pub fn set_clients(&mut self, clients: Clients) {
        match self {
            Self::Partition(it) => it.clients = clients,
            Self::Packets(it) => it.clients = clients,
            _ => {}
        }
    }

    /// Returns whether the fault hits the clients' link and no other, in a cluster of this size.
    pub(crate) fn hits_only_clients(&self, size: usize) -> bool {
        self.clients().is_some_and(|it| it.are_alone(size))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the ports that are hit on a link whose clients call port 2379, and the number of notes on the others.
    fn hit(link: ClientLink, named: &[u16], alone: bool) -> Option<(Vec<u16>, usize)> {
        let mut notes = Vec::new();
        let ports = link.ports(&Node::new("n1", "db1"), 2379, named, alone, &mut notes);
        Some((ports.ok()?, notes.len()))
    }

    #[test]
    fn the_port_of_the_login_is_never_hit() {
        let host = ClientLink {
            login_port: Some(2222),
            ..ClientLink::default()
        };
        assert_eq!(hit(host, &[], true), Some((vec![2379], 0)));
        assert_eq!(hit(host, &[80], false), Some((vec![2379, 80], 0)));
        assert_eq!(hit(host, &[80, 2222], true), Some((vec![80], 1)));
        assert_eq!(hit(host, &[2222], false), Some((vec![2379], 1)));
        assert_eq!(hit(host, &[2222], true), None);
    }

    #[test]
    fn a_container_is_hit_at_its_published_port_by_either_number() {
        let container = ClientLink {
            inside_port: Some(80),
            ..ClientLink::default()
        };
        assert_eq!(hit(container, &[80, 2379], true), Some((vec![2379], 0)));
        assert_eq!(hit(container, &[81], false), Some((vec![2379], 1)));
        assert_eq!(hit(container, &[81], true), None);
    }
}
