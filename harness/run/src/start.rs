//! Step 6 of a run: starts the system on its nodes and prepares it for the workload. Whatever happens in the run, the system is
//! stopped again.

use std::{cell::RefCell, path::Path, sync::Arc, time::Duration};

use analysis::record::UNDO_LOG;
use args::Loudness;
use control::{Cluster, Command, RemoteExt as _, System, assertions};
use exit::{Exit, Failure};
use nemesis::{
    DeadMan, Disks, Environments, Fence, Kind, MountOptions, RunUndo, UndoLog, WatchedMoments,
    heal_ledger,
};
use nodes::cluster::{clients, deployed::Deployed, namespaces, ownership, supervisors};
use output::{complaints::Complaints, ui::Ui};
use process::{bug_report, current_exe::ourselves, signals::Signals};
use runner::store::META;
use store::recorded::{logs, remains, server_settings};

use super::{
    changed_files,
    deaths::start_anew,
    drive::{AnalyzedRun, PreparedRun, Started},
    idle_monitor::IdleMonitor,
};

/// The folder in which adapter programs write their errors, inside the run's directory.
pub(super) const COMPLAINTS: &str = "adapter";
/// The time limit for a new cluster to become ready.
pub(super) const HEALTHY: Duration = Duration::from_secs(60);
/// How often to check whether the user has stopped the run.
const POLL_INTERVAL: Duration = Duration::from_millis(20);
/// The time limit for healing after a bug in schism.
const HEALING: Duration = Duration::from_secs(30);

/// Starts the system, runs the `test`, and always stops the system again.
pub(super) fn with_system(
    mut ready: PreparedRun,
    ui: &Arc<Ui>,
    test: impl FnOnce(Started) -> Result<AnalyzedRun, Failure>,
) -> Result<AnalyzedRun, Failure> {
    let (cluster, system) = (ready.cluster.clone(), Arc::clone(ready.service.system()));
    let obstacle = || super::audit::obstacle(&ready.config, &cluster, &*system);
    if let Some(why) = ready.config.run.audit.then(obstacle).flatten() {
        return Err(Failure::usage(format!(
            "run.audit is not possible here: {why}"
        )));
    }
    let data = system.data_files().filter(|_| ready.config.nodes.is_lab);
    let spec = ready.config.schedule.live().cloned().unwrap_or_default();
    let watched_moments = WatchedMoments::find(
        &spec,
        &ready.config.faults,
        ready.config.schedule.story(),
        &cluster,
        &*system,
        &mut ready.capabilities,
        &ourselves()?,
    )
    .map_err(Failure::usage)?;
    if let Some(lacks) = watched_moments.lacks() {
        ui.note(lacks);
    }
    let (disks, environments) = lay(&ready, &watched_moments)?;
    ready.mounts = disks.after_boot();
    // Dropping the last reference to `uploads` would remove the uploaded files from the nodes. Keep a reference, because the files
    // are needed until the last filesystem is unmounted.
    let _uploads = Arc::clone(&ready.capabilities.uploads);
    let undo_log = ready.dir.path().join(UNDO_LOG);
    let dir = ready.dir.clone();
    let timers = ready.deadman.unused();
    let mut deployed = None;
    let (name, lease) = (format!("{}-fence", dir.id()), ready.config.cluster.lease.0);
    let deadman = DeadMan::new(cluster.clone(), &name, lease);
    let fence =
        Fence::around(&cluster, &*system, deadman).filter(|_| !ready.config.nodes.has_own_lab());
    let concluded = bug_report::caught(|| {
        if let Some(fence) = &fence {
            let opened = UndoLog::open(&undo_log).map_err(|e| e.to_string());
            opened.and_then(|it| fence.set_up(&*system, &it)).map_err(|why| {
                Failure::infrastructure(format!(
                    "{} runs the jobs of whoever connects, and cannot be closed to strangers, so it was not started: {why}",
                    system.name()
                ))
            })?;
        }
        if ready.config.nodes.sets_up_servers && ready.config.nodes.hosts > 0 {
            deployed = Some(Deployed::note(&cluster, &*system, &dir)?);
        }
        on_daemons(&cluster, &*system, &assertions::create())?;
        let _of_clients = assertions::Clients::open().map_err(|e| {
            Failure::infrastructure(format!("cannot create a temporary folder: {e}"))
        })?;
        start(ready, watched_moments, &disks, &environments, ui, test)
    });
    control::interrupt::forbid();
    let concluded = concluded.and_then(|concluded| concluded);
    if concluded.is_err() {
        // The logs may explain the error. Collect them now, because stopping the system removes them.
        for missing in logs::collect(&cluster, &*system, &dir) {
            ui.note(&missing);
        }
    }
    if let Ok(AnalyzedRun { report, .. }) = &concluded
        && let Err(e) = remains::collect((&disks, data), &cluster, report, &dir)
    {
        ui.note(&format!("could not keep all data directories: {e}"));
    }
    if concluded.as_ref().is_err_and(|e| e.exit == Exit::Bug) {
        heal_after_a_bug(&undo_log, &cluster, ui);
    }
    // Unmount the filesystems first. Stopping the system removes its directories, which must not contain mounts at that point.
    let unmounted = disks.unmount();
    let forget = |()| deployed.map_or(Ok(()), |it| it.forget(&cluster, &dir));
    let unfence = |()| fence.map_or(Ok(()), Fence::remove);
    let tidy = |()| on_daemons(&cluster, &*system, &assertions::remove());
    let stopped = system
        .stop(&cluster)
        .and_then(tidy)
        .and_then(unfence)
        .and_then(forget);
    if stopped.is_ok() {
        namespaces::settle(dir.path());
    }
    let removed = environments.remove();
    if unmounted.is_ok() && removed.is_ok() {
        timers.end();
    }
    let mut concluded = concluded?;
    if let Err(e) = unmounted {
        concluded
            .broken
            .push(format!("could not unmount a filesystem: {e}"));
    }
    if let Err(e) = removed {
        let what =
            format!("could not remove the files with environment variables for the processes: {e}");
        concluded.broken.push(what);
    }
    if let Err(e) = stopped {
        let what = format!("could not stop {}: {e}", system.name());
        concluded.broken.push(what);
    }
    Ok(concluded)
}

