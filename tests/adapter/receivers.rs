//! Calls that go to another node than their client's.

use std::collections::BTreeSet;

use serde_json::Value;

use super::{Shell, needs};

/// Returns the events of a type in the last run.
fn events(shell: &Shell, kind: &str) -> Vec<Value> {
    let text =
        std::fs::read_to_string(shell.path().join("runs/latest/history.jsonl")).expect("a history");
    let all = text
        .lines()
        .map(|it| serde_json::from_str::<Value>(it).expect("JSON"));
    all.filter(|it| it["type"] == kind).collect()
}

/// Asserts that three nodes had clients, and that the last gave all answers.
pub(super) fn assert_n3_answered(shell: &Shell) {
    for (kind, nodes) in [("invoke", &["n1", "n2", "n3"][..]), ("ok", &["n3"])] {
        let all = events(shell, kind);
        let named = BTreeSet::from_iter(all.iter().filter_map(|it| it["node"].as_str()));
        assert_eq!(Vec::from_iter(named), nodes);
    }
}

#[test]
#[ignore = "needs python3"]
fn a_program_says_which_node_got_a_call() {
    needs(&["python3"]);
    let shell = Shell::new();
    shell.write("mine.py", include_str!("files/forwarder.py"));
    shell.write("mine.yaml", "adapter: mine\nstdio: python3 -S mine.py");
    // The program connects to none of them.
    let line = "run mine.yaml --at 127.0.0.1:1 --at 127.0.0.1:2 --at 127.0.0.1:3 --concurrency 2 --keys 1 --time 60s --rate 100/s \
                --fail-fast --set run.settle=1s";
    shell.judged(&Vec::from_iter(line.split(' '))).code(1);
    assert_n3_answered(&shell);
    let shown = shell.schism(&["show", "latest/op/0", "--json"]);
    let shown: Value = serde_json::from_str(&shown.out).expect("JSON");
    assert_eq!(shown["op"]["node"], "n3");
    let finding = shell.schism(&["show", "latest/1"]).out;
    let named = |node| finding.split([' ', '(', ',']).any(|word| word == node);
    assert!(named("n3") && !named("n1") && !named("n2"), "{finding}");
}
