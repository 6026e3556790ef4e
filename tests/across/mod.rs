//! Tests what schism stores and reports across several runs: the index of all runs, the baseline (the list of accepted findings),
//! and the exit codes when runs have different results. Most runs are recorded ones.

mod morning;
pub(crate) mod pages;

use serde_json::Value;
use support::{
    NOTHING, Shell,
    recorded::{NO_FAULT, STALE_READS},
};

use crate::support;

fn index(shell: &Shell) -> Vec<Value> {
    let text = std::fs::read_to_string(shell.path().join("runs/index.jsonl")).expect("an index");
    let lines = text.lines().map(|l| serde_json::from_str(l).expect("JSON"));
    lines.collect()
}

#[test]
fn an_accepted_finding_is_known_until_it_expires_and_hides_no_other_result() {
    let shell = Shell::new();
    shell.add(&STALE_READS);
    let lines = index(&shell);
    let [line] = &lines[..] else {
        panic!("{lines:?}")
    };
    assert_eq!(line["verdict"], "fail");
    assert_eq!(
        line["verified"],
        serde_json::json!(["clock", "kill", "partition"])
    );
    let print = line["findings"][0]["fingerprint"]
        .as_str()
        .expect("a fingerprint")
        .to_owned();
    let page = || std::fs::read_to_string(shell.path().join("runs/index.html")).expect("a page");
    assert!(page().contains(&print), "{}", page());
    let stale = line["id"].as_str().expect("an id").to_owned();

    // The index can be rebuilt from the runs. The new file has the same bytes as the old one.
    let before = std::fs::read_to_string(shell.path().join("runs/index.jsonl")).expect("there");
    std::fs::remove_file(shell.path().join("runs/index.jsonl")).expect("deleted");
    shell.schism(&["index", "--rebuild"]).code(0).says("1 runs");
    let after = std::fs::read_to_string(shell.path().join("runs/index.jsonl")).expect("there");
    assert_eq!(before, after);

    // Compare a run with itself. There is no difference, and the output says that the run is too short for an estimate of how much
    // its measurements vary by chance.
    shell
        .schism(&["compare", "latest", "latest"])
        .code(0)
        .says("no change")
        .says("too short")
        .says("in both");
    shell
        .schism(&["compare", "latest", "latest", "--gate", "p99 < 5"])
        .code(2)
        .says("such as 'p99 < +25%'");
    let record =
        std::fs::read_to_string(shell.path().join("runs/TRACK_RECORD.md")).expect("written");
    assert!(
        record.contains(&print) && record.contains("| open |"),
        "{record}"
    );

    // After a finding is accepted, it counts as known. The exit code is 0, but the output still names the violation.
    shell
        .schism(&[
            "accept",
            "latest",
            "--expires",
            "2126-01-01",
            "--issue",
            "https://example.org/7",
        ])
        .code(0)
        .says(&print);
    shell
        .schism(&["check", "latest"])
        .code(0)
        .says("FAIL")
        .says("✗ known")
        .says("https://example.org/7");
    shell.schism(&["index"]).code(0);
    assert!(page().contains("until 2126-01-01"));

    // Check several files and runs with different results in one command. The table has the exit code for each combination. The
    // run `stale` has only known findings, so it does not count as a violation.
    shell.add(&NO_FAULT);
    shell.write("good.jsonl", &history("2"));
    shell.write("bad.jsonl", &history("1"));
    shell.write("torn.jsonl", "nonsense\n");
    let table: [(&[&str], i32); 9] = [
        (&["good.jsonl", &stale], 0),
        (&["good.jsonl", "latest"], 3),
        (&[&stale, "latest"], 3),
        (&["latest", &stale, "bad.jsonl"], 1),
        (&["bad.jsonl", "torn.jsonl"], 1),
        (&["torn.jsonl", "latest"], 2),
        (&["latest", "torn.jsonl", "good.jsonl"], 2),
        (&["torn.jsonl", "bad.jsonl", "latest", "good.jsonl"], 1),
        (&["latest", "good.jsonl", "--on-unknown", "pass"], 0),
    ];
    for (what, code) in table {
        let ended = shell.schism(&[&["check"], what].concat());
        assert_eq!(
            ended.code,
            Some(code),
            "{what:?}\n{}{}",
            ended.out,
            ended.err
        );
    }

    // `gc` keeps the run with the shortest proof of a finding. Outside a terminal, it deletes runs only if `--yes` is given.
    shell
        .schism(&["gc", "--keep", "0"])
        .code(0)
        .says("would delete")
        .says("--yes");
    shell
        .schism(&["gc", "--keep", "0", "--yes"])
        .code(0)
        .says("1 of 2 runs");
    assert_eq!(shell.schism(&["list"]).code(0).out.lines().count(), 1);
    assert!(index(&shell).iter().any(|run| run["gone"] == true));
    shell.schism(&["index", "--rebuild"]).code(0).says("2 runs");

    // After the acceptance of a finding has expired, the finding is a violation again. The output shows the expiry date.
    let yaml = std::fs::read_to_string(shell.path().join("baseline.yaml")).expect("written");
    shell.write("baseline.yaml", &yaml.replace("2126-01-01", "2026-01-01"));
    shell
        .schism(&["check", &stale])
        .code(1)
        .says("✗ expired")
        .says("2026-01-01");
    shell
        .schism(&[&NOTHING[..], &["--strict-baseline"]].concat())
        .code(3);

    // After a finding is removed from the baseline, it is a violation again. A finding that is not in the baseline cannot be
    // removed.
    for found in line["findings"].as_array().expect("findings") {
        let print = found["fingerprint"].as_str().expect("a fingerprint");
        let _ = shell.schism(&["accept", "--remove", print]);
    }
    shell
        .schism(&["accept", "--remove", &print])
        .code(2)
        .says("has no entry");
    shell.schism(&["check", &stale]).code(1);
    shell
        .schism(&["accept", "latest/1"])
        .code(2)
        .says("latest/1 matches no finding");
    shell.write(
        "baseline.yaml",
        "version: 1\nfindings: [{ fingerprint: nonsense }]\n",
    );
    shell
        .schism(&["check", &stale])
        .code(2)
        .says("baseline.yaml")
        .says("not a fingerprint");
}

