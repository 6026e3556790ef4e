//! Tests faults at moments on etcd: those of a script, and those that a search chooses.

use history::fault::{FaultEvent, FaultSpan};
use nemesis::Coverage;

use crate::{
    faults::{health::write_adapter, root},
    support::Shell,
};

const SCRIPT: &str = r#"
target: etcd
cluster: { lab: 1 }
run: { time: 20s, rate: 50/s }
schedule:
  script:
    - { at: 2s, on: { file: "*.wal", op: sync, nth: 3 }, inject: { lose-unsynced: { survive: no-names } }, for: 200ms }
    - { at: 2s, on: { file: "**", while: starting }, inject: kill, for: 200ms }
    - { on: { file: no-such-file, within: 1s }, inject: kill, for: 200ms }
"#;

#[test]
#[ignore = "needs root, sshd, nft, /dev/fuse and etcd"]
fn faults_strike_etcd_at_moments_and_a_moment_that_never_comes_is_no_pass() {
    let _alone = root::alone(&["etcd"]);
    let shell = Shell::new();
    let latest = shell.path().join("runs/latest");
    shell.write("script.yaml", SCRIPT);
    shell
        .schism(&["run", "script.yaml"])
        .code(3)
        .says("that trigger point was not reached");
    let steps = std::fs::read_to_string(latest.join("faults.jsonl")).expect("written by the run");
    let steps: Vec<FaultEvent> = steps
        .lines()
        .map(|line| serde_json::from_str(line).expect("JSON"))
        .collect();
    let faults = FaultSpan::collect(&steps);
    for moment in [
        "“sync *.wal” number 3 on n1",
        "“change ** while starting” on n1",
    ] {
        let struck = |fault: &FaultSpan| fault.took_effect() && fault.what.ends_with(moment);
        assert!(faults.iter().any(struck), "{moment}: {faults:#?}");
    }
    assert_eq!(
        faults
            .iter()
            .filter(|fault| fault.was_not_reached())
            .count(),
        1
    );

    let search =
        "run etcd --lab 1 --time 25s --rate 50/s --faults kill --set schedule.search.blind=0";
    shell.judged(&search.split(' ').collect::<Vec<_>>()).code(0);
    let coverage = Coverage::read(&latest.join(Coverage::FILE)).expect("a table");
    assert!(coverage.moments["sync member/wal/#.wal"].seen > 0);
    assert!(
        coverage
            .moments
            .keys()
            .any(|moment| moment.starts_with("log "))
    );
    assert!(
        coverage
            .episodes
            .iter()
            .any(|episode| !episode.moments.is_empty()),
        "{coverage:#?}"
    );
}

#[test]
#[ignore = "needs root, sshd, nft, /dev/fuse and python3"]
fn a_search_finds_a_loss_that_needs_a_second_kill_during_the_start() {
    let _alone = root::alone(&["/usr/bin/python3"]);
    let shell = Shell::new();
    write_adapter(&shell, "rewrites-at-start");
    let search =
        "run flawed.yaml --lab 1 --time 3m --rate 50/s --faults kill --schedule search --fail-fast";
    shell
        .judged(&Vec::from_iter(search.split(' ')))
        .code(1)
        .says("journal while starting");
}
