//! Finds the shortest cycle of one class (G0, G1c, G-single and so on: see `cycles`) in one strongly connected component of the
//! graph of transactions.
//!
//! All cycles of a class contain a certain kind of edge:
//!
//! - G0: an edge between two writes.
//! - G1c: an edge from a write to a read.
//! - The other classes: an anti-dependency (rw), which leads from a read to the write that replaced the value.
//!
//! For each edge of that kind, a breadth-first search looks for a path from the end of the edge back to its start. The path must be
//! shorter than the best cycle so far. Closed walks that visit a node twice are not reported, because they contain a shorter cycle
//! of the same class or of a weaker one. The search takes O(edges²) time in the worst case, and stops when its budget runs out.

use super::{
    CycleKind, Tier,
    graph::{Graph, Label},
    scc::components,
};

const ORDERS: [u16; 3] = [
    0,
    Label::Process.bit(),
    Label::Process.bit() | Label::Realtime.bit(),
];
const RW: [u16; 3] = [
    Label::Rw.bit() | Label::RwNext.bit(),
    Label::Rw.bit() | Label::RwNext.bit() | Label::RwSession.bit(),
    Label::Rw.bit() | Label::RwNext.bit() | Label::RwSession.bit() | Label::RwRealtime.bit(),
];
/// The labels of the write-write edges that rely on a guarantee: a transaction has seen every version that it replaces. The search
/// for dirty writes (G0) and circular information flow (G1c) does not use these edges. The reason is that G0 and G1c are forbidden
/// even at weak isolation levels, where the guarantee may not hold.
const NEXT: [u16; 3] = [
    Label::WwNext.bit(),
    Label::WwNext.bit() | Label::WwSession.bit(),
    Label::WwNext.bit() | Label::WwSession.bit() | Label::WwRealtime.bit(),
];
const WW: u16 = Label::Ww.bit();
const WR: u16 = Label::Wr.bit();

/// Returns the labels of all edges that are certain, provided that a transaction has seen every version that it replaces.
pub(super) fn labels(tier: Tier) -> u16 {
    let tier = tier as usize;
    WW | WR | ORDERS[tier] | RW[tier] | NEXT[tier]
}

/// The graph of walks that never take two rw edges in a row. Each node occurs twice: the second copy is for walks that arrived
/// by an rw edge.
#[derive(Clone, Copy)]
struct Alternating<'g> {
    graph: &'g Graph,
    path: u16,
    rw: u16,
}

impl petgraph::visit::GraphBase for Alternating<'_> {
    type NodeId = u32;
    type EdgeId = usize;
}

impl petgraph::visit::GraphRef for Alternating<'_> {}

impl petgraph::visit::NodeIndexable for Alternating<'_> {
    fn node_bound(&self) -> usize {
        2 * self.graph.nodes() as usize
    }
    fn to_index(&self, node: u32) -> usize {
        node as usize
    }
    fn from_index(&self, at: usize) -> u32 {
        at as u32
    }
}

impl<'g> petgraph::visit::IntoNeighbors for Alternating<'g> {
    type Neighbors = AlternatingNeighbors<'g>;
    fn neighbors(self, node: u32) -> AlternatingNeighbors<'g> {
        AlternatingNeighbors {
            of: self,
            came_by_rw: node % 2,
            hub: !self.graph.is_txn(node / 2),
            row: self.graph.row(node / 2),
        }
    }
}

struct AlternatingNeighbors<'g> {
    of: Alternating<'g>,
    came_by_rw: u32,
    hub: bool,
    row: std::ops::Range<usize>,
}

impl Iterator for AlternatingNeighbors<'_> {
    type Item = u32;
    fn next(&mut self) -> Option<u32> {
        for at in self.row.by_ref() {
            let (to, label) = self.of.graph.edge(at);
            if self.hub {
                return Some(2 * to + self.came_by_rw);
            }
            if label.bit() & self.of.path != 0 {
                return Some(2 * to);
            }
            if label.bit() & self.of.rw != 0 && self.came_by_rw == 0 {
                return Some(2 * to + 1);
            }
        }
        None
    }
}

/// A function that maps the two ends of an edge to their indices in the table of component numbers.
type Ends = fn(u32, u32) -> (usize, usize);

