//! Draws the clusters on which stories are told: quiet ones, and episodes against the replication protocol.

use std::time::Duration;

use nemesis::{
    Kind, Time,
    story::{EPISODE_KINDS, KINDS},
};
use serde_json::json;
use subject::exit::Failure;
use workloads::{ListAppend, Workload as _};

use super::{HUNT, Situation, Swarm};
use crate::{
    config::{FOR_EPISODES, FOR_STORIES, Layers, NodeSource, STORY},
    hunt::{
        deck::Deck,
        setup::{Progress, Setup},
        stress::{Manner, Stress},
    },
    registry::TargetKind,
};

/// The usual time of a story.
const TIME: Duration = Duration::from_secs(40);

impl Swarm {
    /// Returns whether the nodes and the user's settings allow stories.
    pub(super) fn can_tell(&self) -> bool {
        self.config.has_own_lab()
            && !self.runs_commands()
            && self.memory.is_some()
            && self.is_free("schedule")
            && self.is_free("faults")
    }

    /// Returns whether they allow episodes.
    pub(in crate::hunt) fn can_replicate(&self) -> bool {
        self.can_tell()
            && self.survey.nodes.len() >= 3
            && self.survey.faults.contains(&Kind::Partition)
    }

    /// Sets the faults, the load and the schedule of a cluster.
    pub(super) fn story(
        &self,
        deck: &mut Deck,
        now: &Situation<'_>,
        (manner, setup, stress): (Manner, &Setup, &Stress<'_>),
        layers: &mut Layers,
    ) -> Result<(), Failure> {
        let time = (now.overhead * 3)
            .clamp(TIME, TIME * 4)
            .min(if manner == Manner::Story {
                now.longest
            } else {
                // The last episode goes on beyond the time.
                (now.left * 3 / 4).min(now.longest * 5 / 2)
            });
        self.put(
            layers,
            "run.time",
            Time(Duration::from_secs(time.as_secs().max(2))).to_string(),
        )?;
        let promises = |progress| setup.progress.iter().flatten().any(|it| *it == progress);
        if manner == Manner::Story {
            self.put(
                layers,
                "faults",
                Vec::from_iter(KINDS.into_iter().filter(|it| stress.has(*it))),
            )?;
            self.suit(layers, &FOR_STORIES)?;
            let walk = json!({ "majority": promises(Progress::Majority), "memory": self.memory });
            return self.put(layers, "schedule", json!({ STORY: walk }));
        }
        // The simulated disk and a change of members take time from the elections.
        let has_disk = deck.share("disk in episodes", [("true", 2.0), ("false", 1.0)]) == Some(0);
        let version = self.release("version").or(now.version);
        let one_power_loss =
            setup.one_power_loss && setup.is_ready_for(Kind::LoseUnsynced.word(), version);
        let is_drawn = |kind: &Kind| match kind {
            Kind::LoseUnsynced => {
                has_disk
                    && (stress.has(*kind) || one_power_loss && self.survey.faults.contains(kind))
            }
            Kind::Disk => has_disk && stress.has(*kind),
            Kind::Membership => stress.has(*kind) && deck.chance(0.3),
            Kind::MoveLeader => stress.has(*kind) && deck.chance(0.5),
            Kind::Terminate => false,
            _ => stress.has(*kind),
        };
        self.put(
            layers,
            "faults",
            Vec::from_iter(EPISODE_KINDS.into_iter().filter(is_drawn)),
        )?;
        self.put(layers, "run.synced_start", has_disk)?;
        // A dead connection is what a fault leaves behind, so the time in which an adapter says that its system recovers covers that.
        let stated = Some(stress.abilities.recovers_within)
            .filter(|it| !it.is_zero() && self.target.kind == TargetKind::Adapter);
        if let Some(time) = stated {
            self.put(layers, "run.settle", Time(time).to_string())?;
        }
        let walk = json!({
            "tactics": ["all"], "majority": promises(Progress::Majority), "partial": promises(Progress::Partial),
            "strands": promises(Progress::Strands) || setup.progress.is_none() && stated.is_some(), "one_power_loss": setup.one_power_loss,
        });
        self.put(layers, "schedule", json!({ STORY: walk }))?;
        self.pace(deck, layers)?;
        self.focus(layers)
    }

    fn pace(&self, deck: &mut Deck, layers: &mut Layers) -> Result<(), Failure> {
        let is_free = self.config.source == NodeSource::Machines && self.is_free("target.pace");
        let Some(timers) = self.target.timers().filter(|_| is_free) else {
            return Ok(());
        };
        let paces = [
            (timers.fastest, 4.0),
            (timers.fastest.div_ceil(2), 1.0),
            (1, 0.5),
        ];
        let at = deck.share(
            "pace",
            paces.map(|(pace, weight)| (pace.to_string(), weight)),
        );
        let mut paced = layers.clone();
        paced.set("target.pace", paces[at.unwrap_or_default()].0.into(), HUNT)?;
        if matches!(
            self.target.release(&paced.config()?.target.options),
            Some(Ok(_))
        ) {
            *layers = paced;
        }
        Ok(())
    }

    /// Gives the workload one key at a time, so that each read shows the write before it.
    fn focus(&self, layers: &mut Layers) -> Result<(), Failure> {
        let config = layers.config()?;
        let name = config.workload.0;
        if !crate::config::can_be_read(name) {
            // Each client may be a consumer.
            return self.put(layers, "run.concurrency", "8n");
        }
        self.suit(layers, &FOR_EPISODES)?;
        if crate::repeat::shrink::sizes(&config)
            .iter()
            .any(|it| it.0 == "keys")
        {
            self.put(layers, &format!("workloads.{name}.keys"), 1)?;
        }
        if name == ListAppend::NAME {
            self.put(layers, "workloads.list-append.steps", 1)?;
            self.put(layers, "workloads.list-append.writes", 128)?;
        }
        Ok(())
    }
}
