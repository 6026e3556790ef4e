//! The program's part of each step of a story: its calls, and the progress that it demands. In episodes, the clients still wait for the
//! calls of earlier steps. In a quiet story, they make one call after the other.

use std::{
    cell::RefCell,
    sync::atomic::Ordering,
    time::{Duration, Instant},
};

use analysis::{
    health,
    health::{Asked, Entry, Stalled, Standstill, Writes},
};
use clients::{
    controlled::{CallRequest, ClientControl},
    step_calls::{StepRequest, StepResults},
};
use config::Rate;
use exit::Failure;
use history::Nanos;
use nemesis::{
    Kind, ProcessState, Switch,
    story::{StepRecord, Story, StoryInterpreter, Verb},
};

use super::{
    context::RunContext,
    heal::seen,
    monitor::CATCH_UP_TIME,
    overload::Waits,
    story::{Clients, StepCalls},
};

/// How long the nodes are waited for while others are absent, if the system makes no promise for that case.
const DEGRADED_WAIT: Duration = Duration::from_secs(2);

/// In a system that names no leader, a write after a cut has not waited for a failover if it takes less than this beyond the usual time.
const AT_ONCE: Duration = Duration::from_millis(200);
/// The least and the most that then stands for the time of one.
const HANG: (Duration, Duration) = (Duration::from_millis(500), Duration::from_millis(1500));

/// How long the nodes get to meet at one position after an episode, and after one that has restarted a node.
const MEETING: (Duration, Duration) = (Duration::from_millis(100), CATCH_UP_TIME);

/// The time between two looks for an answer.
const POLL_INTERVAL: Duration = Duration::from_millis(1);

/// The shortest and the longest time after which a call that is not answered gets a successor.
const RETRY_PAUSE: (Duration, Duration) = (Duration::from_millis(20), Duration::from_millis(300));

/// Leads the packets between the nodes through a switch during `work`, if they are those of the run's own lab.
pub(super) fn with_switch(
    context: &RunContext,
    work: impl FnOnce(Option<Switch>) -> Result<(), Failure>,
) -> Result<(), Failure> {
    if !context.config.nodes.has_own_lab() {
        context.monitor.ui.note(
            "only a lab of the run's own has a switch. Here, each change of links takes about a second, cuts both directions and loses \
             data; the steps release, drip, strand, reset, sent, trickle and detain are left out",
        );
        return work(None);
    }
    // The cluster may lack some of the lab's nodes, and have the others in another order. An address ends with the number of its node.
    let number = |node: &control::Node| {
        node.address
            .rsplit('.')
            .next()?
            .parse::<usize>()
            .ok()?
            .checked_sub(1)
    };
    let numbers = Vec::from_iter(context.monitor.cluster.nodes().iter().filter_map(number));
    let ports = lab::Ports::open(numbers.iter().max().map_or(0, |it| it + 1))?;
    let (out, around, port_of) = (ports.clone(), ports.clone(), numbers.clone());
    let switch = Switch::new(move |to, frame| out.send(port_of[to], frame));
    let inner = switch.clone();
    let tap = ports.tap(move |from, to, frame| {
        match [from, to].map(|port| numbers.iter().position(|it| *it == port)) {
            [Some(from), Some(to)] => inner.take(from, to, frame),
            _ => around.send(to, frame),
        }
    })?;
    let worked = work(Some(switch));
    worked.and(tap.close().map_err(Into::into))
}

/// A story in progress, with its clients.
pub(super) struct StoryRun<'a> {
    context: &'a RunContext,
    clients: &'a Clients,
    pub(super) interpreter: StoryInterpreter<'a>,
    is_loaded: bool,
    flooded: Vec<usize>,
    /// Whether every node answered reads before the first fault.
    all_read: bool,
    /// Whether a step waits to see that its calls have begun.
    must_send: bool,
    /// Whether a majority gets the whole recovery time to answer while other nodes are absent.
    is_patient: bool,
    /// Whether a step since the last `look` has done more than to call and to wait.
    has_changed: bool,
    /// Whether the next `look` also asks the nodes that are cut off.
    must_read_cut_off: bool,
    /// What the last writes of a quiet story have shown.
    heard: RefCell<StepResults>,
    last_cut: Option<Instant>,
}

/// What keeps nodes from agreeing.
enum Obstacle {
    Write,
    /// This node answers no read.
    Read(usize),
    /// This node stays behind.
    Data(usize),
    /// A node has crashed, or does not serve. The end of the run judges this and the next.
    Health,
    /// Nodes have different data at one position.
    Equality,
}

