//! Tests NATS in three setups: a cluster, a single server that loses power, and a server that schism did not start. Most need
//! Debian's NATS package. The first two also need root, because they run in a lab (nodes that schism creates on this machine).

use std::{
    net::{TcpListener, TcpStream},
    process::{Child, Command, Stdio},
    time::Duration,
};

use crate::{
    support::{Shell, ended, eventually},
    targets::root,
};

#[test]
#[ignore = "needs root, sshd, nft and nats-server"]
fn a_server_that_syncs_late_loses_acknowledged_messages_on_power_loss() {
    let _alone = root::alone(&["nats-server"]);
    let shell = Shell::new();
    // Debian's version acknowledges messages before they are on the disk. So do newer versions, unless `sync_interval` is set.
    let args = [
        "run",
        "nats",
        "--lab",
        "1",
        "--workload",
        "set",
        "--faults",
        "lose-unsynced",
        "--time",
        "8s",
        // Otherwise the whole stream is lost, and no read succeeds.
        "--set",
        "run.synced_start=true",
    ];
    shell
        .judged(&args)
        .code(1)
        .says("lost element")
        .says("before it acknowledges");
    root::assert_nothing_left(shell.path());
}

/// The stream is full after its first few messages.
const FULL: &str = "
target: { adapter: nats, settings: { stream.set-full.max_msgs: 20, stream.set-full.discard: new } }
cluster: { lab: 1 }
workload: set
run: { time: 5s }
schedule: { script: [{ at: 1s, inject: kill, for: 1s }] }
";

#[test]
#[ignore = "needs root, sshd, nft and nats-server"]
fn a_full_stream_is_no_outage() {
    let _alone = root::alone(&["nats-server"]);
    let shell = Shell::new();
    shell.write("nats.yaml", FULL);
    let ended = shell.schism(&["run", "nats.yaml"]).code(3);
    ended.says("raise that limit");
    root::assert_nothing_left(shell.path());
}

/// Each task of an operator, one after the other.
const TASKS: &str = "
target: { adapter: nats, tiny: true }
cluster: { lab: 3 }
workload: queue
run: { time: 60s, rate: 100/s }
schedule:
  script:
    - { at: 1s, inject: { maintenance: { chore: update-streams } }, for: 1s }
    - { at: 5s, inject: { maintenance: { chore: update-consumers } }, for: 1s }
    - { at: 9s, inject: { maintenance: { chore: snapshot } }, for: 1s }
    - { at: 13s, inject: { maintenance: { chore: reload } }, for: 1s }
    - { at: 17s, inject: { maintenance: { chore: move-meta-leader } }, for: 1s }
    - { at: 23s, inject: { maintenance: { chore: move-consumer-leaders } }, for: 1s }
    - { at: 29s, inject: move-leader, for: 1s }
    - { at: 45s, inject: membership, for: 3s }
";

#[test]
#[ignore = "needs root, sshd, nft and nats-server"]
fn a_queue_keeps_every_message_during_chores_and_changes_of_leaders_and_members() {
    let _alone = root::alone(&["nats-server"]);
    let shell = Shell::new();
    shell.write("nats.yaml", TASKS);
    let ended = shell.judged(&["run", "nats.yaml"]).code(0);
    ended.says("8 verified, 2 healed");
    root::assert_nothing_left(shell.path());
}

/// A server that, on n2, loses the oldest messages of a stream when it starts again.
const FORGETFUL: &str = r#"#!/bin/sh
home=/var/lib/schism-nats
if [ "$1" = -c ] && grep -q 'server_name: "n2"' $home/nats.conf && cd $home/data/jetstream/schism/streams/chores_files/msgs; then
  ls *.blk | sort -n | sed '$d' | xargs rm -f
fi 2>/dev/null
exec /usr/sbin/nats-server "$@"
"#;

#[test]
#[ignore = "needs root, sshd, nft and nats-server"]
fn a_replica_that_loses_old_messages_of_a_chore_has_diverged() {
    let _alone = root::alone(&["nats-server"]);
    let shell = Shell::new();
    std::fs::create_dir(shell.path().join("bin")).expect("the folder is new");
    shell.write("bin/nats-server", FORGETFUL);
    let executable = std::os::unix::fs::PermissionsExt::from_mode(0o755);
    std::fs::set_permissions(shell.path().join("bin/nats-server"), executable)
        .expect("the file exists");
    let steps = ["chore publish n1"; 8].join(", ");
    let file = format!(
        "target: {{ adapter: nats, binaries: bin }}\ncluster: {{ lab: 3 }}\nworkload: set\nschedule: {{ story: [calls 2, {steps}, audit] }}\n"
    );
    shell.write("nats.yaml", &file);
    let ended = shell.judged(&["run", "nats.yaml"]).code(1);
    ended.says("the data of n2 differs").says("chores_files");
    root::assert_nothing_left(shell.path());
}

