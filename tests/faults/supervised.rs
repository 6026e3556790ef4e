//! Tests faults on servers that schism did not start. The tests start them in a kept lab: etcd under systemd, and Redis under a loop.

use std::{path::Path, process::Command, time::Duration};

use serde_json::Value;

use super::{Lab, killed_once_verified, root, tables};
use crate::support::{Shell, eventually};

const NODES: [&str; 3] = ["n1", "n2", "n3"];
const PATIENCE: Duration = Duration::from_secs(60);

/// Starts systemd on a node, with the unit `db`. $1 is the name of the node, and $2 that of a control group. Only process 1 can be
/// the system's manager, so this is a user's manager, which takes the place of the other for `systemctl`.
const SYSTEMD: &str = r#"
set -e
at() { getent ahostsv4 "$1" | { read -r address _; echo "http://$address"; }; }
me=$(at "$1")
export XDG_RUNTIME_DIR=/run/manager SYSTEMD_UNIT_PATH=/run/units
mkdir -p /run/systemd/system /run/units /run/manager /run/groups
printf '[Unit]\n' >/run/units/idle.target
cat >/run/units/db.service <<END
[Unit]
DefaultDependencies=no
[Service]
Restart=always
StandardOutput=append:/var/log/db.log
ExecStart=$(command -v etcd) --name $1 --data-dir /var/lib/db --heartbeat-interval 50 --election-timeout 500 \
  --listen-client-urls $me:2379 --advertise-client-urls $me:2379 --listen-peer-urls $me:2380 --initial-advertise-peer-urls $me:2380 \
  --initial-cluster n1=$(at n1):2380,n2=$(at n2):2380,n3=$(at n3):2380
END
echo 'panic: long before the run' >/var/log/db.log
mount -t cgroup2 none /run/groups
mkdir -p "/run/groups/$2/$1"
echo $$ >"/run/groups/$2/$1/cgroup.procs"
umount /run/groups
setsid unshare --cgroup --mount sh -c 'mount -t cgroup2 none /sys/fs/cgroup && exec /lib/systemd/systemd --user --unit idle.target' \
  </dev/null >/run/manager.log 2>&1 &
ln -s /run/manager/systemd/private /run/systemd/private
n=0
until systemctl start db 2>/dev/null; do
  [ $((n += 1)) -le 200 ] || { cat /run/manager.log; exit 1; }
  sleep 0.1
done
echo started
"#;

/// Removes the empty control groups of these tests, also those that a killed test has left.
struct Groups;

impl Drop for Groups {
    fn drop(&mut self) {
        let remove = r#"for group in /sys/fs/cgroup/schism-systemd-* /sys/fs/cgroup/*/schism-systemd-*; do
            grep -qsx 'populated 0' "$group/cgroup.events" && find "$group" -depth -type d -delete; done"#;
        let _ = Command::new("sh").args(["-c", remove]).status();
    }
}

/// Starts etcd under systemd on three nodes, and gives it data.
fn under_systemd(shell: &Shell) -> Lab<'_> {
    let lab = Lab::up(shell, "systemd", "3");
    let unique = shell.path().file_name().expect("a name").to_string_lossy();
    let group = format!("schism-systemd-{unique}");
    for node in NODES {
        assert_eq!(
            lab.ssh(node, &["sh", "-c", SYSTEMD, "sh", node, &group]),
            "started\n"
        );
    }
    assert!(eventually(PATIENCE, || etcdctl(&lab, "put theirs kept") == "OK\n"));
    lab
}

fn etcdctl(lab: &Lab<'_>, words: &str) -> String {
    lab.ssh(
        "n1",
        &[&format!(
            "ETCDCTL_API=3 etcdctl --endpoints n1:2379 {words}"
        )],
    )
}

/// Writes `schism.yaml`. The faults come one after the other, and last three seconds each.
fn configure(lab: &Lab<'_>, target: &str, supervised: &str, faults: &[&str]) {
    let lines = faults
        .iter()
        .enumerate()
        .map(|(i, fault)| format!("{{ at: {}s, inject: {fault}, for: 3s }}", 3 + 6 * i));
    let schedule = match faults {
        [] => String::new(),
        _ => format!(
            "schedule: {{ script: [{}] }}",
            Vec::from_iter(lines).join(", ")
        ),
    };
    let (name, time) = (&lab.name, 5 + 6 * faults.len());
    let config = format!(
        "target: {target}\ncluster: {{ lab: {name}, supervised: {{ {supervised} }} }}\n\
         run: {{ time: {time}s, rate: 100/s, op_timeout: 1s, fail_on_leads: true }}\n{schedule}\n"
    );
    lab.shell.write("schism.yaml", &config);
}

fn latest(shell: &Shell, name: &str) -> String {
    std::fs::read_to_string(shell.path().join("runs/latest").join(name)).unwrap_or_default()
}

/// Checks that the latest run saw each of these faults take effect, and end.
#[track_caller]
fn assert_verified(shell: &Shell, faults: &[&str]) {
    let text = latest(shell, "faults.jsonl");
    let events = text
        .lines()
        .map(|line| serde_json::from_str::<Value>(line).expect("JSON"));
    let mut done = Vec::from_iter(events.filter(|event| event["ok"] == true));
    // A slow probe may end after that of the next fault.
    done.sort_by_key(|event| event["fault"].as_u64());
    for step in ["verify", "heal-verify"] {
        let kinds = done.iter().filter(|event| event["step"] == step);
        let kinds = Vec::from_iter(kinds.filter_map(|event| event["kind"].as_str()));
        assert_eq!(kinds, faults, "{step}: {text}");
    }
}

