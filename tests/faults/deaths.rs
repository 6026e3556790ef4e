//! Tests that nodes return to their earlier state if schism is killed by SIGKILL, at any moment and under every kind of fault.
//! Either `schism heal` heals the nodes, or they heal themselves when their lease expires. A node's lease expires if the node has
//! not heard from schism for a set time.

use std::{
    process::{Child, Stdio},
    time::{Duration, Instant},
};

use crate::{
    faults::{Lab, root},
    support::{Shell, eventually},
};

/// The lease in these tests: if a node has no contact with schism for this time, it heals its faults. The default is longer.
const LEASE: &str = "3s";

/// A script that prints everything on a node that faults can change: packet filter, packet queues, mounts, processes (without
/// those of the database), schism's files, and frozen cgroups. It leaves out what changes without a fault, such as counters,
/// pids, and the mount option `uuid`. The listener for a server's syncs belongs to the database while a server runs under its filter.
const STATE: &str = r#"
filters() { grep -s Seccomp_filters "/proc/$1/status"; }
is_filtered() { pid=$(pgrep -xn etcd) && [ "$(filters "$pid")" != "$(filters self)" ]; }
nft list ruleset | sed 's/counter packets [0-9]* bytes [0-9]*/counter/' |
  grep -v '^table ip6* \(mangle\|raw\|filter\) {$\|^[[:space:]]chain [A-Z]* {$\|policy accept;$\|^[[:space:]]*}$\|^$'
for save in iptables-save ip6tables-save; do $save 2>/dev/null | grep '^-' | grep -v '^-P'; done
tc qdisc show
grep -v ' /proc/\| /sys/' /proc/self/mounts | sed 's/,uuid=[a-z]*//'
for p in /proc/[0-9]*; do
  words=$(tr '\0' ' ' <$p/cmdline 2>/dev/null)
  case $words in
    ''|etcd*|'sh -c '*|/bin/sh*|sshd*|*sshd:*|*/sshd\ *) ;;
    *'node fuse listen ') is_filtered || echo "process $words" ;;
    *) echo "process $words" ;;
  esac
done
find /run/schism /var/tmp /tmp -name '*schism*' 2>/dev/null
cat /sys/fs/cgroup/freezer/schism*/freezer.state 2>/dev/null
cat /proc/sys/net/ipv4/ip_forward
true
"#;

/// Returns the state of all nodes.
fn state(lab: &Lab<'_>) -> String {
    ["n1", "n2", "n3"]
        .map(|node| format!("{node}:\n{}", lab.ssh(node, &["sh", "-c", STATE])))
        .concat()
}

fn start(shell: &Shell, lab: &Lab<'_>, faults: &str, time: &str) -> Child {
    shell
        .command(&[
            "run", "etcd", "--lab", &lab.name, "--faults", faults, "--time", time, "--rate",
            "100/s",
        ])
        .env("SCHISM_CLUSTER__LEASE", LEASE)
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()
        .expect("the program starts")
}

fn kill(mut child: Child) {
    let ended = child.try_wait().expect("the status can be read");
    assert_eq!(ended, None, "the run ended before it was killed");
    child.kill().expect("schism can be killed");
    child.wait().expect("schism ends");
}

/// Removes the line for schism's own folder from a state, because the empty folder may remain on a node. Keeps the lines for any
/// files in the folder, because those must not remain.
fn without_folder(state: &str) -> String {
    state
        .lines()
        .filter(|line| *line != "/run/schism")
        .map(|line| format!("{line}\n"))
        .collect()
}

/// Checks that the nodes return to their earlier state by themselves.
#[track_caller]
fn heals_by_itself(lab: &Lab<'_>, before: &str, what: &str) {
    let began = Instant::now();
    let mut now = String::new();
    let healed = eventually(Duration::from_secs(100), || {
        now = state(lab);
        without_folder(&now) == before
    });
    let processes = |node| lab.ssh(node, &["ps", "-eo", "pid,ppid,stat,etime,args"]);
    assert!(
        healed,
        "{what} left something behind.\nbefore:\n{before}\nnow:\n{now}\n{}",
        ["n1", "n2", "n3"].map(processes).concat()
    );
    println!(
        "{what}: healed {:?} after schism was killed",
        began.elapsed()
    );
}

/// Returns the faults that are possible with etcd in this lab.
fn possible(shell: &Shell, lab: &Lab<'_>) -> Vec<String> {
    let listed = shell.schism(&["list", "faults", "etcd", "--lab", &lab.name, "--json"]);
    let listed: serde_json::Value = serde_json::from_str(&listed.code(0).out).expect("JSON");
    listed["faults"]
        .as_array()
        .expect("a list")
        .iter()
        .filter(|fault| fault["possible"] == true)
        .map(|fault| fault["fault"].as_str().expect("a name").to_owned())
        .collect()
}

