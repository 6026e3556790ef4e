//! Tests that the example nodes in JavaScript and in Go pass under partitions. Each program is named after its workload.

use std::process::Command;

use crate::{
    programs::{arguments, copied},
    support::{Shell, ended, needs},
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
#[ignore = "needs Node.js"]
fn programs_in_javascript_pass() {
    needs(&["node"]);
    let shell = copied("tests/programs/nodes/js", "js");
    for workload in WORKLOADS {
        passes(&shell, &format!("node {workload}.js"), workload);
    }
}

#[test]
#[ignore = "needs Go"]
fn programs_in_go_pass() {
    needs(&["go"]);
    let shell = copied("tests/programs/nodes/go", "go");
    for workload in WORKLOADS {
        build(&shell, workload);
        passes(&shell, &format!("./{workload}"), workload);
    }
}
