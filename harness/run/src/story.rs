//! Tells a story in place of the workload and its faults. The interpreter carries out what each step does to the nodes, and the
//! [`StoryRun`] makes its calls. A search is a story beside clients that it does not steer.

mod clients;
pub(crate) mod search;

use std::{
    sync::{Arc, atomic::Ordering},
    time::Instant,
};

use ::clients::ClientPool;
use exit::Failure;
use nemesis::{
    Coverage, Switch,
    story::{Step, StepRecord, Story, StoryInterpreter, StorySetup, Tally, Verb},
};
use process::bug_report;
use reports::Window;
use runner::blocking;

pub(super) use self::clients::Clients;
use super::{
    context::RunContext,
    episodes::{StoryRun, with_switch},
};

/// The clients' part of the steps of a story.
pub(super) trait StepCalls<'a> {
    fn interpreter(&mut self) -> &mut StoryInterpreter<'a>;

    /// Makes the calls of a step. Returns false if more steps would only hide what has gone wrong.
    fn call(&mut self, step_record: &mut StepRecord, nodes: &[usize]) -> bool;
}

/// Tells the story, and returns the time that it took.
pub(super) async fn play(
    context: &Arc<RunContext>,
    story: &Story,
    clients: &mut dyn ClientPool,
) -> Result<Window, Failure> {
    let (own, story, from) = (
        Arc::clone(context),
        story.clone(),
        context.monitor.clock.now(),
    );
    context.monitor.ui.note(&story.manner());
    clients.expect_writes();
    let (clients, calling) = clients::lend(context, clients);
    let telling = blocking(move || {
        let tell = |switch| tell(&own, &story, switch, &clients);
        let step_record = bug_report::caught(|| match story.wants_switch() {
            true => with_switch(&own, tell),
            false => tell(None),
        });
        step_record.flatten()
    });
    let (step_record, called) = tokio::join!(telling, calling);
    called?;
    step_record.map(|()| Window {
        from,
        until: context.monitor.clock.now(),
    })
}

fn tell(
    context: &RunContext,
    story: &Story,
    switch: Option<Switch>,
    clients: &Clients,
) -> Result<(), Failure> {
    let (monitor, is_over) = (&context.monitor, || context.enough.is_stopped());
    let (began, is_quiet) = (Instant::now(), !story.has_episodes());
    let setup = StorySetup {
        story,
        faults: &context.config.faults,
        seed: context.seed,
        settle: context.settle,
        is_over: &is_over,
        written: &|| clients.client_control().written(),
    };
    let interpreter =
        StoryInterpreter::new(&context.injector, switch, setup).map_err(Failure::usage)?;
    let mut story_run = StoryRun::new(context, story, clients, interpreter);
    let (mut tally, mut steps) = (Tally::default(), 0);
    let mut record = |step_record: &StepRecord| {
        tally.add(step_record);
        steps += 1;
        Ok(monitor.dir.append_json(StepRecord::FILE, step_record)?)
    };
    let progress = context
        .progress
        .get_or_init(|| story_run.interpreter.progress().clone());
    let taken = match story_run.open() {
        true => take_steps(context, began, &mut story_run, &mut record),
        false => Ok(false),
    };
    let (goes_on, mut written) = (!matches!(taken, Ok(false)), taken.map(drop));
    if !goes_on && !is_over() {
        // The step of a quiet story is complete before the look at its effects.
        if !is_quiet {
            progress.miss("the cluster was not well");
        }
        monitor
            .ui
            .note("the scenario ends here, because the cluster is not well");
    }
    if goes_on
        && !is_over()
        && let Some(step_record) = story_run.interpreter.last_change()
    {
        match story.steps() {
            // The record of a written story has only its own steps, so that a repetition takes the same.
            Some(_) => tally.add(&step_record),
            None => written = written.and(record(&step_record)),
        }
    }
    // The end of the run tries again, and reports what stays.
    let _ = story_run.interpreter.close();
    // A late answer may be just what a written story is about.
    if story.steps().is_none() {
        clients.halt();
    }
    story_run.interpreter.review(!context.stop.is_stopped());
    context.further_rest.store(false, Ordering::Relaxed);
    if let Some(coverage) = story_run.interpreter.coverage() {
        monitor.dir.write_json(Coverage::FILE, &coverage)?;
    }
    let (time, failover) = (
        began.elapsed().as_secs_f64(),
        story_run.interpreter.failover().as_millis(),
    );
    monitor.ui.note(&match is_quiet {
        true => format!("scenario: {steps} steps; {} lists them", StepRecord::FILE),
        false => format!(
            "scenario: {tally} in {time:.0} s; T was {failover} ms; {} lists the steps",
            StepRecord::FILE
        ),
    });
    written
}

/// Takes one step after the other, until the story or the run ends. Returns false if the calls have shown that the cluster is not well.
fn take_steps(
    context: &RunContext,
    began: Instant,
    calls: &mut dyn StepCalls<'_>,
    record: &mut dyn FnMut(&StepRecord) -> Result<(), Failure>,
) -> Result<bool, Failure> {
    let (ui, progress) = (&context.monitor.ui, calls.interpreter().progress().clone());
    let skipped = |step: &Step| {
        ui.note(&format!(
            "the step `{step}` makes no sense here, and is left out"
        ))
    };
    let mut goes_on = true;
    while goes_on
        && !calls.interpreter().is_over()
        && let Some(step) =
            (calls.interpreter()).next_step(began.elapsed() < context.time(), &skipped)
    {
        if step.needs_switch() && !calls.interpreter().has_switch() {
            progress.miss("only a lab of the run's own has a switch");
            continue;
        }
        let Ok(mut acted) = calls.interpreter().take(step).inspect_err(|why| {
            progress.miss(why);
            ui.warn(&format!("the scenario ends here, because {why}"))
        }) else {
            break;
        };
        if let Verb::Episode(_) = acted.record.step.verb {
            ui.line(&acted.record.step.to_string());
        }
        if !acted.nodes.is_empty() {
            goes_on = calls.call(&mut acted.record, &acted.nodes);
        }
        if acted.is_recorded {
            record(&acted.record)?;
        }
    }
    Ok(goes_on)
}
