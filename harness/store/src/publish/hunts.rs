//! The records of hunts: `hunts/ID/hunt.json` in the folder of runs, with `hunt.html` beside it.
//!
//! A record has only what its own hunt has tried, and is replaced as a whole. The memory of a release is the sum of its records. So
//! hunts can run at the same time, and merging a record twice counts it once.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
};

use cause::Cause;
use config::DEFAULT_FILE;
use exit::Failure;
use nemesis::Coverage;
use reports::{
    across::{Files, Fingerprint, Recipe},
    escape::inert,
    hunt::{Bug, HUNTS, Hunt, MERGED_PAGE, Map, PAGE, Trials},
};
use runner::store::{Owner, Store, is_run_id, safe_name};
use serde::{Deserialize, Serialize};

use super::rate::Rate;

/// The version of [`Record`] that this program writes.
const SCHEMA: u32 = 1;
const RECORD: &str = "hunt.json";
const MERGED: &str = "merged.json";

/// The record of a hunt.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Record {
    schema: u32,
    /// The process of the hunt. The records of earlier releases lack it.
    owner: Option<Owner>,
    /// The version or the build that the user chose. Empty for the one that the target installs by itself.
    pub release: String,
    #[serde(flatten)]
    pub hunt: Hunt,
    /// How often each choice was drawn.
    pub drawn: BTreeMap<String, u64>,
    pub moments: Coverage,
    /// A mark of what the user has set.
    #[serde(default)]
    pub given: String,
    /// The causes of the bugs. An entry without one stands for a symptom.
    #[serde(default)]
    pub causes: BTreeMap<Fingerprint, Cause>,
}

impl Record {
    /// Returns the record of a hunt that has tried nothing yet.
    pub fn new(hunt: Hunt, release: String) -> Self {
        Self {
            schema: SCHEMA,
            release,
            hunt,
            drawn: BTreeMap::new(),
            owner: Some(Owner::ours()),
            moments: Coverage::default(),
            given: String::new(),
            causes: BTreeMap::new(),
        }
    }

    /// Returns true if both hunts are of the same release of the same system.
    pub fn is_like(&self, other: &Self) -> bool {
        (&self.hunt.system, &self.release) == (&other.hunt.system, &other.release)
    }

    pub(super) fn is_running(&self) -> bool {
        self.hunt.exit.is_none() && self.owner.is_some_and(Owner::is_alive)
    }

    /// Writes a sum of records beside the first of them, and returns the path of its page.
    pub fn write_merged(&self, store: &Store) -> Result<PathBuf, Failure> {
        let folder = folder(store, &self.hunt.id);
        write(&folder.join(MERGED), &serde_json::json!(self).to_string())?;
        write(
            &folder.join(MERGED_PAGE),
            &self.hunt.page(&map(&self.moments)),
        )?;
        Ok(folder.join(MERGED_PAGE))
    }

    /// Writes the record and its page, and returns the path of the page. The page shows `moments`.
    pub fn write(&self, store: &Store, moments: &Coverage) -> Result<PathBuf, Failure> {
        let folder = folder(store, &self.hunt.id);
        write(&folder.join(RECORD), &serde_json::json!(self).to_string())?;
        write(&folder.join(PAGE), &self.hunt.page(&map(moments)))?;
        write(&folder.join("summary.md"), &self.hunt.summary())?;
        Ok(folder.join(PAGE))
    }

    /// Returns the entry that has this id, or with which that entry was joined.
    pub fn bug(&self, id: &Fingerprint) -> Option<&Bug> {
        self.hunt
            .bugs
            .iter()
            .find(|it| it.id == *id || it.also.contains(id))
    }

