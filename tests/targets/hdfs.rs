//! Tests an HDFS cluster in a lab, which is a set of nodes that schism creates on this machine. Schism downloads what HDFS needs.
//! Creating the lab requires root.

use crate::{support::Shell, targets::root};

/// A configuration in which the power of all DataNodes fails at once.
const POWER: &str = "
target: { adapter: hdfs, synconclose: false }
cluster: { lab: 4 }
workload: set
run: { time: 12s }
schedule:
  script:
    - { at: 6s, inject: lose-unsynced@n2+n3+n4, for: 100ms }
";

#[test]
#[ignore = "needs root, sshd, nft, java and HDFS's jars"]
fn closed_but_unsynced_files_are_lost_when_all_datanodes_lose_power() {
    let _alone = root::alone(&["java"]);
    let shell = Shell::new();
    shell.write("power.yaml", POWER);
    shell
        .judged(&["run", "power.yaml"])
        .code(1)
        .says("lost element")
        .says("synconclose is false");
    root::assert_nothing_left(shell.path());
}
