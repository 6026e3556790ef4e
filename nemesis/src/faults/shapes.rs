//! Decides which node gets which position in a network partition of a given shape. For example, the shape `bridge` needs one node
//! that connects the two sides. Unless the user asks otherwise, the partition leaves a majority of the nodes working.

use control::Node;
use rand::{RngExt, seq::SliceRandom};
use rand_pcg::Pcg64;

use super::{choice, grouped, links::Links};
use crate::{
    at::Shape,
    plan::{Skip, View},
};

/// Returns the default shapes. They leave a working majority, as far as the size of the cluster allows it.
pub(super) fn defaults(size: usize, has_leader: bool) -> &'static [Shape] {
    const ALL: [Shape; 6] = [
        Shape::Leader,
        Shape::One,
        Shape::OneWay,
        Shape::Minority,
        Shape::Bridge,
        Shape::Ring,
    ];
    let last = match size {
        ..3 => 3,
        3 => 5,
        _ => 6,
    };
    &ALL[usize::from(!has_leader)..last]
}

/// A shape with nodes assigned to it.
pub(super) struct AssignedShape<'a> {
    /// All nodes, ordered by their side of the partition. If the shape isolates some nodes, these come first.
    pub(super) order: Vec<&'a Node>,
    /// The number of isolated nodes.
    pub(super) isolated: usize,
    pub(super) links: Links,
    pub(super) what: String,
    /// Whether the isolated node is the leader.
    pub(super) isolates_leader: bool,
    /// The nodes that the fault targets, in the cluster's order: all nodes for a ring, a bridge or halves, else the isolated ones.
    pub(super) nodes: Vec<String>,
}