impl<'a> StepCalls<'a> for StoryRun<'a> {
    fn interpreter(&mut self) -> &mut StoryInterpreter<'a> {
        &mut self.interpreter
    }

    fn call(&mut self, step_record: &mut StepRecord, nodes: &[usize]) -> bool {
        let (verb, settle, time) = (
            &step_record.step.verb,
            self.context.settle,
            self.interpreter.failover(),
        );
        let is_quiet = self.interpreter.is_quiet();
        if !is_quiet {
            self.steer(verb, nodes);
        }
        match verb {
            Verb::Look | Verb::Read => {}
            Verb::Calls(_) | Verb::Write | Verb::Try | Verb::Measure | Verb::Wait(_) => {
                self.must_read_cut_off = true
            }
            _ => {
                self.has_changed = true;
                self.must_read_cut_off |= verb.kind() == Some(Kind::Partition);
            }
        }
        // Only a step that names its nodes calls those that are absent.
        let present = self.interpreter.present();
        let nodes = match is_quiet && step_record.step.node.is_none() && !nodes.is_empty() {
            true => &present[..],
            false => nodes,
        };
        match *verb {
            Verb::Look => return self.look(),
            Verb::Audit => return self.audit(),
            Verb::Calls(count) if is_quiet => {
                step_record.calls = self
                    .request(StepRequest::Calls(count), &self.callable(nodes), settle)
                    .writes;
                if count > 0 && step_record.calls.is_empty() {
                    self.interpreter.progress().miss("no operation was sent");
                } else if step_record.calls.len() < count as usize {
                    let why = format!("it ended after {} operations", step_record.calls.len());
                    self.interpreter.progress().spare(why);
                }
            }
            Verb::Write if is_quiet => {
                let goes_on =
                    self.demand(step_record.at, &self.interpreter.connected(nodes), false);
                step_record.calls.extend(self.heard.take().writes.pop());
                return goes_on;
            }
            _ if nodes.is_empty() => {}
            Verb::Read if is_quiet => {
                let is_due =
                    self.interpreter.has_majority() && nodes.iter().all(|at| present.contains(at));
                self.read(
                    nodes,
                    if is_due {
                        self.timeout()
                    } else {
                        DEGRADED_WAIT
                    },
                )
            }
            Verb::Send(count) => self.send(
                &self.callable(nodes).repeat(count as usize),
                CallRequest::Burst,
            ),
            Verb::Read => self.send(&self.callable(nodes), CallRequest::Reads),
            Verb::Calls(count) => {
                if let Some(made) = (0..count).find(|_| !self.writes(nodes, time)) {
                    let why = format!(
                        "it ended at write {}, which did not succeed in time",
                        made + 1
                    );
                    self.interpreter.progress().spare(why);
                }
            }
            Verb::Try => _ = self.fails_over(nodes),
            Verb::Cut | Verb::Hold => self.last_cut = Some(Instant::now()),
            Verb::Measure => self.measure(nodes),
            Verb::Write | Verb::Agree => {
                return self.demand(
                    step_record.at,
                    &self.interpreter.connected(nodes),
                    *verb == Verb::Agree,
                );
            }
            Verb::Settle if is_quiet => return self.writes(&present, settle),
            Verb::Settle => return self.settles(),
            _ => {}
        }
        true
    }
}

impl<'a> StoryRun<'a> {
    pub(super) fn new(
        context: &'a RunContext,
        story: &Story,
        clients: &'a Clients,
        interpreter: StoryInterpreter<'a>,
    ) -> Self {
        Self {
            context,
            clients,
            interpreter,
            is_loaded: false,
            flooded: Vec::new(),
            all_read: false,
            must_send: story.steps().is_some() && !context.config.run.optional_steps,
            is_patient: !matches!(story, Story::Drawn(walk) if !walk.majority),
            has_changed: false,
            must_read_cut_off: false,
            heard: RefCell::default(),
            last_cut: None,
        }
    }

    /// Learns how the healthy cluster answers. Returns false if it is not well.
    pub(super) fn open(&mut self) -> bool {
        if self.interpreter.is_quiet() {
            return self.look();
        }
        let all = self.interpreter.running();
        let is_ready = self.writes(&all, self.context.settle);
        self.all_read = config::can_be_read(self.context.config.workload.0)
            && self.unread(&all, self.interpreter.failover()).is_none();
        is_ready
    }

