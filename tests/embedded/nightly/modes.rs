//! Tests each replication mode of the embedded store. A mode must show the violations that theory predicts for it, and must keep
//! the guarantees that it promises. `docs/guides/theory.md` lists similar `schism run embedded` commands, and what they find.

use crate::{
    embedded::verdict,
    support::{Ended, Shell},
};

/// Runs a workload on the store, with `args` as additional arguments.
fn run(shell: &Shell, args: &str) -> Ended {
    let args = shlex::split(args).expect("valid shell syntax");
    let args: Vec<&str> = args.iter().map(String::as_str).collect();
    let all = ["run", "embedded", "--op-timeout", "2s"];
    shell.judged(&[&all[..], &args].concat())
}

/// Tests that the run finds a violation with this name, and that `schism check` finds it again in the record of the run.
#[track_caller]
fn breaks(args: &str, name: &str) {
    breaks_in_a_way(args, &[name]);
}

/// Tests that the run finds a violation with one of these names, and that `schism check` finds it again in the record of the
/// run.
#[track_caller]
fn breaks_in_a_way(args: &str, names: &[&str]) {
    let shell = Shell::new();
    let run = run(&shell, args).code(1);
    let name = names.iter().find(|name| run.err.contains(**name));
    let name = name.unwrap_or_else(|| panic!("none of {names:?} is in\n{}", run.err));
    shell.schism(&["check", "latest"]).code(1).says(name);
}

/// Tests that the run finds no violation, that schism verified the effect of at least one fault, and that more than 20 calls
/// succeeded. Returns the verdict.
#[track_caller]
fn keeps(args: &str) -> serde_json::Value {
    let shell = Shell::new();
    run(&shell, args).code(0).says("PASS");
    let verdict = verdict(&shell);
    assert!(verdict["ops"]["ok"].as_u64() > Some(20), "{verdict:#}");
    let verified = verdict["faults"]["verified"].as_u64();
    assert!(verified > Some(0), "{verdict:#}");
    verdict
}

#[test]
#[ignore = "long"]
fn local_reads_are_stale() {
    let args = "--reads local --workload register --faults partition --expect linearizable";
    let args = format!("{args} --time 40s --fail-fast");
    breaks_in_a_way(&args, &["stale-read", "non-monotonic-read"]);
}

#[test]
#[ignore = "long"]
fn a_single_node_keeps_everything_and_serves_nobody_while_it_is_down() {
    let verdict = keeps("--mode single --workload list-append --faults kill@leader --time 12s");
    assert!(verdict["ops"]["fail"].as_u64() > Some(20), "{verdict:#}");
}

#[test]
#[ignore = "long"]
fn a_failover_loses_what_only_the_old_primary_had() {
    let args = "--mode primary --workload set --faults kill@leader --time 15s";
    breaks(args, "lost-element");
}

#[test]
#[ignore = "long"]
fn replicas_of_a_primary_serve_stale_reads() {
    let args = "--mode primary --workload register --faults none --time 10s";
    breaks(args, "stale-read");
}

#[test]
#[ignore = "long"]
fn replicas_of_a_primary_serve_consistent_snapshots() {
    keeps("--mode primary --workload bank --faults partition,kill --time 12s");
}

#[test]
#[ignore = "long"]
fn a_synchronous_primary_loses_nothing() {
    keeps(
        "--mode primary --commits synchronous --workload set --faults partition,kill,pause --time 12s",
    );
}

#[test]
#[ignore = "long"]
fn a_deposed_synchronous_primary_serves_stale_reads() {
    let faults = "'faults={partition: {at: leader, every: 7s, for: 6s}}'";
    let mode = "--mode primary --commits synchronous --workload register";
    let args = format!("{mode} --expect linearizable --set {faults} --time 40s --fail-fast");
    breaks_in_a_way(&args, &["stale-read", "non-monotonic-read"]);
}

#[test]
#[ignore = "long"]
fn sets_merged_by_clients_lose_nothing() {
    keeps("--mode quorum --conflicts keep --workload set --faults partition,kill --time 5s");
}

#[test]
#[ignore = "long"]
fn both_sides_of_a_partition_answer_with_sloppy_quorums() {
    let mode = "--mode quorum --quorums sloppy --read-quorum 2 --write-quorum 2";
    let args = format!("{mode} --workload register --faults partition@halves --time 5s");
    breaks_in_a_way(&args, &["stale-read", "non-monotonic-read"]);
}

#[test]
#[ignore = "long"]
fn messages_are_delivered_twice_if_their_consumer_is_late() {
    let queue = "--delivery at-least-once --workload queue --expect exactly-once";
    breaks(
        &format!("{queue} --faults kill,pause --time 5s"),
        "duplicate-delivery",
    );
}

#[test]
#[ignore = "long"]
fn transactions_on_several_primaries_undo_each_other() {
    let args = "--mode multi-primary --workload list-append --faults none --time 10s";
    breaks(args, "not serializable");
}

#[test]
#[ignore = "long"]
fn several_primaries_agree_on_an_order_of_writes_while_their_clocks_are_right() {
    keeps("--mode multi-primary --workload register --faults partition,kill --time 12s");
}

#[test]
#[ignore = "long"]
fn a_primary_with_a_wrong_clock_loses_the_writes_that_it_accepts() {
    // The default errors begin at 20 ms, which can be less than the time between a client's calls on a key.
    let args = "--mode multi-primary --workload register --faults clock --set faults.clock.by=5s..1m --time 40s --fail-fast";
    breaks(args, "not sequential-keys");
}

#[test]
#[ignore = "long"]
fn shards_that_commit_in_two_phases_perform_all_of_a_transaction_or_nothing() {
    keeps(
        "--mode sharded --commits synchronous --workload list-append --faults partition,kill,pause --time 12s",
    );
}

#[test]
#[ignore = "long"]
fn keys_that_move_carefully_lose_nothing() {
    let mode = "--mode sharded --reshard careful --workload register";
    keeps(&format!("{mode} --faults partition,kill,pause --time 12s"));
}

#[test]
#[ignore = "long"]
fn keys_that_move_carelessly_lose_writes() {
    let mode = "--mode sharded --reshard careless --workload register";
    breaks_in_a_way(
        &format!("{mode} --faults none --time 60s --fail-fast"),
        &["lost-write", "stale-read", "lost-update", "forked-cas"],
    );
}

#[test]
#[ignore = "long"]
fn gossip_brings_every_message_to_every_node() {
    keeps("--mode gossip --workload broadcast --faults partition,kill,pause --time 12s");
}

#[test]
#[ignore = "long"]
fn gossip_elects_two_leaders_in_a_partition() {
    let mode = "--mode gossip --workload election";
    let shell = Shell::new();
    run(&shell, &format!("{mode} --faults none --time 5s"))
        .code(0)
        .says("PASS");
    let args = format!("{mode} --nodes 4 --faults partition@halves --time 20s");
    breaks(&args, "two leaders in one term");
}

#[test]
#[ignore = "long"]
fn the_bank_total_changes_if_shards_commit_independently() {
    // The first wrong total can be too low or too high.
    breaks_in_a_way(
        "--mode sharded --workload bank --faults none --time 10s",
        &["vanished", "appeared"],
    );
}
