//! Tests a Cassandra cluster in a lab. A lab is a set of nodes that schism creates on this machine. Creating a lab needs root.
//! Schism downloads the software that Cassandra needs.

use crate::{support::Shell, targets::root};

#[test]
#[ignore = "needs root, sshd, nft, java and Cassandra's jars"]
fn registers_of_a_cluster_are_linearizable_by_lightweight_transactions() {
    let _alone = root::alone(&["java"]);
    let shell = Shell::new();
    let args = [
        "run",
        "cassandra",
        "--lab",
        "3",
        "--workload",
        "register",
        "--faults",
        "none",
        "--time",
        "10s",
    ];
    shell.judged(&args).code(0).says("PASS");
    root::assert_nothing_left(shell.path());
}

#[test]
#[ignore = "needs root, sshd, nft, java and Cassandra's jars"]
fn a_node_that_is_cut_off_gives_up_consistency_at_one_and_availability_at_quorum() {
    let _alone = root::alone(&["java"]);
    crate::cap::cassandra_at("one");
    crate::cap::cassandra_at("quorum");
}
