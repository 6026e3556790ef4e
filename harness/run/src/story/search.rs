//! The clients' part of `schedule: search`. They work at their own rate, so any workload will do. An episode ends when the health check passes.

use std::{
    sync::{Arc, atomic::Ordering},
    time::{Duration, Instant},
};

use clients::ClientPool;
use control::Illness;
use exit::Failure;
use nemesis::{
    Coverage, Search,
    story::{StepRecord, Story, StoryInterpreter, StorySetup, Verb},
};
use reports::Window;
use runner::blocking;

use super::{StepCalls, take_steps};
use crate::context::RunContext;

/// The number of episodes after which the data of the nodes is compared.
const COMPARE_EVERY: usize = 5;
/// The time that the clients get on a healthy system before the next episode.
const REST: Duration = Duration::from_millis(150);
/// How many times its recovery time the system gets after an episode.
const RECOVERY_FACTOR: u32 = 2;
/// The longest time by which a follower stays cut off for longer, to fall far behind.
const LONGEST_LAG: Duration = Duration::from_secs(15);

struct SearchRun<'a> {
    context: &'a RunContext,
    interpreter: StoryInterpreter<'a>,
    /// Whether the system has failed its health check under load, and passed it without.
    is_overloaded: bool,
}

/// Searches while the clients work, and returns the time that it took.
pub(crate) async fn play(
    context: &Arc<RunContext>,
    options: &Search,
    clients: &mut dyn ClientPool,
) -> Result<Window, Failure> {
    let (own, options) = (Arc::clone(context), options.clone());
    let faults = blocking(move || search(&own, &options).map_err(|it| it.message));
    context.work_beside(clients, faults).await
}

/// Searches until the time is up, the strikes are made, or the system is unwell. Ends the workload with the search.
fn search(context: &RunContext, options: &Search) -> Result<(), Failure> {
    let began = Instant::now();
    let is_over = || context.enough.is_stopped() || began.elapsed() >= context.time();
    let setup = StorySetup {
        story: &Story::search(options),
        faults: &context.config.faults,
        seed: context.seed,
        settle: context.settle,
        is_over: &is_over,
        written: &|| 0,
    };
    let mut run = SearchRun {
        context,
        interpreter: StoryInterpreter::new(&context.injector, None, setup)
            .map_err(Failure::usage)?,
        is_overloaded: false,
    };
    let _ = run.save();
    let taken = take_steps(context, began, &mut run, &mut |_| Ok(()));
    // The end of the run tries again, and reports what stays.
    let _ = run.interpreter.close();
    run.interpreter.review(true);
    context.enough.stop();
    let mut coverage = run.save()?;
    coverage.moments.retain(|_, it| it.seen > 0);
    context.monitor.ui.note(&format!(
        "search: {} rounds; {}; {} lists them",
        coverage.episodes.len(),
        reports::hunt::Moments::of(&store::publish::hunts::map(&coverage)).words(),
        Coverage::FILE,
    ));
    taken.map(drop)
}

impl<'a> StepCalls<'a> for SearchRun<'a> {
    fn interpreter(&mut self) -> &mut StoryInterpreter<'a> {
        &mut self.interpreter
    }

    fn call(&mut self, step_record: &mut StepRecord, _: &[usize]) -> bool {
        match (&step_record.step.verb, step_record.step.lasting) {
            (Verb::Calls(calls), Some(least)) => self.await_calls(*calls, least.of(Duration::ZERO)),
            (Verb::Settle, _) => return self.end_episode(),
            _ => {}
        }
        true
    }
}

impl SearchRun<'_> {
    /// Writes the table of moments, and returns it.
    fn save(&self) -> Result<Coverage, Failure> {
        let coverage = self.interpreter.coverage().unwrap_or_default();
        (self.context.monitor.dir).write_json(Coverage::FILE, &coverage)?;
        Ok(coverage)
    }

    /// Waits for the `least` time, and then for as long as the rest of these calls should take.
    fn await_calls(&self, calls: u32, least: Duration) {
        let succeeded = || self.context.counters.snapshot().outcomes.ok;
        let before = succeeded();
        self.interpreter.sleep(least);
        let made = succeeded() - before;
        let more = least.mul_f64(u64::from(calls).saturating_sub(made) as f64 / made.max(1) as f64);
        // At a low rate the follower would not fall far enough behind anyway.
        if more < LONGEST_LAG * 2 {
            self.interpreter.sleep(more.min(LONGEST_LAG));
        }
    }

    /// Waits until the system is well, and learns from the episode. Returns false if more faults would only hide what has gone wrong.
    fn end_episode(&mut self) -> bool {
        let (context, is_well) = (self.context, self.recovers());
        self.interpreter.review(true);
        // The end of the search writes the table again, and reports an error.
        let episodes = self.save().map_or(0, |it| it.episodes.len());
        let why = match episodes % COMPARE_EVERY == COMPARE_EVERY - 1 {
            _ if self.interpreter.is_over() => return false,
            _ if !is_well => "the system has not recovered from the last faults",
            true if context.at_rest(|| context.monitor.differs(&context.enough)) => {
                "the nodes hold different data"
            }
            _ => {
                self.interpreter.sleep(REST);
                return true;
            }
        };
        (context.monitor.ui).note(&format!("{why}, so the search ends here"));
        false
    }

    /// Waits until the system is healthy. A process that has ended is reported, which ends the run unless a fault excuses it. In that case
    /// the process is started again. A system that seems unwell is also asked without load, because it may only be too busy.
    fn recovers(&mut self) -> bool {
        let RunContext {
            injector,
            settle,
            enough,
            ..
        } = self.context;
        let (until, mut pauses) = (
            Instant::now() + *settle * RECOVERY_FACTOR,
            self.is_overloaded,
        );
        let is_late = || self.interpreter.is_over() || Instant::now() >= until;
        while !is_late() && injector.revive_all(&|| enough.is_stopped()).is_some() {
            self.context.further_rest.store(pauses, Ordering::Relaxed);
            let health = injector.health(*settle, &is_late);
            self.context.further_rest.store(false, Ordering::Relaxed);
            match health {
                Some(Ok(())) => {
                    self.is_overloaded = pauses;
                    return true;
                }
                Some(Err(Illness::Loss(_))) => return false,
                _ => self.interpreter.sleep(REST),
            }
            pauses = true;
        }
        false
    }
}
