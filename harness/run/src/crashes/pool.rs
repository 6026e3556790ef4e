//! Lets several labs try states. Servers that start often wait, for an election say, so there may be more labs than processors.

use std::{
    cell::{OnceCell, RefCell},
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicUsize, Ordering::Relaxed},
    },
    time::{Duration, Instant},
};

use agent::crashes::State;
use analysis::{headroom, health::Data};
use checkers::health::NO_RECOVERY;
use exit::Failure;
use process::{bug_report, idle::Idle};

use super::{
    Plan,
    crash::{Crash, Stage},
    diagnose, keep,
    origin::Origin,
    record::Recorded,
    trial::{Attempt, End, Tried},
    trial_runner::TrialRunner,
    work_queue::{TrialCost, WorkQueue},
};
use crate::provision::{Provisioned, provision};

/// How often the progress is shown.
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// The time over which idle processors are counted.
const IDLE_WINDOW: Duration = Duration::from_millis(400);
/// The share of a processor that must be idle for a further lab.
const IDLE: f64 = 0.4;
/// The largest number of labs for each processor.
const LABS: usize = 8;
/// The memory that must be free for each node of a further lab.
const MEMORY: u64 = 1 << 30;
/// A trial is slow if it takes this much longer than ten starts.
const SLOW: Duration = Duration::from_secs(1);

/// Tries the states of the first recording, and those of their recoveries.
pub(super) fn work(
    plan: &Plan<'_>,
    runner: &mut TrialRunner,
    work_queue: &WorkQueue,
    recorded: Recorded,
) -> Result<(), Failure> {
    let Recorded {
        origin,
        own,
        data,
        has_ended,
    } = recorded;
    plan.ui.phase("states", plan.left());
    let operations = origin.recording.operations() as u64;
    {
        let tally = &mut work_queue.lock().tally;
        (tally.operations, tally.labs) = (operations, 1);
        let empty = (operations == 0).then(|| "the recording has no file operation".to_owned());
        let of_recording = |what: &String| format!("in the recording, {what}");
        tally.doubt(data.doubt().or(empty));
        let ended = own
            .violent_end
            .as_ref()
            .filter(|_| !matches!(own.end, End::Failed(_)));
        tally.doubt(ended.map(of_recording));
        tally
            .notes
            .extend(own.started_again.iter().map(of_recording));
    }
    // States that lack the data would accuse a correct server.
    if operations == 0 || !matches!(data, Data::OnDisk | Data::Nowhere) {
        return keep::offer(plan, runner, work_queue, own, None);
    }
    // If a state has the bug of the restart, it is the better report, because it can be tried again.
    let mut own = Some(own);
    let later = own.take_if(|it| has_ended && matches!(it.end, End::Failed(_)));
    own.map_or(Ok(()), |it| keep::offer(plan, runner, work_queue, it, None))?;
    let worked = explore(plan, runner, work_queue, origin);
    later.map_or(Ok(()), |it| keep::offer(plan, runner, work_queue, it, None))?;
    match worked {
        // A violation is never masked by a later error.
        Err(failure) if !work_queue.lock().bugs.is_empty() => {
            plan.ui.warn(&failure.message);
            Ok(())
        }
        worked => worked,
    }
}

/// Finds out by controls what the servers can do on new directories. Returns a note if the first start is not fully tested.
fn find_early_stage(
    plan: &Plan<'_>,
    runner: &mut TrialRunner,
    work_queue: &WorkQueue,
    origin: &mut Origin,
) -> Result<Option<&'static str>, Failure> {
    if plan
        .options
        .cause
        .as_ref()
        .is_some_and(|it| !it.first_start)
    {
        return Ok(None);
    }
    let processes = runner.service.system().processes();
    if processes.is_some_and(|it| it.installs_data()) {
        return Ok(Some("the first start runs an installer, and is not cut"));
    }
    for stage in [Stage::Unprepared, Stage::Unformed] {
        if plan.left().is_zero() {
            return Ok(None);
        }
        let tried = control(plan, runner, origin, &origin.recording.beginning(), stage)?;
        // A cluster that needs further steps may refuse to start or to serve, but nothing worse.
        let wrong = match &tried.end {
            End::Passed => {
                origin.early = Some(stage);
                return Ok((stage == Stage::Unformed).then_some("a new cluster needs further steps, so after a crash in its first start, the servers only have to start"));
            }
            End::Failed(mark) if mark.code != NO_RECOVERY && !mark.is_documented() => {
                Some(&tried.title)
            }
            _ => tried.violent_end.as_ref(),
        };
        let doubt = wrong.map(|what| format!("a control on new directories has failed: {what}"));
        work_queue.lock().tally.doubt(doubt);
    }
    Ok(Some(
        "the servers do not start by themselves on new directories, so their first start is not cut",
    ))
}

