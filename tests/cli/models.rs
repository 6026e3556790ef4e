//! `schism check --model PROGRAM`: what a model gets, what its proofs show, and the time limit.

use std::fmt::Write as _;

use serde_json::{Value, json};

use crate::support::{Shell, needs};

/// Returns a folder with the model that `schism new` writes, in which `rules` replace the register's, and a history of calls that
/// follow each other at intervals of a second. Each call is a function, its argument and its result.
fn folder(rules: &str, calls: &[(&str, &str, &str)]) -> Shell {
    needs(&["python3"]);
    let shell = Shell::new();
    shell.schism(&["new", "own", "--model", "python"]).code(0);
    let model = std::fs::read_to_string(shell.path().join("own.py")).expect("a model");
    shell.write(
        "own.py",
        &model.replace("def serve(", &format!("{rules}\ndef serve(")),
    );
    let mut history = String::new();
    for (at, (f, value, returned)) in (1u64..).zip(calls) {
        for (kind, value, time) in [("invoke", value, 0), ("ok", returned, 1_000_000)] {
            let time = at * 1_000_000_000 + time;
            let process = at % 2;
            let line = format!(
                r#""process":{process},"type":"{kind}","f":"{f}","value":{value},"time":{time}"#
            );
            writeln!(history, "{{{line}}}").expect("a string");
        }
    }
    shell.write("h.jsonl", &history);
    shell
}

fn check(more: &[&'static str]) -> Vec<&'static str> {
    [&["check", "h.jsonl", "--model", "./own.py"], more].concat()
}

const SEAT: &str = r#"
OBSERVES = ["look"]
def step(holder, f, value, known, returned):
    if f == "look" and (not known or returned == holder):
        yield holder
    if f == "cancel":
        yield None
    if f == "book" and (not known or returned == (holder is None)):
        yield value if holder is None else holder
"#;

#[test]
#[ignore = "needs python3"]
fn a_record_gives_a_model_all_digits_of_an_integer() {
    let shell = folder(SEAT, &[]);
    let big = "36893488147419103233";
    let forms = [
        format!("op,value,result,start,end\nbook,{big},true,1,2\nlook,,READ,3,4\n"),
        format!(
            r#"[{{"op":"book","value":{big},"result":true,"start":1,"end":2}},{{"op":"look","result":READ,"start":3,"end":4}}]"#
        ),
    ];
    for form in forms {
        for (read, code) in [(big, 0), ("36893488147419103234", 1)] {
            shell.write("h.jsonl", &form.replace("READ", read));
            shell.schism(&check(&[])).code(code);
        }
    }
}

#[test]
#[ignore = "needs python3"]
fn a_proof_has_two_calls_and_shows_null_and_the_state() {
    let round = [
        ("book", "1", "true"),
        ("look", "null", "1"),
        ("cancel", "null", "null"),
    ];
    let mut calls = round.repeat(20);
    folder(SEAT, &calls).schism(&check(&["--certify"])).code(0);
    calls.extend([
        ("book", r#""<ann>""#, "true"),
        ("book", "2", "false"),
        ("look", "null", "null"),
    ]);
    let shell = folder(SEAT, &calls);
    let said = shell.schism(&check(&["--json"])).code(1);
    let verdict: Value = serde_json::from_str(&said.out).expect("JSON");
    let found = &verdict["findings"][0];
    assert_eq!(
        (&found["witness"], &found["given"]),
        (&json!([120, 124]), &json!(60)),
        "{found}"
    );
    let state = r#"could only be "<ann>", where the model does not allow look → null"#;
    assert!(
        found["explanation"]
            .as_str()
            .expect("a text")
            .contains(state),
        "{found}"
    );
    shell
        .schism(&check(&["--html", "h.html"]))
        .code(1)
        .says("2 operations of 63 prove it");
    let page = std::fs::read_to_string(shell.path().join("h.html")).expect("a page");
    assert!(page.contains("does not allow look → null") && !page.contains("<ann>"));
    shell
        .schism(&check(&["--finding", "1", "--minimal"]))
        .code(1)
        .says("to check it again");
}

#[test]
#[ignore = "needs python3"]
fn huge_integers_reach_the_model_and_stay_in_its_states() {
    let (id, next) = (u128::MAX - 1, u128::MAX);
    let (id, next) = (format!(r#"{{"id":{id}}}"#), format!(r#"{{"id":{next}}}"#));
    let rules = r#"
register = step
def step(state, f, value, known, returned):
    assert type(returned["id"]) is int
    return register(state, f, value, known, returned)
"#;
    for (read, code) in [(&id, 0), (&next, 1)] {
        let calls = [("write", &*id, &*id), ("read", "null", read)];
        folder(rules, &calls).schism(&check(&[])).code(code);
    }
}

#[test]
#[ignore = "needs python3"]
fn a_model_gets_the_process_and_the_times_that_it_asks_for() {
    // A lease of some seconds. Another process gets it only after them.
    let rules = r#"
INITIAL, NEEDS = [None, 0], ["process", "start", "end"]
def step(state, f, value, known, returned, process, start, end):
    if state[0] == process or end >= state[1]:
        yield [process, start + value * 10**9]
"#;
    let (short, long) = (("take", "1", "null"), ("take", "2", "null"));
    let args = check(&[]);
    folder(rules, &[short, short]).schism(&args).code(0);
    let shell = folder(rules, &[long, short]);
    shell.schism(&args).code(1).says("[1,3000000000]");
    shell.write(
        "h.jsonl",
        "{:process 0 :type :invoke :f :take :value 1}\n{:process 0 :type :ok :f :take}\n",
    );
    shell
        .schism(&check(&[]))
        .code(2)
        .says("the model needs the times");
}

#[test]
#[ignore = "needs python3"]
fn a_function_that_observes_must_not_change_the_state() {
    let shell = folder("OBSERVES = ['write']", &[("write", "1", "1")]);
    shell
        .schism(&check(&[]))
        .code(4)
        .says("must not change the state");
}

#[test]
#[ignore = "needs python3"]
fn the_time_limit_ends_a_check_without_a_verdict() {
    let calls = [("write", "1", "1"), ("read", "null", "2")];
    folder("", &calls)
        .schism(&check(&["--time-limit", "5m"]))
        .code(1);
    let shell = folder("import time\ndef step(*_): time.sleep(1000)", &calls);
    shell
        .schism(&check(&["--time-limit", "1s", "--json"]))
        .code(3)
        .says("budget/time");
}
