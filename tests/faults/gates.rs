//! Tests hosts that SSH reaches only through a jump host or forwarded ports. The hosts are three nodes of a kept lab, and the fourth is
//! their gate. Only the nodes know the names n1 to n4.

use std::{
    fmt::Write as _,
    process::{Child, Command, Stdio},
    time::Duration,
};

use serde_json::Value;

use super::{Lab, PROGRAM, refusals::key_file, root, tables};
use crate::support::{Ended, Shell, ended, eventually};

const NODES: [&str; 3] = ["n1", "n2", "n3"];
const GATE: &str = "10.77.0.4";
/// The rules that admit everybody to etcd.
const SERVERS: &str = "tcp dport { 2379, 2380 } accept";

struct Hosts<'a> {
    lab: Lab<'a>,
    tunnel: Option<Child>,
}

impl<'a> Hosts<'a> {
    /// Makes hosts that `ssh` reaches with these settings for each, in which `#` stands for its number.
    fn up(shell: &'a Shell, settings: &str) -> Self {
        let lab = Lab::up(shell, "gates", "4");
        let home = shell.path().display();
        let mut config = String::new();
        for n in ["1", "2", "3"] {
            writeln!(config, "Host n{n}\n{}", settings.replace('#', n)).expect("a string");
        }
        let key = key_file(&lab, "client_key");
        write!(
            config,
            "Host *\nUser root\nIdentityFile {key}\nHostKeyAlias lab\nUserKnownHostsFile {home}/known\nKexAlgorithms curve25519-sha256\n"
        )
        .expect("a string");
        std::fs::create_dir(shell.path().join(".ssh")).expect("a folder");
        shell.write(".ssh/config", &config);
        let key = std::fs::read_to_string(key_file(&lab, "host_key.pub")).expect("the lab is up");
        shell.write("known", &format!("lab {key}"));
        Self { lab, tunnel: None }
    }

    /// Makes hosts behind a jump host.
    fn behind(shell: &'a Shell, gate: &str) -> Self {
        Self::up(shell, &format!("ProxyJump {gate}"))
    }

    /// Makes hosts that are the ports 2201 to 2203 of this machine. The ports 2301 to 2303 lead to their servers, which are called at
    /// `server`.
    fn forwarded(shell: &'a Shell, server: &str) -> Self {
        let mut hosts = Self::up(shell, "HostName 127.0.0.1\nPort 220#");
        let mut ssh = hosts.near("ssh");
        ssh.args(["-N", "-F", ".ssh/config", GATE]);
        for n in ["1", "2", "3"] {
            ssh.arg(format!("-L220{n}:n{n}:22"));
            ssh.arg(format!("-L230{n}:{}", server.replace('#', n)));
        }
        hosts.tunnel = Some(ssh.stderr(Stdio::null()).spawn().expect("ssh starts"));
        let listens = || hosts.here("ss -Hltn | grep -q :2303");
        assert!(eventually(Duration::from_secs(30), listens), "no tunnel");
        hosts
    }

    /// Returns a command that runs in the network in which the hosts are.
    fn near(&self, program: &str) -> Command {
        let state = std::fs::read_to_string(key_file(&self.lab, "supervisor.json"));
        let state: Value = serde_json::from_str(&state.expect("the lab is up")).expect("JSON");
        let (home, mut command) = (self.lab.shell.path(), Command::new("nsenter"));
        command
            .args([&format!("--net=/proc/{}/ns/net", state["pid"]), program])
            .current_dir(home)
            .envs([("HOME", home), ("TMPDIR", home)])
            .env_remove("SCHISM_RUNS")
            .env_remove("SSH_AUTH_SOCK")
            .stdin(Stdio::null());
        command
    }

    fn here(&self, script: &str) -> bool {
        let status = self.near("sh").args(["-ec", script]).status();
        status.expect("sh starts").success()
    }

    /// Runs a script on each host, with its number in place of `#`. It goes through the gate, since the hosts may admit nobody else.
    fn on_each(&self, script: &str) -> String {
        let run = |n| {
            let mut ssh = self.near("ssh");
            ssh.args(["-F", ".ssh/config", "-J", GATE, &format!("10.77.0.{n}")]);
            let output = ssh.arg(script.replace('#', n)).output();
            ended(output.expect("ssh starts")).code(0).out
        };
        ["1", "2", "3"].map(run).concat()
    }

    /// Gives each host a firewall that admits SSH from the gate, and ends with these rules.
    fn close(&self, rules: &str) {
        self.on_each(&format!(
            "nft 'table inet own {{ chain in {{ type filter hook input priority 0; ct state established,related accept; iif lo accept; \
             ip saddr {GATE} tcp dport 22 accept; {rules}; }}; }}'"
        ));
    }

    /// Writes a configuration for these hosts. `cluster` has further keys of that section.
    fn configure(&self, target: &str, cluster: &str, rest: &str) {
        let nodes = NODES.join(", ");
        let text =
            format!("target: {target}\ncluster: {{ nodes: [{nodes}], {cluster} }}\n{rest}\n");
        self.lab.shell.write("schism.yaml", &text);
    }

