//! Tests `schism test`, which takes Maelstrom's command line, and what Maelstrom's exercises are graded on: messages per call,
//! stable latency, availability and committed offsets.

use std::{fs, path::Path};

use serde_json::Value;

use crate::{
    programs::shell,
    support::{Ended, Shell, schemas::violations},
};

/// Runs `schism test` with a command line that has no quoted words.
fn test(shell: &Shell, line: &str) -> Ended {
    let words = ["test", "--progress", "none"].into_iter();
    shell.schism(&Vec::from_iter(words.chain(line.split_whitespace())))
}

/// Returns a shell in which `changed.py` is a copy of a program with one text replaced.
fn changed(program: &str, from: &str, to: &str) -> Shell {
    let shell = shell();
    let text = fs::read_to_string(shell.path().join(program)).expect("copied");
    assert!(text.contains(from), "{from} is not in {program}");
    shell.write("changed.py", &text.replace(from, to));
    shell
}

fn latest(shell: &Shell, file: &str) -> String {
    fs::read_to_string(shell.path().join("runs/latest").join(file)).expect("a file of the run")
}

#[test]
fn a_test_has_no_faults_and_its_nodes_begin_at_n0() {
    let shell = Shell::new();
    let built = Path::new(env!("CARGO_BIN_EXE_schism")).with_file_name("examples/echo");
    std::os::unix::fs::symlink(built, shell.path().join("node")).expect("a link");
    test(
        &shell,
        "-w echo --bin node --node-count 2 --time-limit 2 --rate 20 --log-net-send",
    )
    .code(0)
    .says("echo × none")
    .says(r#""node_ids":["n0","n1"]"#)
    .says("0.00 per operation between servers");
}

#[test]
#[ignore = "needs python3"]
fn messages_and_stable_latency_are_measured() {
    let shell = shell();
    let line = "-w broadcast --bin floods.py one --node-count 4 --time-limit 3 --rate 50 --latency 200 --topology line --log-stderr -- -x";
    let ended = test(&shell, line).code(0);
    let ended = ended
        .says("n0: my arguments are ['one', '-x']")
        .says("n2: my neighbours are n1 n3");

    let verdict: Value = serde_json::from_str(&latest(&shell, "verdict.json")).expect("JSON");
    let schema = serde_json::from_str(&shell.schism(&["schema", "verdict"]).out).expect("JSON");
    assert_eq!(violations(&schema, &verdict, ""), [""; 0]);
    let number = |path: &str| verdict.pointer(path).and_then(Value::as_u64).expect(path);
    let calls = number("/ops/ok");
    let values = number("/measures/stable_latency/values");
    // Each value crosses the three links once. Each call, `init` and `topology` is a request and an answer.
    assert_eq!(number("/measures/messages/between_servers"), 3 * values);
    assert_eq!(
        number("/measures/messages/all"),
        3 * values + 2 * (calls + 2 * 4)
    );
    let median = number("/measures/stable_latency/median_ms");
    assert!(0 < median && median <= number("/measures/stable_latency/max_ms"));

    let between = format!(
        "{:.2} per operation between servers",
        (3 * values) as f64 / calls as f64
    );
    let maximum = "until a value is on every node";
    ended.says(&between).says("maximum");
    shell.schism(&["report", "latest"]).code(0);
    for page in ["report.html", "summary.md"] {
        let page = latest(&shell, page);
        assert!(page.contains(&between) && page.contains(maximum));
    }
}

#[test]
#[ignore = "needs python3"]
fn a_few_malformed_answers_fail_a_run() {
    let some = changed(
        "lin_kv.py",
        "def read(body):",
        "def read(body):\n    if body['msg_id'] % 5 == 0:\n        return {}",
    );
    test(
        &some,
        "-w lin-kv --bin python3 changed.py --node-count 1 --time-limit 2 --rate 50",
    )
    .code(1)
    .says("[malformed-answer]")
    .says("Maelstrom");
}

mod nightly {

    use super::*;

    #[test]
    #[ignore = "needs python3"]
    fn committed_offsets_are_judged() {
        let line = "-w kafka --bin python3 changed.py --node-count 2 --concurrency 2n --time-limit 6 --rate 100";
        let keeps = r#"max(body["offset"], committed.get(body["key"], 0))"#;
        for (instead, code, said) in [
            (keeps, 0, "offsets pass"),
            (r#"body["offset"]"#, 0, "offsets pass"),
            (r#"body["offset"] + 1000"#, 1, "[offset-ahead]"),
            ("None", 1, "[offset-forgotten]"),
        ] {
            let shell = changed("kafka.py", keeps, instead);
            let ended = test(&shell, line).code(code);
            let words: Vec<&str> = ended.err.split_whitespace().collect();
            assert!(words.join(" ").contains(said), "{}", ended.err);
        }
    }

    #[test]
    #[ignore = "needs python3"]
    fn a_cut_list_of_messages_explains_nothing() {
        // Nobody tells n2. When n0 learns its eighth value, it sends n1 more than the 16 MiB of messages that a run keeps. It sends
        // them all at once, so their size does not depend on how many calls a slow machine makes.
        let tell = "for other in set(neighbours) - {sender}:";
        let padded = r#"for _ in range(9 if me == "n0" and len(messages) == 8 else 0):
            send("n1", {"type": "tell", "message": body["message"], "padding": "x" * 2_000_000})
        for other in set(neighbours) - {sender, "n2"}:"#;
        let line = "-w broadcast --bin python3 changed.py --node-count 3 --topology total --time-limit 6 --rate 20 --set run.settle=3s";
        for (with, said, unsaid) in [
            (
                padded.replace("2_000_000", "2"),
                "No node ever sent",
                "Only a part",
            ),
            (
                padded.to_owned(),
                "Only a part of the messages was kept",
                "No node ever sent",
            ),
        ] {
            let shell = changed("floods.py", tell, &with);
            test(&shell, line).code(1).says("n2 never got the message");
            let verdict = latest(&shell, "verdict.json");
            assert!(
                verdict.contains(said) && !verdict.contains(unsaid),
                "{verdict}"
            );
        }
    }

    #[test]
    #[ignore = "needs python3"]
    fn availability_is_judged_and_judged_again() {
        let line = "-w unique-ids --node-count 1 --time-limit 2 --rate 100 --bin python3";
        test(
            &shell(),
            &format!("{line} unique_ids.py --availability total"),
        )
        .code(0)
        .says("availability pass");
        let refuses = r#"
from node import Error
generate, asked = node.handlers["generate"], iter(range(10**9))
@node.on("generate")
def every_fourth_is_refused(body):
    if next(asked) % 4 == 1:
        raise Error(11, "busy")
    return generate(body)
node.run()"#;
        let shell = changed("unique_ids.py", "node.run()", refuses);
        let with = |share: &str| test(&shell, &format!("{line} changed.py {share}"));
        with("").code(0);
        with("--availability 0.5").code(0);
        with("--availability 0.9")
            .code(1)
            .says("[low-availability]");
        with("--availability total")
            .code(1)
            .says("[low-availability]");
        shell
            .schism(&["check", "latest"])
            .code(1)
            .says("[low-availability]");
    }

    #[test]
    #[ignore = "needs python3"]
    fn a_cas_may_be_refused_only_for_a_reason_that_can_be_true() {
        let line = "-w lin-kv --bin python3 changed.py --node-count 1 --time-limit 2 --rate 100 --key-count 2 --availability total";
        for (code, exit) in [
            (22, "[false-refusal]"),
            (20, "[false-refusal]"),
            (11, "[low-availability]"),
        ] {
            let refuses = format!(
                "def cas(body):\n    if body['msg_id'] % 2:\n        raise __import__('node').Error({code}, 'no')"
            );
            let ended = test(&changed("lin_kv.py", "def cas(body):", &refuses), line);
            ended.code(1).says(exit).says("1 finding");
        }
    }
}
