//! Finds out what the failure of a crash state needs. It gives back what the crash took, leaves out what came before, and moves a kill from
//! operation to operation. The smallest state that still fails is the one that is reported.

use std::{
    collections::{HashMap, HashSet},
    sync::Arc,
};

use agent::crashes::State;
use cause::{Cause, Diagnosis, Need, distinct, need::TORN};
use exit::Failure;
use history::{Nanos, fault::FaultStep};
use nemesis::Kind;
use store::recorded::signature::Mark;

use super::{
    Plan,
    crash::{Crash, DOWN, Stage},
    keep,
    origin::Task,
    queue::Class,
    trial::{Attempt, End, Tried},
    trial_runner::TrialRunner,
    work_queue::WorkQueue,
};

/// The largest number of milder power failures that are tried.
const MILDER: usize = 40;
/// The number of like states in which a failure is looked for elsewhere.
const ELSEWHERE: usize = 4;
/// The largest number of operations over which the ends of a danger are looked for, and the number of its last ones that are listed.
const REACH: isize = 512;
const LISTED: isize = 8;

/// What the experiments of a run have shown so far.
#[derive(Default)]
pub(super) struct Causes {
    /// The states of the first recording.
    pub(super) first: Vec<(Class, Task)>,
    known: Vec<Cause>,
    /// The states that were examined: their class, their moment, and what their servers said.
    examined: HashSet<(Class, Option<Arc<str>>, String)>,
}

struct Experiments<'a> {
    plan: &'a Plan<'a>,
    runner: &'a mut TrialRunner,
    work_queue: &'a WorkQueue,
    mark: &'a Mark,
    /// The smallest state so far that fails.
    task: Task,
    diagnosis: Diagnosis,
}

impl Task {
    fn with(&self, state: State) -> Self {
        Self {
            state,
            ..self.clone()
        }
    }

    /// Returns the crash, with what it takes, or else with where it falls.
    fn need(&self) -> Need {
        let taken = self.origin.recording.taken(&self.state);
        let kind = if self.state.loses_power {
            Kind::LoseUnsynced
        } else {
            Kind::Kill
        };
        let at = self
            .state
            .moment
            .iter()
            .filter(|_| taken.moments.is_empty())
            .map(|it| it.to_string())
            .collect();
        Need {
            at,
            takes: taken.moments,
            ..Need::new(kind, if taken.is_torn { TORN } else { "" })
        }
    }

    /// Returns the time of each fault of this kind before the crash, and what it was.
    fn before(&self, kind: Kind) -> impl Iterator<Item = (Nanos, Need)> {
        let (all, at) = (self.origin.faults.iter(), self.origin.time(self.state.at));
        let own = all.filter(move |it| {
            it.step == FaultStep::Inject && it.kind == kind.word() && it.time <= at
        });
        own.map(move |it| (it.until, Need::of(kind, it.facts.clone())))
    }

    fn chores(&self) -> Vec<Need> {
        distinct(self.before(Kind::Maintenance).map(|it| it.1))
    }

    /// Returns the crash that this one builds on. The kill of the recording counts if this crash takes what that one left unsynced.
    fn earlier(&self) -> Option<Need> {
        let lost = self.state.oldest_lost.map(|at| self.origin.time(at).0);
        match &self.origin.parent {
            Some(parent) => Some(parent.need().bare()),
            None => self
                .before(Kind::Kill)
                .find(|it| lost.is_some_and(|lost| lost <= it.0.0 + DOWN))
                .map(|it| it.1),
        }
    }

    fn is_early(&self) -> bool {
        self.origin.stage(&self.state) != Some(Stage::Working)
            || self.origin.parent.as_ref().is_some_and(Self::is_early)
    }
}

/// Returns a test of whether a state has such a crash. Power failures of one class take the same.
fn is_like(need: &Need) -> impl FnMut(&Task) -> bool {
    let mut classes = HashMap::new();
    move |task| match need.takes.is_empty() {
        true => {
            task.state.oldest_lost.is_none()
                && need
                    .at
                    .last()
                    .is_none_or(|it| task.state.moment.as_deref() == Some(it))
        }
        false => {
            task.state.loses_power
                && *classes
                    .entry(task.state.class.clone())
                    .or_insert_with(|| task.need() == *need)
        }
    }
}

/// Marks the states that the cause of a regression file points to, and the kills that lead to them.
pub(super) fn seek(plan: &Plan<'_>, mut tasks: Vec<(Class, Task)>) -> Vec<(Class, Task)> {
    let Some((cause, (last, earlier))) = plan
        .options
        .cause
        .as_ref()
        .and_then(|it| Some((it, it.needs.split_last()?)))
    else {
        return tasks;
    };
    let (mut is_like, files) = (
        is_like(last),
        Vec::from_iter(last.takes.iter().filter_map(|it| it.strip_prefix("write "))),
    );
    for (class, task) in &mut tasks {
        class.is_sought = class.is_early == cause.first_start
            && match earlier.last().filter(|_| !class.is_second) {
                Some(first) => {
                    task.state.loses_power == (first.fault != Kind::Kill)
                        && files.iter().all(|it| task.state.class.contains(it))
                }
                None => is_like(task),
            };
    }
    tasks
}

