//! The network partition fault: cuts links between nodes, so that packets do not arrive. Senders get no error: connections stay
//! open and time out. With `how: reject`, connections are reset instead. With `ports`, only packets from or to these ports are
//! affected. With `flap`, the links go down and up repeatedly.
//!
//! Packets are always dropped by their receiver. So a two-way cut consists of two one-way cuts, one at each end of the link.
//! With `clients`, the isolated nodes also drop the packets of schism's clients. A partition in the shape of a ring or a bridge
//! isolates no node. With these shapes, clients still reach every node, and the fault's plan has a note that says so.
//! With `clients: only`, and on a single server, the nodes drop nothing else.

use std::time::Duration;

use control::{Manner, Node, Peer, Protocol};
use files::duration::Time;
use rand::SeedableRng;
use rand_pcg::Pcg64;
use serde::{Deserialize, Serialize};

use super::{
    choice,
    clients::{self, Clients},
    cut_probes::{needs, probes},
    hosts,
    links::Links,
    packets,
    ports::{Listed, Ports},
    shapes::{AssignedShape, defaults, drawn, in_order},
};
use crate::{
    Case, Kind,
    at::{Aim, Place, Shape, one_or_many},
    net::{Flapping, flapping},
    plan::{About, Action, Ask, CLIENTS, Expect, Fault, Plan, Probe, Role, Skip, View},
    scope::BETWEEN,
};

/// A fault that cuts links between nodes.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Partition {
    /// The possible shapes; each injection chooses one. An empty list means all shapes that this cluster allows.
    #[serde(
        default,
        deserialize_with = "one_or_many",
        skip_serializing_if = "Vec::is_empty"
    )]
    pub at: Vec<Shape>,
    /// Whether the isolated nodes are also cut off from schism's clients. With `only`, and on a single server, no other link is cut, and
    /// `at` takes [targets](#targets). The clients' link is the port that serves them, and those in `ports`; with `only`, these take its
    /// place. The port at which schism logs in is never part of it.
    #[serde(default, skip_serializing_if = "Clients::are_spared")]
    pub clients: Clients,
    /// Whether packets at the cut are dropped or refused.
    #[serde(default, skip_serializing_if = "How::is_drop")]
    pub how: How,
    /// The affected TCP and UDP ports. A packet is affected if its source port or its destination port is in the list. With
    /// `one`, each injection draws a port at which the servers call each other. The default is all packets.
    #[serde(default, skip_serializing_if = "Ports::is_all")]
    pub ports: Ports,
    /// The affected protocol: tcp, udp or icmp. The default is all protocols.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub protocol: Option<Protocol>,
    /// The interval for flapping: the links are cut for this long, then work for this long, and so on. By default, the links stay
    /// cut until the fault is healed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub flap: Option<Time>,
}

/// The way in which a cut stops packets.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum How {
    /// Packets are dropped, and the sender waits.
    #[default]
    Drop,
    /// Packets are refused: TCP packets with a reset, and all others with an ICMP error. An open connection ends with its next packet.
    Reject,
}

impl How {
    fn is_drop(&self) -> bool {
        *self == Self::Drop
    }
}

/// The allowed intervals for `flap`. With a shorter interval, the cut would hardly affect connections. With a longer interval,
/// the fault would be like a normal partition.
const FLAPS: std::ops::RangeInclusive<Duration> =
    Duration::from_millis(50)..=Duration::from_secs(60);

