//! Judges the isolation levels that are defined solely by which writes a transaction must see. These are read committed and read
//! atomic (each with or without session guarantees), PRAM, causal consistency and prefix consistency.
//!
//! All these levels have the same form (Biswas & Enea, "On the complexity of checking transactional consistency", OOPSLA 2019).
//! It must be possible to put all committed transactions in one order. This order must respect the order of each session, and the
//! writer of a value must come before the readers of that value. The order must also satisfy a rule: *if T3 read the value that T1
//! wrote to x, and T2 also wrote x, and T3 should see T2, then T2 comes before T1*. The levels differ only in how they define
//! "should see". Each level has its own file.
//!
//! The module `facts` collects the reads and writes. The file of each level finds that level's *ties*. A tie is a constraint
//! "T2 comes before T1" that follows from the rule. Then [`ties`] looks for a cycle, which proves that no order satisfies all
//! constraints. If a read saw the initial value although it should have seen a write, that is a violation even without a cycle.
//!
//! The check is **sound and complete** for registers if each value is written once per key. Prefix consistency is an exception:
//! deciding it for registers is NP-complete, so the check is sound, but misses some violations. For lists, the order of versions
//! is known, so the check is complete for all levels. Lists have one limitation, at read committed, read atomic and PRAM. At
//! these levels, the reader of a list counts as having seen only one transaction: the one that appended the last element. The
//! earlier elements count as part of the version that this appending transaction wrote.
//!
//! The check takes O(n·k) for n steps in k sessions. If the history satisfies all levels, one search for cycles is enough.

mod causal;
mod facts;
mod overlap;
mod pram;
mod prefix;
mod read_atomic;
mod read_committed;
mod tell;
mod ties;

#[cfg(test)]
mod differential;
#[cfg(test)]
mod textbook;

use facts::Facts;
use smallvec::SmallVec;
pub(super) use ties::Tie;
use ties::{Layer, Newer, Sorted, Ties};

use super::{
    Anomaly, Level, View,
    fractured::Versions,
    graph::{Graph, Label},
    scc::components,
    table::{Kind, Table},
};

/// An edge of a path: its start, its end, and its label.
pub(super) type Hop = (u32, u32, Label);

/// The reason why one transaction must come before another.
#[derive(Debug, Clone, PartialEq)]
pub(super) enum Link {
    /// An edge of the dependency graph. The second transaction read from the first, wrote a later version, came later in the same
    /// session, or replaced a version that the first had read.
    Edge(u32, u32, Label),
    /// An order that follows from the rule of a level. The hops lead from the writer to the reader that should see the write.
    Tie(Tie, Vec<Hop>),
    /// An anti-dependency: `reader` read the version that `source` wrote, and `writer` replaced that version. `writer` came after
    /// `source` because of a tie, or because both are in one session.
    Newer {
        reader: u32,
        writer: u32,
        key: u32,
        source: u32,
        tie: Option<(Tie, Vec<Hop>)>,
    },
}

/// A violation of a level: a cycle, or a write that was missed.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Breach {
    pub(super) view: View,
    pub(super) links: Vec<Link>,
    /// The number of further violations.
    pub(super) more: u64,
}

impl Breach {
    /// Returns all transactions of the violation.
    pub(super) fn txns(&self) -> SmallVec<u32, 8> {
        let mut all = SmallVec::new();
        for link in &self.links {
            let (ends, tie) = match link {
                Link::Edge(a, b, _) => (vec![*a, *b], None),
                Link::Tie(tie, hops) => (Vec::new(), Some((tie, hops))),
                Link::Newer {
                    reader,
                    writer,
                    source,
                    tie,
                    ..
                } => (
                    vec![*reader, *writer, *source],
                    tie.as_ref().map(|(tie, hops)| (tie, hops)),
                ),
            };
            all.extend(ends);
            if let Some((tie, hops)) = tie {
                all.extend([tie.from, tie.to, tie.reader]);
                all.extend(hops.iter().map(|hop| hop.0));
            }
        }
        all.sort_unstable();
        all.dedup();
        all.retain(|txn| *txn != super::incident::NOBODY);
        all
    }