/// Returns a history of three calls: a write of 1, a write of 2, and a read that returns `read`.
fn history(read: &str) -> String {
    let mut lines = String::new();
    let calls = [(0, "write", "1"), (0, "write", "2"), (1, "read", read)];
    for (i, (process, f, value)) in calls.into_iter().enumerate() {
        for (j, kind) in ["invoke", "ok"].into_iter().enumerate() {
            let n = 2 * i + j;
            let value = match (f, kind) {
                ("read", "invoke") => String::new(),
                _ => format!(r#","value":{value}"#),
            };
            lines.push_str(&format!(
                "{{\"index\":{n},\"time\":{}000000,\"process\":{process},\"type\":\"{kind}\",\"f\":\"{f}\",\"key\":\"x\"{value},\"node\":\"n1\"}}\n",
                n + 1
            ));
        }
    }
    lines
}

#[test]
fn a_lab_joins_a_compose_file_of_this_machine_and_replaces_other_nodes() {
    let shell = Shell::new();
    shell.write("c.yaml", "");
    for (cluster, file, has_file) in [
        ("{ compose: c.yaml }", None, true),
        ("{ compose: c.yaml }", Some("null"), false),
        ("{ compose: c.yaml, engine_host: far }", None, false),
        ("{ nodes: [a, b, c] }", None, false),
    ] {
        shell.write("s.yaml", &format!("target: etcd\ncluster: {cluster}\n"));
        let mut show = shell.command(&["config", "show", "s.yaml"]);
        show.env("SCHISM_CLUSTER__LAB", "3");
        show.envs(file.map(|it| ("SCHISM_CLUSTER__COMPOSE", it)));
        let shown = crate::support::ended(show.output().expect("it starts"));
        let shown = shown.code(0).out;
        let shown: serde_json::Value = serde_yaml::from_str(&shown).expect("YAML");
        let cluster = &shown["cluster"];
        assert_eq!(cluster["lab"], 3, "{cluster}");
        assert_eq!(
            cluster.to_string().contains("c.yaml"),
            has_file,
            "{cluster}"
        );
        assert!(cluster["nodes"][0].is_null(), "{cluster}");
    }
}

#[test]
fn config_origins_man_pages_schemas_and_completions_work() {
    let shell = Shell::new();
    shell.write("s.yaml", "target: embedded\nrun: { time: 3s }\n");
    let shown = shell
        .schism(&["config", "show", "s.yaml", "--origin"])
        .code(0);
    let line = |name: &str| {
        shown
            .out
            .lines()
            .find(|l| l.trim().starts_with(name))
            .unwrap_or_default()
    };
    assert!(line("time:").contains("s.yaml"), "{}", shown.out);
    assert!(
        line("settle:").contains("built-in defaults"),
        "{}",
        shown.out
    );
    shell.schism(&["man", "compare"]).code(0).says(".TH");
    shell
        .schism(&["man", "--out", "pages"])
        .code(0)
        .says("pages to pages");
    assert!(shell.path().join("pages/schism-run.1").is_file());
    shell
        .schism(&["man", "nonsense"])
        .code(2)
        .says("no manual page");
    shell
        .schism(&["schema", "nonsense"])
        .code(2)
        .says("events, finding, hunt, index, suite, verdict");
    for name in ["bash", "zsh", "fish", "powershell", "elvish"] {
        shell.schism(&["completions", name]).code(0).says("schism");
    }
    // Ask for completions of a command line, as a shell does.
    let run = shell
        .path()
        .join("runs/register/kill/20261121T024512Z-k3f9");
    std::fs::create_dir_all(&run).expect("created");
    std::fs::write(run.join("verdict.json"), r#"{"verdict":"fail"}"#).expect("written");
    let mut asks = shell.command(&["--", "schism", "show", "2026"]);
    asks.env("COMPLETE", "fish");
    let said = support::ended(asks.output().expect("it starts"));
    assert!(
        said.out.contains("20261121T024512Z-k3f9") && said.out.contains("fail"),
        "{said:?}"
    );
    let config = "cases: [{ name: calm, faults: [none, kill] }]\n";
    shell.write("schism.yaml", config);
    for (begun, offered) in [
        (&["run", "calm"][..], "calm/kill\ta case of schism.yaml"),
        (&["run", "et"], "etcd\t"),
        (&["run", "sch"], "schism.yaml"),
        (&["run", "--faults", "kill,par"], "kill,partition\t"),
    ] {
        let mut asks = shell.command(&[&["--", "schism"], begun].concat());
        asks.env("COMPLETE", "fish");
        let said = support::ended(asks.output().expect("it starts"));
        assert!(said.out.contains(offered), "{begun:?}: {said:?}");
    }
}

#[test]
fn merging_runs_of_several_machines_gives_the_same_index_as_a_single_machine() {
    let shell = Shell::new();
    // Create twelve runs of three cases. The folder `one` has all twelve, and `shard1` and `shard2` have six each.
    for n in 0..12 {
        let (case, verdict) = (
            ["bank", "queue", "register"][n % 3],
            ["pass", "fail"][n % 2],
        );
        let finding = r#"{"number":1,"code":"stale-read","title":"stale read","property":"linearizable","from":1,"until":2,"witness":[1,2]}"#;
        let found = if verdict == "fail" { finding } else { "" };
        let text = format!(r#"{{"verdict":"{verdict}","findings":[{found}]}}"#);
        for store in ["one", ["shard1", "shard2"][n / 2 % 2]] {
            let run = shell
                .path()
                .join(format!("{store}/{case}/kill/20261121T0245{n:02}Z-aaaa"));
            std::fs::create_dir_all(run.join("nodes/n1")).expect("created");
            std::fs::write(run.join("nodes/n1/db.log"), "hello").expect("written");
            std::fs::write(run.join("verdict.json"), &text).expect("written");
        }
    }
    shell
        .schism(&["--runs", "one", "index", "--rebuild"])
        .code(0)
        .says("12 runs, 3 findings");
    shell
        .schism(&["--runs", "all", "merge", "shard1", "shard2"])
        .code(0)
        .says("12 runs copied");
    shell
        .schism(&["--runs", "all", "merge", "shard2"])
        .code(0)
        .says("0 runs copied, 6 already present");
    for file in ["index.jsonl", "index.html", "TRACK_RECORD.md"] {
        let read = |store: &str| {
            let text = std::fs::read_to_string(shell.path().join(store).join(file));
            text.expect("there")
                .replace(&format!("--runs {store}"), "--runs")
        };
        assert_eq!(read("one"), read("all"), "{file}");
    }
    let log = shell
        .path()
        .join("all/bank/kill/20261121T024500Z-aaaa/nodes/n1/db.log");
    assert_eq!(std::fs::read_to_string(log).expect("copied"), "hello");
    shell
        .schism(&["--runs", "all", "merge", "all"])
        .code(2)
        .says("cannot also be a source");
    shell
        .schism(&["--runs", "all", "merge", "nowhere"])
        .code(2)
        .says("is not a folder");
}

#[test]
#[ignore = "long"]
fn an_expired_baseline_entry_makes_a_pass_exit_with_6_under_strict_baseline() {
    let shell = Shell::new();
    shell.write(
        "baseline.yaml",
        "version: 1\nfindings: [{ fingerprint: 08aa5b27ff97, case: register-embedded-consensus, title: stale read, \
         since: 2025-01-01, expires: 2026-01-01 }]\n",
    );
    let run = [
        "run",
        "embedded",
        "--faults",
        "none",
        "--time",
        "2s",
        "--progress",
        "none",
    ];
    shell
        .schism(&run)
        .code(0)
        .says("expired on 2026-01-01")
        .says("accept --remove");
    shell
        .judged(&[&run[..], &["--strict-baseline"]].concat())
        .code(6);
}
