//! Adapters without calls of their own or without a server: a borrowed client, and a library on a node.

use super::{Ended, Shell, examples};
use crate::support::root;

fn run(shell: &Shell, line: &str) -> Ended {
    shell.judged(&Vec::from_iter(line.split(' ')))
}

#[test]
fn the_password_of_a_client_goes_to_no_host_unasked() {
    let shell = Shell::new();
    shell.write("mine.yaml", "{ adapter: mine, client: { name: etcd, user: app, password: sesame }, launch: { command: db } }");
    run(&shell, "run mine.yaml --node 127.0.0.1:1")
        .code(2)
        .says("would expose the password");
}

#[test]
fn a_dry_run_refuses_what_is_wrong_with_a_client_or_a_library() {
    let shell = Shell::new();
    let launch = "launch: { command: 'db {data}' }";
    for (keys, flags, why) in [
        (
            format!("client: oracle, {launch}"),
            "--lab 1",
            "there is no client \"oracle\"",
        ),
        (
            format!("client: etcd, stdio: db, {launch}"),
            "--lab 1",
            "takes the place of",
        ),
        (
            format!("client: {{ name: etcd, stale: true }}, {launch}"),
            "--lab 1",
            "etcd has no option `stale`",
        ),
        (
            format!("client: etcd, {launch}"),
            "--lab 1 --workload bank",
            "mine does not serve the workload bank",
        ),
        (
            "client: etcd".to_owned(),
            "--lab 1",
            "does not say how to start a node",
        ),
        (
            "stdio: db, exclusive: true".to_owned(),
            "--lab 1",
            "only to a library",
        ),
        (
            "stdio: 'db {data}'".to_owned(),
            "--node db1",
            "only in a lab",
        ),
    ] {
        shell.write("mine.yaml", &format!("{{ adapter: mine, {keys} }}"));
        for command in ["run", "hunt"] {
            run(&shell, &format!("{command} mine.yaml --dry-run {flags}"))
                .code(2)
                .says(why);
        }
    }
    run(&shell, "new kv --client etcd --launch kv").code(0);
    run(&shell, "hunt kv/schism.yaml --dry-run")
        .code(0)
        .says("would hunt in kv");
}

#[test]
fn a_mistake_in_a_client_or_its_outcomes_has_its_line() {
    let shell = Shell::new();
    for (keys, line) in [
        ("client: oracle", 3),
        ("client:\n  user: app\n  name: oracle", 5),
        ("client:\n  name: etcd\n  inherit: [chores]", 5),
        ("client:\n  name: etcd\n  stale: true", 5),
        ("client:\n  name: etcd\n  serializable: 7", 5),
        ("client:\n  name: etcd\n  password: 90817263", 5),
        ("client: etcd\noutcomes:\n  fail:\n  - a\n  - (", 7),
        ("client: etcd\noutcomes:\n  fail: a\n  ok: b", 6),
    ] {
        shell.write(
            "mine.yaml",
            &format!("adapter: mine\nlaunch: {{ command: db }}\n{keys}\n"),
        );
        let ended = run(&shell, "run mine.yaml --dry-run --lab 1")
            .code(2)
            .says(&format!("mine.yaml:{line}:"));
        assert!(!format!("{ended:?}").contains("90817263"));
    }
}

/// etcd under another name, with this client and these further flags.
fn borrowing(client: &str, flags: &str) -> String {
    format!(
        "adapter: mine\nclient: {client}\nlaunch:\n  command: etcd --heartbeat-interval 20 --election-timeout 100 \
         --listen-client-urls http://{{address}}:{{port}} --advertise-client-urls http://{{address}}:{{port}} --data-dir {{data}} {flags}\n"
    )
}

