//! Runs schism against etcd in containers. Checks what the runs find, and that they leave no fault behind.

use std::{process::Stdio, thread, time::Duration};

use crate::{Members, in_project, support::eventually};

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
        "20s",
        "--fail-fast",
    ];
    let found = members.schism(&[&RUN[..], &stale].concat());
    found.code(1).says("FAIL");
    members.are_healed();
}

pub(crate) fn a_restart_by_the_containers_policy_is_reported(members: &Members) {
    let of_n3 = |format: &str| {
        let id = members.does("docker-compose", &["ps", "-q", "n3"]);
        let said = members.does("docker", &["inspect", "-f", format, id.trim()]);
        said.trim().to_owned()
    };
    members.does(
        "docker",
        &["update", "--restart", "always", &of_n3("{{.Id}}")],
    );
    let calls = || {
        members
            .latest("history.jsonl")
            .map_or(0, |text| text.lines().count())
    };
    let runs = || members.latest("meta.json");
    let before = runs();
    thread::scope(|scope| {
        let quiet = ["--faults", "none", "--time", "6s"];
        let run = scope.spawn(move || members.schism(&[&RUN[..], &quiet].concat()));
        assert!(eventually(PATIENCE, || runs() != before && calls() > 10));
        members.does("kill", &["-9", &of_n3("{{.State.Pid}}")]);
        let ended = run.join().expect("the thread does not panic");
        ended
            .code(0)
            .says("etcd on n3 had exited on its own")
            .says("restart policy");
    });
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
