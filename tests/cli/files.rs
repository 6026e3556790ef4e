//! Tests how schism handles files: input in unusual encodings or from a pipe, output to links, pipes and a full disk, the
//! ownership of results under sudo, and a user's script as the model against which a history is checked.

use std::{
    fs,
    io::Write as _,
    os::unix::{ffi::OsStrExt as _, fs::PermissionsExt as _},
    path::Path,
    process::{Command, Stdio},
};

use crate::{
    cli::STALE,
    support::{Shell, ended, needs},
};

/// A test case: the name of a file, its content, the command that reads it, the expected exit code, and a part of the expected output.
type Row = (
    &'static str,
    &'static [u8],
    &'static [&'static str],
    i32,
    &'static str,
);

const CONFIGURATIONS: &[Row] = &[
    (
        "marked.yaml",
        b"\xef\xbb\xbfrun:\r\n  time: 7s\r\n",
        &["config", "show"],
        0,
        "time: \"7s\"",
    ),
    (
        "wide.yaml",
        b"\xff\xfer\0u\0n\0:\0 \0{\0t\0i\0m\0e\0:\0 \x007\0s\0}\0",
        &["config", "show"],
        0,
        "time: \"7s\"",
    ),
    (
        "latin.yaml",
        b"version: 1\n# gr\xfcn\n",
        &["config", "show"],
        2,
        "line 2 is not valid UTF-8",
    ),
    (
        "comments.yaml",
        b"# run:\n#   time: 7s\n",
        &["config", "show"],
        0,
        "time: \"60s\"",
    ),
    (
        "silent.yaml",
        b"run:\n  # time: 7s\ncluster:\n  nodes:\ncases:\nworkloads:\n",
        &["config", "show"],
        0,
        "time: \"60s\"",
    ),
    (
        "merged.yaml",
        b"faults:\n  partition: &p { every: 7s, for: 2s }\n  kill: { <<: *p, for: 1s }\n",
        &["config", "show"],
        0,
        "kill:\n    for: \"1s\"\n    every: \"7s\"",
    ),
    (
        "nodes.yaml",
        b"target: etcd\ncluster: { nodes: 'db1, db2 db3', ssh: { user: me } }\n",
        &["run", "--list-cases"],
        0,
        "register-etcd",
    ),
    (
        "LOUD.YAML",
        b"run: { time: 7s }\n",
        &["config", "show"],
        0,
        "time: \"7s\"",
    ),
    (
        "tab.yaml",
        b"run:\n\ttime: 7s\n",
        &["config", "show"],
        2,
        "tab.yaml:2:1: found a tab",
    ),
    (
        "lab.yaml",
        b"cluster: { lab: [5] }\n",
        &["config", "show"],
        2,
        "expected the number of nodes of a new lab, or the name",
    ),
    (
        "origin.yaml",
        b"profiles: { nightly: { run: { time: 7s } } }\n",
        &["config", "show", "--origin"],
        0,
        "time: \"7s\"  # origin.yaml",
    ),
];

#[test]
fn unusual_configuration_files_are_read_or_rejected_with_a_clear_error() {
    let shell = Shell::new();
    for (file, bytes, command, code, says) in CONFIGURATIONS {
        fs::write(shell.path().join(file), bytes).expect("writable");
        let mut words = command.to_vec();
        words.insert(if command[0] == "run" { 1 } else { 2 }, file);
        shell.schism(&words).code(*code).says(says);
    }
    let deep = "[".repeat(200_000);
    shell.write("deep.yaml", &format!("run: {deep}"));
    let said = shell.schism(&["config", "show", "deep.yaml"]).code(2);
    said.says("line 1: brackets are nested more than 100 deep");
    let long = format!("run: {{ {}: 1 }}", "x".repeat(5000));
    shell.write("long.yaml", &long);
    let said = shell.schism(&["config", "show", "long.yaml"]).code(2);
    assert!(
        said.err
            .lines()
            .any(|line| line.contains(" | ") && line.contains('…'))
    );
    assert!(
        said.err
            .lines()
            .filter(|l| l.contains(" | "))
            .all(|l| l.chars().count() < 140)
    );
}

#[test]
fn the_default_config_file_may_end_in_yml() {
    let shell = Shell::new();
    shell.write("schism.yml", "target: embedded\nrun: { time: 7s }\n");
    shell
        .schism(&["run", "--list-cases"])
        .code(0)
        .says("about 12 s");
    shell.write("schism.yaml", "target: embedded\nrun: { time: 70s }\n");
    shell
        .schism(&["run", "--list-cases"])
        .code(0)
        .says("about 75 s");
}

