//! Tests four setups of Redis: a single server, a primary with replicas and Sentinel, a cluster, and Redlock. These tests run in a
//! lab, which is a set of nodes that schism creates on this machine. One more test uses a server that schism did not start. The
//! tests need Debian's Redis packages, and the lab needs root.

use std::{
    net::TcpListener,
    process::{Child, Command, Stdio},
    time::Duration,
};

use crate::{
    support::{Shell, ended, eventually},
    targets::root,
};

#[test]
#[ignore = "needs root, sshd, nft, Redis and docker-compose"]
fn the_promise_for_a_compose_file_is_that_of_its_running_servers() {
    use crate::containers::images::{read, with_images};
    let (shell, _alone) = with_images(&["redis"]);
    let run = |flags: &str, members: &str| {
        let server = "image: ./redis.tar, command: redis-server --requirepass pl4nted --masterauth pl4nted --repl-diskless-sync-delay 0";
        shell.write(
            "compose.yaml",
            &format!("services: {{ primary: {{ {server} }}, replica: {{ {server} {flags} }} }}"),
        );
        shell.judged(&Vec::from_iter(
            format!("run redis --compose compose.yaml --lab --time 3s --faults none {members}")
                .split_whitespace(),
        ))
    };
    run(
        "--replicaof primary 6379 --rename-command CONFIG HIDDEN",
        "",
    )
    .code(0)
    .says("settings-unread");
    assert!(read(&shell, "meta.json").contains("sequential-keys"));
    // Two servers that know nothing of each other are one system only if the user says so, and then have no such excuse.
    run("", "").code(2).says("--members");
    run("", "--members primary,replica").code(1);
    crate::support::planted::files_without(&shell.path().join("runs"), &["pl4nted"]);
}

#[test]
#[ignore = "needs root, sshd, nft and Redis"]
fn a_primary_that_is_cut_off_gives_up_consistency_and_the_majority_serves() {
    let _alone = root::alone(&["redis-server", "redis-sentinel"]);
    crate::cap::redis_with_replicas();
}

#[test]
#[ignore = "needs root, sshd, nft and Redis"]
fn a_killed_server_keeps_flushed_writes_and_loses_unflushed_ones() {
    let _alone = root::alone(&["redis-server", "redis-cli"]);
    let shell = Shell::new();
    let run = |more: &[&str]| {
        let fixed = [
            "run", "redis", "--lab", "1", "--faults", "kill", "--time", "8s",
        ];
        shell.judged(&[&fixed[..], more].concat())
    };
    run(&["--workload", "set", "--set", "target.flush=lazy"])
        .code(1)
        .says("lost element");
    let kept = run(&["--workload", "list-append"]).says("isolation pass");
    // While the only server is down, no client can read. So the verdict may be `unknown`, but only for lack of reads.
    if kept.code != Some(0) {
        kept.code(3).says("no-reads-during-fault");
    }
    root::assert_nothing_left(shell.path());
}

/// A configuration that cuts the primary off from all other nodes for long enough that another node replaces it. Clients can
/// still reach the old primary.
const CUT: &str = "
target: { adapter: redis }
cluster: { lab: 3 }
workload: set
run: { time: 20s }
schedule:
  script:
    - { at: 3s, inject: partition@leader, for: 10s }
";

#[test]
#[ignore = "needs root, sshd, nft and Redis"]
fn a_primary_that_was_replaced_while_it_was_cut_off_loses_what_it_acknowledged() {
    let _alone = root::alone(&["redis-server", "redis-cli"]);
    let shell = Shell::new();
    shell.write("cut.yaml", CUT);
    shell
        .judged(&["run", "cut.yaml"])
        .code(1)
        .says("lost element")
        .says("replication is asynchronous");
    root::assert_nothing_left(shell.path());
}

/// Tests a cluster of three primaries with a replica each. One primary is replaced while it is cut off, and the writes that it
/// acknowledged in the meantime are lost.
#[test]
#[ignore = "needs root, sshd, nft and Redis"]
fn a_redis_cluster_loses_writes_when_a_primary_is_cut_off_and_passes_without_faults() {
    let _alone = root::alone(&["redis-server", "redis-cli"]);
    let shell = Shell::new();
    let cut = CUT.replace("redis }", "redis, topology: cluster }");
    shell.write("cut.yaml", &cut.replace("lab: 3", "lab: 6"));
    shell
        .judged(&["run", "cut.yaml"])
        .code(1)
        .says("lost element");
    let calm = "run redis --lab 3 --workload queue --faults none --time 4s \
                --set target.topology=cluster --set target.streams=true";
    let calm: Vec<&str> = calm.split_whitespace().collect();
    shell.judged(&calm).code(0).says("PASS");
    root::assert_nothing_left(shell.path());
}

