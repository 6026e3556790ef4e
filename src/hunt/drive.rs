//! Carries out a hunt. Each job is a thread that runs one cluster after the other, and examines the bugs that it finds.

use std::{
    path::PathBuf,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

use chrono::Utc;
use generator::Seed;
use reports::{
    across::Ending,
    escape::inert,
    hunt::{Hunt, Standing, clock},
};
use runner::store::{Store, run_suffix, suite_id};
use serde_json::json;
use subject::exit::{Exit, Failure};

use super::{
    examine, leads,
    record::{self, Record},
    screen::{self, Screen},
    swarm::{Plan, Situation, Swarm, Turn},
    tally::Tally,
};
use crate::{
    args::{HuntArgs, OnUnknown},
    campaign::Shard,
    config::Layers,
    execute::{random, seed_text},
    output::terminal::Terminal,
    process::signals::Signals,
    publish::{baseline, index},
    registry,
    repeat::{
        launch,
        outcome::{Outcome, Symptom},
        shrink::discard,
    },
};

/// The name of the folder in which the runs of hunts are, in place of the names of their faults.
const FOLDER: &str = "hunt";
/// The number of broken runs in a row that ends a hunt.
const PATIENCE: usize = 6;
/// The shortest workload for which a cluster is started.
const SHORTEST: Duration = Duration::from_secs(3);
/// How long a run may take to heal and check after the budget has ended. After that, it only heals.
const GRACE: Duration = Duration::from_secs(60);
/// Crash states get one part in so many of the time, as long as some are not exhausted.
const CRASHING: u32 = 3;
/// How often the live line is drawn.
const BEAT: Duration = Duration::from_millis(200);

/// What the user has asked for.
pub(crate) struct Terms<'a> {
    /// The command line.
    pub(crate) args: &'a HuntArgs,
    /// The values that stay fixed.
    pub(crate) layers: Layers,
    /// The time limit.
    pub(crate) budget: Duration,
    /// The number of clusters at a time.
    pub(crate) jobs: u32,
    /// The seed of all choices.
    pub(crate) seed: Seed,
    /// The part of a larger hunt.
    pub(crate) shard: Option<Shard>,
}

struct Drive<'a> {
    terms: &'a Terms<'a>,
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
    state: Mutex<State>,
}

struct State {
    tally: Tally,
    /// What each job is doing.
    doing: Vec<String>,
    /// The time that was spent on examining bugs, or is set aside for it.
    examining: Duration,
    /// The error that ends the hunt.
    failure: Option<Failure>,
    /// Whether a run has met a bug in schism.
    own_bug: bool,
}

/// Hunts until the budget is spent, and prints the result.
pub(crate) fn drive(terms: &Terms<'_>, terminal: &Terminal) -> Result<Exit, Failure> {
    let drive = Drive::new(terms, terminal)?;
    std::thread::scope(|scope| {
        let drive = &drive;
        let work = |job| {
            scope.spawn(move || {
                if let Err(failure) = drive.work(job) {
                    drive.state().failure.get_or_insert(failure);
                }
                drive.doing(job, String::new());
            })
        };
        let jobs = Vec::from_iter((0..terms.jobs as usize).map(work));
        while !jobs.iter().all(|job| job.is_finished()) {
            drive.screen.progress(|| drive.progress());
            std::thread::sleep(BEAT);
        }
    });
    drive.screen.settle();
    drive.conclude()
}

