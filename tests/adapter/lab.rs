//! Tests adapters whose nodes schism starts on a lab: options, files, an operator's work, and runs that are repeated elsewhere.

use std::{fs, os::unix::fs::PermissionsExt as _};

use super::{Shell, bad, support::root, tested};

const ETCD: &str = include_str!("files/etcd.yaml");

const OPERATED: &str = "
target: { adapter: etcd.yaml, tiny: true, upgrade_to: ./new }
cluster: { lab: 3 }
run: { time: 32s, rate: 40/s, concurrency: 6 }
schedule:
  script:
    - { at: 1s, inject: maintenance }
    - { at: 6s, inject: move-leader, for: 1s }
    - { at: 11s, inject: membership@n2, for: 2s }
    - { at: 27s, inject: { upgrade: { at: n1 } }, for: 1s }
";

/// A server of its own for each node, so that reads are stale. The adapter sends it from a folder beside its own.
const SENT: &str = r#"
adapter: sent
port: 7000
options:
  prefix: { default: a, values: [a, b] }
ops:
  read:  { get: "/{{ options.prefix }}/{key}", value: "$.value" }
  write: { put: "/{{ options.prefix }}/{key}", json: "{value}" }
launch:
  command: /usr/bin/python3 server.py {address} {port}
  files: { server.py: { copy: ../build/registers.py } }
"#;

fn read(shell: &Shell, file: &str) -> String {
    fs::read_to_string(shell.path().join("runs/latest").join(file)).expect("written by the run")
}

/// Writes the files of [`SENT`] to the folder `project`.
fn project(shell: &Shell, adapter: &str) {
    for folder in ["project/build", "project/test"] {
        fs::create_dir_all(shell.path().join(folder)).expect("writable");
    }
    shell.write(
        "project/build/registers.py",
        include_str!("files/registers.py"),
    );
    shell.write("project/test/sent.yaml", adapter);
}

#[test]
#[ignore = "needs root, sshd, nft, etcd and etcdctl"]
fn an_adapter_does_the_work_of_an_operator() {
    let _alone = root::alone(&["etcd", "etcdctl"]);
    let shell = Shell::new();
    shell.write("etcd.yaml", ETCD);
    shell.write("schism.yaml", OPERATED);
    let new = shell.path().join("new/etcd");
    fs::create_dir(shell.path().join("new")).expect("writable");
    let script = "#!/bin/sh\n[ \"$1\" != --version ] || exec echo 'etcd Version: 99.0.0'\nexec /usr/bin/etcd \"$@\"\n";
    fs::write(&new, script).expect("writable");
    fs::set_permissions(&new, fs::Permissions::from_mode(0o755)).expect("writable");
    shell.judged(&["run"]).code(0).says("4 verified");
    assert!(read(&shell, "meta.json").contains("→ etcd Version: 99.0.0; n2 n3: "));
    let steps = "node 1 of 3, joining false\nsnapshot-count: 77\nnode 1 of 3, joining true\nsnapshot-count: 77\n";
    assert_eq!(read(&shell, "nodes/n2/setup.log"), steps);
    assert!(read(&shell, "nodes/n1/setup.log").ends_with("formed\n"));
    root::assert_nothing_left(shell.path());
}

#[test]
#[ignore = "needs root, sshd, nft, etcd, etcdctl and python3"]
fn a_client_may_follow_the_leader_but_not_lie() {
    let _alone = root::alone(&["etcd", "etcdctl", "python3"]);
    let shell = Shell::new();
    shell.write("follower.py", include_str!("files/follower.py"));
    let launch = &ETCD[ETCD.find("settings:").expect("the key")..];
    let test = |words: &str| {
        shell.write(
            "etcd.yaml",
            &format!("adapter: follower\nport: 2379\nstdio: python3 follower.py {words}\n{launch}"),
        );
        tested(&shell, "etcd.yaml", &["--lab", "3"]).1
    };
    let checks = test("");
    assert_eq!(bad(&checks), [""; 0], "{checks:#?}");
    let untested = checks.iter().filter(|it| {
        it["saw"]
            .as_str()
            .is_some_and(|it| it.starts_with("not tested"))
    });
    let untested = Vec::from_iter(untested.map(|it| &it["name"]));
    assert_eq!(
        untested,
        [
            "keeps the deadline",
            "reconnects",
            "workers are independent",
            "lie drill"
        ]
    );
    assert_eq!(bad(&test("lie")), ["lie drill"]);
}

