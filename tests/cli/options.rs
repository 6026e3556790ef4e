//! Tests that each target has its own options, and no others.

use std::fs;

use serde_yaml::Value;

use crate::support::Shell;

/// Returns the keys of the section `target:`, apart from `adapter`.
fn options(yaml: &str) -> Vec<String> {
    let yaml: Value = serde_yaml::from_str(yaml).expect("YAML");
    let keys = yaml["target"].as_mapping().expect("a section").keys();
    let keys = keys
        .filter_map(Value::as_str)
        .filter(|key| *key != "adapter");
    keys.map(str::to_owned).collect()
}

#[test]
fn the_configuration_of_each_target_has_exactly_its_options() {
    let shell = Shell::new();
    let listed = shell.schism(&["list", "targets", "--json"]).code(0);
    let targets: Vec<serde_json::Value> = serde_json::from_str(&listed.out).expect("JSON");
    for target in targets.iter().filter(|target| target["built"] == true) {
        let name = target["target"].as_str().expect("a name");
        let settings = target["settings"].as_array().expect("a list").iter();
        let own = Vec::from_iter(settings.filter_map(|setting| setting["setting"].as_str()));
        let shown = shell.schism(&["config", "show", name]).code(0);
        assert_eq!(options(&shown.out), own, "{name}");
        assert_eq!(own.contains(&"reshard"), name == "embedded");
    }
}

#[test]
fn a_run_records_only_the_options_of_its_target() {
    let shell = Shell::new();
    let run = "run embedded --mode single --nodes 1 --faults none --time 1s --on-unknown pass";
    shell.schism(&Vec::from_iter(run.split(' '))).code(0);
    let runs = shell.path().join("runs/register-embedded-single/none");
    let mut records = fs::read_dir(runs).expect("a run");
    let meta = records.find_map(|run| fs::read(run.ok()?.path().join("meta.json")).ok());
    let meta: serde_json::Value = serde_json::from_slice(&meta.expect("a record")).expect("JSON");
    let config = meta["config"].as_str().expect("a configuration");
    let shown = shell.schism(&["config", "show", "embedded"]).code(0);
    assert_eq!(options(config), options(&shown.out));
    assert!(config.contains("mode: \"single\"  # --mode"), "{config}");
}

#[test]
fn the_flags_of_the_embedded_store_set_its_options_and_are_only_in_the_long_help() {
    let shell = Shell::new();
    let short = shell.schism(&["run", "-h"]).code(0).out;
    let long = shell.schism(&["run", "--help"]).code(0).out;
    for (flag, value) in [
        ("--mode", "gossip"),
        ("--read-quorum", "2"),
        ("--write-quorum", "2"),
        ("--conflicts", "keep"),
        ("--quorums", "sloppy"),
        ("--delivery", "at-most-once"),
        ("--reads", "local"),
        ("--commits", "synchronous"),
        ("--sharding", "range"),
        ("--reshard", "careful"),
    ] {
        assert!(long.contains(flag) && !short.contains(flag), "{flag}");
        let option = flag[2..].replace('-', "_");
        let why = format!("{flag}: etcd has no option `{option}`; it belongs to embedded");
        shell
            .schism(&["run", "etcd", flag, value])
            .code(2)
            .says(&why);
    }
}

#[test]
fn a_wrong_option_is_refused_with_its_source() {
    let shell = Shell::new();
    for (target, why) in [
        (
            "{ adapter: etcd, serialisable: true }",
            "x.yaml:1:26: target: unknown key `serialisable`; did you mean `serializable`?",
        ),
        (
            "{ mode: quorom }",
            "x.yaml:1:17: target.mode: unknown value `quorom`; did you mean `quorum`?",
        ),
        ("{ nodes: many }", "x.yaml: target.nodes: invalid type"),
        (
            "{ adapter: etcd, nodes: 3 }",
            "x.yaml: etcd has no option `nodes`; it belongs to embedded and program",
        ),
        (
            "{ adapter: etcd, gcmode: full }",
            "x.yaml: etcd has no option `gcmode`",
        ),
        (
            "{ at: 'localhost:1' }",
            "target.at does not apply to embedded",
        ),
    ] {
        shell.write("x.yaml", &format!("target: {target}\n"));
        shell.schism(&["list", "cases", "x.yaml"]).code(2).says(why);
    }
    let misspelt = shell.schism(&["run", "etcd", "--set", "target.serialisable=true"]);
    let said = misspelt.code(2).says("did you mean `serializable`?");
    assert!(!said.err.contains("reshard"), "{}", said.err);
}

#[test]
fn one_section_serves_the_cases_of_several_targets() {
    let shell = Shell::new();
    let file = "
target: { mode: quorum, nodes: 3 }
cases:
  - { target: { conflicts: keep } }
  - { target: etcd }
  - { target: { adapter: etcd, serializable: true } }
  - { target: { adapter: postgres, mode: consensus } }
";
    shell.write("x.yaml", file);
    let said = shell.schism(&["list", "cases", "x.yaml"]).code(0);
    said.says("register-embedded-quorum-keep/")
        .says("register-etcd/")
        .says("register-etcd-serializable/")
        .says("register-postgres");
}

#[test]
fn a_mistake_in_a_file_is_shown_where_it_is() {
    let shell = Shell::new();
    for (text, said) in [
        (
            "adapter: kv\nport: 1\nlaunch:\n\tcommand: kv\n",
            "x.yaml:4:1: found a tab",
        ),
        (
            "schedule:\n  story:\n    - write\n    - kil n1\n",
            "x.yaml:4:7: ",
        ),
        (
            "target:\n  # adapter: etcd\n",
            "x.yaml: target: it is empty",
        ),
    ] {
        shell.write("x.yaml", text);
        shell
            .schism(&["run", "x.yaml", "--list-cases"])
            .code(2)
            .says(said);
    }
    shell
        .schism(&[
            "run",
            "x.yaml",
            "--dry-run",
            "--set",
            "target.adapter=embedded",
        ])
        .code(0);
}
