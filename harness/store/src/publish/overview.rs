//! Reads all that a folder of runs has, and writes the pages that show it: the index with its summary, the track record, and the pages of
//! the hunts. They are written anew whenever a run, a hunt or the baseline has changed.

use std::{collections::BTreeMap, path::PathBuf};

use campaign::Suite;
use exit::Failure;
use reports::{
    across::{
        self, Campaign, Campaigns, Ending, Files, Fingerprint, Hunted, Index, MAX_CAMPAIGNS, Night,
        Overview, Unfinished, index_page, track_record,
    },
    escape::{VALUE, inert},
    hunt::{self, Aliases, Standing},
};
use runner::store::{RunEntry, RunState, Store, VERDICT};

use super::{
    baseline::{Known, today},
    bugs,
    hunts::{self, Record},
    index::PAGE,
};

/// The file name of the track record, which lists every violation ever found.
const TRACK_RECORD: &str = "TRACK_RECORD.md";
/// The file name of the last night in Markdown.
const SUMMARY: &str = "summary.md";

/// A folder of runs, judged by a baseline.
pub struct Folder<'a> {
    store: &'a Store,
    pub overview: Overview,
    /// The records of the overview's hunts.
    records: Vec<Record>,
}

impl<'a> Folder<'a> {
    /// Reads the folder, whose finished runs are those of `index`.
    pub fn read(store: &'a Store, mut index: Index, known: &Known) -> Result<Self, Failure> {
        let (records, notes) = hunts::read_all(store);
        for entry in &mut index.entries {
            entry.gone |= !store.root().join(entry.path()).is_dir();
        }
        index.campaigns = campaigns(store)?;
        let joined = bugs::joined(&records, known);
        let of_hunts = bugs::of_hunts(&records, &joined, &index);
        let index = bugs::identified(index, known, of_hunts);
        let hunts = (0..records.len()).map(|at| hunted(&records[..=at], &joined, &index, known));
        let hunts = hunts.collect();
        let unfinished = store.list_only(|run| !run.join(VERDICT).exists())?;
        let overview = Overview {
            unfinished: unfinished.into_iter().map(self::unfinished).collect(),
            notes,
            ..Overview::new(index, hunts, known, today())
        };
        Ok(Self {
            store,
            overview,
            records,
        })
    }

    /// Calls `render` with what a page can link to. A server has the page of each hunt.
    fn with_files<T>(&self, is_served: bool, render: impl FnOnce(Files<'_>) -> T) -> T {
        let has = |path: &str| {
            path.starts_with(hunt::HUNTS) && path.ends_with(hunt::PAGE) && is_served
                || self.store.root().join(path).is_file()
        };
        render(Files {
            has: &has,
            is_served,
        })
    }

    /// Returns the index page.
    pub fn page(&self, is_served: bool) -> String {
        self.with_files(is_served, |files| index_page(&self.overview, files))
    }

    /// Returns the last night.
    pub fn night(&self) -> Night<'_> {
        self.with_files(false, |files| Night::new(&self.overview, files))
    }

    /// Calls `take` with the path and the text of each page of those hunts that are `wanted`.
    pub fn pages_of_hunts(
        &self,
        wanted: impl Fn(&Hunted) -> bool,
        mut take: impl FnMut(String, String) -> Result<(), Failure>,
    ) -> Result<(), Failure> {
        let mut memories = BTreeMap::<_, nemesis::Coverage>::new();
        for (record, hunted) in self.records.iter().zip(&self.overview.hunts) {
            let memory = memories.entry(&record.hunt.system).or_default();
            memory.merge(&record.moments);
            if !wanted(hunted) {
                continue;
            }
            let merged = hunts::read_merged(self.store, &record.hunt.id);
            let merged = merged
                .iter()
                .map(|it| (hunt::MERGED_PAGE, &it.hunt, &it.moments));
            for (name, hunt, moments) in merged.chain([(hunt::PAGE, &record.hunt, &*memory)]) {
                let page = self.with_files(false, |files| {
                    hunt.page_among(&hunts::map(moments), &hunted.aliases, &self.overview, files)
                });
                take(format!("{}/{name}", hunt::folder(&hunt.id)), page)?;
            }
        }
        Ok(())
    }

