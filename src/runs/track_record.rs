//! Parses and updates a track record: a Markdown page with a table for each version of a system, and a row for each case that was
//! run against that version. `schism index --track-record` updates such a page, and `schism list targets` quotes the page that
//! comes with schism.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
};

use serde::Serialize;

const TITLE: &str = "# Track record\n";
const HEAD: &str = "\nWhat each case found, in how many runs, with the 95 % confidence interval of the rate. Unsafe settings are listed \
                    next to safe ones.\n";
/// The beginning of the heading above each table.
const SECTION: &str = "\n## ";
const COLUMNS: &str = "\n| Case | Settings | Workload, faults | Found | Runs with a violation | Reproduce | Published |\n|---|---|---|---|---|---|---|\n";

/// The tables of a track record, by their headings: `etcd 3.4.23`.
#[derive(Debug, Default)]
pub(crate) struct TrackRecord(BTreeMap<String, String>);

/// A summary of all runs against one system.
#[derive(Debug, Default, PartialEq, Eq, Serialize)]
pub(crate) struct Tried {
    versions: BTreeSet<String>,
    /// The number of runs that passed or failed.
    runs: u64,
    workloads: BTreeSet<String>,
    /// The names of the faults, such as `kill`, or of sets of faults, such as `all`.
    faults: BTreeSet<String>,
}

impl TrackRecord {
    /// Returns the track record that comes with schism. Its runs were made with the configurations in `examples/nightly`.
    pub(crate) fn published() -> Self {
        Self::parse(include_str!("../../docs/reference/track-record.md")).unwrap_or_default()
    }

    /// Reads a page, which may be empty. Returns `None` if it is not a track record.
    pub(crate) fn parse(page: &str) -> Option<Self> {
        let page = page.trim_start_matches('\u{feff}').replace("\r\n", "\n");
        let table = |text: &str| {
            let (system, table) = text.split_once('\n')?;
            Some((system.to_owned(), table.to_owned()))
        };
        let tables = page.split(SECTION).skip(1).filter_map(table);
        (page.is_empty() || page.starts_with(TITLE)).then(|| Self(tables.collect()))
    }

    /// Puts a row into the table under this heading. The new row replaces an old row with the same case, workload and faults, but
    /// only if at least one run of the new row had a verdict.
    pub(crate) fn put(&mut self, heading: String, row: &str) {
        let table = self.0.entry(heading).or_insert_with(|| COLUMNS.to_owned());
        let mut lines: Vec<&str> = table.trim_end().lines().collect();
        let same = |line: &str| {
            [CASE, RUN]
                .iter()
                .all(|at| cell(line, *at) == cell(row, *at))
        };
        match lines.iter_mut().find(|line| same(line)) {
            Some(_) if judged(row).is_none() => {}
            Some(line) => *line = row,
            None => lines.push(row),
        }
        *table = lines.join("\n") + "\n";
    }

    /// Sums up the runs against a system.
    pub(crate) fn tried(&self, system: &str) -> Tried {
        let mut tried = Tried::default();
        for (heading, table) in &self.0 {
            let mut words = heading.split([' ', '-']);
            if words.next() != Some(system) {
                continue;
            }
            let version = words.find(|word| word.starts_with(|c: char| c.is_ascii_digit()));
            tried.versions.extend(version.map(str::to_owned));
            for (runs, workload, faults) in table.lines().filter_map(judged) {
                tried.runs += runs;
                tried.workloads.insert(workload.to_owned());
                let faults = faults.split('+').filter(|fault| *fault != "none");
                tried.faults.extend(faults.map(str::to_owned));
            }
        }
        tried
    }
}

/// The column with the name of the case.
const CASE: usize = 1;
/// The column with the workload and the faults.
const RUN: usize = 3;
/// The column that says how many runs found a violation, out of all runs with a verdict: `2/4 (50.0%; 15–85 %)`.
const RATE: usize = 5;

fn cell(row: &str, column: usize) -> &str {
    row.split('|').nth(column).unwrap_or_default().trim()
}

/// Returns the number of runs, the workload and the faults of a row, if any of its runs had a verdict.
fn judged(row: &str) -> Option<(u64, &str, &str)> {
    let runs = cell(row, RATE).split(['/', ' ']).nth(1)?.parse().ok()?;
    let (workload, faults) = cell(row, RUN).split_once(", ")?;
    (runs > 0).then_some((runs, workload, faults))
}

impl fmt::Display for TrackRecord {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{TITLE}{HEAD}")?;
        self.0
            .iter()
            .try_for_each(|(heading, table)| write!(f, "{SECTION}{heading}\n{table}"))
    }
}

impl fmt::Display for Tried {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.runs == 0 {
            return f.write_str("no runs in the track record");
        }
        let list = |words: &BTreeSet<String>| match words.is_empty() {
            true => "none".to_owned(),
            false => Vec::from_iter(words.iter().cloned()).join(", "),
        };
        let [versions, workloads, faults] =
            [&self.versions, &self.workloads, &self.faults].map(list);
        write!(
            f,
            "version {versions}; runs: {}; workloads: {workloads}; faults: {faults}",
            self.runs
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn put_replaces_the_matching_row_and_ignores_runs_without_a_verdict() {
        let mut record = TrackRecord::default();
        for (heading, case, run, rate) in [
            ("db Server 1.2-rc", "a", "queue, kill+pause", "1/9 (11%)"),
            (
                "db Server 1.2-rc",
                "a",
                "queue, none",
                "0/2 (0%); 1 more without a verdict",
            ),
            ("db Server 1.2-rc", "a", "queue, kill+pause", "1/3 (33%)"),
            (
                "db Server 1.2-rc",
                "b",
                "bank, clock",
                "0/0; 4 more without a verdict",
            ),
            ("db Server 1.2-rc", "a", "queue, none", "0/0"),
            ("db2 7", "a", "log, power", "0/1 (0%)"),
        ] {
            record.put(
                heading.to_owned(),
                &format!("| {case} |  | {run} | x | {rate} | y |  |"),
            );
        }
        let saved_on_windows = format!("\u{feff}{record}").replace('\n', "\r\n");
        let record = TrackRecord::parse(&saved_on_windows).expect("a track record");
        assert_eq!(
            record.tried("db").to_string(),
            "version 1.2; runs: 5; workloads: queue; faults: kill, pause"
        );
        assert_eq!(record.tried("d").to_string(), "no runs in the track record");
    }
}