#[test]
#[ignore = "needs root, sshd, nft and Redis"]
fn redlock_lets_two_clients_write_unless_fencing_tokens_are_checked() {
    let _alone = root::alone(&["redis-server", "redis-cli"]);
    let shell = Shell::new();
    let run = |more: &str| {
        let fixed = "run redis --lab 3 --workload lock --faults none --set target.topology=redlock";
        let words = fixed.split(' ').chain(more.split(' '));
        shell.judged(&words.collect::<Vec<_>>())
    };
    run("--time 12s --set workloads.lock.fenced=false")
        .code(1)
        .says("two clients wrote under one lock");
    run("--time 5s").code(0).says("PASS");
    root::assert_nothing_left(shell.path());
}

#[test]
#[ignore = "needs root, sshd, nft and Redis"]
fn a_member_that_has_forgotten_its_cluster_has_not_recovered() {
    let _alone = root::alone(&["redis-server", "redis-cli"]);
    let shell = Shell::new();
    // The script waits until the clients have written.
    let forget = r#"export REDISCLI_AUTH=$(sed -n 's/^requirepass //p' /var/lib/schism-redis/redis.conf | tr -d '"')
        redis-cli dbsize | grep -q '^[1-9]' && printf 'multi\nflushall\ncluster reset\nexec\n' | redis-cli &&
        redis-cli cluster info | grep -q known_nodes:1"#;
    let run = ["redis", "--set", "target.topology=cluster", "--keys", "30"];
    let slowly = ["--workload", "register", "--rate", "50/s", "--time", "10s"];
    root::run_beside(&shell, "3", &[&run[..], &slowly].concat(), forget)
        .code(1)
        .says("knows no other member");
    root::assert_nothing_left(shell.path());
}

mod nightly {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    #[ignore = "needs root, sshd, nft and Redis"]
    fn a_slot_that_was_moved_halfway_loses_nothing_and_its_move_is_finished() {
        let _alone = root::alone(&["redis-server", "redis-cli"]);
        let half = r#"export REDISCLI_AUTH=$(sed -n 's/^requirepass //p' /var/lib/schism-redis/redis.conf | tr -d '"')
            key=$(redis-cli randomkey | grep ^schism:) || exit
            slot=$(redis-cli cluster keyslot "$key")
            other=$(redis-cli cluster nodes | grep -v myself | sed 's/^[^ ]* //; s/:.*//; q')
            redis-cli -h "$other" cluster setslot "$slot" importing "$(redis-cli cluster myid)"
            redis-cli cluster setslot "$slot" migrating "$(redis-cli -h "$other" cluster myid)"
            redis-cli migrate "$other" 6379 "$key" 0 5000 auth "$REDISCLI_AUTH" | grep OK"#;
        let run = "redis --set target.topology=cluster --workload register --rate 50/s --time 12s";
        root::run_beside(&Shell::new(), "3", &Vec::from_iter(run.split(' ')), half).code(0);
    }

    /// A story passes only if each of its steps has taken effect.
    #[test]
    #[ignore = "needs root, sshd, nft and Redis"]
    fn slots_move_and_a_shard_of_two_replaces_its_primary() {
        let _alone = root::alone(&["redis-server", "redis-cli"]);
        let shell = Shell::new();
        shell.write("moves.yaml", MOVES);
        shell.judged(&["run", "moves.yaml"]).code(0);
    }

    const CHORES: &str = "
target: { adapter: redis }
workload: register
run: { time: 15s, rate: 50/s }
schedule:
  script:
    - { at: 1s, inject: { maintenance: { chore: streams, at: n1 } }, for: 1s }
    - { at: 3s, inject: { maintenance: { chore: scripts, at: n2 } }, for: 1s }
    - { at: 5s, inject: { maintenance: { chore: expiry, at: n3 } }, for: 1s }
    - { at: 7s, inject: { maintenance: { chore: types, at: n1 } }, for: 1s }
";

