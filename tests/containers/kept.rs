//! Runs schism against etcd in containers. Checks what the runs find, and that they leave no fault behind.

use std::{process::Stdio, thread, time::Duration};

use crate::{
    containers::{Members, crash, in_project},
    support::eventually,
};

/// The longest time that a test waits. Most waits are much shorter, except on a busy machine.
const PATIENCE: Duration = Duration::from_secs(120);

const RUN: [&str; 6] = [
    "run",
    "etcd",
    "--compose",
    "docker-compose.yml",
    "--progress",
    "none",
];

pub(crate) fn serializable_reads_are_stale_in_containers_too(members: &Members) {
    let stale = [
        "--serializable",
        "--faults",
        "partition",
        "--time",
        "120s",
        "--fail-fast",
        "--set",
        "faults.partition={ every: 3s, for: 2s }",
    ];
    let found = members.schism(&[&RUN[..], &stale].concat());
    found.code(1).says("FAIL");
    members.are_healed();
}

pub(crate) fn a_container_that_aborts_fails_the_run(members: &Members) {
    let crash = signalled(members, "-ABRT");
    assert!(crash.contains("n3"), "{crash}");
    assert!(members.read("nodes/n3/container.log").contains("SIGABRT"));
    members.are_healed();
}

pub(crate) fn a_restart_by_the_containers_policy_fails_the_run(members: &Members) {
    let id = of_n3(members, "{{.Id}}");
    members.does("docker", &["update", "--restart", "always", &id]);
    let crash = signalled(members, "-KILL");
    assert!(crash.contains("n3"), "{crash}");
    assert!(
        !crash.contains("SIGABRT"),
        "these words are from an earlier run: {crash}"
    );

    // That restart was before the next run, and a kill by schism is no crash.
    members.shell.write("kill.yaml", KILL);
    members
        .schism(&["run", "kill.yaml", "--progress", "none"])
        .code(0);
}

const KILL: &str = "
target: etcd
cluster: { compose: docker-compose.yml }
run: { time: 8s, rate: 100/s }
schedule: { script: [{ at: 2s, inject: kill@n3, for: 2s }] }
";

/// Sends a signal to the server of n3 during a run without faults. The run must fail. Returns the explanation of the crash.
fn signalled(members: &Members, signal: &str) -> String {
    let calls = || {
        members
            .latest("history.jsonl")
            .map_or(0, |text| text.lines().count())
    };
    let runs = || members.latest("meta.json");
    let (before, pid) = (runs(), of_n3(members, "{{.State.Pid}}"));
    thread::scope(|scope| {
        let quiet = ["--faults", "none", "--time", "5s", "--rate", "100/s"];
        let run = scope.spawn(move || members.schism(&[&RUN[..], &quiet].concat()));
        assert!(eventually(PATIENCE, || runs() != before && calls() > 10));
        members.does("kill", &[signal, &pid]);
        run.join().expect("the thread does not panic").code(1);
    });
    crash(&members.read("verdict.json"))
}

/// Returns what `docker inspect` prints about the container of n3.
fn of_n3(members: &Members, format: &str) -> String {
    let id = members.does("docker-compose", &["ps", "-q", "n3"]);
    let said = members.does("docker", &["inspect", "-f", format, id.trim()]);
    said.trim().to_owned()
}

/// A run with two faults, which are both still active when the test kills schism.
const BOTH: &str = "
target: etcd
cluster: { compose: docker-compose.yml, lease: 6s }
run: { time: 200s }
schedule:
  script:
    - { at: 1s, inject: partition@n1, for: 190s }
    - { at: 3s, inject: kill@n1, for: 190s }
";

pub(crate) fn containers_heal_themselves_when_schism_is_killed(members: &Members) {
    members.shell.write("both.yaml", BOTH);
    let mut command = members.shell.command(&["run", "both.yaml"]);
    command.stdout(Stdio::null()).stderr(Stdio::null());
    let mut run = in_project(&mut command).spawn().expect("schism starts");
    let dead = || {
        let exited = ["ps", "-aq", "--filter", "status=exited"];
        members.does("docker", &exited).lines().count() == 1
    };
    assert!(eventually(PATIENCE, dead));
    assert!(members.tables().contains("schism_f"));
    run.kill().expect("schism can be killed");
    run.wait().expect("schism exits");
    let healed = || !dead() && !members.tables().contains("schism");
    assert!(eventually(PATIENCE, healed));
    // The containers have healed themselves, but the data that the run wrote to etcd remains. `heal` removes it.
    members.schism(&["heal"]).code(0).says("removed schism_");
    members.are_healed();
}