#[test]
#[ignore = "needs root, sshd, nft, etcd and etcdctl"]
fn an_adapter_is_tested_against_a_cluster() {
    let _alone = root::alone(&["etcd", "etcdctl"]);
    let shell = Shell::new();
    shell.write("etcd.yaml", ETCD);
    shell
        .schism(&["adapter", "test", "etcd.yaml"])
        .code(4)
        .says("add --lab 3");
    let (ended, checks) = tested(&shell, "etcd.yaml", &["--lab", "3"]);
    assert_eq!(bad(&checks), [""; 0], "{checks:#?}");
    ended.code(0).says("killed, paused or cut off");
    root::assert_nothing_left(shell.path());
}

#[test]
#[ignore = "needs root, sshd, nft and python3"]
fn a_start_that_fails_shows_the_command_and_the_log() {
    let _alone = root::alone(&["/usr/bin/python3"]);
    let shell = Shell::new();
    project(
        &shell,
        &SENT.replace("{address} {port}", "{address} port-{{ port + index }}"),
    );
    let file = "project/test/sent.yaml";
    for command in [&["run", file, "--lab", "2"][..], &["adapter", "test", file]] {
        let ended = shell.schism(command).code(4);
        let ended = ended.says("command: /usr/bin/python3 server.py ");
        assert!(!ended.err.contains("within"), "it waited: {}", ended.err);
        ended.says("invalid literal for int() with base 10: 'port-");
    }
}

#[test]
fn an_option_is_checked_against_its_own_adapter() {
    let shell = Shell::new();
    project(&shell, &SENT.replace("prefix", "reads"));
    let run = |set| {
        shell
            .schism(&["run", "project/test/sent.yaml", "--set", set])
            .code(2)
    };
    run("target.reads=lease").says("values here: a, b");
    run("target.raeds=b").says("sent has no option `raeds`; its options: reads, version");
    run("target.tiny=true").says("only for nodes that schism starts");
    let cases = "target: { adapter: test/sent.yaml, at: 'localhost:7000' }\ncases: [{ target: { reads: b } }]\n";
    shell.write("project/schism.yaml", cases);
    let listed = shell.schism(&["run", "project/schism.yaml", "--dry-run"]);
    listed.code(0).says("register-sent-b");
}

mod releases {
    use super::*;