/// Kills runs at random moments. Returns the total number of faults that the runs injected before they were killed.
fn kill_again_and_again(seed: u64, kills: u64) -> usize {
    let shell = Shell::new();
    let lab = Lab::up(&shell, &format!("kills{seed}"), "3");
    let before = state(&lab);
    let (mut random, mut injected) = (0x5eed_u64 + seed, 0);
    for i in 0..kills {
        let run = start(&shell, &lab, "all", "15s");
        random = random
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1_442_695_040_888_963_407);
        let (early, wait) = (i % 5 == 4, Duration::from_millis((random >> 33) % 6_000));
        // Kill most runs only after they have deployed everything.
        let history = shell.path().join("runs/latest/history.jsonl");
        let old = std::fs::canonicalize(&history).ok();
        let working = || history.exists() && std::fs::canonicalize(&history).ok() != old;
        assert!(early || eventually(Duration::from_secs(120), working));
        std::thread::sleep(wait);
        kill(run);
        let record = std::fs::read_to_string(shell.path().join("runs/latest/faults.jsonl"));
        injected += record.unwrap_or_default().matches("\"inject\"").count();
        if i % 2 == 0 {
            heals_by_itself(&lab, &before, &format!("kill {i}"));
        }
        let healed = shell.schism(&["heal"]);
        // Wait again after `heal`, because an action that was running on a node, such as a rolling restart, may still have to
        // finish.
        heals_by_itself(&lab, &before, &format!("kill {i} and {healed:?}"));
    }
    injected
}

/// A script that replaces schism on a node with another program. If that program is ever run, it creates `/var/lib/foreign`.
const FOREIGN: &str = r#"
umount /usr/lib/schism/schism
printf '#!/bin/sh\necho run >/var/lib/foreign\necho pong\n' >/usr/lib/schism/schism
chmod 755 /usr/lib/schism/schism
"#;

/// Each node has a timer that heals its faults when the lease expires. With disk faults, these timers start before the database
/// does. The lease is too long to expire during this test, so only schism can end the timers.
#[test]
#[ignore = "needs root, sshd, nft and etcd"]
fn a_run_that_fails_before_its_first_call_ends_its_timers() {
    let _alone = root::alone(&["etcd"]);
    let shell = Shell::new();
    let lab = Lab::up(&shell, "early", "3");
    lab.ssh("n2", &["mount", "--bind", "/bin/false", "/usr/bin/etcd"]);
    let before = state(&lab);
    let run = shell
        .command(&["run", "etcd", "--lab", &lab.name, "--faults", "disk"])
        .env("SCHISM_CLUSTER__LEASE", "600s")
        .output()
        .expect("the program starts");
    assert_eq!(run.status.code(), Some(4), "{run:?}");
    let ledger = std::fs::read_to_string(shell.path().join("runs/latest/ledger.jsonl"));
    assert!(ledger.expect("a ledger").contains("fuse"), "{run:?}");
    assert_eq!(without_folder(&state(&lab)), before);
}

mod nightly {

    use super::*;

    #[test]
    #[ignore = "needs root, sshd, nft and etcd"]
    fn under_each_fault_the_nodes_heal_within_the_lease() {
        let _alone = root::alone(&["etcd"]);
        let shell = Shell::new();
        let lab = Lab::up(&shell, "deaths", "3");
        let before = state(&lab);
        let faults = possible(&shell, &lab);
        assert!(faults.len() >= 3, "{faults:?}");
        // The test of each fault takes a while. So by default, the test covers just the most common faults. It covers all faults if
        // `SCHISM_PROPERTY_FAULT` is `all`. The variable may also list faults, separated by commas.
        let only = std::env::var("SCHISM_PROPERTY_FAULT");
        let only = only.as_deref().unwrap_or("partition,kill,pause");
        let chosen: Vec<String> = match only {
            "all" => faults.clone(),
            listed => listed.split(',').map(str::to_owned).collect(),
        };
        for fault in chosen {
            assert!(faults.contains(&fault), "{fault} is none of {faults:?}");
            let run = start(&shell, &lab, &fault, "25s");
            let record = shell.path().join("runs/latest/faults.jsonl");
            let bites = || {
                let text = std::fs::read_to_string(&record).unwrap_or_default();
                let of_it = |line: &&str| line.contains(&format!("\"kind\":\"{fault}\""));
                text.lines()
                    .filter(of_it)
                    .any(|line| line.contains("\"verify\"") && line.contains("\"ok\":true"))
            };
            let bitten = eventually(Duration::from_secs(90), bites);
            kill(run);
            assert!(
                bitten,
                "no probe confirmed that {fault} took effect: {:?}",
                std::fs::read_to_string(&record)
            );
            heals_by_itself(&lab, &before, &fault);
            shell.schism(&["heal"]).code(0);
            assert_eq!(state(&lab), before, "after heal of {fault}");
        }
    }