    /// Writes all pages, and returns the path of the index page. A hunt that is running writes its own.
    pub fn write(&self) -> Result<PathBuf, Failure> {
        let of_hunts = self.pages_of_hunts(
            |it| !it.is_running,
            |path, page| {
                let path = self.store.root().join(path);
                match std::fs::read(&path).is_ok_and(|old| old == page.as_bytes()) {
                    true => Ok(()),
                    false => hunts::write(&path, &page),
                }
            },
        );
        let page = self.write_index()?;
        of_hunts.map(|()| page)
    }

    /// Writes the index page, its summary and the track record. Returns the path of the page.
    pub fn write_index(&self) -> Result<PathBuf, Failure> {
        let store = self.store;
        store.write_text(TRACK_RECORD, &track_record(&self.overview.board))?;
        store.write_text(SUMMARY, &self.night().summary())?;
        Ok(store.write_text(PAGE, &self.page(false))?)
    }
}

/// Returns the last of these hunts, with what the others add to it.
fn hunted(records: &[Record], joined: &Aliases, index: &Index, known: &Known) -> Hunted {
    let record = records.last().expect("there is at least one");
    let id_of = |id: &Fingerprint| joined.get(id).unwrap_or(id).clone();
    let aliases = record.hunt.bugs.iter().map(|bug| {
        // A hunt takes the word of a run that its findings are accepted, and files them under their symptom.
        let is_by_symptom = bug.standing == Standing::Known
            && known.find(&bug.id).is_none()
            && !record.causes.contains_key(&bug.id);
        let run = is_by_symptom.then(|| bugs::run_of(bug, index)).flatten();
        let found = run.and_then(|it| it.findings.iter().find(|it| it.code == bug.code));
        let id = found.map_or_else(|| id_of(&bug.id), |it| it.fingerprint.clone());
        (bug.id.clone(), id)
    });
    let gone = record.hunt.unseen.iter().filter_map(|unseen| {
        let id = unseen.id.parse().ok()?;
        let mut alike = records.iter().rev().filter(|it| it.given == record.given);
        // One night may be too short for a rare bug, so the misses since it was last seen add up.
        let since = alike.clone().take_while(|it| it.bug(&id).is_none());
        let misses = since
            .flat_map(|it| &it.hunt.unseen)
            .filter(|it| it.id == unseen.id);
        let misses = misses.map(|it| it.tries).fold(0, u32::saturating_add);
        let (bug, cause) = alike.find_map(|it| {
            let bug = it.bug(&id).filter(|it| it.recipe.is_some())?;
            Some((bug, it.causes.get(&id)?))
        })?;
        hunts::is_gone(bug, cause, misses).then(|| (id_of(&id), misses))
    });
    Hunted {
        hunt: record.hunt.clone(),
        is_running: record.is_running(),
        aliases: aliases.collect(),
        gone: gone.collect(),
    }
}

fn unfinished(run: RunEntry) -> Unfinished {
    Unfinished {
        running: run.state == RunState::Running,
        phase: run.phase.unwrap_or_else(|| "starting".to_owned()),
        id: run.id,
        case: run.case,
        faults: run.faults,
        started: run.started,
    }
}

/// Returns the newest campaigns, each with its runs. Skips a campaign whose file cannot be read; `schism run --resume` explains
/// what is wrong with the file.
fn campaigns(store: &Store) -> Result<Campaigns, Failure> {
    let suites = store.suites()?;
    let newest = suites
        .iter()
        .take(MAX_CAMPAIGNS)
        .filter_map(|(id, path)| {
            let suite = Suite::read(path).ok()?;
            Some(Campaign {
                id: id.clone(),
                started: suite.started,
                shard: suite.shard.map(|shard| inert(&shard, VALUE)),
                runs: suite.cases.into_iter().map(planned).collect(),
            })
        })
        .collect();
    Ok(Campaigns {
        newest,
        of: suites.len(),
    })
}

fn planned(case: campaign::Planned) -> across::Planned {
    let word = case.verdict.unwrap_or_default();
    across::Planned {
        id: case.run,
        ending: Ending::ALL.into_iter().find(|ending| ending.word() == word),
    }
}
