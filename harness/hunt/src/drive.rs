//! Carries out a hunt. Each job is a thread that runs one cluster after the other, and confirms the bugs that it finds. When
//! the search has ended, the jobs shrink them.

mod attribution;
mod preparation;
mod triage;

use std::{
    path::PathBuf,
    sync::Arc,
    time::{Duration, Instant},
};

use analysis::headroom;
use args::HuntArgs;
use campaign::{Ended, Shard};
use config::Layers;
use exit::{Exit, Failure};
use generator::Seed;
use output::terminal::Terminal;
use parking_lot::{Mutex, MutexGuard};
use process::{idle::Idle, signals::Signals};
use reports::{
    across::Ending,
    escape::inert,
    hunt::{Standing, clock},
};
use runner::store::Store;
use serde_json::json;
use store::publish::{baseline, ci::Ci, index};

use super::{
    events::{HuntEvent, HuntResult},
    examine::Task,
    leads,
    machine_load::MachineLoad,
    record::{self},
    screen::{self, Screen},
    swarm::{Plan, Situation, Swarm, Turn},
    tally::Tally,
};
use crate::repeat::{launch, outcome::Outcome, replay::Replay, shrink::discard};

/// The name of the folder in which the runs of hunts are, in place of the names of their faults.
const FOLDER: &str = "hunt";
/// The number of broken runs in a row that ends a hunt.
const MOST_BROKEN_RUNS: usize = 6;
/// The shortest workload for which a cluster is started.
const SHORTEST: Duration = Duration::from_secs(3);
/// When a run gets each of its interrupts at the latest, after the budget and a tenth of it. After the first, it checks what it has. After
/// the second, it only heals. The third ends it, if its nodes end with it.
const INTERRUPTS: [Duration; 3] = [
    Duration::from_secs(2),
    Duration::from_secs(5),
    Duration::from_secs(6),
];
/// The most time that a run gets for its check if it is interrupted earlier.
const CHECKING: Duration = Duration::from_secs(30);
/// The number of clusters that are chosen for the evidence of a pass, if a quarter of the budget has brought none.
const MOST_EVIDENCE_CLUSTERS: u32 = 3;
/// The time over which idle processors are counted.
const IDLE_WINDOW: Duration = Duration::from_secs(1);
/// How often the live line is drawn.
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// What the user has asked for.
pub struct HuntRequest<'a> {
    /// The command line.
    pub args: &'a HuntArgs,
    /// The values that stay fixed.
    pub layers: Layers,
    /// The time limit.
    pub budget: Duration,
    /// The number of clusters at a time, unless it is what the processors allow.
    pub jobs: Option<u32>,
    /// The seed of all choices.
    pub seed: Seed,
    /// The part of a larger hunt.
    pub shard: Option<Shard>,
}

struct Hunter<'a> {
    terms: &'a HuntRequest<'a>,
    terminal: &'a Terminal,
    store: Store,
    swarm: Swarm,
    /// The file from which runs learn what was tried.
    memory: PathBuf,
    /// Whether each run has nodes of its own, which end with it.
    disposable: bool,
    screen: Screen,
    signals: Arc<Signals>,
    began: Instant,
    state: Mutex<HuntState>,
}

struct HuntState {
    tally: Tally,
    /// What each job is doing.
    doing: Vec<String>,
    room: MachineLoad,
    /// The number of clusters that were chosen for the evidence of a pass.
    evidence_clusters: u32,
    /// The time that was spent on confirming bugs, or is set aside for it.
    examining: Duration,
    /// The bugs that are shrunk when the search has ended.
    waiting: Vec<Task>,
    /// Whether the first of them has been taken.
    is_closing: bool,
    /// The number of earlier bugs that jobs have begun to try, and of those that they are trying now.
    retried: usize,
    retrying: usize,
    /// The runs of the crashes while workloads were tried out, until they are counted.
    tried_out: Vec<String>,
    /// The error that ends the hunt.
    failure: Option<Failure>,
    /// Whether a run has met a bug in schism.
    own_bug: bool,
}

