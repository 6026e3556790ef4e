//! Shapes network traffic: applies delay, loss and other effects to chosen links, separately for each direction.
//!
//! A link is shaped at one of its ends. If the kernels of all nodes have tc netem, netem shapes the packets at the sender.
//! Otherwise, schism's own *delayer* (`schism node packets`) shapes them at the receiver. Schism checks once which method the
//! nodes support. It also measures the normal round-trip time between every two nodes. Later measurements are compared with these
//! times.
//!
//! The link with schism's clients has only one end that may be changed. So both methods shape both of its directions on the node.

mod delayer;
mod detect;
mod effect;
mod netem;

use std::{collections::BTreeMap, fmt, net::IpAddr, time::Duration};

use control::{Command, Node, Protocol};
pub(crate) use detect::detect as detect_shaper;
pub use effect::BadRate;
pub(crate) use effect::{Distribution, Effect, Rate};

use super::{Addresses, Containers};
use crate::DISCARD;

/// A method of shaping packets.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Method {
    /// tc netem, at the sender.
    Netem,
    /// `schism node packets`, at the receiver.
    Delayer,
}

/// The layer on which a fault shapes packets. With schism's delayer, the effects of different layers add up. If two faults are on
/// the same layer, only one of them affects each packet.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Layer {
    /// Delayed, lost or changed packets (`packets`).
    Packets,
    /// The distance between nodes (`wan`).
    Distance,
}

/// The shaping methods that this cluster supports, together with the addresses and the normal round-trip times of its nodes.
#[derive(Debug, Clone)]
pub struct Shaper {
    means: Method,
    /// Whether the delayer can also be used.
    delayer: bool,
    /// Whether netem can duplicate packets on several links of a node at the same time.
    doubles: bool,
    addresses: Addresses,
    containers: Containers,
    round_trips: BTreeMap<(String, String), Duration>,
    /// Whether the nodes answer each other at [`DISCARD`].
    answers_at_other_port: bool,
    /// The port of each node at which handshakes measure its links, if a firewall keeps pings back.
    in_place_of_pings: BTreeMap<String, u16>,
}

/// Some packets of a node.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Flow<'a> {
    /// Those that it sends to a peer (netem) or receives from it (delayer). If there are ports, only TCP and UDP from or to one of them.
    Peer(&'a Node, &'a [u16]),
    /// Those from the clients at these addresses to these TCP ports.
    FromClients(&'a [String], &'a [u16]),
    /// The answers to those.
    ToClients(&'a [String], &'a [u16]),
}

/// The effect on one direction of a link.
#[derive(Debug, Clone, PartialEq)]
struct ShapedLink {
    /// All addresses of the other end.
    peers: Vec<IpAddr>,
    /// Whether the packets go to the other end, or come from it.
    is_outgoing: bool,
    /// The ports of which a packet must have one. An empty list means all packets.
    ports: Vec<Port>,
    effect: Effect,
}

/// A port of a packet.
#[derive(Debug, Clone, Copy, PartialEq)]
struct Port {
    protocol: Protocol,
    /// [`FROM`] or [`TO`].
    end: &'static str,
    number: u16,
}

/// The source port and the destination port, as both tc and iptables call them.
const FROM: &str = "sport";
const TO: &str = "dport";

impl ShapedLink {
    /// Returns the addresses of the other end as one word.
    fn addresses(&self) -> String {
        Vec::from_iter(self.peers.iter().map(ToString::to_string)).join(",")
    }
}

/// The commands that apply shaping on a node, undo it, and check whether it is in force.
pub(crate) struct ShapingCommands {
    pub(crate) apply: Command,
    pub(crate) undo: Command,
    /// Prints `in force`, `gone`, or an error.
    pub(crate) state: Command,
    /// Prints the number of packets that were shaped.
    pub(crate) count: Command,
}

impl Method {
    /// Returns the end of a link `(from, to)` that shapes it, and then the other end.
    pub(crate) fn ends<T>(self, (from, to): (T, T)) -> (T, T) {
        match self {
            Self::Netem => (from, to),
            Self::Delayer => (to, from),
        }
    }
}

impl fmt::Display for Method {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Netem => "tc netem at the sender",
            Self::Delayer => "schism's delayer at the receiver",
        })
    }
}

impl Shaper {
    /// Returns a shaper with these means. `delayer` says whether schism's delayer can be used for effects that netem lacks.
    pub fn new(
        means: Method,
        delayer: bool,
        addresses: Addresses,
        round_trips: BTreeMap<(String, String), Duration>,
    ) -> Self {
        Self {
            means,
            delayer: delayer || means == Method::Delayer,
            doubles: true,
            addresses,
            containers: Containers::default(),
            round_trips,
            answers_at_other_port: false,
            in_place_of_pings: BTreeMap::new(),
        }
    }

