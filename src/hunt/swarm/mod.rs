//! Draws the configuration of each cluster. Clusters differ on purpose, and each leaves many features out: a feature that is always
//! on hides the bugs that need its absence (Groce et al., "Swarm testing", 2012). What the user has set is never drawn.

mod crashes;
mod load;
mod stories;

use std::{collections::BTreeSet, path::PathBuf, time::Duration};

use generator::Seed;
use kit::Deployment;
use nemesis::{Kind, Time};
use reports::hunt::{Covered, Evidence, Ordeal};
use serde_json::json;
use subject::exit::Failure;

pub(super) use self::crashes::Turn;
use super::{
    deck::{Deck, name},
    setup::{Progress, Setup},
    stress::{Manner, Stress},
};
use crate::{
    config::{Config, LabChoice, Layers, NodeSource, Origin, SWEEP, Schedule},
    execute::{
        provision::roles,
        survey::{Abilities, Survey},
    },
    registry,
    registry::{RegisteredTarget, TargetKind},
    repeat::replay::Replay,
};

/// The origin of every value that a hunt sets.
pub(super) const HUNT: Origin = Origin::HUNT;
/// The setting that names the workload.
const WORKLOAD: &str = "workload";
/// The name under which the deck counts setups.
pub(super) const SETUP: &str = "setup";
/// The same for crash states.
pub(super) const CRASHES_SETUP: &str = "setup of crashes";
/// The same for episodes.
const REPLICATION_SETUP: &str = "setup of replication";

/// The number of draws that the target may refuse in a row.
const PATIENCE: usize = 100;
/// The number of strikes after which a search ends.
const STRIKES: u64 = 30;
/// The share of a search's episodes that strike at a random time.
const BLIND: f64 = 0.2;
/// The share of episodes in which a follower falls behind, in [`Manner::Behind`].
const LAG: f64 = 0.9;

/// The setting that makes power losses silent.
const SILENT: &str = "run.silent_power";
/// The time to recover after a silent power loss. By default, a replica of MySQL, PostgreSQL or Redis gives up a silent peer after a minute.
const HALF_OPEN: Duration = Duration::from_secs(90);

const PADDINGS: &[(u64, f64)] = &[(0, 2.0), (200, 1.0), (1500, 2.0), (6000, 0.7)];

/// The configurations that a hunt may try.
pub(super) struct Swarm {
    /// What the user has set.
    pub(super) layers: Layers,
    pub(super) config: Config,
    target: &'static RegisteredTarget,
    setups: Vec<Setup>,
    survey: Survey,
    /// The file with the moments that were tried, unless faults strike only at random times.
    memory: Option<PathBuf>,
}

/// What a hunt knows when it draws a cluster.
#[derive(Clone, Copy)]
pub(super) struct Situation<'a> {
    /// The version of the server, if a run has reported it.
    pub(super) version: Option<&'a str>,
    /// The moments of known bugs.
    pub(super) avoid: &'a [String],
    /// The time that a run usually takes besides its workload.
    pub(super) overhead: Duration,
    /// What must not end a cluster.
    pub(super) known: &'a Known,
    /// The longest time for a workload.
    pub(super) longest: Duration,
    /// The time that is left for workloads.
    pub(super) left: Duration,
    /// What is known about crash states.
    pub(super) turn: Turn<'a>,
    /// Whether they have had less than their share of the time.
    pub(super) crashes_are_due: bool,
    /// The same for replication.
    pub(super) replication_is_due: bool,
    /// Whether the cluster should have several nodes and faults, which a pass needs.
    pub(super) strikes_several: bool,
    /// Whether a single server will not do, even if the target refuses all else.
    pub(super) needs_several: bool,
}

/// The symptoms that may be of a known bug.
#[derive(Default)]
pub(super) struct Known {
    /// Whether any may be.
    pub(super) is_any: bool,
    /// Whether a crash may be.
    pub(super) crashes: bool,
    /// The workloads in whose histories a violation may be.
    pub(super) workloads: BTreeSet<&'static str>,
    /// The kinds of fault that a bug has had each time that it came, if it came more than once.
    pub(super) faults: BTreeSet<String>,
}

/// A cluster to run.
pub(super) struct Plan {
    pub(super) layers: Layers,
    pub(super) seed: Seed,
    pub(super) workload: &'static str,
    pub(super) nodes: usize,
    /// The setup and its number of nodes, as the deck counts them.
    pub(super) setup: String,
    /// The cluster in a few words.
    pub(super) what: String,
    /// The options of the target that were drawn.
    pub(super) options: Vec<String>,
    /// For crash states, the name under which the hunt remembers that it has tried them all.
    pub(super) crashes: Option<String>,
    /// Whether its leader should change in episodes.
    pub(super) fails_over: bool,
    manner: Manner,
}

impl Plan {
    /// Returns the plan of a run that repeats a bug.
    pub(super) fn again(replay: &Replay, what: String) -> Result<Self, Failure> {
        let ((layers, seed), config) = (replay.parts(), replay.config()?);
        let (nodes, crashes) = (
            if let Some(LabChoice::Nodes(count)) = config.cluster.lab {
                count.into()
            } else {
                1
            },
            replay.is_of_crashes(),
        );
        Ok(Self {
            layers: layers.clone(),
            seed,
            workload: config.workload.0,
            nodes,
            setup: String::new(),
            what,
            fails_over: true,
            options: Vec::new(),
            crashes: crashes.then(String::new),
            manner: if crashes {
                Manner::Crashes
            } else {
                Manner::Blind
            },
        })
    }

