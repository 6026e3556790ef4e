//! Tests etcd's workloads. Each run uses a cluster of five members, and injects partitions, kills or pauses.

use crate::{root, support::Shell};

fn run(shell: &Shell, workload: &str, more: &[&str]) -> crate::support::Ended {
    let args = ["run", "etcd", "--lab", "5", "--workload", workload];
    shell.judged(&[&args[..], more].concat())
}

#[test]
#[ignore = "long"]
fn etcd_passes_every_workload_under_faults() {
    let Some(_alone) = root::or_skip() else {
        return;
    };
    let shell = Shell::new();
    for workload in [
        "list-append",
        "rw-register",
        "set",
        "lock",
        "election",
        "watch",
    ] {
        let faults = ["--faults", "partition,kill,pause", "--time", "12s"];
        run(&shell, workload, &faults).code(0).says("PASS");
        let revisions = shell.path().join("runs/latest/revisions.jsonl");
        let revisions = std::fs::read_to_string(revisions).expect("the run logs etcd revisions");
        assert!(revisions.lines().count() > 50, "{workload}: {revisions}");
    }
    root::assert_nothing_left(shell.path());
}

#[test]
#[ignore = "long"]
fn two_clients_write_under_one_etcd_lock_unless_writes_are_fenced() {
    let Some(_alone) = root::or_skip() else {
        return;
    };
    let shell = Shell::new();
    let pauses = ["--faults", "pause", "--time"];
    let fenced = ["20s", "--set", "workloads.lock.fenced=true"];
    run(&shell, "lock", &[&pauses[..], &fenced].concat())
        .code(0)
        .says("PASS");
    // With `--fail-fast`, the run stops at the first violation, so the long time limit does not slow the test down.
    let unfenced = ["90s", "--fail-fast", "--set", "workloads.lock.fenced=false"];
    run(&shell, "lock", &[&pauses[..], &unfenced].concat())
        .code(1)
        .says("two clients wrote under one lock");
    root::assert_nothing_left(shell.path());
}
