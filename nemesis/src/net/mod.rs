//! Cuts network links between nodes, with the nodes' own packet filters: nftables if a node has it, and otherwise iptables.
//!
//! Each fault has its own table (or chain), such as `schism_f3`, which is created and removed in one step. So overlapping faults
//! heal independently and in any order, and the host's own rules are never changed or flushed. Only two kinds of packets are
//! dropped: those from other nodes, and those from schism's clients to the port of the system under test. The SSH connections of
//! schism are never affected. The rules apply both to packets for the node itself and to packets that the node forwards, for
//! example to the published port of a container.

mod addresses;
mod containers;
mod detect;
mod fence;
mod flap;
mod host;
mod iptables;
mod nft;
mod open_ports;
pub(crate) mod reach;
mod shape;
pub(crate) mod traffic;

use std::{collections::BTreeMap, net::IpAddr, time::Duration};

pub use addresses::Addresses;
use containers::Containers;
use control::{Cluster, Command, Container, Manner, Net, Node, Peer, Protocol};
pub use detect::{Filter, NoFilter, detect};
pub use fence::Fence;
pub(crate) use flap::{Flapping, flapping};
pub use host::HostNetwork;
pub use shape::{BadRate, Method, Shaper};
pub(crate) use shape::{Distribution, Effect, Flow, Layer, Rate, detect_shaper};

/// The packet filters of all nodes.
#[derive(Debug, Clone)]
pub struct PacketFilter {
    filters: BTreeMap<String, Filter>,
    addresses: Addresses,
    probe_port: u16,
    /// The ports that take the place of `probe_port`, by the name of the called node.
    open_ports: BTreeMap<String, Vec<u16>>,
    means: String,
    containers: Containers,
    /// How long a probe waits for an answer.
    wait: Duration,
}

/// The prefix of the names of schism's tables and chains, such as `schism_f3` for the fault `f3`.
const PREFIX: &str = "schism_";

/// Defines the shell function `tracks`, which succeeds if the kernel's connection tracking (conntrack) is active. Conntrack is
/// always active if a container has published ports. Where conntrack is inactive, the rules that need it are left out, because
/// adding them would switch it on.
const TRACKS: &str = r#"
tracks() { [ "$(cat /proc/sys/net/netfilter/nf_conntrack_count 2>/dev/null || echo 0)" -gt 0 ]; }
"#;

/// A rule for incoming packets, with addresses instead of names.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Drop {
    from: IpAddr,
    /// The packets to which the rule applies.
    only: Only,
    verdict: Verdict,
}

/// A selection of a sender's packets.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Only {
    Any,
    All(Protocol),
    To(Protocol, u16),
    /// Packets that arrive at a published port and are forwarded, for example to a container. By the time the rule sees them,
    /// their destination has already been rewritten to the container's address.
    Published(Protocol, u16),
    From(Protocol, u16),
    /// TCP resets. If a cut refuses packets instead of dropping them, the node across the cut answers TCP packets with a reset.
    Resets,
    /// ICMP "destination unreachable" messages. They take the place of resets for protocols other than TCP.
    Unreachable,
    /// ICMP messages of this type, which IPv6 needs to find neighbours. Without them, no packet of any protocol arrives.
    Neighbours(u8),
}

/// The message types of router and neighbour discovery, and of redirects (RFC 4861).
const NEIGHBOURS: std::ops::RangeInclusive<u8> = 133..=137;

/// The treatment of the packets to which a rule applies.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Verdict {
    Pass,
    Drop,
    /// Refused with a TCP reset.
    Reset,
    /// Refused by ICMP.
    Reject,
}

impl Only {
    /// Returns the packets that a cut affects.
    fn of(
        Manner {
            ports, protocol, ..
        }: &Manner,
    ) -> Vec<Self> {
        let all = [Protocol::Tcp, Protocol::Udp];
        let with_ports = all
            .into_iter()
            .filter(|p| protocol.is_none_or(|only| only == *p));
        let one = |port: &u16| {
            with_ports
                .clone()
                .flat_map(|protocol| {
                    let to = [Self::To(protocol, *port), Self::Published(protocol, *port)];
                    to.into_iter().chain([Self::From(protocol, *port)])
                })
                .collect::<Vec<_>>()
        };
        match (ports.as_slice(), protocol) {
            ([], None | Some(Protocol::Icmp)) => NEIGHBOURS
                .map(Self::Neighbours)
                .chain([protocol.map_or(Self::Any, Self::All)])
                .collect(),
            ([], Some(protocol)) => vec![Self::All(*protocol)],
            (ports, _) => ports.iter().flat_map(one).collect(),
        }
    }

