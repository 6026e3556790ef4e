//! `schism heal`: undoes the faults that a killed run left behind. It is idempotent and needs only the run's directory.

use std::time::Duration;

use analysis::record::{ACCESS, UNDO_LOG};
use args::HealArgs;
use exit::{Exit, Failure};
use lab::Lab;
use nemesis::{HealReport, UndoLog, heal_ledger};
use nodes::{
    cluster::{access::Access, deployed::Deployed, lease::Lease, namespaces},
    containers::LeftProject,
};
use output::terminal::Terminal;
use run::provision::PLACE;
use runner::store::{RunDir, RunState};

/// The time limit for healing the nodes of a run.
const WITHIN: Duration = Duration::from_secs(30);

/// Heals one run, or all runs that need it.
pub(crate) fn heal(args: &HealArgs, terminal: &Terminal) -> Result<Exit, Failure> {
    let store = terminal.store()?;
    let runs = match &args.run {
        Some(wanted) => vec![store.resolve(wanted)?],
        None => {
            let mut runs = Vec::new();
            for entry in store.list()? {
                // A run in progress heals itself.
                if entry.state != RunState::Running {
                    runs.push(store.resolve(&entry.path.display().to_string())?);
                }
            }
            runs
        }
    };
    let mut exit = Exit::Pass;
    let mut healed = 0;
    // A run whose hosts are in use or gone must not keep the others from being healed.
    let mut failure = None;
    for run in runs {
        match heal_run(&run, terminal) {
            Ok(None) => {}
            Ok(Some(one)) => {
                healed += 1;
                exit = exit.worst(one);
            }
            Err(stopped) if stopped.exit.is_interrupt() => return Err(stopped),
            Err(error) => failure = failure.or(Some(error)),
        }
    }
    if args.run.is_none() && sweep() {
        healed += 1;
        terminal.print("removed temporary files of a killed run\n");
    }
    if let Some(failure) = failure {
        return Err(failure);
    }
    if healed == 0 {
        terminal.print("nothing to heal\n");
    }
    Ok(exit)
}

/// Removes the temporary directories in which the local nodes of killed runs kept their files. Returns true if any were removed.
///
/// The name of a temporary directory contains the process id of its run. So the sweep works even if the run was killed before it
/// had a run directory. A directory is removed only if it belongs to this user and the process no longer exists.
fn sweep() -> bool {
    use std::os::unix::fs::MetadataExt;
    let Ok(places) = std::fs::read_dir(std::env::temp_dir()) else {
        return false;
    };
    let us = rustix::process::getuid().as_raw();
    let left = |place: &std::fs::DirEntry| {
        let name = place.file_name().to_string_lossy().into_owned();
        let pid = name.strip_prefix(PLACE).and_then(|n| n.split_once('-'));
        let Some(pid) = pid.and_then(|(pid, _)| pid.parse::<u32>().ok()) else {
            return false;
        };
        let ours = place.metadata().is_ok_and(|m| m.is_dir() && m.uid() == us);
        ours && !std::path::Path::new(&format!("/proc/{pid}")).exists()
    };
    let removed = places
        .flatten()
        .filter(left)
        .filter(|place| std::fs::remove_dir_all(place.path()).is_ok());
    removed.count() > 0
}

/// Returns whether a run may have left faults or data on nodes, so that its folder is needed to heal them.
pub(super) fn is_needed(run: &RunDir) -> bool {
    let path = run.path().join(UNDO_LOG);
    let owes = path.exists() && !UndoLog::open(&path).is_ok_and(|it| it.outstanding().is_empty());
    let is_gone = || access(run).is_ok_and(|it| it.is_some_and(|it| gone(&it).is_some()));
    let left = [namespaces::is_left, Deployed::is_left, LeftProject::is_left];
    left.iter().any(|it| it(run.path())) || owes && !is_gone()
}

/// Takes the lease of a run's hosts, if healing the run may change them. For a lab, this thread enters its network.
fn lease(run: &RunDir) -> Result<Option<Lease>, Failure> {
    let path = run.path().join(UNDO_LOG);
    let has_commands = |it: UndoLog| !it.outstanding().is_empty() || !it.timers().is_empty();
    let has_commands = path.exists() && UndoLog::open(&path).is_ok_and(has_commands);
    let access = match access(run)? {
        Some(access) if gone(&access).is_some() => return Ok(None),
        Some(access) if has_commands || Deployed::is_left(run.path()) => access,
        _ => return Ok(None),
    };
    match &access {
        Access::Lab { name, .. } => Lab::find(name)?.enter_network_in_thread()?,
        Access::Hosts { .. } => {}
        _ => return Ok(None),
    }
    Lease::take(access.connect()?, WITHIN).map(Some)
}

