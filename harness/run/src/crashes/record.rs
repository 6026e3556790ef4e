//! Makes the first recording: the first start, and then the workload, during which each chore is done and the servers are restarted.

use std::time::{Duration, Instant};

use agent::crashes::{Filling, Recording};
use analysis::health::Data;
use control::{Chore, Command, Node, RemoteExt as _, TELLS};
use exit::Failure;
use history::fault::FaultEvent;
use nemesis::Kind;
use reports::Window;
use runner::{StopToken, store::RunDir};
use store::recorded::{logs, server_settings};

use super::{
    Plan,
    crash::Fault,
    origin::Origin,
    trial::{Log, Tried},
    trial_runner::{Start, TrialRunner},
};
use crate::changed_files;

/// The longest time for the chores and the restart.
const LONGEST: Duration = Duration::from_secs(600);

/// The first recording.
pub(super) struct Recorded {
    pub(super) origin: Origin,
    /// What the checkers say about its own run.
    pub(super) own: Tried,
    pub(super) data: Data,
    /// Whether a process ended at the restart.
    pub(super) has_ended: bool,
}

/// Makes the recording. `dir` is the folder of the run.
pub(super) fn record(
    plan: &mut Plan<'_>,
    runner: &mut TrialRunner,
    dir: &RunDir,
) -> Result<Recorded, Failure> {
    let places = runner.trial_nodes.places();
    let empty = vec![Filling::default(); places.len()];
    runner
        .trial_nodes
        .fill(&empty, Some(plan.config.run.write_back.0))?;
    let zero = Instant::now();
    let began = first_start(plan, runner, dir)?;
    if plan.config.run.synced_start {
        runner.trial_nodes.write_back()?;
    }
    if config::data_directories::need_checking(plan.config) {
        changed_files::begin(&runner.cluster, &**runner.service.system())?;
    }
    plan.ui.phase("recording", Duration::ZERO);
    let mut log = Log::new(plan, runner, &runner.service, zero)?;
    let (ready, enough) = (log.monitor.clock.now(), StopToken::new());
    let mut clients = log.clients(plan, &runner.service, runner.lacks.clone(), None, LONGEST)?;
    let (worked, disturbed) = std::thread::scope(|scope| {
        let working = scope.spawn(|| log.runtime.block_on(clients.work(&enough, LONGEST)));
        let disturbed = disturb(plan, runner, &log);
        enough.stop();
        (working.join(), disturbed)
    });
    worked.unwrap_or_else(|panic| std::panic::resume_unwind(panic))?;
    log.runtime.block_on(clients.close())?;
    let (faults, has_ended) = disturbed?;
    log.faults = faults;
    let data = match config::data_directories::need_checking(plan.config) {
        true => changed_files::record(&log.monitor, runner.cluster.nodes()),
        false => Data::OnDisk,
    };
    log.look(runner);
    runner.trial_nodes.kill()?;
    log.meta.phases.workload = Some(Window {
        from: ready,
        until: log.monitor.clock.now(),
    });
    let origin = Origin {
        recording: Recording::first(runner.trial_nodes.traces()?, began, Instant::now()),
        places,
        zero,
        journal: log.journal()?,
        faults: log.faults.clone(),
        after: None,
        parent: None,
        ready,
        early: None,
    };
    log.collect_logs();
    Ok(Recorded {
        origin,
        own: log.judge()?,
        data,
        has_ended,
    })
}

/// Forms the cluster, and notes its version and settings. Returns the time at which the last server was started.
pub(super) fn first_start(
    plan: &mut Plan<'_>,
    runner: &mut TrialRunner,
    dir: &RunDir,
) -> Result<Instant, Failure> {
    plan.ui.phase("ready", Duration::ZERO);
    let began = runner.form(plan, &|| plan.go_on());
    let system = &**runner.service.system();
    if began.is_err() {
        logs::collect(&runner.cluster, system, dir);
        return began;
    }
    crate::provision::PendingFacts::tell(plan.config, &runner.service, &mut plan.meta, plan.ui);
    server_settings::collect(&runner.cluster, system, dir);
    plan.meta.target_version = system.version(&runner.cluster).ok();
    began
}

