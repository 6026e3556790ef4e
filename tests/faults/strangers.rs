//! Tests runs beside an etcd that somebody else has set up in a kept lab: faults must meet its traffic wherever that goes, and a run
//! that is to start its own servers must not take that etcd for them.

use std::{process::Stdio, time::Duration};

use super::{
    Lab,
    health::{read, write_adapter},
    root,
};
use crate::support::{Shell, eventually};

const PATIENCE: Duration = Duration::from_secs(60);

/// Starts etcd on three nodes. Its members listen at all addresses, and reach each other at `peers`.
fn start_etcd(lab: &Lab<'_>, peers: [&str; 3]) {
    let url = |n: usize| format!("http://{}:2380", peers[n - 1]);
    let all = [1, 2, 3].map(|n| format!("n{n}={}", url(n))).join(",");
    for n in 1..=3 {
        let start = format!(
            "setsid etcd --name n{n} --data-dir /var/lib/theirs --listen-client-urls http://0.0.0.0:2379 \
             --advertise-client-urls http://n{n}:2379 --listen-peer-urls http://0.0.0.0:2380 \
             --initial-advertise-peer-urls '{}' --initial-cluster '{all}' </dev/null >/dev/null 2>&1 &",
            url(n)
        );
        lab.ssh(&format!("n{n}"), &[&start]);
    }
    assert!(eventually(PATIENCE, || etcdctl(lab, "n2", "put theirs 0") == "OK\n"));
}

fn etcdctl(lab: &Lab<'_>, node: &str, words: &str) -> String {
    lab.ssh(node, &[&format!("ETCDCTL_API=3 etcdctl {words}")])
}

/// Injects a fault into the supervised etcd. Returns whether it was verified and how, and what `during` returns then.
fn strike<T>(
    lab: &Lab<'_>,
    fault: &str,
    more: &str,
    during: impl FnOnce() -> T,
) -> (bool, String, T) {
    let config = format!(
        "target: etcd\ncluster: {{ lab: {}, supervised: {{ restarts: true, allow_faults: true }}, {more} }}\n\
         run: {{ time: 5m, rate: 20/s, op_timeout: 1s }}\n\
         schedule: {{ script: [{{ at: 1s, inject: {fault}, for: 4m }}] }}\n",
        lab.name
    );
    lab.shell.write("schism.yaml", &config);
    let runs = lab.shell.path().join("runs");
    let _ = std::fs::remove_dir_all(&runs);
    let mut run = lab.shell.command(&["run", "--progress", "none"]);
    let mut run = run.stdout(Stdio::null()).spawn().expect("it starts");
    let step = || {
        let record = std::fs::read_to_string(runs.join("latest/faults.jsonl")).ok()?;
        let mut events = record
            .lines()
            .flat_map(serde_json::from_str::<serde_json::Value>);
        events.find(|event| event["step"] == "verify")
    };
    let seen = eventually(PATIENCE, || step().is_some()).then(during);
    let process = rustix::process::Pid::from_child(&run);
    rustix::process::kill_process(process, rustix::process::Signal::INT).expect("it runs");
    run.wait().expect("it ends");
    let step = step().expect("the fault was injected");
    let detail = step["detail"].as_str().expect("a text").to_owned();
    (step["ok"] == true, detail, seen.expect("in time"))
}

/// Returns whether n2 learns of a write on n1.
fn n2_learns(lab: &Lab<'_>) -> bool {
    assert!(eventually(PATIENCE, || etcdctl(lab, "n1", "put theirs 1") == "OK\n"));
    let has_it = || etcdctl(lab, "n2", "get --consistency s theirs") == "theirs\n1\n";
    eventually(Duration::from_secs(2), has_it)
}

#[test]
#[ignore = "needs root, sshd, nft and etcd"]
fn a_partition_cuts_the_other_addresses_of_a_node() {
    let _alone = root::alone(&["etcd", "etcdctl"]);
    let shell = Shell::new();
    let lab = Lab::up(&shell, "cards", "3");
    for n in 1..=3 {
        let add =
            format!("ip addr add 10.78.0.{n}/24 dev eth0; ip addr add fd78::{n}/64 dev eth0 nodad");
        lab.ssh(&format!("n{n}"), &[&add]);
    }
    start_etcd(&lab, ["10.78.0.1", "[fd78::2]", "10.78.0.3"]);
    let (verified, how, learnt) = strike(&lab, "partition@n2", "", || n2_learns(&lab));
    assert!(
        verified && how.contains("connections of the servers"),
        "{how}"
    );
    assert!(!learnt);
}