    /// Returns whether the hunt has drawn the cluster.
    pub(super) fn is_drawn(&self) -> bool {
        !self.setup.is_empty()
    }

    #[cfg(test)]
    pub(super) fn example(nodes: usize, crashes: bool) -> Self {
        Self {
            layers: Layers::defaults(),
            seed: Seed(1),
            workload: "register",
            nodes,
            setup: "1".to_owned(),
            what: String::new(),
            fails_over: true,
            options: Vec::new(),
            crashes: crashes.then(String::new),
            manner: if crashes {
                Manner::Crashes
            } else {
                Manner::Blind
            },
        }
    }

    /// Returns the setting and the value under which the deck has counted its manner.
    pub(super) fn manner(&self) -> (&'static str, String) {
        (Manner::setting(self.nodes), self.manner.saved().to_owned())
    }

    /// Returns whether the cluster tests replication.
    pub(super) fn replicates(&self) -> bool {
        self.manner == Manner::Replication
    }

    /// Returns the name under which the deck has counted its setup.
    pub(super) fn setups(&self) -> &'static str {
        setups(self.crashes.is_some(), self.replicates())
    }

    /// Returns the name of the way in which the cluster is stressed.
    pub(super) fn way(&self) -> &'static str {
        match self.manner {
            Manner::Search => "moments",
            Manner::Behind => "catching up",
            // The user may have chosen the schedule.
            Manner::Blind => match self.layers.config().map(|it| it.schedule) {
                Ok(Schedule::Story(_)) => "story",
                Ok(schedule) if schedule.search().is_some() => "moments",
                _ => "blind",
            },
            Manner::Routine => "in turn",
            Manner::Contention => "no faults",
            Manner::Crashes => "crash states",
            Manner::Story => "story",
            Manner::Replication => "replication",
        }
    }

    /// Describes the cluster as if it had only these kinds of fault. An empty list changes nothing.
    pub(super) fn what_with(&self, kinds: &[String]) -> String {
        match Config::of(&self.layers) {
            Ok(config) if !kinds.is_empty() && self.crashes.is_none() => {
                what(&config, self.nodes, self.manner, &kinds.join("+"))
            }
            _ => self.what.clone(),
        }
    }
}

impl Swarm {
    /// Returns the swarm around what the user has set.
    pub(super) fn new(layers: Layers, memory: Option<PathBuf>) -> Result<Self, Failure> {
        let config = Config::of(&layers)?;
        let adapter = &config.target.adapter;
        let target =
            registry::find(adapter).ok_or_else(|| Failure::usage(registry::unknown(adapter)))?;
        let setups = match config.source {
            NodeSource::Machines => Setup::of(target)?,
            _ => vec![Setup::default()],
        };
        Ok(Self {
            layers,
            config,
            target,
            setups,
            survey: Survey::default(),
            memory,
        })
    }

    /// Returns the size of the largest cluster, if the hunt may choose the size.
    fn most_nodes(&self) -> Option<u8> {
        match self.config.cluster.lab {
            Some(LabChoice::Nodes(most))
                if self.config.source != NodeSource::Composed
                    && roles::wanted(&self.config).is_empty() =>
            {
                Some(most)
            }
            _ => None,
        }
    }

    /// Returns whether all runs use the same servers, with the data that earlier runs left.
    pub(super) fn reuses_nodes(&self) -> bool {
        use NodeSource::{Attached, Containers, Supervised};
        matches!(self.config.source, Containers | Supervised | Attached)
    }

    /// Says what the hunt cannot do in containers.
    pub(super) fn limits(&self) -> Option<String> {
        let kinds = Vec::from_iter(self.survey.faults.iter().map(|kind| kind.word()));
        let instead = match &self.config.cluster.compose[..] {
            files @ [_, ..] => format!(
                "hunt with {}--lab {}",
                String::from_iter(
                    files
                        .iter()
                        .map(|it| format!("--compose {} ", it.display()))
                ),
                self.survey.nodes.len()
            ),
            [] => "run the image in a lab (docs/guides/images.md)".to_owned(),
        };
        (self.config.source == NodeSource::Containers).then(|| {
            format!(
                "in containers the faults are only {}: no power loss, clocks, disk faults, moments or crash states; and every run uses the \
                 same containers and volumes. For all of these, {instead}",
                if kinds.is_empty() { "none".to_owned() } else { kinds.join(", ") }
            )
        })
    }

    /// Returns what all runs of the hunt begin with: the user's settings, and residents if its labs are its own.
    pub(super) fn common(&self) -> Result<Layers, Failure> {
        let mut layers = self.layers.clone();
        if self.config.has_own_lab() {
            self.put(&mut layers, "run.residents", true)?;
        }
        Ok(layers)
    }

    /// Returns the configuration of the cluster to survey: the largest that the target accepts.
    pub(super) fn to_survey(&self) -> Result<Layers, Failure> {
        let mut layers = self.common()?;
        if let Some(most) = self.most_nodes() {
            let mut counts = (1..=most).rev();
            let fits = counts.find(|n| self.abilities(&self.config, usize::from(*n)).is_ok());
            layers.set("cluster.lab", fits.unwrap_or(most).into(), HUNT)?;
        }
        Ok(layers)
    }

    /// Takes note of what is possible. From now on, `latest` and the like stand for the releases that were fetched.
    pub(super) fn learn(&mut self, survey: Survey) -> Result<(), Failure> {
        for (option, version) in &survey.releases {
            let path = format!("target.{option}");
            self.layers.set(&path, version.as_str().into(), HUNT)?;
        }
        self.config = Config::of(&self.layers)?;
        self.survey = survey;
        Ok(())
    }

