//! Step 4 of a run: clients run the workload while faults are injected. Then everything is healed, and the final state is read.
//!
//! ```text
//! workload and faults, at the same time ─► heal everything ─► settle ─► final reads ─► digests ─► logs ─► judge
//! ```

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex, PoisonError},
    time::{Duration, Instant},
};

use control::{Cluster, Command};
use generator::Seed;
use history::{
    Nodes,
    fault::{FaultEvent, FaultId, FaultStep},
};
use kit::{Lacks, Service};
use nemesis::{
    Arrangement, Capabilities, DeadMan, Faults, Injector, Kind, Ledger, Schedule, Sight,
};
use reports::{Phases, Report, RunMeta, Window};
use runner::{
    Counters, CutOff, Driver, Limits, PhaseSummary, RunClock, StopToken, blocking,
    store::{META, RunDir},
};
use subject::{
    clients::Setup,
    exit::{Exit, Failure},
    health::{Entry, Health, Terms},
    judge::Circumstances,
    long::Sifted,
    record::{FAULTS, LEDGER, Record},
    settings::Settings,
    sinks::{Notices, Orders},
};

use super::{
    heal::{Recovering, heal},
    judge::judge,
    nemesis::{FaultTarget, Searcher},
    silence::{self, FirstFault},
    story::Narrator,
    watch::Watch,
};
use crate::{
    cluster::namespaces::Space,
    config::Config,
    output::ui::Ui,
    process::{bug_report, signals::Signals},
    recorded::logs,
};

/// The extra time that a phase gets beyond its planned duration. After that time, the phase is stopped.
const SLACK: Duration = Duration::from_secs(30);
/// The age at which a write of the workload no longer shows that the system takes writes.
const LATELY: Duration = Duration::from_secs(2);
/// The time limit for one step of a fault.
const PATIENCE_WITH_FAULTS: Duration = Duration::from_secs(120);

/// A run that is ready to start: everything is deployed, and no calls have been made.
pub(crate) struct Ready {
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
    /// What `nemesis::preflight` found out about the nodes: which tools faults can use there.
    pub(crate) capabilities: Capabilities,
    /// The timers on the nodes that undo the faults if schism dies. Some runs have no timers.
    pub(crate) deadman: DeadMan,
    /// The commands that mount the filesystems of each node again after a reboot.
    pub(crate) mounts: BTreeMap<String, Vec<Command>>,
    /// The settings of the workload.
    pub(crate) settings: Settings,
    /// The workload's operations that the target does not support. They are determined after the target has started.
    pub(crate) lacks: Lacks,
}

