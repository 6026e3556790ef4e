//! Tests the workload `command`, in which a user's own commands make the load and check the data.

use std::{path::Path, process::Stdio, time::Duration};

use serde_json::{Value, json};

use crate::support::{Shell, ended, eventually, needs, root};

/// Returns the codes of the findings and the doubt for these calls, or `pass`. Each call is a function with an exit status, or with `?`
/// if it gave no answer. Letters after the status are the codes that it has printed.
fn verdict(calls: &str) -> String {
    let (shell, mut lines) = (Shell::new(), Vec::new());
    let calls = ["keep-running=0"].into_iter().chain(calls.split(' '));
    for (process, call) in calls.enumerate() {
        let (f, status) = call.split_once('=').expect("a status");
        let (status, codes) = status.split_at(1);
        let codes = codes
            .chars()
            .map(|it| (it.to_string(), json!({ "says": "", "more": 0 })));
        let codes = serde_json::Map::from_iter(codes);
        let end = match status.parse::<u8>() {
            Ok(status) => {
                json!({ "type": "ok", "value": { "status": status, "output": "sums", "violations": codes } })
            }
            Err(_) => json!({ "type": "fail", "error": ["command-exited", "refused"] }),
        };
        for mut event in [json!({ "type": "invoke" }), end] {
            (event["index"], event["time"]) = (json!(lines.len()), json!(lines.len()));
            (event["process"], event["f"]) = (json!(process), json!(f));
            lines.push(format!("{event}\n"));
        }
    }
    shell.write("history.jsonl", &lines.concat());
    let said = shell.schism(&["check", "history.jsonl", "--json"]);
    let verdict: Value = serde_json::from_str(&said.out).expect(&said.err);
    let findings = verdict["findings"].as_array().expect("a list").iter();
    let doubts = verdict["checks"].as_array().expect("a list").iter().take(2);
    let doubts = doubts.filter(|it| {
        it["cause"]["code"]
            .as_str()
            .is_some_and(|it| it.starts_with("command/"))
    });
    let codes = findings.chain(doubts.map(|it| &it["cause"]));
    match Vec::from_iter(codes.filter_map(|it| it["code"].as_str())).join(" ") {
        codes if codes.is_empty() => verdict["verdict"].as_str().expect("a verdict").to_owned(),
        codes => codes,
    }
}

#[test]
fn only_a_repeated_and_new_violation_fails_and_only_a_load_that_worked_passes() {
    for (calls, expected) in [
        (
            "first-check=0 run-load=? run-load=0 last-check=? last-check=0",
            "pass",
        ),
        ("first-check=1 run-load=0 last-check=0", "pass"),
        (
            "first-check=0 run-load=0 last-check=1 last-check=1",
            "check-failed",
        ),
        (
            "first-check=0 run-load=? last-check=1 last-check=1",
            "check-failed",
        ),
        (
            "first-check=? run-load=0 last-check=1 last-check=1",
            "check-failed",
        ),
        (
            "run-load=? last-check=1 last-check=1",
            "command/load-never-worked",
        ),
        (
            "first-check=0 run-load=? last-check=0",
            "command/load-never-worked",
        ),
        (
            "first-check=1 run-load=0 last-check=1 last-check=1",
            "command/check-failed-before",
        ),
        (
            "first-check=0 run-load=0 last-check=1 last-check=0",
            "command/check-unsteady",
        ),
        (
            "first-check=0 run-load=0 last-check=1 last-check=?",
            "command/check-unsteady",
        ),
        (
            "first-check=0 run-load=0 last-check=?",
            "command/check-did-not-run",
        ),
        ("first-check=0 run-load=0", "command/check-did-not-run"),
        ("run-load=0 last-check=1ab last-check=1ab", "own/a own/b"),
        ("run-load=0 last-check=0a last-check=0a", "own/a"),
        (
            "run-load=0 last-check=1a last-check=1b",
            "command/check-unsteady",
        ),
        (
            "run-load=0 last-check=1a last-check=1ab",
            "own/a command/check-unsteady",
        ),
        (
            "first-check=1a run-load=0 last-check=1ab last-check=1ab",
            "own/b command/check-failed-before",
        ),
        (
            "first-check=1 run-load=0 last-check=1a last-check=1a",
            "command/check-failed-before",
        ),
    ] {
        assert_eq!(verdict(calls), expected, "{calls}");
    }
}

/// Writes `app/schism.yaml`, for a short run of the embedded store with these settings of the workload.
fn configure(shell: &Shell, command: Value) {
    let config = json!({
        "target": { "adapter": "embedded", "nodes": 1 }, "faults": "none", "run": { "time": "500ms" },
        "workload": "command", "workloads": { "command": command },
    });
    std::fs::create_dir_all(shell.path().join("app")).expect("a folder");
    shell.write("app/schism.yaml", &config.to_string());
}

#[test]
fn a_dry_run_refuses_what_cannot_work() {
    let shell = Shell::new();
    for (command, schedule, said) in [
        (json!({ "check": "exit 0" }), "mix", "workloads.command.run"),
        (json!({ "run": "exit 0" }), "mix", "workloads.command.check"),
        (json!({ "violation": [0] }), "mix", "from 1 to 125"),
        (
            json!({ "run": "a", "check": "b" }),
            "story",
            "single operations",
        ),
    ] {
        configure(&shell, command);
        let args = [
            "run",
            "app/schism.yaml",
            "--dry-run",
            "--schedule",
            schedule,
        ];
        shell.schism(&args).code(2).says(said);
    }
}