/// Runs a command on the nodes whose servers are daemons.
fn on_daemons(
    cluster: &Cluster,
    system: &dyn System,
    command: &Command,
) -> Result<(), control::Error> {
    cluster.on_all(cluster.nodes(), |node, remote| {
        let daemon = system.processes().and_then(|it| it.as_daemon(node));
        daemon.map(|_| remote.run(command)).transpose()
    })
}

/// Undoes the faults that a bug in schism left behind, as `schism heal` would.
fn heal_after_a_bug(undo_log: &Path, cluster: &Cluster, ui: &Ui) {
    match heal_ledger(undo_log, cluster, HEALING) {
        Ok(report) => {
            for left in report.left {
                ui.warn(&format!(
                    "{} {} on {}: NOT HEALED: {}",
                    left.kind, left.what, left.node, left.why
                ));
            }
        }
        Err(e) => ui.warn(&format!("cannot heal: {e}")),
    }
}

/// Prepares the nodes for faults before the system starts. Mounts fault-injecting filesystems over the data directories, and sets
/// up environment variables for the system's processes.
fn lay(
    ready: &PreparedRun,
    watched_moments: &WatchedMoments,
) -> Result<(Disks, Environments), Failure> {
    let broken =
        |e: String| Failure::infrastructure(format!("cannot prepare the run for faults: {e}"));
    let undo_log =
        UndoLog::open(&ready.dir.path().join(UNDO_LOG)).map_err(|e| broken(e.to_string()))?;
    let run = ready.dir.id();
    let uploads = &ready.capabilities.uploads;
    uploads.guard(&ready.deadman).map_err(broken)?;
    let undo = RunUndo {
        run: &run,
        undo_log: &undo_log,
        deadman: &ready.deadman,
    };
    supervisors::guard(&ready.cluster, &**ready.service.system(), undo).map_err(broken)?;
    let environments = Environments::lay(
        &ready.config.faults,
        &ready.cluster,
        &**ready.service.system(),
        &ready.capabilities,
        undo,
    )
    .map_err(|e| {
        Failure::infrastructure(format!("cannot prepare libfaketime for the processes: {e}"))
    })?;
    let medium = MountOptions {
        filesystem: ready.config.run.filesystem,
        write_back: Some(ready.config.run.write_back.0),
        keeps: remains::kept_each_time(&ready.config),
    };
    let disks = Disks::mount_on(
        &medium,
        watched_moments,
        &ready.config.faults,
        &ready.cluster,
        &**ready.service.system(),
        &ready.capabilities,
        undo,
    );
    match disks {
        Ok(disks) => Ok((disks, environments)),
        Err(e) => {
            // If this fails, the undo log still lists what has to be removed.
            let _ = environments.remove();
            Err(broken(e))
        }
    }
}

