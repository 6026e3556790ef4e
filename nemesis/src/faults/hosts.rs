//! Nodes that share a host. Packets are told apart by their addresses, so a fault of the network hits the links between whole hosts.

use std::{collections::BTreeSet, net::IpAddr};

use control::{Cluster, Node};

use super::{
    links::Links,
    shapes::{AssignedShape, in_order},
    shaping::{self, Effects, Wanted},
};
use crate::{CLIENTS, Plan, Skip, View, net::Layer};

const ALONG: &str = "nodes that share a host share its links";
const WITHIN: &str = "these nodes share a host, within which no link can be hit";

/// Returns the first node on the host of this one, if that is another. Only the nodes of roles can share a host.
pub(crate) fn first_on_host<'a>(cluster: &'a Cluster, node: &Node) -> Option<&'a Node> {
    let is_placed =
        !cluster.layout().is_empty() && cluster.remote(&node.name).container().is_none();
    let first = cluster.nodes().iter().find(|it| it.address == node.address);
    first.filter(|it| is_placed && *it != node)
}

/// Returns whether two nodes share a host. Containers may have one address for clients, but the `filtered` ones differ.
pub(super) fn are_shared(view: &View<'_>, filtered: impl Fn(&Node) -> Vec<IpAddr>) -> bool {
    let mut each = view.nodes.iter().enumerate();
    !view.own_links
        && !view.system.layout().is_empty()
        && each.any(|(at, node)| {
            view.nodes[..at].iter().any(|it| {
                it.address == node.address
                    && filtered(it).iter().any(|ip| filtered(node).contains(ip))
            })
        })
}

/// Returns the names of all nodes on the hosts of the `named` ones.
fn along(view: &View<'_>, named: &[String]) -> Vec<String> {
    let is_hit = |node: &&Node| {
        view.nodes
            .iter()
            .any(|it| it.address == node.address && named.contains(&it.name))
    };
    view.nodes
        .iter()
        .filter(is_hit)
        .map(|it| it.name.clone())
        .collect()
}

/// Widens a partition to the links between the hosts of its nodes.
pub(super) fn cut<'a>(
    asked: &AssignedShape<'_>,
    view: &View<'a>,
    notes: &mut Vec<String>,
) -> Result<AssignedShape<'a>, Skip> {
    let host = |at: usize| &asked.order[at].address;
    let cuts = BTreeSet::from_iter(
        asked
            .links
            .cut()
            .map(|(a, b)| (host(a), host(b)))
            .filter(|(a, b)| a != b),
    );
    if cuts.is_empty() {
        return Err(Skip(WITHIN.to_owned()));
    }
    notes.push(ALONG.to_owned());
    let is_isolated = |node: &&Node| (0..asked.isolated).any(|at| *host(at) == node.address);
    let mut order = Vec::from_iter(view.nodes);
    order.sort_by_key(|it| !is_isolated(it));
    let mut wide = AssignedShape {
        isolated: order.partition_point(is_isolated),
        links: Links::keeping(order.len(), |a, b| {
            !cuts.contains(&(&order[a].address, &order[b].address))
        }),
        order,
        what: String::new(),
        isolates_leader: asked.isolates_leader,
        nodes: along(view, &asked.nodes),
    };
    let braces = |nodes: &Vec<usize>| format!("{{{}}}", in_order(view, &wide, nodes).join(" "));
    let (from, to) = wide
        .links
        .cut()
        .filter(|(a, b)| !wide.links.severed(*a, *b))
        .unzip::<_, _, Vec<_>, Vec<_>>();
    wide.what = match from.is_empty() {
        true => Vec::from_iter(wide.links.groups().iter().map(braces)).join(" | "),
        false => format!(
            "one way: what {} sends does not reach {}",
            braces(&from),
            braces(&to)
        ),
    };
    Ok(wide)
}

/// Plans effects on the packets between the hosts of these links. The first node of each host acts for it.
pub(super) fn shape(
    mut plan: Plan,
    view: &View<'_>,
    seed: u64,
    asked: Wanted<'_>,
) -> Result<Plan, Skip> {
    let (mut firsts, mut host) = (Vec::<Node>::new(), Vec::new());
    for node in view.nodes {
        let known = firsts.iter().position(|it| it.address == node.address);
        host.push(known.unwrap_or(firsts.len()));
        firsts.extend(known.is_none().then(|| node.clone()));
    }
    let mut effects = Effects::from_iter(
        asked
            .effects
            .iter()
            .map(|((a, b), it)| ((host[*a], host[*b]), it.clone())),
    );
    effects.retain(|(a, b), _| a != b);
    // The clients' links have ports, by which the nodes of a host are told apart.
    if !asked.effects.is_empty() {
        if effects.is_empty() {
            return Err(Skip(WITHIN.to_owned()));
        }
        plan.what.push_str(", with all nodes on their hosts");
        plan.nodes = along(view, &plan.nodes);
        plan.notes.push(ALONG.to_owned());
    }
    let clients = Vec::from_iter(asked.clients.iter().map(|(at, it)| (host[*at], *it)));
    let wanted = Wanted {
        effects,
        clients,
        ..asked
    };
    let mut plan = shaping::shape(
        plan,
        Layer::Packets,
        &View {
            nodes: &firsts,
            ..*view
        },
        seed,
        &wanted,
    )?;
    let all = || host.iter().copied().zip(view.nodes);
    let links = all().flat_map(|from| all().map(move |to| (from, to)));
    plan.shaped.retain(|(from, _)| from == CLIENTS);
    plan.shaped.extend(
        links
            .filter(|(a, b)| wanted.effects.contains_key(&(a.0, b.0)))
            .map(|(a, b)| (a.1.name.clone(), b.1.name.clone())),
    );
    Ok(plan)
}
