//! The schedule `story`: one step after the other, without steady load. Many bugs need no timing, only an order of events with few writes
//! between them.
//!
//! `step` has the language, `cast` knows the state of each node, `walk` draws steps, and `teller` carries them out.
//!
//! A story in *episodes* does not wait between its steps. `tactics` draws them, and `director` carries them out with `network`, `detention` and `election`.

mod cast;
mod detention;
mod director;
mod election;
mod groups;
mod network;
mod step;
mod tactics;
mod tally;
mod teller;
#[cfg(test)]
mod tests;
mod walk;

use std::{collections::BTreeSet, path::PathBuf};

use serde::{
    Deserialize, Deserializer,
    de::{
        self,
        value::{MapAccessDeserializer, SeqAccessDeserializer},
    },
};

pub use self::{
    director::Director,
    step::{Role, Step, Verb, While},
    tactics::Tactic,
    tally::Tally,
    teller::{Teller, Told},
};
use crate::{FaultSpec, Faults, Injector, Kind, TrackSpec};

/// The kinds of fault that the steps of a story use.
pub const KINDS: [Kind; 6] = [
    Kind::Terminate,
    Kind::Kill,
    Kind::Partition,
    Kind::Maintenance,
    Kind::Membership,
    Kind::MoveLeader,
];

/// The same for a story in episodes.
pub const EPISODE_KINDS: [Kind; 10] = [
    Kind::Partition,
    Kind::Kill,
    Kind::Pause,
    Kind::Terminate,
    Kind::LoseUnsynced,
    Kind::Disk,
    Kind::WrongClock,
    Kind::Maintenance,
    Kind::Membership,
    Kind::MoveLeader,
];

/// The value of `schedule: story`.
#[derive(Debug, Clone, PartialEq)]
#[non_exhaustive]
pub enum Story {
    /// These steps, in their order.
    Written(Vec<Step>),
    /// Steps that are drawn one by one.
    Drawn(Walk),
}

/// The options of a story that is drawn.
#[derive(Debug, Clone, PartialEq, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct Walk {
    /// The largest number of steps.
    pub steps: u32,
    /// Whether the system promises to take writes whenever a majority of its nodes runs and is connected.
    pub majority: bool,
    /// A file with the [`Coverage`](crate::Coverage) of earlier stories. It is only read, and need not exist.
    pub memory: Option<PathBuf>,
    /// If there are any, episodes of these tactics are drawn until the time is up.
    #[serde(deserialize_with = "crate::at::one_or_many")]
    pub tactics: Vec<Tactic>,
    /// Whether the system promises that a connected majority takes writes, whatever the other links do.
    pub partial: bool,
    /// Whether the system promises to replace a connection that has gone silent.
    pub strands: bool,
    /// Whether at most one node loses power in an episode.
    pub one_power_loss: bool,
}

impl Default for Walk {
    fn default() -> Self {
        Self {
            steps: 80,
            majority: false,
            memory: None,
            tactics: Vec::new(),
            partial: false,
            strands: false,
            one_power_loss: false,
        }
    }
}

impl Story {
    /// Returns whether the story is in episodes, so that a [`Director`] must tell it.
    pub fn has_episodes(&self) -> bool {
        match self {
            Self::Written(steps) => steps.iter().any(|step| !step.is_quiet()),
            Self::Drawn(walk) => !walk.tactics.is_empty(),
        }
    }

    /// Replaces `faults` with those that a written story injects, because the preflight checks must cover these and no others.
    pub fn settle(&self, faults: &mut Faults) {
        let Self::Written(steps) = self else {
            return;
        };
        let mut tracks: Vec<TrackSpec> = Vec::new();
        // Each of them costs a look at the nodes, and the nodes of episodes change their names anyway.
        let has_episodes = self.has_episodes();
        let loose = |fault: FaultSpec| {
            if has_episodes {
                fault.aimed([""; 0])
            } else {
                fault
            }
        };
        for fault in steps
            .iter()
            .filter_map(|step| step.fault(faults))
            .map(loose)
        {
            if tracks.iter().all(|track| track.fault != fault) {
                let usual = TrackSpec::of(fault.kind());
                tracks.push(TrackSpec { fault, ..usual });
            }
        }
        faults.0 = tracks;
    }
}

/// Returns the names of the chores that a story may draw.
fn chores(injector: &Injector, faults: &Faults) -> Vec<String> {
    let (cluster, system) = injector.subject();
    let nodes = if cluster.layout().is_empty() {
        &cluster.nodes()[..1]
    } else {
        cluster.nodes()
    };
    let chores = system
        .administration()
        .into_iter()
        .flat_map(|it| nodes.iter().flat_map(|node| it.chores(node)));
    let mut chores = BTreeSet::from_iter(chores.map(|chore| chore.name));
    if let FaultSpec::Maintenance(it) = defined(Kind::Maintenance, faults) {
        chores.retain(|name| it.chore.is_empty() || it.chore.contains(name));
    }
    Vec::from_iter(chores)
}

/// Returns the fault of this kind, with the options that the user gave it.
fn defined(kind: Kind, faults: &Faults) -> FaultSpec {
    let said = faults.0.iter().find(|track| track.fault.kind() == kind);
    said.map_or_else(|| FaultSpec::of(kind), |track| track.fault.clone())
}

impl<'de> Deserialize<'de> for Story {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        struct Visitor;
        impl<'de> de::Visitor<'de> for Visitor {
            type Value = Story;
            fn expecting(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.write_str("a list of steps, or a map with steps, tactics, majority or memory")
            }
            fn visit_unit<E: de::Error>(self) -> Result<Story, E> {
                Ok(Story::Drawn(Walk::default()))
            }
            fn visit_seq<A: de::SeqAccess<'de>>(self, list: A) -> Result<Story, A::Error> {
                Vec::deserialize(SeqAccessDeserializer::new(list)).map(Story::Written)
            }
            fn visit_map<A: de::MapAccess<'de>>(self, map: A) -> Result<Story, A::Error> {
                Walk::deserialize(MapAccessDeserializer::new(map)).map(Story::Drawn)
            }
        }
        from.deserialize_any(Visitor)
    }
}