    #[test]
    #[ignore = "needs root, sshd, nft and etcd"]
    fn killed_at_any_moment_nothing_is_left_behind() {
        let _alone = root::alone(&["etcd"]);
        let kills: u64 = std::env::var("SCHISM_PROPERTY_KILLS")
            .map(|n| n.parse().expect("SCHISM_PROPERTY_KILLS is a number"))
            .unwrap_or(4);
        // The test waits most of the time, so it uses several labs at once.
        const LABS: u64 = 3;
        let injected: usize = std::thread::scope(|scope| {
            let labs: Vec<_> = (0..LABS)
                .map(|lab| scope.spawn(move || kill_again_and_again(lab, kills.div_ceil(LABS))))
                .collect();
            labs.into_iter()
                .map(|lab| {
                    lab.join()
                        .unwrap_or_else(|panic| std::panic::resume_unwind(panic))
                })
                .sum()
        });
        println!("{injected} faults had been injected before {kills} kills");
        assert!(
            injected as u64 >= kills / 2,
            "only {injected} faults were injected in {kills} killed runs"
        );
    }

    #[test]
    #[ignore = "needs root, sshd, nft and etcd"]
    fn a_program_that_was_sent_to_the_nodes_is_gone_whenever_schism_dies() {
        let _alone = root::alone(&["etcd"]);
        let shell = Shell::new();
        let lab = Lab::up(&shell, "sent", "3");
        for node in ["n1", "n2", "n3"] {
            lab.ssh(node, &["sh", "-c", FOREIGN]);
        }
        let before = state(&lab);
        let sent = |node: &str| lab.ssh(node, &["sh", "-c", "ls /var/tmp; true"]);
        let all_sent = || {
            ["n1", "n2", "n3"]
                .iter()
                .all(|n| sent(n).contains("schism-helper-"))
        };

        // Kill schism while it copies its program to the nodes. The run has not recorded any faults yet, so the only cleanup timer
        // on a node is the one that removes the copy.
        let run = start(&shell, &lab, "cpu", "60s");
        assert!(eventually(Duration::from_secs(120), || sent("n1")
            .contains("schism-helper-")));
        kill(run);
        heals_by_itself(&lab, &before, "a death while the program is sent");

        // Kill schism while a fault is in force. By then, each node has a timer that belongs to the run, and this timer removes the
        // copy.
        let faulty = || {
            let run = start(&shell, &lab, "cpu", "60s");
            assert!(
                eventually(Duration::from_secs(200), all_sent),
                "nothing was sent"
            );
            let record = shell.path().join("runs/latest/faults.jsonl");
            let injected = || {
                let record = std::fs::read_to_string(&record).unwrap_or_default();
                record.contains("\"step\":\"verify\"")
            };
            assert!(
                eventually(Duration::from_secs(120), injected),
                "no fault was injected"
            );
            kill(run);
        };
        faulty();
        heals_by_itself(&lab, &before, "a death under a fault");
        // The run's record on this machine does not say that the nodes have healed themselves, so `heal` heals the faults again. To
        // do so, `heal` copies the program to the nodes once more. This new copy must be removed too.
        shell.schism(&["heal"]).code(0);
        heals_by_itself(&lab, &before, "a death under a fault and heal");
        std::fs::remove_file(shell.path().join("runs/latest/faults.jsonl")).expect("file exists");

        // This time, run `heal` right after the kill, before the nodes heal themselves. `heal` must remove the copy at once.
        faulty();
        assert!(all_sent(), "the program was removed before `heal` ran");
        shell.schism(&["heal"]).code(0);
        assert!(
            !["n1", "n2", "n3"]
                .iter()
                .any(|n| sent(n).contains("schism-helper-"))
        );
        heals_by_itself(&lab, &before, "a death and heal");
        for node in ["n1", "n2", "n3"] {
            let ran = lab.ssh(node, &["sh", "-c", "cat /var/lib/foreign; true"]);
            assert_eq!(ran, "", "a program that is not ours was run on {node}");
        }
    }
}