    /// Returns the version or the build that was chosen for the server, if any.
    pub(super) fn release(&self, option: &str) -> Option<&str> {
        let chosen = self.config.target.options.get(option)?.as_str();
        chosen.filter(|text| !text.is_empty())
    }

    /// Returns the workloads and faults that there are to try, whether or not the hunt may draw them, and what a pass needs.
    pub(super) fn ground(&self) -> Covered {
        let mut ground = Covered::default();
        let of_setups = self.setups.iter().flat_map(|setup| &setup.workloads);
        let workloads = self.survey.abilities.workloads.iter().chain(of_setups);
        ground.workloads = workloads.cloned().collect();
        let possible = |kind: &Kind| (kind.word().to_owned(), self.survey.faults.contains(kind));
        ground.kinds = Kind::ALL.iter().map(possible).collect();
        let reason = |(kind, why): (&Kind, &String)| (kind.word().to_owned(), why.clone());
        ground.refused = self.survey.refused.iter().map(reason).collect();
        ground.account = self.survey.unserved.clone();
        for it in self.survey.unserved.entries() {
            // The user may have kept it out, by name or with the safe setups.
            let is_wanted =
                self.is_free(WORKLOAD) && self.setups.iter().any(|setup| allows(setup, &it.name));
            ground.account.ask(it.sort, &it.name, is_wanted);
        }
        let mut evidence = Evidence::default();
        evidence.several_nodes = self.survey.nodes.len() > 1;
        evidence.needs = match self.config.faults.0.is_empty() {
            _ if self.only_crashes() => Ordeal::CrashState,
            true => Ordeal::Run,
            false => Ordeal::Strike,
        };
        ground.evidence = Some(evidence);
        ground
    }

    /// Draws the next cluster. A hunt begins with crash states even if all were tried before, because the program may have changed.
    pub(super) fn draw(&self, deck: &mut Deck, now: &Situation<'_>) -> Result<Plan, Failure> {
        if now.replication_is_due
            && self.can_replicate()
            && let Some(plan) = (0..PATIENCE).find_map(|_| self.attempt(deck, now, None).ok())
        {
            return Ok(plan);
        }
        let none = BTreeSet::new();
        let anew = Turn {
            exhausted: &none,
            ..now.turn
        };
        let turns = match self.can_crash() && now.crashes_are_due {
            _ if self.only_crashes() => vec![Some(now.turn), Some(anew)],
            true if now.turn.is_first => vec![Some(now.turn), Some(anew), None],
            true => vec![Some(now.turn), None],
            false => vec![None],
        };
        let mut drawn = Err(Failure::usage("nothing was drawn"));
        for (mut turn, number) in turns
            .into_iter()
            .flat_map(|turn| (0..PATIENCE).map(move |number| (turn, number)))
        {
            turn.iter_mut().for_each(|it| it.is_first &= number == 0);
            // The target may refuse every setup with several nodes.
            let now = Situation {
                strikes_several: now.needs_several || now.strikes_several && number < PATIENCE / 2,
                replication_is_due: false,
                ..*now
            };
            drawn = drawn.or_else(|_| self.attempt(deck, &now, turn));
        }
        drawn
    }

    /// Draws a cluster: one for crash states if they have a `turn`.
    fn attempt(
        &self,
        deck: &mut Deck,
        now: &Situation<'_>,
        turn: Option<Turn<'_>>,
    ) -> Result<Plan, Failure> {
        let mut layers = self.common()?;
        let (number, nodes, drawn) = self.setup(deck, turn, now)?;
        let setup = &self.setups[number];
        if self.most_nodes().is_some() {
            layers.set("cluster.lab", nodes.into(), HUNT)?;
        }
        let mut options = Vec::new();
        for (option, values) in &setup.options {
            let path = format!("target.{option}");
            if let Some(value) = deck.one(&path, values).filter(|_| self.is_free(&path)) {
                layers.set(&path, value, HUNT)?;
                options.push(option.clone());
            }
        }
        let software = self.target.software();
        let pads = software.is_some_and(|it| it.pads) && self.config.source == NodeSource::Machines;
        if pads && self.is_free("target.padding") {
            self.put(
                &mut layers,
                "target.padding",
                deck.weighted("padding", PADDINGS),
            )?;
            options.push("padding".to_owned());
        }
        // The user's options may rule out this setup, which then uses no time and would have every turn.
        let abilities = self.abilities(&layers.config()?, nodes).inspect_err(|_| {
            deck.put_off(
                setups(turn.is_some(), now.replication_is_due),
                &drawn,
                PATIENCE as u64,
            );
        })?;
        let asked = self.config.faults.kinds();
        if !self.is_free("faults") && nodes == 1 && asked.iter().any(needs_peers) {
            return Err(Failure::usage("these faults need more than one node"));
        }
        let version = self.release("version").or(now.version);
        let mut kinds = setup.faults(version);
        kinds.retain(|(kind, _)| self.is_possible(*kind, nodes, &abilities));
        let stress = Stress {
            kinds: &kinds,
            blamed: &now.known.faults,
            nodes,
            names: &self.survey.nodes,
            abilities: &abilities,
            restart: software.map_or(0, |it| it.restarts_within.as_secs()),
        };
        let manner = match turn {
            Some(_) => Manner::Crashes,
            None if now.replication_is_due => Manner::Replication,
            None => self.manner(deck, setup, &stress, now.strikes_several),
        };
        self.tiny(deck, manner, &mut layers)?;
        self.workload(deck, (setup, version), (&abilities, manner), &mut layers)?;
        self.leave_out_calls(deck, &mut layers)?;
        let crashes = match turn {
            Some(turn) => Some(self.crashes(deck, &turn, (number, &stress), &mut layers)?),
            None => self
                .live(deck, now, (manner, setup, &stress), &mut layers)
                .map(|()| None)?,
        };
        self.power_loss(deck, (manner, setup), &mut layers)?;
        let config = Config::of(&layers)?;
        Ok(Plan {
            what: what(&config, nodes, manner, &config.faults.name()),
            workload: config.workload.0,
            seed: deck.seed(),
            layers,
            nodes,
            setup: drawn,
            options,
            crashes,
            // An adapter may merely not say who leads.
            fails_over: setup
                .failover
                .unwrap_or(abilities.leader || self.target.kind == TargetKind::Adapter),
            manner,
        })
    }