    /// Times the failover to these nodes.
    fn measure(&mut self, nodes: &[usize]) {
        let (began, failover_timeout) = (
            Instant::now(),
            self.interpreter.failover_timeout(self.context.settle),
        );
        // A router may take many times as long to find a new leader as its group to elect one.
        let is_routed = self.callable(nodes).iter().all(|at| !nodes.contains(at));
        let elected = (self
            .last_cut
            .filter(|_| is_routed && self.interpreter.links().is_some()))
        .filter(|_| {
            self.interpreter
                .time_of_failover(nodes, began, failover_timeout)
                >= AT_ONCE
        })
        .map(|cut| cut.elapsed());
        let taken = self.fails_over(nodes).then(|| {
            elected.unwrap_or_else(|| {
                self.interpreter
                    .time_of_failover(nodes, began, failover_timeout)
            })
        });
        if taken.is_none() {
            self.interpreter.progress().miss("no write succeeded");
        }
        let may_lack_leader =
            self.context.monitor.system.primaries().is_none() && !self.interpreter.is_quiet();
        let usual = || {
            let began = Instant::now();
            self.writes(nodes, self.interpreter.failover());
            began.elapsed()
        };
        match taken.filter(|it| may_lack_leader && *it < AT_ONCE + usual() * 3) {
            Some(_) => self.interpreter.measured_without_leader(self.hang(nodes)),
            None => self.interpreter.measured(taken),
        }
    }

    /// Keeps up the load that steps have asked for.
    fn steer(&mut self, verb: &Verb, nodes: &[usize]) {
        let rest = |rests| self.context.further_rest.store(rests, Ordering::Relaxed);
        match verb {
            Verb::Load | Verb::Steady => {
                let gap = match self.context.config.rate_of_each() {
                    Rate::PerSecond(rate) => Duration::try_from_secs_f64(1.0 / rate).ok(),
                    Rate::Unlimited => Some(Duration::ZERO),
                };
                self.client_control()
                    .pace(gap.filter(|_| *verb == Verb::Steady));
                self.is_loaded = gap.is_some() || *verb == Verb::Load;
                rest(false);
            }
            Verb::Flood => {
                self.flooded = self.callable(nodes);
                rest(false);
            }
            Verb::Settle | Verb::Agree | Verb::Audit | Verb::Quiet => {
                (self.is_loaded, self.flooded) = (false, Vec::new());
                rest(*verb == Verb::Quiet);
            }
            _ => {}
        }
        let running = self.callable(&self.interpreter.running());
        self.client_control().flood(
            running
                .iter()
                .copied()
                .filter(|at| self.flooded.contains(at))
                .collect(),
        );
        self.client_control()
            .load(if self.is_loaded { running } else { Vec::new() });
    }

    /// Returns for how long the writes to the other nodes hang, which are cut off from these.
    fn hang(&self, nodes: &[usize]) -> Duration {
        let mut others = self.interpreter.running();
        others.retain(|at| !nodes.contains(at));
        let (others, began) = (self.context.callable(&others, &[]), Instant::now());
        self.client_control().listen();
        let ask = || {
            others
                .iter()
                .for_each(|node| self.client_control().send(*node, CallRequest::Write))
        };
        self.retry_until(HANG.1, ask, || {
            others
                .iter()
                .all(|node| self.client_control().replies(*node).refused > 0)
        });
        began.elapsed().clamp(HANG.0, HANG.1)
    }

    /// Waits until the cluster is well after an episode. A server whose end does not end the run is started again.
    fn settles(&self) -> bool {
        let (context, all) = (self.context, self.interpreter.running());
        let revive = || context.injector.revive_all(&|| context.enough.is_stopped());
        match self.lack(&all, true, DEGRADED_WAIT) {
            None => return true,
            Some(Obstacle::Equality) => return false,
            Some(_) if revive().is_none() => return false,
            Some(_) => {}
        }
        match self.lack(&all, true, context.settle) {
            None => true,
            Some(_) => revive() > Some(0) && self.lack(&all, true, context.settle).is_none(),
        }
    }

    fn callable(&self, nodes: &[usize]) -> Vec<usize> {
        let rest = match self.interpreter.is_quiet() {
            true => self.interpreter.present(),
            false => self.interpreter.running(),
        };
        self.context.callable(nodes, &rest)
    }

