//! Finds cycles in the graph of transactions: in each strongly connected component, the shortest cycle of each class.
//!
//! An edge of the graph says that one transaction comes before another. A cycle is therefore a contradiction: each of its
//! transactions would have to come before itself. An anti-dependency (rw edge) leads from a transaction that read a value to the
//! transaction that overwrote that value. The class of a cycle depends on how many anti-dependencies the cycle has:
//! - none: G0 or G1c;
//! - one: G-single;
//! - several, but no two in a row: G-nonadjacent, which snapshot isolation excludes (Cerone & Gotsman 2018);
//! - two in a row: G2.
//!
//! For each class, the search first uses only the edges that follow from reads and writes. Then it adds the edges for the order
//! within each session, and then the edges for the order in real time.
//!
//! It takes linear time to decide whether there is a cycle at all. Finding the shortest cycle of a class (a [`Hunt`]) may
//! take much longer, so each of these searches has a budget of steps.

use super::{
    Anomaly, CycleKind, Tier,
    graph::{Edge, Graph, Label},
    hunt::Hunt,
    scc::components,
};

/// A cycle, as edges from transaction to transaction.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Cycle {
    pub(super) anomaly: Anomaly,
    pub(super) edges: Vec<(u32, u32, Label)>,
    /// The number of other components with a cycle of this class.
    pub(super) more: u64,
    /// The edges of the earliest cycle among them, if that came before this one.
    pub(super) earliest: Option<Vec<(u32, u32, Label)>>,
}

/// The cycles that were found, and the classes whose search was not completed.
#[derive(Debug, Default)]
pub(super) struct Cycles {
    pub(super) found: Vec<Cycle>,
    pub(super) undecided: Vec<Anomaly>,
    /// The number of components with a cycle.
    pub(super) components: u64,
}

const KINDS: [CycleKind; 5] = [
    CycleKind::G0,
    CycleKind::G1c,
    CycleKind::GSingle,
    CycleKind::GNonadjacent,
    CycleKind::G2Item,
];
const TIERS: [Tier; 3] = [Tier::Plain, Tier::Session, Tier::Realtime];

/// Searches the whole graph. `steps` limits the work of each search in a component. `certain` returns whether a transaction was
/// acknowledged as committed.
pub(super) fn search(graph: &Graph, steps: u64, certain: impl Fn(u32) -> bool) -> Cycles {
    search_through(graph, None, steps, certain)
}

/// Does the same, but with `through` it finds only the cycles that have an anti-dependency with that label.
pub(super) fn search_through(
    graph: &Graph,
    through: Option<Label>,
    steps: u64,
    certain: impl Fn(u32) -> bool,
) -> Cycles {
    let mut cycles = Cycles::default();
    let (component, count) = components(graph.with(u16::MAX));
    if count == graph.nodes() {
        return cycles;
    }
    let mut sizes = vec![0u32; count as usize];
    component.iter().for_each(|c| sizes[*c as usize] += 1);
    let mut members: Vec<(u32, u32)> = component
        .iter()
        .enumerate()
        .filter(|(_, c)| sizes[**c as usize] > 1)
        .map(|(node, c)| (*c, node as u32))
        .collect();
    members.sort_unstable();
    let mut local = vec![0u32; graph.nodes() as usize];
    for group in members.chunk_by(|a, b| a.0 == b.0) {
        cycles.components += 1;
        let nodes: Vec<u32> = group.iter().map(|(_, node)| *node).collect();
        let part = part(graph, &component, &nodes, &mut local);
        let mut found = Vec::new();
        for (t, tier) in TIERS.into_iter().enumerate() {
            for kind in KINDS
                .into_iter()
                .filter(|kind| through.is_none() || *kind >= CycleKind::GSingle)
            {
                let implied = |other: &Cycle| match other.anomaly {
                    Anomaly::Cycle(k, t) => k <= kind && t <= tier,
                    _ => false,
                };
                let always = tier == Tier::Plain && kind <= CycleKind::GSingle;
                if !always && found.iter().any(implied) {
                    continue;
                }
                let mut hunt = Hunt::new(&part, kind, t, steps).through(through);
                let best = hunt.run();
                if hunt.exhausted && best.is_none() {
                    cycles.undecided.push(Anomaly::Cycle(kind, tier));
                }
                if let Some(edges) = best {
                    let name = |(a, b, l): &(u32, u32, Label)| {
                        (nodes[*a as usize], nodes[*b as usize], *l)
                    };
                    let edges: Vec<(u32, u32, Label)> = edges.iter().map(name).collect();
                    if found.iter().any(|other: &Cycle| other.edges == edges) {
                        continue;
                    }
                    found.push(Cycle {
                        anomaly: classify(&edges, &certain),
                        edges,
                        more: 0,
                        earliest: None,
                    });
                }
            }
        }
        for cycle in found {
            cycles.add(cycle);
        }
    }
    cycles.undecided.sort_unstable();
    cycles.undecided.dedup();
    cycles
}