    /// Sets the faults, the load and the schedule of a cluster with live faults.
    fn live(
        &self,
        deck: &mut Deck,
        now: &Situation<'_>,
        (manner, setup, stress): (Manner, &Setup, &Stress<'_>),
        layers: &mut Layers,
    ) -> Result<(), Failure> {
        let (nodes, workload) = (stress.nodes, layers.config()?.workload.0);
        let is_known = now.known.is_any || now.known.workloads.contains(workload);
        self.put(layers, "run.fail_fast", !is_known)?;
        let may_kill = self.is_free("faults") || self.config.faults.kinds().contains(&Kind::Kill);
        if may_kill && manner != Manner::Contention && setup.survives_audit(stress) {
            self.put(layers, "run.audit", true)?;
        }
        if matches!(manner, Manner::Story | Manner::Replication) {
            return self.story(deck, now, (manner, setup, stress), layers);
        }
        let faults = match manner {
            Manner::Contention | Manner::Routine => json!("none"),
            _ => stress.faults(deck, manner),
        };
        // A server that does not sync what it writes at its first start fails at every power loss, which hides its other bugs.
        let ages = [("old", 3.0), ("new", 1.0)];
        if faults.get(Kind::LoseUnsynced.word()).is_some() && deck.word("age", &ages) == "old" {
            self.put(layers, "run.synced_start", true)?;
        }
        self.put(layers, "faults", faults)?;
        let flat_out = self.load(deck, manner, layers)?;
        let seconds = match manner {
            Manner::Contention => 10,
            Manner::Routine if nodes > 1 && stress.has(Kind::Upgrade) => 60,
            Manner::Routine if nodes > 1 => 40,
            Manner::Behind => 40,
            // Its strikes end it.
            Manner::Search if !flat_out => 90,
            _ if flat_out || nodes == 1 => 20,
            _ => 30,
        };
        // A system that starts slowly keeps its cluster for longer.
        let longer = now.overhead * if flat_out { 1 } else { 2 };
        let time = Duration::from_secs(seconds);
        let time = longer.clamp(time, time * 4).min(now.longest);
        let time = Time(Duration::from_secs(time.as_secs().max(2)));
        self.put(layers, "run.time", time.to_string())?;
        match manner {
            Manner::Search | Manner::Behind => {
                let mut search = json!({
                    "memory": self.memory, "blind": BLIND, "avoid": now.avoid, "strikes": STRIKES,
                    "goes_on": now.known.is_any || now.known.crashes,
                });
                if manner == Manner::Behind {
                    search["lag"] = json!(LAG);
                }
                self.put(layers, "schedule", json!({ "search": search }))?;
            }
            Manner::Blind => {
                let schedule = deck.word("schedule", &[("overlapping", 2.0), ("mix", 1.0)]);
                self.put(layers, "schedule", schedule)?;
            }
            Manner::Routine => self.put(layers, "schedule", stress.routine(deck))?,
            Manner::Contention => self.sweep(setup, (nodes, now.longest), layers)?,
            Manner::Crashes | Manner::Story | Manner::Replication => {}
        }
        Ok(())
    }

    /// Makes the power losses of every other cluster silent. That takes no random choice, so a seed draws all else as without it.
    fn power_loss(
        &self,
        deck: &mut Deck,
        (manner, setup): (Manner, &Setup),
        layers: &mut Layers,
    ) -> Result<(), Failure> {
        let config = layers.config()?;
        let is_patient = match manner {
            Manner::Crashes => return Ok(()),
            // A story demands progress within its own times.
            Manner::Story | Manner::Replication => false,
            _ => true,
        };
        let notices = setup
            .progress
            .iter()
            .flatten()
            .any(|it| *it == Progress::Strands);
        let loses_power = |it: &Kind| matches!(it, Kind::Power | Kind::LoseUnsynced);
        if !config.has_own_lab()
            || !self.is_free(SILENT)
            || !config.faults.kinds().iter().any(loses_power)
            || !(notices || is_patient && self.is_free("run.settle"))
            || deck.visit("power loss", "any").is_multiple_of(2)
        {
            return Ok(());
        }
        if !notices {
            self.put(layers, "run.settle", Time(HALF_OPEN).to_string())?;
        }
        self.put(layers, SILENT, true)
    }

    /// Lets a single server meet every combination of the clients' options, if the setup has several.
    fn sweep(
        &self,
        setup: &Setup,
        (nodes, longest): (usize, Duration),
        layers: &mut Layers,
    ) -> Result<(), Failure> {
        let mut sweep = setup.options.clone();
        sweep.retain(|name, values| {
            let is_own = self.target.client_options().contains(&name.as_str());
            is_own && values.len() > 1 && self.is_free(&format!("target.{name}"))
        });
        let has_lab = matches!(self.config.cluster.lab, Some(LabChoice::Nodes(_)));
        if sweep.is_empty() || nodes > 1 || !has_lab || !self.is_free("schedule") {
            return Ok(());
        }
        let turns: usize = sweep.values().map(Vec::len).product();
        let each = (longest.as_secs() / turns as u64).clamp(2, 5);
        self.put(layers, "run.time", format!("{each}s"))?;
        // The cluster is named after its options, and must not bear the name of an unusual value that only some turns have.
        for (name, values) in &sweep {
            self.put(layers, &format!("target.{name}"), &values[0])?;
        }
        self.put(layers, "schedule", json!({ SWEEP: sweep }))
    }

    /// Returns true if neither the user nor the target has set this value. The target's default workload is only a suggestion.
    fn is_free(&self, path: &str) -> bool {
        let mut defaults = self.target.run_defaults().into_iter();
        !self.layers.is_set(path) && (path == WORKLOAD || defaults.all(|(set, _)| set != path))
    }

    /// Sets a value if it is free.
    fn put(
        &self,
        layers: &mut Layers,
        path: &str,
        value: impl serde::Serialize,
    ) -> Result<(), Failure> {
        let value = serde_yaml::to_value(value).map_err(|e| Failure::usage(e.to_string()))?;
        let value = match path {
            crate::config::CONCURRENCY => layers.limited_clients(&value).map_or(value, Into::into),
            _ => value,
        };
        match self.is_free(path) {
            true => layers.set(path, value, HUNT),
            false => Ok(()),
        }
    }

    /// Sets the defaults that a schedule has in an ordinary run, except for its faults.
    fn suit(&self, layers: &mut Layers, defaults: &[(&str, &str)]) -> Result<(), Failure> {
        let mut others = defaults.iter().filter(|(path, _)| *path != "faults");
        others.try_for_each(|(path, value)| self.put(layers, path, value))
    }

    /// Draws the number of a setup and a number of nodes. Setups that agree with the user's settings come first. Also returns the deck's
    /// name for the choice.
    fn setup(
        &self,
        deck: &mut Deck,
        turn: Option<Turn<'_>>,
        now: &Situation<'_>,
    ) -> Result<(usize, usize, String), Failure> {
        let sizes = match self.most_nodes() {
            Some(most) => 1..=usize::from(most),
            None => self.survey.nodes.len()..=self.survey.nodes.len(),
        };
        let mut all = Vec::new();
        for (number, setup) in self.setups.iter().enumerate() {
            let counts = setup.nodes.iter().map(|n| usize::from(*n));
            let counts = Vec::from_iter(counts.filter(|n| sizes.contains(n)));
            let conflicts = self.conflicts(setup);
            if counts.is_empty() {
                // Any cluster is more like a setup for several nodes than like one for a single server.
                let alone = setup.nodes == [1];
                all.push(((alone, conflicts, true), number, *sizes.end()));
            }
            all.extend(
                counts
                    .iter()
                    .map(|n| ((false, conflicts, false), number, *n)),
            );
        }
        let best = all.iter().map(|(distance, ..)| *distance).min();
        all.retain(|(distance, ..)| Some(*distance) == best);
        let is_cut = |number: usize| {
            self.setups[number]
                .faults(now.version)
                .iter()
                .any(|it| it.0 == Kind::Partition)
        };
        all.retain(|(_, number, nodes)| !now.replication_is_due || *nodes >= 3 && is_cut(*number));
        if now.strikes_several && all.iter().any(|(.., nodes)| *nodes > 1) {
            all.retain(|(.., nodes)| *nodes > 1);
        } else if now.needs_several {
            return Err(Failure::usage(
                "--replication needs several nodes, but with these options the target has only setups for a single server",
            ));
        }
        // A single server starts on a state in a fraction of the time that a cluster needs.
        let fewest = all.iter().map(|(.., nodes)| *nodes).min();
        all.retain(|(.., nodes)| turn.is_none_or(|it| !it.is_first) || Some(*nodes) == fewest);
        let named = all.iter().map(|(_, number, nodes)| {
            let size = match nodes {
                // Crash states are quick on a single server, and so leave less for live faults to find there.
                1 if turn.is_some() => 4.0,
                1 | 3 => 2.0,
                _ => 1.0,
            };
            let weight = self.setups[*number].weight.unwrap_or(1.0) * size;
            (format!("{number} on {nodes}"), weight)
        });
        let named = Vec::from_iter(named);
        let none = || Failure::usage(format!("{} has no safe setup", self.target.name));
        let setting = setups(turn.is_some(), now.replication_is_due);
        let at = deck.share(setting, named.clone()).ok_or_else(none)?;
        let (_, number, nodes) = all[at];
        Ok((number, nodes, named[at].0.clone()))
    }

    /// Returns how many of the user's settings a setup does not allow.
    fn conflicts(&self, setup: &Setup) -> usize {
        let options = setup.options.iter().filter(|(option, values)| {
            let set = self.config.target.options.get(option.as_str());
            !self.is_free(&format!("target.{option}")) && set.is_some_and(|it| !values.contains(it))
        });
        let workload = !self.is_free(WORKLOAD)
            && !self
                .config
                .all_workloads()
                .iter()
                .all(|it| allows(setup, it));
        options.count() + usize::from(workload)
    }

    /// Returns what the system can do with these options on so many nodes.
    fn abilities(&self, config: &Config, nodes: usize) -> Result<Abilities, Failure> {
        let nodes = roles::stand_ins(config, nodes);
        let deployed =
            self.target.kind == TargetKind::Product && config.source == NodeSource::Machines;
        let service = deployed.then(|| self.target.service(&config.target.options, nodes.clone()));
        match service.flatten() {
            Some(service) => Ok(Abilities::of(&service?, &nodes)),
            None => Ok(self.survey.abilities.clone()),
        }
    }

    /// Gives the server all, some or none of its tiny values.
    fn tiny(&self, deck: &mut Deck, manner: Manner, layers: &mut Layers) -> Result<(), Failure> {
        let tiny = self.target.software().map_or(&[][..], |it| it.tiny);
        let ours = self.config.source == NodeSource::Machines;
        if tiny.is_empty() || !ours || !self.is_free("target.tiny") {
            return Ok(());
        }
        let share = match manner {
            Manner::Behind | Manner::Crashes | Manner::Replication => "all",
            // Frequent snapshots replace the state that the work has left.
            Manner::Routine => deck.word("tiny in turn", &[("all", 1.0), ("none", 2.0)]),
            _ => deck.word("tiny", &[("all", 3.0), ("some", 3.0), ("none", 1.5)]),
        };
        match share {
            "all" => layers.set("target.tiny", true.into(), HUNT)?,
            "some" => {
                let own: Deployment = self.target.options(&self.config.target.options)?;
                let mut some = deck.some(tiny);
                let needed = Vec::from_iter(some.iter().filter_map(|it| it.needs));
                some.extend(tiny.iter().filter(|it| needed.contains(&it.name)));
                for tiny in some {
                    let mut names = tiny.needs.into_iter().chain([tiny.name]);
                    if !names.any(|name| own.settings.contains_key(name)) {
                        let path = format!("target.settings.{}", tiny.name);
                        layers.set(&path, tiny.value.into(), HUNT)?;
                    }
                }
            }
            _ => {}
        }
        Ok(())
    }

    fn is_possible(&self, kind: Kind, nodes: usize, abilities: &Abilities) -> bool {
        let offered = |by: &Abilities| by.operations.get(&kind).copied();
        // The survey says nothing about an operation that only other options offer.
        let allowed =
            self.survey.faults.contains(&kind) || offered(&self.survey.abilities) == Some(false);
        allowed && offered(abilities) != Some(false) && (nodes > 1 || !needs_peers(&kind))
    }

    fn manner(
        &self,
        deck: &mut Deck,
        setup: &Setup,
        stress: &Stress<'_>,
        strikes_several: bool,
    ) -> Manner {
        let scheduled = !self.is_free("schedule");
        let free = self.is_free("faults") && !scheduled;
        let (calm, faulty) = match free {
            true => (true, !stress.kinds.is_empty()),
            false => {
                let none = self.config.faults.0.is_empty();
                (none, !none)
            }
        };
        let searches = self.memory.is_some() && !scheduled;
        let has_isolation = setup.options.contains_key("isolation");
        let can_lag = stress.nodes >= 3 && stress.has(Kind::Partition);
        // The weights are shares of the time. A single server restarts without an election, so a search strikes most often there.
        // Routine work needs peers to go wrong.
        let by_size = |one: f64, several: f64| if stress.nodes == 1 { one } else { several };
        let search = by_size(8.5, 5.0);
        let has_moments = searches && self.config.source != NodeSource::Containers;
        let blind = by_size(0.5, 0.8) + if has_moments { 0.0 } else { search };
        let routine = by_size(0.15, 0.7) * if stress.has(Kind::Upgrade) { 8.0 } else { 1.0 };
        let contention = by_size(0.35, 0.2) * if has_isolation { 14.0 } else { 1.0 };
        let all = [
            (Manner::Search, search, faulty && has_moments),
            (Manner::Behind, 1.0, free && has_moments && can_lag),
            (
                Manner::Story,
                by_size(0.4, 1.2),
                self.can_tell() && stress.has(Kind::Kill),
            ),
            (Manner::Blind, blind, faulty),
            (Manner::Routine, routine, free && stress.has_routine()),
            (Manner::Contention, contention, calm && !strikes_several),
        ];
        let all = Vec::from_iter(all.into_iter().filter(|(.., possible)| *possible));
        let named = all
            .iter()
            .map(|(it, weight, _)| (it.saved().to_owned(), *weight));
        let at = deck.share(Manner::setting(stress.nodes), named);
        at.map_or(Manner::Contention, |at| all[at].0)
    }
}

fn setups(crashes: bool, replicates: bool) -> &'static str {
    match (crashes, replicates) {
        (true, _) => CRASHES_SETUP,
        (_, true) => REPLICATION_SETUP,
        _ => SETUP,
    }
}

