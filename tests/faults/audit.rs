//! Tests the audit at the end of a run: it passes a healthy cluster, and finds what a run without it misses.

use serde_json::{Value, json};

use crate::{
    faults::{
        health::{read, write_adapter},
        root,
    },
    support::Shell,
};

const SHORT: [&str; 6] = ["--faults", "none", "--time", "1s", "--rate", "50/s"];
const AUDIT: [&str; 2] = ["--set", "run.audit=true"];

#[test]
#[ignore = "needs root, sshd, nft and etcd"]
fn a_healthy_cluster_is_restarted_led_by_each_node_and_compared() {
    let _alone = root::alone(&["etcd", "etcdctl"]);
    let shell = Shell::new();
    shell
        .judged(&[&["run", "etcd", "--lab", "3"][..], &SHORT, &AUDIT].concat())
        .code(0);
    let health = read(&shell, "health.jsonl");
    let mut lines = health
        .lines()
        .map(|it| serde_json::from_str::<Value>(it).expect("JSON"));
    let audit = lines.find(|it| it["type"] == "audit").expect("an audit");
    assert_eq!(audit["restarted"], true);
    for part in ["led", "data", "catalogues"] {
        assert_eq!(audit[part], json!(["n1", "n2", "n3"]), "{audit}");
    }
}

#[test]
#[ignore = "needs root, sshd, nft and python3"]
fn only_an_audit_finds_a_server_that_cannot_read_its_own_data_and_that_data_is_kept() {
    let _alone = root::alone(&["/usr/bin/python3"]);
    let shell = Shell::new();
    write_adapter(&shell, "refuses");
    let run = [&["run", "flawed.yaml", "--lab", "1"][..], &SHORT].concat();
    let kept = shell.path().join("runs/latest/data-n1.tar.zst");
    shell.judged(&run).code(0);
    assert!(!kept.exists());
    shell.judged(&[&run[..], &AUDIT].concat()).code(1);
    let verdict: Value = serde_json::from_str(&read(&shell, "verdict.json")).expect("JSON");
    assert_eq!(verdict["findings"][0]["code"], "no-restart");
    let archive = std::fs::File::open(kept).expect("the data");
    let mut archive = tar::Archive::new(zstd::Decoder::new(archive).expect("zstd"));
    let mut files = archive.entries().expect("tar").flatten();
    assert!(files.any(|it| it.path_bytes()[..] == *b"journal" && it.size() > 0));
}

mod nightly {
    use super::*;

    #[test]
    #[ignore = "needs root, sshd, nft and etcd"]
    fn a_story_audits_in_its_midst_while_further_workloads_rest() {
        let _alone = root::alone(&["etcd", "etcdctl"]);
        let shell = Shell::new();
        for manner in ["quiet", "episodes"] {
            let story = format!(
                "{{ {manner}: [calls 3, kill follower n1, calls 3, read, wait 1s, audit, calls 20] }}"
            );
            let file = format!(
                "{{ target: etcd, cluster: {{ lab: 3 }}, workload: register+watch, run: {{ rate: 100/s }}, schedule: {{ story: {story} }} }}"
            );
            shell.write("schism.yaml", &file);
            shell.judged(&["run"]).code(0);
            let health = shell.records("health.jsonl");
            let audit = health
                .iter()
                .find(|it| it["type"] == "audit")
                .expect("an audit");
            for part in ["led", "data", "catalogues"] {
                assert_eq!(audit[part], json!(["n1", "n2", "n3"]), "{audit}");
            }
        }
    }
}