    const CONSUL: &str = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/examples/adapters/consul/consul.yaml"
    );
    const LOAD: [&str; 6] = ["--lab", "3", "--rate", "60/s", "--concurrency", "2n"];

    #[test]
    #[ignore = "needs root, sshd, nft, python3, curl, micromamba and a network"]
    fn consul_passes_its_workloads_but_its_stale_reads_are_found() {
        let _alone = root::alone(&["python3", "curl", "micromamba"]);
        let shell = Shell::new();
        let (ended, checks) = tested(&shell, CONSUL, &["--lab", "3"]);
        assert_eq!(ended.code, Some(0), "{checks:#?}");
        let run = |more: &str| {
            let more = Vec::from_iter(more.split(' '));
            shell.judged(&[&["run", CONSUL, "--time", "25s"][..], &LOAD, &more].concat())
        };
        run("--workload list-append --faults kill@leader --set target.tiny=true").code(0);
        run("--workload bank --faults membership,maintenance").code(0);
        // conda-forge has one version, so the second release is the folder of the first.
        let second = "/opt/schism-releases/adapter-consul-1.7.3";
        run(&format!(
            "--faults upgrade --set target.upgrade_to={second}"
        ))
        .code(0);
        let stale = "--faults partition --set target.reads=stale";
        run(&format!("{stale} --expect linearizable"))
            .code(1)
            .says("stale-read");
        root::assert_nothing_left(shell.path());
    }

    #[test]
    #[ignore = "needs root, sshd, nft, python3, curl, micromamba and a network"]
    fn a_hunt_finds_the_stale_reads_of_consul() {
        let _alone = root::alone(&["python3", "curl", "micromamba"]);
        let shell = Shell::new();
        let hunt = [
            "hunt",
            CONSUL,
            "--budget",
            "6m",
            "--until-fail",
            "--tries",
            "1",
        ];
        let stale = [
            "--set",
            "target.reads=stale",
            "--workload",
            "register",
            "--expect",
            "linearizable",
        ];
        let ended = shell.schism(&[&hunt[..], &LOAD, &stale].concat());
        ended.code(1).says("register-consul-stale");
        root::assert_nothing_left(shell.path());
    }

    fn library(name: &str) -> String {
        format!(
            "{}/examples/adapters/{name}/{name}.yaml",
            env!("CARGO_MANIFEST_DIR")
        )
    }

    #[test]
    #[ignore = "needs root, sshd, nft, curl, pip3, a JDK, Maven and a network"]
    fn the_stores_on_raft_libraries_report_their_outcomes_rightly() {
        let _alone = root::alone(&["curl", "pip3", "javac", "mvn"]);
        let shell = Shell::new();
        for name in ["pysyncobj", "jraft"] {
            let (ended, checks) = tested(&shell, &library(name), &["--lab", "3"]);
            assert_eq!(ended.code, Some(0), "{name}: {checks:#?}");
        }
        root::assert_nothing_left(shell.path());
    }

    #[test]
    #[ignore = "needs root, sshd, nft, curl, pip3 and a network"]
    fn a_hunt_of_replication_finds_a_bug_of_pysyncobj_without_crash_states() {
        let _alone = root::alone(&["curl", "pip3"]);
        let (shell, adapter) = (Shell::new(), library("pysyncobj"));
        let flags = "--lab 3 --replication --budget 10m --until-fail --tries 0";
        let ended = shell.schism(&Vec::from_iter(
            ["hunt", &adapter].into_iter().chain(flags.split(' ')),
        ));
        ended.code(1);
        let covered = &shell.hunted()["covered"];
        assert!(
            covered["tactics"]["plain"].as_u64() > Some(0) && covered["states"] == 0,
            "{covered}"
        );
        root::assert_nothing_left(shell.path());
    }
}

mod nightly {

    use super::*;

    #[test]
    #[ignore = "needs root, sshd, nft and python3"]
    fn a_run_is_repeated_elsewhere_without_its_project() {
        let _alone = root::alone(&["/usr/bin/python3"]);
        let shell = Shell::new();
        project(&shell, SENT);
        let cases = "cluster: { lab: 2 }\nfaults: none\nrun: { time: 2s, rate: 100/s, settle: 2s }\ncases: [{ target: { prefix: b, adapter: sent.yaml } }]\n";
        shell.write("project/test/schism.yaml", cases);
        let ended = shell.judged(&["run", "project/test/schism.yaml"]);
        ended.code(1).says("register-sent-b");
        let run = shell
            .path()
            .join("runs/latest")
            .canonicalize()
            .expect("a run");
        let write = ["repro", "latest", "--write", "project/again.yaml"];
        shell.schism(&write).code(0);
        let again = fs::read_to_string(shell.path().join("project/again.yaml")).expect("written");
        assert!(again.contains(r#"adapter: "test/sent.yaml""#), "{again}");

        let elsewhere = Shell::new();
        fs::rename(run, elsewhere.path().join("artifact")).expect("the same filesystem");
        fs::remove_dir_all(shell.path().join("project")).expect("removable");
        let ended = elsewhere.judged(&["repro", "./artifact", "--first"]);
        ended.code(1).says("the run's copy is used");
        assert!(read(&elsewhere, "meta.json").contains(r#"prefix: \"b\""#));
        root::assert_nothing_left(shell.path());
    }
}
