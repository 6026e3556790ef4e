//! Draws the configuration of each cluster. A live cluster runs most workloads at once (`load`) under episodes (`faults`); the others try
//! `crashes` or a sweep. Clusters differ on purpose, and each leaves some features out: a feature that is always on hides the bugs that
//! need its absence (Groce et al., "Swarm testing", 2012). What the user has set is never drawn.

mod crashes;
mod faults;
mod links;
mod load;

use std::{
    collections::{BTreeMap, BTreeSet},
    path::PathBuf,
    time::Duration,
};

use config::{Config, Layers, Origin, SWEEP, Schedule};
use exit::Failure;
use generator::Seed;
use kit::Deployment;
use nemesis::{FaultSpec, Kind};
use registry::{RegisteredTarget, TargetKind};
use reports::hunt::{Covered, Evidence, Feature, Requirement};
use run::{
    provision::roles,
    survey::{Abilities, Survey},
};
use serde_json::json;

pub(super) use self::crashes::Turn;
use super::{
    sampler::{Sampler, name},
    setup::Setup,
    timers, tour,
};
use crate::repeat::replay::Replay;

/// The origin of every value that a hunt sets.
pub(super) const HUNT: Origin = Origin::HUNT;
/// The setting that names the workload.
const WORKLOAD: &str = "workload";
/// The number of draws that the target may refuse in a row.
const MOST_REFUSED_DRAWS: usize = 100;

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
    /// The time that an episode usually takes.
    pub(super) episode: Duration,
    /// What must not end a cluster.
    pub(super) known: &'a KnownSymptoms,
    /// The longest time for a workload.
    pub(super) longest: Duration,
    /// The time that is left for workloads.
    pub(super) left: Duration,
    /// What is known about crash states.
    pub(super) turn: Turn<'a>,
    /// Whether they have had less than their share of the time.
    pub(super) crashes_are_due: bool,
    /// The episodes of the tour, if they are due.
    pub(super) tour: &'a [String],
    /// The kinds of fault that have not come yet.
    pub(super) missing: &'a [Kind],
    /// Whether these are overdue, so that a cluster begins with all of them.
    pub(super) is_late: bool,
    /// Whether a file operation still lacks its strike on one node or on all.
    pub(super) has_unstruck: bool,
    /// Whether the cluster should have several nodes and faults, which a pass needs.
    pub(super) strikes_several: bool,
    /// Whether a single server will not do, even if the target refuses all else.
    pub(super) needs_several: bool,
    /// Whether the first cluster has ended without a verdict, before any fault.
    pub(super) first_gave_up: bool,
}

/// The symptoms that may be of a known bug.
#[derive(Default)]
pub(super) struct KnownSymptoms {
    /// Whether any may be.
    pub(super) is_any: bool,
    /// Whether a crash may be.
    pub(super) crashes: bool,
    /// The workloads in whose histories a violation may be.
    pub(super) workloads: BTreeSet<String>,
    /// The kinds of fault that bugs seem to need.
    pub(super) faults: BTreeSet<Kind>,
    /// What clusters do without, because a bug needs it.
    pub(super) left_out: BTreeSet<Feature>,
    /// The workloads that have not run yet, each with the number of clusters that had it and did not start.
    pub(super) doubts: BTreeMap<&'static str, u32>,
}

/// A cluster that is being drawn.
struct Draft<'a> {
    sampler: &'a mut Sampler,
    now: &'a Situation<'a>,
    layers: Layers,
    setup: &'a Setup,
    nodes: usize,
    abilities: Abilities,
    /// The kinds of fault that are safe and possible on it.
    kinds: Vec<Kind>,
    /// The version of the server, if it is known.
    version: Option<&'a str>,
    /// Whether it has a light load, and only strikes at moments.
    is_light: bool,
    features: BTreeSet<Feature>,
}

