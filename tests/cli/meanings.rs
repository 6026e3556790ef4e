//! Tests that `schism check` judges the histories of Jepsen's and Maelstrom's workloads as those tests mean them.

use crate::support::{Ended, Shell};

/// Turns a script into EDN. Calls are separated by `;`, and each is `PROCESS F [ARGUMENT] [-> RESULT]`. A call lasts a millisecond.
/// Before the process, `fail` or `info` gives its outcome, and `final` marks it. `wait` is a pause of ten seconds. The error of
/// a call follows `!`.
pub(super) fn edn(script: &str) -> String {
    let (mut text, mut time) = (String::new(), 0u64);
    for call in script.split(';').map(str::trim) {
        if call == "wait" {
            time += 10_000_000_000;
            continue;
        }
        let (mark, call) = call
            .strip_prefix("final ")
            .map_or(("", call), |rest| (", :final? true", rest));
        let (call, error) = call
            .split_once(" ! ")
            .map_or((call, String::new()), |(call, error)| {
                (call, format!(", :error {error}"))
            });
        let (outcome, call) = match call.split_once(' ') {
            Some((outcome @ ("fail" | "info"), rest)) => (outcome, rest),
            _ => ("ok", call),
        };
        let (asked, result) = call
            .split_once(" -> ")
            .map_or((call, None), |(asked, result)| (asked, Some(result)));
        let mut words = asked.splitn(3, ' ');
        let (process, f) = (
            words.next().expect("a process"),
            words.next().expect("a function"),
        );
        let argument = words.next().unwrap_or("nil");
        for (kind, value, error) in [
            ("invoke", argument, ""),
            (outcome, result.unwrap_or(argument), &error),
        ] {
            time += 1_000_000;
            text.push_str(&format!("{{:time {time}, :process {process}, :type :{kind}, :f :{f}, :value {value}{error}{mark}}}\n"));
        }
    }
    text
}

/// Turns a script into Jepsen's `history.txt`, which has neither times nor marks.
pub(super) fn txt(script: &str) -> String {
    let line = |op: &str| {
        let op = op
            .split_once(":process ")
            .expect("a process")
            .1
            .trim_end_matches('}');
        let op = op.replace(", :final? true", "");
        op.replace(", :type ", "\t")
            .replace(", :f ", "\t")
            .replace(", :value ", "\t")
            .replace(", :error ", "\t")
            + "\n"
    };
    edn(script).lines().map(line).collect()
}

pub(super) fn check(text: &str, options: &str) -> Ended {
    let shell = Shell::new();
    shell.write("history", text);
    let args: Vec<&str> = ["check", "history"]
        .into_iter()
        .chain(options.split_whitespace())
        .collect();
    shell.schism(&args)
}

#[track_caller]
pub(super) fn passes(script: &str, options: &str) -> Ended {
    check(&edn(script), options).code(0)
}

#[track_caller]
pub(super) fn fails(script: &str, options: &str, code: &str) -> Ended {
    check(&edn(script), options)
        .code(1)
        .says(&format!("[{code}]"))
}

/// Returns a run of Maelstrom with two changes, a stale read, and these answers to the final reads of three nodes.
fn maelstrom(add: &str, stale: &str, finals: [&str; 3]) -> String {
    let finals = finals
        .iter()
        .enumerate()
        .map(|(process, value)| match *value {
            "timeout" => format!("; final info {process} read"),
            value => format!("; final {process} read -> {value}"),
        });
    format!(
        "0 {add} 1; 1 {add} 2; 2 read -> {stale}; wait{}",
        finals.collect::<String>()
    )
}

