//! Decides what each episode of a search does, and learns from what it showed. The decisions depend only on the seed and on the
//! results of the earlier episodes.
//!
//! A search first watches the system idle, and sets traps from then on. In between, it watches each chore that its memory lacks. Most episodes take the pair of moment
//! and way that was tried least (Wu et al., "Efficient Exposure of Partial Failure Bugs", NSDI 2024), together with the cause that
//! has most often brought that moment about. If a strike leads to a moment that was never seen, it is repeated with a second
//! strike there (Gao et al., "Coverage Guided Fault Injection for Cloud Systems", ICSE 2023).

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher},
    time::Duration,
};

use history::Nanos;
use rand::{RngExt, SeedableRng, seq::IndexedRandom};
use rand_pcg::Pcg64;

use super::{
    Coverage, Covered, Episode, Search,
    cost::Costs,
    ways::{self, IDLE, LAG, NamedFault},
};
use crate::{
    Aim, Cue, FaultSpec, Faults, Injector, Kind, Place as _,
    moment::{FileOp, Phase, THERE},
};

/// The share of strikes at log lines, if file operations can be seen, too. Log lines are many, and are seen late.
const AT_LOGS: f64 = 0.2;
/// The share of episodes that are taken from the queue of second strikes, while it has any.
const SECOND_STRIKE_SHARE: f64 = 0.3;
/// The longest queue of second strikes.
const QUEUE: usize = 64;
/// The share of crashes at a file operation in which the rest of the disk goes on until the crash.
const ALONE: f64 = 0.5;
/// A cause is likely to bring a moment about if it has done so in this share of its episodes.
const LIKELY: f64 = 0.2;
/// The largest cost that a moment has only in one search.
const BIAS: f64 = 4.0;
/// The share of blind episodes in which all nodes lose power, if the faults allow that.
const BLACKOUTS: f64 = 0.25;

/// The numbers of calls by which a follower falls behind. Servers keep some thousands of entries for followers that lag, and few let
/// that be changed.
const BEHIND: [u32; 3] = [2_000, 20_000, 20_000];

/// The number of chores, moves of the leader and cuts that a node gets while one of its operations stalls.
const MEANWHILE: usize = 2;

/// What the search knows about the cluster.
pub(crate) struct ClusterFacts {
    pub(crate) nodes: usize,
    pub(crate) has_leader: bool,
    pub(crate) chores: Vec<String>,
    /// Whether file operations can be seen, and whether log lines can.
    pub(crate) sees: (bool, bool),
}

impl ClusterFacts {
    pub(crate) fn of(injector: &Injector) -> Self {
        let (cluster, system) = injector.cluster_and_system();
        let chores = system
            .administration()
            .into_iter()
            .flat_map(|it| cluster.nodes().iter().flat_map(|node| it.chores(node)));
        Self {
            nodes: cluster.nodes().len(),
            has_leader: system.primaries().is_some(),
            chores: Vec::from_iter(BTreeSet::from_iter(chores.map(|chore| chore.name))),
            sees: injector.sees(),
        }
    }
}

/// One injection.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Injection {
    /// The name of the fault as a cause.
    pub(crate) cause: String,
    pub(crate) fault: FaultSpec,
    pub(crate) seed: u64,
    pub(crate) lasting: Duration,
}

/// An injection at a moment.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Strike {
    pub(crate) way: String,
    pub(crate) cue: Cue,
    pub(crate) injection: Injection,
    /// How long to wait for the moment after its cause is over.
    pub(crate) timeout: Duration,
    /// The crash that follows on the same node, once the system has had time to build on what the strike did.
    pub(crate) then: Option<Injection>,
    /// The work that is caused on the same node while the strike stalls an operation.
    pub(crate) meanwhile: Vec<Injection>,
}

/// The faults of an episode that wait for no moment.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum Opening {
    /// These faults overlap. There may be none.
    Together(Vec<Injection>),
    /// A follower is cut off by the first fault, until so many calls have succeeded without it. The others then do chores. A trap is
    /// set just before the follower returns.
    Lag(Box<Injection>, u32, Vec<Injection>),
}

/// The plan of an episode.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct EpisodePlan {
    pub(crate) opening: Opening,
    /// The strikes. The second waits for its moment while the system recovers from the first.
    pub(crate) strikes: Vec<Strike>,
}

