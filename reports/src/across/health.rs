//! Measures the health of schism itself, as opposed to the systems that it tests. Counts the runs that ended in an error, the
//! inconclusive runs, and the runs whose faults had no visible effect.

use std::collections::BTreeMap;

use crate::{
    FaultCounts,
    across::{Ending, Index},
};

/// The health of schism over all runs.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Health {
    /// The number of runs.
    pub runs: u64,
    /// The number of runs that were stopped before their end.
    pub interrupted: u64,
    /// The reasons why runs ended in an error, with the number of runs for each reason. The most frequent reason comes first.
    pub errors: Vec<(String, u64)>,
    /// The reasons why runs were inconclusive, with the number of runs for each reason. The most frequent reason comes first.
    pub unknowns: Vec<(String, u64)>,
    /// How many faults were planned, injected, verified and healed, in all runs together.
    pub faults: FaultCounts,
    /// The number of runs that asked for faults, but in which no probe saw a fault take effect.
    pub toothless: u64,
}

impl Health {
    /// Computes the health of schism from the runs of an index.
    pub fn new(index: &Index) -> Self {
        let mut health = Self {
            runs: index.entries.len() as u64,
            ..Self::default()
        };
        let (mut errors, mut unknowns) = (BTreeMap::new(), BTreeMap::new());
        for entry in &index.entries {
            health.interrupted += u64::from(entry.interrupted);
            let c = entry.fault_counts;
            health.faults.planned += c.planned;
            health.faults.injected += c.injected;
            health.faults.verified += c.verified;
            health.faults.healed += c.healed;
            let asked = entry.faults != "none" && entry.verdict != Ending::Error;
            health.toothless += u64::from(asked && entry.verified.is_empty());
            let into = match entry.verdict {
                Ending::Error => &mut errors,
                Ending::Unknown => &mut unknowns,
                Ending::Pass | Ending::Fail => continue,
            };
            for reason in &entry.reasons {
                *into.entry(reason.clone()).or_insert(0) += 1;
            }
        }
        health.errors = by_frequency(errors);
        health.unknowns = by_frequency(unknowns);
        health
    }
}

fn by_frequency(counts: BTreeMap<String, u64>) -> Vec<(String, u64)> {
    let mut counts: Vec<_> = counts.into_iter().collect();
    counts.sort_by_key(|(_, n)| std::cmp::Reverse(*n));
    counts
}