#[test]
#[ignore = "needs root, sshd, nft and etcd"]
fn a_borrowed_client_has_only_the_caveats_that_the_file_asks_for() {
    let (_alone, shell) = (root::alone(&["etcd"]), Shell::new());
    // Each node is a cluster of its own, so two of them disagree.
    for (inherit, nodes, code) in [("[caveats]", 1, 0), ("[]", 2, 1)] {
        shell.write(
            "mine.yaml",
            &borrowing(
                &format!("{{ name: etcd, serializable: true, inherit: {inherit} }}"),
                "",
            ),
        );
        run(
            &shell,
            &format!("run mine.yaml --lab {nodes} --time 2s --rate 100/s --faults none"),
        )
        .code(code);
        let meta = std::fs::read_to_string(shell.path().join("runs/latest/meta.json")).unwrap();
        assert_eq!(meta.contains("which etcd documents"), inherit != "[]");
    }
    root::assert_nothing_left(shell.path());
}

/// A library that locks its folder, and that takes no write after an error until it is opened again.
const LOCKING: &str = r#"
import fcntl, json, os, sys
sys.stdin.readline()
log = open(sys.argv[1] + "/log", "a+b", buffering=0)
fcntl.flock(log, fcntl.LOCK_EX | fcntl.LOCK_NB)
log.seek(0)
data, is_stuck = dict(map(json.loads, log.read().splitlines())), False
print(json.dumps({"ready": {"v": 1, "ops": ["read", "write"]}}), flush=True)
for call in map(json.loads, sys.stdin):
    answer = {"ok": data.get(call["key"])} if call["op"] == "read" else {"fail": "background error"}
    if call["op"] == "write" and not is_stuck:
        try:
            log.write(json.dumps([call["key"], call["value"]]).encode() + b"\n")
            data[call["key"]], answer = call["value"], {"ok": None}
        except OSError:
            is_stuck = True
    if sys.argv[2:] and call["id"] == 20:
        os.abort()
    print(json.dumps({"id": call["id"], **answer}), flush=True)
"#;

#[test]
#[ignore = "needs root, sshd, nft and /dev/fuse"]
fn a_library_that_waits_for_a_restart_is_told_the_excuse_that_fits() {
    let (_alone, shell) = (root::alone(&["python3"]), Shell::new());
    let adapter = "adapter: lib\nexclusive: true\nstdio: python3 lib.py {data}";
    shell.write("lib.py", LOCKING);
    shell.write("lib.yaml", adapter);
    shell.write("schism.yaml", "{ target: lib.yaml, cluster: { lab: 3 }, run: { time: 3s, rate: 60/s, settle: 1s }, schedule: { script: [{ at: 1s, inject: { disk: { how: [eio-write] } }, for: 1s }] } }");
    run(&shell, "run").code(1).says("no-recovery");
    let page = std::fs::read_to_string(shell.path().join("runs/latest/verdict.json")).unwrap();
    let excuse = regex::Regex::new(r"excuses: \[\{.*?\}\]")
        .unwrap()
        .find(&page)
        .expect("an entry")
        .as_str();
    shell.write("lib.yaml", &format!("{adapter}\n{excuse}"));
    run(&shell, "run").code(0);
    shell.write("lib.yaml", &format!("{adapter} abort\n{excuse}"));
    run(&shell, "run lib.yaml --lab --time 2s --faults none")
        .code(1)
        .says("crashed");
    root::assert_nothing_left(shell.path());
}

