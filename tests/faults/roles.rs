//! Tests roles and groups on a small store with a router, two shards and three voters. None of them has a leader.

use serde_json::{Value, json};

use super::{health::read, root, stories::tell};
use crate::support::{Ended, Shell};

fn run(shell: &Shell, flaw: &str, story: &str) -> Ended {
    shell.write("sharded.py", include_str!("files/sharded.py"));
    shell.write("sharded.yaml", include_str!("files/sharded.yaml"));
    tell(
        shell,
        &format!("target: {{ adapter: sharded.yaml, flaw: {flaw} }}\ncluster: {{ lab: 6 }}"),
        story,
    )
}

/// Returns the kind and the nodes of each fault that took effect.
fn struck(shell: &Shell) -> Value {
    let mut events = shell.records("faults.jsonl");
    events.retain(|it| it["step"] == "verify" && it["ok"] == true);
    events
        .iter()
        .map(|it| json!([it["kind"], it["nodes"]]))
        .collect()
}

#[test]
#[ignore = "needs root, sshd, nft, curl and python3"]
fn faults_follow_a_key_to_its_new_shard_and_a_move_that_loses_data_fails() {
    let _alone = root::alone(&["/usr/bin/python3", "curl"]);
    let shell = Shell::new();
    let story = "[calls 9, kill owner, start, settle, chore move shard1 to shard2, settle, kill owner, start, settle]";
    run(&shell, "none", story).code(0);
    assert_eq!(
        struck(&shell),
        json!([
            ["kill", ["shard1"]],
            ["maintenance", ["shard1"]],
            ["kill", ["shard2"]]
        ])
    );
    assert!(
        shell
            .records("history.jsonl")
            .iter()
            .all(|it| it["node"] == "router" || it["node"].is_null())
    );
    run(&shell, "moves-nothing", "[calls 9, chore move owner]").code(1);
}

mod nightly {
    use super::*;

    #[test]
    #[ignore = "needs root, sshd, nft, curl and python3"]
    fn a_group_shrinks_below_its_first_majority_and_grows_by_commands() {
        let _alone = root::alone(&["/usr/bin/python3", "curl"]);
        let shell = Shell::new();
        run(
            &shell,
            "none",
            "[calls 3, shrink voter-3, shrink voter-2, write, grow, chore hang shard2, write]",
        )
        .code(0);
        assert_eq!(
            struck(&shell),
            json!([
                ["membership", ["voter-3"]],
                ["membership", ["voter-2"]],
                ["maintenance", ["shard2"]]
            ])
        );
        let requests = read(&shell, "nodes/router/schism-sharded.log");
        assert!(
            requests.contains("/join/voter-2/false") && requests.contains("/join/voter-2/true"),
            "{requests}"
        );
    }

    #[test]
    #[ignore = "needs root, sshd, nft, curl and python3"]
    fn a_refused_removal_is_asked_for_once_and_is_no_pass() {
        let _alone = root::alone(&["/usr/bin/python3", "curl"]);
        let shell = Shell::new();
        run(&shell, "none", "[calls 3, replace voter-1, write]").code(3);
        assert_eq!(shell.record("verdict.json")["faults"]["injected"], 0);
        assert_eq!(
            read(&shell, "nodes/router/schism-sharded.log")
                .matches("/leave/")
                .count(),
            1
        );
    }

    #[test]
    #[ignore = "needs root, sshd, nft and etcd"]
    fn etcd_takes_writes_as_a_single_member_and_grows_again() {
        let _alone = root::alone(&["etcd"]);
        let story = "[calls 3, shrink n3, write, shrink n2, write, grow n3, write]";
        tell(&Shell::new(), "target: etcd\ncluster: { lab: 3 }", story).code(0);
    }
}