/// Returns whether the process whose id is in this file has ended.
fn has_ended(file: &Path) -> bool {
    let pid = std::fs::read_to_string(file).expect("the load has written it");
    std::fs::read_to_string(format!("/proc/{}/stat", pid.trim()))
        .map_or(true, |it| it.contains(") Z "))
}

/// A load with a process in a group of its own, which ignores SIGTERM.
const STUBBORN: &str =
    r#"timeout 600 sh -c 'trap "" TERM; echo $$ >new; mv new pid; exec sleep 600' & wait"#;

#[test]
fn a_load_that_reaches_no_node_is_no_pass_and_ends_with_the_run() {
    let shell = Shell::new();
    configure(&shell, json!({ "run": STUBBORN, "check": "exit 0" }));
    shell
        .schism(&["run", "app/schism.yaml", "--time", "1s"])
        .code(3);
    let causes = &shell.record("verdict.json")["causes"];
    assert_eq!(causes[0]["code"], "command/load-never-worked");
    assert!(has_ended(&shell.path().join("app/pid")));
}

#[test]
fn the_load_ends_if_schism_is_killed() {
    let shell = Shell::new();
    configure(&shell, json!({ "run": STUBBORN, "check": "exit 0" }));
    let mut run = shell.command(&["run", "app/schism.yaml", "--time", "60s"]);
    let mut run = run
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()
        .unwrap();
    let (pid, within) = (shell.path().join("app/pid"), Duration::from_secs(30));
    let has_begun = eventually(within, || pid.exists());
    run.kill().unwrap();
    run.wait().unwrap();
    assert!(has_begun && eventually(within, || has_ended(&pid)));
}

#[test]
#[ignore = "long"]
fn a_finding_has_the_output_without_secrets_and_is_repeated_from_elsewhere_and_accepted() {
    let shell = Shell::new();
    configure(
        &shell,
        json!({
            "setup": "test -f schism.yaml && test $DB_ADDRESSES = $DB_HOST:$DB_PORT",
            "run": "touch $RUN_SCRATCH/broken",
            "check": "echo sums differ for $APP_TOKEN; test ! -e $RUN_SCRATCH/broken",
        }),
    );
    let mut run = shell.command(&["run", "app/schism.yaml"]);
    let run = ended(run.env("APP_TOKEN", "pl4nted-t0ken").output().unwrap());
    run.code(1).says("sums differ for [redacted]");
    assert_eq!(shell.findings(), ["check-failed"]);
    assert!(
        !json!(shell.records("history.jsonl"))
            .to_string()
            .contains("pl4nted")
    );
    let mut repro = shell.command(&["repro", "latest", "--tries", "1"]);
    repro
        .current_dir("/")
        .env("SCHISM_RUNS", shell.path().join("runs"));
    ended(repro.output().unwrap()).code(1);
    shell.schism(&["accept", "latest"]).code(0);
    shell.schism(&["run", "app/schism.yaml"]).code(0);
}

#[test]
#[ignore = "long"]
fn a_failed_run_keeps_its_scratch_files_and_one_accepted_code_hides_no_other() {
    let shell = Shell::new();
    let run = |code: &str| {
        let check = format!(
            r#"test -e $RUN_SCRATCH/a/acked || exit 0; echo '{{"code":"{code}"}}'; seq 2000; echo one; echo two; exit 1"#
        );
        let load = "mkdir -p $RUN_SCRATCH/a; echo 17 $APP_TOKEN >$RUN_SCRATCH/a/acked";
        configure(&shell, json!({ "run": load, "check": check }));
        let mut run = shell.command(&["run", "app/schism.yaml"]);
        ended(run.env("APP_TOKEN", "pl4nted-t0ken").output().unwrap())
    };
    run("one-cent-off").code(1).says("| one\n     | two\n");
    assert_eq!(shell.findings(), ["own/one-cent-off"]);
    let kept = std::fs::read_to_string(shell.path().join("runs/latest/scratch/a/acked"));
    assert_eq!(kept.unwrap(), "17 [redacted]\n");
    shell.schism(&["accept", "latest"]).code(0);
    run("one-cent-off").code(0);
    run("all-gone").code(1);
}

#[test]
#[ignore = "needs root, sshd, nft and PostgreSQL"]
fn the_sums_of_pgbench_survive_a_crash_unless_a_table_is_unlogged() {
    needs(&["pgbench", "psql"]);
    let _alone = root::alone(&[]);
    let shell = Shell::new();
    let file = concat!(env!("CARGO_MANIFEST_DIR"), "/examples/pgbench/schism.yaml");
    let script = "schedule={ script: [{ at: 1s, inject: kill, for: 500ms }] }";
    let args = ["run", file, "--time", "3s", "--set", script];
    shell.judged(&args).code(0);
    let failed = shell.judged(&[&args[..], &["--profile", "unlogged"]].concat());
    failed
        .code(1)
        .says("A rule of the application")
        .says("accounts");
    assert_eq!(shell.findings(), ["check-failed"]);
}
