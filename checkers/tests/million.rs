//! Tests the linearizability checker with a million calls on one key: the stack does not overflow, memory use is
//! proportional to the number of calls, and the verdict is right.

use std::thread;

use honest::{Case, history};
use schism_checkers::{Budget, Checker, Linearizable, Verdict};

use crate::support::honest;

/// Returns the largest amount of memory that this process has used so far, in bytes, as Linux counts it.
fn most_memory() -> u64 {
    let status = std::fs::read_to_string("/proc/self/status").expect("the test runs on Linux");
    let line = status.lines().find(|line| line.starts_with("VmHWM:"));
    let kibibytes: u64 = line
        .and_then(|line| line.split_whitespace().nth(1)?.parse().ok())
        .expect("a line such as `VmHWM: 1234 kB`");
    kibibytes * 1024
}

/// Checks a history in a thread with a small stack. Returns the verdict, and the memory that the check needed, in bytes per call.
/// The memory that holds the history is not counted.
fn check(case: Case) -> (Verdict, u64) {
    let history = history(&case, 1);
    let before = most_memory();
    let judge = move || Linearizable::default().check(&history, Budget::default());
    let thread = thread::Builder::new().stack_size(256 << 10);
    let verdict = thread.spawn(judge).expect("a thread").join();
    let more = most_memory() - before;
    (verdict.expect("no overflow"), more / case.ops as u64)
}

/// Tests all cases in one function, because only the peak memory of the whole process can be measured. The case that needs the
/// least memory comes first, because a larger case would raise the peak and hide the smaller case's memory use.
#[test]
#[ignore = "long"]
fn a_million_calls_on_one_key() {
    let distinct = Case {
        ops: 1_000_000,
        clients: 50,
        keys: 1,
        values: None,
        info: 10,
        stale: false,
    };
    let (verdict, bytes) = check(distinct);
    assert!(matches!(verdict, Verdict::Pass(_)), "{verdict:#?}");
    assert!(bytes <= 150, "{bytes} bytes an operation");

    let (verdict, _) = check(Case {
        stale: true,
        ..distinct
    });
    let Verdict::Fail(findings) = verdict else {
        panic!("{verdict:#?}");
    };
    let codes: Vec<&str> = findings.iter().map(|f| f.code.as_str()).collect();
    assert_eq!(codes, ["stale-read", "non-monotonic-read"], "{findings:#?}");

    // Here values repeat, so the checker must search for an order. There are five clients, as in `docs/design/performance.md`.
    let few = Case {
        clients: 5,
        values: Some(5),
        info: 0,
        ..distinct
    };
    let (verdict, bytes) = check(few);
    assert!(matches!(verdict, Verdict::Pass(_)), "{verdict:#?}");
    assert!(bytes <= 1000, "{bytes} bytes an operation");
}
