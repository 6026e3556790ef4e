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

use crate::faults::hosts;

/// Prints the addresses of a node. Not every node has `ip`.
const OWN: &str = "grep -B 1 '/32 host LOCAL' /proc/net/fib_trie; cat /proc/net/if_inet6";

/// The addresses of each name.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Addresses {
    named: BTreeMap<String, Vec<IpAddr>>,
    /// The other addresses of each node, by the name of the node.
    further: BTreeMap<String, Vec<IpAddr>>,
}

impl Addresses {
    /// Returns a table of known addresses.
    pub fn known(addresses: BTreeMap<String, Vec<IpAddr>>) -> Self {
        Self {
            named: addresses,
            further: BTreeMap::new(),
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
                        .extend(here.into_iter().flatten().map(|a| a.ip()).filter(usable));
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
        Self {
            named: found.into_iter().map(listed).collect(),
            further: further(cluster, &taken),
        }
    }

    /// Returns the addresses of a name.
    pub(crate) fn of(&self, name: &str) -> &[IpAddr] {
        self.named.get(name).map_or(&[], Vec::as_slice)
    }

    /// Returns the addresses that a node has besides those of its name.
    pub(super) fn further(&self, node: &Node) -> &[IpAddr] {
        self.further.get(&node.name).map_or(&[], Vec::as_slice)
    }
}

/// Finds the addresses that belong to only one host each, and are not `taken`. Adds those that the user has named.
fn further(cluster: &Cluster, taken: &BTreeSet<IpAddr>) -> BTreeMap<String, Vec<IpAddr>> {
    let ask = Command::script::<&str>(OWN, []).idempotent();
    // The engine knows the addresses of a container. If a node does not answer, the check of the servers' traffic shows what is missing.
    let own = cluster.on_each(cluster.nodes(), |_, remote| match remote.container() {
        Some(_) => Ok(BTreeSet::new()),
        None => Ok(own(&remote.exec(&ask)?.text())),
    });
    let own = Vec::from_iter(own.into_iter().map(Result::unwrap_or_default));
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
            .zip(&own)
            .filter(|it| it.1.contains(*ip));
        BTreeSet::from_iter(having.map(|it| host(it.0))).len() == 1
    };
    let of_node = |(node, own): (&Node, &BTreeSet<IpAddr>)| {
        let all = own.iter().filter(is_unique);
        let mates = cluster.nodes().iter().filter(|it| host(it) == host(node));
        let all = BTreeSet::from_iter(
            all.chain(mates.flat_map(|it| cluster.further_addresses(it)))
                .copied(),
        );
        (node.name.clone(), Vec::from_iter(&all - taken))
    };
    cluster.nodes().iter().zip(&own).map(of_node).collect()
}

/// Reads what [`OWN`] prints.
fn own(text: &str) -> BTreeSet<IpAddr> {
    let address = |line: &str| match line.trim().strip_prefix("|-- ") {
        Some(four) => four.parse().ok(),
        None => {
            let six = line.split(' ').next().filter(|hex| hex.len() == 32)?;
            Some(u128::from_str_radix(six, 16).ok()?.to_be_bytes().into())
        }
    };
    let is_local = |ip: &IpAddr| match ip {
        IpAddr::V4(ip) => ip.is_link_local(),
        IpAddr::V6(ip) => ip.is_unicast_link_local(),
    };
    let all = text.lines().filter_map(address);
    all.filter(|ip| usable(ip) && !is_local(ip)).collect()
}

fn parse(stdout: &[u8]) -> Vec<(String, IpAddr)> {
    String::from_utf8_lossy(stdout)
        .lines()
        .filter_map(|line| line.split_once('\t'))
        .filter_map(|(name, ip)| Some((name.to_owned(), ip.parse().ok()?)))
        .filter(|(_, ip)| usable(ip))
        .collect()
}

fn usable(ip: &IpAddr) -> bool {
    !ip.is_loopback() && !ip.is_unspecified()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_has_the_addresses_of_all_its_cards_except_local_ones() {
        let said = "     |-- 10.77.1.11\n        /32 host LOCAL\n--\n     |-- 127.0.0.1\n        /32 host LOCAL\n\
                    fd770001000000000000000000000011 03 40 00 80     eth1\n\
                    fe80000000000000505400fffe770101 03 40 20 80     eth1\n\
                    00000000000000000000000000000001 01 80 10 80       lo\n";
        let meant = ["10.77.1.11", "fd77:1::11"].map(|it| it.parse().unwrap());
        assert_eq!(own(said), meant.into());
    }

    #[test]
    fn loopback_and_nonsense_from_a_node_are_left_out() {
        let said = b"db1\t127.0.1.1\ndb1\t10.0.0.1\ndb1\t10.0.0.1; rm\nnoise\n";
        assert_eq!(
            parse(said),
            [("db1".to_owned(), "10.0.0.1".parse().unwrap())]
        );
    }
}