    /// Adds an entry to the one with another id. If there is none, it takes that id.
    pub fn join(&mut self, entry: &Fingerprint, id: &Fingerprint) {
        let Hunt {
            bugs,
            accounts,
            filesystems,
            paces,
            ..
        } = &mut self.hunt;
        let Some(mut part) = bugs.extract_if(.., |it| it.id == *entry).next() else {
            return;
        };
        let (account, cause) = (
            accounts.remove(entry.as_str()).unwrap_or_default(),
            self.causes.remove(entry),
        );
        let (trials, pace) = (
            filesystems.remove(entry.as_str()),
            paces.remove(entry.as_str()),
        );
        part.also.push(std::mem::replace(&mut part.id, id.clone()));
        if let Some(whole) = bugs
            .iter_mut()
            .find(|it| it.id == *id || it.also.contains(id))
        {
            (whole.seen, whole.first) = (whole.seen + part.seen, whole.first.min(part.first));
            whole.also.extend(part.also);
            let symptoms = &mut accounts.entry(whole.id.to_string()).or_default().symptoms;
            let new = Vec::from_iter(
                account
                    .symptoms
                    .into_iter()
                    .filter(|new| symptoms.iter().all(|it| it.0 != new.0)),
            );
            return symptoms.extend(new);
        }
        bugs.push(part);
        accounts.entry(id.to_string()).or_insert(account).perhaps = None;
        filesystems.extend(trials.map(|it| (id.to_string(), it)));
        paces.extend(pace.map(|it| (id.to_string(), it)));
        self.causes.extend(cause.map(|it| (id.clone(), it)));
    }

    /// Adds another hunt, as if it had run at the same time.
    pub fn add(&mut self, other: &Self) {
        self.moments.merge(&other.moments);
        for (value, times) in &other.drawn {
            *self.drawn.entry(value.clone()).or_default() += times;
        }
        let (ours, theirs) = (&mut self.hunt, &other.hunt);
        ours.seconds = ours.seconds.max(theirs.seconds);
        ours.version = ours.version.take().or(theirs.version.clone());
        ours.exit = ours.exit.zip(theirs.exit).map(|(a, b)| a.max(b));
        ours.stopped |= theirs.stopped;
        // A sum to which one record cannot add its part would be wrong.
        match (&mut ours.covered, &theirs.covered) {
            (Some(sum), Some(part)) => sum.add(part),
            (sum, _) => *sum = None,
        }
        for lead in &theirs.leads {
            lead.clone().join(&mut ours.leads);
        }
        ours.paces.extend(theirs.paces.clone());
        for (bug, trials) in &theirs.filesystems {
            if !ours.filesystems.get(bug).is_some_and(Trials::have_shown) {
                ours.filesystems.insert(bug.clone(), trials.clone());
            }
        }
        ours.clusters.extend(theirs.clusters.iter().cloned());
        for (moment, second) in &theirs.discoveries {
            let first = ours.discoveries.entry(moment.clone()).or_insert(*second);
            *first = first.min(*second);
        }
        for bug in &theirs.bugs {
            let cause = other.causes.get(&bug.id);
            if let Some(account) = theirs.account(bug) {
                ours.accounts
                    .entry(bug.id.to_string())
                    .or_insert_with(|| account.clone());
            }
            self.causes
                .extend(cause.map(|it| (bug.id.clone(), it.clone())));
            let has_cause = |id| {
                self.causes
                    .get(id)
                    .zip(cause)
                    .is_some_and(|(ours, theirs)| ours.is(theirs))
            };
            let same = ours
                .bugs
                .iter()
                .position(|it| it.id == bug.id || it.also.contains(&bug.id) || has_cause(&it.id));
            let Some(same) = same.map(|at| &mut ours.bugs[at]) else {
                ours.bugs.push(bug.clone());
                continue;
            };
            let (seen, first) = (same.seen + bug.seen, same.first.min(bug.first));
            if bug.hits > same.hits {
                *same = bug.clone();
            }
            (same.seen, same.first) = (seen, first);
        }
        ours.unseen
            .retain(|old| ours.bugs.iter().all(|it| it.id.as_str() != old.id));
    }
}

/// Returns the folder of a hunt.
pub fn folder(store: &Store, id: &str) -> PathBuf {
    store.root().join(reports::hunt::folder(id))
}