    fn client_control(&self) -> ClientControl {
        self.clients.client_control()
    }

    /// Makes the calls of a quiet step, and waits for them.
    fn request(&self, request: StepRequest, nodes: &[usize], within: Duration) -> StepResults {
        let nodes = nodes.to_vec();
        let heard = self.clients.alone(move |context, clients| {
            Box::pin(async move {
                Ok(clients
                    .step(&context.enough, (request, &nodes), within)
                    .await?)
            })
        });
        heard.unwrap_or_default()
    }

    /// Reads on these nodes until each has answered, or the time is up.
    fn read(&self, nodes: &[usize], within: Duration) {
        match self.interpreter.is_quiet() {
            true => _ = self.request(StepRequest::Reads, &self.callable(nodes), within),
            false if self.all_read => _ = self.unread(nodes, within),
            false => _ = self.unread(nodes, self.interpreter.failover() / 4),
        }
    }

    fn is_whole(&self) -> bool {
        self.interpreter.present().len() == self.context.monitor.cluster.nodes().len()
            && self.interpreter.troubled().is_empty()
            && self.interpreter.links().is_none()
    }

    /// Returns the time that the nodes which are present get to answer.
    fn timeout(&self) -> Duration {
        let is_promised = self.is_patient && self.interpreter.troubled().is_empty();
        match self.is_whole() || is_promised {
            true => self.context.settle,
            false => DEGRADED_WAIT,
        }
    }

    /// Waits for the cluster, and reads its nodes. Returns false if a node is broken. What it does wrong, the end of the run judges.
    fn look(&mut self) -> bool {
        let (context, has_changed) = (self.context, std::mem::take(&mut self.has_changed));
        let (monitor, is_whole) = (&context.monitor, self.is_whole());
        // A node that is cut off may serve old data. Usually, it does not answer.
        if std::mem::take(&mut self.must_read_cut_off) {
            let cut_off = context.callable(&self.interpreter.cut_off(), &[]);
            match self.interpreter.is_quiet() {
                true => _ = self.request(StepRequest::TryReads, &cut_off, DEGRADED_WAIT),
                false => self.send(&cut_off, CallRequest::Reads),
            }
        }
        if is_whole
            && has_changed
            && monitor
                .system
                .check_health(&monitor.cluster, context.settle)
                .is_err()
        {
            return false;
        }
        if self.interpreter.has_majority() {
            self.read(&self.interpreter.present(), self.timeout());
        }
        // A fault such as a full disk may excuse the end of a server.
        let (nodes, troubled) = (monitor.cluster.nodes(), self.interpreter.troubled());
        let is_gone = |node: &control::Node| {
            has_changed
                && troubled.iter().all(|at| nodes[*at].name != node.name)
                && context.injector.look_at(node) == ProcessState::Gone
        };
        let gone = monitor.cluster.on_each(nodes, |node, _| Ok(is_gone(node)));
        let is_gone = gone.into_iter().flatten().any(|is_gone| is_gone);
        !(is_gone || is_whole && monitor.differs(&context.enough))
    }

    fn audit(&self) -> bool {
        let audit = self.context.at_rest(|| {
            self.clients
                .alone(|context, clients| Box::pin(super::audit::audit(context, clients)))
        });
        if let Some(why) = health::missed_by(audit.as_slice()) {
            self.interpreter.progress().miss(why);
        }
        audit.is_some_and(|it| it.ended_well)
    }

    fn send(&self, nodes: &[usize], call_request: CallRequest) {
        let begun = || {
            nodes
                .iter()
                .map(|it| self.client_control().begun(*it))
                .sum::<u64>()
        };
        let before = begun();
        let order = || {
            nodes
                .iter()
                .for_each(|node| self.client_control().send(*node, call_request))
        };
        order();
        self.retry_until(
            self.interpreter.failover(),
            || {},
            || self.client_control().has_sent(),
        );
        let has_begun = || nodes.is_empty() || begun() > before;
        if !self.must_send || has_begun() || self.retry_until(RETRY_PAUSE.1, || {}, has_begun) {
            return;
        }
        // If a node has few clients, all may still wait for earlier calls.
        let again = || {
            if self.client_control().has_sent() && !has_begun() {
                order();
            }
        };
        if !self.retry_until(self.context.settle, again, has_begun) {
            self.interpreter
                .progress()
                .miss("no client of these nodes was free");
        }
    }

