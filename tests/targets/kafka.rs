//! Tests a Kafka cluster in a lab, which is a set of nodes that schism creates on this machine. Schism downloads what Kafka
//! needs. The lab needs root.

use crate::{support::Shell, targets::root};

#[test]
#[ignore = "needs root, sshd, nft, java and Kafka's jars"]
fn logs_of_a_cluster_keep_every_message_while_a_leader_is_cut_off() {
    let _alone = root::alone(&["java"]);
    let shell = Shell::new();
    let args = [
        "run",
        "kafka",
        "--lab",
        "3",
        "--workload",
        "log",
        "--faults",
        "partition@leader",
        "--time",
        "15s",
    ];
    shell.judged(&args).code(0).says("PASS");
    root::assert_nothing_left(shell.path());
}

/// Checks that a run leaves no files on a node. The test's lab outlives the run, as a user's own hosts do. Files could easily
/// remain: Kafka is killed at the end of the run, so the JVM has no chance to delete any temporary files.
#[test]
#[ignore = "needs root, sshd, nft, java and Kafka's jars"]
fn a_run_leaves_no_files_on_a_node() {
    const LAB: &str = "test-no-files";
    let _alone = root::alone(&["java"]);
    let shell = Shell::new();
    let files = || {
        let list = "ls -d /tmp/hsperfdata_*/* /var/log/schism-* /var/lib/schism-* /run/schism-*";
        shell.judged(&["lab", "ssh", "--name", LAB, "n1", list]).out
    };
    shell
        .judged(&["lab", "up", "--name", LAB, "--nodes", "1"])
        .code(0);
    let before = files();
    let run = format!("run kafka --lab {LAB} --workload set --faults none --time 3s");
    let ran = shell.judged(&run.split(' ').collect::<Vec<_>>());
    let after = files();
    shell.judged(&["lab", "down", "--name", LAB]).code(0);
    ran.code(0);
    assert_eq!(after, before);
    root::assert_nothing_left(shell.path());
}

#[test]
#[ignore = "needs root, sshd, nft and Kafka's jars"]
fn held_messages_come_again() {
    let _alone = root::alone(&["java"]);
    let shell = Shell::new();
    super::applications::run(
        &shell,
        "run kafka --lab 1 --workload consumers --faults none --time 10s",
    )
    .code(0)
    .says("PASS");
    root::assert_nothing_left(shell.path());
}
