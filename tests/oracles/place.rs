//! The place of one trial: a working folder, and a lab if the row has nodes.

use std::{
    collections::BTreeSet,
    env, fs,
    path::Path,
    process::{Command, Stdio},
    time::{Duration, Instant, SystemTime, UNIX_EPOCH},
};

use lab::{Lab, LabConfig, Storage};
use libtest_mimic::Failed;
use tempfile::TempDir;

use crate::{project, row::Row, schism};

/// Prints a node's processes, mounts and packet filters, and the files of targets. Leaves out the processes of this login.
const INVENTORY: &str = r#"
ps -eo sid=,stat=,args= | awk -v own="$(ps -o sid= -p $$)" '$1 != own + 0 && $2 !~ /^Z/ && $3 !~ /sshd/ { $1 = $2 = ""; print "process" $0 }'
awk '{ print "mount " $2 }' /proc/mounts
nft list tables
for file in /run/schism-* /var/lib/schism-* /var/log/schism-*; do [ ! -e "$file" ] || echo "file $file"; done
"#;

pub(crate) struct Place {
    /// The lab ends with this value, or with this process.
    lab: Option<Lab>,
    folder: TempDir,
    /// What the nodes had before the run.
    before: BTreeSet<String>,
}

impl Place {
    pub(crate) fn new(row: &Row) -> Result<Self, Failed> {
        let parent = env::var_os("SCHISM_ARTEFACTS").map_or_else(env::temp_dir, Into::into);
        let folder = tempfile::Builder::new()
            .prefix("oracle-")
            .tempdir_in(parent)?;
        fs::create_dir(folder.path().join("tmp"))?;
        for (name, text) in &row.files {
            let file = folder.path().join(name);
            fs::create_dir_all(file.parent().expect("in the folder"))?;
            fs::write(file, text)?;
        }
        let name = format!(
            "oracle-{:x}",
            SystemTime::now().duration_since(UNIX_EPOCH)?.as_nanos()
        );
        let config = LabConfig::new(name, row.nodes, schism())
            .storage(Storage::Disk)
            .owned();
        let mut place = Self {
            lab: (row.nodes > 0).then(|| Lab::up(&config)).transpose()?,
            folder,
            before: BTreeSet::new(),
        };
        place.before = place.inventory()?;
        Ok(place)
    }

    pub(crate) fn path(&self) -> &Path {
        self.folder.path()
    }

    /// Keeps the working folder, so that a person can look into a failure.
    pub(crate) fn keep(&mut self) {
        self.folder.disable_cleanup(true);
    }

    /// Returns the command `schism run` for this place's nodes.
    pub(crate) fn run(&self) -> Command {
        let mut command = Command::new(schism());
        command.arg("run");
        if let Some(lab) = &self.lab {
            command.args(["--lab", &lab.config().name]);
        }
        command
            .current_dir(self.path())
            .env_remove("SCHISM_RUNS")
            .env("TMPDIR", self.path().join("tmp"))
            .env("NO_COLOR", "1")
            .stdin(Stdio::null());
        command
    }

    /// Runs a script on the node with this number, or on this machine if there is no lab. `pid` is the process of the run. Returns
    /// the script's output, or why it failed.
    pub(crate) fn script(
        &self,
        node: u8,
        pid: Option<u32>,
        script: &str,
    ) -> Result<String, String> {
        let mut command;
        match &self.lab {
            Some(lab) => {
                command = Command::new(schism());
                command.args([
                    "lab",
                    "ssh",
                    "--name",
                    &lab.config().name,
                    &format!("n{node}"),
                    "env",
                ]);
                command.arg(format!("ADDRESS={}", lab.nodes()[0].address));
            }
            None => {
                command = Command::new("env");
                command.arg("ADDRESS=127.0.0.1");
                command.args(pid.map(|pid| format!("SCHISM_PID={pid}")));
            }
        }
        command.arg(format!("PROJECT={}", project()));
        command.args(["timeout", "-s", "KILL", "60", "sh", "-c", script]);
        let said = command
            .current_dir(self.path())
            .stdin(Stdio::null())
            .output();
        let said = said.map_err(|error| error.to_string())?;
        let [out, err] = [&said.stdout, &said.stderr].map(|bytes| String::from_utf8_lossy(bytes));
        match said.status.success() {
            true => Ok(out.into_owned()),
            false => Err(format!("{}\n{out}{err}", said.status)),
        }
    }

    /// Fails if the run has left anything behind. Processes get some time to end.
    pub(crate) fn is_clean(&self) -> Result<(), Failed> {
        let until = Instant::now() + Duration::from_secs(20);
        loop {
            let now = self.inventory()?;
            let left: Vec<_> = now.difference(&self.before).collect();
            if left.is_empty() {
                return Ok(());
            }
            if Instant::now() > until {
                return Err(format!("left behind: {left:#?}").into());
            }
            std::thread::sleep(Duration::from_millis(500));
        }
    }

    /// Lists what a run could leave behind, on the nodes and on this machine.
    fn inventory(&self) -> Result<BTreeSet<String>, Failed> {
        let mut all = BTreeSet::new();
        for node in 1..=self.lab.as_ref().map_or(0, |lab| lab.config().nodes) {
            let lines = self.script(node, None, INVENTORY)?;
            all.extend(lines.lines().map(|line| format!("n{node}: {line}")));
        }
        // The processes of the run inherit TMPDIR, which names the folder, or they have the folder in their arguments.
        let folder = self.path().to_str().expect("UTF-8");
        for process in fs::read_dir("/proc")?.flatten() {
            let [arguments, environment] = ["cmdline", "environ"].map(|file| {
                let bytes = fs::read(process.path().join(file)).unwrap_or_default();
                String::from_utf8_lossy(&bytes).replace('\0', " ")
            });
            if arguments.contains(folder) || environment.contains(folder) {
                all.insert(format!("process {arguments}"));
            }
        }
        let mounts = fs::read_to_string("/proc/mounts")?;
        all.extend(
            mounts
                .lines()
                .filter(|line| line.contains(folder))
                .map(|line| format!("mount {line}")),
        );
        for file in fs::read_dir(self.path().join("tmp"))? {
            all.insert(format!("file {}", file?.path().display()));
        }
        Ok(all)
    }
}
