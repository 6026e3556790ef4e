//! Tests that the example nodes in JavaScript and in Go pass under partitions. Each program is named after its workload.

use std::process::Command;

use crate::{
    programs::{arguments, copied},
    support::{Shell, ended},
};

const WORKLOADS: [&str; 10] = [
    "echo",
    "unique-ids",
    "broadcast",
    "g-set",
    "g-counter",
    "pn-counter",
    "kafka",
    "txn-list-append",
    "txn-rw-register",
    "lin-kv",
];

/// Returns whether `program`, the interpreter or compiler of a language, is installed. If it is missing, prints a message. The
/// caller then skips its test instead of failing, even in CI.
#[expect(clippy::print_stderr, reason = "a test that did not run must say so")]
fn installed(program: &str) -> bool {
    let there = Command::new(program).arg("--help").output().is_ok();
    if !there {
        eprintln!("\n!!! NOT RUN: {program} is missing.\n");
    }
    there
}

/// Builds the Go program for a workload. All files that Go writes stay in the folder of the test.
fn build(shell: &Shell, workload: &str) {
    let source = format!("{workload}.go");
    let built = Command::new("go")
        .args(["build", "-o", workload, &source, "node.go"])
        .current_dir(shell.path())
        .env("GOFLAGS", "-mod=mod")
        .env("GOTOOLCHAIN", "local")
        .env("GOCACHE", shell.path().join("cache"))
        .output();
    ended(built.expect("go starts")).code(0);
}

fn passes(shell: &Shell, command: &str, workload: &str) {
    let args = arguments(command, workload, &["--faults", "partition"]);
    shell.judged(&args).code(0).says("PASS");
}

#[test]
#[ignore = "long"]
fn programs_in_javascript_pass() {
    if !installed("node") {
        return;
    }
    let shell = copied("tests/programs/nodes/js", "js");
    for workload in WORKLOADS {
        passes(&shell, &format!("node {workload}.js"), workload);
    }
}

#[test]
#[ignore = "long"]
fn programs_in_go_pass() {
    if !installed("go") {
        return;
    }
    let shell = copied("tests/programs/nodes/go", "go");
    for workload in WORKLOADS {
        build(&shell, workload);
        passes(&shell, &format!("./{workload}"), workload);
    }
}
