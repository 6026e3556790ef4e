//! Tests that a report proves the earliest violation.

use serde_json::{Value, json};

use crate::support::{Shell, recorded::STALE_READS};

/// Returns the findings of a check.
fn findings(shell: &Shell, what: &str) -> Vec<Value> {
    let said = shell.schism(&["check", what, "--json"]).code(1);
    let verdict: Value = serde_json::from_str(&said.out).expect("JSON");
    verdict["findings"].as_array().expect("a list").clone()
}

/// Returns a journal of calls that follow each other. Each begins at a millisecond, and has a key, a function and a value.
fn journal(calls: &[(u64, u64, &str, u64)]) -> String {
    let events = calls
        .iter()
        .flat_map(|call| [("invoke", 0, call), ("ok", 1, call)]);
    let lines = events.enumerate().map(|(index, (sort, later, &(at, key, f, value)))| {
        let value = (f == "write" || sort == "ok").then_some(value);
        let time = (at + later) * 1_000_000;
        format!("{{\"index\":{index},\"time\":{time},\"process\":0,\"type\":\"{sort}\",\"f\":\"{f}\",\"key\":{key},\"value\":{},\"node\":\"n1\"}}\n", json!(value))
    });
    lines.collect()
}

#[test]
fn the_earliest_violation_is_proved_and_a_stored_run_keeps_its_findings() {
    let shell = Shell::new();
    shell.add(&STALE_READS);
    let steps = shell.records("faults.jsonl");
    let is_cut = |it: &&Value| it["kind"] == "partition" && it["step"] == "inject";
    let cut = steps
        .iter()
        .find(is_cut)
        .and_then(|it| it["until"].as_u64())
        .expect("a partition")
        / 1_000_000;
    // The second stale read is clearer, since it comes longer after the write.
    let calls = journal(&[
        (10, 1, "write", 1),
        (20, 1, "write", 2),
        (30, 1, "read", 1),
        (40, 1, "read", 2),
        (50, 2, "write", 1),
        (cut + 10, 2, "write", 2),
        (cut + 100, 2, "read", 1),
        (cut + 110, 2, "read", 2),
    ]);
    let stale = |what: &str| {
        let stale = findings(&shell, what)
            .into_iter()
            .filter(|it| it["code"] == "stale-read");
        Value::from_iter(
            stale.map(|it| json!([it["shown_by"], it["during"] != json!([]), it["more"]])),
        )
    };
    shell.write("file.jsonl", &calls);
    assert_eq!(stale("file.jsonl"), json!([[4, false, 1]]));

    shell.write("runs/latest/history.jsonl", &calls);
    assert_eq!(stale("latest"), json!([[12, true, 1]]));
    std::fs::remove_file(shell.path().join("runs/latest/verdict.json")).expect("it is there");
    let both = json!([[12, true, 0], [4, false, 0]]);
    assert_eq!(stale("latest"), both);
    assert_eq!(stale("latest"), both, "once it is stored");
}
