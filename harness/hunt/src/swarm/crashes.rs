//! Draws the clusters whose crash states are tried. The setups and the workloads take turns, until each is exhausted.

use std::{collections::BTreeSet, time::Duration};

use config::{CRASHES, FOR_CRASHES};
use exit::Failure;
use files::duration::Time;
use nemesis::{Filesystem, Kind};
use serde_json::json;

use super::{Draft, Swarm};

/// The number of states of each class that are tried at the first turn. Each later turn has four times as many.
const ROUNDS: u32 = 8;
/// The longest time for the states of one recording.
const LONGEST: Duration = Duration::from_secs(90);

/// What a hunt knows when crash states have their turn.
#[derive(Clone, Copy)]
pub(crate) struct Turn<'a> {
    /// The names of the clusters whose states were all tried.
    pub(crate) exhausted: &'a BTreeSet<String>,
    /// Whether this hunt has tried no states yet.
    pub(crate) is_first: bool,
    /// The time that the states may take.
    pub(crate) longest: Duration,
    /// The time that the first start, the recording and the controls are expected to take. `run.time` must cover it too.
    pub(crate) overhead: Duration,
    /// Whether the first bug ends the hunt.
    pub(crate) fail_fast: bool,
}

impl Swarm {
    /// Returns whether the user has asked for nothing but crash states.
    pub(crate) fn only_crashes(&self) -> bool {
        self.config.schedule.crashes().is_some()
    }

    /// Returns whether the nodes and the user's settings allow crash states.
    pub(super) fn can_crash(&self) -> bool {
        let is_free = self.is_free("faults") && self.is_free("schedule") && self.memory.is_some();
        let has_disk = self.config.run.filesystem == Filesystem::Simulated
            && self.survey.faults.contains(&Kind::LoseUnsynced);
        is_free
            && !self.runs_commands()
            && self.config.nodes.has_own_lab()
            && has_disk
            && self.survey.abilities.has_states
    }

    /// Sets the faults, the load and the schedule of a cluster. Returns the name under which it is remembered. `setup` counts from 0.
    pub(super) fn crashes(
        &self,
        draft: &mut Draft<'_>,
        turn: &Turn<'_>,
        setup: usize,
    ) -> Result<String, Failure> {
        self.one_workload(draft, CRASHES)?;
        let Draft {
            sampler,
            layers,
            nodes,
            kinds,
            ..
        } = draft;
        let kinds = [Kind::Kill, Kind::LoseUnsynced]
            .into_iter()
            .filter(|kind| kinds.contains(kind));
        let kinds = Vec::from_iter(kinds.map(Kind::word));
        if kinds.is_empty() {
            return Err(Failure::usage("no safe setup withstands a crash"));
        }
        self.put(layers, "faults", kinds)?;
        self.set_schedule_defaults(layers, &FOR_CRASHES)?;
        let config = layers.config()?;
        let of_setup = (self.setups.len() > 1).then(|| format!(" in setup {}", setup + 1));
        let (workload, faults) = (config.workload.0, config.faults.name());
        let name = format!(
            "{workload} on {nodes}{} with {faults}",
            of_setup.unwrap_or_default()
        );
        if turn.exhausted.contains(&name) {
            return Err(Failure::usage(format!("{name} is exhausted")));
        }
        let rounds = ROUNDS
            .saturating_mul(4u32.saturating_pow(sampler.visit(CRASHES, &name).min(16) as u32));
        self.put(layers, "schedule", json!({ CRASHES: { "rounds": rounds } }))?;
        // The first start is cut all the same. What it leaves unsynced would hide the bugs of all later states.
        self.put(layers, "run.synced_start", true)?;
        self.put(
            layers,
            "run.time",
            Time(Duration::from_secs(
                (turn.overhead + turn.longest.min(LONGEST)).as_secs().max(2),
            ))
            .to_string(),
        )?;
        self.put(layers, "run.fail_fast", turn.fail_fast)?;
        Ok(name)
    }
}
