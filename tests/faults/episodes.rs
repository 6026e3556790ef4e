//! Tests stories in episodes: on etcd, and on a small server with one chosen flaw.

use super::{
    health::{read, write_adapter},
    stories::tell,
};
use crate::{faults::root, support::Shell};

const STALE: &str = "target: { adapter: etcd, serializable: true }\nexpect: { register: linearizable }\ncluster: { lab: 3 }\nworkloads: { register: { keys: 1 } }";

#[test]
#[ignore = "needs root, sshd, nft and etcd"]
fn etcd_elects_behind_held_links_and_only_its_serializable_reads_are_stale() {
    let _alone = root::alone(&["etcd"]);
    let shell = Shell::new();
    let story = "[episode one n1, hold n1, elect n2 among n2+n3, heal n2 to n3, write n2+n3, calls 3 n2, read n1, wait 300ms, kill n1, pause n3, reset all, settle]";
    tell(&shell, &STALE.replace("true", "false"), story)
        .code(0)
        .says("1 change of leader");
    let faults = shell.records("faults.jsonl");
    for kind in ["partition", "kill", "pause"] {
        assert!(
            faults
                .iter()
                .any(|it| it["kind"] == kind && it["step"] == "verify" && it["ok"] == true),
            "{kind}"
        );
    }
    let logs = ["n1", "n2", "n3"]
        .map(|it| read(&shell, &format!("nodes/{it}/schism-etcd.log")))
        .concat();
    assert!(logs.contains("connection reset by peer"));
    assert_eq!(logs.matches("=== schism starts").count(), 4);
    tell(&shell, STALE, story).code(1).says("stale read");
    assert!(read(&shell, "bug.md").contains("until they elect a leader"));
}

mod nightly {
    use super::*;

    #[test]
    #[ignore = "needs root, sshd, nft and etcd"]
    fn a_last_election_counts_and_a_hold_must_stop_something() {
        let _alone = root::alone(&["etcd"]);
        let shell = Shell::new();
        let target = "target: etcd\ncluster: { lab: 3 }";
        let story =
            "[episode one n1, calls 3 all, hold n1, measure n2+n3, read n1, wait 0.1T, settle]";
        tell(&shell, target, story)
            .code(0)
            .says("1 change of leader");
        let file = std::fs::read_to_string(shell.path().join("story.yaml")).expect("written");
        let idle = "settle, kill n3, wait 1s, hold n3 to n2, release 1 n3 to n2, settle]";
        shell.write("story.yaml", &file.replace("settle]", idle));
        shell
            .schism(&["run", "story.yaml"])
            .code(3)
            .says("release 1 n3 to n2");
    }

    #[test]
    #[ignore = "needs root, sshd, nft and etcd"]
    fn only_the_steered_workload_must_make_calls_during_a_partition() {
        let _alone = root::alone(&["etcd"]);
        let shell = Shell::new();
        let target = "target: etcd\ncluster: { lab: 3 }\nworkload: register+set-full";
        let story = "[steady, kill follower n2, wait 2s, start, settle, quiet, wait 1s, cut follower n3, calls 2 n1, read n1, wait 500ms, heal, settle]";
        tell(&shell, target, story).code(0);
        assert!(read(&shell, "faults.jsonl").contains("partition"));
        let file = std::fs::read_to_string(shell.path().join("story.yaml")).expect("written");
        shell.write("story.yaml", &file.replace("calls 2 n1, read n1, ", ""));
        shell.schism(&["run", "story.yaml"]).code(3);
        assert!(read(&shell, "verdict.json").contains("cap/no-calls"));
    }

    #[test]
    #[ignore = "needs root, sshd, nft and etcd"]
    fn a_node_whose_clients_are_detained_serves_only_their_new_connections() {
        let _alone = root::alone(&["etcd"]);
        let shell = Shell::new();
        let target = "target: etcd\ncluster: { lab: 3 }\nworkload: set-full";
        tell(
            &shell,
            target,
            "[flood n1+n2, wait 1s, detain n1, read n2, wait 3s, write n1, restore, settle]",
        )
        .code(0);
        assert_eq!(shell.record("verdict.json")["faults"]["verified"], 1);
        let calls = shell.records("history.jsonl");
        assert!(
            calls
                .iter()
                .any(|it| it["error"] == "timeout" && it["node"] == "n1")
        );
    }

    #[test]
    #[ignore = "needs root, sshd, nft, /dev/fuse and etcd"]
    fn a_node_with_a_slow_disk_gets_a_chore_and_a_paused_one_gets_none() {
        let _alone = root::alone(&["etcd"]);
        let shell = Shell::new();
        for (fault, is_done) in [
            ("{ disk: { how: slow, delay: 5ms } }", true),
            ("pause", false),
        ] {
            let script = format!(
                "[{{ at: 1s, inject: {fault}, for: 5s }}, {{ at: 3s, inject: {{ maintenance: {{ chore: compact }} }}, for: 1s }}]"
            );
            shell.write(
                "both.yaml",
                &format!("target: etcd\ncluster: {{ lab: 1 }}\nschedule: {{ script: {script} }}"),
            );
            shell.schism(&["run", "both.yaml", "--time", "8s", "--rate", "50/s"]);
            let steps = shell.records("faults.jsonl");
            let mut meanwhile = steps.iter().take_while(|it| it["step"] != "heal");
            assert_eq!(
                meanwhile.any(|it| it["kind"] == "maintenance" && it["step"] == "inject"),
                is_done,
                "{steps:?}"
            );
        }
    }

    #[test]
    #[ignore = "needs root, sshd, nft and python3"]
    fn a_lack_of_progress_fails_only_if_it_is_demanded() {
        let _alone = root::alone(&["/usr/bin/python3"]);
        let shell = Shell::new();
        write_adapter(&shell, "needs-all");
        let target = "target: flawed.yaml\ncluster: { lab: 3 }";
        let story = |verb| format!("[cut n3 to all, read all, {verb} n1+n2, settle]");
        assert!(
            !tell(&shell, target, &story("try"))
                .err
                .contains("takes no writes")
        );
        tell(&shell, target, &story("write"))
            .code(1)
            .says("a majority takes no writes")
            .says("does not reach {n1 n2}");
    }

    #[test]
    #[ignore = "needs root, sshd, nft and etcd"]
    fn drawn_tactics_pass_on_etcd_at_a_pace_and_their_stale_read_comes_again() {
        let _alone = root::alone(&["etcd"]);
        let shell = Shell::new();
        shell.write(
            "drawn.yaml",
            &format!("{STALE}\nschedule: {{ story: {{ tactics: all, majority: true }} }}"),
        );
        let run = [
            "run",
            "drawn.yaml",
            "--time",
            "20s",
            "--set",
            "target.pace=2",
        ];
        shell
            .judged(&[&run[..], &["--set", "target.serializable=false"]].concat())
            .code(0);
        assert!(read(&shell, "server-settings.txt").contains("--election-timeout=250"));
        let verdict = shell.record("verdict.json");
        let shapes = verdict["cap"]["shapes"].as_array().expect("a card");
        let mut sides = shapes
            .iter()
            .flat_map(|it| it["sides"].as_array().expect("sides"));
        assert!(
            sides.any(|it| it["writes"]["failover"].is_object()),
            "{shapes:?}"
        );
        shell.judged(&[&run[..], &["--fail-fast"]].concat()).code(1);
        shell.schism(&["repro", "latest", "--tries", "3"]).code(1);
    }
}
