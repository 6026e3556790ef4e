//! Tests that no verdict of `schism check` on a file rests on something that the file does not state, and that the flags which it
//! names give the true verdict.

use std::{fs, os::unix::fs::PermissionsExt as _, time::Duration};

use serde_json::{Value, json};

use super::meanings::{check, edn, fails, passes};
use crate::support::{Shell, eventually};

/// A successful call: its process, function and value, and the times of its beginning and end.
type Timed = (u8, &'static str, u8, u32, u32);

/// Writes both ops of each call together, as a recorder does that notes a call when it returns.
fn timed(calls: &[Timed], time: impl Fn(u32) -> Value) -> String {
    let both = |&(process, f, value, began, ended): &Timed| {
        [("invoke", began), ("ok", ended)].map(|(kind, at)| {
            let op = json!({ "process": process, "type": kind, "f": f, "value": value, "time": time(at) });
            format!("{op}\n")
        })
    };
    calls.iter().flat_map(both).collect()
}

fn plain(calls: &[Timed]) -> String {
    timed(calls, |at| json!(at))
}

#[track_caller]
fn undecided(text: &str, options: &str, flag: &str) {
    let said = check(text, &format!("{options} --json")).code(3).says(flag);
    let verdict: Value = serde_json::from_str(&said.out).expect("JSON");
    assert_eq!(verdict["checks"][0]["cause"]["code"], "history/assumption");
}

#[test]
fn nil_decides_only_after_a_value() {
    let lost = "0 write 1; 1 read -> 1; 1 read -> nil";
    undecided(&edn(lost), "", "--nil value");
    check(&edn(lost), "--nil value").code(1);
    passes(lost, "--nil unknown");
    passes(lost, "--model cas-register");
    for options in ["", "--nil value"] {
        passes("1 read -> nil; 0 write 1; 1 read -> 1", options);
        fails(
            "0 write 1; 0 write 2; 1 read -> 1; 2 read -> 2; 1 read -> nil",
            options,
            "stale-read",
        );
    }
}

#[test]
fn registers_need_not_start_alike() {
    let filled = "0 read [1 nil] -> [1 7]; 0 read [2 nil] -> [2 8]; 0 write [1 3]";
    undecided(&edn(filled), "", "--initial unknown");
    passes(filled, "--initial unknown");
    fails(filled, "--initial 7", "phantom-value");
    for options in ["", "--initial unknown"] {
        check(&edn(&format!("{filled}; 1 read [1 nil] -> [1 7]")), options).code(1);
        check(&edn(&format!("{filled}; 1 read [2 nil] -> [2 9]")), options).code(1);
    }
}

#[test]
fn a_counter_need_not_start_at_zero() {
    let filled = "1 add 1; 0 read -> 101; 1 add 2; 0 read -> 103";
    undecided(&edn(filled), "", "--initial unknown");
    passes(filled, "--initial unknown");
    passes(filled, "--initial 100");
    fails(filled, "--initial 0", "counter-too-high");
    fails(filled, "--initial 101", "counter-too-low");
    for (more, code) in [
        ("0 read -> 105", "counter-too-high"),
        ("0 read -> 102", "counter-too-low"),
    ] {
        check(&edn(&format!("{filled}; {more}")), "").code(1);
        fails(&format!("{filled}; {more}"), "--initial unknown", code);
    }
    // No first value explains a later surplus, and a single read cannot tell one.
    fails(
        "0 read -> 0; 1 add 2; 0 read -> 4; 0 read -> 4",
        "",
        "counter-too-high",
    );
    fails("1 add 2; 0 read -> 4", "", "counter-too-high");
}

#[test]
fn the_level_of_transactions_is_asked_for_if_it_decides() {
    let run = |last| {
        format!(
            "0 txn [[:append 1 1]]; 0 txn [[:r 1 nil]] -> [[:r 1 [1]]]; 1 txn [[:r 1 nil]] -> [[:r 1 {last}]]"
        )
    };
    passes(&run("[1]"), "");
    undecided(&edn(&run("[]")), "", "--expect strict-serializable");
    passes(&run("[]"), "--expect serializable");
    check(&edn(&run("[]")), "--expect strict-serializable").code(1);
    check(&edn(&run("[2]")), "").code(1);
}

#[test]
fn the_total_of_a_bank_comes_from_a_flag_the_log_or_a_read_before_all_transfers() {
    let late = "0 transfer {:from 0 :to 1 :amount 2}; 1 read -> {0 30 1 2}";
    undecided(&edn(late), "", "--total");
    passes(late, "--total 32");
    fails(late, "--total 34", "wrong-total");
    passes(&format!("1 read -> {{0 32 1 0}}; {late}"), "");
    check(&edn("0 write 1; 0 read -> 1"), "--total 1").code(2);
    for (total, code) in [(32, 0), (34, 1)] {
        let shell = Shell::new();
        shell.write("history.edn", &edn(late));
        shell.write(
            "jepsen.log",
            &format!("INFO jepsen.core: Running test:\n{{:total-amount {total}}}\n"),
        );
        shell.schism(&["check", "."]).code(code);
    }
}

#[test]
fn lines_and_times_must_agree_on_the_verdict() {
    let run = |began| {
        plain(&[
            (0, "write", 1, 1, 2),
            (0, "write", 2, 4, 6),
            (1, "read", 1, began, 9),
        ])
    };
    check(&run(3), "").code(2).says("--order times");
    check(&run(3), "--order times").code(0);
    check(&run(3), "--order lines").code(1);
    check(&run(7), "").code(1);
    // A clock cannot order two events of the same time.
    check(&run(6), "--order times").code(0);
    // Here the lines hide a stale read.
    let hidden = plain(&[
        (1, "read", 1, 7, 9),
        (0, "write", 1, 1, 2),
        (0, "write", 2, 4, 6),
    ]);
    check(&hidden, "").code(2).says("--order times");
    check(&hidden, "--order times").code(1).says("[stale-read]");
}

#[test]
fn calls_of_several_processes_may_meet_at_one_time() {
    let run = |seen| {
        plain(&[
            (2, "write", 1, 1, 2),
            (0, "write", 2, 3, 5),
            (0, "read", 2, 5, 8),
            (1, "read", 1, 3, 5),
            (1, "read", seen, 5, 8),
        ])
    };
    check(&run(1), "--order times").code(0);
    check(&run(3), "--order times").code(1);
}

#[test]
fn times_and_processes_are_those_of_the_file() {
    let stale = [
        (0, "write", 1, 0, 250),
        (1, "write", 2, 500, 750),
        (2, "read", 1, 5250, 5500),
    ];
    let date = 1_900_000_000_000_u64;
    for (text, options) in [
        (timed(&stale, |ms| json!(date + u64::from(ms))), ""),
        (timed(&stale, |ms| json!((date + u64::from(ms)) * 1000)), ""),
        (timed(&stale, |ms| json!(f64::from(ms) / 1e3)), ""),
        (timed(&stale, |ms| json!(1.9e9 + f64::from(ms) / 1e3)), ""),
        (
            timed(&stale, |ms| json!((date + u64::from(ms)).to_string())),
            "",
        ),
        (
            timed(&stale, |ms| {
                json!(format!("2030-01-01T00:00:0{}.{:03}Z", ms / 1000, ms % 1000))
            }),
            "",
        ),
        (plain(&stale), "--time-unit ms"),
    ] {
        check(&text, options).code(1).says("4.5 s later");
    }
    let named = plain(&stale).replace(r#""process":2"#, r#""process":"2""#);
    check(&named, "")
        .code(1)
        .says("process 2 read")
        .says("--time-unit");
}

#[test]
fn the_unit_of_times_is_asked_for_if_it_decides() {
    let run = edn("0 add 1; 1 add 2; wait; 0 read -> [2]; 1 read -> [1 2]; 2 read -> [1 2]");
    let in_ms = run.replace("000000,", ",");
    undecided(&in_ms, "", "--time-unit ms");
    check(&in_ms, "--time-unit ms")
        .code(1)
        .says("[lost-element]");
}

#[test]
fn parts_of_one_history_are_not_judged_alone() {
    let shell = Shell::new();
    let parts = [
        plain(&[(0, "write", 1, 1, 2), (0, "write", 2, 5, 6)]),
        plain(&[(1, "read", 1, 3, 4), (1, "read", 2, 7, 8)]),
    ];
    shell.write("a", &parts[0]);
    shell.write("b", &parts[1]);
    shell.schism(&["check", "a", "b"]).code(0);
    shell.schism(&["check", "."]).code(0);
    shell.schism(&["check", "a", "b", "--separate"]).code(1);
    check(&parts.concat(), "--order times").code(0);
}

#[test]
fn a_copy_does_not_turn_a_guess_into_a_fact() {
    let shell = Shell::new();
    shell.write("h.edn", &edn("0 write 1; 1 read -> 1; 1 read -> nil"));
    let import = ["import", "h.edn", "-o", "h.jsonl"];
    shell.schism(&import).code(2).says("--nil value");
    shell
        .schism(&[&import[..], &["--nil", "value"]].concat())
        .code(0);
    shell.schism(&["check", "h.jsonl"]).code(1);
}

#[test]
fn a_log_may_begin_with_many_other_lines() {
    let setup = "08:00:00 my.db: unpacking\n".repeat(12_000);
    let ops = [
        "0 :invoke :write 1",
        "0 :ok :write 1",
        "1 :invoke :read nil",
        "1 :ok :read 2",
    ];
    let ops = ops
        .map(|op| format!("08:00:01 jepsen.util: {op}\n"))
        .concat();
    check(&(setup + &ops), "").code(1);
}

/// Returns a folder with a history, and a shell script as the program `./model`.
fn with_model(calls: &str, script: &str) -> Shell {
    let shell = Shell::new();
    shell.write("h.edn", &edn(calls));
    shell.write("model", &format!("#!/bin/sh\n{script}\n"));
    fs::set_permissions(
        shell.path().join("model"),
        fs::Permissions::from_mode(0o755),
    )
    .expect("a file");
    shell
}

const BY_MODEL: [&str; 4] = ["check", "h.edn", "--model", "./model"];

#[test]
fn a_model_gets_half_of_a_pair_only_if_the_other_half_is_a_key() {
    // This model allows only calls whose values are pairs.
    let whole = r#"while read -r q; do case $q in *begin*|*'"value":['*) echo '{"states":[0]}';; *) echo '{"states":[]}';; esac; done"#;
    with_model("0 bump [1 0] -> [2 0]", whole)
        .schism(&BY_MODEL)
        .code(0);
    for calls in [
        "0 bump [1 0] -> [1 1]",
        "0 put [1 0]; 0 get [1 nil] -> [1 0]",
    ] {
        let shell = with_model(calls, whole);
        shell.schism(&BY_MODEL).code(2).says("--keys none");
        shell
            .schism(&[&BY_MODEL[..], &["--keys", "none"]].concat())
            .code(0);
        shell
            .schism(&[&BY_MODEL[..], &["--keys", "pairs"]].concat())
            .code(1);
    }
    // This one cannot take pairs, so its verdict on their halves stands.
    let halves = r#"while read -r q; do case $q in *begin*) echo '{"states":[0]}';; *'"value":['*) exit;; *) echo '{"states":[]}';; esac; done"#;
    with_model("0 get [1 nil] -> [1 0]", halves)
        .schism(&BY_MODEL)
        .code(1);
}

#[test]
fn the_output_of_a_model_is_bounded_and_stays_text() {
    let script =
        r"printf '::error::\033[2Jred\n' >&2; yes noise | head -c 1000000 >&2; cat /dev/zero";
    let said = with_model("0 write 1", script).schism(&BY_MODEL).code(4);
    let said = said.says("./model: a line of more than").says("red");
    assert!(said.err.len() < 100_000);
    assert!(!said.err.contains("::error") && !said.err.contains('\u{1b}'));
}

#[test]
fn a_silent_model_and_its_children_end_with_schism() {
    let shell = with_model(
        "0 write 1",
        "sleep 100 & echo $$ $! > new; mv new pids; wait",
    );
    let mut schism = shell.command(&BY_MODEL).spawn().expect("a program");
    let pids = shell.path().join("pids");
    let has_begun = eventually(Duration::from_secs(30), || pids.exists());
    schism.kill().expect("a child");
    schism.wait().expect("a child");
    assert!(has_begun);
    for pid in fs::read_to_string(pids).expect("a file").split_whitespace() {
        // A process that has ended has no command line.
        let has_ended = || {
            fs::read(format!("/proc/{pid}/cmdline"))
                .unwrap_or_default()
                .is_empty()
        };
        assert!(eventually(Duration::from_secs(30), has_ended), "{pid}");
    }
}
