//! Tests runs whose journals are compressed, and which are checked in stretches. `run.long_after: 0` makes every run such a run.

use std::{fs, io::Read as _, path::PathBuf, process::Stdio, time::Duration};

use super::verdict;
use crate::support::{STALE, Shell, eventually};

const LONG: [&str; 2] = ["--set", "run.long_after=0"];

fn journal(shell: &Shell) -> PathBuf {
    shell.path().join("runs/latest/history.jsonl.zst")
}

/// Replaces the compressed journal of the latest run by a plain one, so that the run is checked as a whole. Returns its text.
fn unpack(shell: &Shell) -> String {
    let mut text = String::new();
    let mut source = files::open(&journal(shell))
        .ok()
        .flatten()
        .expect("the run has a compressed journal");
    source
        .read_to_string(&mut text)
        .expect("the journal is text");
    fs::write(journal(shell).with_extension(""), &text).expect("the folder is writable");
    fs::remove_file(journal(shell)).expect("the folder is writable");
    text
}

fn checked(shell: &Shell) -> serde_json::Value {
    serde_json::from_str(&shell.schism(&["show", "latest", "--json"]).out).expect("JSON")
}

#[test]
#[ignore = "long"]
fn a_violation_in_a_long_run_has_its_proof_and_every_command_reads_the_run() {
    let shell = Shell::new();
    shell
        .judged(&[&STALE[..], &["--time", "6s"], &LONG].concat())
        .code(1)
        .says("linearizable");
    let folders = fs::read_dir(shell.path().join("runs/latest/findings")).unwrap();
    let minimal = folders
        .map(|folder| folder.unwrap().path().join("minimal.jsonl"))
        .find(|file| file.exists());
    shell
        .schism(&[
            "check",
            minimal.unwrap().to_str().unwrap(),
            "--workload",
            "register",
        ])
        .code(1);
    shell.schism(&["show", "latest/1"]).code(0).says("key");
    shell
        .schism(&["show", "latest/op/20"])
        .code(0)
        .says("just before and after");
    shell.schism(&["report", "latest"]).code(0);
    shell
        .schism(&["check", journal(&shell).to_str().unwrap()])
        .code(1);
    let exported = shell
        .schism(&["export", "latest", "--to", "journal"])
        .code(0)
        .out;
    assert_eq!(exported, unpack(&shell));
}

#[test]
#[ignore = "long"]
fn a_workload_without_a_sieve_is_compressed_and_checked_as_a_whole() {
    for more in [
        ["--workload", "counter"],
        ["--set", "workloads.register.values=small"],
    ] {
        let shell = Shell::new();
        let run = [
            "run", "embedded", "--faults", "none", "--time", "2s", "--rate", "100/s",
        ];
        let ran = shell.judged(&[&run[..], &more, &LONG].concat()).code(0);
        assert!(journal(&shell).exists() && !ran.err.contains("in windows"));
    }
}

#[test]
#[ignore = "long"]
fn a_compressed_journal_survives_a_kill_in_the_middle_of_a_write() {
    let shell = Shell::new();
    let run = [
        "run", "embedded", "--faults", "none", "--time", "10m", "--rate", "100/s",
    ];
    let mut run = shell.command(&[&run[..], &LONG].concat());
    let mut run = run
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()
        .unwrap();
    let size = || fs::metadata(journal(&shell)).map_or(0, |file| file.len());
    let has_grown = eventually(Duration::from_secs(120), || size() > 8000);
    run.kill().unwrap();
    run.wait().unwrap();
    assert!(has_grown);
    let file = fs::OpenOptions::new()
        .write(true)
        .open(journal(&shell))
        .unwrap();
    file.set_len(size() - 3).unwrap();
    shell
        .schism(&["check", "latest"])
        .code(3)
        .says("was cut off")
        .says("interrupted");
    assert!(verdict(&shell)["ops"]["ok"].as_u64() > Some(0));
}

#[test]
fn a_dry_run_estimates_memory_and_disk() {
    let shell = Shell::new();
    let plan = |more: &[&str]| {
        shell
            .schism(&[&["run", "embedded", "--dry-run", "--time", "12h"], more].concat())
            .code(0)
            .out
    };
    assert!(plan(&[]).contains(" MB of memory"));
    assert!(plan(&["--workload", "counter"]).contains(" GB of memory"));
    assert!(plan(&["--rate", "unlimited"]).contains("depend on the speed"));
}

mod nightly {

    use super::*;

    #[test]
    #[ignore = "long"]
    fn a_long_run_of_each_workload_has_the_verdict_and_the_counts_of_its_whole_history() {
        for workload in [
            "register",
            "list-append",
            "set-full",
            "bank",
            "queue",
            "log",
        ] {
            let shell = Shell::new();
            let run = [
                "run",
                "embedded",
                "--workload",
                workload,
                "--faults",
                "none",
                "--time",
                "2s",
                "--rate",
                "200/s",
            ];
            shell
                .judged(&[&run[..], &LONG].concat())
                .code(0)
                .says("checked in windows");
            assert!(!journal(&shell).with_extension("").exists());
            shell
                .schism(&["check", "latest"])
                .code(0)
                .says("checked in windows");
            let long = verdict(&shell);
            fs::remove_file(shell.path().join("runs/latest/speed.json")).unwrap();
            unpack(&shell);
            let whole = checked(&shell);
            assert!(long["ops"].is_object(), "{long}");
            assert_eq!(
                (&long["verdict"], &long["ops"]),
                (&whole["verdict"], &whole["ops"]),
                "{workload}"
            );
        }
    }
}
