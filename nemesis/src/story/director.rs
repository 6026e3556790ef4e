//! Carries out the steps of a story in episodes. Unlike the [`Teller`](super::Teller), it lets nothing settle between them. Calls are the
//! work of its caller.

use std::{
    collections::{BTreeMap, VecDeque},
    sync::Arc,
    thread::JoinHandle,
    time::{Duration, Instant},
};

use history::{
    Outcome,
    fault::{FaultEvent, FaultId},
};
use rand::{RngExt as _, SeedableRng as _};
use rand_pcg::Pcg64;

use super::{
    Role, Step, Story, Told, Verb,
    groups::Groups,
    network::{Network, between, heal},
    tactics::{Means, Tactic, Tactician},
};
use crate::{
    Faults, Injector, Order, Progress, Switch,
    inject::at_once,
    scope::ALL,
    switch::{Link, Rule},
};

/// The time between two looks at something that is awaited.
pub(super) const BEAT: Duration = Duration::from_micros(500);

/// The failover time until one is measured, and the shortest that is believed.
pub(super) const FAILOVER: (Duration, Duration) =
    (Duration::from_secs(1), Duration::from_millis(100));

/// The number of failover times for which progress is awaited that nobody has promised, and the least time until one is measured.
const HOPE: u32 = 6;
const FIRST_HOPE: Duration = Duration::from_secs(12);

/// The largest number of pieces that `drip` lets pass on a link.
const DRIPS: u32 = 10;

/// The time for which a server that was started may not yet take part in an election.
const STARTING: Duration = Duration::from_secs(3);

/// Why a step for connections has done nothing.
const UNUSED: &str = "no connection has used these links";

/// A story in episodes that is in progress.
pub struct Director<'a> {
    pub(super) injector: &'a Arc<Injector>,
    faults: &'a Faults,
    is_over: &'a (dyn Fn() -> bool + Sync),
    /// Returns the number of writes that have succeeded.
    written: &'a dyn Fn() -> u64,
    pub(super) network: Network<'a>,
    pub(super) groups: Groups,
    /// The nodes among which a leader is looked for: the group of the present episode.
    pub(super) focus: Vec<usize>,
    tactician: Option<Tactician>,
    due: VecDeque<Step>,
    /// The name under which the steps mean each node.
    parts: Vec<String>,
    pub(super) leader: Option<usize>,
    /// The leader, if the system itself has named it during this step, and not merely as one of several who led before.
    pub(super) reported: Option<usize>,
    /// All nodes that claimed to lead when the leader was last looked for.
    pub(super) claims: Vec<usize>,
    /// The nodes that the system named when it last named any.
    pub(super) known: Vec<usize>,
    /// The faults on nodes, by the word of the verb that ends each, and its node.
    lasting: BTreeMap<(&'static str, usize), FaultId>,
    /// The nodes whose clients are delayed, each with the record of that fault.
    pub(super) detained: BTreeMap<usize, FaultEvent>,
    /// The work of operators, which goes on beside the next steps.
    works: Vec<JoinHandle<Result<(), String>>>,
    started: Option<Instant>,
    failovers: Vec<Duration>,
    rng: Pcg64,
}

