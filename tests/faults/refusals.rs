//! Tests that schism refuses an unusable host before changing anything on it. The error message must name the host and say what
//! to do. The tests use a lab (a cluster that schism creates on this machine), but treat its nodes as real hosts.

use std::process::Command;

use crate::{
    faults::{Lab, root},
    support::{Ended, Shell, ended},
};

/// Runs schism in the lab's network namespace, where it reaches the nodes as if they were real hosts.
pub(super) fn near(shell: &Shell, lab: &Lab<'_>, args: &[&str]) -> Ended {
    let state = std::fs::read_to_string(format!("/run/schism/labs/{}/supervisor.json", lab.name))
        .expect("the lab is up");
    let state: serde_json::Value = serde_json::from_str(&state).expect("JSON");
    let program = shell.command(args);
    let mut command = Command::new("nsenter");
    command
        .arg(format!("--net=/proc/{}/ns/net", state["pid"]))
        .arg(program.get_program())
        .args(program.get_args())
        .current_dir(shell.path());
    for (name, value) in program.get_envs() {
        match value {
            Some(value) => command.env(name, value),
            None => command.env_remove(name),
        };
    }
    ended(command.output().expect("nsenter starts"))
}

pub(super) fn key_file(lab: &Lab<'_>, name: &str) -> String {
    format!("/run/schism/labs/{}/{name}", lab.name)
}

/// Writes a known_hosts file that contains the lab's host key for each node, and returns the path of the file.
pub(super) fn known_hosts(shell: &Shell, lab: &Lab<'_>) -> String {
    let key = std::fs::read_to_string(key_file(lab, "host_key.pub")).expect("the lab is up");
    let key: Vec<_> = key.split_whitespace().take(2).collect();
    let lines: String = (1..=3)
        .map(|i| format!("10.77.0.{i} {}\n", key.join(" ")))
        .collect();
    shell.write("known_hosts", &lines);
    shell.path().join("known_hosts").display().to_string()
}

#[test]
#[ignore = "needs root, sshd, nft and etcd"]
fn untrusted_inaccessible_or_unusable_hosts_are_refused_and_named() {
    let _alone = root::alone(&["etcd"]);
    let shell = Shell::new();
    let lab = Lab::up(&shell, "refuse", "3");
    // The address 10.77.0.1 exists only in the lab's network, and the next command runs outside that network. Its packets would go
    // to the default gateway instead of the node, so schism must refuse the address.
    let said = shell
        .schism(&["run", "etcd", "--node", "10.77.0.1"])
        .code(2);
    said.says(&format!("this is n1 of lab {0}; use --lab {0}", lab.name));
    let within = ["lab", "run", "--name", &lab.name, "getent", "hosts", "n2"];
    shell.schism(&within).code(0).says("10.77.0.2");
    assert_eq!(lab.ssh("n1", &["hostname; echo again"]), "n1\nagain\n");

    let known = known_hosts(&shell, &lab);
    let key = key_file(&lab, "client_key");
    let nodes = [
        "--node",
        "10.77.0.1",
        "--node",
        "10.77.0.2",
        "--node",
        "10.77.0.3",
    ];
    let run = |rest: &[&str]| near(&shell, &lab, &[&["run", "etcd"][..], &nodes, rest].concat());
    let as_root = ["--ssh-user", "root", "--ssh-key", &key];

    // Test a host key that is not known, and a host key that has changed.
    shell.write("nobody_known", "");
    let empty = shell.path().join("nobody_known").display().to_string();
    let said = run(&[&as_root[..], &["--known-hosts", &empty]].concat()).code(4);
    said.says("n1").says("10.77.0.1").says("ssh-keyscan");
    let other = std::fs::read_to_string(key_file(&lab, "client_key.pub")).expect("the lab is up");
    let other: Vec<_> = other.split_whitespace().take(2).collect();
    let lines: String = (1..=3)
        .map(|i| format!("10.77.0.{i} {}\n", other.join(" ")))
        .collect();
    shell.write("changed", &lines);
    let changed = shell.path().join("changed").display().to_string();
    run(&[&as_root[..], &["--known-hosts", &changed]].concat())
        .code(4)
        .says("HAS CHANGED");

    // Test a client key that the hosts do not accept.
    let stranger = shell.path().join("stranger").display().to_string();
    let made = Command::new("ssh-keygen")
        .args(["-q", "-t", "ed25519", "-N", "", "-f", &stranger])
        .status();
    assert!(made.expect("ssh-keygen runs").success());
    let wrong = [
        "--ssh-user",
        "root",
        "--ssh-key",
        &stranger,
        "--known-hosts",
        &known,
    ];
    run(&wrong)
        .code(4)
        .says("login as root refused")
        .says("--ssh-key");

    // Test a user who cannot become root.
    for node in ["n1", "n2", "n3"] {
        lab.ssh(
            node,
            &["useradd", "-m", "-p", "*", "-s", "/bin/sh", "tester"],
        );
    }
    let tester = [
        "--ssh-user",
        "tester",
        "--ssh-key",
        &key,
        "--known-hosts",
        &known,
    ];
    run(&tester).code(4).says("no root").says("sudo");

    // Test a node that has no packet filter.
    let hide = "for f in /usr/sbin/nft /usr/sbin/*tables*; do mv \"$f\" \"$f.hidden\"; done";
    lab.ssh("n2", &["sh", "-c", hide]);
    let partition = [
        &as_root[..],
        &["--known-hosts", &known, "--faults", "partition"],
    ]
    .concat();
    run(&partition)
        .code(2)
        .says("n2")
        .says("neither nft nor iptables")
        .says("install nftables or iptables");

    // The refused runs have installed nothing on the nodes.
    assert_eq!(
        lab.ssh("n1", &["sh", "-c", "ls /var/lib | grep -c schism-etcd"])
            .trim(),
        "0"
    );

    // The same hosts pass if they are used correctly.
    let well = [
        &as_root[..],
        &["--known-hosts", &known, "--faults", "kill", "--time", "8s"],
    ]
    .concat();
    run(&well).code(0).says("PASS");
    near(
        &shell,
        &lab,
        &[
            &["doctor", "etcd"][..],
            &nodes,
            &as_root,
            &["--known-hosts", &known],
        ]
        .concat(),
    )
    .code(4)
    .says("n2: no packet filter");
}
