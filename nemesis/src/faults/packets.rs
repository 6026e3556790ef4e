//! Delays, loses, duplicates, reorders, corrupts or slows down packets on the links between some nodes and the others, or
//! between these nodes and schism's clients.
//!
//! If no effect is set, each injection chooses one at random. Several effects are combined: `delay: 50ms` with `loss: 5` drops
//! 5% of the packets and delays the rest. A delay applies to each direction separately. So if both directions are affected, a
//! round trip gets twice the delay.

use std::time::Duration;

use files::duration::Time;
use rand::{
    RngExt, SeedableRng,
    seq::{IndexedRandom, SliceRandom},
};
use rand_pcg::Pcg64;
use serde::{Deserialize, Serialize};

use super::{
    choice,
    clients::{self, Clients},
    hosts,
    ports::{Listed, Ports},
    shaping::{self, Effects, Wanted},
};
use crate::{
    Case, Kind,
    at::{Aim, Place, one_or_many},
    net::{Distribution, Effect, Layer, Rate},
    plan::{About, Fault, Plan, Skip, View},
    scope::BETWEEN,
};

/// A fault that delays, drops or otherwise disturbs packets. Shares are in percent.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default, rename_all = "kebab-case")]
pub struct Packets {
    /// The possible targets; each injection chooses one. If the list is empty, the choices are one node, a minority, all nodes,
    /// and the leader (if the system has a leader). With fewer than three nodes, these choices exclude a minority and all nodes.
    #[serde(
        deserialize_with = "one_or_many",
        skip_serializing_if = "Vec::is_empty"
    )]
    pub(crate) at: Vec<Aim>,
    /// The delay of each packet.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) delay: Option<Time>,
    /// The variation of the delay.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) jitter: Option<Time>,
    /// The distribution of the delay: uniform, normal or pareto.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) distribution: Option<Distribution>,
    /// The share of lost packets.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) loss: Option<f64>,
    /// The share of packets that arrive twice.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) duplicate: Option<f64>,
    /// The share of packets that overtake others.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) reorder: Option<f64>,
    /// The share of packets with a flipped bit.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) corrupt: Option<f64>,
    /// Whether the checksums of corrupted packets are recomputed, so that only the system under test can notice the damage.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) undetected: bool,
    /// The bandwidth limit, such as `1mbit`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) rate: Option<Rate>,
    /// Whether only packets to the target nodes are affected, and not those from them.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) one_way: bool,
    /// The affected TCP and UDP ports, as for `partition`. The default is all packets.
    #[serde(skip_serializing_if = "Ports::is_all")]
    pub(crate) ports: Ports,
    /// Whether the link between schism's clients and the target nodes is affected too, or `only` that link, as for `partition`.
    #[serde(skip_serializing_if = "Clients::are_spared")]
    pub(crate) clients: Clients,
}

/// The delay that is used if `reorder` is set without `delay`. Reordering needs a delay, because a packet can overtake another
/// packet only if that other packet is delayed.
const REORDER_DELAY: Duration = Duration::from_millis(10);
/// The longest allowed delay. A longer one would exceed most timeouts, including that of the probe that verifies the fault.
const LONGEST: Duration = Duration::from_secs(1);

