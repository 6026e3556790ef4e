//! Tests faults of one port and of the clients' link. The calls of the run and the nodes' own tools show what they hit.

use std::{collections::BTreeMap, time::Duration};

use serde_json::{Value, json};

use super::{Lab, killed_once_verified, root};
use crate::support::{Shell, eventually};

/// Makes a run with this script in which all faults are verified and healed. Returns the facts of each fault.
fn run(shell: &Shell, config: &str, script: &[&str]) -> Vec<Value> {
    let script = script.join(", ");
    let config = format!("{{ {config}, schedule: {{ script: [{script}] }} }}");
    shell.write("schism.yaml", &config);
    shell.judged(&["run"]).code(0);
    let steps = shell.records("faults.jsonl");
    assert!(steps.iter().all(|it| it["ok"] == true), "{steps:#?}");
    let injections = steps.iter().filter(|it| it["step"] == "inject");
    injections.map(|it| it["facts"].clone()).collect()
}

/// Returns the calls that began and ended while a fault was in force, each with whether it succeeded, and its milliseconds.
fn calls_during(shell: &Shell, fault: u64) -> Vec<(bool, u64)> {
    let (steps, time) = (shell.records("faults.jsonl"), |it: &Value| {
        it.as_u64().expect("a time")
    });
    let step = |name| {
        steps
            .iter()
            .find(|it| it["fault"] == fault && it["step"] == name)
            .expect(name)
    };
    let in_force = time(&step("inject")["until"])..time(&step("heal")["time"]);
    let (mut open, mut calls) = (BTreeMap::new(), Vec::new());
    for event in shell.records("history.jsonl") {
        let (process, now) = (event["process"].to_string(), time(&event["time"]));
        if !in_force.contains(&now) {
            continue;
        } else if event["type"] == "invoke" {
            open.insert(process, now);
        } else if let Some(began) = open.remove(&process) {
            calls.push((event["type"] == "ok", (now - began) / 1_000_000));
        }
    }
    assert!(!calls.is_empty(), "no operation during fault {fault}");
    calls
}

#[test]
#[ignore = "needs root, sshd, nft, iptables and etcd"]
fn the_clients_of_a_single_server_are_delayed_and_reset_and_the_login_is_not() {
    let (_alone, shell) = (root::alone(&["etcd"]), Shell::new());
    let facts = run(
        &shell,
        "target: etcd, cluster: { lab: 1 }, run: { time: 7s, rate: 30/s, availability: total }",
        &[
            "{ at: 500ms, inject: { packets: { delay: 100ms, clients: true } }, for: 2s }",
            "{ at: 4s, inject: { partition: { how: reject, clients: only, ports: [22, 2379] } }, for: 1500ms }",
        ],
    );
    let fact = json!({ "clients": ["n1"], "only_clients": true, "ports": [2379] });
    assert_eq!(facts, [fact.clone(), fact]);
    let (delayed, reset) = (calls_during(&shell, 0), calls_during(&shell, 1));
    assert!(delayed.iter().all(|it| !it.0 || it.1 >= 200), "{delayed:?}");
    assert!(delayed.iter().any(|it| it.0), "{delayed:?}");
    // A call on a silent connection would not have ended yet.
    assert!(reset.iter().all(|it| !it.0), "{reset:?}");
}

mod nightly {
    use super::*;

    #[test]
    #[ignore = "needs root, sshd, nft, iptables and etcd"]
    fn a_fault_at_a_port_that_its_links_do_not_use_is_not_verified() {
        let (_alone, shell) = (root::alone(&["etcd"]), Shell::new());
        let faults = [
            ("partition: { at: n2, ports: [9999] }", false),
            ("packets: { at: n2, delay: 100ms, ports: [2379] }", false),
            ("partition: { at: n2, clients: only, ports: [9999] }", false),
            ("partition: { at: n2, clients: only, ports: [2380] }", false),
            ("partition: { at: n2, clients: true, ports: [2379] }", true),
            ("partition: { at: n2, ports: [2380, 9999] }", true),
        ];
        let script = faults.iter().zip((1..).step_by(4));
        let script = script
            .map(|((fault, _), at)| format!("{{ at: {at}s, inject: {{ {fault} }}, for: 2s }}"));
        let config = format!(
            "{{ target: etcd, cluster: {{ lab: 3 }}, run: {{ time: 26s, rate: 30/s }}, schedule: {{ script: [{}] }} }}",
            Vec::from_iter(script).join(", ")
        );
        shell.write("schism.yaml", &config);
        shell.schism(&["run"]).code(3);
        let steps = shell.records("faults.jsonl");
        let verified = steps.iter().filter(|it| it["step"] == "verify");
        assert_eq!(
            Vec::from_iter(verified.map(|it| it["ok"] == true)),
            faults.map(|it| it.1),
            "{steps:#?}"
        );
    }

    #[test]
    #[ignore = "needs root, sshd, nft, iptables and etcd"]
    fn a_drawn_port_is_that_of_the_peers_and_the_calls_of_clients_still_arrive() {
        let (_alone, shell) = (root::alone(&["etcd"]), Shell::new());
        let facts = run(
            &shell,
            "target: etcd, cluster: { lab: 3 }, run: { time: 8s, rate: 60/s }",
            &[
                "{ at: 1s, inject: { packets: { at: n2, delay: 30ms, ports: one } }, for: 2s }",
                "{ at: 4s, inject: { packets: { at: n2, duplicate: 100, clients: true, ports: [2380] } }, for: 2s }",
            ],
        );
        let expected = [
            json!({ "ports": [2380] }),
            json!({ "clients": ["n2"], "ports": [2380] }),
        ];
        assert_eq!(facts, expected);
        assert!(calls_during(&shell, 1).iter().any(|it| it.0));
    }

    #[test]
    #[ignore = "needs root, sshd, nft, iptables and etcd"]
    fn a_node_heals_its_clients_link_by_itself_and_admits_logins_meanwhile() {
        let (_alone, shell) = (root::alone(&["etcd"]), Shell::new());
        let lab = Lab::up(&shell, "clients", "1");
        let rules = "nft list tables; iptables -w -t mangle -S; ip link; echo logged in";
        for fault in ["packets: { loss: 100,", "partition: {"] {
            let config = format!(
                "{{ target: etcd, cluster: {{ lab: {}, lease: 8s }}, run: {{ time: 5m, rate: 20/s }}, \
                 schedule: {{ script: [{{ at: 1s, inject: {{ {fault} clients: only, ports: [22, 2379] }} }}, for: 4m }}] }} }}",
                lab.name
            );
            shell.write("schism.yaml", &config);
            killed_once_verified(&shell, &["run"]);
            let is_hit = || {
                let said = lab.ssh("n1", &[rules]);
                assert!(said.contains("logged in"), "{said}");
                said.contains("schism")
            };
            assert!(is_hit(), "{fault}");
            assert!(eventually(Duration::from_secs(60), || !is_hit()), "{fault}");
            shell.schism(&["heal"]).code(0);
        }
    }
}