/// Examines a state that has failed, and keeps its smallest form if its cause is new.
pub(super) fn examine(
    plan: &Plan<'_>,
    runner: &mut TrialRunner,
    work_queue: &WorkQueue,
    class: Class,
    task: Task,
    tried: Tried,
    mark: Mark,
) -> Result<(), Failure> {
    let mut causes = work_queue.causes();
    let is_too_late = plan.stop.is_stopped()
        && (tried.end == End::FailedAgain || plan.config.run.fail_fast && !causes.known.is_empty());
    if is_too_late
        || !causes
            .examined
            .insert((class, task.state.moment.clone(), mark.says()))
    {
        return Ok(());
    }
    let is_twin = tried.crash.as_ref().is_some_and(|it| !it.loses_power());
    let task = task.with(
        task.state
            .twin
            .as_deref()
            .filter(|_| is_twin)
            .unwrap_or(&task.state)
            .clone(),
    );
    let mut diagnosis = Diagnosis::default();
    diagnosis.cause.says = mark.says();
    let harm = match plan.meta.nodes.len() {
        1 => tried.harm.after_restart(&mark.code),
        _ => tried.harm,
    };
    diagnosis.cause.shows = harm.shows(&mark.code);
    let mut experiments = Experiments {
        plan,
        runner,
        work_queue,
        mark: &mark,
        task: task.clone(),
        diagnosis,
    };
    let untested = experiments.cause();
    let diagnosed = match tried.is_before_faults {
        true => Ok(experiments.without_crash(&causes)),
        false => experiments.conduct(&causes, tried.end == End::FailedAgain),
    };
    let (mut kept, task, error) = match diagnosed {
        Ok(Diagnosed::Known) => return Ok(()),
        Ok(Diagnosed::New(smallest)) => (smallest.map_or(tried, |it| *it), experiments.task, None),
        unclear => {
            (experiments.diagnosis.cause, experiments.diagnosis.needless) = (untested, Vec::new());
            (tried, task, unclear.err())
        }
    };
    causes
        .known
        .extend(Some(experiments.diagnosis.cause.clone()).filter(|it| it.tested));
    kept.diagnosis = Some(experiments.diagnosis);
    keep::offer(
        plan,
        runner,
        work_queue,
        kept,
        Some(&task.origin.recording.fillings(&task.state)),
    )?;
    error.map_or(Ok(()), Err)
}

enum Diagnosed {
    Known,
    /// With the trial of the smallest state, unless the first trial does for it.
    New(Option<Box<Tried>>),
    /// The state does not fail each time, or the run was stopped.
    Unclear,
}