    /// Waits for a write as [`writes`](Self::writes) does, and has the other nodes read meanwhile.
    fn fails_over(&self, nodes: &[usize]) -> bool {
        let others = self
            .callable(&self.interpreter.running())
            .into_iter()
            .filter(|at| !nodes.contains(at));
        if !self.interpreter.is_quiet() {
            others.for_each(|node| self.client_control().send(node, CallRequest::Reads));
        }
        self.writes(
            nodes,
            self.interpreter.failover_timeout(self.context.settle),
        )
    }

    /// Repeats `ask`, ever more rarely, until `is_done`. Returns false if that takes longer than `within`.
    fn retry_until(
        &self,
        within: Duration,
        mut ask: impl FnMut(),
        is_done: impl Fn() -> bool,
    ) -> bool {
        let (began, mut next) = (Instant::now(), Duration::ZERO);
        while began.elapsed() < within && !self.context.enough.is_stopped() {
            if began.elapsed() >= next {
                ask();
                next = began.elapsed() + (next / 6).clamp(RETRY_PAUSE.0, RETRY_PAUSE.1);
            }
            std::thread::sleep(POLL_INTERVAL);
            if is_done() {
                return true;
            }
        }
        false
    }

    /// Returns whether one of these nodes takes a write in time.
    fn writes(&self, nodes: &[usize], within: Duration) -> bool {
        if self.interpreter.is_quiet() {
            self.heard
                .replace(self.request(StepRequest::Write, &self.callable(nodes), within));
            return self.heard.borrow().has_written;
        }
        self.client_control().listen();
        let nodes = self.callable(nodes);
        let mut turns = nodes.iter().cycle();
        let ask = || {
            turns
                .next()
                .into_iter()
                .for_each(|node| self.client_control().send(*node, CallRequest::Write))
        };
        self.retry_until(within, ask, || {
            nodes
                .iter()
                .any(|node| self.client_control().replies(*node).has_written)
        })
    }

    /// Returns one of these nodes that answers no read in time.
    fn unread(&self, nodes: &[usize], within: Duration) -> Option<usize> {
        self.client_control().listen();
        let nodes = self.callable(nodes);
        let silent = || {
            nodes
                .iter()
                .copied()
                .filter(|node| !self.client_control().replies(*node).has_read)
        };
        self.retry_until(
            within,
            || silent().for_each(|node| self.client_control().send(node, CallRequest::Reads)),
            || silent().next().is_none(),
        );
        silent().next()
    }

    /// Waits for a write. If the nodes must `agree`, also waits for a read on each, and for their digests.
    fn lack(&self, nodes: &[usize], agree: bool, within: Duration) -> Option<Obstacle> {
        let (monitor, began) = (&self.context.monitor, Instant::now());
        if !self.writes(nodes, within) {
            return Some(Obstacle::Write);
        }
        if !agree {
            return None;
        }
        let timeout = if self.all_read {
            within
        } else {
            self.interpreter.failover() / 4
        };
        if let Some(node) = self.unread(nodes, timeout).filter(|_| self.all_read) {
            return Some(Obstacle::Read(node));
        }
        let all = monitor.cluster.nodes();
        // What a restart has damaged, the next episode might repair. Reads show neither that, nor the state of a node that gets none.
        let is_due = self.interpreter.has_restarted()
            && self.interpreter.links().is_none()
            && nodes.len() == all.len();
        if all
            .iter()
            .any(|node| self.context.injector.look_at(node) == ProcessState::Gone)
            || is_due
                && monitor
                    .system
                    .check_health(&monitor.cluster, within)
                    .is_err()
        {
            return Some(Obstacle::Health);
        }
        self.context.at_rest(|| {
            let meeting = if is_due { MEETING.1 } else { MEETING.0 };
            self.lack_of_data(nodes, (began, within), meeting)
                .or_else(|| {
                    let differs = is_due
                        && monitor.catalogues_differ(self.context.settle, &self.context.enough);
                    differs.then_some(Obstacle::Equality)
                })
        })
    }

