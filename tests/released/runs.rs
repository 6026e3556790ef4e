//! Tests that the runs of each release keep the verdicts, the findings and the ids that the release recorded.

use std::{collections::BTreeMap, fs};

use serde_json::{Value, json};

use super::folders::{
    ALL, Folder, Release, V0_1_0, V0_2_0, V0_2_1, V0_3_0, V0_4_0, list, only, parse, read_all, text,
};

/// The verdicts of the runs that have a history.
const JUDGED: [&str; 3] = ["pass", "fail", "unknown"];

/// The checks whose counts show how the faults and the health of the nodes were read. Those of a workload's checker may improve.
const OF_THE_RECORD: [&str; 5] = ["account", "cap", "coverage", "nodes", "states"];

/// Checks runs with one command, and returns what it prints about each.
fn check(folder: &Folder, ids: &[&str]) -> BTreeMap<String, Value> {
    let ended = folder.shell.schism(&[&["check", "--json"], ids].concat());
    let verdicts = parse(&ended.out).into_iter();
    let verdicts = verdicts.filter_map(|it| Some((it["run"].as_str()?.to_owned(), it)));
    let verdicts = BTreeMap::from_iter(verdicts);
    assert_eq!(Vec::from_iter(verdicts.keys()), ids, "{}", ended.err);
    verdicts
}

/// Returns the fields of a verdict that are not sentences. Findings are sorted, because their order has changed since 0.1.0.
fn facts(verdict: &Value) -> Value {
    let fields = "verdict workload expectation interrupted ops faults seed duration";
    let mut facts = only(verdict, &Vec::from_iter(fields.split(' ')));
    let fields = "code property key witness from until minimal confidence more";
    let fields = Vec::from_iter(fields.split(' '));
    let findings = list(&verdict["findings"]).iter();
    let mut findings = Vec::from_iter(findings.map(|it| only(it, &fields)));
    findings.sort_by_key(Value::to_string);
    facts["findings"] = findings.into();
    let causes = list(&verdict["causes"]).iter();
    facts["causes"] = causes.map(|it| it["code"].clone()).collect();
    facts
}

/// Returns the facts that the release recorded about a run, unless it was wrong.
fn expected(release: &Release, recorded: &Value) -> Value {
    let mut facts = facts(recorded);
    if let Some((_, missing)) = (release.wrongly_passed.iter()).find(|it| recorded["run"] == it.0) {
        (facts["verdict"], facts["causes"]) = (json!("unknown"), json!([missing]));
    }
    facts
}

/// Returns the exit code of a failed run whose findings are all known: the code that it would have without them.
fn exit_if_known(recorded: &Value) -> u8 {
    let mut checks = list(&recorded["checks"]).iter();
    match checks.any(|it| it["verdict"] == "unknown") {
        true => 3,
        false => 0,
    }
}

/// Compares the checks of a run. Later releases may have more checks, and count more things in each.
fn assert_same_checks(recorded: &Value, today: &Value) {
    let numbers = |check: &Value| {
        let name = text(&check["name"]).rsplit('/').next().expect("a name");
        let counts = list(&check["evidence"]["counts"]).iter();
        let counts = counts.filter(|_| OF_THE_RECORD.contains(&name));
        // Earlier releases counted the calls to the sides of a partition by their beginnings, in `cap` and again in `coverage`.
        let of_sides =
            |what: &str| what.starts_with("calls to {") || what.ends_with(" under partition");
        let counts = counts.filter(|it| !of_sides(text(&it[0])));
        Vec::from_iter(counts.map(|it| it[1].clone()))
    };
    for old in list(&recorded["checks"]) {
        let mut checks = list(&today["checks"]).iter();
        // Before runs had an account, other checks said that a written step was missed.
        if old["cause"]["code"] == "coverage/script-not-followed" {
            assert!(
                checks.any(|it| it["cause"]["code"] == old["cause"]["code"]),
                "{today}"
            );
            continue;
        }
        let new = checks.find(|it| it["name"] == old["name"]);
        let new = new.unwrap_or(&Value::Null);
        let both = format!("in {}\nrecorded: {old}\ntoday: {new}", recorded["run"]);
        assert_eq!(new["verdict"], old["verdict"], "{both}");
        assert_eq!(new["cause"]["code"], old["cause"]["code"], "{both}");
        let mut counted = numbers(new).into_iter();
        let is_counted = |number: &Value| counted.any(|it| it == *number);
        assert!(numbers(old).iter().all(is_counted), "{both}");
    }
}

