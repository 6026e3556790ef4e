//! Tests the faults that users write themselves, on a real Redis.

use std::{process::Stdio, time::Duration};

use serde_json::{Value, json};

use super::{
    Shell,
    support::{eventually, root},
};

const ADAPTER: &str = r#"
adapter: cache
port: 6379
stdio: python3 redis.py
launch:
  command: redis-server --bind {address} --port {port} --protected-mode no --dir {data} --appendonly yes --appendfsync always --save ''
chores:
  no-memory:
    run: redis-cli -h {address} config set maxmemory 1
    undo: redis-cli -h {address} config set maxmemory 0 || true
    look: redis-cli -h {address} config get maxmemory
  shut-down:
    run: redis-cli -h {address} shutdown
    undo: "true"
    look: redis-cli -h {address} ping
  rewrite:
    run: redis-cli -h {address} bgrewriteaof
    look: ls {data}/appendonlydir
"#;

fn shell(schedule: &str) -> Shell {
    let shell = Shell::new();
    shell.write("cache.yaml", ADAPTER);
    shell.write("redis.py", include_str!("../../examples/adapters/redis.py"));
    let run = "run: { time: 5s, rate: 100/s, concurrency: 2 }";
    shell.write(
        "schism.yaml",
        &format!("target: cache.yaml\ncluster: {{ lab: 1 }}\n{run}\n{schedule}"),
    );
    shell
}

fn line(at: &str, chore: &str, time: &str) -> String {
    format!("{{ at: {at}, inject: {{ maintenance: {{ chore: {chore} }} }}, for: {time} }}")
}

/// Returns the steps of the last run's faults, each with whether it has succeeded.
fn steps(shell: &Shell) -> Vec<Value> {
    let all = shell.records("faults.jsonl");
    Vec::from_iter(all.iter().map(|it| json!([it["step"], it["ok"]])))
}

#[test]
fn only_a_chore_with_an_undo_takes_a_duration() {
    for (chore, code) in [("no-memory", 0), ("rewrite", 2)] {
        for schedule in [
            format!("schedule: {{ script: [{}] }}", line("1s", chore, "1s")),
            format!("faults: {{ maintenance: {{ chore: {chore}, for: 1s }} }}"),
            format!("schedule: {{ story: [chore {chore} n1 for 1s] }}"),
        ] {
            let said = shell(&schedule).schism(&["run", "--dry-run"]).code(code);
            assert_eq!(said.err.contains("`undo`"), code == 2, "{schedule}");
        }
    }
    let unknown = shell("faults: no-memory").schism(&["run", "--dry-run"]);
    unknown.code(2).says("chore: NAME");
}

#[test]
#[ignore = "needs root, sshd, nft and redis-server"]
fn an_own_fault_lasts_and_is_undone_even_if_it_ends_the_server() {
    let _alone = root::alone(&["redis-server", "redis-cli"]);
    let lines = [
        line("500ms", "no-memory", "1500ms"),
        line("3s", "shut-down", "1s"),
    ];
    let shell = shell(&format!("schedule: {{ script: [{}] }}", lines.join(", ")));
    shell.judged(&["run"]).code(0).says("no-memory n1: healed");
    let whole = ["plan", "inject", "verify", "heal", "heal-verify"].map(|it| json!([it, true]));
    assert_eq!(steps(&shell), [whole.clone(), whole].concat());
    let refused = |it: &Value| it["error"].to_string().contains("maxmemory");
    assert!(shell.records("history.jsonl").iter().any(refused));
    root::assert_nothing_left(shell.path());
}

#[test]
#[ignore = "needs root, sshd, nft and redis-server"]
fn in_a_story_it_lasts_until_it_is_restored() {
    let _alone = root::alone(&["redis-server", "redis-cli"]);
    let shell = shell(
        "schedule: { story: { quiet: [calls 2, chore no-memory n1, calls 3, restore n1, write] } }",
    );
    shell.judged(&["run"]).code(0);
    let refused = |it: &&Value| it["error"].to_string().contains("maxmemory");
    assert!(
        shell
            .records("history.jsonl")
            .iter()
            .filter(refused)
            .count()
            >= 3
    );
}

#[test]
#[ignore = "needs root, sshd, nft and redis-server"]
fn heal_undoes_it_after_schism_was_killed() {
    let _alone = root::alone(&["redis-server", "redis-cli"]);
    let shell = shell(&format!(
        "schedule: {{ script: [{}] }}",
        line("500ms", "no-memory", "50s")
    ));
    let unique = shell.path().file_name().unwrap().to_string_lossy();
    let lab = &*format!("own-{}", unique.trim_matches('.').to_lowercase());
    shell
        .judged(&["lab", "up", "--name", lab, "--nodes", "1"])
        .code(0);
    let mut run = shell.command(&[
        "run",
        "--lab",
        lab,
        "--time",
        "60s",
        "--set",
        "cluster.lease=5m",
    ]);
    let mut run = run
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()
        .unwrap();
    let faults = shell.path().join("runs/latest/faults.jsonl");
    let is_verified = || std::fs::read_to_string(&faults).is_ok_and(|it| it.contains("\"verify\""));
    eventually(Duration::from_secs(60), is_verified);
    run.kill().unwrap();
    run.wait().unwrap();
    let look = "redis-cli -h $(hostname -I | cut -d' ' -f1) config get maxmemory";
    let look = || {
        shell
            .schism(&["lab", "ssh", "--name", lab, "n1", "sh", "-c", look])
            .out
    };
    let (before, healed, after) = (look(), shell.schism(&["heal"]), look());
    shell.schism(&["lab", "down", "--name", lab]).code(0);
    healed.code(0).says("healed and verified");
    assert_eq!([before, after], ["maxmemory\n1\n", "maxmemory\n0\n"]);
}