    fn schism(&self, args: &[&str]) -> Ended {
        ended(
            self.near(PROGRAM)
                .args(args)
                .output()
                .expect("schism starts"),
        )
    }

    /// Runs these faults one after the other, and checks that each is verified and healed.
    fn survive(&self, target: &str, cluster: &str, faults: &[&str]) -> Ended {
        self.configure(target, cluster, &script(faults));
        let run = self.schism(&["run"]).code(0);
        let records = self.lab.shell.records("faults.jsonl");
        for step in ["verify", "heal-verify"] {
            let good = records
                .iter()
                .filter(|it| it["step"] == step && it["ok"] == true);
            assert_eq!(good.count(), faults.len(), "{step}: {records:#?}");
        }
        assert!(!self.on_each("nft list tables").contains("schism"));
        run
    }
}

impl Drop for Hosts<'_> {
    fn drop(&mut self) {
        if let Some(tunnel) = &mut self.tunnel {
            let _ = tunnel.kill().and_then(|()| tunnel.wait());
        }
    }
}

/// Returns the keys of a run with these faults.
fn script(faults: &[&str]) -> String {
    let line = |(at, fault)| format!("{{ at: {}s, inject: {{ {fault} }}, for: 4s }}", at * 6 + 1);
    let lines = Vec::from_iter(faults.iter().enumerate().map(line)).join(", ");
    let time = faults.len() * 6;
    format!(
        "schedule: {{ script: [{lines}] }}\nrun: {{ time: {time}s, rate: 30/s, op_timeout: 1s }}"
    )
}

const CUT_WITH_CLIENTS: &str = "partition: { at: n2, clients: true }";

#[test]
#[ignore = "needs root, sshd, nft and etcd"]
fn hosts_behind_a_jump_host_are_cut_although_they_admit_only_the_servers() {
    let (_alone, shell) = (root::alone(&["etcd"]), Shell::new());
    let hosts = Hosts::behind(&shell, GATE);
    hosts.close(&format!("{SERVERS}; drop"));
    hosts.survive("etcd", "", &[CUT_WITH_CLIENTS]);
}

#[test]
#[ignore = "needs root, sshd, nft and etcd"]
fn hosts_that_are_forwarded_ports_are_called_at_their_own_addresses() {
    let (_alone, shell) = (root::alone(&["etcd"]), Shell::new());
    let hosts = Hosts::forwarded(&shell, "n#:2379");
    hosts.close("tcp dport 22 reject");
    hosts.on_each("ip address add 10.0.2.15/32 dev lo && ip address add 10.1.#.1/32 dev lo");
    hosts.survive("etcd", "", &[CUT_WITH_CLIENTS]);
    assert_eq!(shell.record("cluster.json")["addresses"]["n2"], "10.77.0.2");
}

mod nightly {
    use super::*;

    const ADAPTER: &str = r#"adapter: kv
port: 2379
ops:
  read:  { get: "/v2/keys/{key}?quorum=true", value: "$.node.value", absent: { when: "$.errorCode == 100" } }
  write: { put: "/v2/keys/{key}?value={value}" }
launch:
  command: >-
    etcd --name {node} --data-dir {data} --enable-v2 --initial-cluster {all} --initial-advertise-peer-urls http://{address}:{peer}
    --listen-peer-urls http://{address}:{peer} --listen-client-urls http://{address}:{port} --advertise-client-urls http://{address}:{port}
  each: "{node}=http://{address}:{peer}"
"#;
    const AT: &str = "at: ['127.0.0.1:2301', '127.0.0.1:2302', '127.0.0.1:2303']";
    const DELAY: &str = "packets: { at: n1, delay: 50ms }";

    /// Returns the rules that admit the nodes to each other, the gate to everything, and this machine to nothing.
    fn only_inside(verdict: &str) -> String {
        format!("ip saddr 10.77.0.1-{GATE} accept; {verdict}")
    }

    #[test]
    #[ignore = "needs root, sshd, nft and etcd"]
    fn all_faults_of_the_network_work_where_nodes_admit_each_other_to_one_port_only() {
        let (_alone, shell) = (root::alone(&["etcd"]), Shell::new());
        let hosts = Hosts::up(
            &shell,
            &format!("ProxyCommand ssh -F .ssh/config -W %h:%p {GATE}"),
        );
        hosts.close(
            "tcp dport 2380 accept; ip saddr != 10.77.0.1-10.77.0.3 tcp dport 2379 accept; reject",
        );
        let faults = [
            "partition: { at: n1, how: reject, clients: true }",
            "partition: { at: n2, ports: [2380] }",
            "partition: { at: bridge }",
            DELAY,
            "packets: { at: n3, duplicate: 30 }",
            "wan: {}",
        ];
        hosts.survive("etcd", "", &faults);
        hosts.configure(
            "etcd",
            "",
            "schedule: { story: [calls 2, cut n1, calls 2, heal] }",
        );
        hosts.schism(&["run"]).code(0);
    }

