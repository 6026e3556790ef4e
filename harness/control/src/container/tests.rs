//! Tests the commands that control a node in a container. A script takes the place of the container engine, such as Docker.

use std::{fs, os::unix::fs::PermissionsExt as _};

use super::*;

/// A container whose engine is a script. The script appends its arguments to the file `told`. It answers a query for the
/// container's status with `exited`, and any other `inspect` command with the text of the file `says`.
struct Told {
    dir: tempfile::TempDir,
    container: Container,
}

fn told(says: &str) -> Told {
    let dir = tempfile::tempdir().unwrap();
    let engine = dir.path().join("engine");
    fs::write(
        &engine,
        "#!/bin/sh\necho \"$@\" >>\"${0%/*}/told\"\ncase $* in *Status*) echo exited ;; *inspect*) cat \"${0%/*}/says\" ;; esac\n",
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
