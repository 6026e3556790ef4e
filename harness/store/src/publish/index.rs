//! Maintains `runs/index.jsonl` and `runs/index.html`, which list the results of all runs. Both are updated when a run ends.
//!
//! A failure to write either file only causes a warning, and the run is still completed. Both files can be rebuilt from the run
//! directories.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::PathBuf,
};

use analysis::{long, record, record::Record};
use exit::Failure;
use reports::{
    FindingEntry, RunMeta, VerdictFile,
    across::{Brief, Entry, Index, RunFiles},
};
use runner::store::{RunDir, RunEntry, Store, VERDICT};
use serde::Deserialize as _;
use serde_json::Value;

use super::{baseline::Known, overview::Folder};
use crate::recorded::causes::RunFacts;

/// The file name of the overview page, which is in the same directory as the index.
pub const PAGE: &str = "index.html";

/// The lines that were read from the folders of runs, by the ids of these.
pub type Glances = BTreeMap<String, Entry>;

/// Completes a run: writes its verdict, and its line in the index.
pub fn seal(store: &Store, dir: &RunDir, verdict: &Value) -> Result<(), Failure> {
    Ok(dir.seal(verdict, line(store, dir, verdict).as_ref())?)
}

/// Returns the index line of a run in this store, whether or not the run is complete.
pub(crate) fn of_report(store: &Store, verdict: &VerdictFile, run: &str) -> Option<Entry> {
    let runs = store.list().ok()?;
    let run = runs.into_iter().find(|entry| entry.id == run)?;
    entry(&run, &serde_json::to_value(verdict).ok()?, brief(&run))
}

/// Returns the index line of a run that is about to be completed, or `None` if the run is not in the store.
fn line(store: &Store, dir: &RunDir, verdict: &Value) -> Option<Entry> {
    let runs = store.list().ok()?;
    let run = runs.into_iter().find(|run| run.path == dir.path())?;
    entry(&run, verdict, brief(&run))
}

/// Creates an index line from a run directory. Missing files are tolerated.
fn entry(run: &RunEntry, verdict: &Value, brief: Option<Brief>) -> Option<Entry> {
    let record = Record::read(&run.path).unwrap_or_else(|_| Record {
        faults: Vec::new(),
        meta: RunMeta::default(),
    });
    let is_try = args::makes_tries(&record.meta.argv);
    let mut entry = Entry::new(RunFiles {
        id: &run.id,
        case: &run.case,
        faults: &run.faults,
        started: run.started,
        verdict,
        meta: record.meta,
        spans: &record.faults,
        brief,
    })?;
    entry.is_try = is_try;
    let findings = Vec::<FindingEntry>::deserialize(&verdict["findings"]).unwrap_or_default();
    if !findings.is_empty() {
        let identities = RunFacts::read(&run.path).identities(&findings);
        for (seen, identity) in entry.findings.iter_mut().zip(identities) {
            seen.identity = serde_json::to_value(identity).ok();
        }
    }
    Some(entry)
}

/// Computes the performance figures of a run, such as its median latency. This requires reading the whole history, unless the run is long.
fn brief(run: &RunEntry) -> Option<Brief> {
    long::speed(&run.path).unwrap_or_else(|| record::numbers(&run.path).brief())
}

/// Returns the index line of a completed run.
pub fn sealed(run: &RunEntry) -> Option<Entry> {
    let brief = brief(run);
    glance(run).map(|entry| Entry { brief, ..entry })
}

/// Returns the index line of a completed run without the performance figures, so that the history need not be read.
fn glance(run: &RunEntry) -> Option<Entry> {
    entry(run, &record::verdict(&run.path).ok()?, None)
}

/// Reads the index of all finished runs.
pub fn read(store: &Store) -> Result<Index, Failure> {
    Ok(Index::parse(&store.index()?))
}

/// Reads the index, and then the folders of the finished runs for which it has no line, or one of an earlier release. Those in `glances`
/// are not read again.
pub fn completed(store: &Store, glances: &mut Glances) -> Result<Index, Failure> {
    let mut stored = read(store)?;
    let current = stored.entries.iter().filter(|it| it.exit.is_some());
    let current = BTreeSet::from_iter(current.map(|it| it.id.as_str()));
    let runs = store.list_only(|run| {
        let id = run.file_name().and_then(|name| name.to_str());
        id.is_some_and(|id| !current.contains(id)) && run.join(VERDICT).is_file()
    })?;
    let mut before = std::mem::take(glances);
    glances.extend(runs.iter().filter_map(|run| {
        let line = before.remove(&run.id).or_else(|| glance(run))?;
        Some((run.id.clone(), line))
    }));
    stored.entries.iter_mut().for_each(|it| renew(it, glances));
    Ok(Index {
        unreadable: stored.unreadable,
        ..Index::new(glances.values().cloned().chain(stored.entries))
    })
}

/// Replaces a line of an earlier release by today's.
fn renew(line: &mut Entry, glances: &Glances) {
    if let Some(new) = glances.get(&line.id).filter(|_| line.exit.is_none()) {
        *line = Entry {
            brief: line.brief,
            ..new.clone()
        };
    }
}

/// Rebuilds the index from the run directories.
pub fn rebuild(store: &Store) -> Result<Index, Failure> {
    let runs = store.list()?;
    let index = Index::new(runs.iter().filter_map(sealed));
    store.replace_index(|now| {
        // Keep the lines of runs that ended during the rebuild. Also keep the lines of deleted runs, which have no directory any
        // more.
        let newer = Index::parse(&now).entries.into_iter();
        let newer = newer.filter(|e| runs.iter().all(|run| run.id != e.id));
        let still_there = newer.filter(|e| e.gone || store.root().join(e.path()).is_dir());
        Index::new(index.entries.iter().cloned().chain(still_there)).to_jsonl()
    })?;
    read(store)
}

/// Removes the line of a run from the index, as if the run had never been made.
pub fn forget(store: &Store, run: &str) -> Result<(), Failure> {
    Ok(store.replace_index(|text| {
        let mut index = Index::parse(&text);
        index.entries.retain(|entry| entry.id != run);
        index.to_jsonl()
    })?)
}

/// Reads the whole folder. The lines of earlier releases are replaced in the index, so that their runs are read only once.
pub fn folder<'a>(store: &'a Store, known: &Known) -> Result<Folder<'a>, Failure> {
    let mut glances = Glances::new();
    let index = completed(store, &mut glances)?;
    if index.unreadable == 0 && glances.values().any(|it| it.exit.is_some()) {
        // A folder that cannot be written still has an overview.
        let _ = store.replace_index(|text| {
            let mut stored = Index::parse(&text);
            stored.entries.iter_mut().for_each(|it| renew(it, &glances));
            stored.to_jsonl()
        });
    }
    Folder::read(store, index, known)
}

/// Writes all pages that show the folder, and returns the path of the index page.
pub fn render(store: &Store, known: &Known) -> Result<PathBuf, Failure> {
    folder(store, known)?.write()
}
