//! Carries out the steps of a story, and keeps track of the nodes. Calls are the work of its caller.

use std::{
    collections::{BTreeMap, VecDeque},
    sync::{Arc, atomic::AtomicBool},
    thread::JoinHandle,
    time::{Duration, Instant},
};

use history::fault::{FaultEvent, FaultId};
use rand::{RngExt as _, SeedableRng as _};
use rand_pcg::Pcg64;

use super::{
    Role, Step, StepRecord, Story, Verb,
    drawn::DrawnEpisodes,
    groups::Groups,
    network::{Network, between},
    node_states::NodeStates,
    quiet::Quiet,
    strikes::ActiveFault,
    trigger::PendingStep,
};
use crate::{
    Faults, Injector, Kind, Progress, Switch,
    scope::ALL,
    switch::{Effect, Link, Rule},
};

/// The time between two looks at something that is awaited.
pub(super) const POLL_INTERVAL: Duration = Duration::from_micros(500);

/// The failover time until one is measured, and the shortest that is believed.
pub(super) const FAILOVER: (Duration, Duration) =
    (Duration::from_secs(1), Duration::from_millis(100));

/// The number of failover times for which progress is awaited that nobody has promised, and the least time until one is measured.
const FAILOVER_FACTOR: u32 = 6;
const FIRST_FAILOVER_TIMEOUT: Duration = Duration::from_secs(12);

/// The largest number of pieces that `drip` lets pass on a link.
const DRIPS: u32 = 10;

/// The time for which a server that was started may not yet take part in an election.
const STARTING: Duration = Duration::from_secs(3);

/// Why a step for connections has done nothing.
const UNUSED: &str = "no connection has used these links";

/// What has become of a step.
pub struct StepOutcome {
    /// The step, as it was taken.
    pub record: StepRecord,
    /// The positions of its nodes. There are none if it was not taken.
    pub nodes: Vec<usize>,
    /// Whether it belongs in the record. It does not if it follows by itself, or if it has changed nothing.
    pub is_recorded: bool,
}

/// A step whose nodes are known.
pub(super) struct ResolvedStep {
    /// The step, with their real names.
    pub(super) step: Step,
    /// The step as it was written, if its nodes would be others in another run.
    written: Option<Step>,
    pub(super) nodes: Vec<usize>,
    others: Vec<usize>,
}

/// What a story needs from its run.
#[derive(Clone, Copy)]
pub struct StorySetup<'a, 's> {
    /// The story.
    pub story: &'s Story,
    /// The faults that its steps may use, with their options.
    pub faults: &'a Faults,
    /// The seed of its choices.
    pub seed: u64,
    /// The time that the system may take to recover.
    pub settle: Duration,
    /// Tells when the run ends.
    pub is_over: &'a (dyn Fn() -> bool + Sync),
    /// Returns the number of writes that have succeeded.
    pub written: &'a dyn Fn() -> u64,
}

/// A story in progress.
pub struct StoryInterpreter<'a> {
    pub(super) injector: &'a Arc<Injector>,
    pub(super) faults: &'a Faults,
    pub(super) is_over: &'a (dyn Fn() -> bool + Sync),
    /// Returns the number of writes that have succeeded.
    written: &'a dyn Fn() -> u64,
    pub(super) network: Network<'a>,
    pub(super) groups: Groups,
    /// The nodes among which a leader is looked for: the group of the present episode.
    pub(super) focus: Vec<usize>,
    pub(super) drawn: Option<DrawnEpisodes>,
    pub(super) quiet: Option<Quiet>,
    pub(super) due: VecDeque<Step>,
    pub(super) node_states: NodeStates,
    /// The next written step, if it already waits for its moment.
    pub(super) waiting: Option<PendingStep>,
    /// The node on which the last moment has come.
    pub(super) there: Option<usize>,
    pub(super) leader: Option<usize>,
    /// The leader, if the system itself has named it during this step, and not merely as one of several who led before.
    pub(super) reported: Option<usize>,
    /// All nodes that claimed to lead when the leader was last looked for.
    pub(super) claims: Vec<usize>,
    /// The nodes that the system named when it last named any.
    pub(super) known: Vec<usize>,
    pub(super) lasting: Vec<ActiveFault>,
    /// The nodes whose clients are delayed, each with the record of that fault.
    pub(super) detained: BTreeMap<usize, FaultEvent>,
    /// The work of operators, which goes on beside the next steps.
    pub(super) works: Vec<(Kind, JoinHandle<Result<(), String>>)>,
    /// Whether the story is ending, so that no fault waits for its own end.
    pub(super) is_closed: Arc<AtomicBool>,
    /// The work of a quiet story that still lacks its last part.
    pub(super) unfinished: Option<(Step, FaultId)>,
    pub(super) started: Option<Instant>,
    failovers: Vec<Duration>,
    pub(super) seed: u64,
    pub(super) settle: Duration,
    rng: Pcg64,
}