#[test]
fn a_history_comes_through_a_pipe() {
    let shell = Shell::new();
    for place in ["-", "/dev/stdin"] {
        let mut child = shell
            .command(&["check", place])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .expect("the program starts");
        let mut input = child.stdin.take().expect("a pipe");
        input.write_all(STALE.as_bytes()).expect("schism reads");
        drop(input);
        let said = ended(child.wait_with_output().expect("it ends"));
        said.code(1).says("stale read on key x");
    }
}

#[test]
fn writing_output_preserves_symlinks_file_modes_and_pipes() {
    let shell = Shell::new();
    let at = |name: &str| shell.path().join(name);
    shell.write("h.jsonl", STALE);
    shell.write("own.edn", "old");
    fs::set_permissions(at("own.edn"), fs::Permissions::from_mode(0o600)).expect("our own file");
    std::os::unix::fs::symlink("own.edn", at("link.edn")).expect("a link");
    let export = ["export", "h.jsonl", "-o", "link.edn"];
    shell.schism(&export).code(0);
    assert_eq!(
        fs::read_link(at("link.edn")).expect("a link"),
        std::path::Path::new("own.edn")
    );
    assert_eq!(
        at("own.edn")
            .metadata()
            .expect("the file exists")
            .permissions()
            .mode()
            & 0o777,
        0o600
    );
    let text = fs::read_to_string(at("own.edn")).expect("readable");
    assert!(text.starts_with("{:index 0"), "{text}");

    assert!(
        Command::new("mkfifo")
            .arg(at("pipe"))
            .status()
            .expect("it runs")
            .success()
    );
    for command in [
        &["export", "h.jsonl", "-o", "pipe"][..],
        &["check", "h.jsonl", "--finding", "1", "--minimal=pipe"],
    ] {
        let child = shell
            .command(command)
            .stderr(Stdio::piped())
            .spawn()
            .expect("it starts");
        let through = fs::read_to_string(at("pipe")).expect("readable");
        assert!(through.contains("write"), "{through}");
        let said = ended(child.wait_with_output().expect("it ends"));
        assert!(matches!(said.code, Some(0 | 1)), "{said:?}");
    }
    let stdout = shell.schism(&["export", "h.jsonl", "-o", "-"]).code(0);
    assert_eq!(stdout.out, text);
}

#[test]
fn names_that_are_not_utf8_break_nothing() {
    let shell = Shell::new();
    let odd = std::ffi::OsStr::from_bytes(b"bad\xff");
    let folder = shell.path().join(odd);
    fs::create_dir(&folder).expect("a folder");
    let here = |args: &[&str]| {
        let mut command = shell.command(args);
        command.current_dir(&folder).env("UNRELATED", odd);
        command
    };
    let run = [
        "run", "embedded", "--nodes", "3", "--faults", "none", "--time", "3s", "--json",
    ];
    let said = ended(here(&run).output().expect("it starts"));
    let last = said.out.lines().last().unwrap_or_default().to_owned();
    assert!(last.contains("\"verdict\":\"pass\""), "{said:?}");
    let said = ended(
        here(&["config", "show"])
            .env("SCHISM_RUN__TIME", odd)
            .output()
            .expect("it starts"),
    );
    said.code(2)
        .says("SCHISM_RUN__TIME: the value is not valid UTF-8");
    let said = ended(here(&["check"]).arg(odd).output().expect("it starts"));
    said.code(2);
}

/// Tests a disk that fills up before the run ends. The test mounts the disk in a user namespace, so it does not need root.
#[test]
#[ignore = "needs user namespaces"]
fn a_full_disk_does_not_hide_a_verdict() {
    let shell = Shell::new();
    fs::create_dir(shell.path().join("small")).expect("a folder");
    let script = r#"mount -t tmpfs -o size=200k none small && cd small && "$@""#;
    let mut command = Command::new("unshare");
    command
        .args([
            "--user",
            "--map-root-user",
            "--mount",
            "sh",
            "-c",
            script,
            "sh",
        ])
        .arg(env!("CARGO_BIN_EXE_schism"))
        .args([
            "run", "embedded", "--nodes", "3", "--mode", "quorum", "--faults", "none",
        ])
        .args([
            "--time",
            "5s",
            "--rate",
            "60/s",
            "--keys",
            "1",
            "--progress",
            "none",
        ])
        .current_dir(shell.path());
    let said = ended(command.output().expect("unshare runs"));
    let refused = said.err.contains("unshare") || said.err.contains("mount:");
    assert!(!refused, "this test needs user namespaces: {said:?}");
    let said = said.says("No space left on device");
    let verdicts = ["✓ PASS", "✗ FAIL", "? UNKNOWN"]
        .map(|word| said.out.contains(word) || said.err.contains(word));
    // Only a violation is more serious than output that was lost.
    match verdicts {
        [false, true, false] => said.code(1),
        [true, false, false] | [false, false, true] => said.code(4),
        _ => panic!("{said:?}"),
    };
}

