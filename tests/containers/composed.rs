//! Runs in a lab what `docker compose up` would. Each service checks its own surroundings, and ends if they are not as under an engine.

use super::images::{read, with_images};
use crate::support::{Shell, root};

/// The member needs what the set-up service has written, and what the companion's health check has stored there. It reaches the
/// companion by a published port, and listens only at its own address. Its server leaves its parent, as PostgreSQL does under Patroni.
/// It also says whether the companion's name resolves, and waits for its hooks, which run once.
const COMPOSE: &str = r#"
services:
  keys:
    image: ./shell.tar
    command: sh -c 'echo key >/keys/key; exit ${KEYS:-0}'
    volumes: ["keys:/keys"]
  registry:
    image: ./shell.tar
    user: "1001"
    command: etcd --data-dir /keep --listen-client-urls http://0.0.0.0:80 --advertise-client-urls http://registry:80
    volumes: [/keep, "keys:/keys:ro"]
    ports: ["8080:80"]
    healthcheck: { test: [CMD, etcdctl, "--endpoints=localhost:80", put, checked, "yes"] }
  db:
    image: ./shell.tar
    ports: ["12379:2379"]
    volumes: ["keys:/keys:ro"]
    tmpfs: [/scratch]
    post_start:
      - { command: "sh -c 'echo $$WORD >word; exit ${HOOK:-0}'", user: "1001", working_dir: /scratch, environment: { WORD: hooked } }
      - { command: [sh, -ec, "read word </scratch/word; [ ! -O /scratch/word ]; echo $$word >>/hooks; : >/scratch/done"], user: root }
    networks: { default: { ipv4_address: 172.20.0.9, aliases: [store] } }
    depends_on: { keys: { condition: service_completed_successfully }, registry: { condition: service_healthy } }
    command: >-
      sh -ec 'read key </keys/key; read name </etc/hostname;
      until [ -e /scratch/done ] || [ -e /again ]; do sleep 0.1; done; : >/again; while read hook; do echo "hook $$hook" >&2; done </hooks;
      echo "start $$key $$name $$(etcdctl --endpoints host.docker.internal:8080 get --print-value-only checked)" >/dev/stderr;
      while sleep 0.1; do now=lost; ! getent hosts registry >/dev/null || now=found;
      [ $$now = "$$was" ] || echo "name $$now" >&2; was=$$now; done &
      setsid -f etcd --data-dir /data --enable-v2 --heartbeat-interval 20 --election-timeout 100
      --listen-client-urls http://172.20.0.9:2379 --advertise-client-urls http://db:2379 8>&-; exec sleep infinity'
  former: { image: ./shell.tar, depends_on: [db], command: "etcdctl --endpoints store:2379 put formed yes" }
volumes: { keys: {} }
networks: { default: { ipam: { config: [{ subnet: 172.20.0.0/24 }] } } }
"#;

/// A client that reads at the name of the service, and writes at its published port.
const CLIENT: &str = r#"
import http.client, json, sys
sys.stdin.readline()
print(json.dumps({"ready": {"v": 1, "ops": ["read", "write"]}}), flush=True)
for call in map(json.loads, sys.stdin):
    reads = call["op"] == "read"
    try:
        server = http.client.HTTPConnection("store:2379" if reads else "localhost:12379", timeout=2)
        server.request("GET" if reads else "PUT", f"/v2/keys/{call['key']}?quorum=true&value={call.get('value')}")
        said = json.load(server.getresponse())
        value = None if said.get("errorCode") == 100 else int(said["node"]["value"])
        answer = {"ok": value if reads else None}
    except Exception as e:
        answer = {"info": repr(e)}
    print(json.dumps({"id": call["id"], **answer}), flush=True)
"#;

const CONFIG: &str = "
target: kv.yaml
cluster: { compose: compose.yaml, lab: 3 }
run: { time: 9s, rate: 40/s, concurrency: 2 }
schedule: { script: [{ at: 1s, inject: kill@n1, for: 500ms }, { at: 4s, inject: kill@n3, for: 1s }, { at: 6s, inject: partition@n3, for: 2s }] }
";

fn write_files(shell: &Shell) {
    let adapter = "{ adapter: kv, port: 2379, stdio: python3 kv.py }";
    for (file, text) in [
        ("compose.yaml", COMPOSE),
        ("kv.py", CLIENT),
        ("kv.yaml", adapter),
        ("schism.yaml", CONFIG),
    ] {
        shell.write(file, text);
    }
}