fn start(
    mut ready: PreparedRun,
    watched_moments: WatchedMoments,
    disks: &Disks,
    environments: &Environments,
    ui: &Arc<Ui>,
    test: impl FnOnce(Started) -> Result<AnalyzedRun, Failure>,
) -> Result<AnalyzedRun, Failure> {
    let (cluster, system) = (&ready.cluster, ready.service.system());
    let signals = Signals::watch()?;
    let patient = || match signals.failure("stopped before the first operation to the target") {
        Some(failure) => Err(failure),
        None => Ok(()),
    };
    patient()?;
    let _complaints = (ui.loudness() >= Loudness::Verbose)
        .then(|| Complaints::follow(ready.dir.path().join(COMPLAINTS), ui))
        .transpose()?;
    let is_shared = ownership::is_in_question(&ready.config);
    let explained = |failure| match is_shared {
        true => ownership::explain(failure, cluster, &**system),
        false => failure,
    };
    start_anew(cluster, &**system).map_err(|e| explained(e.into()))?;
    ui.phase("ready", Duration::ZERO);
    patient()?;
    let is_on_hosts = ready.config.nodes.hosts > 0 && ready.config.nodes.sets_up_servers;
    let startup = is_on_hosts.then(|| RefCell::new(clients::Startup::of(cluster.members())));
    let is_reached = |it: &RefCell<clients::Startup>| it.borrow_mut().look(cluster, &**system);
    let watch = || patient().and_then(|()| startup.iter().try_for_each(is_reached));
    await_healthy(cluster, system, &watch).map_err(|failure| match environments.suspect() {
        Some(suspect) if !failure.exit.is_interrupt() => explained(Failure::infrastructure(
            format!("{}; {suspect}", failure.message),
        )),
        _ => explained(failure),
    })?;
    ready.later.confirm()?;
    if is_shared {
        ownership::ours(cluster, &**system)?;
    }
    environments
        .take_effect()
        .map_err(Failure::infrastructure)?;
    patient()?;
    if let Some(space) = &ready.space {
        space.keep_in(&ready.dir)?;
    }
    (ready.lacks, ready.beside) = match super::together::prepare(&ready) {
        Ok(prepared) => prepared,
        Err(failure) if IdleMonitor::new(&ready.config, &ready.service, cluster, ui)?.look()? => {
            return test(Started {
                ready,
                watched_moments,
                unprepared: Some(failure),
            });
        }
        Err(failure) => return Err(failure),
    };
    super::together::name_lacks(&mut ready, ui);
    super::account::write(&ready.dir, &ready.asked)?;
    ready.later.learn(&mut ready.cluster, &mut ready.service)?;
    let is_network = |it: &Kind| matches!(it, Kind::Partition | Kind::Packets);
    if is_on_hosts && ready.config.faults.kinds().iter().any(is_network) {
        clients::identify(&mut ready.cluster, &**ready.service.system(), &|_| false)?;
    }
    super::provision::PendingFacts::tell(&ready.config, &ready.service, &mut ready.meta, ui);
    let (cluster, system) = (&ready.cluster, ready.service.system());
    ready
        .meta
        .nodes
        .retain(|name| cluster.nodes().iter().any(|it| it.name == *name));
    if config::data_directories::need_checking(&ready.config) {
        changed_files::begin(cluster, &**system)?;
    }
    if ready.config.run.synced_start {
        disks.write_back().map_err(Failure::infrastructure)?;
    }
    if ready.config.nodes.hosts > 0 && ready.config.faults.kinds().contains(&Kind::Power) {
        // A host must not lose the files that schism has written for the server, such as its configuration.
        let sync = Command::new(["sync"]).root().idempotent().deadline(HEALTHY);
        cluster.on_all(cluster.nodes(), |_, remote| remote.run(&sync))?;
    }
    if ready.config.nodes.sets_up_servers {
        server_settings::collect(cluster, &**system, &ready.dir);
    }
    ready.meta.target_version = system.version(cluster).ok();
    ready.dir.write_json(META, &ready.meta)?;
    test(Started {
        ready,
        watched_moments,
        unprepared: None,
    })
}

/// Waits until the system is healthy, or until the user stops the run.
pub(super) fn await_healthy(
    cluster: &Cluster,
    system: &Arc<dyn System>,
    patient: &dyn Fn() -> Result<(), Failure>,
) -> Result<(), Failure> {
    let (asked, of) = (Arc::clone(system), cluster.clone());
    let ask = move || asked.await_healthy(&of, HEALTHY + of.slack());
    Ok(while_patient(ask, patient)??)
}

/// Does work that cannot be stopped, and waits for it until `patient` fails. The work then ends by itself, and its result is ignored.
pub(super) fn while_patient<T: Send + 'static, E>(
    work: impl FnOnce() -> T + Send + 'static,
    patient: impl Fn() -> Result<(), E>,
) -> Result<T, E> {
    let working = std::thread::spawn(work);
    while !working.is_finished() {
        patient()?;
        std::thread::sleep(POLL_INTERVAL);
    }
    Ok(working
        .join()
        .unwrap_or_else(|panic| std::panic::resume_unwind(panic)))
}
