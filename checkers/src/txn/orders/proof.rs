//! Builds a human-readable proof that no order of a small set of transactions explains their reads. Each step of the proof follows
//! from the steps before it.
//!
//! A *choice* is a pair of constraints on the order (see `events`). These constraints are its *options*, and at least one of them
//! must hold. The prover goes through all choices repeatedly, until it finds a choice whose options are both impossible. If a
//! choice has only one option left, this option becomes a known fact. If no choice is decided in this way, the prover assumes one
//! option of a choice. If the assumption leads to a contradiction, the other option holds.

use super::events::{Arc, Choice, Events, Why};
use crate::txn::{graph::Label, views::Seen};

/// A fact: one event comes before another. In a serial order, each transaction is one event. With snapshots, each transaction
/// has two events: its beginning and its commit.
#[derive(Debug, Clone, PartialEq)]
pub(in crate::txn) struct Fact {
    /// The earlier event: its transaction, and whether the event is a commit (always false in a serial order).
    pub(super) from: (u32, bool),
    /// The later event, in the same form.
    pub(super) to: (u32, bool),
    pub(super) because: Because,
}

/// The origin of a fact.
#[derive(Debug, Clone, PartialEq)]
pub(super) enum Because {
    /// The fact is an edge of the dependency graph. It follows from reads and writes, from the order within a process, or from
    /// real time.
    Edge(Label),
    /// A transaction begins before it commits.
    Itself,
    /// The fact is one option of a choice, and the other option is impossible.
    Left(Why),
    /// The fact is an assumption.
    Supposed(Why),
    /// The fact is one option of a choice. The nested proof assumes the other option, and ends in a contradiction.
    Refuted(Why, Vec<Line>),
}

/// A line of a proof.
#[derive(Debug, Clone, PartialEq)]
pub(in crate::txn) enum Line {
    Fact(Fact),
    /// A choice whose options are both impossible.
    Impossible(Why),
    /// The previous facts lead from an event back to itself.
    Circle,
}

/// The lines that lead to a contradiction.
#[derive(Debug, Clone, PartialEq)]
pub(in crate::txn) struct Proof(pub(super) Vec<Line>);

/// A fact and its reasons. `rests` has the indices of the known facts on which this fact depends.
struct Known {
    arc: Arc,
    because: Because,
    rests: Vec<usize>,
}

struct Prover<'a> {
    events: &'a Events<'a>,
    choices: Vec<Choice>,
    known: Vec<Known>,
}

/// The largest depth of nested assumptions.
const DEEPEST: usize = 6;

impl Proof {
    /// Returns the proof, or `None` if its assumptions would be nested more than `DEEPEST` levels deep.
    pub(super) fn of(events: &Events<'_>, seen: &Seen<'_>) -> Option<Self> {
        let mut prover = Prover {
            events,
            choices: events.choices(),
            known: Vec::new(),
        };
        prover.edges(seen);
        if let Some(circle) = prover.circle() {
            return Some(Self(prover.lines(&circle, Line::Circle, 0).0));
        }
        let (lines, _) = prover.refute(DEEPEST)?;
        Some(Self(lines))
    }

    pub(super) fn renamed(&self, txn: &dyn Fn(u32) -> u32, key: &dyn Fn(u32) -> u32) -> Self {
        Self(renamed(&self.0, txn, key))
    }
}

fn renamed(lines: &[Line], txn: &dyn Fn(u32) -> u32, key: &dyn Fn(u32) -> u32) -> Vec<Line> {
    let of = |why: Why| why.renamed(txn, key);
    let line = |line: &Line| match line {
        Line::Circle => Line::Circle,
        Line::Impossible(why) => Line::Impossible(of(*why)),
        Line::Fact(fact) => Line::Fact(Fact {
            from: (txn(fact.from.0), fact.from.1),
            to: (txn(fact.to.0), fact.to.1),
            because: match &fact.because {
                Because::Left(why) => Because::Left(of(*why)),
                Because::Supposed(why) => Because::Supposed(of(*why)),
                Because::Refuted(why, lines) => {
                    Because::Refuted(of(*why), renamed(lines, txn, key))
                }
                other => other.clone(),
            },
        }),
    };
    lines.iter().map(line).collect()
}