/// A NATS server that requires a password. The server is killed when the thread that started it exits.
struct Server {
    process: Child,
    port: u16,
}

const PASSWORD: &str = "sesame";

impl Server {
    fn start(shell: &Shell) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
        let port = listener.local_addr().expect("the socket is bound").port();
        drop(listener);
        let configuration = format!(
            "listen: \"127.0.0.1:{port}\"\nauthorization {{ user: me, password: {PASSWORD} }}\njetstream {{ store_dir: \"{}\" }}\n",
            shell.path().join("data").display()
        );
        shell.write("nats.conf", &configuration);
        let process = Command::new("setpriv")
            .args(["--pdeathsig", "KILL", "nats-server", "-c"])
            .arg(shell.path().join("nats.conf"))
            .stderr(Stdio::null())
            .spawn()
            .expect("setpriv is installed");
        let serves = || TcpStream::connect(("127.0.0.1", port)).is_ok();
        assert!(
            eventually(Duration::from_secs(120), serves),
            "the server never listened"
        );
        Self { process, port }
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

#[test]
#[ignore = "needs nats-server"]
fn a_run_logs_in_to_an_existing_server_and_removes_its_streams() {
    crate::support::needs(&["nats-server"]);
    let shell = Shell::new();
    let server = Server::start(&shell);
    let at = format!("127.0.0.1:{}", server.port);
    let asked = |password: &str| {
        let args = [
            "run",
            "nats",
            "--at",
            &at,
            "--time",
            "3s",
            "--workload",
            "queue",
        ];
        let mut command = shell.command(&args);
        command
            .env("NATS_USER", "me")
            .env("NATS_PASSWORD", password);
        ended(command.output().expect("schism starts"))
    };
    asked(PASSWORD).code(0).says("PASS");
    // The server keeps a directory for each NATS account, and removes it together with the account's last stream.
    let left = std::fs::read_dir(shell.path().join("data/jetstream")).expect("the store exists");
    assert_eq!(left.count(), 0, "the run must remove its streams");
    asked("wrong").code(4).says("authorization violation");
}

#[test]
#[ignore = "needs root, sshd, nft and nats-server"]
fn held_messages_come_again_after_a_kill() {
    let _alone = root::alone(&["nats-server"]);
    let shell = Shell::new();
    // Debian's version forgets its last acknowledgements when it is killed. See docs/targets/nats.md.
    for more in ["kill --time 10s --expect redelivery", "none --time 3s"] {
        let line = format!("run nats --lab 1 --workload consumers --faults {more}");
        super::applications::run(&shell, &line).code(0).says("PASS");
    }
    root::assert_nothing_left(shell.path());
}

mod releases {
    use super::*;

    /// A configuration with three faults, which all hit the current leader. The time between the faults is enough to elect a new
    /// leader. In Debian's version, an old leader can keep messages that were never committed: see docs/targets/nats.md.
    const ONE_AFTER_THE_OTHER: &str = "
target: { adapter: nats, version: 2.14.9 }
cluster: { lab: 3 }
workload: log
run: { time: 40s }
schedule:
  script:
    - { at: 3s, inject: kill@leader, for: 4s }
    - { at: 15s, inject: pause@leader, for: 4s }
    - { at: 27s, inject: partition@leader, for: 6s }
";

    #[test]
    #[ignore = "needs root, sshd, nft, Go and its proxy"]
    fn logs_of_a_cluster_keep_every_message_while_servers_are_cut_off_killed_and_paused() {
        let _alone = root::alone(&["go"]);
        let shell = Shell::new();
        shell.write("nats.yaml", ONE_AFTER_THE_OTHER);
        shell.judged(&["run", "nats.yaml"]).code(0).says("PASS");
        root::assert_nothing_left(shell.path());
    }

    #[test]
    #[ignore = "needs root, sshd, nft, Go and its proxy"]
    fn streams_that_chores_have_purged_mirrored_scaled_and_restored_pass_the_audit() {
        let _alone = root::alone(&["go"]);
        let shell = Shell::new();
        let chores = ["purge", "publish", "consume", "mirror", "scale", "restore"];
        let steps = chores.map(|it| format!("chore {it} n1")).join(", ");
        let file = format!(
            "target: {{ adapter: nats, version: 2.14.9, pace: 20 }}\ncluster: {{ lab: 3 }}\nworkload: set\nschedule: {{ story: [calls 2, stop follower n3, start, {steps}, audit] }}\n"
        );
        shell.write("nats.yaml", &file);
        shell.judged(&["run", "nats.yaml"]).code(0);
        let faults = shell.records("faults.jsonl").into_iter();
        let done = faults
            .filter(|it| it["kind"] == "maintenance" && it["step"] == "verify" && it["ok"] == true);
        assert_eq!(done.count(), chores.len());
        root::assert_nothing_left(shell.path());
    }
}
