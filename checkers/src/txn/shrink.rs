//! Reduces a witness as far as possible. A witness is a set of transactions that proves an anomaly.
//!
//! The initial witness has two parts. The *core* consists of the transactions of the anomaly. The *supporting* transactions prove
//! the order of the versions that the core read and wrote.
//!
//! The checker then tries to remove each transaction in turn. It builds a history from the rest of the witness (see
//! [`project`](super::project)), and drops the transaction if that history still shows the anomaly. In the end, the remaining
//! transactions prove the anomaly on their own, and each of them is needed for the proof.
//!
//! Even the initial witness has at most [`MOST`] transactions. So the cost does not depend on the size of the history, but only on
//! the number of accesses to the keys that these transactions use.

use std::collections::BTreeSet;

use history::Seen;

use super::{
    Anomaly,
    fractured::Versions,
    graph::Label,
    incident::{Incident, NOBODY},
    isolation::{Isolation, Survey},
    orders::Disorder,
    project,
    table::{Access, Fate, Kind, Table, What},
    views::Breach,
};

/// The largest number of transactions in the initial witness.
const MOST: usize = 48;
/// The number of steps that a search in a small history may use.
const STEPS: u64 = 1_000_000;

/// A set of transactions that proves an anomaly.
pub(super) struct Witness {
    /// The transactions, in order.
    pub(super) txns: Vec<u32>,
    /// The anomaly that they show.
    pub(super) shows: Shows,
}

/// An anomaly among transactions, which are given by their numbers.
pub(super) enum Shows {
    Incident(Incident),
    Cycle(Vec<(u32, u32, Label)>),
    Breach(Breach),
    Disorder(Disorder),
}

impl Witness {
    /// Returns the witness of an incident (an anomaly that is proved without a cycle), without reducing it.
    pub(super) fn incident(incident: &Incident) -> Self {
        let mut incident = incident.clone();
        incident.txns.retain(|txn| *txn != NOBODY);
        Self {
            txns: incident.txns.to_vec(),
            shows: Shows::Incident(incident),
        }
    }

    /// Returns the witness of a breach of an isolation level (a missed write or a cycle), without reducing it.
    pub(super) fn breach(breach: &Breach) -> Self {
        Self {
            txns: breach.txns().to_vec(),
            shows: Shows::Breach(breach.clone()),
        }
    }

    /// Returns the witness of transactions that cannot be put in any valid order, without reducing it.
    pub(super) fn disorder(disorder: &Disorder) -> Self {
        Self {
            txns: disorder.txns.clone(),
            shows: Shows::Disorder(disorder.clone()),
        }
    }

    /// Returns the witness of a cycle, without reducing it.
    pub(super) fn cycle(edges: &[(u32, u32, Label)]) -> Self {
        Self {
            txns: edges.iter().map(|edge| edge.0).collect(),
            shows: Shows::Cycle(edges.to_vec()),
        }
    }
}

/// Returns a minimal witness of an anomaly. `core` has the transactions of the anomaly. Returns `None` if `core` is too large,
/// or if the proof needs supporting transactions that were not found.
pub(super) fn shrink(
    isolation: &Isolation,
    table: &Table<'_>,
    versions: &Versions,
    anomaly: Anomaly,
    core: &[u32],
) -> Option<Witness> {
    let core: BTreeSet<u32> = core.iter().copied().filter(|txn| *txn != NOBODY).collect();
    if core.len() > MOST {
        return None;
    }
    let mut all = core.clone();
    support(table, versions, &core, &mut all);
    // First try the core together with the supporting transactions. If reads contradict each other, the supporting transactions
    // can hide the anomaly. In this case, use the core alone.
    let (mut kept, mut shown) = [&all, &core].into_iter().find_map(|txns| {
        let txns: Vec<u32> = txns.iter().copied().collect();
        let shown = (txns.len() <= MOST).then(|| shows(isolation, table, anomaly, &txns));
        Some((txns, shown??))
    })?;
    // Try to remove the supporting transactions before those of the core.
    let mut order: Vec<u32> = kept.clone();
    order.sort_by_key(|txn| (core.contains(txn), *txn));
    loop {
        let before = kept.len();
        for txn in &order {
            let Ok(at) = kept.binary_search(txn) else {
                continue;
            };
            kept.remove(at);
            match shows(isolation, table, anomaly, &kept) {
                Some(shows) => shown = shows,
                None => kept.insert(at, *txn),
            }
        }
        if kept.len() == before {
            return Some(Witness {
                txns: kept,
                shows: shown,
            });
        }
    }
}