impl<'a> Drive<'a> {
    fn new(terms: &'a Terms<'a>, terminal: &'a Terminal) -> Result<Self, Failure> {
        let store = terminal.store()?;
        let known = (baseline::read(terminal.baseline())?, baseline::today());
        let mut hunt = Hunt::default();
        hunt.started = Utc::now();
        hunt.id = suite_id(hunt.started, &run_suffix(hunt.started, random()?))?;
        let memory = record::folder(&store, &hunt.id).join("memory.json");
        let searches = (!terms.args.blind).then(|| memory.clone());
        let mut swarm = Swarm::new(terms.layers.clone(), searches)?;
        let case = launch::case(&swarm.to_survey()?, FOLDER, terms.seed)?;
        let disposable = case.has_own_cluster();
        if terms.jobs > 1 && !disposable {
            return Err(Failure::usage(format!(
                "--jobs {}: the runs would share their nodes; use embedded, or --lab N",
                terms.jobs
            )));
        }
        let signals = Signals::watch()?;
        let survey = launch::survey(case, terminal);
        if let Some(stopped) = signals.failure("stopped before the first cluster") {
            return Err(stopped);
        }
        swarm.learn(survey?)?;
        hunt.system = registry::name_of(&swarm.config.target.adapter);
        hunt.seed = seed_text(terms.seed);
        hunt.shard = terms.shard.map(|shard| format!("shard {shard}"));
        let seed = terms.seed.derive(hunt.shard.as_deref().unwrap_or_default());
        hunt.covered = Some(swarm.ground());
        hunt.upgrade_to = swarm.release("upgrade_to").map(str::to_owned);
        let release = swarm.release("version").or(swarm.release("binaries"));
        let record = Record::new(hunt, release.unwrap_or_default().to_owned());
        let mut earlier = record::read_all(&store, terminal);
        earlier.retain(|other| other.is_like(&record));
        let began = Instant::now();
        let screen = Screen::new(&terms.args.run, terminal, began);
        let after = match earlier.len() {
            0 => String::new(),
            1 => ", after 1 earlier hunt".to_owned(),
            n => format!(", after {n} earlier hunts"),
        };
        screen.note(&format!(
            "hunting in {} for {}{after}   seed {}   hunt {}",
            format!("{} {}", record.hunt.system, record.release).trim(),
            clock(terms.budget.as_secs_f64()),
            record.hunt.seed,
            record.hunt.id,
        ));
        let state = State {
            tally: Tally::new(record, seed, &earlier, known),
            doing: vec![String::new(); terms.jobs as usize],
            examining: Duration::ZERO,
            failure: None,
            own_bug: false,
        };
        Ok(Self {
            terms,
            terminal,
            store,
            swarm,
            memory,
            disposable,
            screen,
            signals,
            began,
            state: Mutex::new(state),
        })
    }

    fn work(&self, job: usize) -> Result<(), Failure> {
        while let Some(plan) = self.next()? {
            self.doing(job, plan.what.clone());
            let began = self.began.elapsed().as_secs_f64();
            let outcome = self.run(job, &plan.layers, plan.seed, &|| {
                self.is_over(&self.state())
            })?;
            // What the run has found counts, even if the hunt cannot go on.
            let healed = self.healed(&outcome);
            let others = outcome.others(&self.store)?;
            if plan.crashes.is_some() {
                let crashing = &mut self.state().tally.crashing;
                *crashing =
                    (*crashing + outcome.took).saturating_sub(plan.layers.config()?.run.time.0);
            }
            let (mut open, ended) = (Vec::new(), began + outcome.took.as_secs_f64());
            for (outcome, began) in [(&outcome, began)]
                .into_iter()
                .chain(others.iter().map(|it| (it, ended)))
            {
                let counted = self.count(&plan, began, outcome, healed.is_ok());
                open.push(counted.map(|bugs| (outcome, bugs)));
            }
            for (outcome, bugs) in healed.and(open.into_iter().collect::<Result<Vec<_>, _>>())? {
                for (bug, symptom) in bugs {
                    self.examine(job, bug, (outcome, symptom), &plan)?;
                }
            }
        }
        Ok(())
    }

    /// Draws the next cluster, unless the hunt is over.
    fn next(&self) -> Result<Option<Plan>, Failure> {
        let mut state = self.state();
        let longest = self.left().saturating_sub(state.tally.overhead);
        let is_first = state.tally.record.hunt.clusters.is_empty() && !self.left().is_zero();
        if self.is_over(&state) || self.signals.exit().is_some() || longest < SHORTEST && !is_first
        {
            return Ok(None);
        }
        let tally = &mut state.tally;
        record::write(&self.memory, &json!(tally.memory).to_string())?;
        let now = Situation {
            version: tally.record.hunt.version.as_deref(),
            avoid: &tally.avoid(),
            overhead: tally.overhead,
            longest: longest.min(self.terms.budget / 4),
            turn: Turn {
                exhausted: &tally.exhausted,
                is_first: tally.crashing.is_zero(),
                longest: longest.min(self.terms.budget / 2),
                fail_fast: self.terms.args.run.campaign.until_fail && !tally.accepts_any(),
            },
            crashes_are_due: tally.crashing * CRASHING <= self.began.elapsed() * self.terms.jobs,
        };
        let plan = self.swarm.draw(&mut tally.deck, &now)?;
        if plan.crashes.is_some() {
            tally.crashing += plan.layers.config()?.run.time.0;
        }
        Ok(Some(plan))
    }