/// The search for one class in one component.
pub(super) struct Hunt<'g> {
    graph: &'g Graph,
    kind: CycleKind,
    /// The labels that the first edge of the cycle may have.
    start: u16,
    /// The labels that the other edges may have. Anti-dependencies are in `rw` instead.
    path: u16,
    rw: u16,
    /// Whether a cycle of the last class needs a second anti-dependency right after the first edge.
    adjacent: bool,
    /// For each state, the number of the last breadth-first search that visited it. A state is a node plus the flags `CAME_BY_RW`
    /// and `ENOUGH`.
    stamps: Vec<u32>,
    /// For each visited state, the previous state and the label of the edge between the two.
    parents: Vec<(u32, Label)>,
    stamp: u32,
    steps: u64,
    /// Whether the budget ran out before the search was complete.
    pub(super) exhausted: bool,
}

/// The number of states per node.
const STATES: u32 = 4;
/// The flag of a state that was reached by an anti-dependency.
const CAME_BY_RW: u32 = 1;
/// The flag of a state where the walk already has all edges that the class needs.
const ENOUGH: u32 = 2;

impl<'g> Hunt<'g> {
    pub(super) fn new(graph: &'g Graph, kind: CycleKind, tier: usize, steps: u64) -> Self {
        let (order, rw) = (ORDERS[tier], RW[tier]);
        let (start, path) = match kind {
            CycleKind::G0 => (WW, WW | order),
            CycleKind::G1c => (WR, WW | WR | order),
            _ => (rw, WW | WR | order | NEXT[tier]),
        };
        Self {
            graph,
            kind,
            start,
            path,
            rw,
            adjacent: true,
            stamps: Vec::new(),
            parents: Vec::new(),
            stamp: 0,
            steps,
            exhausted: false,
        }
    }

    /// Starts only from the anti-dependencies with this label, if there is one. Such an edge may be anywhere in a cycle of the last
    /// class, so that search then takes any cycle.
    pub(super) fn through(self, label: Option<Label>) -> Self {
        match label {
            Some(label) => Self {
                start: label.bit(),
                adjacent: false,
                ..self
            },
            None => self,
        }
    }

    /// Returns the edges that the search starts from. An edge qualifies if a path may lead from its end back to its start.
    fn starts(&self) -> Vec<(u32, u32, Label)> {
        let alternating = Alternating {
            graph: self.graph,
            path: self.path,
            rw: self.rw,
        };
        let (component, index): (Vec<u32>, Ends) = match self.kind {
            CycleKind::G0 | CycleKind::G1c => {
                let (component, _) = components(self.graph.with(self.path));
                (component, |a, b| (a as usize, b as usize))
            }
            CycleKind::GSingle | CycleKind::GNonadjacent => {
                let (component, _) = components(alternating);
                (component, |a, b| (2 * a as usize, 2 * b as usize + 1))
            }
            CycleKind::G2Item => {
                let (component, _) = components(self.graph.with(self.path | self.rw));
                (component, |a, b| (a as usize, b as usize))
            }
        };
        let mut starts = Vec::new();
        for from in (0..self.graph.nodes()).filter(|node| self.graph.is_txn(*node)) {
            for (to, label) in self.graph.from(from) {
                let (a, b) = index(from, to);
                if label.bit() & self.start != 0 && component[a] == component[b] {
                    starts.push((from, to, label));
                }
            }
        }
        starts
    }

    /// Returns the shortest cycle that is found within the budget.
    pub(super) fn run(&mut self) -> Option<Vec<(u32, u32, Label)>> {
        let starts = self.starts();
        if starts.is_empty() {
            return None;
        }
        let size = (self.graph.nodes() * STATES) as usize;
        self.stamps = vec![0; size];
        self.parents = vec![(0, Label::Ww); size];
        // After the first edge, a G-single cycle has no anti-dependencies. So ignore all anti-dependencies, and let `rank`
        // number the components of the remaining graph in reverse topological order. The rank never grows along a path, so a node
        // with a lower rank than the first node of the cycle cannot lead back to that first node.
        let rank = match self.kind {
            CycleKind::GSingle => components(self.graph.with(self.path)).0,
            _ => Vec::new(),
        };
        let mut best: Option<Vec<(u32, u32, Label)>> = None;
        for start in starts {
            let shorter_than = best.as_ref().map_or(usize::MAX, Vec::len);
            if shorter_than <= 2 {
                break;
            }
            if let Some(cycle) = self.back(start, shorter_than, &rank) {
                best = Some(cycle);
            }
            if self.exhausted {
                break;
            }
        }
        best
    }

