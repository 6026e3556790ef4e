//! Tests checkers that users write themselves.

use serde_json::{Value, json};

use crate::support::{Shell, needs};

/// Writes a checker that prints these lines, and then runs `rest`.
fn checker(shell: &Shell, lines: &[Value], rest: &str) {
    let lines = String::from_iter(lines.iter().map(|it| format!("print('{it}')\n")));
    shell.write("rules.py", &format!("import sys\n{lines}{rest}\n"));
}

/// Writes a history of two bookings, in Jepsen's format.
fn bookings(shell: &Shell) {
    let lines = [(0, "invoke"), (0, "ok"), (1, "invoke"), (1, "ok")].map(|(process, sort)| {
        format!("{{:process {process} :type :{sort} :f :book :value \"seat 4\"}}\n")
    });
    shell.write("history.edn", &lines.concat());
}

fn verdict(shell: &Shell, args: &[&str]) -> Value {
    let said = shell.schism(&[&["check", "--json"], args].concat());
    serde_json::from_str(&said.out).expect(&said.err)
}

const FILE: [&str; 3] = ["history.edn", "--checker", "rules.py"];

#[test]
fn each_code_is_a_finding_whose_proof_is_its_earliest_violation() {
    needs(&["python3"]);
    let shell = Shell::new();
    bookings(&shell);
    let lines = [
        json!({ "code": "stale-read", "says": "late", "calls": [3] }),
        json!({ "code": "stale-read", "says": "early", "calls": [1, 0] }),
        json!({ "code": "twice", "calls": [3, 1] }),
    ];
    checker(
        &shell,
        &lines,
        "assert open(sys.argv[1]).read().count('\"seat 4\"') == 4",
    );
    let found = &verdict(&shell, &FILE)["findings"];
    let told = |at: usize| json!(["code", "witness", "more", "harm"].map(|it| &found[at][it]));
    assert_eq!(told(0), json!(["own/stale-read", [0], 1, "wrong"]));
    assert_eq!(told(1), json!(["own/twice", [0, 2], 0, "wrong"]));
    checker(&shell, &[], "");
    assert_eq!(verdict(&shell, &FILE)["verdict"], "pass");
}

#[test]
fn a_checker_that_goes_wrong_blames_nobody() {
    needs(&["python3"]);
    let shell = Shell::new();
    bookings(&shell);
    let good = json!({ "code": "twice" });
    let many = "for n in range(101): print('{\"code\":\"lost-%d\"}' % n)";
    for (line, rest, code) in [
        (good.clone(), "1 / 0", "checker/failed"),
        (good.clone(), "sys.exit(1)", "checker/failed"),
        (good.clone(), "print('done')", "checker/bad-output"),
        (good, many, "checker/bad-output"),
        (json!({ "code": "../a" }), "", "checker/bad-output"),
        (
            json!({ "code": "a", "call": [0] }),
            "",
            "checker/bad-output",
        ),
        (
            json!({ "code": "a", "calls": [4] }),
            "",
            "checker/bad-output",
        ),
    ] {
        checker(&shell, &[line], rest);
        let verdict = verdict(&shell, &FILE);
        let told = json!([verdict["verdict"], verdict["causes"][0]["code"]]);
        assert_eq!(told, json!(["unknown", code]), "{rest}");
    }
    let missing = ["check", "history.edn", "--checker", "none.py"];
    shell.schism(&missing).code(2).says("none.py");
}

/// Writes a short run of the embedded store, with a checker for this workload.
fn configure(shell: &Shell, workloads: &str, checked: &str) {
    let config = json!({
        "target": { "adapter": "embedded", "nodes": 1 }, "faults": "none", "run": { "time": "500ms" },
        "workload": workloads, "workloads": { checked: { "check": "rules.py" } },
    });
    shell.write("schism.yaml", &config.to_string());
}

#[test]
fn a_run_is_refused_if_its_checker_cannot_start() {
    let shell = Shell::new();
    configure(&shell, "register", "register");
    let dry = ["run", "--dry-run"];
    shell.schism(&dry).code(2).says("workloads.register.check");
    shell.write(
        "schism.yaml",
        "workloads:\n  register:\n    check: a\n    kays: 1\n",
    );
    shell.schism(&dry).code(2).says("schism.yaml:4:5");
}

#[test]
#[ignore = "long"]
fn an_accepted_code_hides_no_other_and_only_trust_starts_the_copy() {
    needs(&["python3"]);
    let shell = Shell::new();
    configure(&shell, "register+set-full", "set-full");
    let (one, other) = (
        json!({ "code": "lost", "calls": [0] }),
        json!({ "code": "lost-all" }),
    );
    checker(
        &shell,
        std::slice::from_ref(&one),
        "assert '\"add\"' in open(sys.argv[1]).read(); open('started', 'w')",
    );
    shell.judged(&["run"]).code(1);
    assert_eq!(shell.findings(), ["own/lost"]);

    let started = shell.path().join("started");
    std::fs::remove_file(&started).unwrap();
    std::fs::remove_file(shell.path().join("rules.py")).unwrap();
    shell.schism(&["show", "latest/1"]).says("own/lost");
    for command in [&["report", "latest"][..], &["index"], &["accept", "latest"]] {
        shell.schism(command).code(0);
    }
    for (args, starts) in [(&["latest"][..], false), (&["latest", "--trust"], true)] {
        assert_eq!(verdict(&shell, args)["findings"][0]["code"], "own/lost");
        assert_eq!(started.exists(), starts);
    }
    shell
        .schism(&["repro", "latest", "--tries", "1"])
        .code(1)
        .says("copy");

    checker(&shell, std::slice::from_ref(&one), "");
    shell.judged(&["run"]).code(0);
    checker(&shell, &[one, other.clone()], "");
    shell.judged(&["run"]).code(1);
    checker(&shell, &[other], "");
    shell.schism(&["repro", "latest/1", "--tries", "1"]).code(3);
}

#[test]
#[ignore = "long"]
fn a_long_run_keeps_the_calls_that_its_checker_names() {
    needs(&["python3"]);
    let shell = Shell::new();
    configure(&shell, "register", "register");
    let middle = "import json\nends = [it for it in map(json.loads, open(sys.argv[1])) if it['type'] == 'ok']\n\
                  print(json.dumps({'code': 'middle', 'calls': [ends[len(ends) // 2]['index']]}))";
    checker(&shell, &[], middle);
    let long = [
        "run",
        "--time",
        "4s",
        "--rate",
        "unlimited",
        "--set",
        "run.long_after=0",
    ];
    shell.judged(&long).code(1);
    assert!(shell.path().join("runs/latest/speed.json").exists());
    assert_eq!(shell.findings(), ["own/middle"]);
}