#[test]
fn the_final_read_of_every_node_counts_in_every_notation() {
    for (add, stale, whole, short, code) in [
        ("broadcast", "[]", "[1 2]", "[2]", "[missing-message]"),
        ("add", "[]", "[1 2]", "[2]", "[lost-element]"),
        ("add", "0", "3", "2", "[counter-too-low]"),
    ] {
        for write in [edn, txt] {
            let run = |finals| check(&write(&maelstrom(add, stale, finals)), "");
            run([whole; 3]).code(0);
            run([short, whole, whole]).code(1).says(code);
            run([whole, short, whole]).code(1).says(code);
            run([whole, "timeout", whole])
                .code(0)
                .says("1 of 3 final reads");
            run([short, "timeout", whole]).code(1).says(code);
            run(["timeout"; 3]).code(3);
        }
    }
}

#[test]
fn final_reads_need_either_a_mark_or_a_pause() {
    let run = maelstrom("add", "[]", ["[2]", "[1 2]", "[1 2]"]);
    fails(&run.replace("final ", ""), "", "lost-element");
    fails(&run.replace("wait; ", ""), "", "lost-element");
    passes(&run.replace("final ", "").replace("wait; ", ""), "");
}

#[test]
fn a_broadcast_may_have_any_message_and_list_it_twice() {
    let run = |last| {
        format!(
            r#"0 broadcast "a"; 0 broadcast [1 2]; final 0 read -> ["a" [1 2] "a"]; final 1 read -> {last}"#
        )
    };
    passes(&run(r#"[[1 2] "a"]"#), "");
    fails(&run("nil"), "", "missing-message").says("node of process 1");
}

#[test]
fn a_final_count_has_each_uncertain_addition_wholly_or_not_at_all() {
    let run = |last| format!("0 add 10; info 1 add 5; info 2 add -2; wait; final 0 read -> {last}");
    for possible in [8, 10, 13, 15] {
        passes(&run(possible), "");
    }
    fails(&run(12), "", "counter-impossible");
    fails(&run(16), "", "counter-too-high");
}

#[test]
fn a_counter_without_final_reads_must_always_be_current() {
    fails(
        "0 add 1; 1 read -> 0; wait; 0 read -> 1; 1 read -> 1; 2 read -> 1",
        "",
        "counter-too-low",
    );
}

#[test]
fn a_counter_of_jepsen_may_end_with_reads_in_every_notation() {
    let ending = "0 read -> 2; 1 read -> 2; 2 read -> 2";
    for write in [edn, txt] {
        for (seen, code) in [(1, 0), (0, 1)] {
            let run = format!("0 add 1; 2 read -> {seen}; 1 add 1; {ending}");
            check(&write(&run), "").code(code);
        }
    }
}

#[test]
fn a_copy_of_a_maelstrom_counter_is_checked_at_the_same_level() {
    let shell = Shell::new();
    shell.write("h.edn", &edn(&maelstrom("add", "0", ["3"; 3])));
    shell
        .schism(&["export", "h.edn", "--to", "edn", "-o", "copy.edn"])
        .code(0)
        .says("--expect everywhere");
    shell
        .schism(&["check", "copy.edn", "--expect", "everywhere"])
        .code(0);
}

#[test]
fn counters_start_as_nil_and_have_increments_and_decrements() {
    let run = |last| {
        format!(
            "0 read [7 nil]; 0 increment [7 9]; 0 decrement [7 4]; 0 inc [7 nil]; 1 read [7 nil] -> [7 {last}]"
        )
    };
    passes(&run("6"), "");
    fails(&run("14"), "", "counter-too-high");
    fails(&run("nil"), "", "counter-too-low");
}

#[test]
fn empty_accounts_may_come_and_go() {
    let run = |last| {
        format!("0 read -> {{0 9}}; 0 transfer {{:from 0 :to 1 :amount 9}}; 0 read -> {last}")
    };
    passes(&run("{1 9}"), "");
    passes(&run("{0 0 1 9 2 0}"), "");
    fails(&run("{0 0}"), "", "wrong-total");
    fails(&run("{2 9}"), "", "unexpected-account");
    fails(&run("{}"), "", "missing-account");
    fails(&run("{0 -1 1 10}"), "", "negative-balance");
    passes(&run("{0 -1 1 10}"), "--expect constant-total");
}

#[test]
fn reads_alone_show_a_long_fork() {
    let read = |x, y| format!("0 read [[:r 0 nil] [:r 1 nil]] -> [[:r 0 {x}] [:r 1 {y}]]");
    passes(
        &[read("1", "nil"), read("1", "1")].join(";"),
        "--workload long-fork",
    );
    fails(
        &[read("1", "nil"), read("nil", "1")].join(";"),
        "--workload long-fork",
        "long-fork",
    );
    check(&edn(&[read("1", "nil"), read("nil", "1")].join(";")), "").code(1);
}

#[test]
fn a_lock_that_is_no_mutex_fails_without_options() {
    passes("0 acquire; info 0 release; 1 acquire", "");
    for run in [
        "0 acquire; fail 0 release; 1 acquire",
        "0 acquire; 0 release; 1 release",
        "0 acquire; info 0 acquire; 1 acquire",
    ] {
        for options in ["", "--model mutex"] {
            check(&edn(run), options).code(1);
        }
    }
}

#[test]
fn locks_and_semaphores_take_the_values_of_hazelcast() {
    let call = |process, f, fence| {
        format!(r#"{process} {f} "id" -> {{:client "c{process}" :fence {fence} :uid "id"}}"#)
    };
    let turns = |fence| {
        [
            call(0, "acquire", 4),
            call(0, "release", 0),
            call(1, "acquire", fence),
        ]
        .join(";")
    };
    for options in ["", "--model fenced-mutex"] {
        passes(&turns(5), options);
        check(&edn(&turns(3)), options).code(1);
    }
    let twice = |second| [call(0, "acquire", 4), call(second, "acquire", 4)].join(";");
    passes(&twice(0), "--model reentrant-mutex");
    check(&edn(&twice(1)), "--model reentrant-mutex").code(1);
    check(&edn(&twice(0)), "")
        .code(1)
        .says("--model reentrant-mutex");
    passes(&twice(1), "--model semaphore --initial 2");
    check(&edn(&twice(1)), "--model semaphore").code(1);
}

#[test]
fn timestamps_may_have_any_precision() {
    for (early, late) in [
        ("5", "6"),
        (
            "14810000000000000000000000001N",
            "14810000000000000000000000002N",
        ),
        (r#""1481.09""#, r#""1481.1""#),
    ] {
        let run = |first, second| {
            let rows = [(0, first), (1, second)]
                .map(|(value, time)| format!("{{:val {value} :sts {time} :node 2 :tb 0}}"));
            let [a, b] = &rows;
            format!(
                "0 add [3 nil] -> [3 {a}]; 0 add [3 nil] -> [3 {b}]; 0 read [3 nil] -> [3 [{a} {b}]]"
            )
        };
        passes(&run(early, late), "");
        fails(&run(late, early), "", "order-reversed");
    }
}

#[test]
fn any_value_is_an_id() {
    for (one, other) in [
        ("0.25", "0.5"),
        ("1.6E18", "1.7E18"),
        (r#"[1 "n1"]"#, r#"[1 "n2"]"#),
    ] {
        passes(&format!("0 generate -> {one}; 1 generate -> {other}"), "");
        fails(
            &format!("0 generate -> {one}; 1 generate -> {one}"),
            "",
            "duplicate-id",
        );
    }
}

#[test]
fn keywords_are_messages() {
    passes("0 enqueue :a; 1 dequeue -> :a", "");
    check(&edn("0 enqueue :a; 1 dequeue -> :b"), "").code(1);
}

#[test]
fn pairs_are_elements_unless_reads_have_keys() {
    let run = |read| format!("0 add [0 1]; 0 add [0 2]; 1 read {read}");
    for whole in [
        "-> #{[0 1] [0 2]}",
        "-> [[0 1] [0 2]]",
        "[0 nil] -> [0 [1 2]]",
    ] {
        passes(&run(whole), "");
    }
    for short in ["-> #{[0 1]}", "-> [[0 2]]", "[0 nil] -> [0 [1]]"] {
        fails(&run(short), "", "lost-element");
    }
}

#[test]
fn a_log_may_have_only_transactions_or_crashes_and_rewinds() {
    let sends = "0 txn [[:send 1 7]] -> [[:send 1 [0 7]]]; 0 txn [[:send 1 8]] -> [[:send 1 [1 8]]]; 0 txn [[:send 1 9]] -> [[:send 1 [2 9]]]";
    let poll = "1 txn [[:poll]] -> [[:poll {1 [[0 7] [1 8] [2 9]]}]]";
    passes(&format!("{sends}; {poll}"), "").says("detected log");
    check(
        &edn(&format!("{sends}; {}", poll.replace("[1 8] ", ""))),
        "",
    )
    .code(1);
    let again = edn(&format!(
        "{sends}; 1 assign [1]; {poll}; info 2 crash; 3 debug-topic-partitions [1] -> {{1 {{}}}}; 1 assign [1]; {poll}"
    ));
    check(&again, "").code(1);
    check(
        &again.replace(":f :assign,", ":f :assign, :seek-to-beginning? true,"),
        "",
    )
    .code(0);
}

#[test]
fn write_skew_and_causal_reverse_have_the_forms_of_jepsen() {
    passes("0 insert [3 [nil 6]]; fail 1 insert [3 [7 nil]]", "");
    fails(
        "0 insert [3 [nil 6]]; 1 insert [3 [7 nil]]",
        "--expect PL-3",
        "predicate-write-skew",
    );
    passes("0 write 1; 0 write 2; 1 read -> #{1}", "");
    fails("0 write 1; 0 write 2; 1 read -> #{2}", "", "causal-reverse");
}

#[test]
fn levels_have_the_names_of_elle() {
    let stale = "0 txn [[:append 1 1]]; 1 txn [[:r 1 nil]]; 2 txn [[:r 1 nil]] -> [[:r 1 [1]]]";
    let reversed = |second| {
        format!(
            "0 txn [[:append 1 1]]; {second} txn [[:append 1 2]]; 2 txn [[:r 1 nil]] -> [[:r 1 [2 1]]]"
        )
    };
    let lost = "0 txn [[:r 1 nil] [:append 1 1]]; 1 txn [[:r 1 nil] [:append 1 2]]; 2 txn [[:r 1 nil]] -> [[:r 1 [1 2]]]";
    for (run, allows, excludes) in [
        (stale, "PL-3", ":strong-serializable"),
        (stale, "strong-read-committed", "PL-SS"),
        (
            &reversed(1),
            "strong-session-read-uncommitted",
            "strong-read-uncommitted",
        ),
        (
            &reversed(1),
            "conflict-serializable",
            "strong-read-committed",
        ),
        (&reversed(0), "PL-1", "strong-session-PL-1"),
        (lost, "monotonic-view", "cursor-stability"),
        (lost, "prefix", "ROLA"),
        (lost, "PL-2", "consistent-view"),
    ] {
        passes(run, &format!("--expect {allows}"));
        check(&edn(run), &format!("--expect {excludes}")).code(1);
    }
    passes(stale, "--expect update-serializable").says("checked in part");
    check(&edn("0 add 1; 0 read -> 1"), "--expect PL-3").code(2);
}

#[test]
fn a_named_model_decides_alone() {
    let run = |last| {
        format!(
            "0 write 1; {}0 read -> {last}",
            "fail 0 cas [5 6]; ".repeat(10)
        )
    };
    check(&edn(&run(1)), "").code(3);
    passes(&run(1), "--model cas-register").says("no successful operations of: cas");
    check(&edn(&run(2)), "--model cas-register").code(1);
}