/// Returns what the member has said about the companion's name.
fn names(shell: &Shell) -> String {
    let log = read(shell, "nodes/n1/schism-compose.log");
    Vec::from_iter(log.lines().filter_map(|it| it.strip_prefix("name "))).join(" ")
}

#[test]
#[ignore = "needs root, sshd, nft, etcd, etcdctl and docker-compose"]
fn services_start_in_their_order_and_clients_follow_names_and_published_ports() {
    let (shell, _alone) = with_images(&["shell"]);
    write_files(&shell);
    shell
        .schism(&["hunt", "--dry-run"])
        .code(0)
        .says("members: n1 is db:2379")
        .says("n3 is registry")
        .says("set-up: keys");
    shell
        .schism(&["run", "--dry-run", "--members", "bd"])
        .code(2)
        .says("there is no service bd");
    let hosts = std::fs::read("/etc/hosts").unwrap();
    shell.judged(&["run"]).code(0).says("3 verified");
    let log = read(&shell, "nodes/n1/schism-compose.log");
    assert_eq!(log.matches("start key db yes\n").count(), 2, "{log}");
    assert_eq!(log.matches("hook hooked\n").count(), 2, "{log}");
    assert!(names(&shell).ends_with("found lost found"), "{log}");
    assert_eq!(std::fs::read("/etc/hosts").unwrap(), hosts);
    shell.write(".env", "KEYS=7");
    shell
        .schism(&["run"])
        .code(4)
        .says("keys has ended with the status 7");
    shell.write(".env", "HOOK=9");
    shell
        .schism(&["run"])
        .code(4)
        .says("hook 1 of `post_start` has ended with the status 9");
    root::assert_nothing_left(shell.path());
}

mod nightly {
    use super::*;

    #[test]
    #[ignore = "needs root, sshd, nft, etcd, etcdctl and docker-compose"]
    fn a_name_ends_with_the_power_of_its_container_and_outlasts_a_pause() {
        let (shell, _alone) = with_images(&["shell"]);
        write_files(&shell);
        let (config, _) = CONFIG.split_once("schedule").unwrap();
        let script =
            "[{ at: 1s, inject: pause@n3, for: 1s }, { at: 3s, inject: power@n3, for: 3s }]";
        shell.write(
            "schism.yaml",
            &format!("{config}schedule: {{ script: {script} }}"),
        );
        shell
            .judged(&[
                "run",
                "--set",
                "run.residents=true",
                "--set",
                "run.silent_power=true",
            ])
            .code(0);
        assert_eq!(names(&shell), "found lost found");
    }

    /// The file does not show that `eye` is a sentinel and `twin` a replica. `lone` has other data.
    #[cfg(feature = "redis")]
    const HIDDEN: &str = r#"
x-redis: &redis { image: ./redis.tar, command: sh -ec 'eval "$$RUN --protected-mode no"' }
services:
  holder: { image: ./redis.tar, command: sh -c 'echo appendonly yes >/data/conf' }
  kv:
    <<: *redis
    ports: ["6379"]
    volumes_from: [holder]
    volumes: ["fixed:/fixed:ro"]
    environment: { RUN: "echo >/fixed/a || exec redis-server /data/conf --appendfsync always --repl-diskless-sync-delay 0" }
  eye: { <<: *redis, ports: ["6379"], environment: { RUN: "echo port 6379 >s; exec redis-server s --sentinel" } }
  twin: { <<: *redis, environment: { RUN: exec redis-server --port 7001 --replicaof kv 6379 } }
  lone: { <<: *redis, environment: { RUN: exec redis-server --port 7002 } }
volumes: { fixed: {} }
"#;

    #[cfg(feature = "redis")]
    #[test]
    #[ignore = "needs root, sshd, nft, /dev/fuse, Redis and docker-compose"]
    fn members_are_those_that_answer_and_a_lent_volume_loses_power() {
        let (shell, _alone) = with_images(&["redis"]);
        shell.write("compose.yaml", HIDDEN);
        shell.write("schism.yaml", "{ target: redis, workload: set, cluster: { compose: compose.yaml, lab: 1 }, run: { time: 6s, rate: 50/s }, \
               schedule: { script: [{ at: 2s, inject: lose-unsynced@n1, for: 100ms }] } }");
        shell
            .judged(&["run"])
            .code(0)
            .says("members: n1 is kv:6379, n2 is twin:7001\n");
        shell.write("compose.override.yaml", "services: { kv: { environment: { RUN: exec redis-server /data/conf --appendfsync no } } }");
        shell.judged(&["run", "--members", "kv"]).code(1);
        assert!(read(&shell, "verdict.json").contains("lost-element"));
    }
}
