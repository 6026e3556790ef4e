//! The board: a table of the findings of all runs, with one row for each fingerprint (the id by which a finding is recognized
//! across runs). Each row shows the rate at which its finding occurs, and whether this rate changes.
//!
//! The rate is the number of runs that show the finding, divided by the number of runs that could have shown it. Suppose that the
//! finding occurred during a partition. Then a run could have shown it if the run belongs to the same test case, was completed,
//! and had a partition. A fault counts only if schism verified that it took effect. The board also says how many runs could not
//! have shown the finding. Tries and the runs of hunts are no [samples](Entry::is_sample).

use std::collections::{BTreeMap, BTreeSet};

use chrono::{DateTime, Utc};

use crate::across::{Baseline, Entry, Fingerprint, Index, Interval, Seen, fisher, wilson};

/// The significance level for changes of a rate. A change is reported if chance alone would cause it less than one time in
/// twenty.
const SIGNIFICANT: f64 = 0.05;

/// The direction in which a rate changes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Trend {
    /// The finding was seen more often in the newer half of the runs.
    More,
    /// The finding was seen less often in the newer half of the runs.
    Less,
}

/// The row of one bug.
#[derive(Debug, Clone, PartialEq)]
pub struct Row {
    /// The fingerprint of the finding.
    pub fingerprint: Fingerprint,
    /// The fingerprints of its other findings.
    pub also: BTreeSet<Fingerprint>,
    /// The finding, as described by the last run that shows it.
    pub last_seen: Seen,
    /// The names of the cases that have shown it.
    pub case: String,
    /// The first run that shows the finding: its id, its start, and the version of the target.
    pub first: (String, DateTime<Utc>, Option<String>),
    /// The last run that shows the finding: its id, its start, and the version of the target.
    pub last: (String, DateTime<Utc>, Option<String>),
    /// The rate at which the finding was seen.
    pub rate: Interval,
    /// The number of runs of the case that could not have shown the finding.
    pub blind: u64,
    /// The direction in which the rate changes, if the change is statistically significant.
    pub trend: Option<Trend>,
    /// The run with the shortest proof of the finding.
    pub shortest: Shortest,
    /// The comparison with earlier versions of the target, if a new version may have introduced the finding.
    pub version: Option<VersionHint>,
    /// The number of runs since the finding was last seen. Only runs that could have shown the finding count.
    pub quiet: u64,
    /// The start of the run with which they became [`Baseline::QUIET`].
    pub gone: Option<DateTime<Utc>>,
}

impl Row {
    /// Returns its id, and the fingerprints of its other findings.
    pub fn ids(&self) -> String {
        let others = self.also.iter().map(|it| format!(", also {it}"));
        self.fingerprint.to_string() + &String::from_iter(others)
    }
}

/// The run whose proof of a finding has the fewest calls.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Shortest {
    /// The id of the run.
    pub run: String,
    /// The path of the run's directory, relative to the directory of the index.
    pub path: String,
    /// The number that the finding has in the report of that run, from 1.
    pub number: usize,
    /// The title of the finding.
    pub title: String,
    /// The number of calls in the proof.
    pub calls: usize,
    /// Whether the run was deleted.
    pub gone: bool,
}

impl Shortest {
    /// Returns the command that shows the proof, if its run is still there.
    pub(super) fn showing(&self) -> Option<String> {
        (!self.gone).then(|| crate::command::schism(format!("show {}/{}", self.run, self.number)))
    }
}

/// The version of the target that may have introduced a finding.
#[derive(Debug, Clone, PartialEq)]
pub struct VersionHint {
    /// The version that first showed the finding.
    pub version: String,
    /// The rate of the finding in the runs before this version.
    pub before: Interval,
    /// The rate of the finding in the runs since this version.
    pub after: Interval,
    /// The probability that chance alone makes the two rates differ as much as this.
    pub p: f64,
}

/// The findings of all runs. The most recently seen finding comes first.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Board {
    /// The rows, one for each fingerprint.
    pub rows: Vec<Row>,
}