/// Adds the supporting transactions to `all`. They may be needed to prove the order of the versions that `core` read and wrote.
fn support(table: &Table<'_>, versions: &Versions, core: &BTreeSet<u32>, all: &mut BTreeSet<u32>) {
    let steps = || core.iter().flat_map(|txn| table.steps(*txn));
    let keys: BTreeSet<u32> = steps().map(|(_, step)| step.key).collect();
    for key in keys {
        match table.kinds[key as usize] {
            Kind::List => lists(table, versions, key, core, all),
            _ => registers(table, versions, key, core, all),
        }
    }
}

/// Adds the transactions that prove the order of a list's elements:
/// - the transaction with the longest read;
/// - the transactions that appended the last elements of each read in `core`;
/// - for each pair of reads in `core`, the transactions that appended the first elements in which the two reads differ.
fn lists(
    table: &Table<'_>,
    versions: &Versions,
    key: u32,
    core: &BTreeSet<u32>,
    all: &mut BTreeSet<u32>,
) {
    let ok = table
        .accesses(key)
        .iter()
        .filter(|a| table.fate(a.txn) == Fate::Ok);
    let reads = ok.filter_map(|a| match table.step(a.step).what {
        What::Read(Seen::List(list)) => Some((a, list)),
        _ => None,
    });
    // Find the longest read by its version, which is the length of the list without the reader's own appends.
    let most = reads.clone().max_by_key(|(a, _)| versions.version(a.step));
    all.extend(most.map(|(a, _)| a.txn));
    let mut differ: BTreeSet<i64> = BTreeSet::new();
    let of_core: Vec<&[i64]> = reads
        .filter(|(a, _)| core.contains(&a.txn))
        .map(|(a, list)| {
            // The reader's own appends should be at the end of the list. Note the elements in those positions, and one element
            // before them. The writers of all elements in `differ` are added below.
            let wrote = table.steps(a.txn).filter(|(_, step)| step.key == key);
            let own = wrote.filter(|(_, s)| matches!(s.what, What::Write(_)));
            differ.extend(list.iter().rev().take(own.count() + 1));
            list
        })
        .collect();
    for (i, a) in of_core.iter().enumerate() {
        for b in &of_core[..i] {
            let same = a.iter().zip(*b).take_while(|(a, b)| a == b).count();
            differ.extend([a, *b].into_iter().filter_map(|list| list.get(same)));
        }
    }
    for access in table.accesses(key) {
        if matches!(table.step(access.step).what, What::Write(v) if differ.contains(&v)) {
            all.insert(access.txn);
        }
    }
}

/// Adds the transactions that prove the order of a register's versions. For each version that `core` read, these are:
/// - the writer of the version;
/// - the first transaction that was known to have committed, among those that read or wrote the version;
/// - for each transaction in `core`, the last earlier transaction of the same process that read or wrote the version.
fn registers(
    table: &Table<'_>,
    versions: &Versions,
    key: u32,
    core: &BTreeSet<u32>,
    all: &mut BTreeSet<u32>,
) {
    let accesses = table.accesses(key);
    let of_core = accesses.iter().filter(|a| core.contains(&a.txn));
    let reads = of_core.filter(|a| matches!(table.step(a.step).what, What::Read(_)));
    let values: BTreeSet<i64> = reads
        .clone()
        .filter_map(|a| match table.step(a.step).what {
            What::Read(Seen::Value(value)) => Some(value),
            _ => None,
        })
        .collect();
    let wrote =
        |a: &&Access| matches!(table.step(a.step).what, What::Write(v) if values.contains(&v));
    all.extend(accesses.iter().filter(wrote).map(|a| a.txn));
    let read: BTreeSet<u32> = reads.filter_map(|a| versions.version(a.step)).collect();
    for version in read {
        let known = accesses
            .iter()
            .filter(|a| versions.version(a.step) == Some(version));
        let ended = known.filter_map(|a| Some((table.committed_by(a.txn)?, a.txn)));
        all.extend(ended.min().map(|(_, txn)| txn));
        for writer in core.iter().map(|txn| table.span(*txn)) {
            let earlier = accesses.iter().rev().find(|a| {
                let span = table.span(a.txn);
                span.process == writer.process
                    && span.invoked < writer.invoked
                    && versions.version(a.step) == Some(version)
            });
            all.extend(earlier.map(|a| a.txn));
        }
    }
    chains(table, versions, accesses, all);
}

