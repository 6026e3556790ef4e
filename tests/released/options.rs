//! Tests that files and runs still work whose section `target:` has the options of all targets.

use std::fs;

use serde_json::Value;

use super::{RUN, files, with_run};
use crate::support::Shell;

fn all_options() -> String {
    fs::read_to_string(files().join("all-options.yaml")).expect("a file of this test")
}

#[track_caller]
fn assert_only_embedded(yaml: &str) {
    let yaml: serde_yaml::Value = serde_yaml::from_str(yaml).expect("YAML");
    let section = yaml["target"].as_mapping().expect("a section");
    assert_eq!(section["mode"], "quorum");
    // `adapter`, `nodes`, and the ten options of the store.
    assert_eq!(section.len(), 12, "{section:?}");
}

/// Returns a shell with a run that has recorded the options of all targets.
fn with_run_of_all_options() -> Shell {
    let shell = with_run();
    let run = shell.path().join("runs/register-embedded-quorum/partition");
    let path = run.join(RUN).join("meta.json");
    let meta = fs::read_to_string(&path).expect("the record");
    let mut meta: Value = serde_json::from_str(&meta).expect("JSON");
    let config = meta["config"].as_str().expect("a configuration");
    let (_, rest) = config.split_once("\ncluster:").expect("a later section");
    meta["config"] = format!("{}cluster:{rest}", all_options()).into();
    fs::write(path, meta.to_string()).expect("writable");
    shell
}

#[test]
fn an_old_file_has_only_the_options_of_its_target() {
    let shell = Shell::new();
    shell.write("old.yaml", &all_options());
    assert_only_embedded(&shell.schism(&["config", "show", "old.yaml"]).code(0).out);
    let cases = ["list", "cases", "old.yaml"];
    shell
        .schism(&cases)
        .code(0)
        .says("register-embedded-quorum");
    let etcd = all_options().replace("\"embedded\"", "etcd");
    let etcd = etcd.replace(" mode: \"quorum\"", " mode: consensus");
    shell.write(
        "old.yaml",
        &etcd.replace("serializable: false", "serializable: true"),
    );
    shell
        .schism(&cases)
        .code(0)
        .says("register-etcd-serializable");
}

#[test]
fn a_mistake_that_is_added_to_an_old_file_is_refused() {
    let shell = Shell::new();
    for (old, new, why) in [
        (
            "gcmode: \"archive\"",
            "gcmode: full",
            "embedded has no option `gcmode`",
        ),
        (
            "serializable: false",
            "serializable: true",
            "it belongs to etcd",
        ),
        ("reshard:", "reshart:", "did you mean `reshard`?"),
    ] {
        shell.write("old.yaml", &all_options().replace(old, new));
        shell
            .schism(&["list", "cases", "old.yaml"])
            .code(2)
            .says(why);
    }
}

#[test]
fn an_old_run_is_written_with_only_the_options_of_its_target() {
    for shell in [with_run(), with_run_of_all_options()] {
        shell
            .schism(&["repro", RUN, "--write", "again.yaml"])
            .code(0);
        assert_only_embedded(
            &fs::read_to_string(shell.path().join("again.yaml")).expect("written"),
        );
    }
}

mod nightly {

    use super::*;

    #[test]
    #[ignore = "long"]
    fn an_old_run_is_shrunk() {
        let shell = with_run_of_all_options();
        let shrink = ["shrink", RUN, "--budget", "30s", "--output", "small.yaml"];
        shell.schism(&shrink).code(1);
        assert_only_embedded(
            &fs::read_to_string(shell.path().join("small.yaml")).expect("written"),
        );
    }
}
