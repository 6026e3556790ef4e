//! Tests the settings for a container engine on another host. `live/remote.sh` tests whole runs against such an engine.

use std::net::TcpListener;

use crate::support::{Shell, ended};

#[test]
fn an_engine_host_needs_containers_and_is_overridden_by_lab() {
    let shell = Shell::new();
    shell.write(
        "alone.yaml",
        "target: etcd\ncluster: { engine_host: '127.0.0.1:0' }\n",
    );
    shell
        .schism(&["run", "alone.yaml"])
        .code(2)
        .says("specify the containers on that host");
    // `--lab` overrides `engine_host` in the file. schism validates the host before the number of nodes. If the host were not
    // ignored, this command would fail with the error above, and not with an error about the number of nodes.
    shell
        .schism(&["run", "alone.yaml", "--lab", "0"])
        .code(2)
        .says("must be between 1 and");
}

#[test]
fn a_password_is_not_sent_to_a_remote_engine_by_default() {
    let host = TcpListener::bind("127.0.0.1:0").expect("a port");
    host.set_nonblocking(true).expect("a socket");
    let at = host.local_addr().expect("bound").to_string();
    let shell = Shell::new();
    shell.write(
        "login.yaml",
        "target: { adapter: etcd, user: root, password: '${env:WORD}' }\n",
    );
    let mut run = shell.command(&["run", "login.yaml", "--engine-host", &at, "--docker", "n1"]);
    ended(run.env("WORD", "sesame").output().expect("schism starts"))
        .code(2)
        .says("connections to 127.0.0.1 leave this machine");
    assert!(host.accept().is_err(), "schism connected to the host");
}