impl Experiments<'_> {
    /// Concludes that the failure needs no crash, because the recording has it already. Every later state would show it again.
    fn without_crash(&mut self, causes: &Causes) -> Diagnosed {
        self.diagnosis.cause.tested = true;
        match causes.known.iter().any(|it| it.is(&self.diagnosis.cause)) {
            true => Diagnosed::Known,
            false => Diagnosed::New(None),
        }
    }

    /// Makes the experiments. `is_unjudged` says that the first trial was cut short.
    fn conduct(&mut self, causes: &Causes, is_unjudged: bool) -> Result<Diagnosed, Failure> {
        let first = self.task.clone();
        if self.is_known(causes) {
            return Ok(Diagnosed::Known);
        }
        self.weaken()?;
        if self.is_known(causes) {
            return Ok(Diagnosed::Known);
        }
        self.shorten(&causes.first)?;
        let mut cause = Cause {
            tested: true,
            ..self.cause()
        };
        if let Some(last) = cause
            .needs
            .last_mut()
            .filter(|it| it.takes.is_empty() && !cause.first_start)
        {
            self.locate(last)?;
        }
        if causes.known.iter().any(|it| it.is(&cause)) {
            return Ok(Diagnosed::Known);
        }
        let needs_record = is_unjudged || self.task.state != first.state;
        let last = self
            .attempt(&self.task.clone(), !needs_record, false)?
            .filter(|it| self.is_shown_by(it));
        if self.plan.stop.is_stopped() {
            return Ok(Diagnosed::Unclear);
        }
        self.diagnosis
            .count("the same crash again", last.is_some().into(), 1);
        if last.is_none() {
            return Ok(Diagnosed::Unclear);
        }
        let all = causes
            .first
            .iter()
            .max_by_key(|it| it.1.state.at)
            .map(|it| it.1.chores());
        let needless = all
            .into_iter()
            .flatten()
            .filter(|it| !self.task.chores().contains(it));
        self.diagnosis.needless = needless.map(|it| it.words()).collect();
        self.diagnosis.cause = cause;
        Ok(Diagnosed::New(last.filter(|_| needs_record).map(Box::new)))
    }

    /// Returns all conditions of the smallest state so far.
    fn cause(&self) -> Cause {
        let needs = self
            .task
            .earlier()
            .into_iter()
            .chain([self.task.need()])
            .collect();
        Cause {
            needs,
            first_start: self.task.is_early(),
            ..self.diagnosis.cause.clone()
        }
    }

    /// Returns whether the state has a crash that is known to fail in this way, and takes no more.
    fn is_known(&self, causes: &Causes) -> bool {
        let whole = Cause {
            tested: true,
            ..self.cause()
        };
        let alone = Cause {
            needs: vec![self.task.need()],
            ..whole.clone()
        };
        let anywhere = Cause {
            needs: vec![Need {
                at: Vec::new(),
                ..self.task.need()
            }],
            ..whole.clone()
        };
        causes
            .known
            .iter()
            .any(|it| [&whole, &alone, &anywhere].iter().any(|own| it.is(own)))
    }

    /// Tries a state. If that `is_quick`, servers that fail in a known way are not waited for.
    fn attempt(
        &mut self,
        task: &Task,
        is_quick: bool,
        records: bool,
    ) -> Result<Option<Tried>, Failure> {
        let (Task { origin, state, .. }, work_queue) = (task, self.work_queue);
        let Some(stage) = origin.stage(state).filter(|_| !self.plan.stop.is_stopped()) else {
            return Ok(None);
        };
        let attempt = Attempt {
            fillings: origin.recording.fillings(state),
            crash: origin.crash(state, stage, &self.plan.meta.nodes),
            twin: None,
            journal: &origin.journal,
            records,
            gate: &|_: &Crash, shape: &str| {
                (is_quick && work_queue.lock().marks.contains_key(shape))
                    .then_some(End::FailedAgain)
            },
        };
        self.runner.try_state(self.plan, &attempt).map(Some)
    }

    fn is_shown_by(&self, tried: &Tried) -> bool {
        self.work_queue
            .mark(tried)
            .is_some_and(|it| it.says() == self.mark.says() && !it.is_documented())
    }

    /// Returns whether a state fails in the same way, and counts that. The words may depend on the result.
    fn fails<'w>(&mut self, task: &Task, what: impl Fn(bool) -> &'w str) -> Result<bool, Failure> {
        let Some(tried) = self.attempt(task, true, false)? else {
            return Ok(false);
        };
        let fails = self.is_shown_by(&tried);
        self.diagnosis.count(what(fails), fails.into(), 1);
        Ok(fails)
    }

    /// Goes on from the first of these states that fails. Returns false if none does.
    fn adopt(
        &mut self,
        what: &str,
        tasks: impl IntoIterator<Item = Task>,
    ) -> Result<bool, Failure> {
        for task in tasks {
            if self.fails(&task, |_| what)? {
                self.task = task;
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Gives back as much as possible of what a power failure has taken.
    fn weaken(&mut self) -> Result<(), Failure> {
        const KILL: &str = "with a kill in place of the power loss";
        let first = self.task.clone();
        let (recording, of) = (&first.origin.recording, |state: State| first.with(state));
        let kills = [
            first.state.twin.as_deref().cloned(),
            recording.lossless(first.state.at, 0),
        ];
        if first.state.oldest_lost.is_none()
            || self.adopt(KILL, kills.into_iter().flatten().map(of))?
        {
            return Ok(());
        }
        let mut tried = Vec::new();
        while let Some(state) = recording
            .milder(&self.task.state)
            .into_iter()
            .find(|it| !tried.contains(it) && tried.len() < MILDER)
        {
            tried.push(state.clone());
            let task = of(state);
            let is_whole = task.need().how != self.task.need().how;
            if self.fails(&task, |fails| {
                if is_whole {
                    "with the whole write lost"
                } else if fails {
                    "without the other losses"
                } else {
                    "without these losses"
                }
            })? {
                self.task = task;
            }
        }
        // Taking an operation back may only put the crash before it.
        let earlier = self
            .task
            .state
            .oldest_lost
            .and_then(|at| recording.lossless(at, 0));
        self.adopt(KILL, earlier.map(of)).map(drop)
    }

    /// Looks for the same failure without an earlier crash, and before all chores.
    fn shorten(&mut self, first: &[(Class, Task)]) -> Result<(), Failure> {
        const SINGLE: &str = "without the earlier crash";
        const FRESH: &str = "before any admin operation";
        let is_single = |it: &Task| it.earlier().is_none() && !it.is_early();
        // Here, a loss may have been harmless only because of what the rest of the crash has taken too.
        let milder = self
            .task
            .origin
            .recording
            .milder(&self.task.state)
            .into_iter()
            .map(|it| self.task.with(it).need());
        let parts = distinct(milder.filter(|it| {
            it.takes != self.task.need().takes && it.takes.iter().all(|it| it.starts_with("write "))
        }));
        self.adopt(
            "with fewer losses at another time",
            parts
                .iter()
                .take(ELSEWHERE)
                .flat_map(|it| some(first, it, is_single)),
        )?;
        let need = self.task.need();
        if self.task.earlier().is_some() {
            self.adopt(SINGLE, some(first, &need, is_single))?;
        } else if self.task.is_early() {
            self.adopt("after the first start", some(first, &need, is_single))?;
        }
        let Some(parent) = self.task.origin.parent.clone() else {
            if is_single(&self.task) && !self.task.chores().is_empty() {
                self.adopt(
                    FRESH,
                    some(first, &need, |it| is_single(it) && it.chores().is_empty()),
                )?;
            }
            return Ok(());
        };
        let kill = parent
            .origin
            .recording
            .lossless(parent.state.at, 0)
            .filter(|_| parent.state.loses_power);
        self.adopt_after(
            "with a kill as the earlier crash",
            kill.map(|it| parent.with(it)),
            &need,
        )?;
        if let Some(parent) = self
            .task
            .origin
            .parent
            .clone()
            .filter(|it| it.is_early() || !it.chores().is_empty())
        {
            self.adopt_after(
                FRESH,
                some(first, &parent.need(), |it| {
                    is_single(it) && it.chores().is_empty()
                }),
                &need,
            )?;
        }
        Ok(())
    }

    /// Looks for the failure in the recoveries from other crashes.
    fn adopt_after(
        &mut self,
        what: &str,
        parents: impl IntoIterator<Item = Task>,
        need: &Need,
    ) -> Result<(), Failure> {
        for parent in parents {
            let mut tried = self.attempt(&parent, true, true)?;
            let states = tried
                .as_mut()
                .map(|it| it.further(self.plan, &parent))
                .unwrap_or_default();
            if self.adopt(what, some(&states, need, |_| true))? {
                break;
            }
        }
        Ok(())
    }

    /// Finds the operations between which a crash does the harm. If it does so for ever after, it needs no moment.
    fn locate(&mut self, need: &mut Need) -> Result<(), Failure> {
        let (origin, at) = (Arc::clone(&self.task.origin), self.task.state.at);
        let moment = |by| Some(origin.recording.lossless(at, by)?.moment?.to_string());
        need.at.clear();
        let Some(last) = self.edge(1)? else {
            return Ok(());
        };
        let first = self.edge(-1)?;
        need.after = first.and_then(|it| moment(it - 1));
        for moment in (first.unwrap_or_default().max(last - LISTED)..=last).filter_map(moment) {
            need.at.retain(|it| *it != moment);
            need.at.push(moment);
        }
        Ok(())
    }

    /// Returns how many operations the crash can move in a direction and still do the harm, if there is a limit.
    fn edge(&mut self, direction: isize) -> Result<Option<isize>, Failure> {
        let outside = if direction > 0 {
            "with a later crash"
        } else {
            "with an earlier crash"
        };
        let (mut fails, mut passes) = (0, None);
        while passes != Some(fails + 1) {
            let by = passes.map_or(fails + 1 + fails / 2, |passes| (fails + passes) / 2);
            let Some(state) = self
                .task
                .origin
                .recording
                .lossless(self.task.state.at, by * direction)
                .filter(|_| by <= REACH)
            else {
                return Ok(None);
            };
            match self.fails(&self.task.with(state), |fails| {
                if fails {
                    "with a crash at another such point"
                } else {
                    outside
                }
            })? {
                true => fails = by,
                false => passes = Some(by),
            }
        }
        Ok(Some(fails * direction))
    }
}

/// Returns a few states with such a crash: the likeliest to fail, from all over the recording.
fn some(all: &[(Class, Task)], need: &Need, fits: impl Fn(&Task) -> bool) -> Vec<Task> {
    let mut is_like = is_like(need);
    let mut like = Vec::from_iter(all.iter().filter(|it| is_like(&it.1) && fits(&it.1)));
    let best = like.iter().map(|it| it.0.rank).min();
    like.retain(|it| Some(it.0.rank) == best);
    like.iter()
        .rev()
        .step_by(like.len().div_ceil(ELSEWHERE).max(1))
        .map(|it| it.1.clone())
        .collect()
}
