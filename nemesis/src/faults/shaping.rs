//! Plans delays, losses and other effects on packets, for the faults `packets` and `wan`. The input is the effect on each
//! directed link. The plan has the commands that cause these effects, and the measurements that verify them.

use std::collections::BTreeMap;

use super::{clients::Target, own_links, shaping_probes};
use crate::{
    ExclusiveResource,
    net::{Effect, Flow, Layer, Method},
    plan::{Action, Ask, CLIENTS, Expect, Plan, Probe, Role, Skip, View},
};

/// The effect on each affected link. A link is a pair `(from, to)` of indexes into the cluster's list of nodes.
pub(super) type Effects = BTreeMap<(usize, usize), Effect>;

/// The largest number of affected links to measure.
pub(super) const MOST_PROBES: usize = 10;
/// The largest number of unaffected links to measure.
pub(super) const MOST_INSIDE: usize = 5;

/// What a fault does to packets.
#[derive(Default)]
pub(super) struct Wanted<'a> {
    /// The effects on the links between nodes.
    pub(super) effects: Effects,
    /// The only ports of those links that are affected. An empty list means all packets.
    pub(super) ports: &'a [u16],
    /// The nodes whose link with the clients is affected, each with the index of the node that acts for its host.
    pub(super) clients: Vec<(usize, &'a Target<'a>)>,
    /// The effects on the packets from the clients, and on those to them.
    pub(super) on_clients: [Effect; 2],
}

/// Adds two things to a plan: the actions that cause these effects on the links, and the probes that measure the effects.
pub(super) fn shape(
    mut plan: Plan,
    layer: Layer,
    view: &View<'_>,
    seed: u64,
    wanted: &Wanted<'_>,
) -> Result<Plan, Skip> {
    let (effects, [from_clients, to_clients]) = (&wanted.effects, &wanted.on_clients);
    if view.own_links {
        return own_links::shape(plan, view, seed, effects);
    }
    let shaper = view
        .capabilities
        .shaper
        .as_deref()
        .ok_or_else(|| Skip("there is no way to shape traffic here".into()))?;
    // Use the same mechanism for all links, so that the fault behaves uniformly. The default is netem. If any effect needs schism's
    // own delayer (`schism node packets`, which runs on the receiving node), all links use the delayer.
    let mut means = Method::Netem;
    for effect in effects.values().chain(&wanted.on_clients) {
        let by = shaper.means(effect).ok_or_else(|| {
            let (why, _) = shaper.beyond_netem(effect).unwrap_or_default();
            Skip(format!("{why}, and there is no NFQUEUE here"))
        })?;
        if by == Method::Delayer {
            means = by;
        }
    }
    let (fault, mut counts) = (view.fault_name(), BTreeMap::new());
    for (at, node) in view.nodes.iter().enumerate() {
        let mut flows = Vec::new();
        for (link, effect) in effects {
            let (here, peer) = means.ends(*link);
            flows.extend(
                (here == at).then_some((Flow::Peer(&view.nodes[peer], wanted.ports), effect)),
            );
        }
        let targets = wanted.clients.iter().filter(|it| it.0 == at);
        let ports = Vec::from_iter(targets.flat_map(|it| it.1.own_ports()));
        if !ports.is_empty() {
            let clients = view.control_addresses;
            flows.push((Flow::FromClients(clients, &ports), from_clients));
            flows.extend(
                (!to_clients.is_nothing())
                    .then_some((Flow::ToClients(clients, &ports), to_clients)),
            );
        }
        if flows.is_empty() {
            continue;
        }
        let helper = view.helper(node)?;
        let own_seed = seed.wrapping_add(at as u64);
        let commands =
            shaper.shaping_commands((means, layer), &fault, (node, helper), own_seed, &flows);
        counts.insert(at, commands.count);
        plan.actions.push(Action {
            node: node.name.clone(),
            apply: commands.apply,
            undo: commands.undo,
            probe: Probe {
                role: Role::Rules,
                ask: Ask::On {
                    node: node.name.clone(),
                    command: commands.state,
                },
                during: Expect::Prints("in force".into()),
                after: Expect::Prints("gone".into()),
                link: None,
                needs: Vec::new(),
            },
        });
    }
    if means == Method::Netem {
        plan = plan.alone_with(&[ExclusiveResource::TrafficControl]);
    }
    let name = |i: &usize| view.nodes[*i].name.clone();
    let of_clients = wanted
        .clients
        .iter()
        .map(|it| (CLIENTS.to_owned(), it.1.node.name.clone()));
    plan.shaped = effects
        .keys()
        .map(|(a, b)| (name(a), name(b)))
        .chain(of_clients)
        .collect();
    plan.notes.push(match wanted.clients.is_empty() {
        true => format!("by {means}"),
        false => format!("by {means}, and for the clients on their nodes"),
    });
    plan.probes = shaping_probes::probes(view, (shaper, means), wanted, counts, &mut plan.notes)?;
    Ok(plan)
}