impl<'a> StoryInterpreter<'a> {
    /// Begins a story, quiet or in episodes. Fails with a message for the user if it cannot be told on these nodes.
    pub fn new(
        injector: &'a Arc<Injector>,
        switch: Option<Switch>,
        setup: StorySetup<'a, '_>,
    ) -> Result<Self, String> {
        let StorySetup {
            story,
            faults,
            seed,
            ..
        } = setup;
        let is_quiet = !story.has_episodes();
        let (network, groups) = (
            Network::new(injector, switch),
            Groups::new(injector, story)?,
        );
        let quiet = is_quiet.then(|| Quiet::new(injector, story, faults, seed));
        let due = VecDeque::from(story.steps().unwrap_or_default().to_vec());
        let drawn = match story {
            Story::Drawn(walk) if !is_quiet => {
                let has_switch = network.switch.is_some();
                Some(DrawnEpisodes::new(
                    injector, walk, &setup, &groups, has_switch,
                )?)
            }
            _ => None,
        };
        // An election shows only against the leader before it.
        let mut looks = due.iter().map(|it| &it.verb);
        let first = looks.find(|it| matches!(it, Verb::Episode(_) | Verb::Elect));
        let leading =
            Vec::from_iter((first == Some(&Verb::Elect)).then(|| injector.leading())).concat();
        let known = (0..network.names.len()).filter(|at| leading.contains(&network.names[*at]));
        let known = known.collect();
        let (leader, reported, lasting, works, started, failovers) = Default::default();
        let (mut node_states, rng) = (
            NodeStates::new(network.names.clone()),
            Pcg64::seed_from_u64(seed),
        );
        node_states.layout = groups.scopes.layout.quorums();
        Ok(Self {
            injector,
            faults,
            is_over: setup.is_over,
            written: setup.written,
            settle: setup.settle,
            focus: (0..network.names.len()).collect(),
            groups,
            network,
            drawn,
            quiet: quiet.transpose()?,
            due,
            node_states,
            waiting: None,
            there: None,
            leader,
            reported,
            claims: Vec::new(),
            known,
            lasting,
            detained: BTreeMap::new(),
            works,
            is_closed: Arc::default(),
            unfinished: None,
            started,
            failovers,
            seed,
            rng,
        })
    }

    /// Returns the next step. A further episode is drawn only if there is `time` for it. `skipped` gets the written steps of a quiet
    /// story that make no sense at their place.
    pub fn next_step(&mut self, time: bool, skipped: &dyn Fn(&Step)) -> Option<Step> {
        if let Some(mut quiet) = self.quiet.take() {
            let step = self.expand(&mut quiet, time, skipped);
            self.quiet = Some(quiet);
            return step;
        }
        if self.due.is_empty() {
            self.next_episode(time);
        }
        if self.drawn.is_none() && !self.due.is_empty() {
            self.progress().begin();
        }
        loop {
            let step = self.due.pop_front()?;
            if !self.is_surplus(&step) {
                return Some(step);
            }
        }
    }

    /// Returns what becomes of the written steps.
    pub fn progress(&self) -> &Progress {
        &self.network.progress
    }

