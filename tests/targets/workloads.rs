//! Tests etcd's workloads. Each run uses a cluster in a lab, and most inject partitions, kills or pauses.

use std::{process::Stdio, time::Duration};

use crate::{
    support::{Shell, ended, eventually, kill},
    targets::root,
};

fn run(shell: &Shell, workload: &str, more: &[&str]) -> crate::support::Ended {
    let args = ["run", "etcd", "--lab", "5", "--workload", workload];
    shell.judged(&[&args[..], more].concat())
}

/// Panics unless the installed etcd is Debian 12's version, whose bugs the tests know.
pub(super) fn needs_known_bugs() {
    let said = std::process::Command::new("etcd").arg("--version").output();
    let known = said.is_ok_and(|said| said.stdout.starts_with(b"etcd Version: 3.4.23\n"));
    assert!(known, "this test needs etcd 3.4.23");
}

/// Finds etcd's issue 15220.
#[test]
#[ignore = "needs root, sshd, nft and etcd 3.4.23"]
fn an_old_etcd_announces_progress_before_it_has_sent_the_changes() {
    let _alone = root::alone(&["etcd"]);
    needs_known_bugs();
    let shell = Shell::new();
    let run =
        "run etcd --lab 1 --workload watch --faults none --time 10s --set target.progress=true";
    let ran = shell.judged(&run.split(' ').collect::<Vec<_>>());
    ran.code(1).says("progress");
    root::assert_nothing_left(shell.path());
}

/// Writes a key that no workload reads, and changes its value in the database file of this node's member only.
const ALTER: &str = r#"
export ETCDCTL_API=3
db=/var/lib/schism-etcd/data/member/snap/db
for _ in $(seq 300); do
  sleep 0.2
  read -r pid _ </run/schism-etcd.pid || continue
  ETCDCTL_ENDPOINTS=$(grep -ao 'http://[0-9.]*:2379' "/proc/$pid/cmdline" | head -n 1)
  export ETCDCTL_ENDPOINTS
  # An idle member goes on answering from its buffer of recent writes.
  etcdctl put busy yes >/dev/null
  case $(etcdctl get planted --consistency=s --print-value-only) in
    as-altered) exit 0 ;;
    as-written) ;;
    *) etcdctl put planted as-written; continue ;;
  esac
  kill -STOP "$pid"
  grep -abo as-written "$db" | while IFS=: read -r at _; do
    printf as-altered | dd of="$db" bs=1 seek="$at" conv=notrunc
  done
  kill -CONT "$pid"
done
exit 1
"#;

#[test]
#[ignore = "needs root, sshd, nft, etcd and etcdctl"]
fn an_etcd_member_with_other_data_has_diverged_although_no_client_notices() {
    const LAB: &str = "test-diverged";
    let _alone = root::alone(&["etcd", "etcdctl"]);
    let shell = Shell::new();
    shell
        .judged(&["lab", "up", "--name", LAB, "--nodes", "3"])
        .code(0);
    let run = format!("run etcd --lab {LAB} --faults none --time 10s --rate 100/s");
    let mut run = shell.command(&run.split(' ').collect::<Vec<_>>());
    let run = run.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn();
    let run = run.expect("schism starts");
    let signal = |name: &str| {
        let sent = kill().args([name, &run.id().to_string()]).status();
        assert!(sent.expect("sh starts").success());
    };
    // The run waits for the change, however long that takes on a busy machine.
    let journal = shell.path().join("runs/latest/history.jsonl");
    let has_begun = || std::fs::metadata(&journal).is_ok_and(|file| file.len() > 0);
    assert!(eventually(Duration::from_secs(180), has_begun));
    signal("-STOP");
    let altered = shell.schism(&["lab", "ssh", "--name", LAB, "n3", ALTER]);
    signal("-CONT");
    let ran = ended(run.wait_with_output().expect("schism ends"));
    shell.judged(&["lab", "down", "--name", LAB]).code(0);
    altered.code(0);
    ran.code(1).says("diverged").says("raft index").says("n3");
    root::assert_nothing_left(shell.path());
}

mod nightly {

    use super::*;

    #[test]
    #[ignore = "needs root, sshd, nft and etcd"]
    fn etcd_passes_every_workload_under_faults() {
        let _alone = root::alone(&["etcd"]);
        let shell = Shell::new();
        for workload in [
            "list-append",
            "rw-register",
            "set",
            "lock",
            "election",
            "watch",
        ] {
            let faults = ["--faults", "partition,kill,pause", "--time", "12s"];
            run(&shell, workload, &faults).code(0).says("PASS");
            let revisions = shell.path().join("runs/latest/revisions.jsonl");
            let revisions =
                std::fs::read_to_string(revisions).expect("the run logs etcd revisions");
            assert!(revisions.lines().count() > 50, "{workload}: {revisions}");
        }
        root::assert_nothing_left(shell.path());
    }

    #[test]
    #[ignore = "needs root, sshd, nft and etcd"]
    fn two_clients_write_under_one_etcd_lock_unless_writes_are_fenced() {
        let _alone = root::alone(&["etcd"]);
        let shell = Shell::new();
        let pauses = ["--faults", "pause", "--time"];
        let fenced = ["20s", "--set", "workloads.lock.fenced=true"];
        run(&shell, "lock", &[&pauses[..], &fenced].concat())
            .code(0)
            .says("PASS");
        // With `--fail-fast`, the run stops at the first violation, so the long time limit does not slow the test down.
        let unfenced = ["90s", "--fail-fast", "--set", "workloads.lock.fenced=false"];
        run(&shell, "lock", &[&pauses[..], &unfenced].concat())
            .code(1)
            .says("two clients wrote under one lock");
        root::assert_nothing_left(shell.path());
    }

    /// Finds etcd's issue 15271. A member loads a snapshot if it lags by more than 5,000 entries, and its watches then go back.
    #[test]
    #[ignore = "needs root, sshd, nft and etcd 3.4.23"]
    fn an_etcd_watch_goes_back_when_its_member_loads_a_snapshot() {
        let _alone = root::alone(&["etcd"]);
        needs_known_bugs();
        let shell = Shell::new();
        let config = "
target: { adapter: etcd, snapshot_count: 100 }
cluster: { lab: 3 }
workload: watch
run: { time: 45s, rate: 5000/s, concurrency: 24, op_timeout: 1s }
schedule:
  script:
    - { at: 4s, inject: partition@n3, for: 33s }
";
        shell.write("schism.yaml", config);
        shell.judged(&["run"]).code(1).says("nonmonotonic-poll");
        root::assert_nothing_left(shell.path());
    }
}
