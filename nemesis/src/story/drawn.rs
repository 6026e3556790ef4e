//! Connects the tactics with a cluster: tells them what it offers, and what each episode has shown.

use std::{collections::BTreeMap, time::Duration};

use history::{Nanos, fault::FaultId};

use super::{
    Step, Tactic, Verb, Walk,
    groups::Groups,
    interpreter::{StoryInterpreter, StorySetup},
    tactics::{Available, Chore, EpisodeGenerator},
};
use crate::{
    Coverage, Episode, Faults, Injector,
    inject::Positions,
    search::{Chooser, ClusterFacts, EpisodeResult},
};

/// The time after which an episode no longer repeats a chore that it has done so many times.
const CHORE_LIMIT: (Duration, usize) = (Duration::from_secs(4), 2);

/// The state of a story whose episodes are drawn.
pub(super) struct DrawnEpisodes {
    pub(super) episode_generator: EpisodeGenerator,
    /// The beginning of the present episode, and the number of its first fault.
    began: Option<(Nanos, u32)>,
    /// Whether each of its strikes has met its moment.
    struck: Vec<bool>,
    /// The faults whose moments have not come.
    pub(super) unreached: Vec<FaultId>,
    /// The chores that it has done.
    chores: Vec<Verb>,
    logs: BTreeMap<String, Positions>,
}

impl DrawnEpisodes {
    pub(super) fn new(
        injector: &Injector,
        walk: &Walk,
        &StorySetup { faults, seed, .. }: &StorySetup<'_, '_>,
        groups: &Groups,
        has_switch: bool,
    ) -> Result<Self, String> {
        let cluster = injector.cluster_and_system().0;
        let may_retry = |it: &Tactic| matches!(it, Tactic::All | Tactic::Retry);
        let mut logs = BTreeMap::new();
        let chooser = match &walk.moments {
            Some(options) if walk.is_search || injector.sees() != (false, false) => {
                options.check()?;
                // What the nodes did before the run will not come again.
                injector.survey(&mut logs);
                let faults = match walk.is_search {
                    true => faults.clone(),
                    false => super::tactics::for_moments(walk, faults),
                };
                Some(Chooser::new(
                    options,
                    options.remembered()?,
                    &faults,
                    ClusterFacts::of(injector),
                    seed,
                ))
            }
            _ => None,
        };
        let available = Available {
            kinds: faults.kinds(),
            chores: chores(injector, faults),
            nodes: cluster.nodes().iter().map(|it| it.name.clone()).collect(),
            groups: groups.scopes.layout.groups().to_vec(),
            arenas: groups.arenas(),
            has_switch,
            can_detain: has_switch
                && walk.tactics.iter().any(may_retry)
                && super::delayed_request::can_detain(cluster),
        };
        Ok(Self {
            episode_generator: EpisodeGenerator::new(walk, available, chooser, seed)?,
            began: None,
            struck: Vec::new(),
            unreached: Vec::new(),
            chores: Vec::new(),
            logs,
        })
    }

    /// Returns what was tried at moments, and what is left of the tour.
    pub(super) fn coverage(&self) -> Option<Coverage> {
        let (moments, tour) = (
            self.episode_generator.chooser.as_ref(),
            self.episode_generator.tour_left(),
        );
        let tried = moments
            .map(|it| it.run.clone())
            .or(tour.as_ref().map(|_| Coverage::default()))?;
        Some(Coverage { tour, ..tried })
    }
}

/// Returns the chores that may be drawn, each with the nodes that have it.
fn chores(injector: &Injector, faults: &Faults) -> Vec<Chore> {
    let (cluster, system) = injector.cluster_and_system();
    let Some(administration) = system.administration() else {
        return Vec::new();
    };
    let nodes = cluster.nodes();
    let chore = |name: String| {
        let has_it =
            |node: &&control::Node| administration.chores(node).iter().any(|it| it.name == name);
        let place = |from: &control::Node| {
            let ends = nodes
                .iter()
                .filter(|to| administration.chore_to(&name, from, to).is_some());
            (from.name.clone(), ends.map(|it| it.name.clone()).collect())
        };
        let places = nodes.iter().filter(has_it).map(place).collect();
        let lasts = crate::Maintenance::of(&name).lasts(nodes, &**system) == Some(true);
        Chore {
            name,
            places,
            lasts,
        }
    };
    super::chores(injector, faults)
        .into_iter()
        .map(chore)
        .collect()
}

impl StoryInterpreter<'_> {
    /// Learns from the episode that has ended, and draws another if there is `time` for it.
    pub(super) fn next_episode(&mut self, time: bool) {
        self.review(true);
        let Some(drawn) = self.drawn.as_mut().filter(|_| time) else {
            return;
        };
        drawn.episode_generator.has_several_leaders |=
            self.claims.len() > 1 && !drawn.episode_generator.has_failed_over();
        drawn.began = Some((self.injector.now(), self.network.numbered()));
        drawn.chores.clear();
        let generator = &mut drawn.episode_generator;
        let steps = match generator.is_search() {
            true => (generator.next_plan()).map(|it| super::search::steps(it, self.injector)),
            false => Some(generator.episode()),
        };
        self.due = steps.unwrap_or_default().into();
    }

    /// Returns whether a drawn step would only repeat a slow chore once more. Such a series could take all the time of its cluster.
    pub(super) fn is_surplus(&mut self, step: &Step) -> bool {
        let (Some(drawn), Verb::Chore(_)) = (&mut self.drawn, &step.verb) else {
            return false;
        };
        let done = drawn.chores.iter().filter(|it| **it == step.verb).count();
        drawn.chores.push(step.verb.clone());
        let is_late =
            (drawn.began).is_some_and(|it| self.injector.now().since(it.0) > CHORE_LIMIT.0);
        is_late && done >= CHORE_LIMIT.1 && self.due.front().is_some_and(|it| it.moment.is_none())
    }

    /// Learns from the present episode. One that `is_done` does not come again in a tour, even if it has ended with a finding.
    pub fn review(&mut self, is_done: bool) {
        let Some((drawn, (from, first))) = self.drawn.as_mut().and_then(|it| {
            let began = it.began.take()?;
            Some((it, began))
        }) else {
            return;
        };
        let seen = drawn
            .episode_generator
            .chooser
            .is_some()
            .then(|| self.injector.survey(&mut drawn.logs));
        let faults = (first..self.network.numbered()).map(FaultId);
        let shown = EpisodeResult {
            episode: Episode {
                from,
                until: self.injector.now(),
                faults: faults.filter(|it| !drawn.unreached.contains(it)).collect(),
                moments: Vec::new(),
            },
            struck: std::mem::take(&mut drawn.struck),
            seen: seen.unwrap_or_default(),
        };
        drawn.episode_generator.learn(shown, is_done);
    }

    /// Takes note whether a drawn step has struck at its moment. If not, the steps that build on it are left out.
    pub(super) fn note_strike(&mut self, has_struck: bool) {
        let Some(drawn) = self
            .drawn
            .as_mut()
            .filter(|_| has_struck || !(self.is_over)())
        else {
            return;
        };
        drawn.struck.push(has_struck);
        if !has_struck {
            self.due.drain(..self.due.len().saturating_sub(1));
        }
    }
}