    #[test]
    #[ignore = "needs root, sshd, nft and etcd"]
    fn a_jump_host_that_is_a_node_is_refused_for_faults_of_the_network() {
        let (_alone, shell) = (root::alone(&["etcd"]), Shell::new());
        let hosts = Hosts::behind(&shell, "10.77.0.1");
        for fault in [CUT_WITH_CLIENTS, DELAY] {
            hosts.configure("etcd", "", &script(&[fault]));
            hosts
                .schism(&["run"])
                .code(2)
                .says("n1: schism logs in to n2 through it");
        }
        assert!(!tables(&hosts.lab).contains("schism"));
    }

    #[test]
    #[ignore = "needs root, sshd, nft and etcd"]
    fn clients_that_reach_no_server_are_told_to_forward_ports_and_then_work() {
        let (_alone, shell) = (root::alone(&["etcd"]), Shell::new());
        let hosts = Hosts::forwarded(&shell, "n#:2379");
        hosts.close(&only_inside("drop"));
        let cause = "cannot reach n1 at 10.77.0.1:2379";
        hosts.configure("etcd", "", "");
        hosts.schism(&["run"]).code(2).says(cause).says("target.at");
        hosts.schism(&["doctor", "schism.yaml"]).code(4).says(cause);
        shell.write("kv.yaml", ADAPTER);
        hosts.configure("kv.yaml", "", "");
        hosts
            .schism(&["run"])
            .code(4)
            .says("the clients on this machine cannot reach");

        let faults = ["partition: { at: n2, clients: only }", DELAY];
        hosts.survive(&format!("{{ adapter: kv.yaml, {AT} }}"), "", &faults);
    }

    #[test]
    #[ignore = "needs root, sshd, nft and etcd"]
    fn running_servers_are_cut_from_clients_that_come_through_the_gate() {
        let (_alone, shell) = (root::alone(&["etcd"]), Shell::new());
        let hosts = Hosts::forwarded(&shell, "n#:2379");
        hosts.close(&only_inside("drop"));
        hosts.on_each(
            "me=http://10.77.0.#; setsid etcd --name n# --data-dir /var/lib/db --listen-client-urls $me:2379 --advertise-client-urls $me:2379 \
             --listen-peer-urls $me:2380 --initial-advertise-peer-urls $me:2380 \
             --initial-cluster n1=http://10.77.0.1:2380,n2=http://10.77.0.2:2380,n3=http://10.77.0.3:2380 </dev/null >/dev/null 2>&1 & \
             timeout 30 sh -c 'until ss -Hltn | grep -q :2379; do sleep 0.1; done'",
        );
        let cluster = "supervised: { restarts: true, port: 2379 }";
        hosts.configure("etcd", cluster, &script(&[DELAY]));
        hosts
            .schism(&["run"])
            .code(2)
            .says("cannot reach n1 at 10.77.0.1:2379");
        let faults = [CUT_WITH_CLIENTS, "partition: { at: n1, clients: only }"];
        hosts.survive(&format!("{{ adapter: etcd, {AT} }}"), cluster, &faults);
    }

    #[test]
    #[ignore = "needs root, sshd, nft and etcd"]
    fn clients_behind_a_nat_are_cut_off_by_the_address_that_the_nodes_see() {
        let (_alone, shell) = (root::alone(&["etcd"]), Shell::new());
        let hosts = Hosts::behind(&shell, GATE);
        assert!(hosts.here(
            "ip address add 10.77.0.200/32 dev br0
             nft 'table ip own { chain out { type nat hook postrouting priority 100; tcp dport 2379 snat to 10.77.0.200; }; }'"
        ));
        hosts.survive("etcd", "", &[CUT_WITH_CLIENTS]);
    }

    #[test]
    #[ignore = "needs root, sshd, nft and etcd"]
    fn a_killed_run_on_forwarded_ports_is_healed_while_its_nodes_are_cut() {
        let (_alone, shell) = (root::alone(&["etcd"]), Shell::new());
        let hosts = Hosts::forwarded(&shell, "n#:2379");
        let long = "schedule: { script: [{ at: 1s, inject: partition@n2, for: 100s }] }\nrun: { time: 120s, rate: 10/s }";
        hosts.configure("etcd", "lease: 100s", long);
        let mut run = hosts.near(PROGRAM);
        let run = run.arg("run").stdout(Stdio::null()).stderr(Stdio::null());
        let mut run = run.spawn().expect("schism starts");
        let record = shell.path().join("runs/latest/faults.jsonl");
        let is_cut = || std::fs::read_to_string(&record).is_ok_and(|it| it.contains("\"verify\""));
        assert!(eventually(Duration::from_secs(90), is_cut), "no fault");
        hosts.schism(&["run"]).code(4);
        run.kill().and_then(|()| run.wait()).expect("the run ends");
        assert!(tables(&hosts.lab).contains("schism"));
        hosts
            .schism(&["heal"])
            .code(0)
            .says("removed its servers from n1, n2, n3");
        assert!(!tables(&hosts.lab).contains("schism"));
    }
}
