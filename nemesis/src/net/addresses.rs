//! Resolves host names to IP addresses. Packet filters need addresses, but users write names. A name may resolve differently on
//! different machines: a Debian host, for example, resolves its own name to 127.0.1.1. So names are looked up on this machine and
//! on every node. All addresses that are found are used, except loopback addresses.
//!
//! Servers may talk by other addresses than those that the user logs in to, such as those of a second network card. So each node is
//! also asked for all its addresses. Left out are those that could be somebody else's too: addresses that are valid only on one link,
//! and addresses that several nodes have, such as that of Docker's bridge.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::{IpAddr, ToSocketAddrs},
    time::Duration,
};

use control::{Cluster, Command, Node};

use super::host::{HostNetwork, is_usable};
use crate::faults::hosts;

/// The addresses of each name.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Addresses {
    named: BTreeMap<String, Vec<IpAddr>>,
    /// The other addresses of each node, by the name of the node.
    further: BTreeMap<String, Vec<IpAddr>>,
    /// The address from which each node sees schism's login come, by the name of the node.
    logins: BTreeMap<String, IpAddr>,
}

impl Addresses {
    /// Returns a table of known addresses.
    pub fn known(addresses: BTreeMap<String, Vec<IpAddr>>) -> Self {
        Self {
            named: addresses,
            ..Self::default()
        }
    }

    /// Looks up the names of the nodes and the clients. Names that cannot be resolved anywhere get no addresses.
    pub fn resolve(cluster: &Cluster) -> Self {
        let mut found: BTreeMap<String, BTreeSet<IpAddr>> = BTreeMap::new();
        let mut names = Vec::new();
        let nodes = cluster.nodes().iter().map(|n| &n.address);
        for name in nodes.chain(&cluster.control_addresses) {
            match name.parse::<IpAddr>() {
                Ok(ip) => {
                    found.entry(name.clone()).or_default().insert(ip);
                }
                Err(_) => {
                    let here = (name.as_str(), 0).to_socket_addrs();
                    found
                        .entry(name.clone())
                        .or_default()
                        .extend(here.into_iter().flatten().map(|a| a.ip()).filter(is_usable));
                    names.push(name.clone());
                }
            }
        }
        if !names.is_empty() {
            let ask = Command::script(
                r#"for name; do
                       getent ahosts "$name" | while read -r ip _; do printf '%s\t%s\n' "$name" "$ip"; done
                   done"#,
                names,
            )
            .idempotent()
            .deadline(Duration::from_secs(10));
            for said in cluster.on_each(cluster.nodes(), |_, remote| remote.exec(&ask)) {
                // If one node does not know a name, another one may.
                for (name, ip) in said.iter().flat_map(|o| parse(&o.stdout)) {
                    if let Some(ips) = found.get_mut(&name) {
                        ips.insert(ip);
                    }
                }
            }
        }
        let taken = BTreeSet::from_iter(found.values().flatten().copied());
        let listed = |(name, ips)| (name, Vec::from_iter(ips));
        // The engine knows the addresses of a container. If a node does not answer, the check of the servers' traffic shows what is missing.
        let own = cluster.on_each(cluster.nodes(), |_, remote| match remote.container() {
            Some(_) => Ok(HostNetwork::default()),
            None => HostNetwork::of(remote),
        });
        let own = Vec::from_iter(own.into_iter().map(Result::unwrap_or_default));
        let login = |(node, own): (&Node, &HostNetwork)| Some((node.name.clone(), own.login_from?));
        Self {
            named: found.into_iter().map(listed).collect(),
            further: further(cluster, &own, &taken),
            logins: cluster.nodes().iter().zip(&own).filter_map(login).collect(),
        }
    }

    /// Returns the addresses of a name.
    pub(crate) fn of(&self, name: &str) -> &[IpAddr] {
        self.named.get(name).map_or(&[], Vec::as_slice)
    }

    /// Returns the addresses of clients with these names. Those that were seen only after the servers' start are no names, but addresses.
    pub(crate) fn of_clients(&self, names: &[String]) -> Vec<IpAddr> {
        let of = |name: &String| {
            name.parse()
                .map_or_else(|_| self.of(name).to_vec(), |ip| vec![ip])
        };
        names.iter().flat_map(of).collect()
    }

    /// Returns whether schism's login to a node comes from the host of another.
    pub(super) fn is_behind(&self, node: &Node, other: &Node) -> bool {
        let is_theirs =
            |ip| self.of(&other.address).contains(ip) || self.further(other).contains(ip);
        node.address != other.address && self.logins.get(&node.name).is_some_and(is_theirs)
    }

    /// Returns the addresses that a node has besides those of its name.
    pub(super) fn further(&self, node: &Node) -> &[IpAddr] {
        self.further.get(&node.name).map_or(&[], Vec::as_slice)
    }
}

/// Finds the addresses that belong to only one host each, and are not `taken`. Adds those that the user has named.
fn further(
    cluster: &Cluster,
    own: &[HostNetwork],
    taken: &BTreeSet<IpAddr>,
) -> BTreeMap<String, Vec<IpAddr>> {
    let host = |node: &Node| {
        hosts::first_on_host(cluster, node)
            .unwrap_or(node)
            .name
            .clone()
    };
    let is_unique = |ip: &&IpAddr| {
        let having = cluster
            .nodes()
            .iter()
            .zip(own)
            .filter(|it| it.1.addresses.contains(*ip));
        BTreeSet::from_iter(having.map(|it| host(it.0))).len() == 1
    };
    let of_node = |(node, own): (&Node, &HostNetwork)| {
        let all = own.addresses.iter().filter(is_unique);
        let mates = cluster.nodes().iter().filter(|it| host(it) == host(node));
        let all = BTreeSet::from_iter(
            all.chain(mates.flat_map(|it| cluster.further_addresses(it)))
                .copied(),
        );
        (node.name.clone(), Vec::from_iter(&all - taken))
    };
    cluster.nodes().iter().zip(own).map(of_node).collect()
}

fn parse(stdout: &[u8]) -> Vec<(String, IpAddr)> {
    String::from_utf8_lossy(stdout)
        .lines()
        .filter_map(|line| line.split_once('\t'))
        .filter_map(|(name, ip)| Some((name.to_owned(), ip.parse().ok()?)))
        .filter(|(_, ip)| is_usable(ip))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn loopback_and_nonsense_from_a_node_are_left_out() {
        let said = b"db1\t127.0.1.1\ndb1\t10.0.0.1\ndb1\t10.0.0.1; rm\nnoise\n";
        assert_eq!(
            parse(said),
            [("db1".to_owned(), "10.0.0.1".parse().unwrap())]
        );
    }
}
