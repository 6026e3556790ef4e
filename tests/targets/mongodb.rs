//! Tests a MongoDB replica set in a lab, which is a cluster that schism creates on this machine. The lab needs root. schism
//! fetches the server from conda-forge, unless it has done so before.

use crate::{support::Shell, targets::root};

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
    let shell = Shell::new();
    shell.write("cut.yaml", CUT);
    shell
        .judged(&["run", "cut.yaml"])
        .code(1)
        .says("lost element")
        .says("write_concern is not majority");
    root::assert_nothing_left(shell.path());
}
