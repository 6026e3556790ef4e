//! The table of what a search has seen and tried. A search run writes its own table to `moments.json`. Tables can be added up,
//! and the sum can be given to a later search as its memory.

use std::{collections::BTreeMap, io, path::Path};

use history::{Nanos, fault::FaultId};
use serde::{Deserialize, Serialize};

use crate::Cue;

/// By how much the vain waits for a moment outnumber its strikes when it no longer counts as one that can be struck.
const GIVEN_UP: u64 = 2;

/// What one search, or several, have seen and tried.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Coverage {
    /// The moments, by their text: `rename snap/#.tmp while starting`, `log elected leader at term`.
    pub moments: BTreeMap<String, Covered>,
    /// The number of episodes with each cause. A cause is what may make a node do rare work: a chore, a fault, or `idle`.
    pub causes: BTreeMap<String, u64>,
    /// How often a story has had each sequence of steps: `stop leader, calls, start behind`.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) sequences: BTreeMap<String, u64>,
    /// The episodes of one run, in order. A sum of tables has none.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub episodes: Vec<Episode>,
    /// The episodes of its tour that one run has not got to. A sum of tables has none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tour: Option<Vec<String>>,
}

/// What is known about one moment.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Covered {
    /// How often the moment was seen, on all nodes together. Zero if the search only knew it from its memory.
    pub seen: u64,
    /// The time in its run at which the moment was first seen.
    pub first: Nanos,
    /// The attempts for each way of striking: `kill`, `power-loss`, `torn-write`, `lost-names`, `one-error`, `stall`, or the
    /// kind of another fault.
    pub ways: BTreeMap<String, Tries>,
    /// For each cause, the number of its episodes in which the moment was seen.
    pub after: BTreeMap<String, u64>,
}

/// The attempts to strike at one moment in one way.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Tries {
    /// How often the fault struck.
    pub struck: u64,
    /// How many of those strikes hit a server without peers. They say nothing about replication.
    pub(crate) single: u64,
    /// How many hit all nodes of a larger cluster at once.
    pub on_all: u64,
    /// How often the moment did not come while the fault waited for it.
    pub not_reached: u64,
}

/// A few faults, and the recovery from them.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Episode {
    /// The time at which the episode began.
    pub from: Nanos,
    /// The time at which the system was healthy again, or the search gave up waiting.
    pub(crate) until: Nanos,
    /// The faults that were injected.
    pub(crate) faults: Vec<FaultId>,
    /// The moments at which faults struck, in order.
    pub moments: Vec<String>,
}

impl Coverage {
    /// The name of the table in the folder of a run.
    pub const FILE: &str = "moments.json";

    /// Reads a table. A file that does not exist is an empty table.
    pub fn read(path: &Path) -> io::Result<Self> {
        match std::fs::read(path) {
            Ok(bytes) => Ok(serde_json::from_slice(&bytes)?),
            Err(e) if e.kind() == io::ErrorKind::NotFound => Ok(Self::default()),
            Err(e) => Err(e),
        }
    }

    /// Adds the counts of another table, but not its episodes. A moment that was already seen keeps its time.
    pub fn merge(&mut self, other: &Self) {
        add(&mut self.causes, &other.causes);
        add(&mut self.sequences, &other.sequences);
        for (moment, theirs) in &other.moments {
            let ours = self.moments.entry(moment.clone()).or_default();
            if ours.seen == 0 {
                ours.first = theirs.first;
            }
            ours.seen += theirs.seen;
            add(&mut ours.after, &theirs.after);
            for (way, tries) in &theirs.ways {
                let sum = ours.ways.entry(way.clone()).or_default();
                sum.struck += tries.struck;
                sum.single += tries.single;
                sum.on_all += tries.on_all;
                sum.not_reached += tries.not_reached;
            }
        }
    }

    /// Returns whether a file operation that was seen still lacks its strike on one node, or on all.
    pub fn has_unstruck(&self) -> bool {
        let mut files =
            (self.moments.iter()).filter(|it| Cue::of(it.0).is_some_and(|it| it.file.is_some()));
        files.any(|(_, covered)| {
            let tries = covered.tries();
            let lacks = tries.on_all == 0 || tries.struck == tries.on_all + tries.single;
            lacks && tries.not_reached < tries.struck + GIVEN_UP
        })
    }

    /// Returns the last episode with a fault that began at or before this time, such as the end of a finding.
    pub fn episode_before(&self, time: Nanos) -> Option<&Episode> {
        let mut episodes = self.episodes.iter().rev();
        episodes.find(|episode| episode.from <= time && !episode.faults.is_empty())
    }
}

impl Covered {
    /// Returns the attempts of all ways together.
    pub fn tries(&self) -> Tries {
        Tries {
            struck: self.ways.values().map(|tries| tries.struck).sum(),
            single: self.ways.values().map(|tries| tries.single).sum(),
            on_all: self.ways.values().map(|tries| tries.on_all).sum(),
            not_reached: self.ways.values().map(|tries| tries.not_reached).sum(),
        }
    }
}

fn add(sum: &mut BTreeMap<String, u64>, more: &BTreeMap<String, u64>) {
    for (name, count) in more {
        *sum.entry(name.clone()).or_default() += count;
    }
}