/// What an episode showed.
#[derive(Debug, Default)]
pub(crate) struct EpisodeResult {
    pub(crate) episode: Episode,
    /// For each strike that waited to the end, whether it struck.
    pub(crate) struck: Vec<bool>,
    pub(crate) seen: BTreeMap<String, u64>,
}

/// The state of a search.
pub(crate) struct Chooser {
    options: Search,
    cluster: ClusterFacts,
    ways: Vec<NamedFault>,
    causes: Vec<NamedFault>,
    /// The counts of this run.
    pub(crate) run: Coverage,
    /// The counts of this run and of the memory.
    all: Coverage,
    /// The chores that are still to be watched.
    unwatched: VecDeque<String>,
    /// The number of strikes that were crashes.
    crashes: u64,
    /// Episodes that showed a new moment, each with that moment.
    queue: VecDeque<(EpisodePlan, Cue)>,
    /// By how much the misses outnumber the strikes at moments that were hardly ever seen. It is high if the system's file names
    /// vary in a way that shapes do not hide, so that most such moments never come again.
    excess_misses: u64,
    seed: u64,
    rng: Pcg64,
}

impl Opening {
    fn causes(&self) -> Vec<&str> {
        match self {
            Self::Together(injections) if injections.is_empty() => vec![IDLE],
            Self::Together(injections) => injections
                .iter()
                .map(|injection| injection.cause.as_str())
                .collect(),
            Self::Lag(..) => vec![LAG],
        }
    }
}

impl Chooser {
    pub(crate) fn new(
        options: &Search,
        memory: Coverage,
        faults: &Faults,
        cluster: ClusterFacts,
        seed: u64,
    ) -> Self {
        let causes = ways::causes(faults, &cluster.chores);
        let chores = causes
            .iter()
            .filter(|cause| cause.fault.kind() == Kind::Maintenance);
        let unwatched = chores.filter(|cause| !memory.causes.contains_key(&cause.name));
        let unwatched = unwatched.map(|cause| cause.name.clone()).collect();
        Self {
            options: options.clone(),
            ways: ways::ways(faults),
            unwatched,
            crashes: 0,
            causes,
            cluster,
            run: Coverage::default(),
            all: memory,
            queue: VecDeque::new(),
            excess_misses: 0,
            seed,
            rng: Pcg64::seed_from_u64(seed),
        }
    }

    /// Returns the plan of the next episode.
    pub(crate) fn next(&mut self) -> EpisodePlan {
        let blind = |opening| EpisodePlan {
            opening,
            strikes: Vec::new(),
        };
        let episodes = self.run.episodes.len();
        self.unwatched
            .retain(|it| !self.all.causes.contains_key(it));
        let watched = match self.run.causes.contains_key(IDLE) {
            false => Some(IDLE.to_owned()),
            true => self.unwatched.pop_front_if(|_| episodes.is_multiple_of(2)),
        };
        if let Some(cause) = watched {
            return blind(self.opening(&cause));
        }
        if self.cutter().is_some() && self.rng.random_bool(self.options.lag) {
            // The first time, the follower catches up undisturbed.
            let is_known = self.run.causes.contains_key(LAG);
            let aimed = is_known
                .then(|| self.least_tried(Some(LAG), false))
                .flatten();
            return aimed.unwrap_or_else(|| blind(self.opening(LAG)));
        }
        let aimed = match self.rng.random_bool(self.options.blind)
            && (episodes > 1 || self.options.blind == 1.0)
        {
            true => None,
            false => self.second().or_else(|| self.chained()),
        };
        aimed.unwrap_or_else(|| blind(self.blind()))
    }

    /// Returns the strike that was tried least at the moments which this cause is the likeliest to bring about.
    pub(crate) fn after(&mut self, cause: &str) -> Option<Strike> {
        self.least_tried(Some(cause), false)?.strikes.pop()
    }

    /// Returns the plan of an episode that others have drawn, as far as there is something to learn from it.
    pub(crate) fn plan_of(
        &mut self,
        causes: &[(String, Kind)],
        strike: Option<Strike>,
    ) -> EpisodePlan {
        let injection = |(cause, kind): &(String, Kind)| {
            let known = self.causes.iter().find(|it| it.name == *cause);
            Injection {
                cause: cause.clone(),
                fault: known.map_or(FaultSpec::of(*kind), |it| it.fault.clone()),
                seed: 0,
                lasting: known.map_or(Duration::ZERO, |it| it.lasting.min),
            }
        };
        let opening = match causes {
            [(cause, _)] if cause == LAG && self.cutter().is_some() => self.opening(LAG),
            _ => Opening::Together(causes.iter().map(injection).collect()),
        };
        EpisodePlan {
            opening,
            strikes: Vec::from_iter(strike),
        }
    }