    /// Records a restriction of the kernel: netem can duplicate packets only if the device has no other netem qdisc.
    pub(crate) fn without_doubling(mut self) -> Self {
        self.doubles = false;
        self
    }

    /// Returns the method that produces this effect, or `None` if no available method can produce it.
    pub(crate) fn means(&self, effect: &Effect) -> Option<Method> {
        match (self.means, self.beyond_netem(effect)) {
            (Method::Netem, Some(_)) => self.delayer.then_some(Method::Delayer),
            (means, _) => Some(means),
        }
    }

    /// Returns why netem cannot produce this effect here, and the name of the unsupported setting; `None` if netem can.
    pub(crate) fn beyond_netem(&self, effect: &Effect) -> Option<(&'static str, &'static str)> {
        if effect.corrupt > 0.0 && effect.undetected {
            return Some(("netem cannot recompute checksums", "undetected"));
        }
        (effect.duplicate > 0.0 && !self.doubles).then_some((
            "the kernel's netem does not duplicate packets on several links at once",
            "duplicate",
        ))
    }

    /// Returns the normal round-trip time, measured before any fault.
    pub(crate) fn round_trip(&self, a: &str, b: &str) -> Duration {
        let known = |a: &str, b: &str| self.round_trips.get(&(a.to_owned(), b.to_owned()));
        known(a, b)
            .or_else(|| known(b, a))
            .copied()
            .unwrap_or_default()
    }

    /// Returns the address to ping when measuring the link to a node.
    pub(crate) fn address(&self, node: &Node) -> Option<IpAddr> {
        self.containers
            .named(node, &self.addresses)
            .first()
            .copied()
    }

    /// Returns a port at which the nodes answer each other, and which is not among these.
    pub(crate) fn port_besides(&self, ports: &[u16]) -> Option<u16> {
        (self.answers_at_other_port && !ports.contains(&DISCARD)).then_some(DISCARD)
    }

    /// Returns the port at which handshakes with a node take the place of pings, if they must.
    pub(crate) fn port_for_pings(&self, node: &Node) -> Option<u16> {
        self.in_place_of_pings.get(&node.name).copied()
    }

    /// Returns all addresses of a node.
    pub(crate) fn addresses_of(&self, node: &Node) -> Vec<IpAddr> {
        self.containers.all(node, &self.addresses)
    }

    /// Returns a command that runs in the network of a node.
    pub(crate) fn within(&self, node: &Node, command: Command) -> Command {
        match self.containers.get(node) {
            Some(container) => container.within(command),
            None => command,
        }
    }

    /// Returns the nodes among these that answer a ping only while their servers run.
    pub(crate) fn needs(&self, nodes: [&Node; 2]) -> Vec<String> {
        let housed = nodes
            .into_iter()
            .filter(|it| self.containers.get(it).is_some());
        housed.map(|it| it.name.clone()).collect()
    }

