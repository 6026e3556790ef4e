//! `schedule: crashes`: records one short run, and starts the servers on every directory that a crash could have left of it.
//!
//! ```text
//! record ─► origin ─► queue ─► trial, on each lab ─► work queue ─► keep
//!             ▲                  │
//!             └── its recovery ──┘
//! ```
//! `record` makes the first recording. An `origin` is a recording with its calls and faults, and makes a `crash` of each state. The `queue`
//! orders the states. A `trial_runner` is a lab whose nodes have a resident process, and `pool` adds labs while processors are idle. A `trial`
//! leaves the record of an ordinary run, so the ordinary checkers judge it. The `work_queue` counts the results, `diagnose` finds the cause
//! of each failure, and `keep` turns the smallest
//! trial of each bug into a run's folder.

mod crash;
mod diagnose;
mod keep;
mod origin;
mod pool;
mod queue;
mod record;
mod trial;
mod trial_runner;
mod work_queue;

use std::{
    path::Path,
    sync::{Arc, OnceLock},
    time::{Duration, Instant},
};

use agent::crashes::Ways;
use clients::settings::Settings;
use config::{Config, Crashes};
use exit::{Exit, Failure};
use generator::Seed;
use nemesis::{FaultSpec, Survive};
use output::ui::Ui;
use process::signals::{Hears, Signals, Wish};
use registry::RegisteredTarget;
use reports::RunMeta;
use runner::StopToken;

use self::{keep::Scratch, trial_runner::TrialRunner, work_queue::WorkQueue};
use super::drive::{AnalyzedRun, PreparedRun};

/// What all trials of a run have in common.
struct Plan<'a> {
    entry: &'a RegisteredTarget,
    config: &'a Config,
    options: &'a Crashes,
    seed: Seed,
    settings: &'a Settings,
    meta: RunMeta,
    ways: Ways,
    scratch: &'a Scratch,
    /// The time from which `run.time` counts. It covers the recording and the controls too.
    began: Instant,
    /// Ends all trials: at a signal, or at the first bug with `--fail-fast`.
    stop: StopToken,
    relay: &'a SignalRelay,
    ui: &'a Arc<Ui>,
}

impl Plan<'_> {
    /// Returns the time in which a chore, a control or a trial may still begin.
    fn left(&self) -> Duration {
        self.config.run.time.0.saturating_sub(self.began.elapsed())
    }
}

/// Passes a signal on to the trials. The first one lets a failure be seen through.
struct SignalRelay {
    stop: StopToken,
    /// Each trial that waits for a failing server, or examines its failure, holds a copy.
    examining: Arc<()>,
    wished: OnceLock<Instant>,
}

impl Hears for SignalRelay {
    fn wish(&self, _: Wish, _: Exit) {
        if self.wished.set(Instant::now()).is_err() || Arc::strong_count(&self.examining) == 1 {
            self.stop.stop();
        }
    }
}

impl SignalRelay {
    /// Returns whether no further trial may begin, and ends those that have had their time.
    fn is_closing(&self) -> bool {
        if self.wished.get().is_some_and(|at| {
            Arc::strong_count(&self.examining) == 1 || at.elapsed() > Duration::from_secs(30)
        }) {
            self.stop.stop();
        }
        self.stop.is_stopped() || self.wished.get().is_some()
    }
}

/// Makes the run. `runs` is the folder of all runs.
pub(super) fn run(
    ready: PreparedRun,
    entry: &RegisteredTarget,
    runs: &Path,
    ui: &Arc<Ui>,
) -> Result<AnalyzedRun, Failure> {
    let PreparedRun {
        config,
        seed,
        meta,
        dir,
        cluster,
        service,
        settings,
        later,
        ..
    } = ready;
    let signals = Signals::watch()?;
    let relay = Arc::new(SignalRelay {
        stop: StopToken::new(),
        examining: Arc::default(),
        wished: OnceLock::new(),
    });
    signals.tell(&relay);
    let scratch = Scratch::new()?;
    let mut plan = Plan {
        entry,
        config: &config,
        options: config
            .schedule
            .crashes()
            .expect("the schedule is `crashes`"),
        seed,
        settings: &settings,
        meta,
        ways: ways(&config),
        scratch: &scratch,
        began: Instant::now(),
        stop: relay.stop.clone(),
        relay: &relay,
        ui,
    };
    plan.go_on()?;
    let mut runner = TrialRunner::new(&plan, cluster, service, later)?;
    let work_queue = match &plan.options.state {
        Some(state) => {
            control::interrupt::forbid();
            keep::again(&mut plan, &mut runner, state, &dir)?
        }
        None => {
            let recorded = record::record(&mut plan, &mut runner, &dir)?;
            // A wait that is cut short would look like a server that does not recover.
            control::interrupt::forbid();
            let work_queue = WorkQueue::new(&plan);
            pool::work(&plan, &mut runner, &work_queue, recorded)?;
            work_queue
        }
    };
    keep::conclude(work_queue, dir, runs, &signals, ui)
}

/// Returns the ways in which the faults of a configuration let a crash go.
fn ways(config: &Config) -> Ways {
    let mut ways = Ways::default();
    for track in &config.faults.0 {
        let FaultSpec::LoseUnsynced(loss) = &track.fault else {
            ways.kill = true;
            continue;
        };
        let has = |any: &[Survive]| {
            loss.survive.is_empty() || loss.survive.iter().any(|it| any.contains(it))
        };
        ways.writes |= has(&[Survive::None, Survive::Prefix, Survive::Torn, Survive::Any]);
        ways.names |= has(&[Survive::NoNames]);
        ways.files |= has(&[Survive::Prefix, Survive::Any]);
        ways.torn |= has(&[Survive::Torn]);
    }
    ways
}