/// A cluster to run.
pub(super) struct Plan {
    pub(super) layers: Layers,
    pub(super) seed: Seed,
    pub(super) workloads: Vec<&'static str>,
    pub(super) nodes: usize,
    /// The setup and its number of nodes, as the sampler counts them.
    pub(super) setup: String,
    /// The cluster in a few words.
    pub(super) what: String,
    /// The options of the target that were drawn.
    pub(super) options: Vec<String>,
    /// For crash states, the name under which the hunt remembers that it has tried them all.
    pub(super) crashes: Option<String>,
    /// Whether its leader should change in episodes.
    pub(super) fails_over: bool,
    pub(super) is_tour: bool,
    /// Whether it only strikes at moments.
    is_light: bool,
    /// The kinds of fault with which it begins, because they have not come yet.
    pub(super) first: Vec<Kind>,
    /// Those of its workloads, kinds of call and chores that the hunt could leave out.
    pub(super) features: BTreeSet<Feature>,
}

impl Plan {
    fn of(layers: Layers, seed: Seed, what: String) -> Result<Self, Failure> {
        let config = layers.config()?;
        Ok(Self {
            layers,
            seed,
            workloads: config.all_workloads(),
            nodes: config.nodes.own_lab.map_or(1, Into::into),
            setup: String::new(),
            what,
            options: Vec::new(),
            crashes: config.schedule.crashes().map(|_| String::new()),
            fails_over: true,
            is_tour: false,
            is_light: false,
            first: Vec::new(),
            features: BTreeSet::new(),
        })
    }

    /// Returns the plan of a run that repeats a bug.
    pub(super) fn again(replay: &Replay, what: String) -> Result<Self, Failure> {
        let (layers, seed) = replay.parts();
        Self::of(layers.clone(), seed, what)
    }

    /// Returns whether the hunt has drawn the cluster.
    pub(super) fn is_drawn(&self) -> bool {
        !self.setup.is_empty()
    }

    #[cfg(test)]
    pub(super) fn example(nodes: usize, crashes: bool) -> Self {
        Self {
            nodes,
            setup: "1".to_owned(),
            crashes: crashes.then(String::new),
            ..Self::of(Layers::defaults(), Seed(1), String::new()).unwrap()
        }
    }

    /// Returns the name under which the sampler has counted its setup.
    pub(super) fn setups(&self) -> &'static str {
        setups(self.crashes.is_some())
    }

    /// Returns the name of the way in which the cluster is stressed.
    pub(super) fn way(&self) -> &'static str {
        self.layers.config().map_or("blind", |it| way(&it))
    }

    /// Describes the cluster as if it had only these kinds of fault. An empty list changes nothing.
    pub(super) fn what_with(&self, kinds: &[String]) -> String {
        match Config::of(&self.layers) {
            Ok(config) if !kinds.is_empty() && self.crashes.is_none() => {
                self.describe(&config, &kinds.join("+"))
            }
            _ => self.what.clone(),
        }
    }

    /// Describes the cluster: `register+watch-etcd, 3 nodes, 200/s, tiny, episodes`.
    fn describe(&self, config: &Config, faults: &str) -> String {
        let nodes = reports::number::count(self.nodes as u64, "node", "nodes");
        let mut parts = vec![config.case_name(), nodes, config.run.rate.to_string()];
        parts.extend(config.pace().map(|pace| format!("timeout scale 1/{pace}")));
        let tiny = config.target.options.get("tiny");
        parts.extend(tiny.filter(|it| name(it) == "true").map(|_| "tiny".into()));
        parts.extend(config.run.silent_power.then(|| "silent".to_owned()));
        parts.push(match &config.schedule {
            _ if self.is_tour => "the smoke test".to_owned(),
            _ if self.is_light => "faults at trigger points".to_owned(),
            Schedule::Sweep(_) => "no faults, a sweep".to_owned(),
            Schedule::Crashes(_) => format!("{faults} at every file operation"),
            Schedule::Story(story) if !story.has_episodes() => format!("{faults} in a scenario"),
            schedule if schedule.search().is_some() => format!("{faults} at trigger points"),
            Schedule::Live(_) if !config.faults.0.is_empty() => faults.to_owned(),
            _ => way(config).to_owned(),
        });
        parts.join(", ")
    }
}