    /// Returns a last step of a story in episodes if its last episode has changed the leader, which no next episode will notice.
    pub fn last_change(&mut self) -> Option<StepRecord> {
        self.leader.filter(|_| !self.is_quiet())?;
        self.injector.cluster_and_system().1.primaries()?;
        let (before, at) = (self.leader, self.injector.now());
        self.find_leader(&self.running());
        let leader = self.reported.take().filter(|it| Some(*it) != before)?;
        Some(StepRecord {
            leader: Some(self.network.names[leader].clone()),
            group: self.groups.name(leader),
            ..StepRecord::of(at, Step::of(Verb::Settle))
        })
    }

    /// Returns the usual time of a failover, which steps call `T`. A third were quicker; the slow ones took several rounds.
    pub fn failover(&self) -> Duration {
        let middle = self.failovers.get(self.failovers.len() / 3);
        middle.map_or(FAILOVER.0, |time| FAILOVER.1.max(*time))
    }

    /// Returns the time after which a failover is no longer awaited, in a system that may take `recovery` to recover.
    pub fn failover_timeout(&self, recovery: Duration) -> Duration {
        // A leader with a lease is replaced only when that has run out.
        let first = FIRST_FAILOVER_TIMEOUT.max(recovery * 2 / 3);
        (self.failover() * FAILOVER_FACTOR + self.restart_time())
            .max(first * u32::from(self.failovers.is_empty()))
            .min(recovery)
    }

    /// Takes note of the time of a failover, or that there was none.
    pub fn measured(&mut self, time: Option<Duration>) {
        if let (None, [], Some(drawn)) = (time, &self.failovers[..], &mut self.drawn) {
            drawn.episode_generator.must_crash = true;
            self.failovers.push(FAILOVER.0);
        }
        // A packet filter returns long after its cut, so the time is too short.
        let least = FAILOVER.0 * u32::from(self.network.switch.is_none());
        self.failovers.extend(time.map(|it| it.max(least)));
        self.failovers.sort();
    }

