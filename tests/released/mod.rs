//! Tests compatibility with schism's releases. Today's program must read the folders that each of them wrote. The configuration files,
//! adapters and command-line flags of the first release must still work unchanged.

mod folders;
mod hunts;
mod index;
mod options;
mod runs;

use std::{fs, path::Path};

use support::{Shell, recorded::copy};

use crate::support;

/// Returns the folder with the files that the first release read.
fn files() -> std::path::PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released/files")
}

/// Returns a shell in the folder of the first release. It has one run, which found a violation.
fn with_run() -> Shell {
    folders::V0_1_0.unpack().shell
}

/// The id of that run.
const RUN: &str = "20261218T024101Z-av9qx";

#[test]
fn a_run_of_the_first_release_can_be_reproduced() {
    let shell = with_run();
    shell
        .schism(&["repro", RUN, "--tries", "1"])
        .says("looking for ")
        .says("try 1: ");
}

/// Its baseline has one of the run's three findings.
#[test]
fn the_baseline_of_the_first_release_still_knows_its_finding() {
    let shell = with_run();
    for (finding, exit) in [(2, 1), (3, 0)] {
        let finding = format!("{RUN}/{finding}");
        shell.schism(&["accept", &finding]).code(0);
        shell.schism(&["check", RUN]).code(exit);
    }
}

/// Tests a configuration in the format of the first release. In that format, the rate and the number of clients are settings of
/// the register workload.
#[test]
fn a_configuration_means_what_it_meant() {
    let shell = Shell::new();
    copy(&files().join("configuration"), shell.path());
    let shown = shell.schism(&["config", "show"]).code(0);
    for part in ["concurrency: \"2n\"", "rate: \"300/s\"", "keys: 5"] {
        assert!(shown.out.contains(part), "{part} is not in\n{}", shown.out);
    }
    shell
        .judged(&["run"])
        .code(0)
        .says("PASS")
        .says("register × kill × embedded");
}

#[test]
fn flags_mean_what_they_meant() {
    let shell = Shell::new();
    let args = [
        "run",
        "embedded",
        "--mode",
        "consensus",
        "--nodes",
        "3",
        "--keys",
        "4",
        "--values",
        "small",
        "--rate",
        "400/s",
        "--concurrency",
        "2n",
        "--time",
        "4s",
        "--op-timeout",
        "2s",
        "--seed",
        "7",
        "--faults",
        "kill",
        "--schedule",
        "one-at-a-time",
        "--on-unknown",
        "fail",
        "--ci",
        "none",
        "--json",
        "--progress",
        "none",
    ];
    let said = shell.judged(&args).code(0);
    let last = said.out.lines().last().expect("a last line");
    let last: serde_json::Value = serde_json::from_str(last).expect("JSON");
    assert_eq!(last["verdict"], "pass", "{last}");
}

/// Tests version 1 of the protocol between schism and adapters, with a program that supports only reads, writes and
/// compare-and-sets.
#[test]
#[ignore = "needs redis-server and python3"]
fn an_adapter_of_the_first_release_still_works() {
    support::needs(&["redis-server", "python3"]);
    let shell = Shell::new();
    for file in ["redis.yaml", "redis.py"] {
        fs::copy(files().join(file), shell.path().join(file)).expect("writable");
    }
    shell.schism(&["adapter", "test", "redis.yaml"]).code(0);
}