/// A run that is over.
pub(crate) struct Concluded {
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

/// Runs the workload and the faults. Blocks, and creates its own async runtime.
pub(crate) fn run(ready: Ready, sight: Sight, ui: &Arc<Ui>) -> Result<Concluded, Failure> {
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .enable_all()
        .thread_name("schism")
        .build()
        .map_err(|e| Failure::infrastructure(format!("cannot start threads: {e}")))?;
    let signals = Signals::watch()?;
    let stop = signals.stop().clone();
    let dir = ready.dir.clone();
    let (cluster, system) = (ready.cluster.clone(), Arc::clone(ready.service.system()));
    let settle = settle(&ready.config, &ready.service);
    let mut meta = ready.meta.clone();
    // All times are relative to this moment. Write its wall-clock time to disk now, so that it is known even if schism is killed.
    let clock = RunClock::start();
    meta.zero = Some(chrono::Utc::now());
    dir.write_json(META, &meta)?;
    let began = Instant::now();
    let ui_for_task = Arc::clone(ui);
    let token = stop.clone();
    let driven = runtime
        .block_on(async {
            tokio::spawn(
                async move { drive(ready, sight, clock, &ui_for_task, token, settle).await },
            )
            .await
        })
        .unwrap_or_else(|panic| std::panic::resume_unwind(panic.into_panic()))?;

    ui.phase("logs", Duration::ZERO);
    let mut broken = driven.broken;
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
    broken.extend(dir.write_json(META, &meta).err().map(|e| e.to_string()));

    ui.phase("check", Duration::ZERO);
    let circumstances = Circumstances {
        sifted: driven.sifted,
        ..circumstances(&dir, meta)?
    };
    let (report, unwritten) = judge(&dir, circumstances, &signals)?;
    broken.extend(unwritten);
    Ok(Concluded {
        report,
        broken,
        unhealed: driven.unhealed,
        failure: driven.failure,
        dir,
        others: Vec::new(),
    })
}

/// Returns the time that the system may take to recover.
pub(super) fn settle(config: &Config, service: &Service) -> Duration {
    config.run.settle.0.max(service.failings().recovers_within)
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

/// Begins to watch the nodes, and records the terms on which they are judged.
pub(super) fn watch(
    config: &Config,
    service: &Service,
    (dir, cluster, clock): (&RunDir, &Cluster, RunClock),
    ui: &Arc<Ui>,
) -> Watch {
    let failings = service.failings();
    let has_words = failings.excuses.iter().any(|excuse| excuse.says.is_some());
    let watch = Watch {
        dir: dir.clone(),
        cluster: cluster.clone(),
        system: Arc::clone(service.system()),
        clock,
        ui: Arc::clone(ui),
        unrecorded: Arc::default(),
        marks: Arc::default(),
        dates_lines: Arc::new((has_words && !config.is_attached()).into()),
    };
    watch.record(&Entry::Terms(Terms {
        warn_only: config.run.warn_only.clone(),
        fail_on_leads: config.run.fail_on_leads,
        availability: config.run.availability,
        log_patterns: [config.run.log_patterns.clone(), failings.leads].concat(),
        excuses: failings.excuses,
        caveats: service.explanations().to_vec(),
        recovers_within: history::Nanos(settle(config, service).as_nanos() as u64),
        watched: watch.system.processes().is_some(),
        nodes: cluster.nodes().len(),
        goes_on: goes_on(config),
    }));
    watch
}

/// Returns whether the faults go on after a crash.
fn goes_on(config: &Config) -> bool {
    matches!(&config.schedule.arrangement, Arrangement::Search(search) if search.goes_on)
}

/// Reads what a run has recorded besides its calls.
pub(super) fn circumstances(dir: &RunDir, meta: RunMeta) -> Result<Circumstances, Failure> {
    Ok(Circumstances {
        messages: logs::messages(dir.path(), &meta),
        meta,
        faults: Record::read(dir.path())?.faults,
        logs: logs::read(dir.path()),
        health: Health::read(dir.path())?,
        ..Circumstances::default()
    })
}

/// The results of the phases.
struct Driven {
    phases: Phases,
    /// The nodes on which the system's process exited on its own, and not through a fault.
    ended: Vec<String>,
    broken: Vec<String>,
    /// True if a fault could not be undone.
    unhealed: bool,
    failure: Option<Failure>,
    sifted: Sifted,
}

async fn drive(
    ready: Ready,
    sight: Sight,
    clock: RunClock,
    ui: &Arc<Ui>,
    stop: StopToken,
    settle: Duration,
) -> Result<Driven, Failure> {
    let Ready {
        config,
        seed,
        dir,
        cluster,
        service,
        capabilities,
        deadman,
        mounts,
        settings,
        lacks,
        meta,
        ..
    } = ready;
    let time = config.run.time.0;
    let nodes = cluster.nodes().to_vec();
    let names = Nodes::new(nodes.iter().map(|n| n.name.as_str()));
    let counters = Counters::new();
    let limits = limits(&config, &service);
    let mut broken = Vec::new();
    // This token ends the workload early in four cases: the run is interrupted, a violation is found under `--fail-fast`, all
    // calls fail at the start of the run, or a search has broken a node.
    let enough = StopToken::new();
    let sifted = Sifted::default();
    let listener: Arc<dyn subject::Listener> = ui.clone();
    let asked = subject::named(config.workload.0)?.workload;
    let mut clients = asked.expect("a runnable workload").driven.open(Setup {
        service: &service,
        settings: &settings,
        lacks,
        seed,
        expect: &meta.expectation,
        clients: config.run.concurrency.of(nodes.len()),
        rate: config.run.rate,
        reads: config.run.reads,
        time,
        settle,
        nodes: nodes.clone(),
        limits,
        clock,
        dir: &dir,
        counters: &counters,
        ui: &listener,
        fail_fast: config.run.fail_fast.then(|| enough.clone()),
        long_after: config.run.long_after.saturating_mul(1_000_000),
        sifted: sifted.clone(),
        past: None,
    })?;

    let watch = watch(&config, &service, (&dir, &cluster, clock), ui);
    let first_fault = FirstFault::default();
    // The injector carries out the faults. Its orders come from `nemesis`, which is created below. `nemesis` is a `Driver`, like
    // the one that runs the clients. It has as many workers as the fault schedule can use.
    let injector = injector(
        &watch,
        capabilities,
        deadman,
        &counters,
        Sides {
            cut_off: clients.cut_off(),
            names: names.clone(),
            in_force: Mutex::default(),
            first: Arc::clone(&first_fault),
        },
    )?;
    let search = match &config.schedule.arrangement {
        Arrangement::Search(search) => Some(search.clone()),
        _ => None,
    };
    let story = config.schedule.story.as_ref();
    let ends_at_a_crash = config.run.fail_fast || search.is_some() || story.is_some();
    let fail_fast = (ends_at_a_crash && !goes_on(&config)).then(|| enough.clone());
    let injector = watch.listen(injector.mounting(mounts), fail_fast);
    let injector = Arc::new(blocking(move || injector.seeing(sight, logs::is_log)).await?);
    injector
        .note_uploads()
        .map_err(|e| Failure::infrastructure(format!("cannot update the fault ledger: {e}")))?;
    let leftovers = Arc::clone(&injector);
    let cleared = blocking(move || {
        leftovers.learn_connections();
        leftovers.clear_leftovers()
    });
    for (node, fault) in cleared.await? {
        ui.warn(&format!(
            "healed {node}: it was still cut off by {fault} of an earlier run"
        ));
    }
    let until = history::Nanos(time.as_nanos() as u64);
    let faults_seed = seed.derive("faults").0;
    // A story gives its own orders.
    let scheduled = story.map_or_else(|| config.faults.clone(), |_| Faults::default());
    let schedule = Schedule::arranged(&config.schedule, &scheduled, until, faults_seed)
        .map_err(|e| Failure::usage(e.to_string()))?
        .taking_turns();
    let schedule = match super::nemesis::may_all_fail(&config, nodes.len()) {
        true => schedule.widened(),
        false => schedule,
    };
    let mut with_faults = PATIENCE_WITH_FAULTS + cluster.slack() * 4;
    if !config.cluster.nodes.is_empty() && config.faults.kinds().contains(&Kind::Power) {
        with_faults += cluster.boots_within();
    }
    let patience = Limits {
        op_deadline: with_faults,
        // A node may take a long time to restart. This is normal, so the nemesis gets a longer stall timeout than the clients.
        stall: with_faults,
        ..Limits::default()
    };
    let workers = schedule.workers().max(1);
    let faults = FaultTarget(Arc::clone(&injector));
    let mut nemesis = Driver::new(
        Arc::new(faults),
        nodes,
        workers,
        patience,
        clock,
        vec![
            Box::new(Notices::new(&listener, &names)) as Box<dyn runner::Sink<_>>,
            Box::new(Orders::new(&dir)),
        ],
    )?;

    let follower = ui.follow(&counters);
    ui.phase("workload", time);
    // Faults end when the run is stopped, and also when the clients cannot continue.
    let calm = StopToken::new();
    let (interrupted, then_enough) = (stop.clone(), enough.clone());
    let (ended, then_calm) = (enough.clone(), calm.clone());
    let forward = tokio::spawn(async move {
        tokio::select! {
            () = interrupted.stopped() => then_enough.stop(),
            () = ended.stopped() => {}
        }
        then_calm.stop();
    });
    let until_calm = calm.clone();
    let searcher = search.map(|options| Searcher {
        options,
        faults: config.faults.clone(),
        seed: faults_seed,
        injector: Arc::clone(&injector),
        watch: watch.clone(),
        time,
        settle,
        hush: clients.hush(),
        calm: calm.clone(),
        enough: enough.clone(),
    });
    let fault_track = tokio::spawn(async move {
        // A search gives its own orders, so its schedule is empty.
        if let Some(searcher) = searcher {
            blocking(move || searcher.run()).await?;
        }
        let ended = nemesis
            .run(Box::new(schedule), &until_calm, time + patience.op_deadline)
            .await;
        let closed = nemesis.close().await;
        ended.and(closed).map_err(|e| e.to_string())
    });
    let silent = tokio::spawn(silence::watch(
        counters.clone(),
        first_fault,
        service.failings().recovers_within,
        clock,
        enough.clone(),
        Arc::clone(ui),
    ));
    let work = async {
        let Some(story) = story else {
            return Ok(window(
                &clients
                    .work(&enough, time + limits.op_deadline + SLACK)
                    .await?,
            ));
        };
        let narrator = Narrator {
            story,
            faults: &config.faults,
            seed: faults_seed,
            injector: &injector,
            watch: &watch,
            time,
            settle,
            enough: &enough,
        };
        narrator.tell(&mut *clients).await
    };
    let worked = watch.during(&injector, bug_report::caught_async(work));
    let worked: Result<Window, Failure> = worked.await.flatten();
    if worked.is_err() {
        calm.stop();
    }
    silent.abort();
    let silent = silent.await.unwrap_or(false);
    let mut failure = None;
    match fault_track.await {
        Ok(Ok(())) => {}
        Ok(Err(e)) => broken.push(format!("fault injection stopped early: {e}")),
        Err(panic) => failure = Some(bug_report::failure(&*panic.into_panic())),
    }
    forward.abort();

    ui.phase("heal", Duration::ZERO);
    let healing = clock.now();
    let still_active = heal(&injector).await;
    let unhealed = !still_active.is_empty();
    broken.extend(still_active);
    // Servers that other people run may be out of reach for reasons that schism cannot see.
    let blame = !unhealed && !config.is_attached();
    let recovering = Recovering {
        watch: watch.clone(),
        injector: Arc::clone(&injector),
        settle,
        blame,
        stop: stop.clone(),
    };
    let mut recovered = recovering.serves().await;
    if worked.is_ok() && failure.is_none() && !unhealed && !stop.is_stopped() {
        let lately = history::Nanos(healing.0.saturating_sub(LATELY.as_nanos() as u64));
        let calm = watch.so_far(|excuses| excuses.calm()).flatten();
        let calm = calm.map_or(lately, |calm| calm.max(lately));
        let wrote = recovering.takes_writes(&mut *clients, calm, &mut recovered);
        let wrote = bug_report::caught_async(wrote).await;
        failure = wrote.and_then(|wrote| Ok(wrote?)).err();
    }
    let healed = clock.now();

    let mut phases = Phases {
        workload: worked.as_ref().ok().copied(),
        heal: Some(Window {
            from: healing,
            until: healed,
        }),
        final_reads: None,
    };
    failure = worked.err().or(failure).or(recovered.failure);
    if !stop.is_stopped() && !silent && !recovered.lost && failure.is_none() {
        ui.phase("final reads", Duration::ZERO);
        let read = bug_report::caught_async(clients.look(&stop, limits.op_deadline * 4 + SLACK));
        let read_and_compare = async {
            let read = read.await;
            let (watch, stop) = (watch.clone(), stop.clone());
            blocking(move || watch.compare(settle, blame, &stop)).await;
            read
        };
        match watch
            .during(&injector, read_and_compare)
            .await
            .and_then(|read| Ok(read?))
        {
            Ok(read) => phases.final_reads = Some(window(&read)),
            Err(e) => failure = Some(e),
        }
    }
    let closed = bug_report::caught_async(clients.close()).await;
    if let Err(e) = closed.and_then(|closed| Ok(closed?)) {
        // If `e` is a bug in schism, report `e` instead of the earlier error, which may only be a consequence of the bug.
        failure = match failure {
            Some(first) if e.exit != Exit::Bug => Some(first),
            _ => Some(e),
        };
    }
    let unrecorded = watch.unrecorded.get().map(Failure::infrastructure);
    let failure = failure.or(unrecorded);
    drop(follower);
    ui.progress(&counters.snapshot());
    Ok(Driven {
        phases,
        ended: recovered.ended,
        broken,
        unhealed,
        // After an error, the journal may lack calls that the sieve has seen.
        sifted: if failure.is_none() {
            sifted
        } else {
            Sifted::default()
        },
        failure,
    })
}

fn window(summary: &PhaseSummary) -> Window {
    Window {
        from: summary.started,
        until: summary.ended,
    }
}

/// An observer of faults that tells the clients which nodes a partition cuts off. It also records the time of the first fault.
struct Sides {
    cut_off: CutOff,
    names: Nodes,
    in_force: Mutex<BTreeSet<FaultId>>,
    first: FirstFault,
}

impl Sides {
    /// Receives a step of a fault. If a partition begins or ends, tells the clients which nodes are on a side without a
    /// majority. Such nodes might not answer while the partition lasts.
    fn tell(&self, event: &FaultEvent) {
        if event.step == FaultStep::Inject {
            let _ = self.first.set(event.time);
        }
        let mut in_force = self.in_force.lock().unwrap_or_else(PoisonError::into_inner);
        let say = match event.step {
            FaultStep::Inject if event.ok && in_force.insert(event.fault) => CutOff::cut,
            FaultStep::Heal if in_force.remove(&event.fault) => CutOff::healed,
            _ => return,
        };
        let few = |side: &&Vec<String>| side.len() * 2 <= self.names.iter().len();
        for node in event.sides.iter().filter(few).flatten() {
            let known = self.names.iter().find(|(_, name)| name == node);
            if let Some((id, _)) = known {
                say(&self.cut_off, id);
            }
        }
    }
}

fn injector(
    watch: &Watch,
    capabilities: Capabilities,
    deadman: DeadMan,
    counters: &Counters,
    sides: Sides,
) -> Result<Injector, Failure> {
    let Watch {
        dir,
        cluster,
        system,
        clock,
        ui,
        ..
    } = watch.clone();
    let ledger = Ledger::open(&dir.path().join(LEDGER))
        .map_err(|e| Failure::infrastructure(format!("cannot update the fault ledger: {e}")))?;
    let counters = counters.clone();
    let calls = move || {
        let outcomes = counters.snapshot().outcomes;
        (outcomes.total(), outcomes.ok)
    };
    let watch = watch.clone();
    let on_step = move |event: &FaultEvent| {
        if let Err(e) = dir.append_json(FAULTS, event) {
            ui.warn(&e.to_string());
        }
        ui.fault(event);
        sides.tell(event);
        watch.follow(event);
    };
    let injector = Injector::new(
        cluster,
        system,
        capabilities,
        ledger,
        deadman,
        Arc::new(move || clock.now()),
        Arc::new(on_step),
    );
    Ok(injector.counting(Arc::new(calls)))
}
