//! Judges the isolation levels that require an order of transactions: snapshot isolation, serializability and their variants.
//! The dependency graph of the transactions is not always enough to judge these levels, because it contains only the dependencies
//! that are certain.
//!
//! A cycle in the graph proves that no valid order exists. But an acyclic graph does not prove that one exists. The graph orders
//! the versions of a register only partially, and it can happen that all ways to complete that order create a cycle. So [`search`]
//! looks for a valid order of transactions at each level, from the strongest to the weakest. If it finds an order, the level allows
//! the history. If no order exists, the search returns a set of transactions that cannot be ordered, and [`proof`] explains why.

mod events;
mod proof;
mod search;
mod tell;

use events::Events;
pub(super) use proof::Proof;
use search::{End, Search};

use super::{Anomaly, Level, Rule, Tier, hunt, table::Kind, views::Seen};

/// The levels that require an order of transactions. Each level comes before the levels that it implies.
const LEVELS: [(Rule, Tier, Level); 6] = [
    (Rule::Serial, Tier::Realtime, Level::StrictSerializable),
    (
        Rule::Snapshots,
        Tier::Realtime,
        Level::StrongSnapshotIsolation,
    ),
    (
        Rule::Serial,
        Tier::Session,
        Level::StrongSessionSerializable,
    ),
    (
        Rule::Snapshots,
        Tier::Session,
        Level::StrongSessionSnapshotIsolation,
    ),
    (Rule::Serial, Tier::Plain, Level::Serializable),
    (Rule::Snapshots, Tier::Plain, Level::SnapshotIsolation),
];

/// A limit on the size of a history, in transactions. For a larger history, [`proof`] does not try to explain why there is no order.
const PROVED: usize = 48;

/// A set of transactions whose results cannot be explained by any order that a level allows.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Disorder {
    pub(super) rule: Rule,
    pub(super) tier: Tier,
    pub(super) txns: Vec<u32>,
    /// The reason why no order exists, if it can be shown in a few steps.
    pub(super) proof: Option<Proof>,
}

impl Disorder {
    pub(super) fn anomaly(&self) -> Anomaly {
        Anomaly::NoOrder(self.rule, self.tier)
    }

    fn level(&self) -> Level {
        level(self.rule, self.tier)
    }

    /// Returns a copy in which transactions and keys are renumbered for another history.
    pub(super) fn renamed(&self, txn: &dyn Fn(u32) -> u32, key: &dyn Fn(u32) -> u32) -> Self {
        Self {
            txns: self.txns.iter().map(|t| txn(*t)).collect(),
            proof: self.proof.as_ref().map(|proof| proof.renamed(txn, key)),
            ..*self
        }
    }
}

fn level(rule: Rule, tier: Tier) -> Level {
    let row = LEVELS.iter().find(|row| (row.0, row.1) == (rule, tier));
    row.expect("`LEVELS` has a row for this rule and tier").2
}

/// The violations that were found, and the anomalies whose search was not completed.
#[derive(Debug, Default)]
pub(super) struct Disorders {
    pub(super) found: Vec<Disorder>,
    pub(super) undecided: Vec<Anomaly>,
}

/// The result of the search for a serial order that respects real time.
pub(super) struct Strict(End);

impl Strict {
    /// Returns whether there is a serial order that respects real time.
    pub(super) fn is_there(&self) -> bool {
        matches!(self.0, End::Order(_))
    }
}

/// Searches for a serial order that respects real time. Such an order proves that all levels allow the history. Returns `None`
/// if the history has only lists and no registers, because lists do not need this search.
pub(super) fn strict(seen: &Seen<'_>, steps: u64) -> Option<Strict> {
    let registers = seen.table.kinds.contains(&Kind::Register);
    registers.then(|| {
        let (rule, tier, _) = LEVELS[0];
        let events = Events::new(seen, rule, hunt::labels(tier));
        Strict(Search::run(&events, steps))
    })
}

/// Searches for the orders that the levels require. `strict` is the result for the strongest level, if it is already known.
/// `skip` returns true for a level that is known to be violated, and for a level that cannot be judged. If `asked` is false, no
/// search is run, and the levels that need one remain undecided. `steps` limits each search.
pub(super) fn find(
    seen: &Seen<'_>,
    steps: u64,
    asked: bool,
    mut strict: Option<Strict>,
    skip: &dyn Fn(Level) -> bool,
) -> Disorders {
    let registers = seen.table.kinds.contains(&Kind::Register);
    let mut fine: Vec<Level> = Vec::new();
    let mut all = Disorders::default();
    for (rule, tier, level) in LEVELS {
        if skip(level) || fine.iter().any(|fine| fine.implies(level)) {
            continue;
        }
        if rule == Rule::Serial && !registers {
            // Without registers, any order that respects the known dependencies explains the reads.
            fine.push(level);
            continue;
        }
        let anomaly = Anomaly::NoOrder(rule, tier);
        if !asked {
            all.undecided.push(anomaly);
            continue;
        }
        let events = Events::new(seen, rule, hunt::labels(tier));
        let first = strict.take_if(|_| level == LEVELS[0].2);
        match first.map_or_else(|| Search::run(&events, steps), |Strict(end)| end) {
            End::Order(_) => fine.push(level),
            End::GaveUp => all.undecided.push(anomaly),
            End::None(txns) => all.found.push(Disorder {
                rule,
                tier,
                proof: (seen.table.len() <= PROVED)
                    .then(|| Proof::of(&events, seen))
                    .flatten(),
                txns,
            }),
        }
    }
    // If a level is violated, the levels that imply it are violated, too. Report only the weakest violated levels.
    let levels: Vec<Level> = all.found.iter().map(Disorder::level).collect();
    let weaker = |level: Level| levels.iter().any(|l| *l != level && level.implies(*l));
    all.found.retain(|disorder| !weaker(disorder.level()));
    all
}
