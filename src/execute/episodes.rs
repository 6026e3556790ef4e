//! Tells a story in episodes: its steps follow each other at once, while the clients wait for the calls of earlier ones.

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use history::Nanos;
use nemesis::{
    Life, Switch,
    story::{Director, Story, Tally, Told, Verb},
};
use reports::Window;
use runner::blocking;
use subject::{
    clients::AnyClients,
    exit::Failure,
    health::{self, Asked, Entry, Remark, Stalled, Standstill, Writes},
    steered::{Errand, Helm},
};

use super::{heal::seen, overload::Waits, patience::PATIENCE, stage::Stage};
use crate::process::bug_report;

/// The time between two looks for an answer.
const BEAT: Duration = Duration::from_millis(1);

/// The shortest and the longest time after which a call that is not answered gets a successor.
const AGAIN: (Duration, Duration) = (Duration::from_millis(20), Duration::from_millis(300));

/// Tells the story, and returns the time that it took.
pub(super) async fn play(
    stage: &Arc<Stage>,
    story: &Story,
    clients: &mut dyn AnyClients,
) -> Result<Window, Failure> {
    let (helm, from) = (
        Helm::new(stage.watch.cluster.members().len()),
        stage.watch.clock.now(),
    );
    let (own, story, steering) = (Arc::clone(stage), story.clone(), helm.clone());
    clients.expect_writes();
    let telling = blocking(move || {
        let told = bug_report::caught(|| {
            with_switch(&own, |switch| tell(&own, &story, switch, &steering))
        });
        steering.end();
        told.flatten()
    });
    let calling = async {
        clients
            .steered(&stage.enough, helm)
            .await
            .inspect_err(|_| stage.enough.stop())
    };
    let (told, called) = tokio::join!(telling, calling);
    called?;
    told.map(|()| Window {
        from,
        until: stage.watch.clock.now(),
    })
}