impl Cycles {
    fn add(&mut self, cycle: Cycle) {
        let last = |edges: &[(u32, u32, Label)]| edges.iter().map(|e| e.0).max();
        let rank = |c: &Cycle| (c.edges.len(), last(&c.edges));
        match self.found.iter_mut().find(|c| c.anomaly == cycle.anomaly) {
            None => self.found.push(cycle),
            Some(best) => {
                let more = best.more + 1;
                let mut earliest = best.earliest.take().unwrap_or_else(|| best.edges.clone());
                if last(&cycle.edges) < last(&earliest) {
                    earliest.clone_from(&cycle.edges);
                }
                if rank(&cycle) < rank(best) {
                    *best = cycle;
                }
                best.more = more;
                best.earliest = (earliest != best.edges).then_some(earliest);
            }
        }
    }
}

/// Returns the anomaly of a cycle.
///
/// A transaction of unknown outcome is assumed to have committed if another transaction read from it. If the assumption is wrong,
/// that read was an aborted read. So if a G0 cycle contains a transaction that is not `certain`, the history shows either G0 or an
/// aborted read. The cycle is then reported as G1c, because every level that excludes G1c also excludes G0 and aborted reads.
pub(super) fn classify(edges: &[(u32, u32, Label)], certain: impl Fn(u32) -> bool) -> Anomaly {
    let labels = || edges.iter().map(|edge| edge.2);
    let after = labels().cycle().skip(1);
    let adjacent = labels().zip(after).any(|(a, b)| a.is_rw() && b.is_rw());
    let kind = match labels().filter(|label| label.is_rw()).count() {
        0 if labels().any(|label| label == Label::Wr) => CycleKind::G1c,
        0 => CycleKind::G0,
        1 => CycleKind::GSingle,
        _ if adjacent => CycleKind::G2Item,
        _ => CycleKind::GNonadjacent,
    };
    let tier = |label| match label {
        Label::Ww | Label::Wr | Label::Rw | Label::WwNext | Label::RwNext => Tier::Plain,
        Label::Process | Label::RwSession | Label::WwSession => Tier::Session,
        Label::Realtime | Label::RwRealtime | Label::WwRealtime => Tier::Realtime,
    };
    let doubtful = || edges.iter().any(|(txn, ..)| !certain(*txn));
    match (kind, labels().map(tier).max().unwrap_or(Tier::Plain)) {
        (CycleKind::G0, Tier::Plain) if doubtful() => Anomaly::Cycle(CycleKind::G1c, Tier::Plain),
        (kind, tier) => Anomaly::Cycle(kind, tier),
    }
}

/// Returns a component as a separate graph. The nodes keep their order, so the transactions still have lower numbers than the
/// auxiliary nodes, as `Graph` requires.
fn part(graph: &Graph, component: &[u32], nodes: &[u32], local: &mut [u32]) -> Graph {
    for (i, node) in nodes.iter().enumerate() {
        local[*node as usize] = i as u32;
    }
    let mut edges = Vec::new();
    for node in nodes {
        for (to, label) in graph.from(*node) {
            if component[to as usize] == component[*node as usize] {
                edges.push(Edge {
                    from: local[*node as usize],
                    to: local[to as usize],
                    label,
                });
            }
        }
    }
    let txns = nodes.iter().filter(|node| graph.is_txn(**node)).count();
    Graph::new(txns as u32, nodes.len() as u32, edges.iter(), |_| true)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the cycles in a ring of `n` transactions, each connected to the next by an edge with `label`. The search runs on a
    /// stack of 256 KiB.
    fn ring(n: u32, label: Label) -> Cycles {
        let search = move || {
            let edge = |from| Edge {
                from,
                to: (from + 1) % n,
                label,
            };
            let edges: Vec<Edge> = (0..n).map(edge).collect();
            let graph = Graph::new(n, n, edges.iter(), |_| true);
            super::search(&graph, 3_000_000, |_| true)
        };
        let thread = std::thread::Builder::new().stack_size(256 << 10);
        let thread = thread.spawn(search).expect("the thread starts");
        thread.join().expect("the search fits on the small stack")
    }

    #[test]
    fn a_cycle_of_a_million_transactions_is_found_on_a_small_stack() {
        for (label, kind) in [(Label::Wr, CycleKind::G1c), (Label::Rw, CycleKind::G2Item)] {
            let cycles = ring(1_000_000, label);
            let [cycle] = &cycles.found[..] else {
                panic!("{} cycles", cycles.found.len());
            };
            assert_eq!(cycle.anomaly, Anomaly::Cycle(kind, Tier::Plain));
            assert_eq!(cycle.edges.len(), 1_000_000);
            assert_eq!(cycles.undecided, []);
        }
    }
}
