//! Tests that a run fails if SQLite loses committed data, although the level of isolation allows what the reads return.

use super::{Ended, Shell, needs, with};

const COMMIT: &str = "        database.execute(\"COMMIT\")\n";

/// Runs a workload. Each transaction ends with the statement `sabotage`.
fn run(shell: &Shell, sabotage: &str, options: &str) -> Ended {
    needs(&["python3"]);
    let sabotaged = format!("        database.execute({sabotage:?})\n{COMMIT}");
    with(
        shell,
        &[
            ("sqlite.py", COMMIT, &sabotaged),
            ("sqlite.py", "tempfile.gettempdir()", "'.'"),
        ],
    );
    let line = format!(
        "run sqlite.yaml --faults none --concurrency 2 --time 1s --set run.settle=1s {options}"
    );
    shell.judged(&Vec::from_iter(line.split_whitespace()))
}

#[test]
#[ignore = "needs python3"]
fn lost_rows_fail_a_run_but_not_its_bare_history_or_a_run_that_did_not_wait() {
    let shell = Shell::new();
    let options = "--workload predicates --expect read-committed";
    run(&shell, "DELETE FROM entries WHERE grp = 0", options)
        .code(1)
        .says("not durable [lost-write]");
    let check = |what| shell.schism(&["check", what, "--expect", "read-committed"]);
    std::fs::copy(
        shell.path().join("runs/latest/history.jsonl"),
        shell.path().join("bare.jsonl"),
    )
    .unwrap();
    check("bare.jsonl").code(0);
    shell.schism(&["check", "latest"]).code(1);
    shell.write("runs/latest/final-reads.json", r#"{"patience":2000000000}"#);
    shell.schism(&["check", "latest"]).code(0);
}

mod nightly {
    use super::*;

    #[test]
    #[ignore = "needs python3"]
    fn a_run_that_is_checked_in_stretches_shows_losses_too() {
        for (workload, sabotage, code) in [
            (
                "list-append --expect read-committed",
                "DELETE FROM elements WHERE list = 0",
                "[lost-write]",
            ),
            (
                "bank",
                "UPDATE accounts SET balance = 100",
                "[wrong-balance]",
            ),
        ] {
            let options = format!("--workload {workload} --set run.long_after=0");
            run(&Shell::new(), "SELECT 1", &options)
                .code(0)
                .says("in windows");
            run(&Shell::new(), sabotage, &options)
                .code(1)
                .says("in windows")
                .says(code);
        }
    }
}
