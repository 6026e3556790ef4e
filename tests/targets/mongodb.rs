//! Tests a MongoDB replica set in a lab, which is a cluster that schism creates on this machine. The lab needs root. The script
//! `targets/mongodb/src/server.sh` downloads the server.

use std::process::Command;

use crate::{support::Shell, targets::root};

/// Downloads the server if it is missing. Panics if this fails.
fn needs_server() {
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/targets/mongodb/src/server.sh");
    let got = Command::new("sh").arg(script).output().expect("sh starts");
    let why = String::from_utf8_lossy(&got.stderr);
    assert!(got.status.success(), "this test needs MongoDB: {why}");
}

/// A configuration that cuts the primary off from all other nodes, but not from its clients. The partition lasts long enough for
/// another node to become the primary.
const CUT: &str = "
target: { adapter: mongodb, write_concern: 1, read_concern: local }
cluster: { lab: 3 }
workload: set
run: { time: 15s, rate: 200/s }
schedule:
  script:
    - { at: 2s, inject: partition@leader, for: 10s }
";

#[test]
#[ignore = "needs root, sshd, nft and MongoDB"]
fn writes_acknowledged_only_by_an_isolated_primary_are_lost() {
    let _alone = root::alone(&[]);
    needs_server();
    let shell = Shell::new();
    shell.write("cut.yaml", CUT);
    shell
        .judged(&["run", "cut.yaml"])
        .code(1)
        .says("lost element")
        .says("write_concern is not majority");
    root::assert_nothing_left(shell.path());
}
