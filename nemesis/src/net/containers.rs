//! Finds out which nodes of a cluster are containers, because a partition must treat containers differently from other nodes.
//! Each container has a network of its own, and a container's addresses may change each time the container starts.

use std::{collections::BTreeMap, fmt, net::IpAddr, sync::Arc};

use control::{Cluster, Container, Node, Remote};

use super::Addresses;

/// The nodes of a cluster that are containers, by name.
#[derive(Clone, Default)]
pub(super) struct Containers(BTreeMap<String, Arc<dyn Remote>>);

impl Containers {
    /// Finds the containers among the nodes of a cluster.
    pub(super) fn of(cluster: &Cluster) -> Self {
        let nodes = cluster.nodes().iter();
        let remotes = nodes.map(|node| (node.name.clone(), Arc::clone(cluster.remote(&node.name))));
        Self(
            remotes
                .filter(|(_, remote)| remote.container().is_some())
                .collect(),
        )
    }

    /// Returns the container of a node, or `None` if the node is not a container.
    pub(super) fn get(&self, node: &Node) -> Option<&Container> {
        self.0.get(&node.name)?.container()
    }

    /// Returns the addresses at which probes call a node. A container may get new addresses each time it starts.
    pub(super) fn named(&self, node: &Node, addresses: &Addresses) -> Vec<IpAddr> {
        match self.get(node) {
            Some(container) => container.addresses(),
            None => addresses.of(&node.address).to_vec(),
        }
    }

    /// Returns all addresses by which faults know a node.
    pub(super) fn all(&self, node: &Node, addresses: &Addresses) -> Vec<IpAddr> {
        [&self.named(node, addresses), addresses.further(node)].concat()
    }

    /// Returns the port at which other nodes reach the server of a node. `port` is the port at which clients reach the same
    /// server. The two differ if the node is a container that publishes its port under another number.
    pub(super) fn inside(&self, node: &Node, port: u16) -> u16 {
        self.get(node)
            .map_or(port, |container| container.inside(port))
    }

    /// Returns whether no node is a container.
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl fmt::Debug for Containers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.0.keys()).finish()
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use control::{Engine, Net as _, Peer};

    use super::*;
    use crate::net::{Filter, PacketFilter};

    #[test]
    fn a_container_is_cut_off_from_clients_at_the_port_that_it_has_inside() {
        let node = Node::new("n1", "172.18.0.1");
        let container = Container::new(node.clone(), Engine::new(["false"]), "0123", 12379, 2379);
        let cluster = Cluster::new(vec![Arc::new(container)], Vec::new());
        let gateway = "172.18.0.1".to_owned();
        let addresses = BTreeMap::from([(gateway.clone(), vec![gateway.parse().unwrap()])]);
        let filters = BTreeMap::from([("n1".to_owned(), Filter::Nftables)]);
        let filter = PacketFilter::new(filters, Addresses::known(addresses), 22).of(&cluster);
        let clients = Peer::Clients {
            addresses: vec![gateway],
            port: 12379,
        };
        let cut = filter.cut("f3", &node, &[clients]);
        // The cut is recorded on the host, so that schism can apply it again when the container restarts.
        assert_eq!(cut.argv[4..], ["0123", "false", "f3"]);
        let rules = cut.stdin.unwrap();
        assert!(
            rules.contains("ip saddr 172.18.0.1 tcp dport 2379 counter drop"),
            "{rules}"
        );
        assert!(filter.ends_with_processes());
    }
}
