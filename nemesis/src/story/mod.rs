//! The schedule `story`: one step after the other, without steady load. Many bugs need no timing, only an order of events with few writes
//! between them.
//!
//! `step` and `when` have the language. `interpreter` carries out every story, with `strikes` for the faults on nodes, `network`, `delayed_request` and
//! `election` for the links, and `trigger` for moments.
//!
//! A story in *episodes* does not wait between its steps, and `tactics` or `search` draws them for `drawn`. A *quiet* one does: `walk` draws its steps, and `quiet`
//! expands them with the help of `node_states`, which knows the state of each node.

mod delayed_request;
mod drawn;
mod election;
mod groups;
mod interpreter;
mod network;
mod node_states;
mod quiet;
mod search;
mod step;
mod step_record;
mod strikes;
mod tactics;
mod tally;
#[cfg(test)]
mod tests;
mod trigger;
mod walk;
mod when;

use std::{collections::BTreeSet, path::PathBuf};

use serde::{
    Deserialize, Deserializer,
    de::{
        self,
        value::{MapAccessDeserializer, SeqAccessDeserializer},
    },
};

pub(crate) use self::tactics::Tactic;
pub use self::{
    interpreter::{StepOutcome, StoryInterpreter, StorySetup},
    step::{Role, Step, Verb, While},
    step_record::StepRecord,
    tally::Tally,
};
use crate::{Cue, FaultSpec, Faults, Injector, Kind, Search, TrackSpec};

/// The kinds of fault that the steps of a story use.
pub const KINDS: [Kind; 6] = [
    Kind::Terminate,
    Kind::Kill,
    Kind::Partition,
    Kind::Maintenance,
    Kind::Membership,
    Kind::MoveLeader,
];

/// The same for a story in episodes. The tactic `random` and the tour take every kind.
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
pub enum Story {
    /// These steps, in their order. They decide whether the story is quiet.
    Written(Vec<Step>),
    /// Steps that are drawn one by one.
    Drawn(Walk),
    /// These steps, each followed by `look`.
    Quiet(Vec<Step>),
    /// These steps, and nothing between them.
    Episodes(Vec<Step>),
}

/// The options of a story that is drawn.
#[derive(Debug, Clone, PartialEq, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Walk {
    /// The largest number of steps.
    pub(crate) steps: u32,
    /// Whether the system promises to take writes whenever a majority of its nodes runs and is connected.
    pub majority: bool,
    /// A file with the [`Coverage`](crate::Coverage) of earlier stories. It is only read, and need not exist.
    pub(crate) memory: Option<PathBuf>,
    /// If there are any, episodes of these tactics are drawn until the time is up.
    #[serde(deserialize_with = "crate::at::one_or_many")]
    pub(crate) tactics: Vec<Tactic>,
    /// Whether the system promises that a connected majority takes writes, whatever the other links do.
    pub(crate) partial: bool,
    /// Whether the system promises to replace a connection that has gone silent.
    pub(crate) strands: bool,
    /// Whether at most one node loses power in an episode.
    pub(crate) one_power_loss: bool,
    /// The episodes that come first: `all` for those of the tour, or some of them, or kinds of fault.
    #[serde(deserialize_with = "crate::at::one_or_many")]
    pub(crate) tour: Vec<String>,
    /// If it is set, episodes also strike at moments, which are chosen as a search with these options would.
    pub(crate) moments: Option<Search>,
    /// Whether this is `schedule: search`, which has no other episodes than those.
    #[serde(skip)]
    pub(crate) is_search: bool,
    /// The keys of a written story, which share the map. [`Story`] takes them out.
    quiet: Option<Vec<Step>>,
    episodes: Option<Vec<Step>>,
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
            tour: Vec::new(),
            moments: None,
            is_search: false,
            quiet: None,
            episodes: None,
        }
    }
}

impl Story {
    /// Returns the story that a search tells.
    pub fn search(options: &Search) -> Self {
        Self::Drawn(Walk {
            tactics: vec![Tactic::Moment],
            moments: Some(options.clone()),
            is_search: true,
            ..Walk::default()
        })
    }

    /// Returns whether the story is in episodes, so that nothing settles between its steps.
    pub fn has_episodes(&self) -> bool {
        match self {
            Self::Written(steps) => steps.iter().any(|step| !step.is_quiet()),
            Self::Drawn(walk) => !walk.tactics.is_empty() || !walk.tour.is_empty(),
            Self::Quiet(_) => false,
            Self::Episodes(_) => true,
        }
    }

    /// Returns the steps, if they are written.
    pub fn steps(&self) -> Option<&[Step]> {
        match self {
            Self::Written(steps) | Self::Quiet(steps) | Self::Episodes(steps) => Some(steps),
            Self::Drawn(_) => None,
        }
    }

