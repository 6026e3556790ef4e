//! Tests how schism follows `~/.ssh/config`, against an sshd on the loopback interface.

use std::{
    fs,
    net::{TcpListener, TcpStream},
    process::{Child, Command, Stdio},
    time::Duration,
};

use crate::support::{Ended, Shell, ended, eventually, needs};

/// An sshd that lets root log in, but runs none of the client's commands.
struct Sshd {
    child: Child,
    port: u16,
}

impl Drop for Sshd {
    fn drop(&mut self) {
        // The sshd may have ended by itself.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

impl Sshd {
    /// Starts an sshd with the host key `host`, which accepts the key `user`. Returns `None` if it does not start, for example
    /// because another program took the port.
    fn start(shell: &Shell) -> Option<Self> {
        let at = shell.path().display();
        let free = TcpListener::bind("127.0.0.1:0").and_then(|socket| socket.local_addr());
        let port = free.expect("a free port").port();
        let config = format!(
            "ListenAddress 127.0.0.1:{port}\nHostKey {at}/host\nAuthorizedKeysFile {at}/user.pub\nPidFile {at}/pid\nUsePAM no\n\
             StrictModes no\nPermitRootLogin prohibit-password\nPermitUserRC no\nSetEnv HOME={at}\nForceCommand false\n\
             LogLevel ERROR\n"
        );
        shell.write("sshd_config", &config);
        // sshd needs /run/sshd. OpenSSH 9.8 and later lock out a client that often leaves without logging in, unless told not to.
        let script = r#"
mount -t tmpfs tmpfs /run && mkdir /run/sshd || exit 1
set -- /usr/sbin/sshd -e -f "$0/sshd_config"
"$@" -t -o PerSourcePenalties=no 2>/dev/null && set -- "$@" -o PerSourcePenalties=no
exec "$@" -D
"#;
        let child = Command::new("unshare")
            .args(["--mount", "--propagation", "private", "sh", "-c", script])
            .arg(shell.path())
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .spawn();
        let child = child.expect("unshare starts");
        let mut sshd = Self { child, port };
        // sshd writes its process ID once it listens.
        let listens = || shell.path().join("pid").exists();
        eventually(Duration::from_secs(30), || {
            listens() || !matches!(sshd.child.try_wait(), Ok(None))
        });
        (listens() && TcpStream::connect(("127.0.0.1", port)).is_ok()).then_some(sshd)
    }
}

/// Creates a pair of keys, and returns the public one.
fn keygen(shell: &Shell, name: &str) -> String {
    let file = shell.path().join(name);
    let made = Command::new("ssh-keygen")
        .args(["-q", "-t", "ed25519", "-N", "", "-C", "test", "-f"])
        .arg(&file)
        .status();
    assert!(made.expect("ssh-keygen runs").success());
    fs::read_to_string(file.with_extension("pub")).expect("the public key")
}

#[test]
#[ignore = "needs root, sshd and ssh"]
fn the_files_of_host_keys_and_the_errors_in_ssh_config_count_as_they_do_for_ssh() {
    const LOGGED_IN: &str = "reached over SSH";
    needs(&["/usr/sbin/sshd", "ssh", "ssh-keygen", "unshare"]);
    let shell = Shell::new();
    let at = shell.path().display();
    let (right, wrong) = (keygen(&shell, "host"), keygen(&shell, "user"));
    let sshd = (0..3).find_map(|_| Sshd::start(&shell));
    let sshd = sshd.expect("sshd starts, which needs root");
    let port = sshd.port;
    shell.write("right", &format!("[127.0.0.1]:{port} {right}"));
    shell.write("stale", &format!("[127.0.0.1]:{port} {wrong}"));
    shell.write("other", &format!("elsewhere {wrong}"));
    shell.write("revoked", &format!("@revoked * {right}"));
    fs::create_dir(shell.path().join(".ssh")).expect("the directory is writable");

    let node = format!("127.0.0.1:{port}");
    let doctor = |settings: &str, options: &[&str]| -> Ended {
        let config = format!(
            "Host *\nUser root\nIdentityFile ~/user\n{settings}\nGlobalKnownHostsFile /dev/null\n"
        );
        shell.write(".ssh/config", &config);
        let mut command = shell.command(&["doctor", "etcd", "--node", &node]);
        command
            .args(options)
            .env("HOME", shell.path())
            .env_remove("SSH_AUTH_SOCK");
        ended(command.output().expect("the program starts"))
    };
    let with = |first: &str, second: &str| {
        doctor(
            &format!("UserKnownHostsFile {at}/{first} {at}/{second}"),
            &[],
        )
    };
    let refused = |said: Ended| {
        for text in [LOGGED_IN, "/proc/", ">> /dev/null"] {
            assert!(!said.out.contains(text), "{text:?} is in {said:?}");
        }
        said.code(4)
    };

    // A key counts in whichever file it is, and so does a revocation.
    for first in ["missing", "other", "stale"] {
        with(first, "right").says(LOGGED_IN);
    }
    let global = format!("UserKnownHostsFile {at}/other\nGlobalKnownHostsFile {at}/right");
    doctor(&global, &[]).says(LOGGED_IN);
    refused(with("right", "revoked")).says("is revoked");
    refused(with("other", "stale"))
        .says("HAS CHANGED")
        .says(&format!("ssh-keygen -R '[127.0.0.1]:{port}' -f {at}/stale"));
    shell.write("more", &format!("somewhere {wrong}"));
    refused(with("other", "more"))
        .says(&format!("is not in {at}/other or {at}/more "))
        .says(&format!("127.0.0.1 >> {at}/other"));

    // The keys of throwaway hosts are still checked, and the advice works.
    for nowhere in ["/dev/null", "none"] {
        let settings = format!("UserKnownHostsFile {nowhere}\nStrictHostKeyChecking no");
        refused(doctor(&settings, &[])).says("--known-hosts FILE");
        doctor(&settings, &["--known-hosts", "right"]).says(LOGGED_IN);
    }

    // A file that ssh rejects stops schism too.
    doctor("IdentityFiel ~/user", &[])
        .code(2)
        .says("line 4")
        .says("Bad configuration option: identityfiel");
}
