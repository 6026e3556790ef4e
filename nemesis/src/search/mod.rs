//! The schedule `search`: many short episodes on a living cluster, with faults at the moments that were tried least. This module
//! chooses them, and `story` carries them out.

mod choose;
mod cost;
mod coverage;
#[cfg(test)]
mod tests;
mod ways;

use std::path::PathBuf;

use serde::Deserialize;

pub use self::coverage::{Coverage, Covered, Episode, Tries};
pub(crate) use self::{
    choose::{Chooser, ClusterFacts, EpisodePlan, EpisodeResult, Injection, Opening, Strike},
    ways::{LAG, of_chore},
};

/// The options of `schedule: search`.
#[derive(Debug, Clone, PartialEq, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Search {
    /// A file with the [`Coverage`] of earlier searches. It is only read, and need not exist.
    pub memory: Option<PathBuf>,
    /// The share of episodes whose faults wait for no moment.
    pub blind: f64,
    /// The share of episodes in which a follower is cut off until it has fallen far behind.
    pub lag: f64,
    /// The moments at which no fault strikes.
    pub avoid: Vec<String>,
    /// The number of strikes at moments after which the run ends, if its time has not ended it before.
    pub strikes: Option<u64>,
    /// Whether the search goes on after a process has crashed, if it starts again.
    pub goes_on: bool,
}

impl Default for Search {
    fn default() -> Self {
        Self {
            memory: None,
            blind: 0.2,
            lag: 0.05,
            avoid: Vec::new(),
            strikes: None,
            goes_on: false,
        }
    }
}

impl Search {
    /// Reads the memory.
    pub(crate) fn remembered(&self) -> Result<Coverage, String> {
        let Some(path) = &self.memory else {
            return Ok(Coverage::default());
        };
        Coverage::read(path).map_err(|e| format!("cannot read `memory` {}: {e}", path.display()))
    }

    /// Checks the options.
    pub(crate) fn check(&self) -> Result<(), String> {
        for (name, share) in [("blind", self.blind), ("lag", self.lag)] {
            if !(0.0..=1.0).contains(&share) {
                return Err(format!("`{name}` is a share: write a number from 0 to 1"));
            }
        }
        self.remembered().map(drop)
    }
}
