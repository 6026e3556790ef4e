//! Steps 7 and 8 of a run: clients run the workload while faults are injected, everything is healed, and the final state is read. Then the
//! record is analysed.
//!
//! ```text
//! workload and faults, at the same time ─► heal everything ─► settle ─► final reads ─► digests ─► logs ─► judge
//! ```

use std::{
    collections::BTreeMap,
    sync::Arc,
    time::{Duration, Instant},
};

use analysis::{health::Health, judge::RunRecord, record::Record};
use clients::settings::Settings;
use config::{Config, Schedule, Sweep};
use control::{Cluster, Command};
use exit::Failure;
use generator::Seed;
use kit::{Lacks, Service};
use nemesis::{Arrangement, Capabilities, DeadMan, WatchedMoments};
use nodes::cluster::namespaces::Space;
use output::{ui::Ui, unwritten};
use process::signals::Signals;
use reports::{Report, RunMeta, account::Account};
use runner::{
    RunClock, StopToken,
    store::{META, RunDir},
};
use store::recorded::logs;

use super::{
    account,
    context::RunContext,
    judge::judge,
    log_follower::{LogFollower, Positions},
    planned,
    recover::{WorkloadOutcome, recover},
    search, story, together,
};

/// A run that is ready to start: everything is deployed, and no calls have been made.
pub(crate) struct PreparedRun {
    /// The configuration.
    pub(crate) config: Config,
    /// The seed of all random decisions.
    pub(crate) seed: Seed,
    /// What is known about the run so far.
    pub(crate) meta: RunMeta,
    /// The directory that records the run.
    pub(crate) dir: RunDir,
    /// The nodes.
    pub(crate) cluster: Cluster,
    /// The system on the nodes, with its clients.
    pub(crate) service: Service,
    /// The run's data on the servers, if the run uses existing servers instead of deploying its own.
    pub(crate) space: Option<Space>,
    /// What can be learnt only from the running servers.
    pub(crate) later: super::provision::PendingFacts,
    /// What `nemesis::preflight` found out about the nodes: which tools faults can use there.
    pub(crate) capabilities: Capabilities,
    /// The timers on the nodes that undo the faults if schism dies. Some runs have no timers.
    pub(crate) deadman: DeadMan,
    /// The commands that mount the filesystems of each node again after a reboot.
    pub(crate) mounts: BTreeMap<String, Vec<Command>>,
    /// How far the logs have been searched.
    pub(crate) logs_read: Positions,
    /// The settings of the workload.
    pub(crate) settings: Settings,
    /// The workload's operations that the target does not support. They are determined after the target has started.
    pub(crate) lacks: Lacks,
    /// The further workloads, once the target is prepared for them.
    pub(crate) beside: Vec<together::Prepared>,
    /// What the run is asked for.
    pub(crate) asked: Account,
}

/// A run that is over.
pub(crate) struct AnalyzedRun {
    /// The report of the run.
    pub(crate) report: Report,
    /// The errors in the test infrastructure, as opposed to errors of the system under test.
    pub(crate) broken: Vec<String>,
    /// True if a fault could not be undone.
    pub(crate) unhealed: bool,
    /// The error that ended the run early, if any. After such an error, the report's verdict counts only if it shows a violation.
    pub(crate) failure: Option<Failure>,
    /// The directory that records the run.
    pub(crate) dir: RunDir,
    /// Further runs that this one has made, each with another bug. They are not sealed yet.
    pub(crate) others: Vec<(RunDir, Report)>,
}

/// A run whose system is up.
pub(crate) struct Started {
    pub(crate) ready: PreparedRun,
    pub(crate) watched_moments: WatchedMoments,
    /// The error with which a crash has kept the workload from being prepared. Only the nodes are judged then.
    pub(crate) unprepared: Option<Failure>,
}

impl Started {
    /// Returns the combinations of options for which the workload is repeated, if there are any.
    pub(crate) fn sweep(&self) -> Option<&Sweep> {
        match &self.ready.config.schedule {
            Schedule::Sweep(sweep) if self.unprepared.is_none() => Some(sweep),
            _ => None,
        }
    }
}

/// A run whose last call has ended. Its system is still up.
pub(crate) struct Recorded {
    runtime: tokio::runtime::Runtime,
    driven: WorkloadOutcome,
    follower: LogFollower,
    dir: RunDir,
    meta: RunMeta,
    cluster: Cluster,
    system: Arc<dyn control::System>,
    began: Instant,
    /// Whether further runs will use the system.
    has_turns: bool,
}