    /// Returns the commands that shape the packets of these flows on `node`.
    pub(crate) fn shaping_commands(
        &self,
        (means, layer): (Method, Layer),
        fault: &str,
        (node, helper): (&Node, &str),
        seed: u64,
        flows: &[(Flow<'_>, &Effect)],
    ) -> ShapingCommands {
        let treated = Vec::from_iter(
            flows
                .iter()
                .map(|(flow, effect)| self.link(means, *flow, effect)),
        );
        let name = &node.name;
        let commands = match means {
            Method::Netem => ShapingCommands {
                apply: netem::apply(fault, name, &treated),
                undo: netem::undo(fault, name),
                state: netem::state(fault, name),
                count: netem::count(fault, name),
            },
            Method::Delayer => ShapingCommands {
                apply: delayer::apply(layer, fault, name, helper, seed, &treated),
                undo: delayer::undo(layer, fault, name),
                state: delayer::state(layer, fault, name),
                count: delayer::count(layer, fault, name),
            },
        };
        match self.containers.get(node) {
            Some(container) => ShapingCommands {
                apply: container.cut(fault, commands.apply),
                undo: container.unshape(fault, commands.undo),
                state: container.shaped(fault, commands.state),
                count: container.within(commands.count),
            },
            None => commands,
        }
    }

    fn link(&self, means: Method, flow: Flow<'_>, effect: &Effect) -> ShapedLink {
        let clients = |names| self.addresses.of_clients(names);
        let (tcp, both) = (&[Protocol::Tcp][..], &[Protocol::Tcp, Protocol::Udp][..]);
        let (peers, is_outgoing, protocols, ends, numbers) = match flow {
            Flow::Peer(node, ports) => {
                let (is_outgoing, ends) = (means == Method::Netem, &[TO, FROM][..]);
                (self.addresses_of(node), is_outgoing, both, ends, ports)
            }
            Flow::FromClients(names, ports) => (clients(names), false, tcp, &[TO][..], ports),
            Flow::ToClients(names, ports) => (clients(names), true, tcp, &[FROM][..], ports),
        };
        let mut ports = Vec::new();
        for &number in numbers {
            for &protocol in protocols {
                ports.extend(ends.iter().map(|&end| Port {
                    protocol,
                    end,
                    number,
                }));
            }
        }
        ShapedLink {
            peers,
            is_outgoing,
            ports,
            effect: effect.clone(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shaper(means: Method) -> Shaper {
        let addresses = (1..=20).map(|i| {
            let ips = [format!("10.0.0.{i}"), format!("fd00::{i}")];
            (format!("db{i}"), ips.map(|ip| ip.parse().unwrap()).to_vec())
        });
        let trips = [(("n1".into(), "n2".into()), Duration::from_micros(300))];
        Shaper::new(
            means,
            false,
            Addresses::known(addresses.collect()),
            trips.into(),
        )
    }

    fn node(i: usize) -> Node {
        Node::new(format!("n{i}"), format!("db{i}"))
    }

    fn delay(ms: u64) -> Effect {
        Effect {
            delay: Duration::from_millis(ms),
            ..Effect::default()
        }
    }

    fn shaping_commands(
        means: Method,
        layer: Layer,
        peers: &[(&Node, &Effect)],
    ) -> ShapingCommands {
        let n1 = node(1);
        let peers = &Vec::from_iter(peers.iter().map(|it| (Flow::Peer(it.0, &[]), it.1)));
        shaper(means).shaping_commands((means, layer), "f3", (&n1, "/opt/schism"), 9, peers)
    }

    #[test]
    fn netem_is_told_each_peer_with_its_effect() {
        let (n2, n3) = (node(2), node(3));
        let peers = [(&n2, &delay(40)), (&n3, &delay(70))];
        let commands = shaping_commands(Method::Netem, Layer::Packets, &peers);
        assert_eq!(
            commands.apply.argv[4..],
            [
                "/run/schism/packets/f3-n1.tc",
                "schism-f3",
                "egress 10.0.0.2,fd00::2 all netem limit 100000 delay 40000us",
                "egress 10.0.0.3,fd00::3 all netem limit 100000 delay 70000us",
            ]
        );
        assert_eq!(commands.undo.argv[4..], commands.apply.argv[4..6]);
        assert!(commands.undo.root && commands.undo.idempotent);
    }

    #[test]
    fn the_delayer_is_told_each_peer_with_its_effect() {
        let n2 = node(2);
        for (layer, table, queue) in [
            (Layer::Packets, "mangle", "21000"),
            (Layer::Distance, "raw", "23000"),
        ] {
            let commands = shaping_commands(Method::Delayer, layer, &[(&n2, &delay(40))]);
            let place = [table, "schism_f3", "/run/schism/packets/f3-n1.pid"];
            let filters =
                "iptables PREROUTING -s 10.0.0.2 ! -i lo;ip6tables PREROUTING -s fd00::2 ! -i lo";
            let rest = [
                "/opt/schism",
                "9",
                queue,
                filters,
                "10.0.0.2,fd00::2 delay=40000",
            ];
            assert_eq!(commands.apply.argv[4..], [&place[..], &rest].concat());
            assert_eq!(commands.undo.argv[4..], place);
        }
    }

    #[test]
    fn only_the_delayer_recomputes_checksums() {
        let sly = Effect {
            corrupt: 5.0,
            undetected: true,
            ..Effect::default()
        };
        assert_eq!(shaper(Method::Delayer).means(&sly), Some(Method::Delayer));
        assert_eq!(shaper(Method::Netem).means(&sly), None);
        assert_eq!(shaper(Method::Netem).means(&delay(1)), Some(Method::Netem));
        assert_eq!(
            shaper(Method::Netem).round_trip("n2", "n1"),
            Duration::from_micros(300)
        );
    }

    #[test]
    fn the_delayer_doubles_packets_where_the_kernel_refuses_to() {
        let double = Effect {
            duplicate: 30.0,
            ..Effect::default()
        };
        let netem = shaper(Method::Netem);
        assert_eq!(netem.means(&double), Some(Method::Netem));
        let both = Shaper {
            delayer: true,
            ..netem.clone().without_doubling()
        };
        assert_eq!(both.means(&double), Some(Method::Delayer));
        assert_eq!(both.means(&delay(1)), Some(Method::Netem));
        assert_eq!(netem.without_doubling().means(&double), None);
    }
}