#[test]
#[ignore = "needs root"]
fn runs_belong_to_the_user_who_called_sudo() {
    crate::support::root::needed();
    // Run the program as if the user `nobody` had called sudo, in a folder that belongs to `nobody`.
    const NOBODY: u32 = 65534;
    let shell = Shell::new();
    std::os::unix::fs::chown(shell.path(), Some(NOBODY), Some(NOBODY)).expect("root may chown");
    let args = "run embedded --nodes 3 --mode quorum --faults none --time 1s --progress none";
    let args: Vec<&str> = args.split(' ').collect();
    let mut command = shell.command(&args);
    command.env("SUDO_UID", NOBODY.to_string());
    command.env("SUDO_GID", NOBODY.to_string());
    ended(command.output().expect("the program starts"));
    let owner = |path: &Path| {
        let status = std::fs::symlink_metadata(path).expect("it is there");
        std::os::unix::fs::MetadataExt::uid(&status)
    };
    let runs = shell.path().join("runs");
    let latest = std::fs::canonicalize(runs.join("latest")).expect("a run");
    for path in [&runs, &runs.join("latest"), &latest.join("verdict.json")] {
        assert_eq!(owner(path), NOBODY, "{}", path.display());
    }
}

/// A model of a register that may forget its last write. After a write, there are two possible states, and the model returns
/// both.
const FORGETFUL: &str = r#"
import json, sys
for line in map(json.loads, sys.stdin):
    if "begin" in line:
        states = [[None, None]]
    else:
        (now, before), call = line["state"], line["call"]
        if call["f"] == "write":
            states = [[call["value"], now], [now, before]]
        else:
            states = [[now, before]] if call.get("returned", now) == now else []
    print(json.dumps({"states": states}), flush=True)
"#;

#[test]
#[ignore = "needs python3"]
fn a_users_program_can_serve_as_the_model() {
    needs(&["python3"]);
    let shell = Shell::new();
    shell.write("h.jsonl", STALE);
    shell
        .schism(&["new", "strict", "--model", "python"])
        .code(0)
        .says("--model ./strict.py");
    shell
        .schism(&["new", "strict", "--model", "python"])
        .code(2)
        .says("already exists");
    let check = |model: &str| shell.schism(&["check", "h.jsonl", "--model", model]);
    check("./strict.py")
        .code(1)
        .says("no order explains the operations on key x");
    shell.write("forgetful.py", FORGETFUL);
    check("./forgetful.py").code(0).says("no violation found");
    // If the model program crashes, the result is an error and not a verdict on the history.
    shell.write(
        "broken.py",
        &FORGETFUL.replace("[now, before]] if", "now] if 1/0 or"),
    );
    check("./broken.py")
        .code(4)
        .says("the program exited instead of answering");
    shell.write("odd.py", "print(1)\n");
    check("./odd.py").code(4).says("an object with `states`");
    check("./none.py").code(2).says("No such file");
    shell
        .schism(&["check", "--model", "help"])
        .code(0)
        .says("./FILE");
    shell
        .schism(&["check", "--workload", "help"])
        .code(0)
        .says("list-append");
}

#[test]
fn an_empty_file_runs_nothing() {
    let shell = Shell::new();
    for text in [
        "",
        "\u{feff}\n",
        "# target: etcd\n",
        "---\n",
        "{}",
        "run:\n  # time: 1s\n",
    ] {
        shell.write("schism.yaml", text);
        for command in [
            &["run"][..],
            &["hunt", "schism.yaml"],
            &["repro", "schism.yaml"],
        ] {
            shell.schism(command).code(2).says("the file is empty");
        }
    }
    shell
        .schism(&["run", "--dry-run", "--set", "target.adapter=embedded"])
        .code(0);
}

#[cfg(feature = "etcd")]
#[test]
fn a_dry_run_refuses_in_the_words_of_the_run() {
    let shell = Shell::new();
    shell.write("password", "made-up");
    shell.write(
        "own.yaml",
        "{ adapter: own, client: etcd, launch: { command: own } }",
    );
    for flags in [
        "own.yaml --node 127.0.0.1:1 --set target.password=${file:password}",
        "etcd",
        "etcd --node me@127.0.0.1:1 --ssh-key missing",
        "etcd --node me@127.0.0.1:1 --set target.image=./etcd.tar",
        "etcd --at 127.0.0.1:1 --set target.password=${file:missing}",
        "embedded --lab 3",
        "embedded --set cluster.addresses.n9=[192.0.2.9]",
        "embedded --faults kill@n9",
    ] {
        let run = |more| {
            shell
                .schism(&Vec::from_iter(format!("run {flags}{more}").split(' ')))
                .code(2)
        };
        let dry = run(" --dry-run");
        run("").says(dry.err.lines().last().unwrap());
    }
}