impl<'a> Director<'a> {
    /// Begins a story. Fails with a message for the user if it cannot be told on these nodes.
    pub fn new(
        (injector, switch): (&'a Arc<Injector>, Option<Switch>),
        (story, faults, seed): (&Story, &'a Faults, u64),
        is_over: &'a (dyn Fn() -> bool + Sync),
        written: &'a dyn Fn() -> u64,
    ) -> Result<Self, String> {
        let (network, groups) = (
            Network::new(injector, switch),
            Groups::new(injector, story)?,
        );
        let (tactician, due) = match story {
            Story::Written(steps) => (None, steps.clone().into()),
            Story::Drawn(walk) => {
                let has_switch = network.switch.is_some();
                let means = Means {
                    kinds: faults.kinds(),
                    chores: super::chores(injector, faults),
                    has_switch,
                    can_detain: has_switch
                        && walk
                            .tactics
                            .iter()
                            .any(|it| matches!(it, Tactic::All | Tactic::Retry))
                        && super::detention::can_detain(injector.subject().0),
                };
                (
                    Some(
                        Tactician::new(walk, network.names.clone(), means, seed)?
                            .among(groups.arenas()),
                    ),
                    VecDeque::new(),
                )
            }
        };
        // An election shows only against the leader before it.
        let mut looks = due.iter().map(|it| &it.verb);
        let first = looks.find(|it| matches!(it, Verb::Episode(_) | Verb::Elect));
        let leading =
            Vec::from_iter((first == Some(&Verb::Elect)).then(|| injector.leading())).concat();
        let known = (0..network.names.len()).filter(|at| leading.contains(&network.names[*at]));
        let known = known.collect();
        let (leader, reported, lasting, works, started, failovers) = Default::default();
        let (parts, rng) = (network.names.clone(), Pcg64::seed_from_u64(seed));
        Ok(Self {
            injector,
            faults,
            is_over,
            written,
            focus: (0..parts.len()).collect(),
            groups,
            network,
            tactician,
            due,
            parts,
            leader,
            reported,
            claims: Vec::new(),
            known,
            lasting,
            detained: BTreeMap::new(),
            works,
            started,
            failovers,
            rng,
        })
    }

    /// Returns the next step. A further episode is drawn only if there is `time` for it.
    pub fn step(&mut self, time: bool) -> Option<Step> {
        if let Some(tactician) = self
            .tactician
            .as_mut()
            .filter(|_| time && self.due.is_empty())
        {
            self.due = tactician.episode().into();
        }
        if self.tactician.is_none() && !self.due.is_empty() {
            self.progress().begin();
        }
        self.due.pop_front()
    }

    /// Returns what becomes of the written steps.
    #[doc(hidden)]
    pub fn progress(&self) -> &Progress {
        &self.network.progress
    }

    /// Returns a last step of a drawn story if its last episode has changed the leader, which no next episode will notice.
    #[doc(hidden)]
    pub fn last_change(&mut self) -> Option<Told> {
        self.tactician.as_ref()?;
        self.injector.subject().1.primaries()?;
        let (before, at) = (self.leader, self.injector.now());
        self.find_leader(&self.running());
        let leader = self.reported.take().filter(|it| Some(*it) != before)?;
        Some(Told {
            at,
            step: Step::of(Verb::Settle),
            fault: None,
            calls: Vec::new(),
            leader: Some(self.network.names[leader].clone()),
            group: self.groups.name(leader),
        })
    }

    /// Returns the usual time of a failover, which steps call `T`. A third were quicker; the slow ones took several rounds.
    pub fn failover(&self) -> Duration {
        let middle = self.failovers.get(self.failovers.len() / 3);
        middle.map_or(FAILOVER.0, |time| FAILOVER.1.max(*time))
    }

    /// Returns the time after which a failover is no longer awaited, in a system that may take `recovery` to recover.
    pub fn hope(&self, recovery: Duration) -> Duration {
        // A leader with a lease is replaced only when that has run out.
        let first = FIRST_HOPE.max(recovery * 2 / 3);
        (self.failover() * HOPE + self.restart_time())
            .max(first * u32::from(self.failovers.is_empty()))
            .min(recovery)
    }

    /// Takes note of the time of a failover, or that there was none.
    pub fn measured(&mut self, time: Option<Duration>) {
        if let (None, [], Some(tactician)) = (time, &self.failovers[..], &mut self.tactician) {
            tactician.must_crash = true;
            self.failovers.push(FAILOVER.0);
        }
        // A packet filter returns long after its cut, so the time is too short.
        let least = FAILOVER.0 * u32::from(self.network.switch.is_none());
        self.failovers.extend(time.map(|it| it.max(least)));
        self.failovers.sort();
    }

    /// Returns how much longer servers that were just started may need.
    pub(super) fn restart_time(&self) -> Duration {
        self.started
            .map_or(Duration::ZERO, |it| STARTING.saturating_sub(it.elapsed()))
    }

    /// Returns whether a server was started during this episode.
    pub fn has_restarted(&self) -> bool {
        self.started.is_some()
    }

    /// Returns the positions of the nodes whose servers were neither ended, paused nor removed.
    pub fn running(&self) -> Vec<usize> {
        let runs = |at: &usize| {
            [Verb::Start, Verb::Resume, Verb::Grow]
                .iter()
                .all(|it| !self.lasting.contains_key(&(it.word(), *at)))
        };
        (0..self.parts.len()).filter(runs).collect()
    }

    /// Returns the positions of the nodes that have left their group.
    #[doc(hidden)]
    pub fn removed(&self) -> Vec<usize> {
        self.lasting
            .keys()
            .filter(|it| it.0 == Verb::Grow.word())
            .map(|it| it.1)
            .collect()
    }

    /// Returns the most nodes that run and hear each other, of these and of the other groups.
    pub fn connected(&self, nodes: &[usize]) -> Vec<usize> {
        let nodes = self.groups.with_outsiders(nodes);
        let (mut groups, running) = (self.network.groups(), self.running());
        groups
            .iter_mut()
            .for_each(|it| it.retain(|at| nodes.contains(at) && running.contains(at)));
        groups.into_iter().max_by_key(Vec::len).unwrap_or_default()
    }

    /// Returns the state of the links in words, unless all work.
    pub fn links(&self) -> Option<String> {
        self.network.words()
    }

    pub(super) fn goes_on(&self, until: Instant) -> bool {
        Instant::now() < until && !(self.is_over)()
    }

    pub(super) fn sleep(&self, time: Duration) {
        let until = Instant::now() + time;
        while self.goes_on(until) {
            std::thread::sleep(
                until
                    .saturating_duration_since(Instant::now())
                    .min(BEAT * 20),
            );
        }
    }

    pub(super) fn draw(&mut self) -> u64 {
        self.rng.random()
    }

    /// Returns the positions of the nodes that play these parts. Without names, they are all.
    fn playing(&self, names: Option<&str>) -> Vec<usize> {
        let is_meant = |at: &usize| {
            names.is_none_or(|it| it.split('+').any(|it| it == ALL || it == self.parts[*at]))
        };
        (0..self.parts.len()).filter(is_meant).collect()
    }

    /// Returns the positions of the nodes that a step means by these names, which may be those of roles and groups.
    fn meant(&mut self, verb: &Verb, names: Option<&str>) -> Result<Vec<usize>, String> {
        let mut nodes = self.playing(names);
        for name in names.iter().flat_map(|it| it.split('+')) {
            if name != ALL && !self.groups.scopes.is_plain(name) {
                nodes.extend(
                    self.groups
                        .resolve(self.injector, verb, name, &mut self.rng)?,
                );
            }
        }
        nodes.sort_unstable();
        nodes.dedup();
        Ok(nodes)
    }

    /// Lets a node play the part with this name from now on.
    fn cast(&mut self, at: usize, name: Option<&str>) -> Vec<usize> {
        if let Some(other) = self.parts.iter().position(|it| Some(it.as_str()) == name) {
            self.parts.swap(at, other);
        }
        vec![at]
    }

    /// Returns the nodes of a step, which may first have to be found.
    fn nodes(
        &mut self,
        step: &Step,
        mut named: Vec<usize>,
        others: &[usize],
    ) -> Result<Vec<usize>, String> {
        let (name, role) = (step.node.as_deref(), step.role);
        if step.verb == Verb::Elect {
            let leader = self.elect(others)?;
            return Ok(self.cast(leader, name));
        }
        let begins = matches!(step.verb, Verb::Episode(_));
        if !begins && role.is_none() {
            return Ok(named);
        }
        if begins {
            self.parts.clone_from(&self.network.names);
            self.started = None;
        }
        if begins || name.is_some() {
            self.focus = Some(self.groups.around(&named))
                .filter(|it| it.len() > 1)
                .unwrap_or(self.playing(None));
        }
        let among = Vec::from_iter(
            self.running()
                .into_iter()
                .filter(|at| self.focus.contains(at)),
        );
        self.network.filter()?;
        let leader = self.find_leader(&among).unwrap_or_else(|| {
            let why = "the system named no leader, so one was guessed from the traffic";
            match begins {
                true => self.progress().spare(why),
                false => self.progress().miss(why),
            }
            self.infer(&among, self.failover() / 2)
        });
        named.extend(among);
        named.retain(|at| self.groups.name(*at) == self.groups.name(leader));
        let follower = named
            .into_iter()
            .find(|at| *at != leader && role == Some(Role::Follower));
        if role == Some(Role::Follower) && follower.is_none() {
            self.progress().miss("no follower was running");
        }
        Ok(self.cast(follower.unwrap_or(leader), name))
    }

    /// Carries out a step, except for its calls. Returns it with the positions of its nodes, or an error if the state of a node is in doubt.
    pub fn act(&mut self, mut step: Step) -> Result<(Told, Vec<usize>), String> {
        let at = self.injector.now();
        let ends = [&step.node, &step.others].map(|it| self.meant(&step.verb, it.as_deref()));
        let (named, mut others) = match ends {
            [Ok(named), Ok(others)] => (named, others),
            [Err(why), _] | [_, Err(why)] => {
                self.progress().miss(why);
                return Ok((
                    Told {
                        at,
                        step,
                        fault: None,
                        calls: Vec::new(),
                        leader: None,
                        group: None,
                    },
                    Vec::new(),
                ));
            }
        };
        let nodes = self.nodes(&step, named, &others)?;
        let written = self.groups.is_fleeting(&step).then(|| step.clone());
        let spell = |nodes: &[usize]| match nodes.len() == self.parts.len() && nodes.len() > 1 {
            true => ALL.to_owned(),
            false => self.network.named(nodes).join("+"),
        };
        let is_named = step.node.is_some()
            || step.role.is_some()
            || matches!(step.verb, Verb::Episode(_) | Verb::Elect);
        (step.node, step.others) = (
            is_named.then(|| spell(&nodes)),
            step.others.map(|_| spell(&others)),
        );
        if step.others.is_none() && nodes.len() < self.parts.len() {
            others.retain(|at| !nodes.contains(at));
        }
        let mut links = between(&nodes, &others);
        if !step.is_one_way {
            links.extend(between(&others, &nodes));
            links.sort_unstable();
            links.dedup();
        }
        let fault = self
            .carry_out(&step, &nodes, &links)
            .map_err(|why| format!("`{step}` failed: {why}"))?;
        let (step, group) = (
            written.unwrap_or(step),
            self.reported.and_then(|at| self.groups.name(at)),
        );
        let leader = self
            .reported
            .take()
            .map(|at| self.network.names[at].clone());
        Ok((
            Told {
                at,
                step,
                fault,
                calls: Vec::new(),
                leader,
                group,
            },
            nodes,
        ))
    }

    fn carry_out(
        &mut self,
        step: &Step,
        nodes: &[usize],
        links: &[Link],
    ) -> Result<Option<FaultId>, String> {
        // Only the first cut tells how long a failover takes.
        let leader = self.leader.filter(|_| self.links().is_none());
        if !matches!(step.verb, Verb::Hold | Verb::Cut | Verb::Heal) && !step.needs_switch() {
            self.network.filter()?;
        }
        match &step.verb {
            Verb::Hold | Verb::Cut if links.is_empty() => self.progress().miss("it names no link"),
            Verb::Detain => nodes.iter().try_for_each(|at| self.detain(*at))?,
            _ if step.needs_switch() => self.switch(step, nodes, links),
            Verb::Hold => self.network.set(links, Rule::Hold, leader),
            Verb::Cut => self.network.set(links, Rule::Cut, leader),
            Verb::Heal if step.node.is_none() => self.network.heal(),
            Verb::Heal => self.network.set(links, Rule::Open, None),
            Verb::Wait(time) => self.sleep(time.of(self.failover())),
            Verb::Settle => self.settle()?,
            Verb::Shrink => {
                return nodes
                    .iter()
                    .try_fold(None, |_, at| self.begin(step, &[*at], &Verb::Grow));
            }
            Verb::Grow if self.removed().iter().all(|at| !nodes.contains(at)) => {
                self.progress().miss("no such node had been removed")
            }
            Verb::Grow => self.grow(nodes)?,
            Verb::Start | Verb::Resume | Verb::Restore => self.end(&step.verb, nodes)?,
            Verb::Stop | Verb::Kill | Verb::Power => return self.begin(step, nodes, &Verb::Start),
            Verb::Pause => return self.begin(step, nodes, &Verb::Resume),
            Verb::Clock(_) | Verb::Stall => return self.begin(step, nodes, &Verb::Restore),
            Verb::Chore(_) | Verb::Replace | Verb::Lead => return Ok(self.work(step)),
            _ => {}
        }
        Ok(None)
    }

    /// Carries out a step that only a switch can do.
    fn switch(&mut self, step: &Step, nodes: &[usize], links: &[Link]) {
        let (Some(switch), time) = (self.network.switch.clone(), self.failover()) else {
            return;
        };
        let ends = Vec::from_iter(
            (0..self.parts.len()).filter(|at| links.iter().any(|it| it.0 == *at || it.1 == *at)),
        );
        if matches!(step.verb, Verb::Release(_) | Verb::Drip) && !self.network.holds_any(links) {
            self.progress().miss("none of these links was held");
        }
        match step.verb {
            Verb::Release(pieces) => switch.lock().set(links, None, pieces),
            Verb::Drip => {
                let before = (self.written)();
                for _ in (0..DRIPS).take_while(|_| (self.written)() == before) {
                    switch.lock().set(links, None, 1);
                    self.sleep(time / 8);
                }
                switch.lock().set(links, None, 0);
            }
            Verb::Sent(mut left) => {
                let (links, until) = (between(nodes, &self.playing(None)), Instant::now() + time);
                self.network.set(&links, Rule::Hold, None);
                while left > 0 && self.goes_on(until) {
                    let oldest = switch.lock().oldest(&links);
                    oldest.map_or_else(
                        || std::thread::sleep(BEAT),
                        |(number, link)| switch.lock().drain(link, number),
                    );
                    left -= u32::from(oldest.is_some());
                }
                if left > 0 {
                    self.progress()
                        .miss(format!("{left} of the pieces were never sent"));
                }
            }
            Verb::Trickle(lasting) => {
                let (until, gap) = (
                    Instant::now() + lasting.of(time),
                    time / self.rng.random_range(5..20),
                );
                self.network.set(&between(nodes, nodes), Rule::Hold, None);
                while self.goes_on(until) {
                    let awake = Vec::from_iter(nodes.iter().copied().filter(|_| self.rng.random()));
                    between(nodes, &awake)
                        .into_iter()
                        .for_each(|link| switch.lock().drain(link, u64::MAX));
                    self.sleep(gap);
                }
            }
            Verb::Reset => {
                let told = switch.lock().reset(links, step.is_busiest);
                match told {
                    0 => self.progress().miss(UNUSED),
                    _ => self.network.note_reset(step.to_string(), &ends, told),
                }
            }
            Verb::Strand if switch.lock().strand(links, step.is_busiest) > 0 => {
                self.network.note_single(step.to_string(), ends)
            }
            Verb::Hold if switch.lock().hold_busiest(links) > 0 => {
                self.network.note_single(step.to_string(), ends)
            }
            _ => self.progress().miss(UNUSED),
        }
    }

    /// Injects the fault of a step on each of these nodes. It lasts until the verb `end`.
    fn begin(
        &mut self,
        step: &Step,
        nodes: &[usize],
        end: &Verb,
    ) -> Result<Option<FaultId>, String> {
        let (injector, seed, running) = (self.injector, self.draw(), self.running());
        let free = nodes.iter().filter(|at| {
            !self.lasting.contains_key(&(end.word(), **at))
                && (*end == Verb::Restore || running.contains(at))
        });
        let each = Vec::from_iter(free.filter_map(|at| {
            let alone = Step {
                node: Some(self.network.names[*at].clone()),
                ..step.clone()
            };
            Some((*at, self.network.number(), alone.fault(self.faults)?))
        }));
        let progress = self.progress();
        each.iter()
            .for_each(|it| progress.order(progress.current(), it.1));
        // A paused server that is passed over outlives its kill.
        let is_passed_over = |at: &usize| {
            each.iter().all(|it| it.0 != *at) && !self.lasting.contains_key(&(end.word(), *at))
        };
        if each.is_empty() || *end == Verb::Start && nodes.iter().any(is_passed_over) {
            progress.miss("a node was still under an earlier fault");
        }
        let outcomes = at_once(&each, |(_, fault, spec)| {
            injector.carry_out(&Order::Inject {
                fault: *fault,
                spec: spec.clone(),
                seed,
            })
        });
        for ((at, fault, _), outcome) in each.iter().zip(outcomes) {
            match outcome {
                Outcome::Ok(_) => _ = self.lasting.insert((end.word(), *at), *fault),
                Outcome::Fail(_) | Outcome::Info(_) => heal(injector, *fault)?,
            }
        }
        Ok(each.first().map(|it| it.1))
    }

    fn end(&mut self, verb: &Verb, nodes: &[usize]) -> Result<(), String> {
        let faults = Vec::from_iter(
            nodes
                .iter()
                .filter_map(|at| self.lasting.remove(&(verb.word(), *at))),
        );
        if *verb == Verb::Start && !faults.is_empty() {
            self.started = Some(Instant::now());
        }
        let injector = self.injector;
        let mut results = at_once(&faults, |fault| heal(injector, *fault));
        if *verb == Verb::Restore {
            results.extend(nodes.iter().map(|at| self.admit(*at)));
        }
        results.into_iter().collect()
    }

    /// Begins the work of an operator.
    fn work(&mut self, step: &Step) -> Option<FaultId> {
        let (spec, injector) = (step.fault(self.faults)?, Arc::clone(self.injector));
        let (fault, seed) = (self.network.number(), self.draw());
        self.progress().order(self.progress().current(), fault);
        self.works.push(std::thread::spawn(move || {
            injector.carry_out(&Order::Inject { fault, spec, seed });
            heal(&injector, fault)
        }));
        Some(fault)
    }

    /// Adds those of the nodes that were removed, one after the other.
    fn grow(&mut self, nodes: &[usize]) -> Result<(), String> {
        nodes
            .iter()
            .try_for_each(|at| self.end(&Verb::Grow, &[*at]))
    }

    /// Ends all faults, waits for the operators, and adds the nodes that were removed.
    pub fn heal_all(&mut self) -> Result<(), String> {
        self.settle().and(self.grow(&self.removed()))
    }

    fn settle(&mut self) -> Result<(), String> {
        self.network.heal();
        let mut results = vec![self.network.filter()];
        results.extend(
            [Verb::Resume, Verb::Restore, Verb::Start]
                .map(|verb| self.end(&verb, &self.playing(None))),
        );
        let works = self.works.drain(..).map(JoinHandle::join);
        results.extend(works.map(|it| it.unwrap_or_else(|panic| std::panic::resume_unwind(panic))));
        results.into_iter().collect()
    }
}
