//! Tests the system's own assertions with Antithesis's real SDKs. Each program has a bug that only a restart shows, and that no
//! call can see. `test_packages` in `.ci/run` installs the SDKs.

use serde_json::{Value, json};

use crate::{
    faults::root,
    support::{Shell, UNTIL_FOUND, needs},
};

const GO_SERVER: &str = "/opt/schism-antithesis/store";
const PYTHON_PACKAGES: &str = "/opt/schism-antithesis/python";
const KILL: &str = "schedule: { script: [{ at: 2s, inject: kill, for: 300ms }] }";

/// Returns the messages of the latest run's assertions, each with its state.
fn states(shell: &Shell) -> Value {
    let verdict = shell.record("verdict.json");
    let all = verdict["assertions"].as_array().expect("a list").iter();
    let each = all.map(|it| (it["message"].as_str().expect("a text"), it["state"].clone()));
    each.collect()
}

/// Runs a program without a fault, and then with a kill.
fn fails_only_after_a_kill(
    shell: &Shell,
    (run, config): (&[&str], &str),
    (file, source): (&str, &str),
) {
    let expected = |grows| json!({ "starts without data": "reached", "the log is huge": "not-reached", "the numbers of the log grow": grows });
    shell.write("schism.yaml", config);
    let calm = ["--faults", "none", "--time", "1s"];
    let said = shell.judged(&[run, &calm].concat());
    said.code(0).says("the log is huge");
    assert_eq!(states(shell), expected("reached"));

    shell.write("schism.yaml", &format!("{config}\n{KILL}"));
    let line = source.lines().position(|it| it.contains("log grow"));
    let place = format!("{file}:{}", line.expect("it is there") + 1);
    let said = shell.judged(&[run, &UNTIL_FOUND].concat());
    said.code(1).says(&place);
    // Only the first process has reached its first `sometimes`.
    assert_eq!(states(shell), expected("broken"));
    assert_eq!(shell.findings(), ["broken-assertion"]);
    let found = &shell.record("verdict.json")["findings"][0];
    assert_eq!(found["nodes"], json!(["n1"]));
    assert!(found["until"].as_u64() > Some(2_000_000_000), "{found}");
    shell.schism(&["check", "latest"]).code(1).says(&place);
    let page = super::health::read(shell, "report.html");
    assert!(page.contains("the log is huge"));
}

#[test]
#[ignore = "needs root, sshd, nft and a server with Antithesis's SDK for Go"]
fn a_server_in_go_breaks_an_always() {
    let _alone = root::alone(&[GO_SERVER]);
    let shell = Shell::new();
    let adapter = r#"
adapter: store
port: 7000
ops:
  read:  { get: "/{key}", value: "$.value" }
  write: { put: "/{key}", json: "{value}" }
launch:
  command: SERVER {address}:{port} {data}
"#;
    shell.write("store.yaml", &adapter.replace("SERVER", GO_SERVER));
    let run = ["run", "--lab", "1"];
    let source = include_str!("files/asserting/main.go");
    fails_only_after_a_kill(
        &shell,
        (&run, "target: store.yaml\nrun: { rate: 100/s }"),
        ("main.go", source),
    );
}

#[test]
#[ignore = "needs python3 with Antithesis's SDK"]
fn a_program_in_python_breaks_an_always() {
    needs(&["python3"]);
    let shell = Shell::new();
    let source = include_str!("files/asserting/node.py");
    shell.write("node.py", source);
    let program = format!("env PYTHONPATH={PYTHON_PACKAGES} python3 node.py");
    let run = "run --workload unique-ids --nodes 1 --program";
    let run = Vec::from_iter(run.split(' ').chain([&*program]));
    fails_only_after_a_kill(&shell, (&run, "run: { rate: 100/s }"), ("node.py", source));

    // An accepted assertion hides no other.
    let run = [&run[..], &UNTIL_FOUND].concat();
    shell.schism(&["accept", "latest"]).code(0);
    shell.schism(&["check", "latest"]).code(0);
    shell.write("node.py", &source.replace("log grow", "log rise"));
    shell.judged(&run).code(1).says("log rise");
}