/// Judges each run anew from its history, with the release's baseline.
fn keep_their_verdicts(release: &Release) {
    let folder = release.unpack();
    for (id, today) in check(&folder, &folder.ids(&JUDGED)) {
        let recorded = &folder.runs[&id].verdict;
        let expected = expected(release, recorded);
        assert_eq!(facts(&today), expected, "{id}");
        if expected["verdict"] != recorded["verdict"] {
            assert_eq!(today["exit_code"], 3, "{id}");
            continue;
        }
        let exit = match release.accepted.contains(&id.as_str()) {
            true => exit_if_known(recorded).into(),
            false => recorded["exit_code"].clone(),
        };
        assert_eq!(today["exit_code"], exit, "{id}");
        assert_same_checks(recorded, &today);
    }
    for id in folder.ids(&["error"]) {
        folder.shell.schism(&["check", id]).code(4);
    }
}

/// An id is made in two ways: from the stored verdict for the index, and from a new one for the baseline.
fn keep_their_ids(release: &Release) {
    let folder = release.unpack();
    let index = folder.shell.path().join("runs/index.jsonl");
    fs::remove_file(&index).expect("writable");
    folder.shell.schism(&["index", "--rebuild"]).code(0);
    let facts = |entry: &Value| {
        let fields = ["id", "case", "faults", "verdict", "fault_counts", "ops"];
        let mut facts = only(entry, &fields);
        let fields = ["fingerprint", "number", "code", "property", "faults"];
        let findings = list(&entry["findings"]).iter();
        facts["findings"] = findings.map(|it| only(it, &fields)).collect();
        facts
    };
    let rebuilt = read_all(&index);
    assert_eq!(rebuilt.len(), folder.runs.len());
    for entry in rebuilt {
        assert_eq!(facts(&entry), facts(&folder.runs[text(&entry["id"])].entry));
    }

    let mut findings = BTreeMap::new();
    for run in folder.runs.values() {
        for found in list(&run.entry["findings"]) {
            let mut accepted = only(found, &["fingerprint", "title"]);
            accepted["case"] = run.entry["case"].clone();
            accepted["since"] = json!("2026-01-01");
            findings.insert(text(&found["fingerprint"]), accepted);
        }
    }
    let baseline = json!({ "version": 1, "findings": Vec::from_iter(findings.values()) });
    folder.shell.write("baseline.yaml", &baseline.to_string());
    for (id, today) in check(&folder, &folder.ids(&["fail"])) {
        let exit = exit_if_known(&folder.runs[&id].verdict);
        assert_eq!(today["exit_code"], exit, "{id}");
    }
}

/// Makes the two tests for each release, so that they run side by side.
macro_rules! of_releases {
    ($($name:ident: $release:ident,)*) => {$(
        mod $name {
            #[test]
            fn keep_their_verdicts() {
                super::keep_their_verdicts(&super::$release);
            }

            #[test]
            fn keep_their_ids() {
                super::keep_their_ids(&super::$release);
            }
        }
    )*};
}

of_releases! {
    of_0_1_0: V0_1_0,
    of_0_2_0: V0_2_0,
    of_0_2_1: V0_2_1,
    of_0_3_0: V0_3_0,
    of_0_4_0: V0_4_0,
}

#[test]
fn stored_findings_gain_their_fields() {
    let shell = V0_4_0.unpack().shell;
    let listed = parse(
        &shell
            .schism(&["list", "--json", "--verdict", "fail"])
            .code(0)
            .out,
    )
    .remove(0);
    let runs = list(&listed).iter().map(|it| text(&it["id"]));
    let judged = shell.schism(&[vec!["check", "--json"], runs.collect()].concat());
    let judged = parse(&judged.out);
    let judged = judged.iter().filter(|it| it["findings"].is_array());
    let mut compared = 0;
    for verdict in judged {
        let mut index = read_all(&shell.path().join("runs/index.jsonl")).into_iter();
        let entry = index.find(|it| it["id"] == verdict["run"]).expect("a line");
        let dir = ["case", "faults", "id"]
            .map(|it| text(&entry[it]))
            .join("/");
        let stored =
            analysis::record::verdict(&shell.path().join("runs").join(dir)).expect("a verdict");
        for (old, new) in list(&stored["findings"])
            .iter()
            .zip(list(&verdict["findings"]))
        {
            let fields =
                |it: &Value| json!([it["code"], it["workload"], list(&it["nodes"]), it["detail"]]);
            assert_eq!(fields(old), fields(new), "{}", verdict["run"]);
            // The only node of a cluster cannot lag, which the words of a finding do not say.
            assert!(
                old["harm"] == new["harm"] || old["harm"] == "stale",
                "{old}\n{new}"
            );
            compared += 1;
        }
    }
    assert!(compared > 20, "{compared}");
}