    /// Each replica changes something that is no value of a key, so three digests differ only if both changes are seen.
    #[test]
    #[ignore = "needs root, sshd, nft and Redis"]
    fn replicas_are_compared_in_the_consumer_groups_and_the_deadlines_that_chores_leave() {
        let _alone = root::alone(&["redis-server", "redis-cli"]);
        let shell = Shell::new();
        shell.write("chores.yaml", CHORES);
        shell
            .judged(&["run", "chores.yaml", "--lab", "3"])
            .code(0)
            .says("4 verified");
        let spoil = r#"export REDISCLI_AUTH=$(sed -n 's/^requirepass //p' /var/lib/schism-redis/redis.conf | tr -d '"')
            redis-cli exists 'schism:chore:{1}:types:rounds' | grep -q '^1' || exit
            set -- $(redis-cli info replication | sed -n 's/^slave.*ip=\([^,]*\).*/\1/p')
            for replica; do redis-cli -h "$replica" config set replica-read-only no; done
            redis-cli -h "$1" xgroup create "$(redis-cli keys '*:streams:*:s' | head -n 1)" other 0 | grep OK &&
            redis-cli -h "$2" expire 'schism:chore:{1}:expiry:rounds' 9000 | grep '^1'"#;
        root::run_beside(&shell, "3", &["chores.yaml"], spoil)
            .code(1)
            .says("diverged");
        let health = std::fs::read_to_string(shell.path().join("runs/latest/health.jsonl"));
        let health = health.expect("the run has recorded the digests");
        let last = health.lines().rfind(|it| it.contains(r#""digest":"#));
        let digests = last.expect("digests").split(r#""digest":""#).skip(1);
        let digests = BTreeSet::from_iter(digests.map(|it| it.split('"').next()));
        assert_eq!(digests.len(), 3, "{digests:?}");
    }

    const MOVES: &str = "
target: { adapter: redis, topology: cluster }
cluster: { lab: 6 }
workload: list-append
schedule:
  story: [calls 100, chore move-slots owner to shard1, calls 100, replace shard1.leader, calls 100]
";

    const SHARDS: &str = "
target: { adapter: redis, topology: cluster }
cluster: { lab: 6 }
workload: set
schedule:
  story: [episode a n1, episode b n1, episode c n1, cut n1, measure n2+n3+n4+n5+n6, settle, episode d n1, episode e n1, calls 30 n1, settle]
";

    #[test]
    #[ignore = "needs root, sshd, nft and Redis"]
    fn an_episode_waits_for_the_failover_of_a_shard_and_counts_no_other_primary_as_a_change() {
        let _alone = root::alone(&["redis-server", "redis-cli"]);
        let shell = Shell::new();
        shell.write("shards.yaml", SHARDS);
        shell
            .judged(&["run", "shards.yaml"])
            .says(" 1 change of leader");
    }

    #[test]
    #[ignore = "needs root, sshd, nft and Redis"]
    fn a_cluster_recovers_although_an_operator_has_moved_a_replica_to_another_shard() {
        let _alone = root::alone(&["redis-server", "redis-cli"]);
        let shell = Shell::new();
        // The script waits until the clients have written.
        let adopt = r#"export REDISCLI_AUTH=$(sed -n 's/^requirepass //p' /var/lib/schism-redis/redis.conf | tr -d '"')
            me=$(redis-cli cluster myid)
            other=$(redis-cli cluster nodes | grep slave | grep -v "$me" | sed 's/^[^ ]* //; s/:.*//; q')
            redis-cli dbsize | grep -q '^[1-9]' && redis-cli -h "$other" cluster replicate "$me" | grep -q OK"#;
        let run = "redis --set target.topology=cluster --keys 30 --workload register --rate 50/s --time 10s";
        root::run_beside(&shell, "6", &Vec::from_iter(run.split(' ')), adopt).code(0);
    }
}

/// Tests a run on a node where another Redis server already uses the port.
#[test]
#[ignore = "needs root, sshd, nft and Redis"]
fn a_port_conflict_names_the_other_server_and_leaves_nothing_on_the_node() {
    const LAB: &str = "test-port-conflict";
    let _alone = root::alone(&["redis-server", "redis-cli"]);
    let shell = Shell::new();
    let node = |words: &str| {
        let words: Vec<&str> = words.split(' ').collect();
        shell.judged(&[&["lab", "ssh", "--name", LAB, "n1"], &words[..]].concat())
    };
    shell
        .judged(&["lab", "up", "--name", LAB, "--nodes", "1"])
        .code(0);
    node("redis-server --port 6379 --daemonize yes").code(0);
    let serves = || node("redis-cli ping").out.contains("PONG");
    assert!(eventually(Duration::from_secs(120), serves));
    shell
        .schism(&["run", "redis", "--lab", LAB, "--faults", "none"])
        .code(4)
        .says("(redis-server), which schism did not start");
    node("ls /var/lib/schism-redis").says("No such file or directory");
    node("redis-cli ping").says("PONG");
    shell.judged(&["lab", "down", "--name", LAB]).code(0);
    root::assert_nothing_left(shell.path());
}

/// A Redis server with a password. The server is killed when the thread that started it ends.
struct Server {
    process: Child,
    port: u16,
}

const PASSWORD: &str = "sesame";

impl Server {
    fn start() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a port is free");
        let port = listener.local_addr().expect("the socket is bound").port();
        drop(listener);
        let process = Command::new("setpriv")
            .args(["--pdeathsig", "KILL", "redis-server", "--bind", "127.0.0.1"])
            .args(["--port", &port.to_string(), "--requirepass", PASSWORD])
            .args(["--save", "", "--appendonly", "no"])
            .stdout(Stdio::null())
            .spawn()
            .expect("setpriv is there");
        let server = Self { process, port };
        let serves = || server.ask(&["PING"]) == "PONG";
        assert!(
            eventually(Duration::from_secs(120), serves),
            "the Redis server never answered PING"
        );
        server
    }

    /// Runs a command as the administrator, and returns its output.
    fn ask(&self, words: &[&str]) -> String {
        let out = Command::new("redis-cli")
            .args(["-p", &self.port.to_string()])
            .args(words)
            .env("REDISCLI_AUTH", PASSWORD)
            .output()
            .expect("redis-cli is installed with the server");
        String::from_utf8_lossy(&out.stdout).trim().to_owned()
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

#[test]
#[ignore = "needs redis-server and redis-cli"]
fn an_external_server_is_called_with_a_password_and_left_unchanged() {
    crate::support::needs(&["redis-server", "redis-cli"]);
    let server = Server::start();
    server.ask(&["SET", "theirs", "1"]);
    let shell = Shell::new();
    let at = format!("127.0.0.1:{}", server.port);
    let asked = |password: &str| {
        let args = [
            "run",
            "redis",
            "--at",
            &at,
            "--time",
            "3s",
            "--workload",
            "bank",
        ];
        let mut command = shell.command(&args);
        ended(
            command
                .env("REDISCLI_AUTH", password)
                .output()
                .expect("schism starts"),
        )
    };
    asked(PASSWORD).code(0).says("PASS");
    assert_eq!(server.ask(&["KEYS", "*"]), "theirs", "schism left keys");
    asked("").code(4).says("NOAUTH");
}

mod releases {
    use super::*;
    use crate::support::page::Page;

    /// Every step waits long enough for the one before it.
    const TASKS: &str = "
target: { adapter: redis, version: valkey-9.1.0, tiny: true }
cluster: { lab: 3 }
workload: list-append
run: { time: 70s }
schedule:
  script:
    - { at: 1s, inject: { maintenance: { chore: rewrite } }, for: 1s }
    - { at: 10s, inject: move-leader, for: 1s }
    - { at: 40s, inject: membership@leader, for: 5s }
";

    #[test]
    #[ignore = "needs root, sshd, nft, micromamba and a network"]
    fn valkey_loses_nothing_to_an_operators_tasks() {
        let _alone = root::alone(&["micromamba"]);
        let shell = Shell::new();
        shell.write("tasks.yaml", TASKS);
        shell
            .judged(&["run", "tasks.yaml", "--rate", "50/s"])
            .code(0)
            .says("3 injected, 3 verified, 2 healed");
        Page::of_latest(shell.path(), "valkey-tasks").says(&["valkey-9.1.0"]);
        root::assert_nothing_left(shell.path());
    }
}