/// Adds transactions that read one version of a register and then wrote another. Such a transaction shows which of the two versions
/// came first. It is added if it shares one of its two versions with a transaction that is already in `all`.
fn chains(table: &Table<'_>, versions: &Versions, accesses: &[Access], all: &mut BTreeSet<u32>) {
    let of = |group: &[Access], write: bool| {
        let mut known = group.iter().filter_map(|a| {
            let wrote = matches!(table.step(a.step).what, What::Write(_));
            versions.version(a.step).filter(|_| wrote == write)
        });
        match write {
            true => known.next_back(),
            false => known.next(),
        }
    };
    let groups = || accesses.chunk_by(|a, b| a.txn == b.txn);
    let concerned = groups().filter(|group| all.contains(&group[0].txn));
    let concerned = concerned.flat_map(|group| [of(group, false), of(group, true)]);
    let mut concerned: BTreeSet<u32> = concerned.flatten().collect();
    let links = groups().filter_map(|group| {
        let link = (of(group, false)?, of(group, true)?);
        (table.fate(group[0].txn) == Fate::Ok).then_some((link, group[0].txn))
    });
    let mut links: Vec<((u32, u32), u32)> = links.collect();
    loop {
        let before = links.len();
        links.retain(|((read, wrote), txn)| {
            let near = concerned.contains(read) || concerned.contains(wrote);
            let taken = near && all.len() < MOST;
            if taken {
                all.insert(*txn);
                concerned.extend([*read, *wrote]);
            }
            !taken
        });
        if links.len() == before {
            break;
        }
    }
    // Add the writers of all these versions, because the writer of the first version in a chain may not be in `all` yet.
    for access in accesses {
        let made = matches!(table.step(access.step).what, What::Write(_));
        let version = versions.version(access.step);
        if made && all.len() < MOST && version.is_some_and(|v| concerned.contains(&v)) {
            all.insert(access.txn);
        }
    }
}

/// Judges a history of only the transactions in `kept`. Returns the instance of `anomaly` in this history, if there is one.
fn shows(
    isolation: &Isolation,
    table: &Table<'_>,
    anomaly: Anomaly,
    kept: &[u32],
) -> Option<Shows> {
    let history = project::onto(table, kept);
    let small = Table::new(&history);
    let Survey {
        incidents,
        cycles,
        breaches,
        disorders,
        ..
    } = isolation.survey(&small, STEPS);
    if let Some(cycle) = cycles.found.iter().find(|c| c.anomaly == anomaly) {
        let edges = cycle.edges.iter();
        let name = |txn: u32| kept[txn as usize];
        return Some(Shows::Cycle(
            edges.map(|(a, b, l)| (name(*a), name(*b), *l)).collect(),
        ));
    }
    // The small history numbers its keys differently. This closure returns the number that a key has in the whole history.
    let whole = |key: u32| {
        let steps = kept.iter().flat_map(|txn| table.steps(*txn));
        let mut keys = steps.map(|(_, step)| step.key);
        let name = small.keys[key as usize];
        keys.find(|key| table.keys[*key as usize] == name)
    };
    let txn = |txn: u32| kept.get(txn as usize).copied().unwrap_or(NOBODY);
    let key = |key: u32| whole(key).expect("every key is in the whole history");
    if let Some(disorder) = disorders.found.iter().find(|d| d.anomaly() == anomaly) {
        return Some(Shows::Disorder(disorder.renamed(&txn, &key)));
    }
    if let Anomaly::View(view) = anomaly {
        let breach = breaches.iter().find(|breach| breach.view == view)?;
        return Some(Shows::Breach(breach.renamed(&txn, &key)));
    }
    let (incident, _) = incidents.0.iter().find(|(i, _)| i.anomaly == anomaly)?;
    let mut incident = incident.clone();
    incident.txns.retain(|txn| *txn != NOBODY);
    for txn in &mut incident.txns {
        *txn = kept[*txn as usize];
    }
    incident.key = whole(incident.key)?;
    Some(Shows::Incident(incident))
}