    /// Takes note that no node leads, and for how long the calls of a node hang when it is cut off. That time stands for `T`.
    pub fn measured_without_leader(&mut self, hang: Duration) {
        (self.drawn.iter_mut()).for_each(|it| it.episode_generator.is_leaderless = true);
        self.measured(Some(hang));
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
                .all(|it| !self.is_under(it, *at))
        };
        (0..self.size()).filter(runs).collect()
    }

    /// Returns the positions of the nodes that have left their group.
    pub fn removed(&self) -> Vec<usize> {
        (0..self.size())
            .filter(|at| self.is_under(&Verb::Grow, *at))
            .collect()
    }

    pub(super) fn size(&self) -> usize {
        self.network.names.len()
    }

    pub(super) fn name(&self, at: usize) -> String {
        self.network.names[at].clone()
    }

    /// Returns the most nodes that run and hear each other, of these and of the other groups.
    pub fn connected(&self, nodes: &[usize]) -> Vec<usize> {
        let nodes = self.groups.with_outsiders(nodes);
        let (mut groups, mut running) = (self.network.groups(), self.running());
        running.retain(|at| !self.lasting.iter().any(|it| it.node == *at && it.is_away));
        groups
            .iter_mut()
            .for_each(|it| it.retain(|at| nodes.contains(at) && running.contains(at)));
        groups.into_iter().max_by_key(Vec::len).unwrap_or_default()
    }

    /// Returns the state of the links in words, unless all work.
    pub fn links(&self) -> Option<String> {
        self.network.words()
    }

    /// Returns whether the links lead through a switch.
    pub fn has_switch(&self) -> bool {
        self.network.switch.is_some()
    }

    /// Returns whether the run has ended.
    pub fn is_over(&self) -> bool {
        (self.is_over)()
    }

    pub(super) fn goes_on(&self, until: Instant) -> bool {
        Instant::now() < until && !(self.is_over)()
    }

    /// Lets time pass, unless the run ends.
    pub fn sleep(&self, time: Duration) {
        let until = Instant::now() + time;
        while self.goes_on(until) {
            std::thread::sleep(
                until
                    .saturating_duration_since(Instant::now())
                    .min(POLL_INTERVAL * 20),
            );
        }
    }

    pub(super) fn draw(&mut self) -> u64 {
        self.rng.random()
    }

    /// Returns the positions of the nodes that play these parts. Without names, they are all.
    pub(super) fn playing(&self, names: Option<&str>) -> Vec<usize> {
        let is_meant = |at: &usize| {
            names.is_none_or(|it| {
                it.split('+')
                    .any(|it| it == ALL || it == self.node_states.members[*at].part)
            })
        };
        (0..self.size()).filter(is_meant).collect()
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
    fn node_states(&mut self, at: usize, name: Option<&str>) -> Vec<usize> {
        let members = &mut self.node_states.members;
        if let Some(other) = members.iter().position(|it| Some(it.part.as_str()) == name) {
            let part = members[other].part.clone();
            members[other].part = std::mem::replace(&mut members[at].part, part);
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
            return Ok(self.node_states(leader, name));
        }
        if let Some(there) = self.there.filter(|_| role == Some(Role::There)) {
            return Ok(self.node_states(there, name));
        }
        let begins = matches!(step.verb, Verb::Episode(_));
        if !begins && role.is_none() {
            return Ok(named);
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
            let has_no_effect = among.len() < 2
                || self
                    .drawn
                    .iter()
                    .any(|it| it.episode_generator.is_leaderless);
            self.infer(&among, self.failover() / 2 * u32::from(!has_no_effect))
        });
        named.extend(among);
        named.retain(|at| self.groups.name(*at) == self.groups.name(leader));
        let follower = named
            .into_iter()
            .find(|at| *at != leader && role == Some(Role::Follower));
        if role == Some(Role::Follower) && follower.is_none() {
            self.progress().miss("no follower was running");
        }
        Ok(self.node_states(follower.unwrap_or(leader), name))
    }

    /// Finds the nodes of a step. Returns `None` if it means none.
    pub(super) fn aim(&mut self, mut step: Step) -> Result<Option<ResolvedStep>, String> {
        let is_bound = self.quiet.iter().any(|it| it.has_bound(&step));
        // The injector knows more words for targets, such as `ring`.
        let is_left_open = matches!(step.verb, Verb::Inject(_))
            && step.role.is_none()
            && !step.node.iter().any(|it| self.groups.scopes.is_plain(it));
        if is_bound || is_left_open {
            let is_meant = |at: &usize| {
                is_left_open || step.node.iter().all(|it| *it == self.network.names[*at])
            };
            let (nodes, others) = (0..self.size()).partition(is_meant);
            return Ok(Some(ResolvedStep {
                step,
                written: None,
                nodes,
                others,
            }));
        }
        // The name of an episode's node says which group it is in, whatever part that node had before.
        if matches!(step.verb, Verb::Episode(_)) {
            (self.node_states.members.iter_mut()).for_each(|it| it.part.clone_from(&it.name));
            self.started = None;
        }
        let ends = [&step.node, &step.others].map(|it| self.meant(&step.verb, it.as_deref()));
        let (named, mut others) = match ends {
            [Ok(named), Ok(others)] => (named, others),
            [Err(why), _] | [_, Err(why)] => {
                self.progress().miss(why);
                return Ok(None);
            }
        };
        let nodes = self.nodes(&step, named, &others)?;
        let written = self.groups.depends_on_leaders(&step).then(|| step.clone());
        let is_named = step.node.is_some()
            || step.role.is_some()
            || matches!(step.verb, Verb::Episode(_) | Verb::Elect);
        if is_named {
            (nodes.iter()).for_each(|at| self.node_states.members[*at].has_played = true);
        }
        (step.node, step.others) = (
            is_named.then(|| self.spell(&nodes)),
            step.others.map(|_| self.spell(&others)),
        );
        if step.others.is_none() && nodes.len() < self.size() {
            others.retain(|at| !nodes.contains(at));
        }
        Ok(Some(ResolvedStep {
            step,
            written,
            nodes,
            others,
        }))
    }

    fn spell(&self, nodes: &[usize]) -> String {
        match nodes.len() == self.size() && nodes.len() > 1 {
            true => ALL.to_owned(),
            false => self.network.named(nodes).join("+"),
        }
    }

    /// Ends a story. The faults that a quiet one has left on the nodes stay, and the end of the run heals them.
    pub fn close(&mut self) -> Result<(), String> {
        if !self.is_quiet() {
            return self.heal_all();
        }
        self.call_off();
        self.open_links()
    }
}

