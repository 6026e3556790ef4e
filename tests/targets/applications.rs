//! Runs the workloads `predicates` and `revisions` on the default targets.

use crate::{
    support::{Ended, Shell},
    targets::root,
};

pub(super) fn run(shell: &Shell, line: &str) -> Ended {
    shell.judged(&Vec::from_iter(line.split_whitespace()))
}

/// Returns runs in which each option of the SQL clients has each of its values.
pub(super) fn styles(system: &str) -> Vec<String> {
    let switches = |on| {
        [
            "generated_keys",
            "new_tables",
            "foreign_keys",
            "subtransactions",
        ]
        .map(|it| format!("--set target.{it}={on}"))
        .join(" ")
    };
    let all = [
        ("index", "share", "on-conflict", true),
        ("bitmap", "update", "ignore", false),
        ("sequential", "none", "merge", true),
    ];
    let lines = all.into_iter().flat_map(|(plan, locking, upsert, on)| {
        let style = format!("--set target.plan={plan} --set target.locking={locking} --set target.upsert={upsert} {}", switches(on));
        ["predicates", "list-append"].map(|workload| format!("run {system} --lab 1 --faults none --time 3s --workload {workload} {style}"))
    });
    lines.collect()
}

const PHANTOMS: &str =
    "run postgres --lab 1 --faults none --workload predicates --concurrency 12 --rate unlimited";

#[test]
#[ignore = "needs root, sshd and PostgreSQL"]
fn postgres_has_write_skew_by_phantoms_at_repeatable_read_and_none_at_serializable() {
    let _alone = root::alone(&[]);
    let shell = Shell::new();
    let weak = format!("{PHANTOMS} --time 6s --set target.isolation=repeatable-read");
    run(&shell, &weak).code(0).says("found G2-predicate (");
    let strict = run(
        &shell,
        "check runs/latest/history.jsonl --workload predicates --expect serializable",
    );
    strict.code(1).says("G2-predicate").says("did not find row");
    run(&shell, &format!("{PHANTOMS} --time 4s"))
        .code(0)
        .says("PASS");
    root::assert_nothing_left(shell.path());
}

/// Finds etcd's issue 18089.
#[test]
#[ignore = "needs root, sshd and etcd 3.4.23"]
fn an_old_etcd_follows_its_model_except_for_deletions_at_a_compaction() {
    let _alone = root::alone(&["etcd"]);
    super::workloads::needs_known_bugs();
    let shell = Shell::new();
    let line = "run etcd --lab 1 --faults none --workload revisions";
    run(
        &shell,
        &format!("{line} --time 4s --set target.compact=false"),
    )
    .code(0)
    .says("PASS");
    run(&shell, &format!("{line} --time 120s --fail-fast"))
        .code(1)
        .says("missed-event");
    root::assert_nothing_left(shell.path());
}

#[test]
#[ignore = "needs root, sshd and etcd"]
fn compactions_by_an_operator_and_by_etcd_itself_are_reasons_for_refusals() {
    let _alone = root::alone(&["etcd"]);
    let shell = Shell::new();
    let line = "run etcd --lab 1 --workload revisions --time 5s --set workloads.revisions.without=[commit-if,compact,follow]";
    for others in [
        "--set faults.maintenance.chore=compact --set faults.maintenance.every=1s",
        "--faults none --set target.settings.auto-compaction-retention=1s",
    ] {
        run(&shell, &format!("{line} {others}"))
            .code(0)
            .says("PASS");
        let history =
            std::fs::read_to_string(shell.path().join("runs/latest/history.jsonl")).unwrap();
        assert!(
            history.contains(r#""refused":"compacted""#) && !history.contains(r#""f":"compact""#)
        );
    }
    root::assert_nothing_left(shell.path());
}

mod nightly {
    use super::*;

    #[test]
    #[ignore = "needs root, sshd and PostgreSQL"]
    fn postgres_has_phantom_reads_at_read_committed_and_passes_in_every_style() {
        let _alone = root::alone(&[]);
        let shell = Shell::new();
        run(
            &shell,
            &format!("{PHANTOMS} --time 6s --set target.isolation=read-committed"),
        )
        .code(0)
        .says("found G-single-predicate (");
        for line in styles("postgres") {
            run(&shell, &line).code(0).says("PASS");
        }
        root::assert_nothing_left(shell.path());
    }

    #[test]
    #[ignore = "needs root, sshd, nft and etcd"]
    fn etcd_has_no_phantoms_under_faults() {
        let _alone = root::alone(&["etcd"]);
        let shell = Shell::new();
        run(
            &shell,
            "run etcd --lab 3 --workload predicates --faults partition,kill,pause --time 12s",
        )
        .code(0)
        .says("PASS");
        root::assert_nothing_left(shell.path());
    }
}
