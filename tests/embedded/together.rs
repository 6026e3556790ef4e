//! Several workloads at once.

use serde_json::Value;

use crate::support::{Shell, UNTIL_FOUND};

/// Reads come from a node's own copy. That does no harm to ids, but a register is then not linearizable.
const STALE: &str = "run embedded --reads local --workload unique-ids+register --set expect.register=linearizable --faults partition";

fn words(line: &str) -> Vec<&str> {
    line.split(' ').collect()
}

/// Returns the names of the checks with this verdict.
fn checks(verdict: &Value, word: &str) -> Vec<String> {
    let all = verdict["checks"].as_array().expect("a list").iter();
    let names = all
        .filter(|it| it["verdict"] == word)
        .map(|it| it["name"].as_str());
    names.flatten().map(str::to_owned).collect()
}

fn json(shell: &Shell, line: &str) -> Value {
    serde_json::from_str(&shell.schism(&words(line)).out).expect("JSON")
}

#[test]
fn each_workload_has_its_own_history_and_checks_and_the_run_one_verdict() {
    let shell = Shell::new();
    let line = "run embedded --mode single --nodes 1 --workload register+bank+counter --faults none --time 1s --rate 300/s";
    shell.judged(&words(line)).code(0);
    let verdict = shell.record("verdict.json");
    let passed = checks(&verdict, "pass");
    let mut calls = 0;
    for (workload, folder, own) in [
        ("register", ".", "write"),
        ("bank", "workloads/bank", "transfer"),
        ("counter", "workloads/counter", "add"),
    ] {
        assert!(
            passed.contains(&format!("{workload}/coverage")),
            "{passed:?}"
        );
        let events = shell.records(&format!("{folder}/history.jsonl"));
        assert!(events.iter().any(|it| it["f"] == own), "{workload}");
        calls += events.iter().filter(|it| it["type"] == "ok").count();
        let exported = shell
            .schism(&["export", "latest", "--workload", workload])
            .code(0);
        assert!(exported.out.contains(own), "{workload}");
    }
    assert_eq!(verdict["ops"]["ok"], calls);
    assert_eq!(passed.iter().filter(|it| it.ends_with("nodes")).count(), 1);
    assert_eq!(checks(&json(&shell, "check latest --json"), "pass"), passed);
    shell.schism(&["export", "latest"]).code(2);
    shell.schism(&["show", "latest/op/0"]).code(2);
    shell.schism(&["show", "latest/op/lock/0"]).code(2);
    shell.schism(&["show", "latest/op/bank/0"]).code(0);

    // A further workload without calls withholds the pass.
    std::fs::write(
        shell
            .path()
            .join("runs/latest/workloads/bank/history.jsonl"),
        "",
    )
    .unwrap();
    let verdict = json(&shell, "check latest --json");
    assert_eq!(verdict["verdict"], "unknown");
    assert!(checks(&verdict, "unknown").contains(&"bank/coverage".to_owned()));
}

#[test]
fn workloads_that_would_share_their_data_are_refused() {
    let shell = Shell::new();
    for line in [
        "--workload bank+register+list-append",
        "--workload register+list-append --dry-run",
    ] {
        let refused = shell
            .schism(&words(&format!("run embedded {line}")))
            .code(2);
        refused.says("register and list-append");
    }
    assert!(!shell.path().join("runs/latest").exists());
}

#[test]
#[ignore = "long"]
fn a_violation_in_a_further_workload_fails_the_run() {
    let shell = Shell::new();
    shell
        .judged(&[words(STALE), UNTIL_FOUND.into()].concat())
        .code(1);
    let verdict = shell.record("verdict.json");
    let failed = checks(&verdict, "fail");
    assert!(
        !failed.is_empty() && failed.iter().all(|it| it.starts_with("register/")),
        "{failed:?}"
    );
    // The pages are made anew from the verdict, and the proof comes from the workload's own history.
    shell.schism(&["report", "latest"]).code(0);
    assert_eq!(
        json(&shell, "show latest --json")["findings"],
        verdict["findings"]
    );
    shell
        .schism(&words("check latest --finding 1 --minimal=proof.jsonl"))
        .code(1);
    shell
        .schism(&words("check proof.jsonl --workload register"))
        .code(1);
}

mod nightly {
    use super::*;

    #[test]
    #[ignore = "long"]
    fn shrink_drops_the_workloads_that_a_bug_does_not_need() {
        let shell = Shell::new();
        shell
            .judged(&[words(STALE), UNTIL_FOUND.into()].concat())
            .code(1);
        shell.schism(&words(
            "shrink latest/1 --tries 4 --budget 60s -o small.yaml",
        ));
        let small =
            std::fs::read_to_string(shell.path().join("small.yaml")).expect("a smaller run");
        let small: serde_yaml::Value = serde_yaml::from_str(&small).expect("YAML");
        assert_eq!(small["workload"], "register");
    }
}