    /// Returns the transactions that have read an older version than they should have.
    pub(super) fn readers(&self) -> Vec<u32> {
        let reader = |link: &Link| match link {
            Link::Edge(from, _, label) => label.is_rw().then_some(*from),
            Link::Tie(tie, _) => Some(tie.reader),
            Link::Newer { reader, .. } => Some(*reader),
        };
        self.links.iter().filter_map(reader).collect()
    }

    /// Returns the same violation for another history, in which transactions and keys have other numbers.
    pub(super) fn renamed(&self, txn: &dyn Fn(u32) -> u32, key: &dyn Fn(u32) -> u32) -> Self {
        let tied = |(tie, hops): (&Tie, &Vec<Hop>)| {
            let hops = hops.iter().map(|(a, b, l)| (txn(*a), txn(*b), *l));
            (
                Tie {
                    from: txn(tie.from),
                    to: txn(tie.to),
                    reader: txn(tie.reader),
                    key: key(tie.key),
                    why: tie.why,
                },
                hops.collect::<Vec<Hop>>(),
            )
        };
        let link = |link: &Link| match link {
            Link::Edge(a, b, label) => Link::Edge(txn(*a), txn(*b), *label),
            Link::Tie(tie, hops) => {
                let (tie, hops) = tied((tie, hops));
                Link::Tie(tie, hops)
            }
            Link::Newer {
                reader,
                writer,
                key: of,
                source,
                tie,
            } => Link::Newer {
                reader: txn(*reader),
                writer: txn(*writer),
                key: key(*of),
                source: txn(*source),
                tie: tie.as_ref().map(|(tie, hops)| tied((tie, hops))),
            },
        };
        Self {
            view: self.view,
            links: self.links.iter().map(link).collect(),
            more: self.more,
        }
    }
}

/// The input of the search for violations: a history's transactions and their dependency graph.
#[derive(Clone, Copy)]
pub(super) struct Seen<'a> {
    pub(super) table: &'a Table<'a>,
    pub(super) versions: &'a Versions,
    pub(super) committed: &'a [bool],
    pub(super) graph: &'a Graph,
}

/// The reads and writes of a history, and the ties that follow from what each transaction should have seen.
pub(super) struct Ought {
    facts: Facts,
    ties: Ties,
    /// Whether the history passed the check for prefix consistency. If so, it also satisfies all weaker levels.
    fine: bool,
}

impl Ought {
    /// Collects the ties. Takes O(n·k) time, and searches for a cycle only once.
    pub(super) fn of(seen: &Seen<'_>) -> Self {
        let facts = Facts::new(seen.table, seen.versions, seen.committed);
        let (mut ties, mut fine) = (Ties::default(), false);
        if let Some(past) = causal::Past::of(&facts) {
            past.find(&mut ties);
            if ties.missed.is_empty() {
                let known = ties.sorted(facts.len());
                let newer = prefix::newer(&facts, &known);
                fine = !View::Prefix.layer(seen.graph, &known, &newer).is_cyclic();
            }
        }
        Self { facts, ties, fine }
    }

    /// Collects the ties if the history has registers, because registers cannot be checked without ties. Returns `None` otherwise.
    /// Lists often need no ties, because the dependency graph alone can prove that no write was missed (`lists_are_fine`).
    pub(super) fn of_registers(seen: &Seen<'_>) -> Option<Self> {
        let registers = seen.table.kinds.contains(&Kind::Register);
        registers.then(|| Self::of(seen))
    }
}

/// Returns whether the graph proves that no transaction missed an element of a list. The graph contains the order of each list's
/// versions, so a transaction that missed an element has an anti-dependency on the element's writer. If the transaction should
/// have seen that writer, this edge closes a cycle, even without real-time edges.
fn lists_are_fine(graph: &Graph, cyclic: bool) -> bool {
    let labels = [Label::Ww, Label::Wr, Label::Rw, Label::Process];
    let labels = labels.into_iter().fold(0, |all, label| all | label.bit());
    !cyclic || components(graph.with(labels)).1 == graph.nodes()
}