/// Heals a run. Returns `None` if there is nothing to heal.
fn heal_run(run: &RunDir, terminal: &Terminal) -> Result<Option<Exit>, Failure> {
    let _lease = lease(run)?;
    // Undo the faults before removing the run's data from the servers, because a server with an active fault may not answer.
    let mut healed = heal_faults(run, terminal)?;
    // An undo that is still pending would start a server again.
    if Deployed::is_left(run.path())
        && healed != Some(Exit::Infrastructure)
        && let Some(access) = access(run)?
    {
        let nodes = Deployed::remove(&access.connect()?, run)?.join(", ");
        if !nodes.is_empty() {
            let id = run.id();
            terminal.print(&format!(
                "{id}: removed its servers from {nodes}, and kept their logs\n"
            ));
            healed = Some(Exit::Pass);
        }
    }
    // The addresses of a lab's servers mean something only inside that lab.
    if let Some(Access::Lab { name, .. }) = access(run)?
        && namespaces::is_left(run.path())
    {
        match Lab::find(&name) {
            Ok(lab) => lab.enter_network_in_thread()?,
            Err(_) => namespaces::settle(run.path()),
        }
    }
    let mut removed = |what: Option<String>| {
        if let Some(what) = what {
            terminal.print(&format!("{}: removed {what}\n", run.id()));
            healed = healed.or(Some(Exit::Pass));
        }
    };
    // The servers may keep the run's data in folders of the user, which outlast the project.
    let cleared = namespaces::clear(run.path()).map(&mut removed);
    if LeftProject::is_left(run.path()) {
        removed(LeftProject::remove(run.path())?.map(|it| format!("its Compose project {it}")));
        // No server is left to ask.
        namespaces::settle(run.path());
    }
    cleared.map(|()| healed)
}

/// Undoes the faults that a run left behind. Returns `None` if there are none.
fn heal_faults(run: &RunDir, terminal: &Terminal) -> Result<Option<Exit>, Failure> {
    let access = access(run)?;
    if let Some(Access::Embedded { place, .. }) = &access
        && place
            .file_name()
            .is_some_and(|n| n.as_encoded_bytes().starts_with(b"schism-"))
    {
        // The run was killed before it could remove the directory of its nodes. The prefix `schism-` shows that schism
        // created the directory, so it is safe to remove.
        let _ = std::fs::remove_dir_all(place);
    }
    let path = run.path().join(UNDO_LOG);
    if !path.exists() {
        return Ok(None);
    }
    let ledger = UndoLog::open(&path).map_err(|e| Failure::infrastructure(e.to_string()))?;
    let owed = ledger.outstanding();
    if owed.is_empty() && ledger.timers().is_empty() {
        return Ok(None);
    }
    let access = access.ok_or_else(|| {
        Failure::infrastructure(format!(
            "{}: cannot reach its nodes, because {ACCESS} is missing",
            run.id()
        ))
    })?;
    if let Some(why) = gone(&access) {
        let first = owed.first().map(|o| (o.fault, o.action.node.clone()));
        for o in &owed {
            ledger
                .undone(o.fault, &o.action.node)
                .map_err(|e| Failure::infrastructure(e.to_string()))?;
        }
        if first.is_none() {
            return Ok(None);
        }
        terminal.print(&format!("{}: {why}, so no faults are left\n", run.id()));
        return Ok(Some(Exit::Pass));
    }
    drop(ledger);
    let cluster = access.connect()?;
    let report =
        heal_ledger(&path, &cluster, WITHIN).map_err(|e| Failure::infrastructure(e.to_string()))?;
    Ok(tell(run, &report, terminal))
}

/// Reads how to reach a run's nodes, if the run got far enough to record it.
fn access(run: &RunDir) -> Result<Option<Access>, Failure> {
    let file = run.path().join(ACCESS);
    match std::fs::read_to_string(&file) {
        Ok(text) => serde_json::from_str(&text)
            .map(Some)
            .map_err(|e| Failure::infrastructure(format!("{}: {e}", file.display()))),
        Err(e) if e.kind() == std::io::ErrorKind::NotFound => Ok(None),
        Err(e) => Err(Failure::infrastructure(format!(
            "cannot read {}: {e}",
            file.display()
        ))),
    }
}

/// Returns the reason why the nodes need no healing: for example, they no longer exist. Returns `None` if they may need healing.
fn gone(access: &Access) -> Option<String> {
    match access {
        Access::Embedded { .. } => Some("its nodes stopped when the run ended".to_owned()),
        Access::Attached { .. } => Some("its nodes were never changed".to_owned()),
        Access::Lab { name, .. } if Lab::find(name).is_err() => {
            Some(format!("lab {name} no longer exists"))
        }
        Access::Lab { .. } | Access::Hosts { .. } | Access::Containers { .. } => None,
    }
}

fn tell(run: &RunDir, report: &HealReport, terminal: &Terminal) -> Option<Exit> {
    if report.settled.is_empty() && report.left.is_empty() {
        return None;
    }
    for s in &report.settled {
        let how = match (s.already, s.verified) {
            _ if s.stays => "has no undo, so its effect stays",
            (true, _) => "had already healed",
            (false, true) => "healed and verified",
            (false, false) => "undone, but not verified",
        };
        terminal.print(&format!(
            "{}: {} {} on {}: {how}\n",
            run.id(),
            s.kind,
            s.what,
            s.node
        ));
    }
    for l in &report.left {
        terminal.print(&format!(
            "{}: {} {} on {}: NOT HEALED: {}\n",
            run.id(),
            l.kind,
            l.what,
            l.node,
            l.why
        ));
    }
    Some(if report.left.is_empty() {
        Exit::Pass
    } else {
        Exit::Infrastructure
    })
}