    /// Returns the number of strikes at moments so far.
    pub(crate) fn strikes(&self) -> u64 {
        let episodes = self.run.episodes.iter();
        episodes.map(|episode| episode.moments.len() as u64).sum()
    }

    /// Returns the episode that was tried least. A moment of a start needs a crash before it, which then strikes at a moment, too.
    fn chained(&mut self) -> Option<EpisodePlan> {
        let mut plan = self.least_tried(None, false)?;
        let is_start = plan.strikes[0].cue.phase == Some(Phase::Starting);
        if let Some(mut first) = is_start.then(|| self.least_tried(None, true)).flatten() {
            first.strikes.append(&mut plan.strikes);
            return Some(first);
        }
        Some(plan)
    }

    /// Counts what an episode showed, and queues the second strikes that it suggests.
    pub(crate) fn learn(&mut self, plan: &EpisodePlan, shown: EpisodeResult) {
        let EpisodeResult {
            mut episode,
            struck,
            seen,
        } = shown;
        let mut news = Coverage::default();
        let mut causes = plan.opening.causes();
        for (strike, struck) in plan.strikes.iter().zip(&struck) {
            let covered = news.moments.entry(strike.cue.moment()).or_default();
            let tries = covered.ways.entry(strike.way.clone()).or_default();
            if !struck {
                tries.not_reached += 1;
                continue;
            }
            tries.struck += 1;
            tries.single += u64::from(self.cluster.nodes == 1);
            let is_on_all = strike.injection.fault.aims() == [Aim::All.write()];
            tries.on_all += u64::from(is_on_all && self.cluster.nodes > 1);
            covered
                .after
                .extend(causes.last().map(|cause| ((*cause).to_owned(), 1)));
            causes.push(&strike.injection.cause);
            episode.moments.push(strike.cue.moment());
        }
        if let [only] = causes[..] {
            news.causes.insert(only.to_owned(), 1);
        }
        let mut lines = 0;
        for (moment, count) in seen {
            let is_new = self
                .all
                .moments
                .get(&moment)
                .is_none_or(|known| known.seen == 0);
            let cue = Cue::of(&moment).filter(|_| is_new && struck.first() == Some(&true));
            if let Some(cue) = cue.filter(|cue| self.may_strike(cue) && self.queue.len() < QUEUE) {
                lines += usize::from(cue.log.is_some());
                if cue.file.is_some() || lines == 1 {
                    self.queue.push_back((plan.clone(), cue));
                }
            }
            let covered = news.moments.entry(moment).or_default();
            (covered.seen, covered.first) = (count, episode.until);
            // An episode with several causes does not tell which one it was, so it only gives a first guess.
            if is_new || causes.len() == 1 {
                let suspected = causes
                    .iter()
                    .filter(|cause| causes.len() == 1 || **cause != IDLE);
                covered
                    .after
                    .extend(suspected.map(|cause| ((*cause).to_owned(), 1)));
            }
        }
        self.all.merge(&news);
        self.run.merge(&news);
        self.run.episodes.push(episode);
        let rare = self
            .run
            .moments
            .values()
            .filter(|covered| covered.seen > 0 && self.is_rare(covered));
        let (missed, struck) = rare.map(Covered::tries).fold((0, 0), |sum, tries| {
            (sum.0 + tries.not_reached, sum.1 + tries.struck)
        });
        self.excess_misses = missed.saturating_sub(struck);
    }

    fn is_rare(&self, covered: &Covered) -> bool {
        covered.seen <= self.cluster.nodes as u64
    }

    fn may_strike(&self, cue: &Cue) -> bool {
        let (files, logs) = self.cluster.sees;
        (if cue.file.is_some() { files } else { logs })
            && !self.options.avoid.contains(&cue.moment())
    }

    /// Returns a generator for the choices that only read the state.
    fn fork(&mut self) -> Pcg64 {
        Pcg64::seed_from_u64(self.rng.random())
    }