fn needs_peers(kind: &Kind) -> bool {
    use Kind::{Membership, MoveLeader, Packets, Partition, Wan};
    matches!(kind, Partition | Packets | Wan | MoveLeader | Membership)
}

fn allows(setup: &Setup, workload: &str) -> bool {
    setup.workloads.is_empty() || setup.workloads.iter().any(|it| it == workload)
}

/// Describes a cluster: `register-etcd, 3 nodes, 200/s, tiny, kill+partition at moments`.
fn what(config: &Config, nodes: usize, manner: Manner, faults: &str) -> String {
    let mut parts = vec![
        config.case_name(),
        format!("{nodes} node{}", if nodes == 1 { "" } else { "s" }),
    ];
    parts.extend(
        (!matches!(config.schedule, Schedule::Story(_))).then(|| config.run.rate.to_string()),
    );
    parts.extend(config.pace().map(|pace| format!("pace {pace}")));
    let tiny = config.target.options.get("tiny");
    parts.extend(tiny.filter(|it| name(it) == "true").map(|_| "tiny".into()));
    parts.extend(config.run.silent_power.then(|| "silent".to_owned()));
    parts.push(match manner {
        Manner::Search => format!("{faults} at moments"),
        Manner::Behind => format!("{faults} while a follower catches up"),
        Manner::Story => format!("{faults} in a story"),
        Manner::Replication => format!("{faults} in episodes"),
        Manner::Blind => faults.to_owned(),
        Manner::Routine => format!("{faults} in turn"),
        Manner::Contention if matches!(config.schedule, Schedule::Sweep(_)) => {
            "no faults, a sweep".to_owned()
        }
        Manner::Contention => "no faults".to_owned(),
        Manner::Crashes => format!("{faults} at every file operation"),
    });
    parts.join(", ")
}

