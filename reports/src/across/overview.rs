//! Everything that is known about a folder of runs. The index, its summary and the pages of the hunts are made from it.

use std::collections::BTreeMap;

use chrono::{DateTime, NaiveDate, TimeDelta, Utc};

use crate::{
    across::{Baseline, Board, Bug, Entry, Fingerprint, Index, bugs},
    hunt::{Aliases, Hunt},
};

/// The last night has all that began at most this long before the latest hunt or run.
const NIGHT: TimeDelta = TimeDelta::hours(18);
/// How long after the last update of its record a hunt may still have begun a run.
const SLACK: TimeDelta = TimeDelta::hours(2);

/// The runs, the hunts and the bugs of a folder.
#[derive(Debug, Clone, Default)]
pub struct Overview {
    /// The finished runs. Each finding has the id of its bug, and is judged by the baseline.
    pub index: Index,
    /// How often the runs have shown each bug.
    pub board: Board,
    /// The hunts, the oldest first.
    pub hunts: Vec<Hunted>,
    /// The runs without a verdict.
    pub unfinished: Vec<Unfinished>,
    /// The bugs of the hunts, of the runs and of the baseline. The most recently seen comes first.
    pub bugs: Vec<Bug>,
    /// What could not be read.
    pub notes: Vec<String>,
}

/// A hunt, with what the other records add to its own.
#[derive(Debug, Clone, Default)]
pub struct Hunted {
    /// Its record.
    pub hunt: Hunt,
    /// Whether it has not ended, and its process is alive.
    pub is_running: bool,
    /// The entries of the record that belong to a bug with another id.
    pub aliases: Aliases,
    /// The earlier bugs that the tries up to its own would have shown, each with the number of these.
    pub gone: BTreeMap<Fingerprint, u32>,
}

/// A run without a verdict.
#[derive(Debug, Clone)]
pub struct Unfinished {
    /// The id of the run, which is the name of its directory.
    pub id: String,
    /// The name of the case: `register-etcd`.
    pub case: String,
    /// The kinds of fault that were asked for: `partition+kill`.
    pub faults: String,
    /// The time at which the run started.
    pub started: DateTime<Utc>,
    /// Whether the run is still in progress.
    pub running: bool,
    /// The last message of the run about its progress.
    pub phase: String,
}

/// What a page can link to.
#[derive(Clone, Copy)]
pub struct Files<'a> {
    /// Returns whether a path within the folder of runs exists.
    pub has: &'a dyn Fn(&str) -> bool,
    /// Whether a server shows the page. It has further pages.
    pub is_served: bool,
}

impl Files<'_> {
    /// A folder from which nothing is missing.
    pub const ALL: Self = Self {
        has: &|_| true,
        is_served: false,
    };

    /// Returns the path of a file in a folder, if it exists. The folder's name may come from another machine, and must not lead out of the
    /// folder of runs.
    pub fn find(&self, folder: &str, file: &str) -> Option<String> {
        let plain = |c: char| c.is_ascii_alphanumeric() || "-_.+".contains(c);
        let is_name = |it: &str| !it.is_empty() && !it.starts_with('.') && it.chars().all(plain);
        let path = format!("{folder}/{file}");
        (path.split('/').all(is_name) && (self.has)(&path)).then_some(path)
    }
}

impl Hunted {
    /// Returns the id of the bug to which an entry of the record belongs.
    pub(crate) fn id_of<'a>(&'a self, entry: &'a Fingerprint) -> &'a Fingerprint {
        self.aliases.get(entry).unwrap_or(entry)
    }

    /// Returns the time of a second of the hunt.
    pub(super) fn at(&self, second: f64) -> DateTime<Utc> {
        let since = TimeDelta::try_milliseconds((second * 1e3) as i64).unwrap_or_default();
        let started = self.hunt.started;
        started.checked_add_signed(since).unwrap_or(started)
    }
}

impl Overview {
    /// Judges the runs and the hunts by the baseline. In `index`, each finding must have the id of its bug.
    pub fn new(
        mut index: Index,
        hunts: Vec<Hunted>,
        baseline: &Baseline,
        today: NaiveDate,
    ) -> Self {
        let mut all = Self {
            board: baseline.judge(&mut index, today),
            index,
            hunts,
            ..Self::default()
        };
        all.bugs = bugs::of(&all, baseline, today);
        all
    }

    /// Returns the bug with this id.
    pub fn bug(&self, id: &Fingerprint) -> Option<&Bug> {
        let named = self.bugs.iter().find(|it| it.id == *id);
        named.or_else(|| self.bugs.iter().find(|it| it.also.contains(id)))
    }

    /// Returns the hunt that has made a run, and that speaks for it.
    pub(super) fn hunt_of(&self, run: &Entry) -> Option<&Hunted> {
        let mut earlier = self.hunts.iter().rev().take_while(|_| run.is_of_hunt());
        earlier.find(|it| it.hunt.id <= run.id && run.started - it.at(it.hunt.seconds) < SLACK)
    }

    /// Returns the finished runs that no hunt speaks for.
    pub(super) fn own_runs(&self) -> impl DoubleEndedIterator<Item = &Entry> {
        let all = self.index.entries.iter();
        all.filter(|it| self.hunt_of(it).is_none())
    }

    /// Returns the time from which the last night counts, if anything has run.
    pub(super) fn dusk(&self) -> Option<DateTime<Utc>> {
        let runs = self.own_runs().filter(|it| !it.is_try).map(|it| it.started);
        let starts = runs
            .chain(self.hunts.iter().map(|it| it.hunt.started))
            .chain(self.unfinished.iter().map(|it| it.started))
            .chain(self.index.campaigns.newest.iter().map(|it| it.started));
        starts.max()?.checked_sub_signed(NIGHT)
    }
}
