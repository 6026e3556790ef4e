//! Tests the comparisons of the nodes' own data: they pass a healthy cluster, and find what a run without them misses.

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

#[test]
#[ignore = "needs root, sshd, nft and etcd"]
fn damage_that_the_next_restart_repairs_is_found_between_the_two() {
    let _alone = root::alone(&["etcd"]);
    let adapter = include_str!("../../examples/adapters/etcd-v2.http.yaml").replace(
        "etcd --name",
        r#"sh -c 'echo >>/run/starts; exec "$@"' sh etcd --name"#,
    );
    let restart = "episode plain n1, kill n1, elect n2 among n2+n3, read n2, settle";
    for (key, damaged_start, code) in [("catalogue", 2, 1), ("digest", 2, 1), ("catalogue", 9, 0)] {
        let shell = Shell::new();
        let command = format!(
            "sh -c 'echo tables 7 $(test $(wc -l </run/starts) = {damaged_start} && echo some || echo all)'"
        );
        shell.write("etcd.yaml", &format!("{adapter}{key}: {command}\n"));
        let story = format!("{{ episodes: [{restart}, {restart}] }}");
        let file = format!(
            "{{ target: etcd.yaml, cluster: {{ lab: 3 }}, run: {{ rate: 50/s }}, schedule: {{ story: {story} }} }}"
        );
        shell.write("schism.yaml", &file);
        shell.judged(&["run"]).code(code);
        let verdict: Value = serde_json::from_str(&read(&shell, "verdict.json")).expect("JSON");
        assert_eq!(
            verdict["findings"][0]["code"] == "diverged",
            code == 1,
            "{verdict}"
        );
    }
}

mod nightly {
    use super::*;

    #[test]
    #[ignore = "needs root, sshd, nft and python3"]
    fn the_kill_of_an_audit_is_a_step_of_the_report_and_stays_only_if_the_bug_needs_it() {
        let _alone = root::alone(&["/usr/bin/python3"]);
        for (fault, needs_audit) in [("pause", true), ("stop", false)] {
            let shell = Shell::new();
            write_adapter(&shell, "refuses");
            let story = format!("[episode plain n1, {fault} n1, wait 100ms, settle]");
            let file = format!(
                "{{ target: flawed.yaml, cluster: {{ lab: 1 }}, run: {{ audit: true, settle: 3s }}, schedule: {{ story: {{ episodes: {story} }} }} }}"
            );
            shell.write("schism.yaml", &file);
            shell.judged(&["run"]).code(1);
            let page = read(&shell, "bug.md");
            let steps = page.split("\n## ").find(|it| it.starts_with("Steps"));
            assert_eq!(
                steps.unwrap().contains("kill -9 n1`"),
                needs_audit,
                "{page}"
            );
            shell.schism(&["shrink", "latest", "--tries", "1", "--output", "small.yaml"]);
            let small = std::fs::read_to_string(shell.path().join("small.yaml")).unwrap();
            let small: Value = serde_yaml::from_str(&small).unwrap();
            assert_eq!(small["run"]["audit"], needs_audit);
            let has_fault = small["schedule"].to_string().contains(fault);
            assert_eq!(has_fault, !needs_audit, "{small}");
        }
    }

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