#[cfg(test)]
mod tests {
    use serde_yaml::Value;

    use super::*;
    use crate::hunt::deck::Drawn;

    fn swarm(target: &str, set: &[(&str, Value)]) -> Swarm {
        let mut layers = Layers::defaults();
        let first = [("target.adapter", target.into()), ("cluster.lab", 3.into())];
        for (path, value) in first.iter().chain(set) {
            layers.set(path, value.clone(), HUNT).unwrap();
        }
        let mut swarm = Swarm::new(layers, Some("memory.json".into())).unwrap();
        let survey = Survey {
            faults: Kind::ALL.to_vec(),
            nodes: ["n1", "n2", "n3"].map(String::from).into(),
            abilities: Abilities {
                has_states: true,
                ..Abilities::default()
            },
            ..Survey::default()
        };
        swarm.learn(survey).unwrap();
        swarm
    }

    fn situation(exhausted: &BTreeSet<String>, is_first: bool) -> Situation<'_> {
        let longest = Duration::from_secs(60);
        Situation {
            version: Some("1000"),
            avoid: &[],
            known: Box::leak(Box::default()),
            overhead: Duration::ZERO,
            longest,
            turn: Turn {
                exhausted,
                is_first,
                longest,
                overhead: Duration::ZERO,
                fail_fast: false,
            },
            crashes_are_due: true,
            replication_is_due: false,
            left: Duration::MAX,
            strikes_several: false,
            needs_several: false,
        }
    }

    fn plans(target: &str, set: &[(&str, Value)], count: usize) -> (Swarm, Vec<Plan>) {
        let (swarm, none) = (swarm(target, set), BTreeSet::new());
        let mut deck = Deck::new(Seed(7), Drawn::new());
        let plans = (0..count).map(|_| swarm.attempt(&mut deck, &situation(&none, false), None));
        let plans = plans.map(|plan| plan.unwrap_or_else(|e| panic!("{target}: {e}")));
        let plans = plans.collect();
        (swarm, plans)
    }

    /// A caveat without conditions means that the options alone break a promise.
    #[test]
    #[ignore = "long"]
    fn every_declared_setup_is_accepted_and_breaks_no_promise_by_itself() {
        for target in registry::targets().iter().filter(|t| !t.safe().is_empty()) {
            for plan in plans(target.name, &[], 25).1 {
                let options = plan.layers.config().unwrap().target.options;
                let nodes = registry::placeholders(plan.nodes);
                let service = target.service(&options, nodes).unwrap().unwrap();
                for caveat in service.explanations() {
                    let loses = caveat.explains.iter().any(|code| code == "lost-update");
                    let always = caveat.after.is_empty() && caveat.before.is_none();
                    assert!(!(loses && always), "{}: {}", plan.what, caveat.text);
                }
            }
        }
    }

    #[cfg(feature = "redis")]
    #[test]
    fn a_setup_that_the_users_options_rule_out_does_not_end_the_hunt() {
        let (swarm, none) = (
            swarm("redis", &[("target.topology", "cluster".into())]),
            BTreeSet::new(),
        );
        let (mut deck, mut now) = (Deck::new(Seed(7), Drawn::new()), situation(&none, false));
        now.crashes_are_due = false;
        for _ in 0..5 {
            let plan = swarm.draw(&mut deck, &now).unwrap();
            assert_eq!(plan.nodes, 3);
            deck.put_off(SETUP, &plan.setup, 30);
        }
    }

    #[cfg(feature = "etcd")]
    #[test]
    fn a_slow_recording_does_not_take_the_time_of_its_states() {
        let (swarm, none) = (swarm("etcd", &[]), BTreeSet::new());
        let (mut deck, mut now) = (Deck::new(Seed(7), Drawn::new()), situation(&none, false));
        now.turn.overhead = Duration::from_secs(100);
        let plan = swarm.attempt(&mut deck, &now, Some(now.turn)).unwrap();
        let time = plan.layers.config().unwrap().run.time;
        assert_eq!(time.0, Duration::from_secs(160));
    }

    #[cfg(feature = "etcd")]
    #[test]
    fn a_hunt_that_lacks_evidence_draws_several_nodes_with_faults() {
        let (swarm, none) = (swarm("etcd", &[]), BTreeSet::new());
        let (mut deck, mut now) = (Deck::new(Seed(7), Drawn::new()), situation(&none, false));
        (now.crashes_are_due, now.strikes_several) = (false, true);
        for _ in 0..10 {
            let plan = swarm.draw(&mut deck, &now).unwrap();
            assert!(
                plan.nodes == 3 && plan.manner != Manner::Contention,
                "{}",
                plan.what
            );
        }
    }

    #[cfg(feature = "etcd")]
    #[test]
    fn a_hunt_of_replication_takes_no_single_server() {
        let (mut swarm, none) = (swarm("etcd", &[]), BTreeSet::new());
        let (mut deck, mut now) = (Deck::new(Seed(7), Drawn::new()), situation(&none, false));
        (now.crashes_are_due, now.strikes_several, now.needs_several) = (false, true, true);
        assert_eq!(swarm.draw(&mut deck, &now).unwrap().nodes, 3);
        swarm.setups.iter_mut().for_each(|it| it.nodes = vec![1]);
        let refusal = swarm.draw(&mut deck, &now).err().unwrap();
        assert!(refusal.message.contains("needs several nodes"), "{refusal}");
        now.needs_several = false;
        assert_eq!(swarm.draw(&mut deck, &now).unwrap().nodes, 1);
    }

    #[cfg(feature = "etcd")]
    #[test]
    fn episodes_have_clients_to_spare_as_in_an_ordinary_run() {
        let (swarm, none) = (
            swarm("etcd", &[("workload", "register".into())]),
            BTreeSet::new(),
        );
        let (mut deck, mut now) = (Deck::new(Seed(7), Drawn::new()), situation(&none, false));
        (now.replication_is_due, now.left) = (true, now.longest);
        let run = swarm
            .draw(&mut deck, &now)
            .unwrap()
            .layers
            .config()
            .unwrap()
            .run;
        assert_eq!((run.concurrency.of(1), run.op_timeout.0.as_secs()), (24, 2));
    }

    #[cfg(feature = "postgres")]
    #[test]
    fn a_tiny_value_comes_with_the_one_that_it_needs() {
        let (_, plans) = plans("postgres", &[], 40);
        let has = |plan: &&Plan, name| plan.layers.is_set(&format!("target.settings.{name}"));
        let small = Vec::from_iter(plans.iter().filter(|plan| has(plan, "max_wal_size")));
        assert!(!small.is_empty());
        assert!(small.iter().all(|plan| has(plan, "wal_segment_size")));
    }

    #[cfg(feature = "etcd")]
    #[test]
    fn the_fault_of_a_known_bug_comes_less_often_but_still_comes() {
        let (swarm, none) = (swarm("etcd", &[]), BTreeSet::new());
        let [usual, fewer] = [vec![], vec!["disk".to_owned()]].map(|faults| {
            let known = Known {
                faults: faults.into_iter().collect(),
                ..Known::default()
            };
            let now = Situation {
                known: &known,
                ..situation(&none, false)
            };
            let mut deck = Deck::new(Seed(7), Drawn::new());
            let plans = (0..80).map(|_| swarm.attempt(&mut deck, &now, None).unwrap());
            plans.filter(|plan| plan.what.contains("disk")).count()
        });
        assert!(fewer > 0 && 5 * fewer < 4 * usual, "{fewer} of {usual}");
    }

    #[cfg(feature = "etcd")]
    #[test]
    fn what_the_user_sets_stays_even_if_it_is_the_default_and_all_else_varies() {
        let set = [("run.rate", "1000/s".into()), ("target.tiny", false.into())];
        let (_, plans) = plans("etcd", &set, 30);
        let configs = Vec::from_iter(plans.iter().map(|plan| plan.layers.config().unwrap()));
        let values = |of: fn(&Config) -> String| BTreeSet::from_iter(configs.iter().map(of));
        assert_eq!(values(|c| c.run.rate.to_string()), ["1000/s".into()].into());
        assert_eq!(values(|c| name(&c.target.options["tiny"])).len(), 1);
        assert!(values(|c| c.workload.0.to_owned()).len() >= 7);
        assert!(values(|c| c.faults.name()).contains("none"));
        assert_eq!(values(|c| c.run.synced_start.to_string()).len(), 2);
        assert_eq!(values(|c| c.run.silent_power.to_string()).len(), 2);
        assert!(configs.iter().all(|it| it.run.residents));
        let nodes = BTreeSet::from_iter(plans.iter().map(|plan| plan.nodes));
        assert_eq!(nodes, [1, 3].into());
    }

    #[cfg(feature = "etcd")]
    #[test]
    fn crash_states_come_first_and_each_cluster_has_its_turn_until_it_is_exhausted() {
        let (swarm, mut exhausted) = (
            swarm("etcd", &[("workload", "set-full".into())]),
            BTreeSet::new(),
        );
        let mut deck = Deck::new(Seed(7), Drawn::new());
        let mut draw = |exhausted: &BTreeSet<String>, is_first| {
            swarm
                .draw(&mut deck, &situation(exhausted, is_first))
                .unwrap()
        };
        let rounds = |plan: &Plan| {
            plan.layers
                .config()
                .unwrap()
                .schedule
                .crashes()
                .unwrap()
                .rounds
                .unwrap()
                .get()
        };
        let (first, again) = (draw(&exhausted, true), draw(&exhausted, true));
        assert_eq!(
            first.crashes.as_deref(),
            Some("set-full on 1 in setup 1 with kill+lose-unsynced")
        );
        assert_eq!((rounds(&first), rounds(&again)), (8, 32));
        exhausted.extend(first.crashes);
        let second = draw(&exhausted, true);
        assert_eq!(second.nodes, 3);
        exhausted.extend(second.crashes);
        assert_eq!(draw(&exhausted, false).crashes, None);
        assert!(draw(&exhausted, true).crashes.is_some());
    }
}
