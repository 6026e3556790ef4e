//! Tests faults on real systems, mostly on etcd. The systems run in labs: clusters that schism creates on this machine. If schism
//! itself dies, the nodes must heal themselves within a time limit (the lease), and `schism heal` must finish the cleanup.
//! The tests need root, sshd, nftables and etcd. A few tests also need Redis, or PostgreSQL and libfaketime.
#![expect(
    clippy::print_stdout,
    reason = "the tests print how long nodes take to heal, but do not assert it"
)]

mod account;
mod assertions;
mod audit;
mod busybox;
mod crashes;
mod databases;
mod deaths;
mod disks;
mod doctor;
mod episodes;
mod gates;
mod health;
mod installs;
mod leases;
mod libfaketime;
mod links;
mod members;
mod moments;
mod nodes;
mod overlaps;
mod peers;
mod placed;
mod refusals;
#[cfg(feature = "agent")]
mod residents;
mod roles;
mod secrets;
#[cfg(feature = "redis")]
mod slots;
mod stories;
mod strangers;
mod supervised;
use crate::support::root;
#[path = "../../harness/agent/tests/fuse/space.rs"]
#[expect(dead_code, reason = "the unused helpers are for the agent's own tests")]
mod space;
use crate::support;
mod whereabouts;
mod wrapped;

use std::{
    process::{Command, Stdio},
    time::{Duration, Instant},
};

use support::{Shell, eventually};

/// The path of the program under test.
const PROGRAM: &str = env!("CARGO_BIN_EXE_schism");

/// A lab in which a test can run schism several times. The lab is removed when the test ends.
struct Lab<'a> {
    shell: &'a Shell,
    name: String,
}

impl<'a> Lab<'a> {
    fn up(shell: &'a Shell, name: &str, nodes: &str) -> Self {
        // Tests in PID namespaces of their own all have the same process ID, and share the folder of the labs' disks.
        let unique = shell.path().file_name().expect("a name").to_string_lossy();
        let name = format!("{name}-{}", unique.trim_matches('.').to_lowercase());
        shell
            .schism(&["lab", "up", "-n", nodes, "--name", &name])
            .code(0);
        // Start a process that waits for the end of the test and then removes the lab, even if the test is killed.
        let goes = "tail --pid=\"$1\" -f /dev/null; exec \"$2\" lab down --name \"$3\"";
        let words = [
            "setsid",
            "--fork",
            "sh",
            "-c",
            goes,
            "goes",
            &std::process::id().to_string(),
            PROGRAM,
            &name,
        ];
        Command::new(words[0])
            .args(&words[1..])
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .status()
            .expect("util-linux is installed");
        Self { shell, name }
    }

    fn ssh(&self, node: &str, command: &[&str]) -> String {
        self.shell
            .schism(&[&["lab", "ssh", "--name", &self.name, node][..], command].concat())
            .out
    }
}

impl Drop for Lab<'_> {
    fn drop(&mut self) {
        self.shell.schism(&["lab", "down", "--name", &self.name]);
    }
}

fn tables(lab: &Lab<'_>) -> String {
    ["n1", "n2", "n3"]
        .map(|n| lab.ssh(n, &["nft", "list", "tables"]))
        .concat()
}

/// Starts a run, and kills it with SIGKILL as soon as the run has verified that a fault took effect.
fn kill_during_a_fault(shell: &Shell, lab: &str, faults: &str) {
    let run = [
        "run", "etcd", "--lab", lab, "--faults", faults, "--time", "120s", "--rate", "100/s",
    ];
    killed_once_verified(shell, &run);
}

/// Like [`kill_during_a_fault`], for a run with any arguments.
fn killed_once_verified(shell: &Shell, args: &[&str]) {
    let latest = || std::fs::read_link(shell.path().join("runs/latest")).ok();
    let before = latest();
    let mut child = shell
        .command(args)
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()
        .expect("the program starts");
    let record = shell.path().join("runs/latest/faults.jsonl");
    let verified = || {
        latest() != before
            && std::fs::read_to_string(&record).is_ok_and(|t| t.contains("\"verify\""))
    };
    assert!(
        eventually(Duration::from_secs(120), verified),
        "no fault was injected"
    );
    child.kill().expect("the run can be killed");
    child.wait().expect("the killed run exits");
}

#[test]
#[ignore = "needs root, sshd, nft and etcd"]
fn a_killed_run_heals_by_itself_within_the_lease_and_heal_finishes_the_rest() {
    let _alone = root::alone(&["etcd"]);
    let shell = Shell::new();
    let lab = Lab::up(&shell, "lease", "3");
    kill_during_a_fault(&shell, &lab.name, "partition");
    assert!(
        tables(&lab).contains("schism"),
        "the partition was not active when schism died"
    );
    let began = Instant::now();
    let healed = eventually(Duration::from_secs(60), || !tables(&lab).contains("schism"));
    assert!(healed, "some nodes did not heal: {}", tables(&lab));
    println!(
        "the nodes healed themselves {:?} after schism was killed",
        began.elapsed()
    );

    shell.schism(&["list"]).code(0).says("interrupted");
    shell.schism(&["heal"]).code(0).says("partition");
    shell.schism(&["heal"]).code(0).says("nothing");
    shell
        .schism(&["check", "latest"])
        .says("interrupted")
        .says("ok");
}

#[test]
#[ignore = "needs root, sshd, nft and etcd"]
fn killing_a_run_removes_the_lab_that_it_created() {
    let _alone = root::alone(&["etcd"]);
    let shell = Shell::new();
    kill_during_a_fault(&shell, "3", "partition,pause");
    root::assert_nothing_left(shell.path());
    shell.schism(&["heal"]).code(0).says("no longer exists");
    shell.schism(&["check", "latest"]).says("interrupted");
}

mod nightly {

    use super::*;

    #[test]
    #[ignore = "needs root, sshd, nft and etcd"]
    fn heal_does_not_wait_for_the_lease() {
        let _alone = root::alone(&["etcd"]);
        let shell = Shell::new();
        let lab = Lab::up(&shell, "heal", "3");
        kill_during_a_fault(&shell, &lab.name, "partition");
        let gc = || shell.schism(&["gc", "--keep", "0", "--yes"]).code(0);
        gc().says("is not healed").says("0 of 1 runs");
        shell.schism(&["heal"]).code(0).says("partition");
        assert!(!tables(&lab).contains("schism"), "{}", tables(&lab));
        gc().says("1 of 1 runs");
    }
}