impl Packets {
    fn shares(&self) -> [(&'static str, Option<f64>); 4] {
        [
            ("loss", self.loss),
            ("duplicate", self.duplicate),
            ("reorder", self.reorder),
            ("corrupt", self.corrupt),
        ]
    }

    /// Returns the effects that the user has set, if any.
    fn said(&self) -> Effect {
        let time = |time: Option<Time>| time.map_or(Duration::ZERO, |Time(duration)| duration);
        let mut effect = Effect {
            delay: time(self.delay),
            jitter: time(self.jitter),
            distribution: self.distribution.unwrap_or_default(),
            loss: self.loss.unwrap_or_default(),
            duplicate: self.duplicate.unwrap_or_default(),
            reorder: self.reorder.unwrap_or_default(),
            corrupt: self.corrupt.unwrap_or_default(),
            undetected: self.undetected,
            rate: self.rate,
        };
        if effect.reorder > 0.0 && effect.delay.is_zero() {
            effect.delay = REORDER_DELAY;
        }
        effect
    }

    fn effect(&self, own_links: bool, rng: &mut Pcg64) -> Effect {
        let said = self.said();
        match (said.is_nothing(), own_links) {
            (false, _) => said,
            (true, false) => drawn(rng),
            (true, true) => drawn_for_own_links(rng),
        }
    }

    /// Returns whether the settings only use delay, jitter and loss. A system that controls its links itself supports no other
    /// effects.
    fn only_slow(&self) -> bool {
        let known = Self {
            at: self.at.clone(),
            delay: self.delay,
            jitter: self.jitter,
            loss: self.loss,
            one_way: self.one_way,
            ports: self.ports.clone(),
            clients: self.clients,
            ..Self::default()
        };
        *self == known
    }
}

/// Chooses one effect. It is strong enough to be noticed and measured, and weak enough for the system to keep working.
fn drawn(rng: &mut Pcg64) -> Effect {
    let ms = Duration::from_millis;
    let nothing = Effect::default();
    match rng.random_range(0..7) {
        0 => Effect {
            delay: ms(rng.random_range(2..=10) * 10),
            jitter: ms(10),
            distribution: Distribution::Normal,
            ..nothing
        },
        1 => Effect {
            delay: ms(200),
            jitter: ms(50),
            distribution: Distribution::Pareto,
            ..nothing
        },
        2 => Effect {
            loss: f64::from(rng.random_range(1..=6) * 5),
            ..nothing
        },
        3 => Effect {
            duplicate: 30.0,
            ..nothing
        },
        4 => Effect {
            delay: REORDER_DELAY,
            reorder: 25.0,
            ..nothing
        },
        5 => Effect {
            corrupt: 15.0,
            ..nothing
        },
        _ => Effect {
            rate: Some(Rate(1_000_000)),
            ..nothing
        },
    }
}

/// Chooses one effect for a system that controls its links itself: a delay or a loss.
fn drawn_for_own_links(rng: &mut Pcg64) -> Effect {
    let nothing = Effect::default();
    match rng.random_range(0..2) {
        0 => Effect {
            delay: Duration::from_millis(rng.random_range(4..=10) * 10),
            jitter: Duration::from_millis(10),
            ..nothing
        },
        _ => Effect {
            loss: f64::from(rng.random_range(2..=6) * 5),
            ..nothing
        },
    }
}

const DEFAULTS: [Aim; 4] = [Aim::Leader, Aim::One, Aim::Minority, Aim::All];

fn defaults(has_leader: bool, nodes: usize) -> &'static [Aim] {
    let few = nodes < 3;
    match (has_leader && nodes > 1, few) {
        (true, true) => &DEFAULTS[..2],
        (true, false) => &DEFAULTS,
        (false, true) => &DEFAULTS[1..2],
        (false, false) => &DEFAULTS[1..],
    }
}

impl Fault for Packets {
    fn about(&self) -> About {
        About {
            does: "delays, drops, duplicates, reorders, corrupts or slows down packets between nodes, or between them and the clients",
            needs: "tc netem, or iptables with NFQUEUE, and root on the nodes; or a system that delays and loses messages itself",
            verified: "pings between the nodes are late, lost, duplicated, reordered, corrupted or slow, as requested. At a port and on the clients' link, TCP handshakes are late, lost or reordered, and those at another port are not; for the other effects there, packets are counted",
            healed: "the fault's NFQUEUE rules and queue, or its qdisc, are removed, and pings behave as before",
        }
    }

    fn check(&self, case: &mut Case<'_>) {
        case.aims(&self.at);
        for (name, share) in self.shares() {
            if share.is_some_and(|share| !(0.0..=100.0).contains(&share)) {
                case.refuse(
                    format!("{name} must be a percentage"),
                    format!("write `{name}: 20`, or any number up to 100"),
                );
            }
        }
        let said = self.said();
        if said.delay + said.jitter > LONGEST {
            case.refuse(
                "packets can be delayed by at most one second",
                "use `partition` to block packets completely",
            );
        }
        if said.jitter.is_zero() && self.distribution.is_some() {
            case.refuse(
                "`distribution` has no effect without `jitter`",
                "set `jitter` as well",
            );
        }
        if said.corrupt <= 0.0 && self.undetected {
            case.refuse(
                "`undetected` has no effect without `corrupt`",
                "set `corrupt` as well",
            );
        }
        self.ports.check(case);
        let own_links = case.system.net().is_some_and(|net| net.slows());
        if own_links && !(self.ports.is_all() && self.clients.are_spared()) {
            case.refuse(
                format!(
                    "{} controls its links itself, and can only slow whole links between nodes",
                    case.system.name()
                ),
                "leave `ports` and `clients` out, or use a lab, hosts or containers",
            );
        } else if self.clients.check(case, &self.ports) {
            case.shaper();
        }
        if self.clients == Clients::Only && self.at.iter().any(|it| it.write().contains(BETWEEN)) {
            case.refuse(
                format!("`clients: only` hits no link between nodes, which {BETWEEN} names"),
                "name only the nodes whose clients are hit",
            );
        }
        if own_links && !self.only_slow() {
            case.refuse(
                format!(
                    "the links of {} can only delay and drop messages",
                    case.system.name()
                ),
                "use `delay`, `jitter` and `loss`, or another target",
            );
        }
        let shaper = case.capabilities.shaper.clone();
        let impossible = shaper.filter(|shaper| shaper.means(&said).is_none());
        if let Some((why, setting)) = impossible.and_then(|shaper| shaper.beyond_netem(&said)) {
            case.refuse(
                format!("{why}, and there is no NFQUEUE here"),
                format!("leave `{setting}` out"),
            );
        }
    }