/// Runs the workload and the faults, heals them, and makes the final reads. Blocks, and creates its own async runtime.
pub(crate) fn workload(started: Started, ui: &Arc<Ui>) -> Result<Recorded, Failure> {
    let Started {
        ready,
        watched_moments,
        unprepared,
    } = started;
    // From here on, commands apply and undo faults.
    control::interrupt::forbid();
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .enable_all()
        .thread_name("schism")
        .build()
        .map_err(|e| Failure::infrastructure(format!("cannot start threads: {e}")))?;
    let signals = Signals::watch()?;
    let stop = signals.stop().clone();
    let dir = ready.dir.clone();
    let (cluster, system) = (ready.cluster.clone(), Arc::clone(ready.service.system()));
    let mut meta = ready.meta.clone();
    // All times are relative to this moment. Write its wall-clock time to disk now, so that it is known even if schism is killed.
    let clock = RunClock::start();
    meta.zero = Some(chrono::Utc::now());
    dir.write_json(META, &meta)?;
    let began = Instant::now();
    let has_turns = matches!(ready.config.schedule, Schedule::Sweep(_));
    let driving = drive(
        ready,
        watched_moments,
        unprepared,
        clock,
        Arc::clone(ui),
        stop.clone(),
    );
    let (driven, follower) = runtime
        .block_on(runtime.spawn(driving))
        .unwrap_or_else(|panic| std::panic::resume_unwind(panic.into_panic()))?;
    Ok(Recorded {
        runtime,
        driven,
        follower,
        dir,
        meta,
        cluster,
        system,
        began,
        has_turns,
    })
}

/// Collects the logs, and checks the history.
pub(crate) fn analyze(recorded: Recorded, ui: &Ui) -> Result<AnalyzedRun, Failure> {
    let Recorded {
        runtime: _runtime,
        driven,
        follower,
        dir,
        mut meta,
        cluster,
        system,
        began,
        has_turns,
    } = recorded;
    let signals = Signals::watch()?;
    let stop = signals.stop();
    ui.phase("logs", Duration::ZERO);
    let mut broken = driven.broken;
    follower.search_all();
    broken.extend(logs::collect(&cluster, &*system, &dir));
    broken.extend(system.complaints());
    for remark in system.remarks() {
        ui.note(&remark);
    }
    if system.upgrades().is_some() {
        meta.target_version = system.version(&cluster).ok().or(meta.target_version);
    }
    meta.phases = driven.phases;
    meta.ended = driven.ended;
    meta.interrupted = stop.is_stopped() || driven.failure.is_some();
    meta.duration = history::Nanos(began.elapsed().as_nanos() as u64);
    // Continue even if this write fails. A full disk must not hide a violation that is already recorded.
    broken.extend(dir.write_json(META, &meta).err().map(unwritten::note));

    ui.phase("check", Duration::ZERO);
    let check = || {
        let circumstances = RunRecord {
            windowed_result: driven.windowed_result.clone(),
            ..circumstances(&dir, meta.clone())?
        };
        judge(&dir, circumstances, &signals)
    };
    let (mut report, mut unsaved) = check()?;
    // An orderly stop would change the data that shows a finding.
    let may_stop =
        report.findings.is_empty() && !(meta.interrupted || driven.unhealed || has_turns);
    if may_stop && driven.monitor.last_stop() | follower.search_all() {
        broken.extend(logs::collect(&cluster, &*system, &dir));
        (report, unsaved) = check()?;
    }
    broken.extend(unsaved.into_iter().map(unwritten::note));
    Ok(AnalyzedRun {
        report,
        broken,
        unhealed: driven.unhealed,
        failure: driven.failure,
        dir,
        others: Vec::new(),
    })
}

/// Reads what a run has recorded besides its calls.
pub(super) fn circumstances(dir: &RunDir, meta: RunMeta) -> Result<RunRecord, Failure> {
    Ok(RunRecord {
        messages: logs::messages(dir.path(), &meta),
        meta,
        faults: Record::read(dir.path())?.faults,
        logs: logs::read(dir.path()),
        health: Health::read(dir.path())?,
        checker: analysis::checker::Source::Configured,
        records_answer: true,
        ..RunRecord::default()
    })
}

/// Opens the stage, lets the schedule play on it, and recovers. A way of choosing faults is a module with a function `play`.
async fn drive(
    ready: PreparedRun,
    watched_moments: WatchedMoments,
    unprepared: Option<Failure>,
    clock: RunClock,
    ui: Arc<Ui>,
    stop: StopToken,
) -> Result<(WorkloadOutcome, LogFollower), Failure> {
    let (asked, positions) = (ready.asked.clone(), ready.logs_read.clone());
    let patterns = super::context::log_patterns(&ready.config, &ready.service);
    let (context, mut clients, further) =
        RunContext::open(ready, watched_moments, clock, &ui, stop).await?;
    let of_logs = LogFollower::start(&context.monitor, &context.config, patterns, positions);
    let follower = ui.follow(&context.all_counters);
    ui.phase("workload", context.time());
    let playing = async {
        unprepared.map_or(Ok(()), Err)?;
        let (context, clients) = (&context, &mut *clients);
        match &context.config.schedule {
            Schedule::Live(spec) => match &spec.arrangement {
                Arrangement::Search(options) => search::play(context, options, clients).await,
                _ => planned::play(context, spec, clients).await,
            },
            Schedule::Story(steps) => story::play(context, steps, clients).await,
            Schedule::Sweep(_) => context.work(clients).await,
            Schedule::Crashes(_) => unreachable!("crash states have no live cluster"),
        }
    };
    let mut worked = Vec::new();
    let playing = together::beside(&context, playing, further, &mut worked);
    let played = context.watching(playing).await;
    let mut driven = recover(&context, played, together::all(clients, worked)).await;
    let unclosed = account::close(&context, asked).err();
    driven.broken.extend(unclosed.map(|it| it.message));
    drop(follower);
    ui.progress(&output::ui::sum(&context.all_counters));
    Ok((driven, of_logs))
}
