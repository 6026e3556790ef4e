//! Tests what a peer sees of a fault. `files/witness.py` is that peer. The servers beside it do not replicate, so no verdict is looked at.

use base64::prelude::{BASE64_STANDARD, Engine as _};

use super::health::{read, wrap, write_adapter};
use crate::{faults::root, support::Shell};

/// Makes a run in which all faults are verified and healed, and returns what n1 has seen of n2.
fn witnessed(what: &str, config: &str) -> Vec<String> {
    let _alone = root::alone(&["/usr/bin/python3", "ss"]);
    let shell = Shell::new();
    write_adapter(&shell, "syncs-and-repairs");
    let witness = BASE64_STANDARD.encode(include_str!("files/witness.py"));
    wrap(
        &shell,
        &format!("echo {witness} | base64 -d | /usr/bin/python3 - {what} & true"),
    );
    shell.write(
        "schism.yaml",
        &format!("{{ target: flawed.yaml, cluster: {{ lab: 2 }}, {config} }}"),
    );
    let ended = shell.schism(&["run", "--rate", "20/s"]);
    let steps = shell.records("faults.jsonl");
    assert!(steps.iter().any(|it| it["step"] == "verify"), "{ended:?}");
    assert!(steps.iter().all(|it| it["ok"] == true), "{steps:#?}");
    let log = read(&shell, "nodes/n1/schism-flawed.log");
    let said = log.lines().filter_map(|it| it.strip_prefix("witness: "));
    said.map(str::to_owned).collect()
}

fn without_power(fault: &str, run: &str) -> Vec<String> {
    let script = format!("[{{ at: 1s, inject: {fault}@n2, for: 2s }}]");
    let mut seen = witnessed(
        "power",
        &format!("run: {{ time: 9s, {run} }}, schedule: {{ script: {script} }}"),
    );
    // The node has power a moment before its server listens.
    if seen.len() > 2 && seen[..2] == ["silent", "refuses"] {
        seen.remove(1);
    }
    seen
}

const SILENT: [&str; 4] = ["silent", "accepts", "half-open", "reset"];

#[test]
#[ignore = "needs root, sshd, nft, /dev/fuse and python3"]
fn a_node_without_power_sends_nothing_and_leaves_half_open_connections() {
    assert_eq!(
        without_power("lose-unsynced", "silent_power: true, residents: true"),
        SILENT
    );
}

mod nightly {
    use super::*;

    #[test]
    #[ignore = "needs root, sshd, nft, /dev/fuse and python3"]
    fn a_node_stays_silent_through_its_boot_and_only_if_that_is_asked_for() {
        for run in ["silent_power: true", "silent_power: true, residents: true"] {
            assert_eq!(without_power("power", run), SILENT, "{run}");
        }
        assert_eq!(without_power("lose-unsynced", "silent_power: true"), SILENT);
        assert_eq!(
            without_power("lose-unsynced", ""),
            ["refuses", "accepts", "closed"]
        );
    }

    #[test]
    #[ignore = "needs root, sshd, nft and python3"]
    fn the_other_direction_flows_during_a_hold() {
        let story = "schedule: { story: [wait 1s, hold n2 to n1, wait 3s, heal] }";
        assert_eq!(witnessed("hold", story), ["flows", "sends once"]);
    }
}