/// Replaces a file at once.
pub fn write(path: &Path, text: &str) -> Result<(), Failure> {
    let made = path.parent().map_or(Ok(()), std::fs::create_dir_all);
    made.and_then(|()| {
        files::write(path, |out| {
            out.write_all(&files::secrets::in_file(path, text.as_bytes()))
        })
    })
    .map_err(|e| Failure::infrastructure(format!("cannot write {}: {e}", path.display())))
}

/// Returns the moments that were seen, with the attempts to strike there.
pub fn map(moments: &Coverage) -> Map {
    let rows = moments.moments.iter().map(|(moment, covered)| {
        let ways = covered.ways.iter();
        let ways = ways.map(|(way, it)| {
            let strikes = reports::hunt::Strikes {
                struck: it.struck,
                on_all: it.on_all,
                not_reached: it.not_reached,
            };
            (way.clone(), strikes)
        });
        (moment.clone(), ways.collect())
    });
    rows.collect()
}

/// Reads all records of a folder of runs, the oldest first. Also returns a message for each that cannot be read.
pub fn read_all(store: &Store) -> (Vec<Record>, Vec<String>) {
    let folders = std::fs::read_dir(store.root().join(HUNTS)).into_iter();
    let paths = folders.flatten().flatten().map(|it| it.path().join(RECORD));
    let (mut records, mut skipped) = (Vec::new(), Vec::new());
    for path in paths.filter(|path| path.exists()) {
        match read(&path) {
            Ok(record) => records.push(record),
            Err(why) => skipped.push(inert(&format!("{} is skipped: {why}", path.display()), 500)),
        }
    }
    records.sort_by(|a, b| a.hunt.id.cmp(&b.hunt.id));
    (records, skipped)
}

/// Reads the sum of the hunts that were merged with this one.
pub(super) fn read_merged(store: &Store, id: &str) -> Option<Record> {
    read(&folder(store, id).join(MERGED))
        .ok()
        .filter(|it| it.hunt.id == id)
}

fn read(path: &Path) -> Result<Record, String> {
    let bytes = std::fs::read(path).map_err(|e| e.to_string())?;
    let mut value: serde_json::Value = serde_json::from_slice(&bytes).map_err(|e| e.to_string())?;
    if value["schema"] != SCHEMA {
        return Err(format!("this schism reads only version {SCHEMA} of it"));
    }
    migrate::hunt(&mut value);
    let record = Record::deserialize(&value).map_err(|e| e.to_string())?;
    match is_run_id(&record.hunt.id) && safe_name(&record.hunt.id) == record.hunt.id {
        true => Ok(record),
        false => Err("its id is invalid".to_owned()),
    }
}

/// Returns the number of tries that the rate of a bug calls for. One that has never come again has no rate.
pub fn tries(bug: &Bug) -> u32 {
    match (bug.hits, bug.tries) {
        (0, _) => 1,
        (hits, tries) => Rate { hits, tries }.repeats(),
    }
}

/// Returns whether so many tries of a bug's file would have shown it.
pub fn is_gone(bug: &Bug, cause: &Cause, misses: u32) -> bool {
    (bug.hits > 0 || bug.tries == 0 && cause.tested) && misses >= tries(bug)
}

/// Returns the path of a bug's file. If its run is gone, the file is written to the hunt's folder. It is as deep there as in a run, so
/// its relative paths still hold.
pub fn file(store: &Store, bug: &Fingerprint, recipe: &Recipe) -> Result<PathBuf, Failure> {
    let own = Files::ALL.find(&recipe.run, DEFAULT_FILE);
    if let Some(own) = own
        .map(|it| store.root().join(it))
        .filter(|it| it.is_file())
    {
        return Ok(own);
    }
    let copy = folder(store, &recipe.hunt)
        .join(bug.as_str())
        .join(DEFAULT_FILE);
    write(&copy, &recipe.text).map(|()| copy)
}