impl Board {
    /// Creates the board. This takes O(fingerprints × runs) time.
    pub fn new(index: &Index) -> Self {
        let mut cases: BTreeMap<&Fingerprint, BTreeSet<&str>> = BTreeMap::new();
        for run in &index.entries {
            for found in &run.findings {
                cases
                    .entry(&found.fingerprint)
                    .or_default()
                    .insert(&run.case);
            }
        }
        let mut rows = Vec::from_iter(cases.into_iter().filter_map(|(print, cases)| {
            let runs = Vec::from_iter(
                index
                    .entries
                    .iter()
                    .filter(|it| cases.contains(it.case.as_str())),
            );
            row(&Vec::from_iter(cases).join(", "), &runs, print)
        }));
        // Two bugs may have findings with one fingerprint. It then names the bug that has it as its id.
        let ids = BTreeSet::from_iter(rows.iter().map(|it: &Row| it.fingerprint.clone()));
        rows.iter_mut()
            .for_each(|row| row.also.retain(|it| !ids.contains(it)));
        rows.sort_by(|a: &Row, b| (b.last.1, &b.last.0).cmp(&(a.last.1, &a.last.0)));
        Self { rows }
    }

    /// Returns the row of a fingerprint, if there is one.
    pub fn find(&self, fingerprint: &Fingerprint) -> Option<&Row> {
        self.rows.iter().find(|r| r.fingerprint == *fingerprint)
    }
}

fn row(case: &str, runs: &[&Entry], print: &Fingerprint) -> Option<Row> {
    let showing: Vec<(&Entry, &Seen)> = runs
        .iter()
        .flat_map(|run| run.findings.iter().map(move |f| (*run, f)))
        .filter(|(_, f)| f.fingerprint == *print)
        .collect();
    let ((first, _), (last, seen)) = (showing.first()?, showing.last()?);
    // Prefer a proof whose run still exists. If a run was deleted, only the length of its proof is known.
    let (shortest, found) = showing.iter().min_by_key(|(run, f)| (run.gone, f.calls))?;
    let samples = runs.iter().copied().filter(|run| run.is_sample());
    let able = Vec::from_iter(
        samples
            .clone()
            .filter(|run| run.shows(print) || run.could_see(&seen.faults)),
    );
    let quiet =
        &able[able.partition_point(|run| (run.started, &run.id) <= (last.started, &last.id))..];
    let (older, newer) = able.split_at(able.len() / 2);
    let (was, is) = (count(older, print), count(newer, print));
    let trend = (fisher(was, is) < SIGNIFICANT).then(|| {
        if is.0 * was.1 > was.0 * is.1 {
            Trend::More
        } else {
            Trend::Less
        }
    });
    let (k, n) = count(&able, print);
    let of = |e: &Entry| (e.id.clone(), e.started, e.target_version.clone());
    Some(Row {
        fingerprint: print.clone(),
        also: showing
            .iter()
            .filter_map(|it| it.1.replaced.clone())
            .collect(),
        last_seen: (*seen).clone(),
        case: case.to_owned(),
        first: of(first),
        last: of(last),
        rate: wilson(k, n),
        blind: samples.count() as u64 - n,
        trend,
        shortest: Shortest {
            run: shortest.id.clone(),
            path: shortest.path(),
            number: found.number,
            title: found.title.clone(),
            calls: found.calls,
            gone: shortest.gone,
        },
        version: version_hint(&able, print, first),
        quiet: quiet.len() as u64,
        gone: quiet.get(Baseline::QUIET as usize - 1).map(|it| it.started),
    })
}

fn count(runs: &[&Entry], print: &Fingerprint) -> (u64, u64) {
    let shows = runs.iter().filter(|run| run.shows(print)).count();
    (shows as u64, runs.len() as u64)
}

/// Compares the rate of a finding before and since the target version that first showed it. Returns `None` if no earlier run
/// is known to have used another version.
fn version_hint(able: &[&Entry], print: &Fingerprint, first: &Entry) -> Option<VersionHint> {
    let version = first.target_version.clone()?;
    let since = able
        .iter()
        .position(|run| run.target_version.as_ref() == Some(&version))?;
    let (before, after) = able.split_at(since);
    let other = before.iter().any(|run| run.target_version.is_some());
    let (before, after) = (count(before, print), count(after, print));
    other.then(|| VersionHint {
        version,
        before: wilson(before.0, before.1),
        after: wilson(after.0, after.1),
        p: fisher(before, after),
    })
}