/// Leads the packets between the nodes through a switch during `work`, if they are those of the run's own lab.
fn with_switch(
    stage: &Stage,
    work: impl FnOnce(Option<Switch>) -> Result<(), Failure>,
) -> Result<(), Failure> {
    if !stage.config.has_own_lab() {
        stage.watch.ui.note(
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
    let numbers = Vec::from_iter(stage.watch.cluster.nodes().iter().filter_map(number));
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

fn tell(stage: &Stage, story: &Story, switch: Option<Switch>, helm: &Helm) -> Result<(), Failure> {
    let (watch, is_over) = (&stage.watch, || stage.enough.is_stopped());
    let (began, has_switch) = (Instant::now(), switch.is_some());
    let writes = || helm.written();
    let director = Director::new(
        (&stage.injector, switch),
        (story, &stage.config.faults, stage.seed),
        &is_over,
        &writes,
    );
    let mut scene = Scene {
        stage,
        helm,
        director: director.map_err(Failure::usage)?,
        is_loaded: false,
        flooded: Vec::new(),
        all_read: false,
        must_send: matches!(story, Story::Written(_)) && !stage.config.run.optional_steps,
    };
    let (mut tally, mut written) = (Tally::default(), Ok(()));
    let progress = stage
        .progress
        .get_or_init(|| scene.director.progress().clone());
    let mut goes_on = scene.open();
    while goes_on
        && written.is_ok()
        && !is_over()
        && let Some(step) = scene.director.step(began.elapsed() < stage.time())
    {
        if step.needs_switch() && !has_switch {
            progress.miss("only a lab of the run's own has a switch");
            continue;
        }
        let acted = scene.director.act(step);
        let Ok((told, nodes)) = acted.inspect_err(|why| {
            progress.miss(why);
            watch
                .ui
                .warn(&format!("the story ends here, because {why}"))
        }) else {
            break;
        };
        written = watch.dir.append_json(Told::FILE, &told);
        tally.add(&told);
        if let Verb::Episode(_) = told.step.verb {
            watch.ui.line(&told.step.to_string());
        }
        goes_on = scene.call(&told, &nodes);
    }
    if !goes_on && !is_over() {
        progress.miss("the cluster was not well");
        watch
            .ui
            .note("the story ends here, because the cluster is not well");
    }
    if goes_on
        && !is_over()
        && let Some(told) = scene.director.last_change()
    {
        written = written.and(watch.dir.append_json(Told::FILE, &told));
        tally.add(&told);
    }
    // The end of the run tries again, and reports what stays.
    let _ = scene.director.heal_all();
    let (time, failover) = (
        began.elapsed().as_secs_f64(),
        scene.director.failover().as_millis(),
    );
    watch.ui.note(&format!(
        "story: {tally} in {time:.0} s; T was {failover} ms; {} lists the steps",
        Told::FILE
    ));
    Ok(written?)
}

struct Scene<'a> {
    stage: &'a Stage,
    helm: &'a Helm,
    director: Director<'a>,
    is_loaded: bool,
    flooded: Vec<usize>,
    /// Whether every node answered reads before the first fault.
    all_read: bool,
    /// Whether a step waits to see that its calls have begun.
    must_send: bool,
}

/// What keeps nodes from agreeing.
enum Lack {
    Write,
    /// This node answers no read.
    Read(usize),
    /// This node stays behind.
    Data(usize),
    /// A node has crashed or differs, which the end of the run judges.
    Health,
}

impl Scene<'_> {
    /// Learns how the healthy cluster answers. Returns false if it takes no write.
    fn open(&mut self) -> bool {
        let all = self.director.running();
        let is_ready = self.writes(&all, self.stage.settle);
        self.all_read = crate::config::can_be_read(self.stage.config.workload.0)
            && self.unread(&all, self.director.failover()).is_none();
        is_ready
    }

    /// Makes the calls of a step. Returns false if more steps would only hide what has gone wrong.
    fn call(&mut self, told: &Told, nodes: &[usize]) -> bool {
        let (verb, settle, time) = (&told.step.verb, self.stage.settle, self.director.failover());
        match verb {
            Verb::Load => self.is_loaded = true,
            Verb::Flood => self.flooded = self.callable(nodes),
            Verb::Settle | Verb::Agree => (self.is_loaded, self.flooded) = (false, Vec::new()),
            _ => {}
        }
        let running = self.callable(&self.director.running());
        self.helm.flood(
            running
                .iter()
                .copied()
                .filter(|at| self.flooded.contains(at))
                .collect(),
        );
        self.helm
            .load(if self.is_loaded { running } else { Vec::new() });
        let began = Instant::now();
        match *verb {
            _ if nodes.is_empty() => {}
            Verb::Send(count) => {
                self.send(&self.callable(nodes).repeat(count as usize), Errand::Burst)
            }
            Verb::Read => self.send(&self.callable(nodes), Errand::Reads),
            Verb::Calls(count) => {
                if let Some(made) = (0..count).find(|_| !self.writes(nodes, time)) {
                    let why = format!(
                        "it ended at write {}, which did not succeed in time",
                        made + 1
                    );
                    self.director.progress().spare(why);
                }
            }
            Verb::Try => _ = self.fails_over(nodes),
            Verb::Measure => {
                let hope = self.director.hope(settle);
                let taken = self
                    .fails_over(nodes)
                    .then(|| self.director.time_of_failover(nodes, began, hope));
                if taken.is_none() {
                    self.director.progress().miss("no write succeeded");
                }
                self.director.measured(taken);
            }
            Verb::Write | Verb::Agree => {
                return self.demand(
                    told.at,
                    &self.director.connected(nodes),
                    *verb == Verb::Agree,
                );
            }
            Verb::Settle => return self.lack(&self.director.running(), true, settle).is_none(),
            _ => {}
        }
        true
    }

    fn callable(&self, nodes: &[usize]) -> Vec<usize> {
        self.stage.callable(nodes, &self.director.running())
    }

    fn send(&self, nodes: &[usize], errand: Errand) {
        let begun = || nodes.iter().map(|it| self.helm.begun(*it)).sum::<u64>();
        let before = begun();
        let order = || nodes.iter().for_each(|node| self.helm.send(*node, errand));
        order();
        self.insist(self.director.failover(), || {}, || self.helm.has_sent());
        let has_begun = || nodes.is_empty() || begun() > before;
        if !self.must_send || has_begun() || self.insist(AGAIN.1, || {}, has_begun) {
            return;
        }
        // If a node has few clients, all may still wait for earlier calls.
        let again = || {
            if self.helm.has_sent() && !has_begun() {
                order();
            }
        };
        if !self.insist(self.stage.settle, again, has_begun) {
            self.director
                .progress()
                .miss("no client of these nodes was free");
        }
    }

    /// Waits for a write as [`writes`](Self::writes) does, and has the other nodes read meanwhile.
    fn fails_over(&self, nodes: &[usize]) -> bool {
        let others = self
            .callable(&self.director.running())
            .into_iter()
            .filter(|at| !nodes.contains(at));
        others.for_each(|node| self.helm.send(node, Errand::Reads));
        self.writes(nodes, self.director.hope(self.stage.settle))
    }

    /// Repeats `ask`, ever more rarely, until `is_done`. Returns false if that takes longer than `within`.
    fn insist(&self, within: Duration, mut ask: impl FnMut(), is_done: impl Fn() -> bool) -> bool {
        let (began, mut next) = (Instant::now(), Duration::ZERO);
        while began.elapsed() < within && !self.stage.enough.is_stopped() {
            if began.elapsed() >= next {
                ask();
                next = began.elapsed() + (next / 6).clamp(AGAIN.0, AGAIN.1);
            }
            std::thread::sleep(BEAT);
            if is_done() {
                return true;
            }
        }
        false
    }

    /// Returns whether one of these nodes takes a write in time.
    fn writes(&self, nodes: &[usize], within: Duration) -> bool {
        self.helm.listen();
        let nodes = self.callable(nodes);
        let mut turns = nodes.iter().cycle();
        let ask = || {
            turns
                .next()
                .into_iter()
                .for_each(|node| self.helm.send(*node, Errand::Write))
        };
        self.insist(within, ask, || {
            nodes
                .iter()
                .any(|node| self.helm.replies(*node).has_written)
        })
    }

    /// Returns one of these nodes that answers no read in time.
    fn unread(&self, nodes: &[usize], within: Duration) -> Option<usize> {
        self.helm.listen();
        let nodes = self.callable(nodes);
        let silent = || {
            nodes
                .iter()
                .copied()
                .filter(|node| !self.helm.replies(*node).has_read)
        };
        self.insist(
            within,
            || silent().for_each(|node| self.helm.send(node, Errand::Reads)),
            || silent().next().is_none(),
        );
        silent().next()
    }

    /// Waits for a write. If the nodes must `agree`, also waits for a read on each, and for their digests.
    fn lack(&self, nodes: &[usize], agree: bool, within: Duration) -> Option<Lack> {
        let (watch, began) = (&self.stage.watch, Instant::now());
        if !self.writes(nodes, within) {
            return Some(Lack::Write);
        }
        if !agree {
            return None;
        }
        let patience = if self.all_read {
            within
        } else {
            self.director.failover() / 4
        };
        if let Some(node) = self.unread(nodes, patience).filter(|_| self.all_read) {
            return Some(Lack::Read(node));
        }
        let all = watch.cluster.nodes();
        // A server that refuses reads, or gets none, does not show by them that it is back.
        let is_due = (!self.all_read || watch.cluster.members().len() < all.len())
            && self.director.has_restarted()
            && self.director.links().is_none()
            && nodes.len() == all.len();
        if all
            .iter()
            .any(|node| self.stage.injector.look_at(node) == Life::Gone)
            || is_due && watch.system.check_health(&watch.cluster, within).is_err()
        {
            return Some(Lack::Health);
        }
        let mut first = None;
        loop {
            let digests = match watch.system.replicas()?.digests(&watch.cluster) {
                Ok(digests) => digests,
                // A server that has just started may give none yet. If that lasts, the end of the run says so.
                Err(_) if began.elapsed() < self.director.failover() => {
                    std::thread::sleep(AGAIN.0);
                    continue;
                }
                Err(_) => return None,
            };
            if !health::differing(&digests).is_empty() && watch.differs(&self.stage.enough) {
                return Some(Lack::Health);
            }
            // A copy is behind only as long as it has not moved, and most others are at one position.
            let first: &Vec<_> = first.get_or_insert_with(|| digests.clone());
            let is_usual = |it: &control::Digest| {
                2 * digests
                    .iter()
                    .filter(|other| (&other.of, &other.position) == (&it.of, &it.position))
                    .count()
                    > watch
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
            let behind = *nodes.iter().find(is_behind)?;
            if began.elapsed() >= within || self.stage.enough.is_stopped() {
                return Some(Lack::Data(behind));
            }
            std::thread::sleep((began.elapsed() / 4).clamp(AGAIN.0, AGAIN.1));
        }
    }

    /// Demands progress of these nodes. If there is none, heals the faults to see whether they were the cause, and records both.
    fn demand(&mut self, from: Nanos, nodes: &[usize], agree: bool) -> bool {
        let Stage {
            watch,
            settle,
            enough,
            ..
        } = self.stage;
        match self.lack(nodes, agree, *settle) {
            None => return true,
            Some(Lack::Health) => return false,
            Some(_) => {}
        }
        let (waits, all) = (Waits::begin(watch), watch.cluster.nodes());
        let mut stalled = Stalled::default();
        match self.lack(nodes, agree, *settle * (PATIENCE - 1)) {
            None => return true,
            Some(_) if enough.is_stopped() => return false,
            Some(Lack::Health) => return false,
            Some(Lack::Write) => {}
            Some(Lack::Read(node) | Lack::Data(node)) => {
                stalled.behind = Some(all[node].name.clone())
            }
        }
        let asked = |at: &usize| {
            let replies = watch
                .cluster
                .members()
                .get(*at)
                .map(|_| self.helm.replies(*at))
                .unwrap_or_default();
            Asked {
                seen: seen(watch, &all[*at].name, &replies.refusal),
                has_served: replies.has_read,
                refused: replies.refused,
            }
        };
        let absent = (0..all.len())
            .filter(|at| !nodes.contains(at) && !self.director.removed().contains(at));
        let writes = Writes {
            from,
            until: watch.clock.now(),
            taken: stalled.behind.is_some(),
            is_to_blame: true,
            nodes: nodes.iter().map(asked).collect(),
            overload: waits.overload(watch),
        };
        watch.record(&Entry::Standstill(Standstill {
            absent: absent.map(|at| all[at].name.clone()).collect(),
            writes,
        }));
        stalled.links = self.director.links();
        stalled.is_cured = stalled.links.is_some()
            && self.director.heal_all().is_ok()
            && self.lack(nodes, agree, *settle).is_none();
        watch.record(&Remark::Stalled(stalled));
        false
    }
}
