//! Tests that the index says what the exit codes say.

use std::fs;

use super::pages::{Index, all_are_linked, commands};
use crate::support::{
    Shell,
    recorded::{CONSENSUS, STALE_READS, copy},
};

fn index(shell: &Shell) -> Index {
    all_are_linked(&shell.path().join("runs"));
    Index::read(&shell.path().join("runs"))
}

fn paste(shell: &Shell, command: &str, exit: i32) {
    let words = shlex::split(command).expect("a command");
    let words = Vec::from_iter(words.iter().skip(1).map(String::as_str));
    shell.schism(&words).code(exit);
}

#[test]
fn the_index_is_red_exactly_while_check_fails() {
    let shell = Shell::new();
    shell.add(&STALE_READS);
    let id = STALE_READS.id();
    let agree = |exit, status: &str| {
        shell.schism(&["check", id]).code(exit);
        let index = index(&shell);
        let (class, outcome) = [("pass", "known"), ("fail", "fail")][exit as usize];
        assert_eq!((&*index.class, &*index.outcomes[id]), (class, outcome));
        assert!(
            index.bugs.values().any(|it| it == status),
            "{:?}",
            index.bugs
        );
        index.html
    };
    let accept_as_told = |page: &str| {
        for command in commands(page, "schism accept ") {
            paste(&shell, &command, 0);
        }
    };
    let page = agree(1, "new");
    let shows = commands(&page, "schism show ");
    assert_eq!(shows.len(), index(&shell).bugs.len());
    accept_as_told(&page);
    assert!(commands(&agree(0, "known"), "schism accept ").is_empty());

    let issue = "it's #7 & $HOME";
    shell
        .schism(&["accept", id, "--max-rate", "0.1", "--issue", issue])
        .code(0);
    accept_as_told(&agree(1, "over its rate"));
    agree(0, "known");
    let baseline = fs::read_to_string(shell.path().join("baseline.yaml")).expect("written");
    assert!(
        baseline.contains("$HOME") && !baseline.contains("max_rate"),
        "{baseline}"
    );

    shell.write(
        "baseline.yaml",
        &baseline.replace("  since:", "  expires: 2026-01-01\n  since:"),
    );
    shell.schism(&["index"]).code(0);
    accept_as_told(&agree(1, "expired"));
    agree(0, "known");
}

#[test]
fn a_killed_run_leads_the_index_until_it_is_checked() {
    let shell = Shell::new();
    shell.add(&CONSENSUS);
    assert_eq!(index(&shell).state(), ("pass", vec![]));
    let latest = shell
        .path()
        .join("runs/latest")
        .canonicalize()
        .expect("a run");
    let (id, killed) = (
        "20261228T080000Z-kkkkk",
        latest.with_file_name("20261228T080000Z-kkkkk"),
    );
    copy(&latest, &killed);
    for file in ["verdict.json", "report.html"] {
        fs::remove_file(killed.join(file)).expect("writable");
    }
    shell.schism(&["index"]).code(0);
    let before = index(&shell);
    assert_eq!((&*before.class, &*before.outcomes[id]), ("error", "killed"));
    paste(
        &shell,
        commands(&before.html, "schism check ")
            .first()
            .expect("a command"),
        3,
    );
    assert_eq!(index(&shell).outcomes[id], "interrupted");
}

#[test]
#[ignore = "long"]
fn a_bug_is_repeated_by_its_id_and_the_tries_count_for_no_rate() {
    let shell = Shell::new();
    shell.add(&STALE_READS);
    let id = index(&shell).bugs.pop_first().expect("a bug").0;
    shell
        .schism(&["repro", &id, "--tries", "1"])
        .says(STALE_READS.id())
        .says("try 1: ");
    let [found, tried] = &super::index(&shell)[..] else {
        panic!("one run and one try");
    };
    assert_eq!([found, tried].map(|it| it["is_try"] == true), [false, true]);
    let record = fs::read_to_string(shell.path().join("runs/TRACK_RECORD.md")).expect("written");
    let row = record.lines().find(|it| it.contains(&id)).expect("a row");
    assert!(row.contains("| 1/1 "), "{row}");
    all_are_linked(&shell.path().join("runs"));
}