/// Returns one violation for each violated level, unless the level is already `known` to be violated. If two levels are
/// violated and one implies the other, only the weaker is reported. `ought` is the result of [`Ought::of_registers`]. `cyclic`
/// says whether the graph has a cycle of any kind. `steps` limits the search for short cycles.
pub(super) fn find(
    seen: &Seen<'_>,
    ought: Option<Ought>,
    cyclic: bool,
    steps: u64,
    known: &dyn Fn(Level) -> bool,
) -> Vec<Breach> {
    if View::ALL.into_iter().all(|view| known(view.level()))
        || ought.is_none() && lists_are_fine(seen.graph, cyclic)
    {
        return Vec::new();
    }
    let Ought {
        facts,
        mut ties,
        fine,
    } = ought.unwrap_or_else(|| Ought::of(seen));
    if fine {
        return Vec::new();
    }
    let mut keys = overlap::Keys::default();
    for txn in 0..facts.len() as u32 {
        keys.take(facts.reads(txn));
        read_committed::find(&facts, txn, &keys, &mut ties);
        read_atomic::find(&facts, txn, &keys, &mut ties);
        read_atomic::find_own(&facts, txn, &mut ties);
    }
    pram::find(&facts, &mut ties);
    ties.missed.sort_unstable();
    ties.missed.dedup();
    let sorted = ties.sorted(facts.len());
    let newer = prefix::newer(&facts, &sorted);
    let mut found: Vec<Breach> = Vec::new();
    for view in View::ALL {
        let level = view.level();
        if known(level) || found.iter().any(|f| level.implies(f.view.level())) {
            continue;
        }
        let missed = || ties.missed.iter().filter(|tie| view.counts(tie.why));
        let (links, more) = match clearest(&facts, missed()) {
            Some(link) => (vec![link], missed().count() as u64 - 1),
            None => match view.layer(seen.graph, &sorted, &newer).cycle(steps) {
                Some(cycle) => cycle,
                None => continue,
            },
        };
        let links = links.into_iter().map(|link| with_hops(&facts, link));
        found.push(Breach {
            view,
            links: links.collect(),
            more,
        });
    }
    found
}

/// The largest number of missed writes that are compared to find the one with the shortest explanation.
const CLOSER: usize = 16;

fn clearest<'t>(facts: &Facts, missed: impl Iterator<Item = &'t Tie>) -> Option<Link> {
    let told = missed
        .take(CLOSER)
        .map(|tie| (*tie, tell::hops(facts, tie)));
    let (tie, hops) = told.min_by_key(|(tie, hops)| (hops.len(), tie.reader))?;
    Some(Link::Tie(tie, hops))
}

fn with_hops(facts: &Facts, link: Link) -> Link {
    match link {
        Link::Tie(tie, hops) if hops.is_empty() => Link::Tie(tie, tell::hops(facts, &tie)),
        Link::Newer {
            reader,
            writer,
            key,
            source,
            tie: Some((tie, _)),
        } => Link::Newer {
            reader,
            writer,
            key,
            source,
            tie: Some((tie, tell::hops(facts, &tie))),
        },
        link => link,
    }
}

impl View {
    /// Returns the weakest level that excludes this anomaly.
    pub(super) fn level(self) -> Level {
        Anomaly::View(self).entry().excluded_by[0]
    }

    /// Returns whether a tie with the reason `why` counts at this level.
    fn counts(self, why: Self) -> bool {
        use View::*;
        match self {
            Monotonic | SessionMonotonic => why == Monotonic,
            Atomic => matches!(why, Monotonic | Atomic),
            SessionAtomic => matches!(why, Monotonic | Atomic | SessionAtomic),
            Pram => why != Causal,
            Causal | Prefix => true,
        }
    }

    fn layer<'a>(
        self,
        graph: &'a Graph,
        ties: &'a Sorted<Tie>,
        newer: &'a Sorted<Newer>,
    ) -> Layer<'a> {
        let counted = Self::ALL.into_iter().filter(|why| self.counts(*why));
        Layer {
            graph,
            ties,
            newer,
            sessions: !matches!(self, Self::Monotonic | Self::Atomic),
            whys: counted.fold(0, |all, why| all | why.bit()),
            snapshots: self == Self::Prefix,
        }
    }
}