/// Makes the controls and the trials.
fn explore(
    plan: &Plan<'_>,
    runner: &mut TrialRunner,
    work_queue: &WorkQueue,
    mut origin: Origin,
) -> Result<(), Failure> {
    let (began, nodes) = (Instant::now(), runner.cluster.nodes().len());
    let mut notes = Vec::from_iter(find_early_stage(plan, runner, work_queue, &mut origin)?);
    if plan.left().is_zero() {
        let note = "the recording and the controls have taken all of run.time";
        work_queue.lock().tally.notes.push(note.to_owned());
        return Ok(());
    }
    notes.extend(origin.recording.has_mappings().then_some("the servers write through memory mappings, so kills are not tried while such a file exists"));
    notes.extend(origin.recording.is_sampled().then_some("at times, hundreds of files, names or sizes were not synced; only a sample of the states from those times is counted and tried"));
    let (origin, usual) = (Arc::new(origin), runner.usual);
    let tally =
        |change: &dyn Fn(&mut analysis::crashes::Tally)| change(&mut work_queue.lock().tally);
    let (coming, is_stuck) = (AtomicUsize::new(0), AtomicBool::new(false));
    let has_sought = AtomicBool::new(false);
    let further = || {
        let made = further_runner(plan, work_queue, &origin, usual);
        coming.fetch_sub(1, Relaxed);
        match made {
            Ok((_lab, mut runner)) => {
                tally(&|it| it.labs += 1);
                try_states(plan, &mut runner, work_queue)
            }
            Err(failure) => {
                if !is_stuck.swap(true, Relaxed)
                    && !plan.stop.is_stopped()
                    && !work_queue.lock().is_over
                {
                    plan.ui
                        .note(&format!("no further labs are used: {}", failure.message));
                }
                Ok(())
            }
        }
    };
    let closing = |work: &mut dyn FnMut() -> Result<(), Failure>| {
        bug_report::caught(work)
            .and_then(|done| done)
            .inspect_err(|_| work_queue.close())
    };
    let processors = std::thread::available_parallelism().map_or(1, usize::from);
    let worked = std::thread::scope(|scope| {
        let mut threads = vec![scope.spawn(|| {
            closing(&mut || {
                // A sample may lack the states of a cause that is sought.
                let time = match plan.options.cause {
                    Some(_) => Duration::MAX,
                    None => plan.left() / 2,
                };
                let (tasks, is_sample) = origin.tasks(plan.ways, time);
                if is_sample {
                    work_queue.lock().tally.is_sample = true;
                }
                let tasks = diagnose::seek(plan, tasks);
                has_sought.store(tasks.iter().any(|it| it.0.is_sought), Relaxed);
                work_queue.open(tasks, plan.left());
                try_states(plan, runner, work_queue)
            })
        })];
        let mut idle = Idle::now();
        while !threads.iter().all(|one| one.is_finished()) {
            let (tally, is_over, waiting) = {
                let shared = work_queue.lock();
                (shared.tally.clone(), shared.is_over, shared.waiting())
            };
            plan.ui.states(tally.tried, tally.states, &tally.words());
            let has_room =
                || headroom::left().is_none_or(|left| left > MEMORY * (nodes as u64 + 1));
            let more = match (plan.options.labs, idle.over(IDLE_WINDOW)) {
                _ if is_over || tally.states == 0 || is_stuck.load(Relaxed) => 0,
                (Some(labs), _) => labs.get() - threads.len(),
                (None, Some(idle)) if coming.load(Relaxed) == 0 && has_room() => {
                    // Other work takes the processor from labs that wait for a server which may never serve.
                    ((idle + 1.0 - IDLE) as usize)
                        .max(usize::from(waiting >= threads.len()))
                        .min(threads.len())
                        .min(LABS * processors - threads.len())
                }
                (None, _) => 0,
            };
            coming.fetch_add(more, Relaxed);
            threads.extend((0..more).map(|_| scope.spawn(|| closing(&mut || further()))));
            if plan.relay.is_closing() {
                work_queue.close();
            }
            std::thread::sleep(POLL_INTERVAL);
        }
        threads.into_iter().try_for_each(|one| {
            one.join()
                .unwrap_or_else(|panic| std::panic::resume_unwind(panic))
        })
    });
    tally(&|it| {
        it.seconds = began.elapsed().as_secs_f64();
        it.notes.extend(notes.iter().map(|it| (*it).to_owned()));
    });
    if let Some(cause) = &plan.options.cause {
        judge_search(
            work_queue,
            &origin,
            has_sought.into_inner(),
            cause.needs.len() > 1,
        );
    }
    worked
}

/// Says what a pass is worth if the run has looked for a cause. A fix may remove the very operation, but the work must have been done.
fn judge_search(work_queue: &WorkQueue, origin: &Origin, has_sought: bool, needs_two: bool) {
    let shared = &mut *work_queue.lock();
    let undone = origin.faults.iter().find(|it| !it.ok);
    let passed = shared.sought[usize::from(needs_two)..].iter().sum::<u64>();
    // The first crash of two may still be possible, while its recovery no longer does what the second one struck.
    let is_second_gone = needs_two && shared.sought[0] > 0 && !shared.has_sought_in_recovery;
    match (has_sought && !is_second_gone, passed, undone) {
        _ if !shared.bugs.is_empty() => {}
        (true, 0, _) => shared
            .tally
            .doubt(Some("no state of the cause has passed".to_owned())),
        (true, passed, _) => shared.tally.notes.push(format!(
            "states like those of the cause that have passed: {passed}"
        )),
        (false, _, Some(chore)) => shared.tally.doubt(Some(format!(
            "the recording has no state of the cause, and {} had no effect",
            chore.what
        ))),
        (false, _, None) => shared.tally.is_cause_gone = true,
    }
}

