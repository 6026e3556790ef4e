//! What all schedules with a live cluster share: its clients, the injector of faults, the monitor of its nodes, and the reasons to end early.

use std::{
    sync::{
        Arc, OnceLock,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use analysis::{
    health::{Entry, Terms},
    record::{FAULTS, UNDO_LOG},
};
use clients::{ClientPool, Listener, Setup, windowed::WindowedResult};
use config::{Config, Schedule};
use control::Cluster;
use exit::Failure;
use history::{Nodes, fault::FaultEvent};
use kit::Service;
use nemesis::{Capabilities, DeadMan, Injector, Progress, UndoLog, WatchedMoments};
use output::ui::Ui;
use parking_lot::Mutex;
use process::bug_report;
use reports::Window;
use runner::{Counters, Limits, PhaseSummary, RunClock, StopToken, blocking, store::RunDir};
use store::recorded::logs;

use super::{
    deaths::Deaths,
    drive::PreparedRun,
    monitor::NodeMonitor,
    no_progress::{self, FirstFault},
    recovery_wait,
    sides::Sides,
    together,
};

/// The extra time that a phase gets beyond its planned duration. After that time, the phase is stopped.
pub(super) const SLACK: Duration = Duration::from_secs(30);

/// A cluster on which a schedule can play.
pub(super) struct RunContext {
    pub(super) config: Config,
    /// The seed of the faults.
    pub(super) seed: u64,
    pub(super) injector: Arc<Injector>,
    pub(super) monitor: NodeMonitor,
    /// The calls of the first workload.
    pub(super) counters: Counters,
    /// Those of each workload.
    pub(super) all_counters: Vec<Counters>,
    /// While this is on, the workloads that no story steers begin no call.
    pub(super) further_rest: Arc<AtomicBool>,
    pub(super) windowed_result: WindowedResult,
    /// The time that the system may take to recover.
    pub(super) settle: Duration,
    /// The user's interrupt.
    pub(super) stop: StopToken,
    /// Ends the workload and the faults early: after an interrupt or an error, at a violation under `--fail-fast`, if all calls fail at
    /// the start, or if the schedule has broken a node.
    pub(super) enough: StopToken,
    /// Why the faults stopped before their time, although the clients went on.
    pub(super) injection_error: OnceLock<String>,
    /// What has become of the written steps. The schedule sets it.
    pub(super) progress: OnceLock<Progress>,
    service: Service,
    first_fault: FirstFault,
}

/// How the workload has ended.
pub(super) struct WorkloadEnd {
    pub(super) worked: Result<Window, Failure>,
    /// Whether it was stopped because no call succeeded.
    pub(super) is_silent: bool,
}

impl RunContext {
    /// Creates the injector and the clients, those of the first workload and those of the others. Heals what earlier runs have left.
    pub(super) async fn open(
        ready: PreparedRun,
        watched: WatchedMoments,
        clock: RunClock,
        ui: &Arc<Ui>,
        stop: StopToken,
    ) -> Result<(Arc<Self>, Box<dyn ClientPool>, Vec<Box<dyn ClientPool>>), Failure> {
        let (config, service, nodes) = (ready.config, ready.service, &ready.cluster.called());
        let (counters, enough, windowed_result) =
            (Counters::new(), StopToken::new(), WindowedResult::default());
        let settle = settle(&config, &service);
        let listener = ui.clone() as Arc<dyn Listener>;
        let setup = || Setup {
            service: &service,
            settings: &ready.settings,
            lacks: ready.lacks.clone(),
            seed: ready.seed,
            expect: &ready.meta.expectation,
            clients: config.run.concurrency.of(nodes.len()),
            rate: config.rate_of_each(),
            reads: config.run.reads,
            time: config.run.time.0,
            settle,
            nodes: nodes.to_vec(),
            limits: limits(&config, &service),
            clock,
            dir: &ready.dir,
            counters: &counters,
            ui: &listener,
            fail_fast: config.run.fail_fast.then(|| enough.clone()),
            long_after: config.run.long_after.saturating_mul(1_000_000),
            windowed_result: windowed_result.clone(),
            past: None,
            // A story says itself when each node is asked.
            has_spare_clients: !config.faults.kinds().is_empty()
                && !matches!(config.schedule, Schedule::Story(_)),
        };
        let mut clients = together::driven(config.workload.0)?.open(setup())?;
        let (mut further, mut all_counters) =
            together::open(&config, &ready.beside, &ready.meta.workloads, &setup)?;
        all_counters.insert(0, counters.clone());
        // A story makes the calls of the first workload itself. Otherwise, all rest together.
        let further_rest = match config.schedule {
            Schedule::Story(_) => Arc::default(),
            _ => clients.suspension(),
        };
        further
            .iter_mut()
            .for_each(|it| it.suspend_by(Arc::clone(&further_rest)));
        let impatient = config.run.impatient.0;
        for it in further
            .iter_mut()
            .chain([&mut clients])
            .filter(|_| !impatient.is_zero())
        {
            it.make_impatient(impatient);
        }
        let monitor = monitor(&config, &service, &ready.dir, &ready.cluster, clock, ui);
        let first_fault = FirstFault::default();
        let sides = Sides {
            cut_off: Vec::from_iter(further.iter().chain([&clients]).map(|it| it.cut_off())),
            names: Nodes::new(nodes.iter().map(|it| &it.name)),
            layout: ready.cluster.layout().quorums(),
            in_force: Mutex::default(),
            first: Arc::clone(&first_fault),
        };
        let is_brisk = config.is_brisk();
        let injector = injector(
            &monitor,
            ready.capabilities,
            ready.deadman,
            &counters,
            sides,
            is_brisk,
        )?;
        let (last_key, workload) = (clients.last_key(), config.workload.0);
        let ends = config.schedule.ends_at_a_crash(config.run.fail_fast);
        let injector = monitor.listen(
            injector
                .following(Box::new(move || Some((workload, last_key.get()?))))
                .mounting(ready.mounts)
                .in_silence(config.run.silent_power)
                .with_residents(is_brisk),
            ends.then(|| enough.clone()),
        );
        let ui = Arc::clone(ui);
        let injector = blocking(move || {
            let injector = injector.seeing(watched, logs::is_log)?;
            injector.note_uploads().map_err(unrecorded)?;
            injector.learn_connections();
            for (node, fault) in injector.clear_leftovers()? {
                ui.warn(&format!(
                    "healed {node}: it was still cut off by {fault} of an earlier run"
                ));
            }
            Ok::<_, Failure>(Arc::new(injector))
        });
        let context = Self {
            seed: ready.seed.derive("faults").0,
            injector: injector.await?,
            injection_error: OnceLock::new(),
            progress: OnceLock::new(),
            config,
            monitor,
            counters,
            all_counters,
            further_rest,
            windowed_result,
            settle,
            stop,
            enough,
            service,
            first_fault,
        };
        Ok((Arc::new(context), clients, further))
    }

    /// Returns the positions of the nodes that get the calls for `nodes`: those of them that serve clients, or else those of the `rest`.
    pub(super) fn callable(&self, nodes: &[usize], rest: &[usize]) -> Vec<usize> {
        let serving = |nodes: &[usize]| {
            Vec::from_iter(
                nodes
                    .iter()
                    .copied()
                    .filter(|at| *at < self.monitor.cluster.members().len()),
            )
        };
        Some(serving(nodes))
            .filter(|it| !it.is_empty() || nodes.is_empty())
            .unwrap_or_else(|| serving(rest))
    }

    /// Lets the workloads that no story steers rest during `work`. Amid their calls, the nodes would never meet at one position.
    pub(super) fn at_rest<T>(&self, work: impl FnOnce() -> T) -> T {
        let has_rested = self.further_rest.swap(true, Ordering::Relaxed);
        let done = work();
        self.further_rest.store(has_rested, Ordering::Relaxed);
        done
    }

    /// Returns the planned duration of the workload.
    pub(super) fn time(&self) -> Duration {
        self.config.run.time.0
    }

    /// Lets a schedule play, and meanwhile watches the nodes, the first calls and the user.
    pub(super) async fn watching(
        &self,
        playing: impl Future<Output = Result<Window, Failure>>,
    ) -> WorkloadEnd {
        let (stop, enough) = (self.stop.clone(), self.enough.clone());
        let forward = tokio::spawn(async move {
            stop.stopped().await;
            enough.stop();
        });
        let silent = tokio::spawn(no_progress::monitor(
            self.counters.clone(),
            Arc::clone(&self.first_fault),
            self.service.failings().recovers_within,
            self.monitor.clock,
            self.enough.clone(),
            Arc::clone(&self.monitor.ui),
        ));
        let playing = bug_report::caught_async(playing);
        let worked = self.monitor.during(&self.injector, playing).await.flatten();
        silent.abort();
        forward.abort();
        let is_silent = silent.await.unwrap_or(false);
        WorkloadEnd { worked, is_silent }
    }

    /// Awaits `work`, and stops its own token if the run has had enough meanwhile.
    pub(super) async fn passing_on<T>(&self, own: &StopToken, work: impl Future<Output = T>) -> T {
        let forward = async {
            self.enough.stopped().await;
            own.stop();
            std::future::pending().await
        };
        tokio::select! {
            biased;
            never = forward => never,
            done = work => done,
        }
    }

    /// Lets the clients work for the planned time.
    pub(super) async fn work(&self, clients: &mut dyn ClientPool) -> Result<Window, Failure> {
        let cap = self.time() + self.config.run.op_timeout.0 + SLACK;
        Ok(window(&clients.work(&self.enough, cap).await?))
    }

    /// Lets the clients work while `faults` runs, and waits for both.
    pub(super) async fn work_beside(
        &self,
        clients: &mut dyn ClientPool,
        faults: impl Future<Output = Result<(), String>> + Send + 'static,
    ) -> Result<Window, Failure> {
        let faults = tokio::spawn(faults);
        let worked = bug_report::caught_async(self.work(clients)).await.flatten();
        if worked.is_err() {
            self.enough.stop();
        }
        match faults.await {
            Ok(Ok(())) => {}
            Ok(Err(e)) => {
                _ = self
                    .injection_error
                    .set(format!("fault injection stopped early: {e}"))
            }
            Err(panic) => return worked.and(Err(bug_report::failure(&*panic.into_panic()))),
        }
        worked
    }
}

pub(super) fn window(summary: &PhaseSummary) -> Window {
    Window {
        from: summary.started,
        until: summary.ended,
    }
}

/// Returns the time that the system may take to recover.
pub(super) fn settle(config: &Config, service: &Service) -> Duration {
    config.run.settle.0.max(service.failings().recovers_within)
}

/// Returns whether nobody has said how long the servers may take to recover. A borrowed client knows only the time of its own system.
fn is_recovery_assumed(config: &Config, service: &Service) -> bool {
    let stated = match registry::is_adapter(&config.target.adapter) {
        true => service.system().recovers_within(),
        false => service.failings().recovers_within,
    };
    !config.nodes.is_local && stated.is_zero() && !config.origins.contains_key("run.settle")
}

/// Returns the regular expressions for leads, from the user and the target.
pub(super) fn log_patterns(config: &Config, service: &Service) -> Vec<String> {
    [config.run.log_patterns.clone(), service.failings().leads].concat()
}

/// Returns the time limits of the clients.
pub(super) fn limits(config: &Config, service: &Service) -> Limits {
    let usual = Limits::default();
    Limits {
        op_deadline: config.run.op_timeout.0,
        connect_deadline: service
            .connects_within()
            .map_or(usual.connect_deadline, |t| t.max(usual.connect_deadline)),
        ..usual
    }
}

/// Begins to monitor the nodes, and records the terms on which they are judged.
pub(super) fn monitor(
    config: &Config,
    service: &Service,
    dir: &RunDir,
    cluster: &Cluster,
    clock: RunClock,
    ui: &Arc<Ui>,
) -> NodeMonitor {
    let failings = service.failings();
    let has_words = failings.excuses.iter().any(|excuse| excuse.says.is_some());
    let (settle, is_recovery_assumed) = (
        settle(config, service),
        is_recovery_assumed(config, service),
    );
    let monitor = NodeMonitor {
        dir: dir.clone(),
        cluster: cluster.clone(),
        system: Arc::clone(service.system()),
        clock,
        ui: Arc::clone(ui),
        unrecorded: Arc::default(),
        marks: Arc::default(),
        deaths: Arc::new(Deaths::new(cluster, clock.now())),
        is_local: config.nodes.is_local,
        recovery_factor: recovery_wait::times(settle, is_recovery_assumed),
        dates_lines: Arc::new((has_words && !config.nodes.takes_only_calls).into()),
    };
    let nanos = |time: Duration| history::Nanos(time.as_nanos() as u64);
    monitor.record(&Entry::Terms(Terms {
        excuses_are_shared: false,
        warn_only: config.run.warn_only.clone(),
        fail_on_leads: config.run.fail_on_leads,
        fails_on_panics: true,
        availability: config.run.availability,
        progress: checkers::cap::Progress {
            majority: config.run.progress.majority.map(|it| nanos(it.0)),
            partial: config.run.progress.partial.map(|it| nanos(it.0)),
        },
        log_patterns: log_patterns(config, service),
        excuses: failings.excuses,
        caveats: service.explanations().to_vec(),
        recovers_within: nanos(settle),
        is_recovery_assumed,
        watched: monitor.system.processes().is_some(),
        nodes: cluster.members().len(),
        goes_on: config.schedule.goes_on(),
    }));
    if !cluster.layout().is_empty() {
        monitor.record(&Entry::Groups {
            groups: cluster.layout().clone(),
        });
    }
    service
        .warnings()
        .iter()
        .for_each(|it| monitor.record(&Entry::Warning(it.clone())));
    monitor
}

fn unrecorded(error: impl std::fmt::Display) -> Failure {
    Failure::infrastructure(format!("cannot update the fault ledger: {error}"))
}

fn injector(
    monitor: &NodeMonitor,
    capabilities: Capabilities,
    deadman: DeadMan,
    counters: &Counters,
    sides: Sides,
    are_many: bool,
) -> Result<Injector, Failure> {
    let undo_log = UndoLog::open(&monitor.dir.path().join(UNDO_LOG)).map_err(unrecorded)?;
    let (counters, clock, observer) = (counters.clone(), monitor.clock, monitor.clone());
    let calls = move || {
        let outcomes = counters.snapshot().outcomes;
        (outcomes.total(), outcomes.ok)
    };
    let on_step = move |event: &FaultEvent| {
        if let Err(e) = observer.dir.append_json(FAULTS, event) {
            observer.ui.warn(&output::unwritten::note(e));
        }
        observer.ui.fault(event, are_many);
        sides.tell(event);
        observer.follow(event);
    };
    let injector = Injector::new(
        monitor.cluster.clone(),
        Arc::clone(&monitor.system),
        capabilities,
        undo_log,
        deadman,
        Arc::new(move || clock.now()),
        Arc::new(on_step),
    );
    Ok(injector.counting(Arc::new(calls)))
}
