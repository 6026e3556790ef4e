//! Looks at the servers' connections, to verify faults of the network on them. [`Traffic`] has the rules.

use std::net::IpAddr;

use control::{Node, Sockets};
use parking_lot::Mutex;

use super::{Injector, verify::ProbeResults};
use crate::{
    faults::Listed,
    net::traffic::{Endpoints, NodeSockets, Traffic},
    plan::Plan,
};

/// What is known about the servers' connections.
pub(super) type Wires = Mutex<Traffic>;

impl Injector {
    /// Takes note of the servers' connections, if the run has faults of the network. Call this before the first order.
    pub fn learn_connections(&self) {
        self.traffic_on(&[], &[]);
    }

    /// Checks that the servers' traffic does not go around the links and ports that a plan cuts or shapes. Returns `None` if there
    /// is nothing to say, or if the links have no addresses.
    pub(super) fn meets_traffic(&self, plan: &Plan) -> Option<ProbeResults> {
        let links = plan.links_of_nodes();
        let is_used = || {
            let (known, has_clients) = (self.wires.lock(), !plan.clients().is_empty());
            let is_used = |&port: &u16| {
                !links.is_empty() && known.is_peers_port(port)
                    || has_clients && known.is_clients_port(port)
            };
            plan.ports.is_empty() || plan.ports.iter().any(is_used)
        };
        if links.is_empty() && is_used() {
            return None;
        }
        let met = match self.traffic_on(&links, &plan.ports)? {
            Ok(_) if !is_used() => Err(match links.is_empty() {
                true => format!("no server serves clients at {}", Listed(&plan.ports)),
                false => format!(
                    "the servers do not call each other at {} (see the options `ports` and `clients`)",
                    Listed(&plan.ports)
                ),
            }),
            Ok(_) if links.is_empty() => return None,
            met => met,
        };
        Some(ProbeResults {
            ok: met.is_ok(),
            measured: Vec::new(),
            detail: match met {
                Ok(0) if !plan.ports.is_empty() => {
                    "no TCP connection of the servers is open at these ports".to_owned()
                }
                Ok(0) => "no connection of the servers is open on these links".to_owned(),
                Ok(1) => "it hits 1 connection of the servers".to_owned(),
                Ok(hit) => format!("it hits {hit} connections of the servers"),
                Err(why) => why,
            },
        })
    }

    fn traffic_on(
        &self,
        links: &[(String, String)],
        ports: &[u16],
    ) -> Option<Result<usize, String>> {
        let nodes = self.cluster.nodes();
        if nodes.iter().all(|node| self.addresses(node).is_empty()) {
            return None;
        }
        let was_busy = self.registry.lock().busy();
        let read = (self.cluster).on_each(nodes, |_, remote| Sockets::of(remote, &*self.system));
        let is_busy = self.registry.lock().busy();
        let mut node_sockets = Vec::new();
        for (node, sockets) in nodes.iter().zip(read) {
            // A container that another fault has killed has no network, and a host without power does not answer.
            let is_down = was_busy.contains_key(&node.name) || is_busy.contains_key(&node.name);
            let sockets = match sockets {
                Err(why) if !is_down => {
                    return Some(Err(format!("the servers' connections are unknown: {why}")));
                }
                sockets => sockets.unwrap_or_default(),
            };
            let (remote, port) = (
                self.cluster.remote(&node.name),
                self.system.client_port(node),
            );
            node_sockets.push(NodeSockets {
                name: node.name.clone(),
                addresses: self.addresses(node),
                client_port: remote.container().map_or(port, |it| it.inside(port)),
                sockets,
            });
        }
        let clients = self.cluster.control_addresses.iter();
        let scene = Endpoints {
            node_sockets: &node_sockets,
            clients: &Vec::from_iter(clients.filter_map(|it| it.parse().ok())),
        };
        let mut known = self.wires.lock();
        Some(known.meets(&scene, links, ports).map_err(|way| {
            let way = String::from_iter(way.chars().filter(|c| !c.is_control()));
            format!("the servers' traffic went around it: {way} (see cluster.addresses)")
        }))
    }

    /// Returns the addresses by which faults know a node.
    fn addresses(&self, node: &Node) -> Vec<IpAddr> {
        match (self.net(), &self.capabilities.shaper) {
            (Some(net), _) => net.addresses(node),
            (None, Some(shaper)) => shaper.addresses_of(node),
            (None, None) => Vec::new(),
        }
    }
}