impl StoryInterpreter<'_> {
    /// Carries out a step, except for its calls. Returns what has become of it, or an error if the state of a node is in doubt.
    pub fn take(&mut self, step: Step) -> Result<StepOutcome, String> {
        let is_implied = (self.quiet.as_mut()).is_some_and(|it| std::mem::take(&mut it.is_implied));
        // What fails in a step that follows by itself is the work of the one before.
        let owner = self.unfinished.as_ref().filter(|_| is_implied);
        let (owner, has_moment) = (owner.map(|it| it.0.clone()), step.moment.is_some());
        let mut acted = self.perform(step, owner.as_ref())?;
        let (step, is_taken) = (&acted.record.step, !acted.nodes.is_empty());
        acted.is_recorded &= !is_implied;
        if acted.is_recorded && is_taken && self.is_quiet() {
            self.node_states.follow(step);
        }
        if (acted.is_recorded || has_moment) && step.verb != Verb::Look {
            self.imply().map_err(|why| failed(step, &why))?;
        }
        if self.is_quiet() || step.verb == Verb::Look {
            self.update_node_states();
        }
        Ok(acted)
    }

    /// Waits for the moment of a step, finds its nodes, sets the trap of the next one, and carries it out.
    fn perform(&mut self, step: Step, owner: Option<&Step>) -> Result<StepOutcome, String> {
        let mut at = self.injector.now();
        let not_taken = |step, is_recorded| StepOutcome {
            record: StepRecord::of(at, step),
            nodes: Vec::new(),
            is_recorded,
        };
        let (mut waiting, mut triggered_at) = (None, None);
        if step.moment.is_some() {
            let Some(ended) = self.await_moment(&step)? else {
                self.note_strike(false);
                return Ok(not_taken(step, false));
            };
            (waiting, triggered_at) = (Some(ended.0), ended.1);
        }
        let aimed = match waiting.as_mut().and_then(|it| it.aimed.take()) {
            None => self.aim(step.clone())?,
            aimed => aimed,
        };
        let Some(mut aimed) = aimed else {
            if let Some(waiting) = waiting {
                self.injector.disarm(waiting.trap);
            }
            return Ok(not_taken(step, true));
        };
        if let Some(triggered_at) = &triggered_at {
            self.note_strike(triggered_at.applied.contains(&true));
        }
        let planned_faults = waiting.as_mut().and_then(|it| it.planned_faults.take());
        // A fault during a `look` would pass for a broken node.
        let looks_ahead = owner.is_none() && aimed.step.verb != Verb::Look;
        let fault = match planned_faults.zip(triggered_at.as_ref()) {
            Some(((planned_faults, end), triggered_at)) => self
                .enter(&aimed.step, &planned_faults, &triggered_at.applied, &end)
                .and_then(|fault| self.look_ahead().map(|()| fault)),
            None if looks_ahead => self.look_ahead().and_then(|()| self.carry_out(&aimed)),
            None => self.carry_out(&aimed),
        };
        if let Some(waiting) = waiting {
            self.injector.disarm(waiting.trap);
            aimed.step.moment = Some(Box::new(waiting.cue));
            at = triggered_at.map_or_else(|| self.injector.now(), |it| it.at);
        }
        // A search goes by the health check. The end of the run heals again what has stayed.
        let fault = fault.or_else(|why| self.is_search().then_some(None).ok_or(why));
        let fault = fault.map_err(|why| failed(owner.unwrap_or(&aimed.step), &why))?;
        let ResolvedStep {
            mut step,
            written,
            mut nodes,
            ..
        } = aimed;
        let end = self.ending(&step);
        // Later steps are recorded with the names of the servers that are down, so a repetition must hit the same.
        if let Some(fault) =
            fault.filter(|_| matches!(step.verb, Verb::Inject(_)) && step.role.is_none())
            && matches!(end, Some(Verb::Start | Verb::Resume | Verb::Grow))
            && !self.groups.depends_on_leaders(&step)
            && !self.injector.struck_by(fault).is_empty()
        {
            step.node = Some(self.spell(&self.hit_by(fault)));
        }
        let has_no_effect =
            self.is_quiet() && fault.is_none() && (end.is_some() || is_work(&step.verb));
        nodes.retain(|_| !has_no_effect);
        let leader = self.reported.take();
        let record = StepRecord {
            fault,
            leader: leader.map(|at| self.name(at)),
            group: leader.and_then(|at| self.groups.name(at)),
            ..StepRecord::of(at, written.unwrap_or(step))
        };
        Ok(StepOutcome {
            record,
            nodes,
            is_recorded: !has_no_effect,
        })
    }

    fn carry_out(&mut self, aimed: &ResolvedStep) -> Result<Option<FaultId>, String> {
        let (step, nodes) = (&aimed.step, &aimed.nodes[..]);
        let mut links = between(nodes, &aimed.others);
        if !step.is_one_way {
            links.extend(between(&aimed.others, nodes));
            links.sort_unstable();
            links.dedup();
        }
        let links = &links[..];
        // Only the first cut tells how long a failover takes.
        let leader = self.leader.filter(|_| self.links().is_none());
        if !matches!(step.verb, Verb::Hold | Verb::Cut | Verb::Heal) && !step.needs_switch() {
            self.network.filter()?;
        }
        if let Some(end) = self.ending(step) {
            return match step.verb {
                Verb::Shrink => nodes
                    .iter()
                    .try_fold(None, |_, at| self.begin(step, &[*at], &end)),
                _ => self.begin(step, nodes, &end),
            };
        }
        if step.verb == Verb::Heal && step.others.is_none() {
            self.end(&Verb::Heal, nodes)?;
        }
        match &step.verb {
            Verb::Hold | Verb::Cut if links.is_empty() => self.progress().miss("it names no link"),
            Verb::Detain => nodes.iter().try_for_each(|at| self.detain(*at))?,
            _ if step.needs_switch() => self.switch(step, nodes, links),
            Verb::Hold | Verb::Cut => {
                let rule = if step.verb == Verb::Hold {
                    Rule::Hold
                } else {
                    Rule::Cut
                };
                self.network.expect(links, Effect::Stopped);
                self.network.set(links, rule, leader);
            }
            Verb::Heal if step.node.is_none() => self.network.heal(),
            Verb::Heal => self.network.set(links, Rule::Open, None),
            Verb::Wait(time) => self.sleep(time.of(self.failover())),
            Verb::Settle | Verb::Audit => self.settle()?,
            Verb::Look => self.finish()?,
            Verb::Agree if self.is_search() => {
                self.await_health(&|| self.waiting.iter().any(PendingStep::has_ended))
            }
            Verb::End(kind) => self.end_kind(*kind)?,
            Verb::Grow if self.removed().iter().all(|at| !nodes.contains(at)) => {
                self.progress().miss("no such node had been removed")
            }
            Verb::Grow => self.grow(nodes)?,
            Verb::Start | Verb::Resume | Verb::Restore => self.end(&step.verb, nodes)?,
            verb if is_work(verb) => return Ok(self.work(step)),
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
            (0..self.size()).filter(|at| links.iter().any(|it| it.0 == *at || it.1 == *at)),
        );
        if matches!(step.verb, Verb::Release(_) | Verb::Drip) && !self.network.holds_any(links) {
            self.progress().miss("none of these links was held");
        }
        match step.verb {
            Verb::Release(pieces) => {
                self.network.expect(links, Effect::Released);
                switch.lock().set(links, None, pieces);
            }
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
                        || std::thread::sleep(POLL_INTERVAL),
                        |(number, link)| switch.lock().drain(link, number),
                    );
                    left -= u32::from(oldest.is_some());
                }
                if left > 0 {
                    self.progress()
                        .miss(format!("{left} of the TCP segments were never sent"));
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
                let record = switch.lock().reset(links, step.is_busiest);
                match record {
                    0 => self.progress().miss(UNUSED),
                    _ => self.network.note_reset(step.to_string(), &ends, record),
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
}

/// Returns whether a verb is the work of an operator, given that it begins no fault that lasts.
fn is_work(verb: &Verb) -> bool {
    matches!(
        verb,
        Verb::Chore(_) | Verb::Replace | Verb::Lead | Verb::Inject(_)
    )
}

fn failed(step: &Step, why: &str) -> String {
    format!("`{step}` failed: {why}")
}