    choice::aims!();

    fn wants_leader(&self, nodes: usize, has_leader: bool, seed: u64) -> bool {
        let mut rng = Pcg64::seed_from_u64(seed);
        choice::draw(&self.at, defaults(has_leader, nodes), &mut rng) == Aim::Leader
    }

    fn plan(&self, view: &View<'_>, seed: u64) -> Result<Plan, Skip> {
        let size = view.nodes.len();
        let only_clients = self.clients.are_alone(size);
        if size < 2 && !only_clients {
            return Err(Skip("a single node has no links".into()));
        }
        let mut rng = Pcg64::seed_from_u64(seed);
        let aim = choice::draw(&self.at, defaults(view.has_leader, size), &mut rng);
        let effect = self.effect(view.own_links, &mut rng);
        let mut notes = Vec::new();
        let (aim, far) = match aim.nodes().map(super::grouped::ends) {
            Some((near, far)) => (Aim::Nodes(near), far),
            None => (aim, None),
        };
        let is_far = |i: usize| {
            far.as_ref()
                .is_none_or(|it| it.contains(&view.nodes[i].name))
        };
        let names = aimed(&aim, view, &mut rng, &mut notes)?;
        let at = |i: usize| names.contains(&view.nodes[i].name);
        let mut effects = Effects::new();
        for from in (0..size).filter(|_| !only_clients) {
            for to in (0..size).filter(|to| *to != from) {
                if at(to) && is_far(from) || at(from) && is_far(to) && !self.one_way {
                    effects.insert((from, to), effect.clone());
                }
            }
        }
        let targets = self
            .clients
            .targets((view, size), &names, &self.ports, &mut notes)?;
        let (called, client_ports, of_clients) = clients::describe(&targets);
        let (way, of_clients) = match self.one_way {
            true => ("on the way to", format!("from the clients to {of_clients}")),
            false => (
                "to and from",
                format!("between the clients and {of_clients}"),
            ),
        };
        let ports = self.ports.named();
        let mut plan = Plan::new(Kind::Packets, format!("{effect}, "));
        if only_clients {
            plan.what += &of_clients;
            (plan.nodes, plan.ports) = (called, client_ports);
        } else {
            plan.what += &format!("{way} {{{}}}", names.join(" "));
            plan.what
                .extend(far.map(|it| format!(", only on the links with {{{}}}", it.join(" "))));
            plan.what
                .extend((!ports.is_empty()).then(|| format!(", {} only", Listed(ports))));
            plan.what
                .extend((!called.is_empty()).then(|| format!(", and {of_clients}")));
            (plan.nodes, plan.ports) = (names, ports.to_vec());
        }
        plan.notes = notes;
        let place = |node| view.nodes.iter().position(|it| it == node);
        let clients = Vec::from_iter(targets.iter().filter_map(|it| Some((place(it.node)?, it))));
        let back = if self.one_way {
            Effect::default()
        } else {
            effect.clone()
        };
        let wanted = Wanted {
            effects,
            ports,
            clients,
            on_clients: [effect, back],
        };
        match &view.capabilities.shaper {
            Some(shaper) if hosts::are_shared(view, |it| shaper.addresses_of(it)) => {
                hosts::shape(plan, view, seed, wanted)
            }
            _ => shaping::shape(plan, Layer::Packets, view, seed, &wanted),
        }
    }
}

/// Returns the nodes whose links are affected, in the cluster's order.
pub(super) fn aimed(
    aim: &Aim,
    view: &View<'_>,
    rng: &mut Pcg64,
    notes: &mut Vec<String>,
) -> Result<Vec<String>, Skip> {
    let all = view.names();
    let some = |count: usize, rng: &mut Pcg64| {
        let mut drawn = all.clone();
        drawn.shuffle(rng);
        drawn.truncate(count);
        drawn
    };
    let names = match aim {
        Aim::Leader => vec![choice::leader(view, rng, notes)?],
        Aim::Nodes(names) => {
            for name in names {
                view.node(name)?;
            }
            names.clone()
        }
        Aim::One => vec![all.choose(rng).expect("a cluster has a node").clone()],
        Aim::Minority if all.len() < 3 => {
            return Err(Skip(format!("{} nodes have no minority", all.len())));
        }
        Aim::Minority => some((all.len() - 1) / 2, rng),
        Aim::Majority => some(all.len() / 2 + 1, rng),
        Aim::All => all.clone(),
    };
    Ok(all.into_iter().filter(|n| names.contains(n)).collect())
}
