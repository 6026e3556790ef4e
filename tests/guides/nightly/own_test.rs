//! Runs the examples of `docs/guides/own-test.md`. Each passes on its real server, and fails on a sabotaged one.

use serde_json::Value;

use crate::support::{Shell, root};

/// Runs an adapter of `examples/jepsen`, first as it is and then with the option `sabotage`. Returns the codes of the second run's findings.
fn codes(adapter: &str, flags: &str, script: &str, sabotage: &str) -> Vec<Value> {
    let shell = Shell::new();
    let adapter = format!("{}/examples/jepsen/{adapter}", env!("CARGO_MANIFEST_DIR"));
    let script = format!("schedule.script=[{script}]");
    let mut line = vec!["run", &adapter, "--set", &script];
    line.extend(flags.split(' '));
    shell.judged(&line).code(0);
    line.extend(["--set", sabotage]);
    shell.judged(&line).code(1);
    root::assert_nothing_left(shell.path());
    shell.findings()
}

#[test]
#[ignore = "needs root, sshd, nft, curl, python3 and etcd"]
fn a_model_of_versions_finds_the_stale_reads_of_etcd() {
    let _alone = root::alone(&["etcd", "curl", "python3"]);
    let flags = "--lab 3 --time 10s --rate 100/s --concurrency 1n --keys 2";
    let cut = "{at: 2s, inject: partition@n1, for: 6s}";
    let found = codes("versions.yaml", flags, cut, "target.serializable=yes");
    assert!(found.contains(&"not-linearizable".into()), "{found:?}");
}

#[test]
#[ignore = "needs root, sshd, nft, python3 and PostgreSQL"]
fn a_checker_of_transfers_finds_the_lost_updates_of_read_committed() {
    let _alone = root::alone(&["psql", "python3"]);
    let flags = "--lab 1 --time 10s --rate 100/s --concurrency 6";
    let kill = "{at: 5s, inject: kill@n1, for: 1s}";
    let found = codes(
        "transfer.yaml",
        flags,
        kill,
        "target.isolation=read committed",
    );
    assert!(found.contains(&"own/wrong-total".into()), "{found:?}");
}

#[test]
#[ignore = "needs root, sshd, nft, python3 and Redis"]
fn a_fault_that_fills_the_disk_finds_a_supervisor_that_deletes_data() {
    let _alone = root::alone(&["redis-server", "redis-cli", "python3"]);
    let flags = "--lab 1 --workload set --time 10s --rate 100/s --concurrency 4";
    let fill = "{at: 2s, inject: {maintenance: {chore: full-disk, at: n1}}, for: 6s}";
    let found = codes("full-disk.yaml", flags, fill, "target.supervisor=deletes");
    assert!(found.contains(&"lost-element".into()), "{found:?}");
}
