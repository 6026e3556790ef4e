//! A grid that shows how the latest runs of each case ended, with the newest run on the right. A case is a workload on a target,
//! such as `register-etcd`.

use std::collections::{BTreeMap, BTreeSet};

use crate::{
    across::{Ending, Entry, Index, Outcome},
    number::nanos,
};

/// The maximum number of runs that a row shows.
const COLUMNS: usize = 30;

/// One run of a case.
#[derive(Debug, Clone, PartialEq)]
pub struct Cell {
    /// The path of the run's directory, relative to the directory of the index.
    pub path: String,
    /// How the run ended.
    pub outcome: Outcome,
    /// Whether the run was stopped before its end.
    pub interrupted: bool,
    /// Whether the run shows a finding that no earlier run showed.
    pub new: bool,
    /// A one-sentence description of the run.
    pub words: String,
}

/// A row of the grid: the runs of one case with the same kinds of fault.
#[derive(Debug, Clone, PartialEq)]
pub struct GridRow {
    /// The name of the case: `register-etcd`.
    pub case: String,
    /// The kinds of fault: `partition+kill`.
    pub faults: String,
    /// The last runs of the case, the oldest first.
    pub cells: Vec<Cell>,
    /// The total number of runs in this row, including those that are too old to be shown.
    pub of: usize,
    /// The id of the last run that passed, if there is one.
    pub last_green: Option<String>,
    /// The 99th percentile of the latency in each of the last runs, in milliseconds. Runs without this number are left
    /// out.
    pub p99: Vec<f64>,
}

/// The grid of cases and runs.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Grid {
    /// The rows, one for each combination of a case and its kinds of fault, in alphabetical order.
    pub rows: Vec<GridRow>,
}

impl Grid {
    /// Creates the grid. O(n log n) in the number of runs.
    pub fn new(index: &Index) -> Self {
        let newcomers = newcomers(index);
        let mut rows: BTreeMap<(&str, &str), Vec<(&Entry, bool)>> = BTreeMap::new();
        for entry in index.entries.iter().filter(|it| it.is_sample()) {
            let new = newcomers.contains(entry.id.as_str());
            rows.entry((&entry.case, &entry.faults))
                .or_default()
                .push((entry, new));
        }
        let rows = rows.into_iter().map(|((case, faults), runs)| {
            let green = runs.iter().rev().find(|(e, _)| e.verdict == Ending::Pass);
            let shown = &runs[runs.len().saturating_sub(COLUMNS)..];
            GridRow {
                case: case.to_owned(),
                faults: faults.to_owned(),
                of: runs.len(),
                last_green: green.map(|(e, _)| e.id.clone()),
                cells: shown.iter().map(|(e, new)| cell(e, *new)).collect(),
                p99: shown
                    .iter()
                    .filter_map(|(e, _)| Some(e.brief?.p99.0 as f64 / 1e6))
                    .collect(),
            }
        });
        Self {
            rows: rows.collect(),
        }
    }
}

/// Returns the ids of the runs in which some finding appears for the first time.
pub(super) fn newcomers(index: &Index) -> BTreeSet<&str> {
    let mut known = BTreeSet::new();
    let mut new = BTreeSet::new();
    for entry in &index.entries {
        for found in &entry.findings {
            if known.insert(&found.fingerprint) {
                new.insert(entry.id.as_str());
            }
        }
    }
    new
}

pub(super) fn cell(entry: &Entry, new: bool) -> Cell {
    let mut words = format!(
        "{}, {}: {}",
        entry.started.format("%Y-%m-%d %H:%M"),
        entry.id,
        entry.outcome().word()
    );
    if entry.interrupted && entry.outcome() != Outcome::Interrupted {
        words.push_str(", interrupted");
    }
    for found in entry.findings.iter().take(3) {
        words.push_str(&format!("; {}", found.title));
    }
    for reason in entry.reasons.iter().take(3) {
        words.push_str(&format!("; {reason}"));
    }
    if let Some(brief) = entry.brief {
        words.push_str(&format!("; p99 {}", nanos(brief.p99)));
    }
    if new {
        words.push_str("; new finding");
    }
    Cell {
        path: entry.path(),
        outcome: entry.outcome(),
        interrupted: entry.interrupted,
        new,
        words,
    }
}