    /// Returns a queued episode with its second strike.
    fn second(&mut self) -> Option<EpisodePlan> {
        if !self.rng.random_bool(SECOND_STRIKE_SHARE) {
            return None;
        }
        let (mut rng, costs) = (self.fork(), Costs::of(&self.all, self.cluster.nodes));
        let queued = self.queue.iter().enumerate();
        let (at, (_, way)) = queued
            .filter_map(|(at, (_, cue))| {
                Some((at, self.cheapest_way(cue, false, &costs, &mut rng)?))
            })
            .min_by(|a, b| a.1.0.total_cmp(&b.1.0))?;
        let way = way.clone();
        let (mut plan, cue) = self.queue.remove(at)?;
        plan.strikes.truncate(1);
        plan.strikes.push(self.strike(cue, &way, false));
        Some(plan)
    }

    /// Returns an episode that strikes at the pair of moment and way that was tried least. With `only`, the moment has that cause.
    /// With `crashes`, the way is a crash, and the moment is not one of a start.
    fn least_tried(&mut self, only: Option<&str>, crashes: bool) -> Option<EpisodePlan> {
        let (mut rng, costs) = (self.fork(), Costs::of(&self.all, self.cluster.nodes));
        let cues = self.all.moments.keys().filter_map(|moment| Cue::of(moment));
        let at_logs = rng.random_bool(AT_LOGS);
        let cues = cues.filter(|cue| self.may_strike(cue) && !(crashes && cue.phase.is_some()));
        let pairs = cues.filter_map(|cue| {
            let (cost, way) = self.cheapest_way(&cue, crashes, &costs, &mut rng)?;
            let (cause, share) = self.likeliest_cause(&cue, &mut rng)?;
            let here = self.run.moments.get(&cue.moment());
            // Other clusters had other sizes, settings and workloads, so their moments may not come here. A trap for one is worth
            // its wait only together with a likely cause that this cluster has not had yet.
            let is_untried = cue.phase.is_none() && !self.run.causes.contains_key(cause);
            let doubt = match here.is_some_and(|here| here.seen > 0) {
                true => 4.0 * (1.0 - share),
                false if is_untried && share >= LIKELY => 8.0 * (1.0 - share),
                false => return None,
            };
            let is_other = cue.log.is_some() != at_logs;
            let pair = (is_other, cost + doubt, cue, way, (cause, share));
            only.is_none_or(|only| only == cause).then_some(pair)
        });
        let (_, _, cue, way, (cause, share)) =
            pairs.min_by(|a, b| a.0.cmp(&b.0).then(a.1.total_cmp(&b.1)))?;
        let (way, cause) = (way.clone(), cause.to_owned());
        let strike = self.strike(cue, &way, share > 0.7 && cause != IDLE);
        let mut opening = self.opening(&cause);
        if let (Some(leader), Opening::Together(injections)) = (&strike.cue.node, &mut opening) {
            // A chore must be done where the trap is.
            for injection in injections
                .iter_mut()
                .filter(|injection| injection.fault.kind() == Kind::Maintenance)
            {
                injection.fault = injection.fault.aimed([leader]);
            }
        }
        Some(EpisodePlan {
            opening,
            strikes: vec![strike],
        })
    }

    /// Returns a cost that a moment has only in this search. Searches that begin at once with the same memory then strike different moments.
    fn bias(&self, cue: &Cue) -> f64 {
        let hash =
            BuildHasherDefault::<DefaultHasher>::default().hash_one((self.seed, cue.moment()));
        BIAS * f64::from(self.options.memory.is_some()) * hash as f64 / u64::MAX as f64
    }

    /// Returns the way to try next at a moment, and its cost. With `crashes`, it is a crash.
    fn cheapest_way(
        &self,
        cue: &Cue,
        crashes: bool,
        costs: &Costs<'_>,
        rng: &mut Pcg64,
    ) -> Option<(f64, &NamedFault)> {
        let covered = self.all.moments.get(&cue.moment())?;
        let doubt = match self.is_rare(covered) {
            true => self.excess_misses as f64,
            false => 0.0,
        };
        let ways = self.ways.iter().filter(|way| !crashes || way.crashes());
        let ways = ways.filter_map(|way| {
            let cost = costs.pair(cue, covered, way)?;
            Some((cost + doubt + self.bias(cue) + rng.random::<f64>(), way))
        });
        ways.min_by(|a, b| a.0.total_cmp(&b.0))
    }