impl Swarm {
    /// Returns the swarm around what the user has set.
    pub(super) fn new(layers: Layers, memory: Option<PathBuf>) -> Result<Self, Failure> {
        let config = Config::of(&layers)?;
        let adapter = &config.target.adapter;
        let target =
            registry::find(adapter).ok_or_else(|| Failure::usage(registry::unknown(adapter)))?;
        let setups = match config.nodes.sets_up_servers {
            true => Setup::of(target)?,
            false => vec![Setup::default()],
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

    /// Returns whether the nodes seem too slow for much load. In a lab, a hunt runs fewer clusters at once instead.
    fn are_nodes_slow(&self, now: &Situation<'_>) -> bool {
        self.survey.has_slow_host || now.first_gave_up && !self.config.nodes.has_own_lab()
    }

    /// Returns the size of the largest cluster, if the hunt may choose the size.
    fn most_nodes(&self) -> Option<u8> {
        let nodes = &self.config.nodes;
        (nodes.own_lab).filter(|_| !nodes.runs_images && roles::wanted(&self.config).is_empty())
    }

    /// Says what the hunt cannot do in containers, and what it leaves out on slow hosts.
    pub(super) fn limits(&self) -> impl Iterator<Item = String> {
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
            [] => "run the image in a lab (docs/guides/places.md)".to_owned(),
        };
        let in_containers = (self.config.nodes.has_few_faults).then(|| {
            format!(
                "in containers the faults are only {}: no power loss, clocks, disk faults, trigger points or crash states; and every run uses the \
                 same containers and volumes. For all of these, {instead}",
                if kinds.is_empty() { "none".to_owned() } else { kinds.join(", ") }
            )
        });
        let is_lighter = self.survey.has_slow_host && self.is_free("run.rate");
        let on_slow_hosts = is_lighter.then(|| {
            "a host is slow or busy, so each cluster gets little load; --rate sets more".to_owned()
        });
        in_containers.into_iter().chain(on_slow_hosts)
    }

    /// Returns what all runs of the hunt begin with: the user's settings, and residents if its labs are its own.
    pub(super) fn common(&self) -> Result<Layers, Failure> {
        let mut layers = self.layers.clone();
        if self.config.nodes.has_own_lab() {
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
    pub(super) fn to_cover(&self) -> Covered {
        let mut to_cover = Covered::default();
        let of_setups = self.setups.iter().flat_map(|setup| &setup.workloads);
        let workloads = self.survey.abilities.workloads.iter().chain(of_setups);
        to_cover.workloads = workloads.cloned().collect();
        let possible = |kind: &Kind| (kind.word().to_owned(), self.survey.faults.contains(kind));
        to_cover.kinds = Kind::ALL.iter().map(possible).collect();
        let reason = |(kind, why): (&Kind, &String)| (kind.word().to_owned(), why.clone());
        to_cover.refused = self.survey.refused.iter().map(reason).collect();
        to_cover.account = self.survey.unserved.clone();
        for it in self.survey.unserved.entries() {
            // The user may have kept it out, by name or with the safe setups.
            let is_wanted =
                self.is_free(WORKLOAD) && self.setups.iter().any(|setup| allows(setup, &it.name));
            to_cover.account.ask(it.sort, &it.name, is_wanted);
        }
        to_cover.evidence = Some(Evidence {
            needs: match self.config.faults.0.is_empty() {
                _ if self.only_crashes() => Requirement::CrashState,
                true => Requirement::Run,
                false => Requirement::Strike,
            },
            several_nodes: self.survey.nodes.len() > 1,
            has: 0,
        });
        to_cover.tour = self.has_episodes().then(|| vec![tour::ALL.to_owned()]);
        to_cover
    }

    /// Draws the next cluster. The first crash states come even if all were tried before, because the program may have changed.
    pub(super) fn draw(&self, sampler: &mut Sampler, now: &Situation<'_>) -> Result<Plan, Failure> {
        let none = BTreeSet::new();
        let anew = Turn {
            exhausted: &none,
            ..now.turn
        };
        let turns = match self.can_crash() && now.crashes_are_due && now.tour.is_empty() {
            _ if self.only_crashes() => vec![Some(now.turn), Some(anew)],
            true if now.turn.is_first => vec![Some(now.turn), Some(anew), None],
            true => vec![Some(now.turn), None],
            false => vec![None],
        };
        let mut drawn = Err(Failure::usage("nothing was drawn"));
        for (mut turn, number) in turns
            .into_iter()
            .flat_map(|turn| (0..MOST_REFUSED_DRAWS).map(move |number| (turn, number)))
        {
            turn.iter_mut().for_each(|it| it.is_first &= number == 0);
            // The target may refuse every setup with several nodes.
            let now = Situation {
                strikes_several: now.needs_several
                    || (now.strikes_several || !now.tour.is_empty())
                        && number < MOST_REFUSED_DRAWS / 2,
                ..*now
            };
            drawn = drawn.or_else(|_| self.attempt(sampler, &now, turn));
        }
        drawn
    }

    /// Draws a cluster: one for crash states if they have a `turn`.
    fn attempt(
        &self,
        sampler: &mut Sampler,
        now: &Situation<'_>,
        turn: Option<Turn<'_>>,
    ) -> Result<Plan, Failure> {
        let mut layers = self.common()?;
        let (number, nodes, drawn) = self.setup(sampler, turn, now)?;
        let setup = &self.setups[number];
        if self.most_nodes().is_some() {
            layers.set("cluster.lab", nodes.into(), HUNT)?;
        }
        let mut options = Vec::new();
        for (option, values) in &setup.options {
            let path = format!("target.{option}");
            if let Some(value) = sampler.one(&path, values).filter(|_| self.is_free(&path)) {
                layers.set(&path, value, HUNT)?;
                options.push(option.clone());
            }
        }
        let pads = self.target.software().is_some_and(|it| it.pads);
        let is_slow = self.are_nodes_slow(now);
        if pads && !is_slow && self.config.nodes.sets_up_servers && self.is_free("target.padding") {
            self.put(
                &mut layers,
                "target.padding",
                sampler.weighted("padding", PADDINGS),
            )?;
            options.push("padding".to_owned());
        }
        // The user's options may rule out this setup, which then uses no time and would have every turn.
        let abilities = self.abilities(&layers.config()?, nodes).inspect_err(|_| {
            sampler.put_off(setups(turn.is_some()), &drawn, MOST_REFUSED_DRAWS as u64);
        })?;
        if !self.is_free("faults")
            && nodes == 1
            && self.config.faults.0.iter().any(|it| {
                needs_peers(&it.fault.kind()) && it.fault.clients().is_none_or(|it| it.are_spared())
            })
        {
            return Err(Failure::usage("these faults need more than one node"));
        }
        let version = self.release("version").or(now.version);
        let mut kinds = setup.faults(version, self.config.nodes.has_own_lab());
        kinds.retain(|kind| self.is_possible(*kind, nodes, &abilities));
        // An adapter may merely not say who leads.
        let fails_over =
            (setup.failover).unwrap_or(abilities.leader || self.target.kind == TargetKind::Adapter);
        let mut draft = Draft {
            sampler,
            now,
            layers,
            setup,
            nodes,
            abilities,
            kinds,
            version,
            is_light: false,
            features: BTreeSet::new(),
        };
        draft.is_light = turn.is_none() && self.is_light(&mut draft);
        let needs_all = turn.is_some() || !now.tour.is_empty() || draft.is_light;
        if !is_slow {
            self.tiny(&mut draft, needs_all)?;
        }
        let (mut crashes, mut first) = (None, Vec::new());
        match turn {
            Some(turn) => crashes = Some(self.crashes(&mut draft, &turn, number)?),
            None if !draft.is_light && self.sweep(&mut draft)? => {}
            None => first = self.live(&mut draft)?,
        }
        if is_slow {
            self.lighten(&mut draft.layers)?;
        }
        let config = Config::of(&draft.layers)?;
        let mut plan = Plan {
            nodes,
            setup: drawn,
            options,
            crashes,
            fails_over,
            is_tour: turn.is_none() && !now.tour.is_empty(),
            first,
            features: draft.features,
            is_light: draft.is_light,
            ..Plan::of(draft.layers, draft.sampler.seed(), String::new())?
        };
        plan.what = plan.describe(&config, &config.faults.name());
        Ok(plan)
    }

    /// Gives slow nodes few clients and operations, and the timers of the servers' makers. With the usual ones, nine of ten operations on
    /// emulated machines time out.
    fn lighten(&self, layers: &mut Layers) -> Result<(), Failure> {
        self.put(layers, "run.rate", "10/s")?;
        self.put(layers, "run.concurrency", "4n")?;
        let timers = timers::upstream(&layers.config()?).filter(|_| self.is_free("target.pace"));
        (timers.iter().flatten()).try_for_each(|(path, value)| self.put(layers, path, value))
    }

    /// Lets every other single server meet each combination of the clients' options, if the setup has several. Returns whether this one does.
    fn sweep(&self, draft: &mut Draft<'_>) -> Result<bool, Failure> {
        let mut sweep = draft.setup.options.clone();
        sweep.retain(|name, values| {
            let is_own = self.target.client_options().contains(&name.as_str());
            is_own && values.len() > 1 && self.is_free(&format!("target.{name}"))
        });
        let (now, is_calm) = (draft.now, self.config.faults.0.is_empty());
        let is_free = self.is_free("schedule")
            && (self.is_free("faults") || is_calm)
            && !self.runs_commands();
        if sweep.is_empty()
            || draft.nodes > 1
            || !self.config.nodes.has_own_lab()
            || !is_free
            || now.strikes_several
            || !now.tour.is_empty()
        {
            return Ok(false);
        }
        if !is_calm && draft.sampler.visit(SWEEP, "due") % 2 == 1 {
            return Ok(false);
        }
        let turns: usize = sweep.values().map(Vec::len).product();
        let each = (now.longest.as_secs() / turns as u64).clamp(2, 5);
        self.contend(draft)?;
        let layers = &mut draft.layers;
        self.put(layers, "faults", "none")?;
        self.put(
            layers,
            "run.fail_fast",
            !now.known.is_any && now.known.workloads.is_empty(),
        )?;
        self.put(layers, "run.time", format!("{each}s"))?;
        // The cluster is named after its options, and must not bear the name of an unusual value that only some turns have.
        for (name, values) in &sweep {
            self.put(layers, &format!("target.{name}"), &values[0])?;
        }
        self.put(layers, "schedule", json!({ SWEEP: sweep }))
            .map(|()| true)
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
            config::CONCURRENCY => layers.limited_clients(&value).map_or(value, Into::into),
            _ => value,
        };
        match self.is_free(path) {
            true => layers.set(path, value, HUNT),
            false => Ok(()),
        }
    }

    /// Sets the defaults that a schedule has in an ordinary run, except for its faults.
    fn set_schedule_defaults(
        &self,
        layers: &mut Layers,
        defaults: &[(&str, &str)],
    ) -> Result<(), Failure> {
        let mut others = defaults.iter().filter(|(path, _)| *path != "faults");
        others.try_for_each(|(path, value)| self.put(layers, path, value))
    }

    /// Draws the number of a setup and a number of nodes. Setups that agree with the user's settings come first. Also returns the sampler's
    /// name for the choice.
    fn setup(
        &self,
        sampler: &mut Sampler,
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
        if now.strikes_several && all.iter().any(|(.., nodes)| *nodes > 1) {
            all.retain(|(.., nodes)| *nodes > 1);
        } else if now.needs_several {
            return Err(Failure::usage(
                "--replication needs several nodes, but with these options the target has only setups for a single server",
            ));
        }
        // A setup may serve only workloads that are left out.
        let is_useful = |(_, number, _): &(_, usize, usize)| {
            let is_in = |it: &String| !now.known.left_out.contains(&Feature::Workload(it.clone()));
            let workloads = &self.setups[*number].workloads;
            workloads.is_empty() || workloads.iter().any(is_in)
        };
        if all.iter().any(is_useful) {
            all.retain(is_useful);
        }
        // A single server starts on a state in a fraction of the time that a cluster needs.
        let fewest = all.iter().map(|(.., nodes)| *nodes).min();
        all.retain(|(.., nodes)| turn.is_none_or(|it| !it.is_first) || Some(*nodes) == fewest);
        // The clusters of the tour are alike, and allow as much as any.
        if !now.tour.is_empty() && now.strikes_several {
            let scope = |(_, number, nodes): &&(_, usize, usize)| {
                let setup = &self.setups[*number];
                (
                    *nodes,
                    setup.workloads.is_empty(),
                    setup.faults(None, false).len(),
                )
            };
            let has_served = |it: &&(_, usize, usize)| {
                sampler.own(setups(false), &format!("{} on {}", it.1, it.2))
                    < MOST_REFUSED_DRAWS as u64
            };
            let widest = all
                .iter()
                .rev()
                .filter(has_served)
                .max_by_key(scope)
                .copied();
            all.retain(|it| widest.is_none_or(|widest| *it == widest));
        }
        let named = all.iter().map(|(_, number, nodes)| {
            let size = match nodes {
                // Crash states are quick on a single server, and so leave less for live faults to find there.
                1 if turn.is_some() => 4.0,
                1 => 2.0,
                3 => 3.0,
                _ => 1.0,
            };
            let weight = self.setups[*number].weight.unwrap_or(1.0) * size;
            (format!("{number} on {nodes}"), weight)
        });
        let named = Vec::from_iter(named);
        let none = || Failure::usage(format!("{} has no safe setup", self.target.name));
        let at = sampler
            .share(setups(turn.is_some()), named.clone())
            .ok_or_else(none)?;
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
        let deployed = self.target.kind == TargetKind::Product && config.nodes.sets_up_servers;
        let service = deployed.then(|| self.target.service(&config.target.options, nodes.clone()));
        match service.flatten() {
            Some(service) => Ok(Abilities::of(&service?, &nodes)),
            None => Ok(self.survey.abilities.clone()),
        }
    }

    /// Gives the server all, some or none of its tiny values.
    fn tiny(
        &self,
        Draft {
            sampler, layers, ..
        }: &mut Draft<'_>,
        needs_all: bool,
    ) -> Result<(), Failure> {
        let tiny = self.target.software().map_or(&[][..], |it| it.tiny);
        let ours = self.config.nodes.sets_up_servers;
        if tiny.is_empty() || !ours || !self.is_free("target.tiny") {
            return Ok(());
        }
        // Frequent snapshots replace the state that earlier work has left, so some clusters have none.
        let share = match needs_all {
            true => "all",
            false => sampler.word("tiny", &[("all", 4.0), ("some", 1.5), ("none", 1.5)]),
        };
        match share {
            "all" => layers.set("target.tiny", true.into(), HUNT)?,
            "some" => {
                let own: Deployment = self.target.options(&self.config.target.options)?;
                let mut some = sampler.some(tiny);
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
        let has_link = self.survey.has_ports && FaultSpec::of(kind).clients().is_some();
        allowed
            && offered(abilities) != Some(false)
            && (nodes > 1 || has_link || !needs_peers(&kind))
    }
}

/// Returns the name under which the sampler counts the setups of crash states, or of the other clusters.
fn setups(crashes: bool) -> &'static str {
    if crashes { "setup of crashes" } else { "setup" }
}

fn needs_peers(kind: &Kind) -> bool {
    use Kind::{Membership, MoveLeader, Packets, Partition, Wan};
    matches!(kind, Partition | Packets | Wan | MoveLeader | Membership)
}

fn allows(setup: &Setup, workload: &str) -> bool {
    setup.workloads.is_empty() || setup.workloads.iter().any(|it| it == workload)
}

fn way(config: &Config) -> &'static str {
    match &config.schedule {
        Schedule::Crashes(_) => "crash states",
        _ if config.faults.0.is_empty() => "no faults",
        schedule if schedule.has_episodes() => "episodes",
        Schedule::Story(_) => "story",
        schedule if schedule.search().is_some() => "moments",
        _ => "blind",
    }
}

#[cfg(test)]
mod tests;