    /// Returns the rules for these packets from one address. Specific rules come before general ones.
    fn rules(self, from: IpAddr, reject: bool) -> Vec<Drop> {
        let rule = |only, verdict| Drop {
            from,
            only,
            verdict,
        };
        match (reject, self) {
            (_, Self::Neighbours(_)) if from.is_ipv4() => Vec::new(),
            (_, Self::Resets | Self::Unreachable | Self::Neighbours(_)) => {
                vec![rule(self, Verdict::Pass)]
            }
            (false, _) => vec![rule(self, Verdict::Drop)],
            (true, Self::Any) => vec![
                rule(Self::All(Protocol::Tcp), Verdict::Reset),
                rule(Self::Any, Verdict::Reject),
            ],
            (
                true,
                Self::All(Protocol::Tcp)
                | Self::To(Protocol::Tcp, _)
                | Self::Published(Protocol::Tcp, _)
                | Self::From(Protocol::Tcp, _),
            ) => vec![rule(self, Verdict::Reset)],
            (true, _) => vec![rule(self, Verdict::Reject)],
        }
    }
}

impl PacketFilter {
    /// Returns the packet filters of the nodes. Probes will try to reach the nodes at the TCP port `probe_port`, until other ports
    /// are found to be open.
    pub fn new(filters: BTreeMap<String, Filter>, addresses: Addresses, probe_port: u16) -> Self {
        let mut kinds: Vec<_> = filters.values().collect();
        kinds.sort();
        kinds.dedup();
        let means = match kinds.as_slice() {
            [one] => one.to_string(),
            _ => filters
                .iter()
                .map(|(node, filter)| format!("{filter} on {node}"))
                .collect::<Vec<_>>()
                .join(", "),
        };
        Self {
            filters,
            addresses,
            probe_port,
            open_ports: BTreeMap::new(),
            means,
            containers: Containers::default(),
            wait: reach::wait(Duration::ZERO),
        }
    }

    /// Records which nodes of the cluster are containers, and how slow the nodes are.
    fn of(mut self, cluster: &Cluster) -> Self {
        self.containers = Containers::of(cluster);
        self.wait = reach::wait(cluster.slack());
        self
    }

    /// Returns a probe that tries to connect from one node to these ports of another.
    fn probe(&self, node: &Node, to: &Node, ports: &[u16]) -> Command {
        let to = self.containers.named(to, &self.addresses);
        self.at(node, reach::tcp(&to, ports, self.wait))
    }

    /// Returns the ports at which a node answers while its links are intact.
    fn probe_ports(&self, node: &Node) -> &[u16] {
        let found = self.open_ports.get(&node.name);
        found.map_or(std::slice::from_ref(&self.probe_port), Vec::as_slice)
    }

    /// Wraps a command so that it runs in the node's network namespace. Only containers need this, because a container does not
    /// share the namespace of its host.
    fn at(&self, node: &Node, command: Command) -> Command {
        match self.containers.get(node) {
            Some(container) => container.within(command),
            None => command,
        }
    }

    fn filter(&self, node: &Node) -> Filter {
        *self
            .filters
            .get(&node.name)
            .expect("the packet filter of every node was detected")
    }

    fn cut_with(&self, fault: &str, node: &Node, from: &[Peer], manner: &Manner) -> Command {
        let container = self.containers.get(node);
        let drops = self.drops(container, from, manner);
        let cut = match self.filter(node) {
            Filter::Nftables => nft::cut(fault, &drops),
            Filter::Iptables => iptables::cut(fault, &drops),
        };
        match container {
            Some(container) => container.cut(fault, cut),
            None => cut,
        }
    }

