//! Tests `schism run --program`, in which each node is a small program that exchanges messages with the others. Correct programs
//! must pass under latency and partitions. Other programs have deliberate bugs, which schism must find.

use std::path::Path;

use crate::programs::{run, shell};

macro_rules! passes {
    ($($test:ident: $program:literal, $workload:literal, $fault:literal;)*) => {$(
        #[test]
        #[ignore = "needs python3"]
        fn $test() {
            run(&shell(), $program, $workload, &["--faults", $fault]).code(0).says("PASS");
        }
    )*};
}

passes! {
    registers_in_a_linearizable_service_pass: "lin_kv.py", "lin-kv", "partition";
}

#[test]
#[ignore = "needs python3"]
fn messages_may_be_lost_and_doubled_and_nodes_paused() {
    let more = [
        "--faults",
        "pause",
        "--set",
        "target.loss=10",
        "--set",
        "target.duplicates=20",
        "--set",
        "target.latency=20ms",
    ];
    let ended = run(&shell(), "broadcast.py", "broadcast", &more).code(0);
    ended.says("per operation in all");
}

#[test]
#[ignore = "needs python3"]
fn ids_that_repeat_are_explained() {
    let ended = run(&shell(), "repeats.py", "unique-ids", &["--faults", "none"]);
    ended
        .code(1)
        .says("handed out twice")
        .says("was given the id");
}

#[test]
#[ignore = "needs python3"]
fn a_store_that_answers_with_old_values_is_explained() {
    // Three seconds are not always enough for a stale read, so the run goes on until it sees one.
    let run = "run --workload lin-kv --nodes 3 --faults none --rate 60/s --time 60s --fail-fast --program";
    let mut args: Vec<&str> = run.split(' ').collect();
    args.push("python3 stale.py");
    shell()
        .schism(&args)
        .code(1)
        .says("not linearizable")
        .says("enough to prove it");
}

/// Tests the node that `schism new --node rust` writes. Cargo has built the same source as an example of this package, so the
/// test can run it.
#[test]
#[ignore = "needs python3"]
fn the_generated_rust_node_passes_the_echo_workload() {
    let shell = shell();
    shell
        .schism(&["new", "--node", "rust", "first"])
        .code(0)
        .says("--manifest-path first/Cargo.toml")
        .says("--program first/target/release/first");
    let written = std::fs::read_to_string(shell.path().join("first/src/main.rs"));
    assert!(written.expect("written").contains("target/release/first"));
    shell.schism(&["new", "--node", "rust", "first"]).code(2);
    let built = Path::new(env!("CARGO_BIN_EXE_schism")).with_file_name("examples/echo");
    assert!(built.exists(), "run `cargo build --example echo` first");
    let program = built.to_str().expect("UTF-8");
    let args = ["run", "--program", program, "--workload", "echo"];
    let short = ["--faults", "none", "--time", "2s"];
    shell
        .schism(&[&args[..], &short].concat())
        .code(0)
        .says("PASS");
}

mod nightly {

    use super::*;

    // `kafka.py` is not tested under partitions: each log is stored on one node, and polls of that log get no answer
    // while that node is cut off.
    passes! {
        unique_ids_pass: "unique_ids.py", "unique-ids", "partition";
        a_broadcast_that_is_repeated_passes: "broadcast.py", "broadcast", "partition";
        a_set_that_is_merged_passes: "g_set.py", "g-set", "partition";
        a_counter_that_only_grows_passes: "counter.py", "g-counter", "partition";
        a_counter_that_goes_up_and_down_passes: "counter.py", "pn-counter", "partition";
        kafka_style_logs_pass: "kafka.py", "kafka", "none";
        transactions_on_lists_pass: "txn.py", "txn-list-append", "partition";
        transactions_on_registers_pass: "txn.py", "txn-rw-register", "partition";
    }

    #[test]
    #[ignore = "needs python3"]
    fn a_node_that_forgets_after_a_cut_is_explained() {
        // This program forgets its messages after it has received nothing for a while, as during a partition.
        let ended = run(
            &shell(),
            "forgets.py",
            "broadcast",
            &["--faults", "partition@n3"],
        );
        let ended = ended.code(1).says("forgot the message");
        // The explanation may be wrapped after any word, so ignore line breaks when comparing it.
        let words: Vec<&str> = ended.err.split_whitespace().collect();
        assert!(
            words.join(" ").contains("told it before the partition"),
            "{words:?}"
        );
    }

    /// Tests a counter whose replicas exchange their values only every 12 seconds, so reads often return old values. This is allowed.
    /// The check that schism makes during the run must not report such a read as a violation.
    #[test]
    #[ignore = "needs python3"]
    fn a_counter_that_is_merged_late_raises_no_alarm() {
        let shell = shell();
        let counter = std::fs::read_to_string(shell.path().join("counter.py")).expect("copied");
        assert!(counter.contains("every(0.2,"));
        shell.write("late.py", &counter.replace("every(0.2,", "every(12,"));
        let ended = run(&shell, "late.py", "g-counter", &["--faults", "none"]).code(0);
        assert!(!ended.err.contains("violation at"), "{}", ended.err);
    }

    #[test]
    #[ignore = "needs python3"]
    fn a_counter_fails_if_one_node_never_gets_the_sum() {
        let shell = shell();
        let counter = std::fs::read_to_string(shell.path().join("counter.py")).expect("copied");
        shell.write(
            "deaf.py",
            &counter.replace("in node.others()", "in set(node.others()) - {'n2'}"),
        );
        let flags = ["--faults", "none", "--set", "run.settle=4s"];
        run(&shell, "deaf.py", "g-counter", &flags)
            .code(1)
            .says("[counter-too-low]")
            .says("(n2, ");
    }
}