    /// Returns the cause that is most likely to bring a moment about, and the share of its episodes in which it has. Returns
    /// `None` for a moment of a start if nothing restarts a process.
    fn likeliest_cause(&self, cue: &Cue, rng: &mut Pcg64) -> Option<(&str, f64)> {
        let covered = self.all.moments.get(&cue.moment())?;
        let starting = cue.phase == Some(Phase::Starting);
        let faults = self
            .causes
            .iter()
            .filter(|cause| !starting || cause.restarts());
        let mut names: Vec<&str> = faults.map(|cause| cause.name.as_str()).collect();
        names.extend((!starting).then_some(IDLE));
        names.extend(self.cutter().map(|_| LAG).filter(|_| !starting));
        let scored = names.into_iter().map(|name| {
            let times = covered.after.get(name).copied().unwrap_or_default() as f64;
            let share = (times / self.all.causes.get(name).map_or(1.0, |n| *n as f64)).min(1.0);
            // Among equals, take what costs least time.
            let ease = match name {
                IDLE => 2.0,
                LAG => 0.4,
                _ => 1.0,
            };
            (
                (share + 0.01) * ease * rng.random_range(0.7..1.3),
                name,
                share,
            )
        });
        let (_, name, share) = scored.max_by(|a, b| a.0.total_cmp(&b.0))?;
        Some((name, share))
    }

    /// Returns a strike at a moment. `is_prompt` says that the moment comes with its cause, and not with time.
    fn strike(&mut self, mut cue: Cue, way: &NamedFault, is_prompt: bool) -> Strike {
        let seen = self
            .run
            .moments
            .get(&cue.moment())
            .map_or(0, |covered: &Covered| covered.seen);
        let each = (seen as f64 / self.cluster.nodes as f64).max(0.5);
        let usual = each / self.run.episodes.len().max(1) as f64;
        let nth = match usual >= 2.0 && self.rng.random_bool(0.6) {
            true => self.rng.random_range(1..=usual.min(50.0) as u64),
            false => 1,
        };
        cue.nth = (nth > 1).then_some(nth);
        // A lost name matters only if something has been built on it meanwhile.
        let is_alone = way.loses_names() || self.rng.random_bool(ALONE);
        cue.alone = cue.file.is_some() && way.crashes() && is_alone;
        let elapsed = self
            .run
            .episodes
            .last()
            .map_or(Nanos(0), |last| last.until)
            .since(Nanos(0));
        let timeout = match is_prompt {
            true => Duration::from_millis(500),
            false => elapsed
                .mul_f64(2.0 * nth as f64 / each)
                .clamp(Duration::from_secs(1), Duration::from_secs(5)),
        };
        let mut aims = way.fault.aims();
        if aims.is_empty() {
            aims = vec![THERE.to_owned(); 3];
            aims.extend(self.cluster.has_leader.then(|| Aim::Leader.write()));
            aims.extend(vec![Aim::All.write(); if way.crashes() { 2 } else { 0 }]);
        }
        // A crash of all nodes has its turn early.
        self.crashes += u64::from(way.crashes());
        let tries = self.all.moments.get(&cue.moment()).map(Covered::tries);
        let costs = Costs::of(&self.all, self.cluster.nodes);
        let wants_all = match costs.reach(tries.unwrap_or_default()) {
            (on_one, on_all) if on_one != on_all => Some(on_one),
            _ => (self.crashes == 2).then_some(true),
        };
        let is_wanted =
            |aim: &String| wants_all.filter(|_| way.crashes()) == Some(Aim::read(aim) == Aim::All);
        if aims.iter().any(is_wanted) {
            aims.retain(is_wanted);
        }
        let aim = aims.choose(&mut self.rng);
        let aim = aim.map_or(THERE, String::as_str);
        let at = match Aim::read(aim) {
            Aim::One | Aim::Minority => THERE,
            Aim::Leader => {
                // A node that starts, or whose log tells of a change, rarely led when the trap was set.
                cue.node = (cue.file.is_some() && cue.phase.is_none()).then(|| aim.to_owned());
                THERE
            }
            Aim::Nodes(_) if aim != THERE && way.fault.kind() != Kind::Partition => {
                cue.node = Some(aim.to_owned());
                aim
            }
            _ => aim,
        };
        let mut injection = self.injection(way);
        (injection.cause, injection.fault) =
            (way.fault.kind().word().to_owned(), way.fault.aimed([at]));
        // A failed sync gives up its data, which shows only when the cache is gone.
        let forgets = way.is_one_error() && cue.op == Some(FileOp::Sync);
        let crashes = self.ways.iter().filter(|it| forgets && it.crashes());
        let crash = crashes
            .min_by_key(|it| it.fault.kind() != Kind::LoseUnsynced)
            .cloned();
        let then = crash.map(|crash| self.injection(&crash));
        let stalls =
            matches!(&way.fault, FaultSpec::Disk(disk) if disk.how == [crate::Trouble::Stall]);
        let is_work = |it: &&NamedFault| {
            stalls
                && matches!(
                    it.fault.kind(),
                    Kind::Maintenance | Kind::MoveLeader | Kind::Partition
                )
        };
        let works = Vec::from_iter(self.causes.iter().filter(is_work).cloned());
        let works = Vec::from_iter(works.sample(&mut self.rng, MEANWHILE));
        Strike {
            meanwhile: works.into_iter().map(|it| self.injection(it)).collect(),
            then,
            way: way.name.clone(),
            cue,
            injection,
            timeout,
        }
    }