/// Tries a state in which nothing is lost. Before the servers have ever worked, they get only their usual time.
fn control(
    plan: &Plan<'_>,
    runner: &mut TrialRunner,
    origin: &Origin,
    state: &State,
    stage: Stage,
) -> Result<Tried, Failure> {
    let attempt = Attempt {
        fillings: origin.recording.fillings(state),
        crash: origin.crash(state, stage, &plan.meta.nodes),
        twin: None,
        journal: &origin.journal,
        records: false,
        gate: &|_, _| (stage != Stage::Working).then_some(End::PutOff),
    };
    let tried = runner.try_state(plan, &attempt)?;
    plan.ui
        .aside(&format!("control, {stage:?}: {:?}", tried.end));
    Ok(tried)
}

/// Makes a further lab, which only this thread and its threads reach. It must work on the data of the first.
fn further_runner(
    plan: &Plan<'_>,
    work_queue: &WorkQueue,
    origin: &Origin,
    usual: Duration,
) -> Result<(impl Sized, TrialRunner), Failure> {
    let mut config = plan.config.clone();
    config.cluster.is_further = true;
    let Provisioned {
        held,
        cluster,
        service,
        later,
        ..
    } = provision(plan.entry, &config, &plan.ui.muted())?;
    service.system().install(&cluster)?;
    let mut runner = TrialRunner::new(plan, cluster, service, later)?;
    let is_needed = || match work_queue.lock().is_over {
        true => Err(Failure::infrastructure("the trials are over")),
        false => plan.go_on(),
    };
    is_needed()?;
    runner.form(plan, &is_needed)?;
    is_needed()?;
    runner.usual = usual;
    let tried = control(
        plan,
        &mut runner,
        origin,
        &origin.recording.end(),
        Stage::Working,
    )?;
    if tried.end == End::Passed {
        return Ok((held, runner));
    }
    let tally = &mut work_queue.lock().tally;
    tally.has_failed_control = true;
    let ended = tried.violent_end.as_ref();
    let doubt = ended.map(|what| format!("in the control of a further lab, {what}"));
    tally.doubt(doubt);
    Err(Failure::infrastructure(
        "their servers do not pass on the data of the first lab",
    ))
}

/// Tries one state after the other.
fn try_states(
    plan: &Plan<'_>,
    runner: &mut TrialRunner,
    work_queue: &WorkQueue,
) -> Result<(), Failure> {
    let nodes = &plan.meta.nodes;
    while let Some((class, task)) = work_queue.take() {
        let (began, origin, state) = (Instant::now(), &task.origin, &task.state);
        let stage = origin.stage(state).expect("other states are not tasks");
        let twin = state
            .twin
            .as_ref()
            .map(|twin| move || origin.crash(twin, stage, nodes));
        let (awaited, held) = (RefCell::new(None), OnceCell::new());
        let hold = || _ = held.get_or_init(|| Arc::clone(&plan.relay.examining));
        let gate = |crash: &Crash, shape: &str| {
            let trouble = (shape.to_owned(), crash.loses_power());
            // A trial that has waited once is seen through.
            let end = (awaited.borrow().is_none())
                .then(|| work_queue.gate(&class, &trouble, task.is_due, nodes.len() == 1))?;
            hold();
            awaited.replace(end.is_none().then_some(trouble));
            end
        };
        let attempt = Attempt {
            fillings: origin.recording.fillings(state),
            crash: origin.crash(state, stage, nodes),
            twin: twin.as_ref().map(|it| it as _),
            journal: &origin.journal,
            records: origin.after.is_none()
                && plan
                    .options
                    .cause
                    .as_ref()
                    .is_none_or(|it| it.needs.len() > 1),
            gate: &gate,
        };
        let mut tried = runner.try_state(plan, &attempt)?;
        let further = diagnose::seek(plan, tried.further(plan, &task));
        let (fillings, time) = (attempt.fillings, began.elapsed());
        if tried.end != End::Passed {
            let what = tried
                .crash
                .as_ref()
                .and_then(|it| it.faults.last())
                .map_or("", |it| &it.what);
            plan.ui.aside(&reports::escape::inert(
                &format!("{what}: {:?}", tried.end),
                1000,
            ));
        }
        let cost = TrialCost {
            trouble: awaited.take(),
            time,
            is_slow: time > runner.usual * 10 + SLOW,
        };
        work_queue.finish(class.clone(), task.clone(), &tried, cost, further);
        let Some(mark) = work_queue.mark(&tried).filter(|it| !it.is_documented()) else {
            keep::offer(plan, runner, work_queue, tried, Some(&fillings))?;
            continue;
        };
        hold();
        diagnose::examine(
            plan,
            runner,
            work_queue,
            class.clone(),
            task.clone(),
            tried,
            mark,
        )?;
    }
    Ok(())
}
