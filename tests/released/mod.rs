//! Tests backward compatibility with schism's first release. The current version must be able to read the files that the first
//! release wrote. The configuration files, adapters, command-line flags and public Rust items of the first release must still work
//! unchanged.

mod items;
mod options;
use std::{fs, path::Path};

use support::{Shell, recorded::copy};

use crate::support;

/// Returns the folder with the files that the first release wrote or read.
fn files() -> std::path::PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released/files")
}

/// Returns a shell whose working directory is a copy of `files/store`, a folder that the first release wrote. The folder contains
/// a run that found a violation, and a baseline that accepts this violation as known.
fn with_run() -> Shell {
    let shell = Shell::new();
    copy(&files().join("store"), shell.path());
    shell
}

/// The id of the run in `files/store`.
const RUN: &str = "20261218T024101Z-av9qx";

#[test]
fn all_commands_can_read_a_run_of_the_first_release() {
    let shell = with_run();
    shell.schism(&["list"]).code(0).says(RUN).says("fail");
    shell
        .schism(&["show", RUN])
        .code(0)
        .says("register × partition × embedded")
        .says("stale read on key");
    shell.schism(&["show", &format!("{RUN}/1")]).code(0);
    shell
        .schism(&["check", RUN])
        .code(1)
        .says("stale read on key");
    shell.schism(&["report", RUN]).code(0);
    shell.schism(&["index"]).code(0);
    shell.schism(&["export", RUN, "-o", "history.edn"]).code(0);
}

#[test]
fn a_run_of_the_first_release_can_be_reproduced() {
    let shell = with_run();
    shell
        .schism(&["repro", RUN, "--tries", "1"])
        .says("looking for ")
        .says("try 1: ");
}

#[test]
fn a_baseline_still_knows_its_findings() {
    let shell = with_run();
    let baseline = fs::read_to_string(shell.path().join("baseline.yaml")).expect("written");
    assert!(baseline.contains("stale"), "{baseline}");
    shell.schism(&["check", RUN]).code(1).says("known");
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