    /// Returns the flags of the walk after it takes an edge; `None` if the edge is not allowed.
    fn step(&self, state: u32, label: Label) -> Option<u32> {
        let (path, rw) = (label.bit() & self.path != 0, label.bit() & self.rw != 0);
        match self.kind {
            CycleKind::G0 | CycleKind::G1c | CycleKind::GSingle => path.then_some(ENOUGH),
            CycleKind::GNonadjacent if path => Some(state & ENOUGH),
            CycleKind::GNonadjacent => {
                (rw && state & CAME_BY_RW == 0).then_some(ENOUGH | CAME_BY_RW)
            }
            // The second edge must be an anti-dependency, like the first. After that, all edges are allowed.
            CycleKind::G2Item => {
                (rw || path && (state & ENOUGH != 0 || !self.adjacent)).then_some(ENOUGH)
            }
        }
    }

    fn enough(&self, state: u32) -> bool {
        match self.kind {
            CycleKind::G0 | CycleKind::G1c | CycleKind::GSingle => true,
            CycleKind::GNonadjacent => state == ENOUGH,
            CycleKind::G2Item => state & ENOUGH != 0,
        }
    }

    /// Finds the shortest path from the end of an edge back to the start of that edge. Returns the cycle that the edge and the path
    /// form.
    fn back(
        &mut self,
        (home, first, label): (u32, u32, Label),
        shorter_than: usize,
        rank: &[u32],
    ) -> Option<Vec<(u32, u32, Label)>> {
        self.stamp += 1;
        let state = match self.kind {
            CycleKind::GNonadjacent => CAME_BY_RW,
            _ => 0,
        };
        let begin = first * STATES + state;
        self.stamps[begin as usize] = self.stamp;
        self.parents[begin as usize] = (begin, label);
        let (mut now, mut next) = (vec![begin], Vec::new());
        let mut length = usize::from(self.graph.is_txn(first));
        while !now.is_empty() && length + 1 < shorter_than {
            // A hub is a node that is not a transaction. It is visited in the round in which it is found, because a path through
            // hubs counts as one edge.
            while let Some(at) = now.pop() {
                let (node, state) = (at / STATES, at % STATES);
                let hub = !self.graph.is_txn(node);
                for edge in self.graph.row(node) {
                    let (to, label) = self.graph.edge(edge);
                    let after = if hub {
                        Some(state)
                    } else {
                        self.step(state, label)
                    };
                    let Some(after) = after else { continue };
                    self.steps = self.steps.saturating_sub(1);
                    let place = to * STATES + after;
                    if self.stamps[place as usize] == self.stamp {
                        continue;
                    }
                    let txn = self.graph.is_txn(to);
                    if txn && !rank.is_empty() && rank[to as usize] < rank[home as usize] {
                        continue;
                    }
                    if to == home && !self.enough(after) {
                        continue;
                    }
                    self.stamps[place as usize] = self.stamp;
                    self.parents[place as usize] = (at, label);
                    if to == home {
                        return self.walk(home, begin, place);
                    }
                    if txn { &mut next } else { &mut now }.push(place);
                }
                if self.steps == 0 {
                    self.exhausted = true;
                    return None;
                }
            }
            std::mem::swap(&mut now, &mut next);
            length += 1;
        }
        None
    }

    /// Returns the cycle that ends in a state, as edges between transactions; `None` if the cycle visits a transaction twice.
    fn walk(&self, home: u32, begin: u32, end: u32) -> Option<Vec<(u32, u32, Label)>> {
        let mut edges = Vec::new();
        let mut to = end / STATES;
        let mut at = end;
        loop {
            let (before, label) = self.parents[at as usize];
            let from = if at == begin { home } else { before / STATES };
            if self.graph.is_txn(from) {
                edges.push((from, to, label));
                to = from;
            }
            if at == begin {
                break;
            }
            at = before;
        }
        edges.reverse();
        let mut nodes: Vec<u32> = edges.iter().map(|edge| edge.0).collect();
        nodes.sort_unstable();
        nodes.dedup();
        (nodes.len() == edges.len()).then_some(edges)
    }
}
