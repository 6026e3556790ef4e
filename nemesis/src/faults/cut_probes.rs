//! Plans the probes (checks on the nodes) that verify a network partition. While the partition is in force, connections across
//! the cut must fail, and all other connections must succeed. Where a connection attempt cannot prove the cut, a probe checks
//! that the packet filters have counted dropped packets.

use control::{Manner, Node, Protocol};
use rand::seq::SliceRandom;
use rand_pcg::Pcg64;

use super::shapes::AssignedShape;
use crate::{
    DISCARD,
    plan::{Action, Ask, CLIENTS, Expect, Probe, Role, View},
};

/// The limit on the number of probes. It applies separately to cut links and to working links. In a large cluster, probing all
/// links could take longer than the fault lasts.
const MOST_PROBES: usize = 30;

/// Returns the nodes whose processes must be running for a probe between `nodes` to get an answer. The result is all of `nodes`
/// in two cases: if the system under test cuts links inside its own processes, or if any node of the cluster is a container.
/// Otherwise, the result is empty.
pub(super) fn needs(view: &View<'_>, nodes: &[&Node]) -> Vec<String> {
    if view.own_links || view.net.is_some_and(|net| net.ends_with_processes()) {
        nodes.iter().map(|n| n.name.clone()).collect()
    } else {
        Vec::new()
    }
}

/// Returns the probes of a partition. For each link, the sender tries to reach the receiver. The attempt must fail across a
/// two-way cut, and succeed if the link is not cut.
///
/// In three cases, such an attempt does not prove a cut:
/// - Across a one-way cut, the attempt fails in both directions, since either the packets or the answers are lost.
/// - If the cut rejects packets instead of dropping them, the sender takes the refusal for an answer from the receiver.
/// - For protocols other than TCP, the receiver may stay silent even if the link works.
///
/// In these cases, the attempt only serves to send packets, and the proof is the number of packets that the receiver has dropped.
///
/// A cut may be limited to some ports or to one protocol. The attempt then uses the first of those ports, or that protocol. If
/// the cut spares a TCP port that is known to be open, another probe checks that the link still works at that port.
#[expect(
    clippy::too_many_arguments,
    reason = "the probes depend on all parts of the plan"
)]
pub(super) fn probes(
    fault: &str,
    manner: &Manner,
    view: &View<'_>,
    drawn: &AssignedShape<'_>,
    isolated: &[&Node],
    actions: &[Action],
    rng: &mut Pcg64,
    notes: &mut Vec<String>,
) -> Vec<Probe> {
    let net = view
        .net
        .expect("a partition is only planned if links can be cut");
    let mut across = Vec::new();
    let mut inside = Vec::new();
    let other = manner.protocol.filter(|by| *by != Protocol::Tcp);
    let silent = !manner.reject && other.is_none();
    let forwarded = |node: &Node| view.capabilities.forwarded.get(&node.name).cloned();
    let mut counted = manner.reject || isolated.iter().any(|it| forwarded(it).is_some());
    let try_cut = |from: &Node, to: &Node| {
        let port = manner.ports.first();
        if let Some(by) = other {
            let port = port.copied().unwrap_or(DISCARD);
            return net
                .sends(from, to, by, port)
                .unwrap_or_else(|| net.reaches(from, to));
        }
        let at_port = match port {
            Some(port) => net.reaches_port(from, to, *port),
            // Also try the port that serves clients. Packets to that port may take another route, such as into a container, and
            // the cut must stop them too.
            None => match (view.client_port)(to) {
                0 => None,
                port => net.crosses(from, to, port),
            },
        };
        at_port.unwrap_or_else(|| net.reaches(from, to))
    };
    for (a, from) in drawn.order.iter().enumerate() {
        for (b, to) in drawn.order.iter().enumerate() {
            if a == b {
                continue;
            }
            let (role, during) = if drawn.links.whole(a, b) {
                (Role::Inside, Expect::Succeeds)
            } else if drawn.links.severed(a, b) && silent {
                (Role::Across, Expect::Fails)
            } else {
                counted = true;
                (Role::Across, Expect::Anything)
            };
            let probe = |role, command, during| Probe {
                role,
                ask: Ask::On {
                    node: from.name.clone(),
                    command,
                },
                during,
                after: Expect::Succeeds,
                link: Some((from.name.clone(), to.name.clone())),
                needs: needs(view, &[from, to]),
            };
            if role == Role::Inside {
                inside.push(probe(role, net.reaches(from, to), during));
            } else {
                across.push(probe(role, try_cut(from, to), during));
                let spared = match (other, &manner.ports[..]) {
                    (Some(_), _) => Some(net.reaches(from, to)),
                    (None, []) => None,
                    (None, ports) => net.reaches_beside(from, to, ports),
                };
                inside.extend(spared.map(|it| probe(Role::Inside, it, Expect::Succeeds)));
            }
        }
    }
    for (list, which) in [
        (&mut across, "across the cut"),
        (&mut inside, "that must still work"),
    ] {
        if list.len() > MOST_PROBES {
            notes.push(format!(
                "only {MOST_PROBES} of {} links {which} are probed, chosen by the seed",
                list.len()
            ));
            list.shuffle(rng);
            list.truncate(MOST_PROBES);
        }
        list.sort_by(|a, b| a.link.cmp(&b.link));
    }
    let mut all = across;
    all.append(&mut inside);
    if counted {
        for action in actions {
            let node = view
                .node(&action.node)
                .expect("the view has every node of the plan");
            all.push(Probe {
                role: Role::Dropped,
                ask: Ask::On {
                    node: node.name.clone(),
                    command: net.dropped(fault, node),
                },
                during: Expect::Positive,
                after: Expect::Anything,
                link: None,
                needs: needs(view, &[node]),
            });
        }
    }
    if !view.own_links {
        // If the cut rejects packets, a refused connection proves nothing: the refusal may come from the packet filter, or from a
        // node that is still reachable. The proof is then the number of packets that the node has dropped.
        // A forwarded port accepts a connection before it knows whether the node does, so the same holds for it.
        for node in isolated {
            let during = match manner.reject || forwarded(node).is_some() {
                true => Expect::Anything,
                false => Expect::Fails,
            };
            let (address, port) =
                forwarded(node).unwrap_or_else(|| (node.address.clone(), (view.client_port)(node)));
            all.push(Probe {
                role: Role::Client,
                ask: Ask::Connect { address, port },
                during,
                after: Expect::Succeeds,
                link: Some((CLIENTS.into(), node.name.clone())),
                needs: Vec::new(),
            });
        }
    }
    all
}