/// Assigns nodes to the places in a shape.
pub(super) fn drawn<'a>(
    shape: &Shape,
    view: &View<'a>,
    rng: &mut Pcg64,
    notes: &mut Vec<String>,
) -> Result<AssignedShape<'a>, Skip> {
    if let Shape::Nodes(names) = shape
        && let (near, Some(far)) = grouped::ends(names)
    {
        return between(view, near, &far);
    }
    let size = view.nodes.len();
    let mut order: Vec<&Node> = view.nodes.iter().collect();
    order.shuffle(rng);
    let minority = (size - 1) / 2;
    let (impaired, spare) = (view.impaired(), view.spare());
    // Cut off healthy nodes only if a working majority would remain. Otherwise, choose among the nodes that another fault has
    // already impaired.
    let crowded = (view.tight || !impaired.is_empty()) && spare == 0;
    if crowded && impaired.is_empty() {
        return Err(Skip(format!(
            "{}, no more links may be cut",
            choice::already(view)
        )));
    }
    if *shape == Shape::Ring && !impaired.is_empty() {
        return Err(Skip(format!(
            "{}, a ring would leave no majority",
            choice::already(view)
        )));
    }
    let few = match (impaired.len(), crowded) {
        (0, _) => minority,
        (n, true) => n.min(minority),
        (_, false) => spare,
    };
    if matches!(shape, Shape::One | Shape::Minority | Shape::OneWay) {
        if crowded && view.own_links {
            return Err(Skip(
                "the only nodes that may be cut off are already killed, paused or cut off, so no probe could show the cut".into(),
            ));
        }
        order.sort_by_key(|n| impaired.contains(n.name.as_str()) != crowded);
    }
    let mut mute = false;
    let (isolated, links) = match shape {
        Shape::One => (1, Links::split(size, 1)),
        Shape::Halves => (size / 2, Links::split(size, size / 2)),
        Shape::Minority if minority == 0 => {
            return Err(Skip(format!("{size} nodes have no minority")));
        }
        Shape::Minority => {
            let left = rng.random_range(1..=minority).min(few);
            (left, Links::split(size, left))
        }
        Shape::Ring => (
            0,
            Links::ring(size).ok_or_else(|| Skip("a ring needs four nodes".into()))?,
        ),
        Shape::Bridge if size < 3 => return Err(Skip("a bridge needs three nodes".into())),
        Shape::Bridge => {
            // The node that connects the two parts must be healthy.
            order.sort_by_key(|n| !impaired.contains(n.name.as_str()));
            (0, Links::bridge(size))
        }
        Shape::OneWay => {
            let left = rng.random_range(1..=minority.max(1)).min(few.max(1));
            mute = rng.random();
            (left, Links::one_way(size, left, mute))
        }
        Shape::Leader => {
            let leader = choice::leader(view, rng, notes)?;
            choice::affordable(view, &leader)?;
            order.sort_by_key(|n| n.name != leader);
            (1, Links::split(size, 1))
        }
        Shape::Nodes(names) => {
            for name in names {
                view.node(name)?;
            }
            order.sort_by_key(|n| !names.contains(&n.name));
            let left = order.iter().filter(|n| names.contains(&n.name)).count();
            if left == size {
                return Err(Skip("a partition needs a node on its other side".into()));
            }
            (left, Links::split(size, left))
        }
    };
    let part = |nodes: &[&Node]| -> Vec<String> {
        view.names()
            .into_iter()
            .filter(|name| nodes.iter().any(|n| n.name == *name))
            .collect()
    };
    let braces = |nodes: &[&Node]| format!("{{{}}}", part(nodes).join(" "));
    let (what, nodes) = match shape {
        Shape::Ring => {
            let names: Vec<_> = order.iter().map(|n| n.name.as_str()).collect();
            (
                format!("ring of majorities: {} - {}", names.join(" - "), names[0]),
                view.names(),
            )
        }
        Shape::Bridge => {
            let middle = size / 2;
            (
                format!(
                    "{} - {} - {}",
                    braces(&order[..middle]),
                    order[middle].name,
                    braces(&order[middle + 1..])
                ),
                view.names(),
            )
        }
        Shape::OneWay => {
            let (few, rest) = (braces(&order[..isolated]), braces(&order[isolated..]));
            let what = if mute {
                format!("one way: what {few} sends does not reach {rest}")
            } else {
                format!("one way: what {rest} sends does not reach {few}")
            };
            (what, part(&order[..isolated]))
        }
        Shape::Halves => (
            format!(
                "{} | {}",
                braces(&order[..isolated]),
                braces(&order[isolated..])
            ),
            view.names(),
        ),
        Shape::Leader => (
            format!("{} (leader) | {}", braces(&order[..1]), braces(&order[1..])),
            part(&order[..1]),
        ),
        Shape::One | Shape::Minority | Shape::Nodes(_) => (
            format!(
                "{} | {}",
                braces(&order[..isolated]),
                braces(&order[isolated..])
            ),
            part(&order[..isolated]),
        ),
    };
    Ok(AssignedShape {
        order,
        isolated,
        links,
        what,
        nodes,
        isolates_leader: matches!(shape, Shape::Leader),
    })
}

/// Cuts only the links between two sets of nodes.
fn between<'a>(
    view: &View<'a>,
    near: Vec<String>,
    far: &[String],
) -> Result<AssignedShape<'a>, Skip> {
    let mut order = Vec::from_iter(view.nodes);
    order.sort_by_key(|it| !near.contains(&it.name));
    let crosses =
        |a: usize, b: usize| near.contains(&order[a].name) && far.contains(&order[b].name);
    let links = Links::keeping(order.len(), |a, b| !crosses(a, b) && !crosses(b, a));
    if links.cut().next().is_none() {
        return Err(Skip("both ends are the same node".into()));
    }
    let far = Vec::from_iter(
        far.iter()
            .filter(|it| near != [it.as_str()])
            .map(String::as_str),
    );
    let what = format!("between {{{}}} and {{{}}}", near.join(" "), far.join(" "));
    Ok(AssignedShape {
        order,
        isolated: near.len(),
        links,
        what,
        nodes: near,
        isolates_leader: false,
    })
}

/// Returns the names of the nodes in `group`, in the cluster's order. `group` holds indices into `drawn.order`.
pub(super) fn in_order(view: &View<'_>, drawn: &AssignedShape<'_>, group: &[usize]) -> Vec<String> {
    view.names()
        .into_iter()
        .filter(|name| group.iter().any(|i| drawn.order[*i].name == *name))
        .collect()
}