impl Fault for Partition {
    fn about(&self) -> About {
        About {
            does: "cuts links between nodes, or between them and the clients, so that packets are dropped or refused",
            needs: "nftables or iptables on the nodes and root, or a system that cuts its links itself",
            verified: "connections across the cut fail, those within each side succeed, and packets are counted as dropped",
            healed: "schism's firewall table or chain is removed, and probes show that every link works",
        }
    }
    fn check(&self, case: &mut Case<'_>) {
        let (own_links, size) = (case.system.net().is_some(), case.cluster.nodes().len());
        let only_clients = self.clients.are_alone(size);
        if !self.clients.check(case, &self.ports) {
            return;
        }
        match only_clients {
            true => self.check_targets(case),
            false => case.shapes(&self.at),
        }
        if !own_links {
            case.packet_filter();
        }
        if own_links
            && (*self
                != Self {
                    at: self.at.clone(),
                    clients: self.clients,
                    ..Self::default()
                })
        {
            case.refuse(
                format!(
                    "{} cuts its links itself, and can only drop all traffic of a link silently",
                    case.system.name()
                ),
                "leave `how`, `ports`, `protocol` and `flap` out, or use another target",
            );
        }
        let tcp = self.protocol.is_none_or(|only| only == Protocol::Tcp);
        if self.protocol == Some(Protocol::Icmp) && !self.ports.is_all() {
            case.refuse(
                "ICMP has no ports",
                "leave `ports` out, or set `protocol: udp`",
            );
        }
        if !self.clients.are_spared() && !tcp {
            case.refuse(
                "clients use TCP, and would not be cut off",
                "leave `clients` or `protocol` out",
            );
        }
        self.ports.check(case);
        if self
            .flap
            .is_some_and(|Time(period)| !FLAPS.contains(&period))
        {
            case.refuse(
                "the interval of `flap` must be between 50 ms and one minute",
                "write `flap: 500ms`",
            );
        }
    }
    fn aim(&mut self, at: &str) -> bool {
        self.at.push(Shape::read(at));
        true
    }
    fn places(&self) -> String {
        choice::places(&self.at)
    }
    fn plan(&self, view: &View<'_>, seed: u64) -> Result<Plan, Skip> {
        self.plan_within(view, view, seed)
    }

    fn wants_leader(&self, nodes: usize, has_leader: bool, seed: u64) -> bool {
        let mut rng = Pcg64::seed_from_u64(seed);
        choice::draw(&self.at, self.defaults(nodes, has_leader), &mut rng) == Shape::Leader
    }
}

