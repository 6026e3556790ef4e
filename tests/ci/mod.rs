//! Tests the behaviour of schism that scripts and CI services rely on: its exit codes, its reaction to signals, its JSON output,
//! and the files that it writes for GitHub. Also tests the output for simple terminals, and what schism leaves behind when it is
//! killed or hits a bug of its own. The tests run against the embedded store, and do not need root.

mod action;
mod deaths;
mod events;
mod exits;
mod github;
mod job;
mod parts;
use crate::support::schemas;
mod screens;
mod workflow;
use std::{
    process::{Child, Stdio},
    time::Duration,
};

use serde_json::Value;
use support::{Ended, NOTHING, STALE, Shell, UNTIL_FOUND, ended, eventually};

use crate::support;

/// A run that continues until a test ends it. A node is paused from the start.
const LONG: [&str; 12] = [
    "run",
    "embedded",
    "--faults",
    "pause",
    "--set",
    "schedule.script=[{ at: 500ms, inject: pause, for: 100s }]",
    "--op-timeout",
    "1s",
    "--time",
    "120s",
    "--progress",
    "none",
];
/// The usual time limit for anything that a test waits for. The test fails if the limit expires.
const PATIENCE: Duration = Duration::from_secs(60);

fn stale(shell: &Shell) -> Ended {
    shell.schism(&[&STALE[..], &UNTIL_FOUND].concat())
}

fn file(shell: &Shell, name: &str) -> String {
    let path = shell.path().join("runs/latest").join(name);
    std::fs::read_to_string(&path).unwrap_or_else(|e| panic!("{}: {e}", path.display()))
}

fn verdict(shell: &Shell) -> Value {
    serde_json::from_str(&file(shell, "verdict.json")).expect("JSON")
}

/// Starts the program, and captures its output.
fn start(shell: &Shell, args: &[&str]) -> Child {
    shell
        .command(args)
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("the program starts")
}

/// Waits until a file of the newest run contains this text.
#[track_caller]
fn wait_for(shell: &Shell, name: &str, what: &str) {
    let path = shell.path().join("runs/latest").join(name);
    let said = || std::fs::read_to_string(&path).is_ok_and(|text| text.contains(what));
    assert!(eventually(PATIENCE, said), "{name} never contained {what}");
}

/// Sends a signal to a process that the test started.
fn signal(child: &Child, name: &str) {
    let sent = crate::support::kill()
        .args([name, &child.id().to_string()])
        .status();
    assert!(sent.expect("kill runs").success());
}

fn finish(child: Child) -> Ended {
    ended(child.wait_with_output().expect("the program ends"))
}

/// Returns the command lines of all processes that mention the test's directory.
fn processes(shell: &Shell) -> Vec<String> {
    let here = shell.path().to_str().expect("UTF-8");
    let all = std::fs::read_dir("/proc").expect("/proc").flatten();
    let lines = all.filter_map(|p| std::fs::read(p.path().join("cmdline")).ok());
    lines
        .map(|c| String::from_utf8_lossy(&c).replace('\0', " "))
        .filter(|c| c.contains(here))
        .collect()
}

/// Checks that a run has left nothing behind: no process, and no file of its nodes.
#[track_caller]
fn nothing_left(shell: &Shell) {
    assert!(
        eventually(Duration::from_secs(120), || processes(shell).is_empty()),
        "{:?}",
        processes(shell)
    );
    let names = std::fs::read_dir(shell.path()).expect("readable").flatten();
    let left: Vec<_> = names
        .map(|entry| entry.file_name())
        .filter(|name| name.to_string_lossy().starts_with("schism-"))
        .collect();
    assert!(left.is_empty(), "{left:?}");
}

mod nightly {
    mod packages;
}
