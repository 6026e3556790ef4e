//! Transactions of several HTTP requests.

use super::{Shell, couchbase::Mock, needs, tested};

const FILE: &str = include_str!("files/transactions.yaml");

fn serving(habit: &str, file: &str) -> (Shell, Mock) {
    needs(&["python3", "setpriv"]);
    let shell = Shell::new();
    shell.write("mine.yaml", file);
    (shell, Mock::of("transactions.py", &[habit]))
}

#[test]
#[ignore = "needs python3"]
fn errors_are_no_violation_but_a_lack_of_isolation_is() {
    let rewriting = FILE.replace("append: { post", "write: { put");
    for (habit, file, workload, code) in [
        ("flaky", FILE, "list-append", 0),
        ("flaky", rewriting.as_str(), "list-append", 0),
        ("flaky", FILE, "rw-register", 0),
        ("flaky", FILE, "bank", 0),
        ("unisolated", FILE, "list-append", 1),
        ("unisolated", FILE, "bank", 1),
    ] {
        let (shell, mock) = serving(habit, file);
        let load = if code == 0 {
            "2s --rate 100/s"
        } else {
            "60s --rate unlimited --fail-fast"
        };
        let line = format!(
            "run mine.yaml --workload {workload} --at {} --time {load}",
            mock.at
        );
        shell.judged(&Vec::from_iter(line.split(' '))).code(code);
    }
}

#[test]
#[ignore = "needs python3"]
fn the_drill_finds_a_write_without_a_commit_and_a_lost_commit_that_counts_as_failed() {
    for (habit, keys, mark) in [
        ("correct", "", "good"),
        ("eager", "", "bad"),
        ("correct", "outcomes: { fail: reset }", "bad"),
    ] {
        let (shell, mock) = serving(habit, &format!("{FILE}{keys}"));
        let (ended, checks) = tested(
            &shell,
            "mine.yaml",
            &["--workload", "list-append", "--at", &mock.at],
        );
        let drill = checks.iter().find(|it| it["name"] == "lie drill");
        assert_eq!(drill.expect("the drill")["mark"], mark, "{ended:?}");
    }
}

#[test]
#[ignore = "needs python3"]
fn workloads_run_at_once_only_in_spaces_of_their_own() {
    for (file, code) in [(FILE.to_owned(), 0), (FILE.replace("{space}", "all"), 2)] {
        let (shell, mock) = serving("correct", &file);
        let line = format!(
            "run mine.yaml --workload list-append+rw-register+bank --at {} --time 2s --rate 150/s",
            mock.at
        );
        shell.judged(&Vec::from_iter(line.split(' '))).code(code);
    }
}