    fn drops(&self, at: Option<&Container>, from: &[Peer], manner: &Manner) -> Vec<Drop> {
        let mut drops: Vec<Drop> = Vec::new();
        for peer in from {
            let (addresses, only) = match peer {
                Peer::Node(node) => (self.addresses(node), Only::of(manner)),
                Peer::Clients { addresses, port } => {
                    let port = at.map_or(*port, |container| container.inside(*port));
                    let only = [
                        Only::To(Protocol::Tcp, port),
                        Only::Published(Protocol::Tcp, port),
                    ];
                    (self.addresses.of_clients(addresses), only.to_vec())
                }
            };
            for ip in &addresses {
                // If the peer refuses a packet from this node, this node must receive the refusal. So let the peer's refusals
                // through, although its other packets are stopped.
                let answers: &[Only] = match manner.reject {
                    true => &[Only::Resets, Only::Unreachable],
                    false => &[],
                };
                for only in answers.iter().chain(&only) {
                    drops.extend(only.rules(*ip, manner.reject));
                }
            }
        }
        // The sort is stable, so the rules for one address keep their order.
        drops.sort_by_key(|drop| drop.from);
        drops.dedup();
        drops
    }
}

impl Net for PacketFilter {
    fn means(&self) -> &str {
        &self.means
    }
    fn cut(&self, fault: &str, node: &Node, from: &[Peer]) -> Command {
        self.cut_with(fault, node, from, &Manner::default())
    }
    fn cut_as(&self, fault: &str, node: &Node, from: &[Peer], manner: &Manner) -> Option<Command> {
        Some(self.cut_with(fault, node, from, manner))
    }
    fn heal(&self, fault: &str, node: &Node) -> Command {
        let heal = match self.filter(node) {
            Filter::Nftables => nft::heal(fault),
            Filter::Iptables => iptables::heal(fault),
        };
        match self.containers.get(node) {
            Some(container) => container.heal(fault, heal),
            None => heal,
        }
    }
    fn remaining(&self, node: &Node) -> Command {
        let remaining = match self.filter(node) {
            Filter::Nftables => nft::remaining(),
            Filter::Iptables => iptables::remaining(),
        };
        match self.containers.get(node) {
            Some(container) => container.remaining(remaining),
            None => remaining,
        }
    }
    fn reaches(&self, node: &Node, to: &Node) -> Command {
        self.probe(node, to, self.probe_ports(to))
    }
    fn reaches_beside(&self, node: &Node, to: &Node, cut: &[u16]) -> Option<Command> {
        let mut ports = self.probe_ports(to).to_vec();
        ports.retain(|it| !cut.contains(it));
        (!ports.is_empty()).then(|| self.probe(node, to, &ports))
    }
    fn reaches_port(&self, node: &Node, to: &Node, port: u16) -> Option<Command> {
        let port = self.containers.inside(to, port);
        Some(self.probe(node, to, &[port]))
    }
    fn crosses(&self, node: &Node, to: &Node, port: u16) -> Option<Command> {
        let (mut ports, port) = (
            self.probe_ports(to).to_vec(),
            self.containers.inside(to, port),
        );
        ports.extend((!ports.contains(&port)).then_some(port));
        Some(self.probe(node, to, &ports))
    }
    fn sends(&self, node: &Node, to: &Node, by: Protocol, port: u16) -> Option<Command> {
        if by == Protocol::Tcp {
            return Some(self.probe(node, to, &[port]));
        }
        let to = self.containers.named(to, &self.addresses);
        Some(self.at(node, reach::send(&to, by, port)))
    }
    fn addresses(&self, node: &Node) -> Vec<IpAddr> {
        self.containers.all(node, &self.addresses)
    }
    fn dropped(&self, fault: &str, node: &Node) -> Command {
        let dropped = match self.filter(node) {
            Filter::Nftables => nft::dropped(fault),
            Filter::Iptables => iptables::dropped(fault),
        };
        self.at(node, dropped)
    }
    fn ends_with_processes(&self) -> bool {
        !self.containers.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn filter(kind: Filter) -> PacketFilter {
        let addresses = [("db1", "10.0.0.1"), ("db2", "10.0.0.2"), ("ctl", "fd00::9")]
            .map(|(name, ip)| (name.to_owned(), vec![ip.parse().unwrap()]));
        PacketFilter::new(
            BTreeMap::from([("n1".to_owned(), kind)]),
            Addresses::known(addresses.into_iter().collect()),
            22,
        )
    }

    fn peers() -> Vec<Peer> {
        vec![
            Peer::Node(Node::new("n2", "db2")),
            Peer::Clients {
                addresses: vec!["ctl".into()],
                port: 2379,
            },
        ]
    }

    #[test]
    fn an_nftables_cut_replaces_its_own_table_in_one_transaction() {
        let net = filter(Filter::Nftables);
        let node = Node::new("n1", "db1");
        let cut = net.cut("f3", &node, &peers());
        assert!(cut.argv[2].ends_with("| nft -f -"));
        assert!(cut.root && cut.idempotent);
        assert_eq!(
            cut.stdin.unwrap(),
            "add table inet schism_f3\n\
             delete table inet schism_f3\n\
             table inet schism_f3 {\n\
             \tchain cut {\n\
             \t\tip saddr 10.0.0.2 counter drop\n\
             \t\tip6 saddr fd00::9 tcp dport 2379 counter drop\n\
             \t\tip6 saddr fd00::9 meta l4proto tcp ct direction original ct original proto-dst 2379 counter drop\n\
             \t}\n\
             \tchain input {\n\
             \t\ttype filter hook input priority -5; policy accept;\n\
             \t\tjump cut\n\
             \t}\n\
             \tchain forward {\n\
             \t\ttype filter hook forward priority -5; policy accept;\n\
             \t\tjump cut\n\
             \t}\n\
             }\n"
        );
        assert_eq!(
            net.heal("f3", &node).argv,
            [
                "nft",
                "add table inet schism_f3; delete table inet schism_f3"
            ]
        );
    }

    #[test]
    fn an_iptables_cut_passes_its_rules_as_arguments() {
        let net = filter(Filter::Iptables);
        let node = Node::new("n1", "db1");
        let cut = net.cut("f3", &node, &peers());
        assert_eq!(
            cut.argv[3..],
            [
                "schism",
                "schism_f3",
                "4 -s 10.0.0.2 -j DROP",
                "6 -s fd00::9 -p tcp --dport 2379 -j DROP",
                "6 -s fd00::9 -p tcp -m conntrack --ctdir ORIGINAL --ctorigdstport 2379 -j DROP"
            ]
        );
        assert_eq!(net.heal("f3", &node).argv[3..], ["schism", "schism_f3"]);
        assert_eq!(net.means(), "iptables");
    }

    #[test]
    fn a_rejecting_cut_resets_tcp_and_rejects_other_protocols() {
        let node = Node::new("n1", "db1");
        let manner = Manner {
            reject: true,
            ..Manner::default()
        };
        let cut = |kind| filter(kind).cut_as("f3", &node, &peers(), &manner).unwrap();
        assert_eq!(
            cut(Filter::Iptables).argv[5..],
            [
                "4 -s 10.0.0.2 -p tcp --tcp-flags RST RST -j RETURN",
                "4 -s 10.0.0.2 -p icmp --icmp-type destination-unreachable -j RETURN",
                "4 -s 10.0.0.2 -p tcp -j REJECT --reject-with tcp-reset",
                "4 -s 10.0.0.2 -j REJECT",
                "6 -s fd00::9 -p tcp --tcp-flags RST RST -j RETURN",
                "6 -s fd00::9 -p icmpv6 --icmpv6-type destination-unreachable -j RETURN",
                "6 -s fd00::9 -p tcp --dport 2379 -j REJECT --reject-with tcp-reset",
                "6 -s fd00::9 -p tcp -m conntrack --ctdir ORIGINAL --ctorigdstport 2379 -j REJECT --reject-with tcp-reset"
            ]
        );
        let rules = cut(Filter::Nftables).stdin.unwrap();
        assert!(
            rules.contains(
                "\t\tip saddr 10.0.0.2 tcp flags & rst == rst accept\n\
                 \t\tip saddr 10.0.0.2 icmp type destination-unreachable accept\n\
                 \t\tip saddr 10.0.0.2 meta l4proto tcp counter reject with tcp reset\n\
                 \t\tip saddr 10.0.0.2 counter reject\n\
                 \t\tip6 saddr fd00::9 tcp flags & rst == rst accept\n\
                 \t\tip6 saddr fd00::9 icmpv6 type destination-unreachable accept\n\
                 \t\tip6 saddr fd00::9 tcp dport 2379 counter reject with tcp reset\n"
            ),
            "{rules}"
        );
    }

    #[test]
    fn a_cut_of_ports_spares_the_others() {
        let node = Node::new("n1", "db1");
        let manner = Manner {
            reject: false,
            ports: vec![2380],
            ..Manner::default()
        };
        let peers = [Peer::Node(Node::new("n2", "db2"))];
        let cut = filter(Filter::Iptables).cut_as("f3", &node, &peers, &manner);
        assert_eq!(
            cut.unwrap().argv[5..],
            [
                "tcp --dport",
                "tcp -m conntrack --ctdir ORIGINAL --ctorigdstport",
                "tcp --sport",
                "udp --dport",
                "udp -m conntrack --ctdir ORIGINAL --ctorigdstport",
                "udp --sport"
            ]
            .map(|what| format!("4 -s 10.0.0.2 -p {what} 2380 -j DROP"))
        );
    }

    #[test]
    fn a_cut_of_a_protocol_spares_other_protocols_and_neighbour_discovery() {
        let node = Node::new("n1", "db1");
        let peers = ["db2", "ctl"].map(|address| Peer::Node(Node::new("n2", address)));
        let cut = |kind, protocol, ports: &[u16]| {
            let manner = Manner {
                ports: ports.to_vec(),
                protocol: Some(protocol),
                ..Manner::default()
            };
            filter(kind).cut_as("f3", &node, &peers, &manner).unwrap()
        };
        let iptables = |protocol, ports| cut(Filter::Iptables, protocol, ports).argv[5..].to_vec();
        assert_eq!(
            iptables(Protocol::Udp, &[]),
            [
                "4 -s 10.0.0.2 -p udp -j DROP",
                "6 -s fd00::9 -p udp -j DROP"
            ]
        );
        assert_eq!(
            iptables(Protocol::Tcp, &[80])[..3],
            [
                "4 -s 10.0.0.2 -p tcp --dport 80 -j DROP",
                "4 -s 10.0.0.2 -p tcp -m conntrack --ctdir ORIGINAL --ctorigdstport 80 -j DROP",
                "4 -s 10.0.0.2 -p tcp --sport 80 -j DROP"
            ]
        );
        assert_eq!(
            iptables(Protocol::Icmp, &[]),
            [
                "4 -s 10.0.0.2 -p icmp -j DROP",
                "6 -s fd00::9 -p icmpv6 --icmpv6-type 133 -j RETURN",
                "6 -s fd00::9 -p icmpv6 --icmpv6-type 134 -j RETURN",
                "6 -s fd00::9 -p icmpv6 --icmpv6-type 135 -j RETURN",
                "6 -s fd00::9 -p icmpv6 --icmpv6-type 136 -j RETURN",
                "6 -s fd00::9 -p icmpv6 --icmpv6-type 137 -j RETURN",
                "6 -s fd00::9 -p icmpv6 -j DROP"
            ]
        );
        let rules = cut(Filter::Nftables, Protocol::Icmp, &[]).stdin.unwrap();
        assert!(
            rules.contains("\t\tip saddr 10.0.0.2 meta l4proto icmp counter drop\n")
                && rules.contains("\t\tip6 saddr fd00::9 icmpv6 type 137 accept\n")
                && rules.contains("\t\tip6 saddr fd00::9 meta l4proto ipv6-icmp counter drop\n"),
            "{rules}"
        );
    }

    #[test]
    fn a_probe_tries_every_address() {
        let net = filter(Filter::Nftables);
        let probe = net.reaches(&Node::new("n1", "db1"), &Node::new("n2", "db2"));
        assert_eq!(probe.argv[3..], ["schism", "22", "10.0.0.2"]);
        assert!(!probe.root);
    }
}
