//! Helpers for tests of labs. A lab is a cluster whose nodes are Linux namespaces on this machine. The helpers create labs, log in
//! to nodes, and check that a lab leaves nothing behind. A lab that they create never outlives its test.

use std::{
    collections::BTreeSet,
    fs,
    path::{Path, PathBuf},
    process::{Command, Output, Stdio},
    thread,
    time::{Duration, Instant},
};

use schism_lab::{Lab, LabConfig, preflight};

/// The executable that a lab starts for its own processes.
pub(crate) const EXE: &str = env!("CARGO_BIN_EXE_schism-lab");
const PATIENCE: Duration = Duration::from_secs(20);

/// Panics unless this machine can run labs.
pub(crate) fn needs_labs() {
    let missing = preflight();
    assert!(
        missing.is_empty(),
        "this test needs a machine that can run labs: {missing:#?}"
    );
}

/// Returns a configuration with a name that only this test uses.
pub(crate) fn config(test: &str, nodes: u8) -> LabConfig {
    LabConfig::new(format!("test-{}-{test}", std::process::id()), nodes, EXE)
}

/// Starts a lab for a test. The lab ends when the test drops the returned handle, or when the test process dies.
pub(crate) fn lab(test: &str, nodes: u8) -> Lab {
    Lab::up(&config(test, nodes).owned()).unwrap()
}

/// Runs a shell command on a node with the system's ssh, which checks the node's host key. ssh runs in the lab's control network,
/// from which the nodes can be reached.
pub(crate) fn ssh(lab: &Lab, node: &str, script: &str) -> Output {
    let mut command = Command::new("timeout");
    command
        .args(["30", EXE, "ssh"])
        .arg(&lab.config().dir)
        .args([node, script]);
    command.stdin(Stdio::null()).output().unwrap()
}

/// Runs a shell command that must succeed, and returns its output.
pub(crate) fn run(lab: &Lab, node: &str, script: &str) -> String {
    let output = ssh(lab, node, script);
    assert!(output.status.success(), "{node}: {script}: {output:?}");
    String::from_utf8(output.stdout).unwrap().trim().to_owned()
}

/// Returns a command that will run in the control network.
pub(crate) fn in_network(lab: &Lab) -> Command {
    let mut command = Command::new(EXE);
    command.arg("in").arg(&lab.config().dir);
    command
}

/// Waits until a condition is true.
pub(crate) fn eventually(what: &str, mut so: impl FnMut() -> bool) {
    let deadline = Instant::now() + PATIENCE;
    while !so() {
        assert!(Instant::now() < deadline, "not within {PATIENCE:?}: {what}");
        thread::sleep(Duration::from_millis(20));
    }
}

/// Returns the host's network configuration and mounts. A lab must not change them.
pub(crate) fn host() -> Vec<String> {
    let say = |argv: &[&str]| {
        let output = Command::new(argv[0]).args(&argv[1..]).output();
        output.map_or_else(
            |error| error.to_string(),
            |out| String::from_utf8_lossy(&out.stdout).into_owned(),
        )
    };
    vec![
        say(&["ip", "-o", "link"]),
        say(&["ip", "-o", "address"]),
        say(&["ip", "route", "show", "table", "all"]),
        say(&["ip", "rule"]),
        say(&["nft", "list", "ruleset"]),
        fs::read_to_string("/proc/mounts").unwrap(),
    ]
}

/// The traces of a lab in the kernel: processes, their namespaces, and the paths of mounts.
#[derive(Debug)]
pub(crate) struct Traces {
    processes: BTreeSet<u32>,
    namespaces: BTreeSet<PathBuf>,
    dirs: [PathBuf; 2],
}

impl Traces {
    pub(crate) fn of(lab: &Lab) -> Self {
        Self::of_supervisor(lab.supervisor_pid(), lab.config())
    }

    pub(crate) fn of_supervisor(supervisor: u32, config: &LabConfig) -> Self {
        let mut processes = BTreeSet::from([supervisor]);
        loop {
            let children: Vec<u32> = all()
                .filter(|&pid| parent(pid).is_some_and(|p| processes.contains(&p)))
                .collect();
            let before = processes.len();
            processes.extend(children);
            if processes.len() == before {
                break;
            }
        }
        let ours: BTreeSet<PathBuf> = namespaces(std::process::id()).collect();
        let theirs = processes.iter().flat_map(|&pid| namespaces(pid));
        let namespaces = theirs
            .filter(|namespace| !ours.contains(namespace))
            .collect();
        Self {
            processes,
            namespaces,
            dirs: [config.dir.clone(), config.store.clone()],
        }
    }

    /// Returns the number of processes and of namespaces. A lab of n nodes has at least 1 + 2n processes, and exactly 4 + 5n
    /// namespaces.
    pub(crate) fn count(&self) -> (usize, usize) {
        (self.processes.len(), self.namespaces.len())
    }

    /// Returns the traces that still exist. They include every process in a namespace of the lab, even a process that started
    /// after the traces were collected.
    pub(crate) fn left(&self) -> Vec<String> {
        let mut left = Vec::new();
        for pid in all() {
            let inside: Vec<PathBuf> = namespaces(pid)
                .filter(|n| self.namespaces.contains(n))
                .collect();
            if !inside.is_empty() {
                left.push(format!("process {pid} in {inside:?}"));
            }
            let mounts = fs::read_to_string(format!("/proc/{pid}/mountinfo")).unwrap_or_default();
            if self
                .dirs
                .iter()
                .any(|dir| mounts.contains(&format!("{}/", dir.display())))
            {
                left.push(format!("process {pid} sees mounts in {:?}", self.dirs));
            }
        }
        left
    }

    /// Waits until the kernel has removed all traces.
    pub(crate) fn vanish(&self) {
        let deadline = Instant::now() + PATIENCE;
        loop {
            let left = self.left();
            if left.is_empty() {
                return;
            }
            assert!(
                Instant::now() < deadline,
                "left after {PATIENCE:?}: {left:#?}"
            );
            thread::sleep(Duration::from_millis(20));
        }
    }

    /// Returns whether the lab has also left nothing on disk.
    pub(crate) fn nothing_on_disk(&self) -> bool {
        !self.dirs.iter().any(|dir| dir.exists())
    }
}

fn all() -> impl Iterator<Item = u32> {
    fs::read_dir("/proc")
        .unwrap()
        .flatten()
        .filter_map(|entry| entry.file_name().to_str()?.parse().ok())
}

fn parent(pid: u32) -> Option<u32> {
    let stat = fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
    stat.rsplit_once(')')?
        .1
        .split_whitespace()
        .nth(1)?
        .parse()
        .ok()
}

fn namespaces(pid: u32) -> impl Iterator<Item = PathBuf> {
    ["pid", "mnt", "net", "uts", "ipc"]
        .into_iter()
        .filter_map(move |kind| {
            fs::read_link(
                Path::new("/proc")
                    .join(pid.to_string())
                    .join("ns")
                    .join(kind),
            )
            .ok()
        })
}