/// Does the chores and the restart, with a pause before and after each. Returns their steps, and whether a process ended at the restart.
fn disturb(
    plan: &Plan<'_>,
    runner: &mut TrialRunner,
    log: &Log,
) -> Result<(Vec<FaultEvent>, bool), Failure> {
    let (system, nodes) = (log.monitor.system.clone(), runner.cluster.nodes().to_vec());
    // Each chore is done once, and the nodes take turns.
    let mut chores: Vec<(&Node, Chore)> = Vec::new();
    for node in nodes.iter().cycle().take(nodes.len() * 100) {
        let mut own = system
            .administration()
            .map(|it| it.chores(node))
            .unwrap_or_default()
            .into_iter();
        // One with an undo is a fault, and no work of a healthy system.
        let is_work = |chore: &Chore| {
            system
                .administration()
                .and_then(|it| it.undo(node, chore))
                .is_none()
        };
        let new = own
            .find(|chore| is_work(chore) && chores.iter().all(|(_, done)| done.name != chore.name));
        chores.extend(new.map(|chore| (node, chore)));
    }
    let (mut faults, pause) = (
        Vec::new(),
        plan.options.record.0 / (chores.len() as u32 + 2),
    );
    let rest = || {
        std::thread::sleep(pause);
        plan.go_on()
    };
    for (node, chore) in chores.into_iter().take_while(|_| !plan.left().is_zero()) {
        rest()?;
        let fault = do_chore(log, node, &chore);
        if let (false, why) = &fault.verified {
            plan.ui.note(&format!(
                "the admin operation {} had no effect in the recording: {why}",
                chore.name
            ));
        }
        fault.add_to(&mut faults);
    }
    rest()?;
    log.look(runner);
    let (began, clock) = (log.monitor.clock.now(), log.monitor.clock);
    runner.trial_nodes.kill()?;
    let (killed, since) = (clock.now(), Instant::now());
    runner.trial_nodes.start()?;
    log.kill("", [began, killed, clock.now()])
        .add_to(&mut faults);
    let check = || system.check_health(&log.monitor.cluster, Duration::ZERO);
    // If the servers are late, the states of this kill show it.
    let start = runner
        .trial_nodes
        .await_start(log.settle.min(plan.left()), &plan.stop, check)?;
    match &start {
        Start::Serves => runner.usual = since.elapsed(),
        Start::Ended(all, when) => _ = log.ended(all, killed, *when),
        Start::Late(_) => {}
    }
    rest().map(|()| (faults, matches!(start, Start::Ended(..))))
}

fn do_chore(log: &Log, node: &Node, chore: &Chore) -> Fault {
    let (remote, clock) = (log.monitor.cluster.remote(&node.name), log.monitor.clock);
    let telling = ["env".to_owned(), format!("schism_tells={TELLS}")];
    let run = Command {
        argv: [&telling[..], &chore.run.argv].concat(),
        ..chore.run.clone()
    };
    let look = || remote.run(&chore.look).map(|said| said.text());
    let (before, began) = (look(), clock.now());
    let (said, ended) = (remote.run(&run), clock.now());
    let text = said.as_ref().map(|it| it.text()).unwrap_or_default();
    let node_reports = text.lines().filter_map(|line| line.strip_prefix(TELLS));
    let mut facts = history::fault::Facts::default();
    facts.chores.push(chore.name.clone());
    Fault {
        kind: Kind::Maintenance,
        facts,
        what: format!("{} on {node}", chore.name),
        nodes: vec![node.name.clone()],
        node_reports: node_reports
            .map(|line| (node.name.clone(), line.to_owned()))
            .collect(),
        verified: match said.and(before).and_then(|before| Ok((before, look()?))) {
            Ok((before, after)) if before != after => (true, "done".to_owned()),
            Ok((_, same)) => (false, format!("not done: {same}")),
            Err(e) => (false, e.to_string()),
        },
        times: [began, ended, ended],
    }
}
