//! Tests the CAP card on systems whose answer is known, and the promise of progress.

use crate::support::{Ended, Shell, root};

/// Runs a system while one partition lasts from second 2 on for so many `seconds`. `config` has further keys.
fn run(shell: &Shell, config: &str, (at, seconds): (&str, u64), flags: &str) -> Ended {
    let script = format!("[{{ at: 2s, inject: partition@{at}, for: {seconds}s }}]");
    shell.write(
        "cut.yaml",
        &format!("{config}\nschedule: {{ script: {script} }}\n"),
    );
    let line = format!("run cut.yaml --rate 200/s --time {}s {flags}", seconds + 6);
    shell.judged(&Vec::from_iter(line.split_whitespace()))
}

/// Returns what the last run's reads and writes gave up, on the majority side and then on the minority side.
fn gave_up(shell: &Shell) -> String {
    let verdict = shell.record("verdict.json");
    let sides = verdict["cap"]["shapes"][0]["sides"]
        .as_array()
        .expect("a card");
    let words = sides.iter().flat_map(|it| [&it["reads"], &it["writes"]]);
    Vec::from_iter(words.filter_map(|it| it["gave_up"].as_str())).join(" ")
}

#[track_caller]
fn assert_gave_up(shell: &Shell, expected: &str) {
    let card = &shell.record("verdict.json")["cap"];
    let command = &shell.record("meta.json")["argv"];
    let pattern = regex::Regex::new(&format!("^{expected}$")).expect("a pattern");
    assert!(
        pattern.is_match(&gave_up(shell)),
        "{command} gave up {}: {card:#}",
        gave_up(shell)
    );
}

const CP: &str = "neither neither availability availability";
/// Whether a violation is blamed on a side's writes depends on the calls that its proof happens to have.
const SERVES: &str = "(consistency|perhaps-consistency|neither)";
const CUT_OFF: &str = "(consistency|perhaps-consistency)";

fn etcd(serializable: bool) -> String {
    format!("target: {{ adapter: etcd, serializable: {serializable} }}\ncluster: {{ lab: 3 }}")
}

#[test]
#[ignore = "needs root, sshd, nft and etcd"]
fn etcd_gives_up_the_availability_of_an_isolated_leader_which_is_asked_at_a_steady_rate() {
    let _alone = root::alone(&["etcd"]);
    let shell = Shell::new();
    // With one client for each node, the leader would get one call in a second.
    let flags = "--concurrency 1n --set run.progress.majority=7s";
    run(&shell, &etcd(false), ("leader", 8), flags).code(0);
    assert_gave_up(&shell, CP);
    let verdict = shell.record("verdict.json");
    let sides = &verdict["cap"]["shapes"][0]["sides"];
    // The election timeout is 500 ms, and begins with the last heartbeat before the injection.
    // Both clients of the majority may wait in reads, or both in writes. The other kind is then sent up to half a second later.
    let failover = |of: &str| sides[0][of]["failover"]["longest"].as_u64();
    assert!(
        failover("reads").max(failover("writes")) > Some(250_000_000),
        "{sides:#}"
    );
    assert!(sides[1]["writes"]["recovery"].is_object(), "{sides:#}");
    for of in ["reads", "writes"] {
        assert!(sides[1][of]["asked"].as_u64() >= Some(12), "{sides:#}");
    }
    root::assert_nothing_left(shell.path());
}

#[test]
#[ignore = "long"]
fn a_majority_that_never_takes_over_breaks_its_promise() {
    let shell = Shell::new();
    let config = "target: { adapter: embedded, mode: single }\nrun: { progress: { majority: 2s } }";
    run(&shell, config, ("n1", 6), "").code(1);
    assert_eq!(shell.findings(), ["no-progress"]);
    assert_gave_up(&shell, "availability availability neither neither");
    shell.schism(&["check", "latest"]).code(1);
}

mod nightly {
    use super::*;

    #[test]
    #[ignore = "needs root, sshd, nft and etcd"]
    fn etcd_gives_up_consistency_for_serializable_reads() {
        let _alone = root::alone(&["etcd"]);
        let shell = Shell::new();
        run(&shell, &etcd(true), ("leader", 8), "").code(1);
        assert_gave_up(
            &shell,
            &format!("{SERVES} neither consistency availability"),
        );
    }

    #[test]
    #[ignore = "needs root, sshd, nft and etcd"]
    fn etcd_with_slow_elections_breaks_a_promise_of_five_seconds() {
        let _alone = root::alone(&["etcd"]);
        let shell = Shell::new();
        let flags = "--set run.progress.majority=5s --set target.settings.election-timeout=7000";
        run(&shell, &etcd(false), ("leader", 8), flags).code(1);
        assert_eq!(shell.findings(), ["no-progress"]);
    }

    #[test]
    #[ignore = "long"]
    fn each_mode_of_the_embedded_store_gives_up_what_its_design_says() {
        let stale_minority = format!("{SERVES} neither consistency availability");
        let all_serve = format!("consistency {SERVES} consistency {CUT_OFF}");
        let no_side_serves_all = ["availability"; 4].join(" ");
        for (flags, at, expected) in [
            ("--mode consensus", "leader", CP),
            ("--mode consensus --reads local", "leader", &stale_minority),
            ("--mode single", "n2", CP),
            ("--mode primary", "leader", &all_serve),
            (
                "--mode primary --commits synchronous",
                "leader",
                &stale_minority,
            ),
            ("--mode multi-primary", "n1", &all_serve),
            ("--mode sharded", "n1", &no_side_serves_all),
            (
                "--mode quorum --read-quorum 1 --write-quorum 1",
                "n1",
                &all_serve,
            ),
            ("--mode quorum --read-quorum 2 --write-quorum 2", "n1", CP),
        ] {
            let shell = Shell::new();
            let flags = format!("{flags} --nodes 3 --expect linearizable");
            run(&shell, "target: embedded", (at, 7), &flags);
            assert_gave_up(&shell, expected);
        }
        // Gossip has no registers, and promises only that each message arrives in the end.
        let shell = Shell::new();
        run(
            &shell,
            "target: embedded",
            ("n1", 4),
            "--mode gossip --workload broadcast",
        )
        .code(0);
        assert_gave_up(
            &shell,
            "neither neither perhaps-consistency perhaps-consistency",
        );
    }
}

#[cfg(feature = "cassandra")]
pub(crate) fn cassandra_at(consistency: &str) {
    let shell = Shell::new();
    let config = format!(
        "target: {{ adapter: cassandra, consistency: {consistency} }}\ncluster: {{ lab: 3 }}"
    );
    run(&shell, &config, ("n1", 12), "--expect linearizable");
    match consistency {
        "one" => assert_gave_up(
            &shell,
            &format!("consistency {SERVES} consistency {CUT_OFF}"),
        ),
        _ => assert_gave_up(&shell, CP),
    }
}

/// The old primary goes on taking writes, and loses them when it becomes a replica of the new one.
#[cfg(feature = "redis")]
pub(crate) fn redis_with_replicas() {
    let shell = Shell::new();
    let config = "target: redis\ncluster: { lab: 3 }";
    run(&shell, config, ("leader", 10), "--workload set").code(1);
    assert_gave_up(
        &shell,
        &format!("{SERVES} {SERVES} consistency consistency"),
    );
}
