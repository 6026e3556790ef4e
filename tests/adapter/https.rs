//! Adapters over HTTPS, against an etcd that demands a client certificate.

use std::{
    net::{TcpListener, TcpStream},
    process::{Child, Command, Stdio},
    time::Duration,
};

use super::{Shell, bad, needs, support, tested, with};

const FILE: &str = "etcd-v2.http.yaml";
const TRUSTED: &str =
    "--set target.ca=ca.pem --set target.cert=client.pem --set target.key=client.key";

/// An adapter without a register, so that no read shows whether the server can be called.
const IDS: &str = "{ adapter: ids, port: 1, workload: unique-ids, ops: { generate: { post: /v2/keys/ids, value: $.node.createdIndex } } }";

fn with_certificates() -> Shell {
    needs(&["etcd", "openssl"]);
    let shell = Shell::new();
    with(&shell, &[]);
    let mut make = Command::new("sh");
    make.args(["-c", include_str!("certificates.sh")]);
    support::ended(make.current_dir(shell.path()).output().expect("sh starts")).code(0);
    shell
}

struct Etcd {
    process: Child,
    port: u16,
}

impl Etcd {
    /// Starts a member with this certificate.
    fn start(shell: &Shell, name: &str) -> Self {
        let free = [(); 2].map(|()| TcpListener::bind("127.0.0.1:0").expect("a port"));
        let [port, peer] = free.map(|it| it.local_addr().expect("an address").port());
        let flags = format!(
            "--data-dir {name}.data --enable-v2 --heartbeat-interval 20 --election-timeout 100 --listen-peer-urls http://127.0.0.1:{peer} \
             --listen-client-urls https://127.0.0.1:{port} --advertise-client-urls https://127.0.0.1:{port} \
             --cert-file {name}.pem --key-file {name}.key --client-cert-auth --trusted-ca-file ca.pem"
        );
        let mut etcd = Command::new("etcd");
        etcd.args(flags.split(' ')).current_dir(shell.path());
        let process = etcd.stderr(Stdio::null()).spawn().expect("etcd starts");
        let etcd = Self { process, port };
        let listens = || TcpStream::connect(("127.0.0.1", port)).is_ok();
        assert!(support::eventually(Duration::from_secs(60), listens));
        etcd
    }
}

impl Drop for Etcd {
    fn drop(&mut self) {
        let _ = self.process.kill().and_then(|()| self.process.wait());
    }
}

fn words(line: &str) -> Vec<&str> {
    line.split_whitespace().collect()
}

#[test]
#[ignore = "needs etcd and openssl"]
fn calls_are_encrypted_and_each_mismatch_is_named_before_the_workload() {
    let shell = with_certificates();
    shell.write("ids.yaml", IDS);
    shell.write("borrowed.yaml", "{ adapter: borrowed, client: etcd }");
    let (good, old) = (
        Etcd::start(&shell, "server"),
        Etcd::start(&shell, "expired"),
    );
    let [at, expired] = [&good, &old].map(|it| format!("--at https://127.0.0.1:{}", it.port));
    for file in [FILE, "borrowed.yaml"] {
        let line = format!("run {file} {at} {TRUSTED} --time 1s --rate 100/s");
        shell.judged(&words(&line)).code(0);
    }
    let by_name = at.replace("127.0.0.1", "localhost");
    let plain = at.replace("https", "http");
    let missing = "wants a client certificate";
    for (file, flags, cause) in [
        (FILE, format!("{by_name} {TRUSTED}"), "hostname mismatch"),
        (FILE, at.clone(), "target.ca=FILE"),
        (
            FILE,
            format!("{at} --set target.ca=other.pem"),
            "target.ca=FILE",
        ),
        (FILE, format!("{expired} {TRUSTED}"), "has expired"),
        (FILE, format!("{at} --set target.ca=ca.pem"), missing),
        (FILE, plain.clone(), "speaks TLS"),
        (
            "ids.yaml",
            format!("{at} --set target.tls=unverified"),
            missing,
        ),
        ("ids.yaml", plain.clone(), "speaks TLS"),
    ] {
        for command in ["run", "adapter test"] {
            let line = format!("{command} {file} {flags}");
            shell.schism(&words(&line)).code(4).says(cause);
        }
    }
    let line = format!("adapter try {FILE} write key=1 value=2 {at} --set target.ca=ca.pem");
    shell
        .schism(&words(&line))
        .says("fail: the operation did not take effect");
    let line = format!("run redis.yaml {at}");
    shell.schism(&words(&line)).code(2).says("cannot encrypt");
}

mod nightly {
    use super::*;
    use crate::support::root;

    #[test]
    #[ignore = "needs etcd and openssl"]
    fn the_relay_loses_encrypted_answers() {
        let shell = with_certificates();
        let etcd = Etcd::start(&shell, "server");
        let flags = format!("--at https://127.0.0.1:{} {TRUSTED}", etcd.port);
        tested(&shell, FILE, &words(&flags)).0.code(0);
        let lie = "outcomes: { fail: [refused, reset] }\nprimary:";
        with(&shell, &[(FILE, "primary:", lie)]);
        assert_eq!(bad(&tested(&shell, FILE, &words(&flags)).1), ["lie drill"]);
    }

    #[test]
    #[ignore = "needs root, sshd, nft, etcd and openssl"]
    fn launched_servers_are_asked_for_their_leader_over_https() {
        let (_alone, shell) = (root::alone(&[]), with_certificates());
        let launch = "launch:
  files: { ca.pem: { copy: ca.pem }, ca.key: { copy: ca.key } }
  setup:
    - openssl req -x509 -CA ca.pem -CAkey ca.key -key ca.key -subj /O=node -addext subjectAltName=IP:{address} -out node.pem";
        let urls = "--listen-client-urls http://{address}:{port} --advertise-client-urls http:";
        let secured = urls.replace("http:", "https:").replace(
            "--listen",
            "--cert-file node.pem --key-file ca.key --client-cert-auth --trusted-ca-file ca.pem --listen",
        );
        with(&shell, &[(FILE, "launch:", launch), (FILE, urls, &secured)]);
        shell.write(
            "run.yaml",
            &format!("{{ target: {FILE}, schedule: {{ story: [write, kill leader, write] }} }}"),
        );
        let line = format!("run run.yaml --lab 3 {TRUSTED}");
        shell.judged(&words(&line)).code(0).says("1 verified");
        shell
            .schism(&["run", "run.yaml", "--lab", "3"])
            .code(4)
            .says("speaks TLS");
        root::assert_nothing_left(shell.path());
    }
}