    /// Returns the key under which the steps are written, if there is one.
    pub fn key(&self) -> Option<&'static str> {
        match self {
            Self::Quiet(_) => Some("quiet"),
            Self::Episodes(_) => Some("episodes"),
            Self::Written(_) | Self::Drawn(_) => None,
        }
    }

    /// Returns a story with other steps, which is told in the same way.
    pub fn with_steps(&self, steps: &[Step]) -> Self {
        match (Self::Written(steps.to_vec()), self.has_episodes()) {
            (usual, has) if usual.has_episodes() == has => usual,
            (_, true) => Self::Episodes(steps.to_vec()),
            (_, false) => Self::Quiet(steps.to_vec()),
        }
    }

    /// Says how the story is told, and why if it does not say so itself.
    pub fn manner(&self) -> String {
        let how = match self.has_episodes() {
            true => "in rounds: nothing settles or reads between its steps",
            false => "quiet: after each step, the nodes settle and are read",
        };
        let why = match self {
            Self::Written(steps) => steps.iter().zip(1..).find(|it| !it.0.is_quiet()),
            _ => None,
        };
        let why = why.map(|(step, number)| {
            let other = match self.steps().into_iter().flatten().any(Step::needs_episodes) {
                true => "",
                false => "; `story: { quiet: [...] }` keeps it quiet",
            };
            format!(". Step {number} `{step}` makes it so{other}")
        });
        format!("the scenario is {how}{}", why.unwrap_or_default())
    }

    /// Returns whether the story closes links in ways for which a [`Switch`](crate::Switch) is better than packet filters.
    pub fn wants_switch(&self) -> bool {
        let is_of_links = |step: &Step| {
            step.needs_switch() || step.verb.kind() == Some(Kind::Partition) && !step.is_quiet()
        };
        self.has_episodes() || self.steps().into_iter().flatten().any(is_of_links)
    }

    /// Returns the options with which drawn episodes choose moments, if they do.
    pub fn moments(&self) -> Option<&Search> {
        match self {
            Self::Drawn(walk) if self.has_episodes() => walk.moments.as_ref(),
            _ => None,
        }
    }

    /// Returns whether drawn episodes can inject every kind of fault.
    pub fn takes_any_fault(&self) -> bool {
        let is_open = |it: &Tactic| matches!(it, Tactic::All | Tactic::Random | Tactic::Routine);
        matches!(self, Self::Drawn(walk) if !walk.tour.is_empty() || walk.tactics.iter().any(is_open))
    }

    /// Returns the moments for which steps wait.
    pub(crate) fn cues(&self) -> Vec<&Cue> {
        let steps = self.steps().into_iter().flatten();
        steps.filter_map(|it| it.moment.as_deref()).collect()
    }

    /// Replaces `faults` with those that a written story injects, because the preflight checks must cover these and no others.
    pub fn settle(&self, faults: &mut Faults) {
        let Some(steps) = self.steps() else {
            return;
        };
        let mut tracks: Vec<TrackSpec> = Vec::new();
        // Steps take their options from the first fault of their kind, and `inject` must get them as the user wrote them.
        let count = |kind| {
            steps
                .iter()
                .filter(|it| it.verb.kind() == Some(kind))
                .count()
        };
        let as_written = steps.iter().filter_map(|step| match step.verb {
            Verb::Inject(kind) if count(kind) > 1 => Some(defined(kind, faults)),
            _ => None,
        });
        // Each aim costs a look at the nodes, and the nodes of episodes change their names anyway.
        let has_episodes = self.has_episodes();
        let of_step = |step: &Step| match step.fault(faults)? {
            fault if matches!(step.verb, Verb::Inject(_)) => Some(fault),
            fault if step.is_plain() && !has_episodes => Some(fault),
            fault => Some(fault.aimed([""; 0])),
        };
        for fault in as_written.chain(steps.iter().filter_map(of_step)) {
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
    let (cluster, system) = injector.cluster_and_system();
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
                f.write_str("a list of steps, or a map with quiet, episodes, steps, tactics, tour, moments, majority or memory")
            }
            fn visit_unit<E: de::Error>(self) -> Result<Story, E> {
                Ok(Story::Drawn(Walk::default()))
            }
            fn visit_seq<A: de::SeqAccess<'de>>(self, list: A) -> Result<Story, A::Error> {
                Vec::deserialize(SeqAccessDeserializer::new(list)).map(Story::Written)
            }
            fn visit_map<A: de::MapAccess<'de>>(self, map: A) -> Result<Story, A::Error> {
                let mut walk = Walk::deserialize(MapAccessDeserializer::new(map))?;
                match (
                    walk.quiet.take(),
                    walk.episodes.take(),
                    walk == Walk::default(),
                ) {
                    (None, None, _) if walk.moments.is_some() && walk.tactics.is_empty() => {
                        Err(de::Error::custom("`moments` needs `tactics`, such as all"))
                    }
                    (None, None, _) => Ok(Story::Drawn(walk)),
                    (None, Some(steps), true) => Ok(Story::Episodes(steps)),
                    (Some(steps), None, true) => {
                        match steps.iter().find(|it| it.needs_episodes()) {
                            None => Ok(Story::Quiet(steps)),
                            Some(step) => Err(de::Error::custom(format!(
                                "the step `{step}` needs operations that stay open, so its scenario cannot be quiet"
                            ))),
                        }
                    }
                    _ => Err(de::Error::custom(
                        "`quiet` and `episodes` list the steps of a scenario, and take no other key beside them",
                    )),
                }
            }
        }
        from.deserialize_any(Visitor)
    }
}
