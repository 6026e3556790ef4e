//! Tests the teardown of labs, which are clusters of namespaces on this machine. Whichever process of a lab dies, and for
//! whatever reason, nothing may be left behind.

use std::{
    fs,
    io::{BufRead, BufReader},
    process::{Command, Stdio},
};

use schism_lab::{Lab, LabError, Storage};

use crate::bench::{EXE, Traces, config, eventually, host, lab, needs_labs, run};

#[test]
#[ignore = "needs root, sshd and nft"]
fn down_leaves_nothing() {
    needs_labs();
    let before = host();
    let lab = Lab::up(&config("down", 3).owned().storage(Storage::Disk)).unwrap();
    let traces = Traces::of(&lab);
    let (processes, namespaces) = traces.count();
    // The lab has at least seven processes: the supervisor, plus an init and an sshd on each node. There may be more, because an
    // sshd may still be handling the connection of the readiness check.
    assert!(processes > 2 * 3, "{processes}");
    assert_eq!(namespaces, 4 + 5 * 3);
    assert_eq!(host(), before);
    // Start a busy process with open files.
    run(
        &lab,
        "n1",
        "nohup sh -c 'while :; do echo x; done' > /var/lib/busy 2>&1 < /dev/null & echo",
    );
    lab.down().unwrap();
    assert!(traces.nothing_on_disk());
    traces.vanish();
    assert_eq!(host(), before);
}

#[test]
#[ignore = "needs root, sshd and nft"]
fn killing_the_supervisor_leaves_nothing() {
    needs_labs();
    let before = host();
    let config = config("supervisor", 2).storage(Storage::Disk);
    let lab = Lab::up(&config).unwrap();
    let traces = Traces::of(&lab);
    kill("-KILL", lab.supervisor_pid());
    traces.vanish();
    assert_eq!(host(), before);
    assert!(matches!(lab.crash("n1"), Err(LabError::NotUp { .. })));
    // The next attempt to find the lab removes the lab's files.
    assert!(matches!(
        Lab::find(&config.name),
        Err(LabError::NotUp { .. })
    ));
    assert!(traces.nothing_on_disk());
}

#[test]
#[ignore = "needs root, sshd and nft"]
fn killing_the_owner_leaves_nothing() {
    needs_labs();
    let before = host();
    let config = config("owner", 2);
    let store = config.store.clone();
    let mut owner = Command::new(EXE)
        .arg("own")
        .arg(&config.dir)
        .args(["2", "disk"])
        .arg(&store)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let mut said = String::new();
    BufReader::new(owner.stdout.take().unwrap())
        .read_line(&mut said)
        .unwrap();
    assert!(said.starts_with("up in "), "{said}");
    let lab = Lab::find(&config.name).unwrap();
    run(
        &lab,
        "n1",
        "nohup sleep 1000 > /dev/null 2>&1 < /dev/null & echo",
    );
    let traces = Traces::of(&lab);
    owner.kill().unwrap();
    owner.wait().unwrap();
    traces.vanish();
    eventually("nothing is on disk", || traces.nothing_on_disk());
    assert_eq!(host(), before);
}

#[test]
#[ignore = "needs root and sshd"]
fn an_owner_that_dies_during_the_start_leaves_nothing() {
    needs_labs();
    // This lab is meant to outlive its creator, but it must still end if the creator dies during startup. The lab has many nodes,
    // so that there is time to kill the creator before startup is complete.
    let config = config("early", 20);
    let mut owner = Command::new(EXE)
        .arg("up")
        .arg(&config.dir)
        .arg("20")
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let signed = config.dir.join("supervisor.json");
    eventually("there is a supervisor", || signed.exists());
    kill("-STOP", owner.id());
    let signature = fs::read_to_string(signed).unwrap();
    let digits = signature.split_once("\"pid\": ").unwrap().1;
    let supervisor = digits.split_once(',').unwrap().0.parse().unwrap();
    let traces = Traces::of_supervisor(supervisor, &config);
    owner.kill().unwrap();
    let output = owner.wait_with_output().unwrap();
    assert!(
        output.stdout.is_empty(),
        "the lab was already up when its creator was killed: {output:?}"
    );
    traces.vanish();
    assert!(matches!(
        Lab::open(&config.dir),
        Err(LabError::NotUp { .. })
    ));
    assert!(traces.nothing_on_disk());
}

fn kill(signal: &str, pid: u32) {
    let killed = Command::new("kill")
        .args([signal, &pid.to_string()])
        .status();
    assert!(killed.unwrap().success());
}

#[test]
#[ignore = "needs root and sshd"]
fn a_lab_inherits_no_file_descriptors() {
    needs_labs();
    // The shell has a pipe open as descriptor 7. The lab must not inherit it: the pipe must close when the command exits.
    let config = config("inherit", 1);
    let script = "exec 7>&1; exec \"$0\" up \"$1\" 1 > /dev/null";
    let output = Command::new("timeout")
        .args(["30", "sh", "-c", script, EXE])
        .arg(&config.dir)
        .output()
        .unwrap();
    assert!(output.status.success(), "{output:?}");
    Lab::open(&config.dir).unwrap().down().unwrap();
}

#[test]
#[ignore = "needs root and sshd"]
fn dropping_an_owned_lab_tears_it_down() {
    needs_labs();
    let lab = lab("drop", 1);
    let traces = Traces::of(&lab);
    drop(lab);
    assert!(traces.nothing_on_disk());
    traces.vanish();
}

#[test]
#[ignore = "needs root, sshd and nft"]
fn ten_labs_one_after_the_other_leave_nothing() {
    needs_labs();
    let before = host();
    let mut traces = Vec::new();
    for _ in 0..10 {
        let lab = Lab::up(&config("ten", 2)).unwrap();
        traces.push(Traces::of(&lab));
        lab.down().unwrap();
    }
    for trace in &traces {
        trace.vanish();
        assert!(trace.nothing_on_disk());
    }
    assert_eq!(host(), before);
}
