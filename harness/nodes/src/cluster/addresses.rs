//! Finds the addresses of hosts that SSH reaches by a detour: forwarded ports, or names and networks that only a jump host knows.
//!
//! A node's address is the one at which the other nodes and the clients call it. Usually SSH uses it too. Where that cannot be, the hosts
//! are asked for their addresses. Those that several hosts have are left out, such as the 10.0.2.15 of Vagrant's guests.

use std::{
    collections::BTreeMap,
    net::{IpAddr, ToSocketAddrs},
};

use config::Config;
use control::Cluster;
use exit::Failure;
use nemesis::{DISCARD, HostNetwork};

use super::{clients, needs};

/// A host, with what is known about its addresses.
struct Host<'a> {
    node: &'a str,
    /// What its name for SSH means on this machine.
    resolved: Vec<IpAddr>,
    /// Whether its clients would get an answer there.
    answers: bool,
    network: HostNetwork,
    /// Its entry in `cluster.addresses`.
    named: &'a [IpAddr],
}

/// How well a host's name for SSH serves as its address.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Fit {
    Good,
    /// The clients get no answer there. Another address takes its place only if they get one at that.
    Unanswered,
    Useless,
}

/// Returns the address of each node that needs another than the one of its login. `port` is that of the clients.
pub fn find(
    cluster: &Cluster,
    config: &Config,
    port: u16,
) -> Result<BTreeMap<String, IpAddr>, Failure> {
    let (nodes, is_forwarded) = (cluster.nodes(), !config.target.at.is_empty());
    let answers =
        |host: &str| is_forwarded || port == 0 || clients::answers(host, port, cluster.slack());
    let here = HostNetwork::of(&needs::here())?;
    let said = cluster.on_each(nodes, |node, remote| {
        let resolved = (node.address.as_str(), 0).to_socket_addrs();
        let resolved = Vec::from_iter(resolved.into_iter().flatten().map(|it| it.ip()));
        let network = HostNetwork::of(remote)?;
        let answers = match resolved.iter().any(IpAddr::is_loopback) {
            // Unless the host is this machine, only a forwarded port leads there.
            true => network.is_same(&here) || clients::accepts(&node.address, port),
            false => answers(&node.address),
        };
        Ok((resolved, answers, network))
    });
    let mut hosts = Vec::new();
    for (node, said) in nodes.iter().zip(said) {
        let (resolved, answers, network) = said?;
        let named = config.cluster.addresses.get(&node.name);
        hosts.push(Host {
            node: &node.name,
            resolved,
            answers,
            network,
            named: named.map_or(&[], Vec::as_slice),
        });
    }
    let from_node = |from: &Host<'_>, to: &[IpAddr]| {
        let remote = &**cluster.remote(from.node);
        nemesis::reached(remote, to, &[DISCARD, port, 22]).unwrap_or_default()
    };
    let from_here = |ip: IpAddr| answers(&ip.to_string());
    let chosen = cluster.on_each(nodes, |node, _| {
        let host = hosts.iter().find(|it| it.node == node.name);
        Ok(host.map_or(Ok(None), |it| choose(it, &hosts, &from_node, &from_here)))
    });
    let mut found = BTreeMap::new();
    for (node, chosen) in nodes.iter().zip(chosen) {
        match chosen? {
            Ok(ip) => found.extend(ip.map(|ip| (node.name.clone(), ip))),
            // Servers that already run need no address, and the faults that do are refused later.
            Err(_) if !config.nodes.sets_up_servers => {}
            Err(why) => {
                return Err(Failure::usage(format!(
                    "the other nodes cannot call {node} at {}, where SSH reaches it, and {why}; \
                     name the address at which they can: cluster.addresses: {{ {node}: [ADDRESS] }}",
                    node.address
                )));
            }
        }
    }
    Ok(found)
}

impl Host<'_> {
    fn fit(&self, others: &[&Self]) -> Fit {
        let is_loopback = self.resolved.iter().any(IpAddr::is_loopback);
        let is_shared =
            |it: &&Self| is_loopback || it.resolved.iter().any(|ip| self.resolved.contains(ip));
        if self.resolved.is_empty() || others.iter().any(is_shared) {
            Fit::Useless
        } else if self.answers {
            Fit::Good
        } else {
            Fit::Unanswered
        }
    }
}

