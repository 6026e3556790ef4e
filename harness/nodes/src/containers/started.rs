//! Removes a Compose project that schism has started: at the end of its run, or later if that run was killed.

use std::{
    path::{Path, PathBuf},
    sync::OnceLock,
    time::Duration,
};

use config::Config;
use control::{Engine, RemoteExt as _};
use exit::Failure;
use runner::store::RunDir;
use serde::{Deserialize, Serialize};

use super::{claims::Claim, engine, machine::Machine, own_project::OwnProject, project::PROJECT};
use crate::cluster::access::EngineHost;

/// The file in which a run names its project for as long as that exists.
const FILE: &str = "project.json";
/// The time within which all containers must stop.
const STOPPING: Duration = Duration::from_secs(180);

/// A project of schism's own, and the machine that has it.
#[derive(Serialize, Deserialize)]
pub struct LeftProject {
    name: String,
    host: Option<EngineHost>,
}

/// The project of a live run. Dropping this removes the project.
pub(super) struct StartedProject {
    pub(super) project: OwnProject,
    host: Option<EngineHost>,
    record: OnceLock<PathBuf>,
    _claim: Claim,
}

impl StartedProject {
    /// Claims the name, and removes what a killed run has left under it. Returns also whether there was anything.
    pub(super) fn claim(
        (machine, engine): (&Machine, &Engine),
        (project, what): (OwnProject, &str),
        config: &Config,
    ) -> Result<(Self, bool), Failure> {
        let name = project.name.as_str();
        let claim = Claim::on_engine(machine, &[(name, what)], config.cluster.lease.0)?;
        let was_left = remove(machine, engine, name)?;
        let started = Self {
            project,
            host: EngineHost::of(&config.cluster),
            record: OnceLock::new(),
            _claim: claim,
        };
        Ok((started, was_left))
    }

    pub(super) fn note_in(&self, dir: &RunDir) -> Result<(), Failure> {
        let (name, host) = (self.project.name.clone(), self.host.clone());
        dir.write_json(FILE, &LeftProject { name, host })?;
        self.record.get_or_init(|| dir.path().join(FILE));
        Ok(())
    }
}

impl Drop for StartedProject {
    fn drop(&mut self) {
        control::interrupt::forbid();
        // If the project cannot be removed now, `heal` or the next run with these files does it.
        if self.project.down().is_ok()
            && let Some(record) = self.record.get()
        {
            let _ = std::fs::remove_file(record);
        }
    }
}

impl LeftProject {
    /// Returns whether a run may have left its project.
    pub fn is_left(dir: &Path) -> bool {
        dir.join(FILE).exists()
    }

    /// Removes the project that a killed run has left, unless a live run has it by now. Returns its name if it still existed.
    pub fn remove(dir: &Path) -> Result<Option<String>, Failure> {
        let file = dir.join(FILE);
        let bad = |why: String| Failure::infrastructure(format!("{}: {why}", file.display()));
        let text = std::fs::read_to_string(&file).map_err(|e| bad(e.to_string()))?;
        let Self { name, host } = serde_json::from_str(&text).map_err(|e| bad(e.to_string()))?;
        if !super::own_project::is_own(&name) {
            return Err(bad(format!("{name:?} is no project of schism's")));
        }
        let machine = Machine::at(host)?;
        let engine = engine::find(&machine, "docker")?;
        let what = format!("the Compose project {name}");
        let _claim = Claim::on_engine(&machine, &[(&name, &what)], Duration::ZERO)?;
        let was_left = remove(&machine, &engine, &name)?;
        std::fs::remove_file(&file).map_err(|e| bad(e.to_string()))?;
        Ok(was_left.then_some(name))
    }
}

/// Removes a killed run's project, whose file is not at hand, and returns whether anything was left. External things lack its label.
fn remove(machine: &Machine, engine: &Engine, project: &str) -> Result<bool, Failure> {
    let label = format!("label={PROJECT}={project}");
    let steps: [(&[&str], &[&str]); 4] = [
        // A server may write to the user's folders, so it gets the time to end cleanly.
        (&["ps"], &["stop"]),
        (&["ps", "-a"], &["rm", "--force", "--volumes"]),
        (&["network", "ls"], &["network", "rm"]),
        (&["volume", "ls"], &["volume", "rm"]),
    ];
    let mut had_any = false;
    for (list, act) in steps {
        let ids = engine::lines(
            machine,
            engine,
            &[list, &["-q", "--filter", &label]].concat(),
        )?;
        if !ids.is_empty() {
            let words = act.iter().copied().chain(ids.iter().map(String::as_str));
            machine
                .remote()
                .run(&engine.ask(words).deadline(STOPPING))?;
            had_any = true;
        }
    }
    Ok(had_any)
}