    /// Waits for the digests of these nodes, until `within` after the time at which the wait for the cluster `began`. Nodes that all move get
    /// the time `meeting` to stand at one position, where alone they can be compared.
    fn lack_of_data(
        &self,
        nodes: &[usize],
        (began, within): (Instant, Duration),
        meeting: Duration,
    ) -> Option<Obstacle> {
        let (monitor, asked) = (&self.context.monitor, Instant::now());
        let (all, mut first) = (monitor.cluster.nodes(), None);
        loop {
            let digests = match monitor.system.replicas()?.digests(&monitor.cluster) {
                Ok(digests) => digests,
                // A server that has just started may give none yet. If that lasts, the end of the run says so.
                Err(_) if began.elapsed() < self.interpreter.failover() => {
                    std::thread::sleep(RETRY_PAUSE.0);
                    continue;
                }
                Err(_) => return None,
            };
            if !health::differing(&digests).is_empty() && monitor.differs(&self.context.enough) {
                return Some(Obstacle::Equality);
            }
            // A copy is behind only as long as it has not moved, and most others are at one position.
            let first: &Vec<_> = first.get_or_insert_with(|| digests.clone());
            let is_usual = |it: &control::Digest| {
                2 * digests
                    .iter()
                    .filter(|other| (&other.of, &other.position) == (&it.of, &it.position))
                    .count()
                    > monitor
                        .cluster
                        .layout()
                        .group_of(&it.node)
                        .map_or(all.len(), |it| it.nodes.len())
            };
            let lags = health::lags(&digests);
            let is_behind = |at: &&usize| {
                lags.iter().any(|(one, ahead)| {
                    one.node == all[**at].name && first.contains(one) && is_usual(ahead)
                })
            };
            let is_stopped = self.context.enough.is_stopped();
            match nodes.iter().find(is_behind) {
                Some(behind) if began.elapsed() >= within || is_stopped => {
                    return Some(Obstacle::Data(*behind));
                }
                None if monitor.have_met(&digests) || asked.elapsed() >= meeting || is_stopped => {
                    return None;
                }
                _ => {}
            }
            std::thread::sleep((began.elapsed() / 4).clamp(RETRY_PAUSE.0, RETRY_PAUSE.1));
        }
    }

    /// Demands progress of these nodes. If there is none, heals the faults to see whether they were the cause, and records both.
    fn demand(&mut self, from: Nanos, nodes: &[usize], agree: bool) -> bool {
        let RunContext {
            monitor,
            settle,
            enough,
            ..
        } = self.context;
        match self.lack(nodes, agree, *settle) {
            None => return true,
            Some(Obstacle::Health | Obstacle::Equality) => return false,
            Some(_) => {}
        }
        let (waits, all) = (Waits::begin(monitor), monitor.cluster.nodes());
        let mut stalled = Stalled::default();
        match self.lack(nodes, agree, *settle * (monitor.recovery_factor - 1)) {
            None => return true,
            Some(_) if enough.is_stopped() => return false,
            Some(Obstacle::Health | Obstacle::Equality) => return false,
            Some(Obstacle::Write) => {}
            Some(Obstacle::Read(node) | Obstacle::Data(node)) => {
                stalled.behind = Some(all[node].name.clone())
            }
        }
        let asked = |at: &usize| {
            let (refused, refusal, has_served) = match self.interpreter.is_quiet() {
                true => {
                    let own = self
                        .heard
                        .borrow()
                        .refused
                        .get(*at)
                        .cloned()
                        .unwrap_or_default();
                    (own.0, own.1, false)
                }
                false => {
                    let member = monitor.cluster.members().get(*at);
                    let own = member
                        .map(|_| self.client_control().replies(*at))
                        .unwrap_or_default();
                    (own.refused, own.refusal, own.has_read)
                }
            };
            Asked {
                seen: seen(monitor, &all[*at].name, &refusal),
                has_served,
                refused,
            }
        };
        let absent = (0..all.len())
            .filter(|at| !nodes.contains(at) && !self.interpreter.removed().contains(at));
        let writes = Writes {
            from,
            until: monitor.clock.now(),
            taken: stalled.behind.is_some(),
            is_to_blame: true,
            nodes: nodes.iter().map(asked).collect(),
            overload: waits.overload(monitor),
        };
        monitor.record(&Entry::Standstill(Standstill {
            absent: absent.map(|at| all[at].name.clone()).collect(),
            writes,
        }));
        stalled.links = self.interpreter.links();
        if self.interpreter.is_quiet() && stalled.links.is_none() {
            return false;
        }
        stalled.is_cured = stalled.links.is_some()
            && self.interpreter.heal_all().is_ok()
            && self.lack(nodes, agree, *settle).is_none();
        monitor.record(&Entry::Stalled(stalled));
        false
    }
}
