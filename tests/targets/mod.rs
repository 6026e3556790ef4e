//! Tests real databases in a lab, which is a set of nodes that schism creates on this machine. Schism reaches the nodes over SSH,
//! and injects real faults. The tests need root, sshd, nftables or iptables, and etcd.

mod applications;
#[cfg(feature = "cassandra")]
mod cassandra;
mod etcd;
#[cfg(feature = "hdfs")]
mod hdfs;
#[cfg(feature = "spark")]
mod jobs;
#[cfg(feature = "kafka")]
mod kafka;
#[cfg(feature = "mariadb")]
mod mariadb;
#[cfg(feature = "mongodb")]
mod mongodb;
#[cfg(feature = "nats")]
mod nats;
mod out_of_tree;
mod postgres;
#[cfg(feature = "rabbitmq")]
mod rabbitmq;
#[cfg(feature = "redis")]
mod redis;
mod workloads;
#[cfg(feature = "zookeeper")]
mod zookeeper;

use serde_json::Value;

use crate::support::{Shell, page::Page, root};

fn read(shell: &Shell, name: &str) -> String {
    std::fs::read_to_string(shell.path().join("runs/latest").join(name))
        .expect("written by the run")
}

fn json_lines(text: &str) -> Vec<Value> {
    text.lines()
        .map(|l| serde_json::from_str(l).expect("a JSON line"))
        .collect()
}

/// Tests a database that is not built into schism. The database is described only by an adapter file.
#[test]
#[ignore = "needs root, sshd, nft and etcd"]
fn a_database_described_by_an_adapter_passes_under_faults_and_leaves_nothing_behind() {
    let _alone = root::alone(&["etcd"]);
    let shell = Shell::new();
    let file = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/examples/adapters/etcd-v2.http.yaml"
    );
    let run = |more: &[&str]| {
        shell.judged(&[&["run", file, "--lab", "3", "--time", "12s"], more].concat())
    };
    run(&["--faults", "partition,kill@leader,pause"])
        .code(0)
        .says("PASS");
    let verdict: Value = serde_json::from_str(&read(&shell, "verdict.json")).expect("JSON");
    assert_eq!(verdict["case"], "register × partition+kill+pause × etcd-v2");
    let killed = |line: &str| line.contains("\"kind\":\"kill\"") && line.contains("\"ok\":true");
    let faults = read(&shell, "faults.jsonl");
    assert!(faults.lines().any(killed), "no leader was killed: {faults}");
    assert!(
        verdict["faults"]["verified"].as_u64() >= Some(3),
        "{verdict}"
    );
    assert!(verdict["ops"]["ok"].as_u64() > Some(100), "{verdict}");
    let log = read(&shell, "nodes/n1/schism-etcd-v2.log");
    assert!(log.contains("=== schism starts etcd"), "etcd's log is lost");
    let meta: Value = serde_json::from_str(&read(&shell, "meta.json")).expect("JSON");
    assert!(
        meta["target_version"]
            .as_str()
            .is_some_and(|v| v.starts_with("etcd Version")),
        "{meta}"
    );

    let text = std::fs::read_to_string(file).expect("the example");
    shell.write(
        "gone.yaml",
        &text.replace("    etcd --name", "    no-such-db --name"),
    );
    let gone = ["run", "gone.yaml", "--lab", "1", "--faults", "none"];
    shell
        .schism(&gone)
        .code(4)
        .says("there is no no-such-db on this node");
    root::assert_nothing_left(shell.path());
}

mod nightly {

    use super::*;

