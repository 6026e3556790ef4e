//! A borrowed client, and a server whose errors are not those of the original.

use std::{
    io::{BufRead as _, BufReader},
    process::{Command, Stdio},
};

use serde_json::Value;

use super::{Ended, Shell, needs, receivers::assert_n3_answered};
use crate::support::root;

fn with_adapter(keys: &str) -> Shell {
    let shell = Shell::new();
    shell.write("stranger.py", include_str!("stranger.py"));
    shell.write(
        "mine.yaml",
        &format!("adapter: mine\nclient: redis\n{keys}\n"),
    );
    shell
}

fn recorded(shell: &Shell, file: &str) -> String {
    std::fs::read_to_string(shell.path().join("runs/latest").join(file)).expect("a file of the run")
}

fn codes(shell: &Shell) -> Vec<Value> {
    let verdict: Value = serde_json::from_str(&recorded(shell, "verdict.json")).expect("JSON");
    let findings = verdict["findings"].as_array().expect("a list");
    findings.iter().map(|it| it["code"].clone()).collect()
}

/// Returns the number of calls that ended as `fail`, and as `info`.
fn errors(shell: &Shell) -> [usize; 2] {
    let history = recorded(shell, "history.jsonl");
    ["fail", "info"].map(|it| history.matches(&format!(r#""type":"{it}""#)).count())
}

fn run_at(shell: &Shell, habit: &str, nodes: usize, workload: &str) -> Ended {
    let mut server = Command::new("python3")
        .args(["stranger.py", habit, "127.0.0.1"])
        .args(vec!["0"; nodes])
        .current_dir(shell.path())
        .stdout(Stdio::piped())
        .spawn()
        .expect("python3 starts");
    let mut lines = BufReader::new(server.stdout.take().expect("a pipe")).lines();
    let ports = lines.next().and_then(Result::ok).unwrap_or_default();
    let at = String::from_iter(
        ports
            .split(' ')
            .map(|port| format!(" --at 127.0.0.1:{port}")),
    );
    let line = format!("run mine.yaml --workload {workload} --time 1s --rate 200/s{at}");
    let ended = shell.judged(&Vec::from_iter(line.split(' ')));
    server
        .kill()
        .and_then(|()| server.wait())
        .expect("the server ends");
    ended
}

#[test]
#[ignore = "needs python3"]
fn errors_mean_what_the_file_says_and_otherwise_nothing() {
    needs(&["python3"]);
    let shell = with_adapter("");
    run_at(&shell, "times-out", 1, "set-full").code(0);
    assert_eq!(errors(&shell).map(|it| it > 0), [false, true]);
    run_at(&shell, "MOVED", 3, "list-append").code(0);
    assert_n3_answered(&shell);
    assert_eq!(errors(&shell), [0, 0]);

    let shell = with_adapter("outcomes: { fail: ^ERR timed, redirect: ^NOTLEADER }");
    run_at(&shell, "times-out", 1, "set-full").code(1);
    assert_eq!(codes(&shell), ["aborted-read"]);
    run_at(&shell, "NOTLEADER", 3, "set-full").code(0);
    assert_n3_answered(&shell);
    assert_eq!(errors(&shell), [0, 0]);
}

#[test]
#[ignore = "needs python3"]
fn a_small_clone_is_judged_by_what_it_has_and_the_rest_is_named() {
    needs(&["python3"]);
    let shell = with_adapter("");
    run_at(&shell, "small", 1, "register").code(0);
    assert_eq!(errors(&shell), [0, 0]);
    let account: Vec<Value> =
        serde_json::from_str(&recorded(&shell, "account.json")).expect("JSON");
    let left_out = account.iter().filter(|it| it["sort"] == "feature");
    assert_eq!(
        Vec::from_iter(left_out.map(|it| &it["name"])),
        ["cas", "INFO"]
    );
    let deleted = std::fs::read_to_string(shell.path().join("deleted")).expect("keys were deleted");
    assert!(deleted.contains(":register:"), "{deleted}");
    run_at(&shell, "small", 1, "set-full")
        .code(2)
        .says("SADD, SMEMBERS");
    run_at(&shell, "forgets", 1, "register").code(1);
}

#[test]
#[ignore = "needs root, sshd, nft and python3"]
fn a_node_that_seems_healthy_but_refuses_reads_after_the_faults_is_a_finding() {
    let _alone = root::alone(&["python3"]);
    let shell = with_adapter(
        "recovers_within: 2s\nlaunch: { files: { s.py: { copy: stranger.py } }, command: 'python3 -S s.py sulks {address} {port}' }",
    );
    shell.write(
        "run.yaml",
        "{ target: mine.yaml, workload: set-full, run: { settle: 2s }, schedule: { story: [write, kill n1, start n1] } }",
    );
    shell.judged(&["run", "run.yaml", "--lab", "1"]).code(1);
    assert_eq!(codes(&shell), ["no-recovery"]);
    assert!(recorded(&shell, "health.jsonl").contains("LOADING the snapshot"));
    root::assert_nothing_left(shell.path());
}
