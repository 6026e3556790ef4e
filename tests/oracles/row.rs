//! A row of the table: how to run one system, and how to break it.

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

use libtest_mimic::Failed;
use serde::Deserialize;

use crate::project;

/// The contents of `targets/CRATE/oracles/TARGET.yaml`. All scripts are POSIX shell. `$PROJECT` is the root of the project, in scripts, `run` and
/// `needs`. The nodes of a lab do not see a project in a home folder.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Row {
    /// The size of the lab. With 0 there is no lab: scripts run in the run's working folder, and `$SCHISM_PID` is the run's process.
    pub(crate) nodes: u8,
    /// The arguments of `schism run`, without `--lab`, `--faults` and `--time`.
    pub(crate) run: Vec<String>,
    /// The length of the workload, such as `20s`. The default is six seconds.
    pub(crate) time: Option<String>,
    /// The programs and the absolute paths that the machine must have.
    #[serde(default)]
    needs: Vec<String>,
    /// A script that fetches what the row needs. It runs on this machine, in the root of the project.
    pub(crate) install: Option<String>,
    /// The files to write into the run's working folder, by name.
    #[serde(default)]
    pub(crate) files: BTreeMap<String, String>,
    /// A script that stores a value which no client could have written. It runs again and again during the workload, as root on
    /// n1, whose address is `$ADDRESS`.
    pub(crate) garbage: String,
    /// A script that aborts a server. It runs once, on the last node. The default sends SIGABRT to the daemon in the pid file.
    pub(crate) abort: Option<String>,
    /// The arguments of a run of many workloads at once, in place of `run`.
    together: Option<Vec<String>>,
    /// The ways to remove data with the system's own client, by what they remove.
    #[serde(default)]
    pub(crate) removals: BTreeMap<String, Removal>,
}

/// A loss of data in the middle of a run.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Removal {
    /// The arguments of `schism run`, in place of the row's.
    run: Vec<String>,
    /// The length of the workload, if the script needs more than the row's.
    time: Option<String>,
    /// A script that runs once, in the same place as `garbage`.
    pub(crate) script: String,
    /// The code of a finding that the run must have. Without one, the verdict may also be `unknown`.
    pub(crate) finding: Option<String>,
}

/// Reads all rows, by their paths below `targets`: the name of the crate, and the name of the file.
pub(crate) fn all() -> BTreeMap<(String, String), Result<Row, String>> {
    let entries = |folder: PathBuf| fs::read_dir(folder).into_iter().flatten().flatten();
    let crates = entries(Path::new(&project()).join("targets"));
    let rows = crates.flat_map(|folder| {
        entries(folder.path().join("oracles")).filter_map(move |file| {
            let path = file.path();
            let name = path.file_name()?.to_str()?.strip_suffix(".yaml")?;
            let row = read(&path).map_err(|why| format!("{}: {why}", path.display()));
            Some((
                (folder.file_name().into_string().ok()?, name.to_owned()),
                row,
            ))
        })
    });
    rows.collect()
}

fn read(path: &Path) -> Result<Row, Box<dyn std::error::Error>> {
    let mut row: Row = serde_yaml::from_str(&fs::read_to_string(path)?)?;
    if row.nodes == 0 && row.abort.is_none() {
        return Err("without a lab there is no pid file, so the row needs `abort`".into());
    }
    for word in row.run.iter_mut().chain(&mut row.needs) {
        *word = word.replace("$PROJECT", &project());
    }
    Ok(row)
}

impl Row {
    /// Returns the row with the run of a removal.
    pub(crate) fn with(&self, removal: &Removal) -> Self {
        Self {
            run: removal.run.clone(),
            time: removal.time.clone().or(self.time.clone()),
            ..self.clone()
        }
    }

    /// Returns the row with its run of many workloads, if it has one.
    pub(crate) fn together(&self) -> Option<Self> {
        Some(Self {
            run: self.together.clone()?,
            ..self.clone()
        })
    }

    /// Returns what the row needs and this machine lacks.
    pub(crate) fn lacking(&self) -> Vec<&str> {
        const LOOK: &str = r#"case $1 in /*) [ -e "$1" ] ;; *) command -v "$1" ;; esac"#;
        let missing = |need: &&str| {
            let look = Command::new("sh").args(["-c", LOOK, "sh", need]).output();
            !look.is_ok_and(|said| said.status.success())
        };
        let needs = self.needs.iter().map(String::as_str);
        let for_lab = ["/usr/sbin/sshd", "ssh", "ip", "nft", "ps"]
            .into_iter()
            .filter(|_| self.nodes > 0);
        let mut lacking: Vec<_> = needs.chain(for_lab).filter(missing).collect();
        if self.nodes > 0 && !rustix::process::geteuid().is_root() {
            lacking.push("root");
        }
        lacking
    }

    /// Runs the script `install`, unless the machine has all that the row needs.
    pub(crate) fn install(&self) -> Result<(), Failed> {
        let Some(script) = self.install.as_ref().filter(|_| !self.lacking().is_empty()) else {
            return Ok(());
        };
        let status = Command::new("timeout")
            .args(["3600", "sh", "-ec", script])
            .current_dir(project())
            .env("PROJECT", project())
            .env("DEBIAN_FRONTEND", "noninteractive")
            .stdin(Stdio::null())
            .status()?;
        match self.lacking() {
            lacking if lacking.is_empty() && status.success() => Ok(()),
            lacking => {
                Err(format!("the script ended with {status}; still lacking: {lacking:?}").into())
            }
        }
    }
}
