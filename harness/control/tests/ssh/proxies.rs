//! Tests SSH connections that reach the node through a proxy command, for example via a jump host.

use schism_control::{Error, RemoteExt as _, Ssh};

use crate::ssh::sshd::{Sshd, sh, whoami};

/// Returns the proxy command that runs this line in a shell.
fn words(line: &str) -> Option<Vec<String>> {
    Some(["sh", "-c", line].map(str::to_owned).to_vec())
}

#[test]
#[ignore = "needs sshd"]
fn a_node_is_reached_through_a_jump_host() {
    let sshd = Sshd::start();
    let (key, port, user) = (sshd.path("user"), sshd.port(), whoami());
    // The jump host is the node itself, at its real port. schism is told that the node's port is 1, where no server listens.
    // So a direct connection would fail, and success proves that the jump host was used.
    let jump = format!(
        "exec ssh -F none -o BatchMode=yes -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null -i '{}' -p {port} \
         -W 127.0.0.1:{port} {user}@127.0.0.1",
        key.display()
    );
    let ssh = Ssh::connect(sshd.endpoint().port(1).proxy(words(&jump))).unwrap();
    let said = ssh.run(&sh("echo \"$1\"", ["through"])).unwrap();
    assert_eq!(said.text(), "through");
}

#[test]
#[ignore = "needs sshd"]
fn the_error_text_of_a_failed_proxy_command_is_reported() {
    let sshd = Sshd::start();
    let nowhere = words("echo 'no route to the bastion' >&2; exit 1");
    match Ssh::connect(sshd.endpoint().proxy(nowhere)) {
        Err(Error::Unreachable { reason, .. }) => {
            assert!(reason.contains("no route to the bastion"), "{reason}");
        }
        other => panic!("{other:?}"),
    }
}