/// Chooses the address of a host, unless it keeps that of its login. `from_node` returns the addresses that answer a host, and `from_here`
/// whether one answers the clients. An error says why no address will do.
fn choose(
    host: &Host<'_>,
    hosts: &[Host<'_>],
    from_node: &dyn Fn(&Host<'_>, &[IpAddr]) -> Vec<IpAddr>,
    from_here: &dyn Fn(IpAddr) -> bool,
) -> Result<Option<IpAddr>, String> {
    let (mates, others) = hosts
        .iter()
        .partition::<Vec<_>, _>(|it| it.network.is_same(&host.network));
    let fit = host.fit(&others);
    if fit == Fit::Good {
        return Ok(None);
    }
    let is_unique = |ip: &IpAddr| !others.iter().any(|it| it.network.addresses.contains(ip));
    let mut own = Vec::from_iter(host.network.addresses.iter().copied().filter(is_unique));
    // The nodes of one host must get one address.
    let named = Vec::from_iter(mates.iter().flat_map(|it| it.named).copied());
    let login_at = mates.first().and_then(|it| it.network.login_at);
    if let Some(ip) = named.iter().find(|it| own.contains(it)) {
        return Ok(Some(*ip));
    }
    let all = own.clone();
    if own.len() > 1
        && let Some(other) = others.first()
    {
        let reached = from_node(other, &own);
        own.retain(|it| reached.contains(it));
    }
    own.sort_by_key(|it| (it.is_ipv6(), Some(*it) != login_at));
    let best = own.iter().copied().find(|it| from_here(*it));
    if fit == Fit::Unanswered {
        return Ok(best);
    }
    // A named address that is not the host's own may be that of a NAT.
    let foreign = named.first().filter(|it| is_unique(it)).copied();
    match best.or(own.first().copied()).or(foreign) {
        Some(ip) => Ok(Some(ip)),
        None if all.is_empty() => Err("it has no address that the other hosts lack".to_owned()),
        None => Err(format!(
            "they get no answer at its own addresses ({})",
            Vec::from_iter(all.iter().map(ToString::to_string)).join(", ")
        )),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ips(text: &str) -> Vec<IpAddr> {
        Vec::from_iter(text.split_whitespace().map(|it| it.parse().unwrap()))
    }

    /// Each host has the addresses of its login, and its own. Only the networks 10.1 and 10.2 join the hosts, and the clients are in 10.2.
    fn chosen(hosts: &[(&str, &str)], named: &str) -> Vec<String> {
        let named = ips(named);
        let is_in = |ip: &IpAddr, start| ip.to_string().starts_with(start);
        let host = |(at, (login, own)): (usize, &(&str, &str))| Host {
            node: "",
            resolved: ips(login),
            answers: login.starts_with("10.2.") || own.is_empty(),
            network: HostNetwork::parse(&String::from_iter(
                ips(own).iter().map(|it| format!("|-- {it}\n")),
            )),
            named: if at == 0 { &named } else { &[] },
        };
        let hosts = Vec::from_iter(hosts.iter().enumerate().map(host));
        let from_node = |_: &Host<'_>, to: &[IpAddr]| {
            Vec::from_iter(
                to.iter()
                    .copied()
                    .filter(|it| is_in(it, "10.1.") || is_in(it, "10.2.")),
            )
        };
        let word = |it| match choose(it, &hosts, &from_node, &|ip| is_in(&ip, "10.2.")) {
            Ok(ip) => ip.map_or("kept".to_owned(), |it| it.to_string()),
            Err(_) => "none".to_owned(),
        };
        hosts.iter().map(word).collect()
    }

    #[test]
    fn a_login_that_leads_elsewhere_gives_way_to_an_address_of_the_host() {
        for login in ["127.0.0.1", "192.0.2.1", ""] {
            let hosts = [(login, "10.0.2.15 10.1.0.1"), (login, "10.0.2.15 10.1.0.2")];
            assert_eq!(chosen(&hosts, ""), ["10.1.0.1", "10.1.0.2"], "{login}");
        }
        let managed = [("10.9.0.1", "10.9.0.1 10.2.0.1"), ("10.9.0.2", "10.9.0.2")];
        assert_eq!(chosen(&managed, ""), ["10.2.0.1", "kept"]);
    }

    #[test]
    fn ordinary_hosts_and_the_nodes_of_one_host_keep_their_address() {
        let one = ("10.2.0.1", "10.1.0.1 10.2.0.1");
        assert_eq!(
            chosen(&[one, one, ("10.2.0.2", "10.1.0.2")], "10.1.0.1"),
            ["kept"; 3]
        );
        assert_eq!(chosen(&[("127.0.0.1", ""); 2], ""), ["kept"; 2]);
    }

    #[test]
    fn of_several_addresses_the_named_one_wins_and_then_one_that_all_reach() {
        let (one, two) = (
            ("127.0.0.1", "10.0.5.1 10.1.0.1 10.2.0.1"),
            ("127.0.0.1", "10.0.6.1 10.1.0.2"),
        );
        assert_eq!(chosen(&[one, two], ""), ["10.2.0.1", "10.1.0.2"]);
        assert_eq!(
            chosen(&[one, two, one], "10.1.0.1"),
            ["10.1.0.1", "10.1.0.2", "10.1.0.1"]
        );
    }

    #[test]
    fn a_host_that_no_other_can_call_needs_a_named_address() {
        let hosts = [
            ("127.0.0.1", "10.0.2.15"),
            ("127.0.0.1", "10.0.2.15 10.8.0.2 10.9.0.2"),
        ];
        assert_eq!(chosen(&hosts, ""), ["none", "none"]);
        assert_eq!(chosen(&hosts, "192.0.2.7"), ["192.0.2.7", "none"]);
    }
}