impl Prover<'_> {
    /// Collects the known facts about pairs of transactions. Nodes of the graph that are not transactions are left out.
    fn edges(&mut self, seen: &Seen<'_>) {
        let graph = seen.graph;
        for txn in 0..seen.table.len() as u32 {
            let (begin, commit) = (self.events.begin(txn), self.events.commit(txn));
            if begin != commit {
                self.know((begin, commit), Because::Itself, Vec::new());
            }
            for (first, label) in graph.from(txn).filter(|(_, l)| self.events.counts(*l)) {
                let mut met = vec![first];
                let mut next = 0;
                while let Some(node) = met.get(next).copied() {
                    next += 1;
                    if !graph.is_txn(node) {
                        let more = graph.from(node).map(|(to, _)| to);
                        let more: Vec<u32> = more.filter(|to| !met.contains(to)).collect();
                        met.extend(more);
                        continue;
                    }
                    if node != txn {
                        let arc = self.events.arc(txn, node, label);
                        self.know(arc, Because::Edge(label), Vec::new());
                    }
                }
            }
        }
    }

    fn know(&mut self, arc: Arc, because: Because, rests: Vec<usize>) {
        self.known.push(Known {
            arc,
            because,
            rests,
        });
    }

    /// Returns the shortest sequence of facts that leads from one event to another.
    fn way(&self, (from, to): Arc) -> Option<Vec<usize>> {
        let mut met: Vec<(u32, usize, usize)> = vec![(from, usize::MAX, usize::MAX)];
        let mut next = 0;
        while let Some((event, ..)) = met.get(next).copied() {
            for (fact, known) in self.known.iter().enumerate() {
                let after = known.arc.1;
                if known.arc.0 != event || met.iter().any(|(event, ..)| *event == after) {
                    continue;
                }
                met.push((after, next, fact));
                if after == to {
                    let mut way = Vec::new();
                    let mut at = met.len() - 1;
                    while let (_, before, fact) = met[at]
                        && before != usize::MAX
                    {
                        way.push(fact);
                        at = before;
                    }
                    way.reverse();
                    return Some(way);
                }
            }
            next += 1;
        }
        None
    }

    /// Returns the shortest cycle of known facts.
    fn circle(&self) -> Option<Vec<usize>> {
        let closed = self.known.iter().enumerate().filter_map(|(fact, known)| {
            let (from, to) = known.arc;
            let mut way = self.way((to, from))?;
            way.insert(0, fact);
            Some(way)
        });
        closed.min_by_key(Vec::len)
    }

    /// Returns the lines that lead to a contradiction, and the earlier facts that they depend on.
    fn refute(&mut self, depth: usize) -> Option<(Vec<Line>, Vec<usize>)> {
        // In a nested call, the last known fact is the caller's assumption. The returned lines may use it and all later facts.
        let since = match depth {
            DEEPEST => 0,
            _ => self.known.len() - 1,
        };
        loop {
            let mut open: Option<Choice> = None;
            let before = self.known.len();
            for at in 0..self.choices.len() {
                let choice = self.choices[at].clone();
                let [one, other] = choice.either;
                if self.way(one).or_else(|| self.way(other)).is_some() {
                    continue;
                }
                let closed = [one, other].map(|(from, to)| self.way((to, from)));
                match closed {
                    [Some(mut rests), Some(more)] => {
                        rests.extend(more);
                        return Some(self.lines(&rests, Line::Impossible(choice.why), since));
                    }
                    [Some(rests), None] => self.know(other, Because::Left(choice.why), rests),
                    [None, Some(rests)] => self.know(one, Because::Left(choice.why), rests),
                    [None, None] => {
                        open.get_or_insert(choice);
                    }
                }
            }
            if self.known.len() > before {
                continue;
            }
            let choice = open.filter(|_| depth > 0)?;
            let [one, other] = choice.either;
            self.know(one, Because::Supposed(choice.why), Vec::new());
            let refuted = self.refute(depth - 1);
            self.known.truncate(before);
            let (lines, rests) = refuted?;
            self.know(other, Because::Refuted(choice.why, lines), rests);
        }
    }

    /// Returns the lines of a proof: each fact comes after the facts that it depends on, and the contradiction comes last. Also
    /// returns the facts with an index below `since` that the proof depends on. These facts get no lines.
    fn lines(&self, rests: &[usize], end: Line, since: usize) -> (Vec<Line>, Vec<usize>) {
        let (mut order, mut outside) = (Vec::new(), Vec::new());
        let mut left: Vec<(usize, bool)> = rests.iter().rev().map(|fact| (*fact, false)).collect();
        while let Some((fact, told)) = left.pop() {
            if order.contains(&fact) {
                continue;
            }
            if fact < since {
                outside.push(fact);
            } else if told {
                order.push(fact);
            } else {
                left.push((fact, true));
                let rests = self.known[fact].rests.iter().rev();
                left.extend(rests.map(|fact| (*fact, false)));
            }
        }
        let whose = |event| self.events.whose(event).expect("a transaction's event");
        let line = |fact: usize| {
            let Known { arc, because, .. } = &self.known[fact];
            Line::Fact(Fact {
                from: whose(arc.0),
                to: whose(arc.1),
                because: because.clone(),
            })
        };
        let mut lines: Vec<Line> = order.into_iter().map(line).collect();
        lines.push(end);
        (lines, outside)
    }
}