    /// Returns faults that wait for no moment: a cause that has not been watched yet, a power loss of all nodes, or up to
    /// three faults at random.
    fn blind(&mut self) -> Opening {
        let names: Vec<String> = self.causes.iter().map(|cause| cause.name.clone()).collect();
        let all = Aim::All.write();
        let blackout = (self.causes.iter())
            .find(|cause| cause.fault.kind() == Kind::LoseUnsynced && cause.may_crash_all());
        if let Some(cause) = blackout
            .cloned()
            .filter(|_| self.rng.random_bool(BLACKOUTS))
        {
            let fault = cause.fault.aimed([all]);
            return Opening::Together(vec![Injection {
                fault,
                ..self.injection(&cause)
            }]);
        }
        let unwatched: Vec<&String> = names
            .iter()
            .filter(|name| !self.all.causes.contains_key(*name))
            .collect();
        let first = unwatched.choose(&mut self.rng).copied();
        let others = if first.is_some() {
            0
        } else {
            self.rng.random_range(0..3)
        };
        let first = first
            .or(names.choose(&mut self.rng))
            .map_or(IDLE, String::as_str);
        let mut opening = self.opening(first);
        if let Opening::Together(injections) = &mut opening {
            for _ in 0..others {
                let cause = self.causes.choose(&mut self.rng).cloned();
                // A second fault of the same kind would mostly be skipped, to keep a majority.
                let cause = cause.filter(|cause| {
                    injections
                        .iter()
                        .all(|injection| injection.cause != cause.name)
                });
                injections.extend(cause.map(|cause| self.injection(&cause)));
            }
        }
        opening
    }

    /// Returns the fault with which a follower can be cut off while the others go on.
    fn cutter(&self) -> Option<&NamedFault> {
        let of = |kind| self.causes.iter().find(|cause| cause.fault.kind() == kind);
        [Kind::Partition, Kind::Kill]
            .into_iter()
            .find_map(of)
            .filter(|_| self.cluster.nodes >= 3)
    }

    fn opening(&mut self, cause: &str) -> Opening {
        let Some(cutter) = self.cutter().filter(|_| cause == LAG).cloned() else {
            let named = self
                .causes
                .iter()
                .find(|named| named.name == cause)
                .cloned();
            return Opening::Together(named.iter().map(|named| self.injection(named)).collect());
        };
        let lasting = Duration::from_millis(self.rng.random_range(4000..8000));
        let cut = Injection {
            lasting,
            ..self.injection(&cutter)
        };
        let chores = self
            .causes
            .iter()
            .filter(|named| named.fault.kind() == Kind::Maintenance);
        let chores: Vec<NamedFault> = chores.cloned().collect();
        // A chore may bring a snapshot about, but it may also remove what the follower would have tripped over.
        let count = self.rng.random_range(0..=2);
        let some: Vec<&NamedFault> = chores.sample(&mut self.rng, count).collect();
        Opening::Lag(
            Box::new(cut),
            *BEHIND.choose(&mut self.rng).expect("there are distances"),
            some.into_iter()
                .map(|chore| self.injection(chore))
                .collect(),
        )
    }

    fn injection(&mut self, named: &NamedFault) -> Injection {
        let (min, max) = (
            named.lasting.min.as_millis() as u64,
            named.lasting.max.as_millis() as u64,
        );
        Injection {
            cause: named.name.clone(),
            fault: named.fault.clone(),
            seed: self.rng.random(),
            lasting: Duration::from_millis(self.rng.random_range(min..=max)),
        }
    }
}
