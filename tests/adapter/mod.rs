//! Tests adapters, the files and programs that tell schism how to call a database. The adapters call a real etcd, a real Redis, and
//! a mock of Couchbase. Correct adapters must pass the checks of `schism adapter test`. Each wrong adapter has one deliberate
//! defect (a *lie*), and must fail the check for that defect. Only the tests in `lab`, `library`, `own`, `own_faults` and `safety` need root.

mod couchbase;
mod health;
mod https;
mod lab;
mod library;
mod lies;
mod losses;
mod own;
mod own_faults;
mod receivers;
mod runs;
mod safety;
#[cfg(feature = "redis")]
mod stranger;
mod transactions;
use crate::support;
mod workloads;

use std::path::Path;

use serde_json::Value;
use support::{Ended, Shell, needs};

/// Returns the folder with the example adapters.
fn examples() -> std::path::PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("examples/adapters")
}

/// Copies the example adapters to the folder of the test. Each of the `changes` is `(file name, old text, new text)`.
fn with(shell: &Shell, changes: &[(&str, &str, &str)]) {
    for entry in std::fs::read_dir(examples()).expect("the examples") {
        let entry = entry.expect("an entry");
        if entry.path().is_dir() {
            continue;
        }
        let name = entry.file_name().into_string().expect("UTF-8");
        let mut text = std::fs::read_to_string(entry.path()).expect("readable");
        for (_, from, to) in changes.iter().filter(|(file, ..)| *file == name) {
            assert!(text.contains(from), "{name} does not contain {from:?}");
            text = text.replace(from, to);
        }
        shell.write(&name, &text);
    }
}

/// Runs `schism adapter test` on `file`. Returns how schism ended, and the result of each check.
fn tested(shell: &Shell, file: &str, more: &[&str]) -> (Ended, Vec<Value>) {
    let args = [
        &["adapter", "test", file, "--json", "--op-timeout", "2s"],
        more,
    ]
    .concat();
    let ended = shell.schism(&args);
    let page: Value = serde_json::from_str(&ended.out).unwrap_or_else(|e| panic!("{e}: {ended:?}"));
    let checks = page["checks"].as_array().expect("a list").clone();
    assert_eq!(
        page["passed"],
        checks.iter().all(|c| c["mark"] != "bad"),
        "{page}"
    );
    (ended, checks)
}

/// Returns the names of the checks that failed.
fn bad(checks: &[Value]) -> Vec<&str> {
    let failed = checks.iter().filter(|c| c["mark"] == "bad");
    failed
        .map(|c| c["name"].as_str().expect("a name"))
        .collect()
}
