//! Tests stories and sweeps: on a small server with one chosen flaw, on etcd, and on PostgreSQL.

use super::health::{read, write_adapter};
use crate::{
    faults::root,
    support::{Ended, Shell},
};

/// Tells a story that is written as a list, or as the options of a walk.
pub(super) fn tell(shell: &Shell, target: &str, story: &str) -> Ended {
    let file = format!(
        "schedule: {{ story: {story} }}\nrun: {{ settle: 3s, seed: 7, reads: 0.1 }}\n{target}\n"
    );
    shell.write("story.yaml", &file);
    shell.judged(&["run", "story.yaml"])
}

const ALONE: &str = "target: flawed.yaml\ncluster: { lab: 1 }";

#[test]
#[ignore = "needs root, sshd, nft and python3"]
fn a_bug_that_needs_quiet_shrinks_to_its_steps_and_writes_wash_it_away() {
    let _alone = root::alone(&["/usr/bin/python3"]);
    let shell = Shell::new();
    write_adapter(&shell, "forgets-if-idle");
    tell(
        &shell,
        ALONE,
        "[calls 9, kill n1, start, calls 9, kill n1, start]",
    )
    .code(0);
    tell(
        &shell,
        ALONE,
        "[calls 9, chore idle n1, kill n1, start, stop n1, start, start n1]",
    )
    .code(1);
    // The last start has nothing to do.
    assert_eq!(shell.records("story.jsonl").len(), 6);
    let report = read(&shell, "bug.md");
    for step in [
        "Send these requests",
        "Kill the server on n1 with SIGKILL",
        "- stop n1\n",
    ] {
        assert!(report.contains(step), "{report}");
    }
    shell.schism(&["shrink", "latest", "--tries", "1"]).code(1);
    shell
        .schism(&["repro", "latest-fail", "--tries", "1"])
        .code(1);
    let steps = shell.records("story.jsonl");
    let faults = Vec::from_iter(
        steps
            .iter()
            .filter(|it| !it["fault"].is_null())
            .map(|it| &it["step"]),
    );
    assert_eq!(faults, ["stop n1", "stop n1"]);
}

#[test]
#[ignore = "needs root, sshd, nft, python3 and etcd"]
fn a_majority_of_etcd_takes_writes_and_a_store_that_needs_all_nodes_fails() {
    let _alone = root::alone(&["/usr/bin/python3", "etcd"]);
    let shell = Shell::new();
    let story =
        "[calls 2, kill leader n1, write, stop n2, start n1, write, start, cut leader n3, write]";
    tell(&shell, "target: etcd\ncluster: { lab: 3 }", story).code(0);
    write_adapter(&shell, "needs-all");
    tell(
        &shell,
        "target: flawed.yaml\ncluster: { lab: 3 }",
        "[kill n3, write]",
    )
    .code(1);
    assert_eq!(shell.findings(), ["no-recovery"]);
    assert!(
        shell
            .records("health.jsonl")
            .iter()
            .any(|it| it["absent"][0] == "n3")
    );
}

mod nightly {
    use super::*;

    #[test]
    #[ignore = "needs root, sshd, nft and python3"]
    fn a_walk_finds_the_bug_that_needs_quiet_and_passes_the_correct_store() {
        let _alone = root::alone(&["/usr/bin/python3"]);
        let shell = Shell::new();
        for (flaw, code) in [("none", 0), ("forgets-if-idle", 1)] {
            write_adapter(&shell, flaw);
            tell(&shell, ALONE, "{ steps: 60 }").code(code);
        }
    }

    #[test]
    #[ignore = "needs root, sshd, nft and PostgreSQL"]
    fn a_sweep_passes_on_new_tables_and_keeps_the_turn_that_fails() {
        let _alone = root::alone(&["/usr/lib/postgresql/15/bin/postgres"]);
        let shell = Shell::new();
        let sweep = |isolation: &str| {
            let line =
                "run postgres --lab 1 --workload list-append --time 2s --concurrency 8 --set";
            let sweep = format!(
                "schedule.sweep={{ isolation: [{isolation}], writes: [upsert, read-then-update] }}"
            );
            shell.judged(&Vec::from_iter(line.split(' ').chain([&*sweep])))
        };
        sweep("serializable")
            .code(0)
            .says("upsert\"}: pass")
            .says("update\"}: pass");
        sweep("read-committed").code(1);
        assert!(read(&shell, "bug.md").contains("writes=read-then-update"));
        shell.schism(&["repro", "latest", "--tries", "1"]).code(1);
    }
}
