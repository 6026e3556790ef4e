//! Tests MongoDB in a lab, which is a cluster that schism creates on this machine. The lab needs root. schism
//! fetches the server from conda-forge, unless it has done so before.

use crate::{
    support::{Shell, page::Page},
    targets::root,
};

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

/// A configuration in which an operator upgrades the set, and then works on it.
const OPERATED: &str = "
target: { adapter: mongodb, version: 7.0.34, upgrade_to: 8.0.23, tiny: true }
cluster: { lab: 3 }
workload: list-append
run: { time: 100s, rate: 50/s }
schedule:
  script:
    - { at: 2s, inject: { upgrade: { how: rolling } }, for: 1s }
    - { at: 40s, inject: { maintenance: { chore: finalize-upgrade } }, for: 1s }
    - { at: 50s, inject: { maintenance: { chore: index } }, for: 1s }
    - { at: 60s, inject: move-leader, for: 1s }
    - { at: 70s, inject: membership@leader, for: 5s }
";

/// A configuration that moves chunks both ways, and changes leaders in between.
const SHARDED: &str = "
target: { adapter: mongodb, sharded: true }
cluster: { lab: 11 }
workload: bank
run: { time: 70s, rate: 20/s }
schedule:
  script:
    - { at: 2s, inject: maintenance@shard1~shard2, for: 1s }
    - { at: 15s, inject: partition@shard.leaders, for: 15s }
    - { at: 42s, inject: kill@owner, for: 2s }
    - { at: 52s, inject: move-leader@config, for: 1s }
    - { at: 60s, inject: maintenance@shard2~shard1, for: 1s }
";

mod nightly {
    use super::*;

    #[test]
    #[ignore = "needs root, sshd, nft, python3 and MongoDB"]
    fn transfers_across_shards_survive_moves_of_chunks_and_of_leaders() {
        let _alone = root::alone(&[]);
        let shell = Shell::new();
        shell.write("sharded.yaml", SHARDED);
        shell.judged(&["run", "sharded.yaml"]).code(0);
        let verdict =
            std::fs::read(shell.path().join("runs/latest/verdict.json")).expect("a verdict");
        let verdict: serde_json::Value = serde_json::from_slice(&verdict).expect("JSON");
        assert_eq!(verdict["faults"]["verified"], 5);
        root::assert_nothing_left(shell.path());
    }
}

mod releases {
    use super::*;

    #[test]
    #[ignore = "needs root, sshd, nft, python3, micromamba and a network"]
    fn an_operator_upgrades_a_set_and_replaces_its_primary() {
        let _alone = root::alone(&[]);
        let shell = Shell::new();
        shell.write("operated.yaml", OPERATED);
        let ended = shell.judged(&["run", "operated.yaml"]).code(0);
        ended.says("5 injected");
        Page::of_latest(shell.path(), "mongodb-upgrade").says(&["7.0.34 → 8.0.23"]);
        root::assert_nothing_left(shell.path());
    }
}

#[test]
#[ignore = "needs root, sshd, nft and MongoDB"]
fn snapshots_hide_phantoms() {
    let _alone = root::alone(&[]);
    let shell = Shell::new();
    super::applications::run(
        &shell,
        "run mongodb --lab 1 --workload predicates --faults kill --time 15s",
    )
    .code(0)
    .says("PASS");
    root::assert_nothing_left(shell.path());
}
