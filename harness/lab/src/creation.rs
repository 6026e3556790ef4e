//! Creates a lab, which is a cluster of namespaces on this machine. This file has the part that runs in the caller's process. A
//! new process, the lab's supervisor, does the rest. All requirements are checked before anything is created. After that, a
//! failure at any point leaves nothing behind.

use std::{
    fs::File,
    io::Write,
    path::Path,
    process::{ChildStdin, Stdio},
    time::{Duration, Instant},
};

use rustix::fs::statfs;

use crate::{
    LabConfig, LabError, Storage,
    lab::GONE,
    launch::{Step, ourselves},
    machine::BOOT,
    preflight::preflight,
    process::Identity,
    protocol::{KEEP, Lines, Report, parse},
    removal::Claim,
    rundir::{Charter, RunDir},
    sshd, supervisor,
};

/// The timeout for the supervisor to report that it has started.
const BEGIN: Duration = Duration::from_secs(10);
/// The timeout for all nodes to become ready. The nodes boot in parallel, so this is the timeout of a single node plus ten
/// seconds for the supervisor itself.
const READY: Duration = BOOT.saturating_add(Duration::from_secs(10));
/// The magic number of overlayfs in statfs(2).
const OVERLAYFS: i64 = 0x794c_7630;

/// The values that make up the handle of a new lab ([`Lab`](crate::Lab)).
pub(crate) struct Created {
    pub(crate) dir: RunDir,
    pub(crate) charter: Charter,
    pub(crate) supervisor: Identity,
    /// The pipe to the supervisor, if the lab is to end with the process that created it. Closing the pipe ends the lab.
    pub(crate) lifeline: Option<ChildStdin>,
}

/// Creates a lab. Returns when every node's sshd answers.
pub(crate) fn create(config: &LabConfig) -> Result<Created, LabError> {
    config.validate()?;
    let missing = preflight();
    if !missing.is_empty() {
        return Err(LabError::Missing(missing));
    }
    let charter = charter(config)?;
    let dir = RunDir::new(&config.dir);
    // Hold the lock until this function returns, so that other callers wait until the lab is up.
    let _lock = match dir.claim(&config.store)? {
        Claim::Ours(lock) => lock,
        Claim::Taken(supervisor) => {
            return Err(LabError::AlreadyUp {
                name: config.name.clone(),
                pid: supervisor.pid,
            });
        }
    };
    let made = dir.fill(&charter).and_then(|()| begin(&dir, charter));
    made.inspect_err(|_| {
        if let Ok(Some(supervisor)) = dir.supervisor() {
            let _ = supervisor.kill(GONE);
        }
        // Report the first error, not one from cleaning up.
        let _ = dir.remove();
    })
}

/// Starts the supervisor and waits until it reports that the lab is up.
fn begin(dir: &RunDir, charter: Charter) -> Result<Created, LabError> {
    let config = &charter.config;
    sshd::prepare(dir)?;
    let log = dir.log("supervisor");
    let log = File::create(&log).map_err(LabError::io("creating", log))?;
    let mut launcher = ourselves(&config.exe, supervisor::MODE, Step::Launch, dir.path())
        .current_dir("/")
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(log)
        .spawn()
        .map_err(LabError::io("starting", &config.exe))?;
    let mut lifeline = launcher.stdin.take().expect("stdin is a pipe");
    let mut reports = Lines::new(launcher.stdout.take().expect("stdout is a pipe"));
    let mut hear = |expected: &Report, within: Duration| {
        let reason = match reports.next(Instant::now() + within) {
            Ok(Some(said)) => match parse::<Report>(&said) {
                Ok(report) if report == *expected => return Ok(()),
                Ok(Report::Failed(reason)) => reason,
                Ok(other) => format!("got {other:?}, but expected {expected:?}"),
                Err(error) => format!("{} does not run labs: {error}", config.exe.display()),
            },
            Ok(None) => format!("its supervisor ended early: {}", dir.tail("supervisor")),
            Err(error) => format!("no response from its supervisor: {error}"),
        };
        Err(LabError::Start {
            name: config.name.clone(),
            reason,
        })
    };
    let begun = hear(&Report::Started, BEGIN);
    if begun.is_err() {
        // The launcher is the process that starts the supervisor. After a failed start the launcher may hang, so kill it.
        let _ = launcher.kill();
    }
    let _ = launcher.wait();
    begun?;
    hear(&Report::Up, READY)?;
    if !config.owned {
        lifeline
            .write_all(KEEP)
            .map_err(LabError::io("talking to the supervisor of", dir.path()))?;
    }
    let supervisor = dir.supervisor()?.ok_or_else(|| LabError::Start {
        name: config.name.clone(),
        reason: format!("its supervisor died: {}", dir.tail("supervisor")),
    })?;
    let lifeline = config.owned.then_some(lifeline);
    Ok(Created {
        dir: dir.clone(),
        charter,
        supervisor,
        lifeline,
    })
}

/// Replaces requested settings that are impossible on this machine, and notes each change.
fn charter(config: &LabConfig) -> Result<Charter, LabError> {
    let (mut config, mut notes) = (config.clone(), Vec::new());
    if config.storage == Storage::Disk {
        let nearest = config
            .store
            .ancestors()
            .find(|path| path.exists())
            .unwrap_or(Path::new("/"));
        let found = statfs(nearest).map_err(LabError::io("looking at", nearest))?;
        if found.f_type == OVERLAYFS {
            notes.push(format!(
                "nodes keep their data in memory: {} is itself on an overlay filesystem, which cannot hold another overlay",
                nearest.display()
            ));
            config.storage = Storage::Tmpfs;
        }
    }
    Ok(Charter { config, notes })
}