    #[test]
    #[ignore = "needs root, sshd, nft and etcd"]
    fn etcd_passes_under_partitions_kills_and_pauses_with_every_fault_verified() {
        let _alone = root::alone(&["etcd"]);
        let shell = Shell::new();
        let args = [
            "run",
            "etcd",
            "--lab",
            "5",
            "--faults",
            "partition,kill,pause",
            "--time",
            "60s",
        ];
        shell.judged(&args).code(0).says("PASS");
        let page = Page::of_latest(shell.path(), "etcd-pass");
        page.is_whole("PASS").says(&[
            "No violation found in",
            "This is evidence, not proof",
            "linearizable means",
        ]);
        let nodes = page.section("nodes");
        for part in [
            "nodes/n1/schism-etcd.log",
            "elected leader",
            "=== schism starts etcd",
            "injected",
        ] {
            assert!(nodes.contains(part), "{part:?} is not in\n{nodes}");
        }

        let verdict: Value = serde_json::from_str(&read(&shell, "verdict.json")).expect("JSON");
        assert!(
            verdict["ops"]["ok"].as_u64().expect("a number") > 1000,
            "{verdict:#}"
        );
        let faults = json_lines(&read(&shell, "faults.jsonl"));
        for kind in ["partition", "kill", "pause"] {
            let verified = |e: &&Value| e["kind"] == kind && e["step"] == "verify";
            assert!(
                faults.iter().filter(verified).count() > 0,
                "no {kind} at all"
            );
            for step in ["inject", "verify", "heal", "heal-verify"] {
                for event in faults
                    .iter()
                    .filter(|e| e["kind"] == kind && e["step"] == step)
                {
                    assert_eq!(event["ok"], true, "{event:#}");
                }
            }
        }
        // Check that clients could read during every fault that left a majority. After one that did not, the next may meet a cluster
        // that is still starting.
        let history = json_lines(&read(&shell, "history.jsonl"));
        let time = |e: &Value, field: &str| e[field].as_u64().expect("nanoseconds");
        let (mut windows, mut silent) = (0, Vec::new());
        let span = |injected: &Value| {
            let heals = |e: &&Value| e["step"] == "heal" && e["fault"] == injected["fault"];
            let healed = faults.iter().find(heals).expect("healed");
            (time(injected, "until"), time(healed, "time"))
        };
        let injections = || faults.iter().filter(|e| e["step"] == "inject");
        let is_wide = |e: &&Value| e["kind"] != "partition" && e["nodes"][2].is_string();
        let outages = Vec::from_iter(injections().filter(is_wide).map(span));
        assert!(!outages.is_empty(), "no fault hit a majority");
        for injected in injections() {
            let (from, until) = span(injected);
            let meets =
                |(began, ended): &(u64, u64)| *began <= until && from <= ended + 8_000_000_000;
            if outages.iter().any(meets) {
                continue;
            }
            let reads = history
                .iter()
                .filter(|e| e["type"] == "ok" && e["f"] == "read")
                .filter(|e| (from..=until).contains(&time(e, "time")))
                .count();
            windows += 1;
            if reads == 0 {
                silent.push(injected);
            }
        }
        // On a busy machine, an election may last as long as a whole fault, and no read succeeds meanwhile. Allow this for up to a
        // quarter of the faults.
        assert!(
            windows > 0 && silent.len() <= windows / 4,
            "out of {windows} faults, these had no successful read: {silent:#?}"
        );
        shell.judged(&["check", "latest"]).code(0);
        root::assert_nothing_left(shell.path());
    }

    #[test]
    #[ignore = "needs root, sshd, nft and etcd"]
    fn etcds_serializable_reads_are_caught_as_stale_and_explained() {
        let _alone = root::alone(&["etcd"]);
        let shell = Shell::new();
        // A ring or a bridge may leave every member in touch with the leader.
        let args = [
            "run",
            "etcd",
            "--lab",
            "5",
            "--serializable",
            "--faults",
            "partition@leader",
            "--time",
            "15s",
        ];
        shell.judged(&args).code(1).says("FAIL").says("partition");
        let page = Page::of_latest(shell.path(), "etcd-stale");
        page.is_whole("FAIL").says(&[
            "The whole proof",
            "Could the test be wrong?",
            "reads are serializable, which etcd documents as possibly stale",
            "schism repro",
            "linearizable means",
        ]);
        assert!(page.section("nodes").contains("nodes/n5/schism-etcd.log"));
        assert!(
            page.section("consistency")
                .contains("The service of each node")
        );
        let verdict: Value = serde_json::from_str(&read(&shell, "verdict.json")).expect("JSON");
        let finding = &verdict["findings"][0];
        assert_eq!(finding["property"], "linearizable");
        let text = finding["explanation"].as_str().expect("words");
        let names_a_node = (1..=5).any(|n| text.contains(&format!("n{n}")));
        assert!(text.contains("key") && names_a_node, "{text}");
        assert!(
            finding["witness"].as_array().is_some_and(|w| w.len() <= 4),
            "{finding:#}"
        );
        shell.judged(&["check", "latest"]).code(1);
        // `repro` creates a new lab for each try, one after the other.
        let again = shell.judged(&["repro", "latest-fail", "--tries", "2"]);
        again.code(1).says("of 2 tries");
        root::assert_nothing_left(shell.path());
    }
}
