//! Tests the output of `--json`: every line conforms to the schema, and the last line is the verdict, no matter how the run ends.

use std::collections::BTreeMap;

use serde_json::Value;

use super::{
    LONG, NOTHING, STALE, Shell, UNTIL_FOUND, file, finish, schemas, signal, start, support::Ended,
    wait_for,
};

/// Checks that every line conforms to the schema from `schism schema events`, and that only the last line is a verdict. Returns
/// the verdict.
#[track_caller]
fn conforms(shell: &Shell, said: &Ended) -> Value {
    let schema = shell.schism(&["schema", "events"]).code(0).out;
    let schema: Value = serde_json::from_str(&schema).expect("JSON");
    let parse =
        |line: &str| serde_json::from_str::<Value>(line).unwrap_or_else(|e| panic!("{line}: {e}"));
    let lines: Vec<Value> = said.out.lines().map(parse).collect();
    for line in &lines {
        let found = schemas::violations(&schema, line, "");
        assert!(found.is_empty(), "{found:?}\n{line}");
    }
    let verdicts = lines.iter().filter(|l| l["type"] == "verdict").count();
    assert_eq!(verdicts, 1, "{}", said.out);
    let last = lines.last().expect("a line").clone();
    assert_eq!(last["type"], "verdict", "{}\n{}", said.out, said.err);
    assert_eq!(last["exit"].as_i64(), said.code.map(i64::from), "{last}");
    last
}

/// Checks that all machine-readable output of the last run and of the index conforms to the schemas.
fn files_conform(shell: &Shell) {
    let names = shell.schism(&["schema"]).code(0).out;
    let schemas: BTreeMap<&str, Value> = names
        .lines()
        .map(|name| {
            let schema = shell.schism(&["schema", name]).code(0).out;
            (name, serde_json::from_str(&schema).expect("JSON"))
        })
        .collect();
    let read =
        |name: &str| std::fs::read_to_string(shell.path().join("runs").join(name)).expect("there");
    let verdict: Value = serde_json::from_str(&read("latest/verdict.json")).expect("JSON");
    let mut pairs = vec![("verdict", verdict.clone())];
    pairs.extend(
        verdict["findings"]
            .as_array()
            .expect("a list")
            .iter()
            .map(|f| ("finding", f.clone())),
    );
    let index = read("index.jsonl");
    pairs.extend(
        index
            .lines()
            .map(|l| ("index", serde_json::from_str(l).expect("JSON"))),
    );
    let events = read("latest/events.jsonl");
    assert!(events.lines().count() > 5, "{events}");
    pairs.extend(
        events
            .lines()
            .map(|l| ("events", serde_json::from_str(l).expect("JSON"))),
    );
    for (name, value) in pairs {
        let found = schemas::violations(&schemas[name], &value, "");
        assert!(found.is_empty(), "{name}: {found:?}\n{value}");
    }
}

#[test]
#[ignore = "long"]
fn events_match_the_schema_however_the_run_ends() {
    let shell = Shell::new();
    let json = |args: &[&str]| shell.schism(&[args, &["--json"]].concat());
    let table: [(&[&str], &str, i32); 5] = [
        (&[&STALE[..], &UNTIL_FOUND].concat(), "fail", 1),
        (&NOTHING, "unknown", 3),
        (&["run", "etdc"], "error", 2),
        (&["run", "--no-such-flag"], "error", 2),
        (
            &[
                "run",
                "etcd",
                "--node",
                "127.0.0.1:1",
                "--ssh-user",
                "nobody",
            ],
            "error",
            4,
        ),
    ];
    for (args, word, code) in table {
        let said = json(args).code(code);
        let last = conforms(&shell, &said);
        assert_eq!(last["verdict"], word, "{args:?}");
        if word != "error" {
            files_conform(&shell);
        }
    }
    let child = start(&shell, &[&LONG[..], &["--json"]].concat());
    wait_for(&shell, "faults.jsonl", "\"verify\"");
    signal(&child, "-INT");
    let said = finish(child).code(130);
    assert_eq!(conforms(&shell, &said)["verdict"], "unknown");
    // Every event that was saved in the run's folder is also in the output, and both end with the same event.
    let kept = file(&shell, "events.jsonl");
    let kept: Vec<&str> = kept.lines().collect();
    let said: Vec<&str> = said.out.lines().collect();
    assert_eq!(kept.last(), said.last());
    assert!(kept.iter().all(|line| said.contains(line)), "{kept:?}");
}

#[test]
fn the_phases_come_in_their_order() {
    let shell = Shell::new();
    let said = shell.schism(&[
        "run",
        "embedded",
        "--faults",
        "none",
        "--time",
        "1s",
        "--json",
        "--progress",
        "none",
    ]);
    let lines = said
        .out
        .lines()
        .map(|l| serde_json::from_str::<Value>(l).expect("JSON"));
    let names: Vec<String> = lines
        .filter(|l| l["type"] == "phase")
        .map(|l| l["name"].as_str().expect("a name").to_owned())
        .collect();
    let phases = [
        "deploy",
        "ready",
        "workload",
        "heal",
        "final reads",
        "logs",
        "check",
        "report",
    ];
    assert_eq!(names, phases);
}