#[test]
#[ignore = "needs root, sshd, nft, etcd and python3"]
fn a_fault_that_a_proxy_leads_around_is_not_verified_until_its_address_is_named() {
    let _alone = root::alone(&["etcd", "etcdctl", "python3"]);
    let shell = Shell::new();
    let lab = Lab::up(&shell, "proxy", "3");
    let beside =
        |words: &[&str]| shell.command(&[&["lab", "run", "--name", &lab.name], words].concat());
    let added = beside(&["ip", "addr", "add", "10.77.0.200/24", "dev", "br0"]).status();
    assert!(added.expect("it starts").success());
    shell.write("proxy.py", include_str!("files/proxy.py"));
    let mut proxy = beside(&["python3", "proxy.py", "10.77.0.200", "10.77.0.2", "2380"]);
    let mut proxy = proxy.stdin(Stdio::piped()).spawn().expect("it starts");
    start_etcd(&lab, ["10.77.0.1", "10.77.0.200", "10.77.0.3"]);

    for fault in ["partition@n2", "{ packets: { at: n2, delay: 50ms } }"] {
        let (verified, how, ()) = strike(&lab, fault, "", || ());
        let way = "went around it: n1 reaches n2 through 10.77.0.200:2380";
        assert!(!verified && how.contains(way), "{how}");
        assert!(read(&shell, "report.html").contains("reaches n2 through 10.77.0.200:2380"));
    }
    let named = "addresses: { n2: [10.77.0.200] }";
    let (verified, how, learnt) = strike(&lab, "partition@n2", named, || n2_learns(&lab));
    assert!(verified && !learnt, "{how}");
    for (addresses, why) in [
        ("{ n9: [10.1.1.1] }", "no node \"n9\""),
        ("{ n2: [127.0.0.1] }", "from itself"),
    ] {
        let set = format!("cluster.addresses={addresses}");
        shell.schism(&["run", "--set", &set]).code(2).says(why);
    }
    proxy.wait().expect("the proxy ends with its input");
}

#[test]
#[ignore = "needs root, sshd, nft, etcd and python3"]
fn a_taken_port_ends_the_run_before_any_write() {
    let _alone = root::alone(&["etcd", "etcdctl", "/usr/bin/python3"]);
    let shell = Shell::new();
    let lab = Lab::up(&shell, "taken", "3");
    let refused = |words: &[&str], why: &str| {
        let said = shell.schism(&[words, &["--lab", &lab.name]].concat());
        said.code(4).says(why).says("supervised").says("--at");
    };
    let listen = |port: u16| {
        let listen = format!(
            "setsid python3 -m http.server {port} </dev/null >/dev/null 2>&1 & echo $! >/run/stranger
             until bash -c ': </dev/tcp/127.0.0.1/{port}' 2>/dev/null; do sleep 0.1; done"
        );
        lab.ssh("n2", &["timeout", "60", "sh", "-c", &listen]);
    };
    listen(7000);
    write_adapter(&shell, "none");
    for command in [&["run"][..], &["adapter", "test"]] {
        refused(
            &[command, &["flawed.yaml"]].concat(),
            "n2: port 7000 is taken",
        );
    }
    listen(2380);
    refused(&["run", "etcd"], "n2: port 2380 is taken");
    lab.ssh("n2", &["kill -9 $(cat /run/stranger)"]);

    start_etcd(&lab, ["10.77.0.1", "10.77.0.2", "10.77.0.3"]);
    for command in ["run", "doctor", "hunt"] {
        refused(&[command, "etcd"], "n3: port 2379 is taken by process");
    }
    let all = etcdctl(&lab, "n1", "get --prefix --write-out fields ''");
    assert!(all.contains("\"Revision\" : 2\n"), "{all}");
}