/// Only the headline shows the cause that is read from the faults and the logs of a run. These words in it are the server's.
#[test]
fn headlines_name_the_same_files_and_last_words() {
    for (release, run, named) in [
        (V0_2_0, "20270105T204621Z-tab3c", "checksum mismatch"),
        (V0_2_1, "20261231T062600Z-kmmrv", "jsMsgGetRequest"),
        (V0_3_0, "20270105T203124Z-5hgdn", "Aborting"),
        (V0_4_0, "20270105T202343Z-8vhc6", "page 7 of the index"),
        (V0_4_0, "20270105T205741Z-u6mqi", " wal"),
    ] {
        let today = check(&release.unpack(), &[run]);
        let headline = text(&today[run]["story"]).lines().next();
        assert!(
            headline.is_some_and(|it| it.contains(named)),
            "{headline:?}"
        );
    }
}

#[test]
fn a_killed_run_stays_unknown_after_its_verdict_is_written() {
    const KILLED: &str = "20270105T142221Z-hadex";
    let shell = V0_4_0.unpack().shell;
    for (command, exit) in [("check", 3), ("check", 3), ("show", 0)] {
        let today = parse(&shell.schism(&[command, KILLED, "--json"]).code(exit).out).remove(0);
        assert_eq!(today["verdict"], "unknown", "{command}");
        assert_eq!(today["causes"][0]["code"], "interrupted", "{command}");
    }
}

/// Runs each command that reads a run on each run of a release.
fn all_commands_read(release: &Release) {
    let folder = release.unpack();
    let (shell, ids) = (&folder.shell, folder.ids(&JUDGED));
    let listed = parse(&shell.schism(&["list", "--json"]).code(0).out).remove(0);
    for (id, run) in &folder.runs {
        let row = list(&listed).iter().find(|it| it["id"] == *id);
        assert_eq!(row.expect("a row")["verdict"], run.entry["verdict"], "{id}");
    }
    shell.schism(&[&["report"], &ids[..]].concat()).code(0);
    for id in ids {
        let (entry, recorded) = (&folder.runs[id].entry, &folder.runs[id].verdict);
        let shown = parse(&shell.schism(&["show", id, "--json"]).code(0).out).remove(0);
        assert_eq!(facts(&shown), expected(release, recorded), "{id}");

        let mut calls = BTreeMap::from(["ok", "fail", "info"].map(|outcome| (outcome, 0)));
        let workloads = Vec::from_iter(text(&recorded["workload"]).split('+'));
        for workload in &workloads {
            let mut export = vec!["export", id, "--to", "journal"];
            if workloads.len() > 1 {
                export.extend(["--workload", workload]);
            }
            for event in parse(&shell.schism(&export).code(0).out) {
                if let Some(count) = calls.get_mut(text(&event["type"])) {
                    *count += 1;
                }
            }
        }
        assert_eq!(json!(calls), recorded["ops"], "{id}");

        for found in list(&entry["findings"]) {
            let finding = format!("{id}/{}", found["number"]);
            shell.schism(&["show", &finding]).code(0);
            shell.write("baseline.yaml", "version: 1");
            shell.schism(&["accept", &finding]).code(0);
            assert_eq!(folder.baseline(), [text(&found["fingerprint"])]);
        }
    }
}

#[test]
fn all_commands_read_the_run_of_the_first_release() {
    all_commands_read(&V0_1_0);
}

#[test]
#[ignore = "long"]
fn all_commands_read_the_runs_of_later_releases() {
    ALL[1..].iter().for_each(all_commands_read);
}