/// Hunts until the budget is spent, and prints the result.
pub fn drive(terms: &HuntRequest<'_>, terminal: &Terminal) -> Result<Exit, Failure> {
    let mut preparation = preparation::Preparation::new(terms, terminal)?;
    preparation.survey()?;
    preparation.describe();
    let drive = preparation.recall_earlier_hunts()?;
    drive.run_jobs();
    drive.conclude()
}

impl Hunter<'_> {
    /// Runs all jobs to their end. Meanwhile, draws the live line and measures how busy the machine is.
    fn run_jobs(&self) {
        std::thread::scope(|scope| {
            let work = |job| {
                scope.spawn(move || {
                    if let Err(failure) = self.work(job) {
                        self.state().failure.get_or_insert(failure);
                    }
                })
            };
            let count = self.state().doing.len();
            let (jobs, mut idle) = (Vec::from_iter((0..count).map(work)), Idle::now());
            while !jobs.iter().all(|job| job.is_finished()) {
                if let Some(idle) = idle.over(IDLE_WINDOW) {
                    let room = &mut self.state().room;
                    room.look(self.began.elapsed(), idle, Idle::waiting());
                    room.memory = room.memory.map(|it| it.0).zip(headroom::left());
                }
                self.screen.progress(|| self.progress());
                std::thread::sleep(POLL_INTERVAL);
            }
        });
        self.screen.settle();
    }

    fn work(&self, job: usize) -> Result<(), Failure> {
        loop {
            self.await_room();
            let has_worked = self.turn(job);
            self.doing(job, String::new());
            self.state().room.jobs -= 1;
            if !has_worked? {
                return Ok(());
            }
        }
    }

    /// Does the next piece of work. Returns false if there is none.
    fn turn(&self, job: usize) -> Result<bool, Failure> {
        if self.count_tried_out(job)? || self.retry(job)? {
            return Ok(true);
        }
        match self.next()? {
            Some(plan) => self.search(job, &plan).map(|()| true),
            None => self.shrink(job),
        }
    }

    /// Counts a crash that came while workloads were tried out. Returns false if none is left.
    fn count_tried_out(&self, job: usize) -> Result<bool, Failure> {
        let Some(run) = self.state().tried_out.pop() else {
            return Ok(false);
        };
        let replay = Replay::of(&run, None, &self.aside())?;
        let what = format!("trying out {}", replay.config()?.workload.0);
        let ended = Ended {
            run: Some(run),
            exit: Exit::Fail.code(),
            ..Ended::default()
        };
        let outcome = Outcome::of(ended, &self.store)?;
        for task in self.count(&Plan::again(&replay, what)?, 0.0, &outcome, true)? {
            self.confirm(job, task)?;
        }
        Ok(true)
    }

    /// Waits until the machine has room for one more job, and counts it.
    fn await_room(&self) {
        loop {
            let (now, mut state) = (self.began.elapsed(), self.state());
            // The search does not wait for the tries of earlier bugs.
            let is_first = state.room.jobs as usize == state.retrying
                && state.retried >= state.tally.earlier.len();
            if self.terms.jobs.is_some() || is_first || state.room.admits(now) {
                (state.room.jobs, state.room.admitted) = (state.room.jobs + 1, now);
                return;
            }
            drop(state);
            std::thread::sleep(POLL_INTERVAL / 4);
        }
    }

    /// Runs a cluster, and confirms its bugs.
    fn search(&self, job: usize, plan: &Plan) -> Result<(), Failure> {
        self.doing(job, plan.what.clone());
        let began = self.began.elapsed().as_secs_f64();
        let is_needless = || self.is_over(&self.state());
        let (budget, shares) = (
            self.terms.budget,
            plan.crashes.is_some() && !self.swarm.only_crashes(),
        );
        let until = match shares {
            true => budget.min(self.began.elapsed() + self.state().tally.crashing.left(budget)),
            // An interrupt would cost a live cluster its final reads, and with them its verdict.
            false if plan.crashes.is_none() => Duration::MAX,
            false => budget,
        };
        let mut outcome = self.run(job, (&plan.layers, plan.seed), until, &is_needless)?;
        outcome.pass_in_part();
        if shares {
            let states = (outcome.crashes.as_ref())
                .map(|it| (it.tried, Duration::from_secs_f64(it.seconds)));
            let mut state = self.state();
            state
                .tally
                .crashing
                .add(outcome.took, states.unwrap_or_default());
            state.room.yields = false;
            if outcome.is_interrupted() && self.began.elapsed() >= until {
                self.screen
                    .note("         crash states have used up their share of the budget");
            }
        }
        // What the run has found counts, even if the hunt cannot go on.
        let mut others = outcome.others(&self.store)?;
        let healed = self.healed(&outcome).and_then(|()| {
            let mut all = [&mut outcome].into_iter().chain(&mut others);
            all.try_for_each(|it| self.attribute_all(job, it))
        });
        let (mut open, ended) = (Vec::new(), began + outcome.took.as_secs_f64());
        for (outcome, began) in [(&outcome, began)]
            .into_iter()
            .chain(others.iter().map(|it| (it, ended)))
        {
            open.push(self.count(plan, began, outcome, healed.is_ok()));
        }
        let tasks = healed.and(open.into_iter().collect::<Result<Vec<_>, _>>())?;
        tasks
            .into_iter()
            .flatten()
            .try_for_each(|task| self.confirm(job, task))
    }

    /// Draws the next cluster, unless the hunt is over.
    fn next(&self) -> Result<Option<Plan>, Failure> {
        let mut state = self.state();
        let reserved = self.reserved(&state);
        let longest = self.left().saturating_sub(state.tally.overhead + reserved);
        let is_first = state.tally.record.hunt.clusters.is_empty() && !self.left().is_zero();
        if self.is_over(&state) || self.signals.exit().is_some() || longest < SHORTEST && !is_first
        {
            return Ok(None);
        }
        let HuntState {
            tally,
            room,
            evidence_clusters,
            ..
        } = &mut *state;
        let (elapsed, budget) = (self.began.elapsed(), self.terms.budget);
        let is_urgent = tally.lacks_required_faults()
            && elapsed >= budget / 4
            && *evidence_clusters < MOST_EVIDENCE_CLUSTERS;
        *evidence_clusters += u32::from(is_urgent);
        let strikes_several = is_urgent || self.terms.args.replication;
        let for_states = match self.swarm.only_crashes() {
            true => Some(budget / 2),
            false => tally.crashing.due(elapsed, budget),
        };
        record::write(&self.memory, &json!(tally.memory).to_string())?;
        let (covered, is_late) = (
            tally.record.hunt.covered.as_ref(),
            elapsed >= crate::tour::LATE,
        );
        let now = Situation {
            version: tally.record.hunt.version.as_deref(),
            avoid: &tally.avoid(),
            known: &tally.known(),
            overhead: tally.overhead,
            episode: tally.episode,
            longest: longest.min(self.terms.budget / 4),
            turn: Turn {
                exhausted: &tally.exhausted,
                is_first: !tally.crashing.has_begun,
                longest: longest.min(for_states.unwrap_or_default()),
                overhead: tally.crashing.overhead,
                fail_fast: self.terms.args.run.campaign.until_fail && !tally.accepts_any(),
            },
            crashes_are_due: for_states.is_some()
                && !tally.crashing.is_futile
                && !room.yields
                && !strikes_several,
            strikes_several,
            needs_several: self.terms.args.replication,
            first_gave_up: (tally.record.hunt.clusters.first())
                .is_some_and(|it| it.verdict == Ending::Unknown && it.faults == 0),
            left: longest,
            tour: &covered.map(|it| tally.tour.due(it)).unwrap_or_default(),
            missing: &covered
                .map(|it| tally.tour.missing(it, is_late))
                .unwrap_or_default(),
            is_late,
            has_unstruck: tally.memory.moments.is_empty() || tally.memory.has_unstruck(),
        };
        let plan = self.swarm.draw(&mut tally.sampler, &now)?;
        tally.tour.begin(&plan);
        room.nodes = plan.nodes;
        if plan.crashes.is_some() {
            tally.crashing.has_begun = true;
            room.yields = !self.swarm.only_crashes();
        }
        Ok(Some(plan))
    }

    /// Returns true if the search ends before its budget.
    fn is_over(&self, state: &HuntState) -> bool {
        let found = state.tally.record.hunt.count(Standing::New) > 0;
        state.failure.is_some() || found && self.terms.args.run.campaign.until_fail
    }

    /// Makes a run. It is interrupted by the user, at the time `until` of the hunt, or when `needless` says so.
    fn run(
        &self,
        job: usize,
        (layers, seed): (&Layers, Seed),
        until: Duration,
        needless: &dyn Fn() -> bool,
    ) -> Result<Outcome, Failure> {
        let [first, second, third] = INTERRUPTS.map(|it| self.closing() + it);
        let until = std::cell::Cell::new(until.min(first));
        let interrupts = || {
            let now = self.began.elapsed();
            if needless() {
                until.set(until.get().min(now));
            }
            let once = self.signals.exit().is_some() || now >= until.get();
            let second_at = second.min(until.get() + CHECKING);
            let late = now >= second_at || self.signals.heal_only().is_stopped();
            u32::from(once)
                + u32::from(late)
                + u32::from(self.disposable && now >= second_at + (third - second))
        };
        let name = format!("job {}", job + 1);
        let outcome = launch::run(
            launch::case(layers, FOLDER, seed)?,
            &name,
            &self.aside(),
            &interrupts,
        )?;
        self.state().own_bug |= outcome.exit == Exit::Bug.code();
        Ok(outcome)
    }

    /// Returns an error if a run may have left faults on nodes that outlive it.
    fn healed(&self, outcome: &Outcome) -> Result<(), Failure> {
        match &outcome.dir {
            Some(dir) if !self.disposable && (outcome.is_broken() || outcome.left_faults()) => {
                Err(Failure::infrastructure(format!(
                    "run {} broke, and may have left faults on the nodes; undo them with `schism heal`: {}",
                    dir.id(),
                    outcome.why
                )))
            }
            _ => Ok(()),
        }
    }

    /// Counts and shows a run. Returns the bugs to examine. The folder of a run that is not `healed`
    /// is always kept.
    fn count(
        &self,
        plan: &Plan,
        began: f64,
        outcome: &Outcome,
        healed: bool,
    ) -> Result<Vec<Task>, Failure> {
        let dir = outcome.dir.as_ref();
        let leads = dir.map(|dir| leads::of(dir.path(), &outcome.warnings));
        let mut state = self.state();
        let before = state.tally.record.hunt.clusters.len();
        let (filed, keep) = state
            .tally
            .add(plan, began, outcome, leads.unwrap_or_default());
        let needless = dir.filter(|_| !keep && healed);
        let discarded = needless.map_or(Ok(()), |dir| discard(dir, self.terminal));
        // The findings are shown even if the disk is full.
        let written = self.save(&mut state).and(discarded);
        let hunt = &state.tally.record.hunt;
        let Some(cluster) = hunt.clusters.get(before) else {
            return written.map(|()| Vec::new());
        };
        let why = inert(cluster.why.lines().next().unwrap_or_default(), 200);
        let verdict = self.terminal.news_verdict(cluster.verdict.word());
        let line = format!(
            "{:>7}  {verdict}{}   {why}",
            clock(hunt.seconds),
            cluster.what
        );
        self.screen.note(line.trim_end());
        self.screen.emit(HuntEvent::Cluster(cluster));
        let mut open = Vec::new();
        for (filed, symptom) in filed.iter().zip(&outcome.symptoms) {
            let Some(bug) = state.tally.record.bug(&filed.bug) else {
                continue;
            };
            let after = Vec::from_iter(
                symptom
                    .after
                    .iter()
                    .map(|(kind, what)| format!("{kind}: {what}")),
            );
            self.screen.emit(HuntEvent::Finding {
                bug: &bug.id,
                standing: bug.standing,
                codes: &symptom.codes,
                title: &symptom.finding.title,
                explanation: &symptom.finding.explanation,
                signature: &symptom.signature,
                after,
                workload: symptom
                    .workloads
                    .first()
                    .map_or(plan.workloads[0], String::as_str),
                nodes: plan.nodes,
                cluster: &plan.what,
                way: plan.way(),
                run: cluster.run.as_deref(),
            });
            let episode = outcome
                .moments
                .episode_before(symptom.first_suspect.unwrap_or(symptom.finding.until));
            open.extend(dir.filter(|_| filed.examine).map(|dir| Task {
                bug: filed.bug.clone(),
                dir: dir.clone(),
                symptom: symptom.clone(),
                episode: episode.map(|it| it.from),
                options: plan.options.clone(),
                tries: self.terms.args.tries,
                confirmed: None,
            }));
        }
        let broken = hunt.clusters.iter().rev();
        if broken.take_while(|it| it.verdict == Ending::Error).count() >= MOST_BROKEN_RUNS {
            let message = format!(
                "{MOST_BROKEN_RUNS} runs in a row broke; the last one: {}",
                outcome.why
            );
            return Err(match outcome.exit == Exit::Usage.code() {
                true => Failure::usage(message),
                false => Failure::infrastructure(message),
            });
        }
        written.map(|()| open)
    }

    fn conclude(&self) -> Result<Exit, Failure> {
        let mut state = self.state();
        state.tally.regroup();
        let failure = state.failure.take();
        let signal = self.signals.exit();
        let mut found = match (state.tally.conclude(), &failure) {
            (Exit::Fail, _) => Exit::Fail,
            _ if state.own_bug => Exit::Bug,
            (_, Some(failure)) => failure.exit,
            // A hunt that was stopped has not done the work that was asked of it.
            (_, None) if signal.is_some() => Exit::Unknown,
            (exit, None) => exit,
        };
        let on_unknown = self.terms.args.run.on_unknown;
        let exit = |found| signal.unwrap_or(on_unknown.applied_to(found));
        state.tally.record.hunt.exit = Some(exit(found).code());
        let (ran_out, tally) = (
            signal.is_none() && failure.is_none() && !self.is_over(&state),
            &mut state.tally,
        );
        if let Some(covered) = &mut tally.record.hunt.covered {
            covered.tour_ran_out = ran_out && tally.tour.is_open(covered);
        }
        state.tally.record.hunt.stopped = signal.is_some() || failure.is_some();
        // Each hunt makes this file anew from the records.
        let _ = std::fs::remove_file(&self.memory);
        let page = self.save(&mut state);
        if let Err(unwritten) = &page {
            found = found.worst(unwritten.exit);
        }
        let exit = exit(found);
        let hunt = &state.tally.record.hunt;
        let mut bugs = hunt.listed();
        bugs.sort_by_key(|bug| std::cmp::Reverse(bug.standing));
        let runs = self.terminal.runs();
        let mut text = String::from_iter(
            bugs.iter()
                .map(|bug| format!("\n{}", screen::entry(hunt, bug, runs))),
        );
        for bug in bugs.iter().filter(|it| state.tally.accepts_symptom(&it.id)) {
            text += &format!("\n! {}\n", screen::too_wide(&bug.id));
        }
        for old in &hunt.unseen {
            text += &format!(
                "\n{}\n",
                inert(
                    &format!("· {} {}  {}", old.words(), old.id, old.sentence),
                    600
                )
            );
        }
        if let Err(why) = Ci::choose(self.terms.args.run.ci).summarize(&hunt.summary()) {
            text += &format!("⚠ {why}\n");
        }
        if let Some(failure) = failure {
            text.push_str(&format!(
                "\nstopped early: {}\n",
                inert(&failure.message, 2000)
            ));
        }
        let word = match found {
            Exit::Pass => "pass",
            Exit::Fail => "fail",
            Exit::Unknown => "unknown",
            _ => "error",
        };
        let map = record::map(&state.tally.memory);
        let work = hunt.work(&map);
        let (verdict, time) = (self.terminal.news_verdict(word), clock(hunt.seconds));
        text.push_str(&format!(
            "\n{verdict}{}\n  {time} · {work}\n",
            hunt.headline()
        ));
        let undecided = hunt.clusters.iter().filter(|it| !it.verdict.has_verdict());
        if let n @ 1.. = undecided.count() {
            text.push_str(&format!("  {n} of the clusters gave no verdict\n"));
        }
        if found == Exit::Unknown && !hunt.stopped && !hunt.lacks().is_empty() {
            text.push_str("  raise --budget, or ask for less: --lab 1 for a single server, --faults none for no faults\n");
        }
        text.push_str(&screen::besides(hunt, &map));
        text.push_str(&match &page {
            Ok(page) => format!("  page  {}\n", page.display()),
            Err(unwritten) => format!("⚠ the hunt was not saved: {}\n", unwritten.message),
        });
        self.screen.say(&text);
        let result = HuntResult {
            hunt: &hunt.id,
            page: page.ok(),
            seconds: hunt.seconds,
            system: &hunt.system,
            version: hunt.version.as_deref(),
            clusters: hunt.clusters.len(),
            moments: state.tally.memory.moments.len(),
            bugs: &hunt.bugs,
            stopped: hunt.stopped,
            covered: hunt.covered.as_ref(),
            leads: &hunt.leads,
            filesystems: &hunt.filesystems,
            lacks: hunt.lacks(),
            accounts: &hunt.accounts,
            causes: &state.tally.record.causes,
            unseen: &hunt.unseen,
        };
        self.screen.emit(HuntEvent::Verdict {
            verdict: word,
            exit: exit.code(),
            result: Some(Box::new(result)),
        });
        // The overview still lists the runs that were deleted.
        let known = baseline::read(self.terminal.baseline());
        if let Err(e) = known.and_then(|known| index::render(&self.store, &known)) {
            self.screen.say(&format!("⚠ {}\n", e.message));
        }
        Ok(exit)
    }

    /// Writes the record and the page, and returns the path of the page.
    fn save(&self, state: &mut HuntState) -> Result<PathBuf, Failure> {
        let tally = &mut state.tally;
        tally.regroup();
        tally.record.hunt.seconds = self.began.elapsed().as_secs_f64();
        tally.record.drawn.clone_from(&tally.sampler.drawn);
        tally.record.write(&self.store, &tally.memory)
    }

    /// Returns the live line, and a line for each job.
    fn progress(&self) -> Vec<String> {
        let mut state = self.state();
        state.tally.record.hunt.seconds = self.began.elapsed().as_secs_f64();
        let hunt = &state.tally.record.hunt;
        let mut lines = vec![format!(
            "{} of {} · bugs: {} · {}",
            clock(hunt.seconds),
            clock(self.terms.budget.as_secs_f64()),
            hunt.listed()
                .iter()
                .filter(|it| it.standing == Standing::New)
                .count(),
            hunt.work(&record::map(&state.tally.memory)),
        )];
        let stopping = self.signals.exit().map(|_| "stopping: ");
        let doing = state.doing.iter().filter(|what| !what.is_empty());
        lines.extend(doing.map(|what| format!("  ▶ {}{what}", stopping.unwrap_or_default())));
        lines
    }

    /// Returns the terminal for the messages of single runs.
    fn aside(&self) -> Terminal {
        match self.terms.args.run.verbose {
            0 => self.terminal.muted(),
            _ => self.terminal.clone(),
        }
    }

    fn doing(&self, job: usize, what: String) {
        self.state().doing[job] = what;
    }

    fn left(&self) -> Duration {
        self.terms.budget.saturating_sub(self.began.elapsed())
    }

    fn state(&self) -> MutexGuard<'_, HuntState> {
        self.state.lock()
    }
}
