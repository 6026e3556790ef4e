//! Tests the commands that control a node in a container. A script takes the place of the container engine, such as Docker.

use std::{fs, os::unix::fs::PermissionsExt as _};

use super::*;

/// A container whose engine is a script. The script appends its arguments to the file `told`. It answers a query for only
/// the container's status with `exited`, any other `inspect` command with the text of the file `says`, and `events` with the text
/// of the file `events`.
struct Told {
    dir: tempfile::TempDir,
    container: Container,
}

fn told(says: &str) -> Told {
    let dir = tempfile::tempdir().unwrap();
    let engine = dir.path().join("engine");
    fs::write(
        &engine,
        "#!/bin/sh\necho \"$@\" >>\"${0%/*}/told\"\ncase $* in *'-f {{.State.Status}} 0'*) echo exited ;; *inspect*) cat \"${0%/*}/says\" ;; events*) cat \"${0%/*}/events\" ;; esac\n",
    )
    .unwrap();
    fs::set_permissions(&engine, fs::Permissions::from_mode(0o755)).unwrap();
    fs::write(dir.path().join("says"), says).unwrap();
    let engine = Engine::new([engine.display().to_string()]);
    let node = Node::new("n1", "172.18.0.1");
    let container = Container::new(node, engine, "0123abcd", 12379, 2379);
    Told { dir, container }
}

fn run(told: &Told, mut command: Command) -> Output {
    // The engine is a script of this test, so it needs no root.
    command.root = false;
    told.container.exec(&command).unwrap()
}

#[test]
fn a_process_outside_the_container_is_never_touched() {
    // If the engine runs on another machine, the process ID that it reports may belong to an unrelated local process. To simulate
    // this, the engine reports the ID of the test's own process.
    let own = told(&std::process::id().to_string());
    let within = own.container.within(Command::new(["echo", "inside"]));
    let said = run(&own, within);
    assert_eq!((said.status, said.text().as_str()), (127, ""));
    assert!(
        said.complaint().contains("is not running on this machine"),
        "{said:?}"
    );
}

#[test]
fn a_container_that_does_not_run_has_no_network_and_no_process_to_signal() {
    // Engines report the process ID 0 for a container that does not run. Passing 0 to kill(1) would signal the caller's own
    // process group.
    let gone = told("0");
    let echo = || Command::new(["echo", "inside"]);
    assert_eq!(run(&gone, gone.container.within(echo())).status, 127);
    assert_eq!(run(&gone, gone.container.state()).text(), "gone");
    assert_eq!(run(&gone, gone.container.kill()).status, 0);
    let serves = run(&gone, gone.container.serves(12379));
    assert_eq!(serves.text(), "silent at port 12379");
    let asked = fs::read_to_string(gone.dir.path().join("told")).unwrap();
    assert!(!asked.contains("kill"), "{asked}");
}

#[test]
fn the_state_of_a_container_is_unknown_if_the_engine_fails() {
    let mut broken = told("").container;
    broken.engine = Engine::new(["false"]);
    let mut state = broken.state();
    state.root = false;
    assert_eq!(broken.exec(&state).unwrap().status, 127);
    assert!(broken.addresses().is_empty());
}

#[test]
fn the_published_client_port_maps_to_the_port_inside_the_container() {
    let container = told("").container;
    assert_eq!(
        [12379, 2380].map(|port| container.inside(port)),
        [2379, 2380]
    );
}

#[test]
fn each_restart_by_the_policy_is_told_apart_and_an_explicit_start_is_none() {
    // Before the run, the policy had restarted the container once, at T0.
    let restarted = |says: &str| {
        let told = told(says);
        let container = told.container.clone().restarted_before(1);
        run(&told, container.running_since("T0").restarted()).text()
    };
    assert_eq!(restarted(r#"running 1 "T0""#), "");
    assert_eq!(restarted(r#"exited 1 "T0""#), "");
    assert_eq!(restarted(r#"restarting 2 "T0""#), "");
    assert_eq!(restarted(r#"running 2 "T1""#), "restarted at T1");
    // Schism kills the container and starts it, which resets the count.
    assert_eq!(restarted(r#"exited 2 "T1""#), "restarted at T1");
    assert_eq!(restarted(r#"running 0 "T2""#), "");
    // The count is the same as before the run, but this is another restart.
    assert_eq!(restarted(r#"running 1 "T3""#), "restarted at T3");
}

#[test]
fn the_ending_is_the_exit_code_or_a_lack_of_memory() {
    let ending = |says: &str, events: &str| {
        let told = told(says);
        fs::write(told.dir.path().join("events"), events).unwrap();
        run(&told, told.container.ending()).text()
    };
    assert_eq!(ending("exited 134 false", ""), "134");
    assert_eq!(ending("restarting 2 false", ""), "2");
    assert_eq!(ending("exited 137 true", ""), "out of memory");
    // The state of a container that runs again says nothing about its last end.
    let again = |events| ending("running 0 false", events);
    assert_eq!(again(""), "");
    assert_eq!(again("die 1\noom\ndie 137\n"), "out of memory");
    assert_eq!(again("die 137\noom\n"), "out of memory");
    assert_eq!(again("oom\ndie 137\ndie 134\n"), "134");
}