impl Partition {
    fn defaults(&self, size: usize, has_leader: bool) -> &'static [Shape] {
        match self.clients.are_alone(size) {
            true if has_leader && size > 1 => &[Shape::Leader, Shape::One],
            true => &[Shape::One],
            false => defaults(size, has_leader),
        }
    }

    /// Refuses the shapes that say more than which nodes lose their clients.
    fn check_targets(&self, case: &mut Case<'_>) {
        let is_shape = |it: &&Shape| {
            matches!(
                it,
                Shape::Halves | Shape::Ring | Shape::Bridge | Shape::OneWay
            ) || it.write().contains(BETWEEN)
        };
        match self.at.iter().find(is_shape) {
            Some(shape) => case.refuse(
                format!(
                    "`{shape}` is about links between nodes, but only that of the clients is cut"
                ),
                "use one, minority, majority, all, leader, or the names of nodes",
            ),
            None => case.aims(&Vec::from_iter(
                self.at.iter().map(|it| Aim::read(&it.write())),
            )),
        }
    }

    /// Plans a shape among the nodes of a `view`. Those of the `whole` cluster are hit too if they share their hosts.
    pub(super) fn plan_within<'a>(
        &self,
        view: &View<'a>,
        whole: &View<'a>,
        seed: u64,
    ) -> Result<Plan, Skip> {
        let net = view
            .net
            .ok_or_else(|| Skip("there is no way to cut links here".into()))?;
        let size = view.nodes.len();
        let only_clients = self.clients.are_alone(whole.nodes.len());
        if size < 2 && !only_clients {
            return Err(Skip("a single node cannot be partitioned".into()));
        }
        let mut rng = Pcg64::seed_from_u64(seed);
        let shape = choice::draw(&self.at, self.defaults(size, view.has_leader), &mut rng);
        let mut notes = Vec::new();
        let is_shared = hosts::are_shared(whole, |it| net.addresses(it));
        let (drawn, view) = if only_clients {
            let names = packets::aimed(&Aim::read(&shape.write()), view, &mut rng, &mut notes)?;
            (uncut(whole, names), whole)
        } else {
            let drawn = drawn(&shape, view, &mut rng, &mut notes)?;
            match is_shared {
                true => (hosts::cut(&drawn, whole, &mut notes)?, whole),
                false => (drawn, view),
            }
        };
        let names = Vec::from_iter(
            drawn.order[..drawn.isolated]
                .iter()
                .map(|it| it.name.clone()),
        );
        if names.is_empty() && !self.clients.are_spared() {
            notes.push("this shape isolates no node, so clients still reach every node".into());
        }
        let targets =
            self.clients
                .targets((view, whole.nodes.len()), &names, &self.ports, &mut notes)?;
        let isolated = Vec::from_iter(targets.iter().map(|it| it.node));
        let place = |node: &Node| drawn.order.iter().position(|n| n.name == node.name);
        let fault = view.fault_name();
        let manner = Manner {
            reject: self.how == How::Reject,
            ports: self.ports.named().to_vec(),
            protocol: self.protocol,
        };
        let mut actions = Vec::new();
        for node in view.nodes {
            // The first node of a host sets the rules for all of them.
            let is_here = |it: &&Node| *it == node || is_shared && it.address == node.address;
            if view.nodes.iter().find(is_here) != Some(node) {
                continue;
            }
            let at = place(node).expect("`drawn.order` lists every node");
            let mut from: Vec<Peer> = drawn
                .links
                .unheard(at)
                .into_iter()
                .map(|i| Peer::Node(drawn.order[i].clone()))
                .collect();
            from.sort();
            for target in targets.iter().filter(|it| is_here(&it.node)) {
                from.extend(target.ports.iter().map(|&port| Peer::Clients {
                    addresses: view.control_addresses.to_vec(),
                    port,
                }));
            }
            if from.is_empty() {
                continue;
            }
            let cut = net.cut_as(&fault, node, &from, &manner).ok_or_else(|| {
                Skip("a cut here can only drop all traffic of a link silently".into())
            })?;
            let (heal, remaining) = (net.heal(&fault, node), net.remaining(node));
            let (apply, undo, look, during, after) = match self.flap {
                None => (
                    cut,
                    heal,
                    remaining,
                    Expect::Lists(fault.clone()),
                    Expect::Lacks(fault.clone()),
                ),
                Some(Time(period)) => {
                    let Flapping { apply, undo, state } =
                        flapping(&fault, &node.name, period, &cut, &heal, &remaining);
                    let says = |word: &str| Expect::Prints(word.to_owned());
                    (apply, undo, state, says("flapping"), says("gone"))
                }
            };
            actions.push(Action {
                node: node.name.clone(),
                apply,
                undo,
                probe: Probe {
                    role: Role::Rules,
                    ask: Ask::On {
                        node: node.name.clone(),
                        command: look,
                    },
                    during,
                    after,
                    link: None,
                    needs: needs(view, &[node]),
                },
            });
        }
        let mut probes = probes(
            &fault, &manner, view, &drawn, &isolated, &actions, &mut rng, &mut notes,
        );
        clients::aim(&mut probes, &targets);
        let mut cuts: Vec<(String, String)> = drawn
            .links
            .cut()
            .map(|(a, b)| (drawn.order[a].name.clone(), drawn.order[b].name.clone()))
            .chain(isolated.iter().map(|n| (CLIENTS.into(), n.name.clone())))
            .collect();
        cuts.sort();
        let mut sides: Vec<Vec<String>> = drawn
            .links
            .groups()
            .into_iter()
            .map(|group| in_order(view, &drawn, &group))
            .collect();
        sides.sort_by_key(|side| {
            side.iter()
                .map(|name| view.nodes.iter().position(|n| n.name == *name))
                .collect::<Vec<_>>()
        });
        let (mut what, mut nodes, mut ports) = (drawn.what, drawn.nodes, manner.ports);
        let mut only: Vec<String> = self.protocol.iter().map(|p| p.word().to_owned()).collect();
        if only_clients {
            (nodes, ports, what) = clients::describe(&targets);
            what.insert_str(0, "clients | ");
            sides.clear();
        } else if !ports.is_empty() {
            only.push(Listed(&ports).to_string());
        }
        if !only_clients && !isolated.is_empty() {
            what.push_str(", its clients cut off");
        }
        if !only.is_empty() {
            what.push_str(&format!(", {} only", only.join(" ")));
        }
        if self.how == How::Reject {
            what.push_str(", packets rejected");
        }
        if let Some(period) = self.flap {
            what.push_str(&format!(", on and off every {period}"));
        }
        Ok(Plan {
            cut: history::fault::Cut {
                one_way: drawn.links.cut().any(|(a, b)| !drawn.links.severed(a, b)),
                isolates_leader: drawn.isolates_leader,
            },
            nodes,
            ports,
            sides,
            cuts,
            actions,
            probes,
            notes,
            ..Plan::new(Kind::Partition, what)
        })
    }
}

/// Returns a shape that sets these nodes apart, but cuts no link between nodes.
fn uncut<'a>(view: &View<'a>, nodes: Vec<String>) -> AssignedShape<'a> {
    let mut order = Vec::from_iter(view.nodes);
    order.sort_by_key(|it| !nodes.contains(&it.name));
    AssignedShape {
        isolated: nodes.len(),
        links: Links::keeping(order.len(), |_, _| true),
        order,
        what: String::new(),
        isolates_leader: false,
        nodes,
    }
}