/// Checks that etcd runs, has only its owner's data, and that schism has left no partition.
#[track_caller]
fn is_as_before(lab: &Lab<'_>) {
    assert_eq!(etcdctl(lab, "get --prefix ''"), "theirs\nkept\n");
    assert!(!tables(lab).contains("schism"));
    for node in NODES {
        assert_eq!(lab.ssh(node, &["systemctl is-active db"]), "active\n");
    }
}

#[test]
#[ignore = "needs root, sshd, nft, etcd and systemd"]
fn etcd_under_systemd_takes_each_fault_and_keeps_its_data() {
    let _alone = root::alone(&["etcd", "etcdctl", "systemctl"]);
    let (shell, _groups) = (Shell::new(), Groups);
    let lab = under_systemd(&shell);
    let faults = ["partition", "packets", "pause", "kill", "clock"];
    configure(&lab, "etcd", "unit: db", &[]);
    shell.schism(&["run"]).code(2).says("allow_faults");
    configure(&lab, "etcd", "unit: db, allow_faults: false", &faults);
    shell.schism(&["run"]).code(2).says("allow_faults");
    configure(&lab, "etcd", "unit: other, allow_faults: true", &faults);
    shell
        .schism(&["doctor", "schism.yaml"])
        .code(4)
        .says("the unit other has no main process");
    let allowed = "unit: db, log: /var/log/db.log, allow_faults: true";
    configure(&lab, "etcd", allowed, &["corrupt"]);
    shell
        .schism(&["run"])
        .code(2)
        .says("schism did not start etcd");

    configure(&lab, "etcd", allowed, &faults);
    shell.judged(&["run"]).code(0).says("(etcd)");
    assert_verified(&shell, &faults);
    let log = latest(&shell, "nodes/n1/server.log");
    assert!(!log.is_empty() && !log.contains("long before"), "{log}");
    is_as_before(&lab);
    assert!(!lab.ssh("n1", &["ls /run"]).contains("supervised"));
}

#[test]
#[ignore = "needs root, sshd, nft, etcd and systemd"]
fn a_unit_that_a_killed_run_has_stopped_is_started_again() {
    let _alone = root::alone(&["etcd", "etcdctl", "systemctl"]);
    let (shell, _groups) = (Shell::new(), Groups);
    let lab = under_systemd(&shell);
    configure(
        &lab,
        "etcd",
        "unit: db, stop: systemctl stop db, allow_faults: true",
        &[],
    );
    let script = "schedule={ script: [{ at: 1s, inject: kill@n2, for: 100s }] }";
    killed_once_verified(
        &shell,
        &[
            "run",
            "--time",
            "2m",
            "--set",
            script,
            "--set",
            "cluster.lease=10m",
        ],
    );
    assert_ne!(lab.ssh("n2", &["systemctl is-active db"]), "active\n");
    shell
        .schism(&["heal"])
        .code(0)
        .says("healed and verified")
        .says("removed schism_");
    is_as_before(&lab);
    assert!(!lab.ssh("n2", &["ls /run /var/lib"]).contains("supervised"));
}

const REDIS: &str = "redis-server --protected-mode no --dir /var/tmp --appendonly yes --appendfsync always --pidfile /run/db.pid --logfile /var/tmp/db.log";

mod nightly {

    use super::*;

    #[test]
    #[ignore = "needs root, sshd, nft, python3 and redis-server"]
    fn an_adapter_takes_faults_under_any_supervisor_and_a_crash_is_found() {
        let _alone = root::alone(&["redis-server", "redis-cli", "python3"]);
        let shell = Shell::new();
        let program = Path::new(env!("CARGO_MANIFEST_DIR")).join("examples/adapters/redis.py");
        std::fs::copy(program, shell.path().join("redis.py")).expect("the example");
        shell.write(
            "mine.yaml",
            "adapter: mine\nport: 6379\nstdio: python3 redis.py\n",
        );
        let lab = Lab::up(&shell, "loop", "1");
        let answers = || lab.ssh("n1", &["redis-cli ping"]) == "PONG\n";
        let passes = |supervised: &str, faults: &[&str]| {
            configure(
                &lab,
                "mine.yaml",
                &format!("{supervised}, log: /var/tmp/db.log, allow_faults: true"),
                faults,
            );
            assert!(eventually(PATIENCE, answers));
            shell.judged(&["run"]).code(0);
            assert_verified(&shell, faults);
        };

        // Nothing starts this server again, except the user's command.
        let start = format!("{REDIS} --daemonize yes");
        lab.ssh("n1", &[&start]);
        passes(
            &format!("start: '{start}', pid_file: /run/db.pid"),
            &["kill"],
        );
        lab.ssh("n1", &["redis-cli shutdown"]);

        let looping = format!(
            "setsid sh -c 'while :; do {REDIS}; sleep 0.1; done' </dev/null >/dev/null 2>&1 &"
        );
        lab.ssh("n1", &[&looping]);
        passes("restarts: true", &["kill", "pause", "clock"]);
        assert!(latest(&shell, "faults.jsonl").contains("had already ended"));

        let supervised = "restarts: true, log: /var/tmp/db.log";
        configure(&lab, "mine.yaml", supervised, &[]);
        let before = latest(&shell, "meta.json");
        std::thread::scope(|scope| {
            let run = scope.spawn(|| shell.schism(&["run", "--time", "10s", "--faults", "none"]));
            let works = || {
                latest(&shell, "meta.json") != before && !latest(&shell, "history.jsonl").is_empty()
            };
            assert!(eventually(PATIENCE, works));
            lab.ssh("n1", &["kill -9 $(cat /run/db.pid)"]);
            run.join().expect("no panic").code(1);
        });
        assert!(latest(&shell, "verdict.json").contains("\"crashed\""));
    }
}