    /// Returns true if the search ends before its budget.
    fn is_over(&self, state: &State) -> bool {
        let found = state.tally.record.hunt.count(Standing::New) > 0;
        state.failure.is_some() || found && self.terms.args.run.campaign.until_fail
    }

    /// Makes a run. It is interrupted by the user, by the end of the budget, or when `needless` says so.
    fn run(
        &self,
        job: usize,
        layers: &Layers,
        seed: Seed,
        needless: &dyn Fn() -> bool,
    ) -> Result<Outcome, Failure> {
        let interrupts = || {
            let once = self.signals.exit().is_some() || self.left().is_zero() || needless();
            let late = self.began.elapsed() > self.terms.budget + GRACE;
            u32::from(once) + u32::from(late || self.signals.heal_only().is_stopped())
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

    /// Counts and shows a run. Returns the bugs to examine, each with its symptom in this run. The folder of a run that is not `healed`
    /// is always kept.
    fn count<'o>(
        &self,
        plan: &Plan,
        began: f64,
        outcome: &'o Outcome,
        healed: bool,
    ) -> Result<Vec<(usize, &'o Symptom)>, Failure> {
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
        self.screen.emit("cluster", json!(cluster));
        let mut open = Vec::new();
        for (filed, symptom) in filed.iter().zip(&outcome.symptoms) {
            let bug = &hunt.bugs[filed.bug];
            let event = json!({
                "bug": bug.id, "standing": bug.standing, "codes": symptom.codes, "title": symptom.finding.title,
                "explanation": symptom.finding.explanation, "signature": symptom.signature, "after": symptom.after,
                "workload": plan.workload, "nodes": plan.nodes, "cluster": plan.what, "run": cluster.run,
            });
            self.screen.emit("finding", event);
            open.extend(filed.examine.then_some((filed.bug, symptom)));
        }
        let broken = hunt.clusters.iter().rev();
        if broken.take_while(|it| it.verdict == Ending::Error).count() >= PATIENCE {
            let message = format!(
                "{PATIENCE} runs in a row broke; the last one: {}",
                outcome.why
            );
            return Err(match outcome.exit == Exit::Usage.code() {
                true => Failure::usage(message),
                false => Failure::infrastructure(message),
            });
        }
        written.map(|()| open)
    }

    /// Repeats and shrinks a bug. One bug may take a fifth of the budget, and all together a third of it. If the search has ended,
    /// they may take the rest.
    fn examine(
        &self,
        job: usize,
        bug: usize,
        (outcome, symptom): (&Outcome, &Symptom),
        plan: &Plan,
    ) -> Result<(), Failure> {
        let Some(dir) = &outcome.dir else {
            return Ok(());
        };
        let episode = outcome.moments.episode_before(symptom.finding.until);
        let (began, budget) = (Instant::now(), self.terms.budget);
        let allowed = {
            let mut state = self.state();
            let share = (budget * self.terms.jobs / 3).saturating_sub(state.examining);
            let allowed = match self.is_over(&state) {
                true => self.left(),
                false => share.min(budget / 5).min(self.left()),
            };
            state.examining += allowed;
            allowed
        };
        let made = std::cell::Cell::new(0);
        let run = |layers: &Layers, seed: Seed| -> Result<Option<Outcome>, Failure> {
            if self.signals.exit().is_some() || self.left().is_zero() {
                return Ok(None);
            }
            made.set(made.get() + 1);
            let (title, made) = (&symptom.finding.title, made.get());
            self.doing(job, format!("repeating and shrinking, try {made}: {title}"));
            let outcome = self.run(job, layers, seed, &|| false)?;
            self.healed(&outcome).map(|()| Some(outcome))
        };
        let task = examine::Task {
            dir,
            symptom,
            episode: episode.map(|episode| episode.from),
            options: &plan.options,
            tries: self.terms.args.tries,
            deadline: began + allowed,
        };
        let examined = examine::examine(&task, &run, &self.aside());
        let mut state = self.state();
        state.examining = state.examining - allowed + began.elapsed();
        let hunt = &mut state.tally.record.hunt;
        examined
            .iter()
            .for_each(|examined| examined.enter(hunt, bug));
        let bug = &hunt.bugs[bug];
        let failure = examined.map_or_else(Some, |examined| examined.failure);
        if let Some(failure) = &failure {
            let why = inert(&failure.message, 500);
            let warning = format!("⚠ {} was not examined to the end: {why}\n", bug.id);
            self.screen.say(&warning);
        }
        self.screen.emit("bug", json!(bug));
        let (title, rate) = (inert(&bug.title, 200), bug.rate());
        let trials = hunt
            .trials(bug)
            .map(|it| format!("; {}", inert(&it.words(), 500)));
        let (word, rate) = (bug.standing.word(), rate + &trials.unwrap_or_default());
        self.screen
            .note(&format!("         {word} {}: {title}; {rate}", bug.id));
        self.save(&mut state)?;
        failure.filter(|_| !self.disposable).map_or(Ok(()), Err)
    }

    fn conclude(&self) -> Result<Exit, Failure> {
        let mut state = self.state();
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
        let lenient = self.terms.args.run.on_unknown != OnUnknown::Fail;
        let exit = |found| match (signal, found) {
            (Some(stopped), _) => stopped,
            (None, Exit::Unknown) if lenient => Exit::Pass,
            (None, found) => found,
        };
        state.tally.record.hunt.exit = Some(exit(found).code());
        state.tally.record.hunt.stopped = signal.is_some() || failure.is_some();
        // Each hunt makes this file anew from the records.
        let _ = std::fs::remove_file(&self.memory);
        let page = self.save(&mut state);
        if let Err(unwritten) = &page {
            found = found.worst(unwritten.exit);
        }
        let exit = exit(found);
        let hunt = &state.tally.record.hunt;
        let mut bugs = hunt.ranked();
        bugs.sort_by_key(|bug| std::cmp::Reverse(bug.standing));
        let runs = self.terminal.runs();
        let mut text = String::from_iter(
            bugs.iter()
                .map(|bug| format!("\n{}", screen::entry(hunt, bug, runs))),
        );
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
        text.push_str(&screen::besides(hunt, &map));
        text.push_str(&match &page {
            Ok(page) => format!("  page  {}\n", page.display()),
            Err(unwritten) => format!("⚠ the hunt was not saved: {}\n", unwritten.message),
        });
        self.screen.say(&text);
        let verdict = json!({
            "verdict": word, "exit": exit.code(), "hunt": hunt.id, "page": page.ok(), "seconds": hunt.seconds,
            "system": hunt.system, "version": hunt.version, "clusters": hunt.clusters.len(),
            "moments": state.tally.memory.moments.len(), "bugs": hunt.bugs,
            "stopped": hunt.stopped, "covered": hunt.covered, "leads": hunt.leads,
            "filesystems": hunt.filesystems,
        });
        self.screen.emit("verdict", verdict);
        // The overview still lists the runs that were deleted.
        let known = baseline::read(self.terminal.baseline());
        if let Err(e) = known.and_then(|known| index::render(&self.store, &known)) {
            self.screen.say(&format!("⚠ {}\n", e.message));
        }
        Ok(exit)
    }

    /// Writes the record and the page, and returns the path of the page.
    fn save(&self, state: &mut State) -> Result<PathBuf, Failure> {
        let tally = &mut state.tally;
        tally.record.hunt.seconds = self.began.elapsed().as_secs_f64();
        tally.record.drawn.clone_from(&tally.deck.drawn);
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
            hunt.count(Standing::New),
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

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