#[test]
#[ignore = "needs python3"]
fn without_a_lab_an_exclusive_library_is_opened_once_and_its_exit_in_a_call_is_a_crash() {
    let shell = Shell::new();
    shell.write("lib.py", &LOCKING.replace("os.abort()", "os._exit(101)"));
    let adapter = "adapter: lib\nexclusive: true\nstdio: python3 lib.py {data}";
    let line = "run lib.yaml --time 2s --rate 200/s --concurrency 3";
    let read = |file| std::fs::read_to_string(shell.path().join("runs/latest").join(file)).unwrap();
    shell.write("lib.yaml", adapter);
    run(&shell, line).code(0);
    assert!(!read("adapter/n1.log").contains("Error"));
    shell.write("lib.yaml", &format!("{adapter} exit"));
    run(&shell, line).code(1);
    assert!(read("health.jsonl").contains(r#""ending":"101""#));
}

mod nightly {
    use super::*;

    #[test]
    #[ignore = "needs root, sshd, nft and Redis"]
    fn a_crash_while_workloads_are_tried_out_fails_the_test_and_is_a_bug_of_the_hunt() {
        let (_alone, shell) = (root::alone(&["redis-server"]), Shell::new());
        // The hunt's own runs have another workload, and never meet the crash.
        let start = "(until redis-cli info commandstats | grep -q sadd; do sleep 0.1; done; kill -SEGV $$) & exec redis-server --protected-mode no";
        shell.write(
            "mine.yaml",
            &format!("adapter: mine\nclient: redis\nlaunch:\n  command: sh -c '{start}'"),
        );
        run(&shell, "adapter test mine.yaml --lab 1")
            .code(1)
            .says("SIGSEGV");
        run(&shell, "hunt mine.yaml --lab 1 --workload register --faults none --budget 10s --time 2s --tries 0 --jobs 1 --json")
            .code(1)
            .says(r#""codes":["crashed"]"#);
    }

    #[test]
    #[ignore = "needs root, sshd, nft and /dev/fuse"]
    fn sqlite_survives_its_crash_states_only_if_it_syncs() {
        let (_alone, shell) = (root::alone(&["python3"]), Shell::new());
        let line = format!(
            "run {}/sqlite.yaml --lab 1 --schedule crashes --time 30s --fail-fast",
            examples().display()
        );
        run(&shell, &line).code(0).says("crash states");
        run(&shell, &format!("{line} --set target.synchronous=OFF"))
            .code(1)
            .says("power loss");
    }

    #[test]
    #[ignore = "needs root, sshd, nft and etcd"]
    fn a_workload_that_the_server_cannot_serve_is_named() {
        let (_alone, shell) = (root::alone(&["etcd"]), Shell::new());
        shell.write("mine.yaml", &borrowing("etcd", "--max-txn-ops 0"));
        run(&shell, "adapter test mine.yaml --lab 1")
            .code(0)
            .says("✔ set-full")
            .says("too many operations");
    }

    #[test]
    #[ignore = "needs root, sshd, nft and Redis"]
    fn a_client_of_a_second_port_is_not_blamed_and_a_failed_start_leaves_its_logs() {
        const CLIENT: &str = r#"
import json, subprocess, sys
host, port = json.loads(sys.stdin.readline())["hello"]["addr"].split(":")
print(json.dumps({"ready": {"v": 1, "ops": ["read", "write"]}}), flush=True)
for call in map(json.loads, sys.stdin):
    words = {"read": ["get", call["key"]], "write": ["set", call["key"], call.get("value")]}.get(call["op"])
    said = words and subprocess.run(map(str, ["redis-cli", "-h", host, "-p", int(port) + 1, *words]), capture_output=True)
    answer = {"fail": "unsupported"} if not words else {"info": "no answer"} if said.returncode else {"ok": int(said.stdout) if said.stdout.strip().isdigit() else None}
    print(json.dumps({"id": call["id"], **answer}), flush=True)
"#;
        let (_alone, shell) = (root::alone(&["redis-server"]), Shell::new());
        let adapter = "adapter: two\nport: 7000\nstdio: python3 two.py\nlaunch:\n  command: redis-server --protected-mode no --port {peer}";
        shell.write("two.py", CLIENT);
        shell.write("two.yaml", adapter);
        run(&shell, "adapter test two.yaml --lab 1")
            .code(0)
            .says("4 not tested");
        shell.write("two.yaml", &format!("{adapter} --nonsense"));
        shell
            .schism(&["adapter", "test", "two.yaml", "--lab", "1"])
            .code(4)
            .says("the logs of the nodes are in");
        let log = std::fs::read_to_string(
            shell
                .path()
                .join("runs/.adapter-test/two/n1-schism-two.log"),
        );
        assert!(log.unwrap().contains("nonsense"));
    }
}
