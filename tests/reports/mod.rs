//! Tests the report pages of recorded and live runs. Each page must say what happened, how certain the verdict is, and which command to type
//! next. A page must not say anything untrue. Pages about etcd are tested in `tests/targets`. Pages for runs with a million calls,
//! and for simulated stores, are tested in `reports/tests/browser`.

#[path = "../../reports/tests/browser/chromium.rs"]
#[allow(clippy::duplicate_mod, reason = "the tests of `serve` have their own")]
mod chromium;
mod earliest;
mod of_files;
mod read_back;

use std::{net::TcpListener, time::Duration};

use page::Page;
use serde_json::Value;
use support::{
    STALE, Shell, UNTIL_FOUND, ended, eventually,
    recorded::{CONSENSUS, STALE_READS},
};

use crate::{support, support::page};

fn verdict(shell: &Shell) -> Value {
    let sealed = std::fs::read(shell.path().join("runs/latest/verdict.json"));
    serde_json::from_slice(&sealed.expect("the run has a verdict")).expect("JSON")
}

#[test]
fn the_report_of_a_stale_read_shows_its_proof_its_faults_and_the_node_logs() {
    let shell = Shell::new();
    shell.add(&STALE_READS);
    let page = Page::of_latest(shell.path(), "embedded-fail");
    let verdict = verdict(&shell);
    let (run, finding) = (&verdict["run"], &verdict["findings"][0]);
    let text = |value: &Value| value.as_str().expect("text").to_owned();
    page.is_whole("FAIL").says(&[
        "linearizable means",
        "received 786 operations in 14.5 s on 16 keys: 779 succeeded, 6 failed",
        "Acknowledged data is missing from reads after ",
        "missed by",
        "What happened",
        "Could the test be wrong?",
        &format!("schism repro {} --tries 20", text(run)),
        &format!("schism shrink {}/2", text(run)),
        "R=1, W=1, N=5: R + W ≤ N",
    ]);
    let findings = page.section("findings");
    assert!(
        findings.contains(&text(&finding["explanation"])),
        "{findings}"
    );
    the_proof_is_least(&shell, finding);
    let nodes = page.section("nodes");
    for part in [
        "nodes/n1/server.log",
        "does not answer",
        "injected",
        "accurate to",
    ] {
        assert!(nodes.contains(part), "{part:?} is not in\n{nodes}");
    }
    let time = page.section("time");
    assert!(
        page.section("consistency")
            .contains("The service of each node")
    );
    for part in ["Clock measurements", "during the fault"] {
        assert!(time.contains(part), "{part:?} is not in\n{time}");
    }
    let bug =
        || std::fs::read_to_string(shell.path().join("runs/latest/bug.md")).expect("a bug report");
    for part in ["`mode=quorum`", "## Steps", "## Logs", "not yet repeated"] {
        assert!(bug().contains(part), "{part:?} is not in\n{}", bug());
    }
    let page = bug();
    let recipe = page
        .split_once("```yaml\n")
        .and_then(|(_, rest)| rest.split_once("```"));
    shell.write("bug.yaml", recipe.expect("a recipe").0);
    let shown = shell.schism(&["config", "show", "bug.yaml"]).code(0).out;
    let meta = std::fs::read(shell.path().join("runs/latest/meta.json")).expect("a record");
    let meta: Value = serde_json::from_slice(&meta).expect("JSON");
    let values = |yaml: &str| serde_yaml::from_str::<Value>(yaml).expect("YAML");
    let (shown, recorded) = (values(&shown), values(&text(&meta["config"])));
    for (key, value) in recorded.as_object().expect("a map") {
        // A later version may have more keys in a section.
        match value.as_object() {
            Some(section) => section
                .iter()
                .for_each(|(name, value)| assert_eq!(&shown[key][name], value, "{key}.{name}")),
            None => assert_eq!(&shown[key], value, "{key}"),
        }
    }
}

#[test]
fn the_pages_of_a_run_that_failed_are_made_again_from_its_folder() {
    let shell = Shell::new();
    shell.schism(&[&STALE[..], &UNTIL_FOUND].concat()).code(1);
    the_pages_are_made_again(&shell);
}

/// Checks that the pages can be rebuilt from the stored findings, without judging the run again, and that they have the same
/// bytes as before.
fn the_pages_are_made_again(shell: &Shell) {
    let run = shell.path().join("runs/latest");
    let bug = (verdict(shell)["verdict"] == "fail").then_some("bug.md");
    let pages = ["report.html", "summary.md", "junit.xml"]
        .into_iter()
        .chain(bug);
    let pages = Vec::from_iter(pages.map(|name| run.join(name)));
    let before = Vec::from_iter(
        pages
            .iter()
            .map(|page| std::fs::read(page).expect("written")),
    );
    for page in &pages {
        std::fs::remove_file(page).expect("the page exists");
    }
    shell
        .schism(&["report", "latest"])
        .code(0)
        .says("report.html");
    for (page, before) in pages.iter().zip(before) {
        let again = std::fs::read(page).expect("written again");
        assert!(again == before, "rebuilding changed {}", page.display());
    }
}

/// Checks that the minimal history of a finding shows the same kind of violation as the finding. Also checks that this history
/// is minimal: after any one call is removed, the rest no longer shows that kind of violation. The rest may show another kind.
/// For example, a lost write needs two reads, and with only one of them the violation counts as a stale read. The check does not
/// try to remove a write whose value is read.
fn the_proof_is_least(shell: &Shell, finding: &Value) {
    shell
        .schism(&["check", "latest", "--finding", "1", "--minimal"])
        .code(1);
    let text = std::fs::read_to_string(shell.path().join("minimal.jsonl")).expect("written");
    let events: Vec<Value> = text
        .lines()
        .map(|line| serde_json::from_str(line).expect("JSON"))
        .collect();
    let judged = |name: &str| -> (Option<i32>, Value) {
        let said = shell.schism(&["check", name, "--workload", "register", "--json"]);
        (said.code, serde_json::from_str(&said.out).expect("JSON"))
    };
    let (code, alone) = judged("minimal.jsonl");
    assert_eq!(code, Some(1));
    assert_eq!(alone["findings"][0]["code"], finding["code"]);
    let processes: std::collections::BTreeSet<u64> = events
        .iter()
        .filter_map(|e| e["process"].as_u64())
        .collect();
    assert!(processes.len() > 1, "{text}");
    let read = |value: &Value| {
        let ends = events
            .iter()
            .filter(|e| e["f"] == "read" && e["type"] == "ok");
        ends.clone().any(|e| e["value"] == *value)
    };
    let mut tried = 0;
    for (i, call) in events
        .iter()
        .enumerate()
        .filter(|(_, e)| e["type"] == "invoke")
    {
        if call["f"] != "read" && read(&call["value"]) {
            continue;
        }
        let end = events[i + 1..]
            .iter()
            .position(|e| e["process"] == call["process"]);
        let gone = [Some(i), end.map(|end| end + i + 1)];
        let lines = text.lines().enumerate();
        let rest: String = lines
            .filter(|(at, _)| !gone.contains(&Some(*at)))
            .map(|(_, line)| format!("{line}\n"))
            .collect();
        shell.write("fewer.jsonl", &rest);
        let (_, told) = judged("fewer.jsonl");
        let findings = told["findings"].as_array().expect("a list");
        let same = findings.iter().any(|f| f["code"] == finding["code"]);
        assert!(!same, "without {call}: {told}");
        tried += 1;
    }
    assert!(tried > 0, "found no operation to remove from\n{text}");
}

#[test]
fn the_report_of_a_consensus_run_shows_its_leaders() {
    let shell = Shell::new();
    shell.add(&CONSENSUS);
    let page = Page::of_latest(shell.path(), "embedded-pass");
    page.is_whole("PASS")
        .says(&["No violation found in", "This is evidence, not proof"]);
    assert!(page.section("nodes").contains("leader"), "{}", page.text);
}

#[test]
fn an_unreachable_cluster_is_recorded_as_a_run_with_an_error_page() {
    // Use one port on which no process listens, and one on which a process closes every connection.
    let free = TcpListener::bind("127.0.0.1:0").expect("a port");
    let nobody = free.local_addr().expect("bound").port();
    drop(free);
    let rude = TcpListener::bind("127.0.0.1:0").expect("a port");
    let hangs_up = rude.local_addr().expect("bound").port();
    std::thread::spawn(move || rude.incoming().for_each(drop));
    for (port, name) in [(nobody, "refused"), (hangs_up, "hangs-up")] {
        let shell = Shell::new();
        let node = format!("db-7=127.0.0.1:{port}");
        shell
            .schism(&[
                "run",
                "etcd",
                "--node",
                &node,
                "--ssh-user",
                "nobody",
                "--time",
                "5s",
            ])
            .code(4)
            .says("db-7");
        let verdict = verdict(&shell);
        assert_eq!(verdict["verdict"], "error");
        assert_eq!(verdict["exit_code"], 4);
        let message = verdict["error"].as_str().expect("text").to_owned();
        let page = Page::of_latest(shell.path(), &format!("error-{name}"));
        page.is_whole("ERROR").says(&[
            "The run broke, so there is no verdict about etcd",
            &message,
            "neither a pass nor a fail",
            "No operation had been sent.",
            &format!("schism doctor etcd --node 'db-7=127.0.0.1:{port}' --ssh-user nobody"),
            "failed: db-7",
        ]);
        // The output of `schism list` and the index page of all runs show the error, too.
        shell.schism(&["list"]).code(0).says("error");
        let index = std::fs::read_to_string(shell.path().join("runs/index.html"));
        assert!(index.expect("written").contains("error"));
        the_pages_are_made_again(&shell);
    }
}

#[test]
fn a_usage_error_records_no_run() {
    let shell = Shell::new();
    shell.schism(&["run", "etcd", "--time", "5s"]).code(2);
    shell
        .schism(&["run", "embedded", "--faults", "torn-write"])
        .code(2);
    assert!(!shell.path().join("runs/latest").exists());
}

#[test]
#[ignore = "long"]
fn an_interrupted_run_says_what_was_looked_at_and_what_was_not() {
    let shell = Shell::new();
    let child = shell
        .command(&["run", "embedded", "--faults", "kill", "--time", "120s"])
        .args([
            "--set",
            "schedule.script=[{ at: 1s, inject: kill, for: 100s }]",
        ])
        .stdout(std::process::Stdio::piped())
        .stderr(std::process::Stdio::piped())
        .spawn()
        .expect("the program starts");
    let pid = child.id().to_string();
    let faults = shell.path().join("runs/latest/faults.jsonl");
    let injected = eventually(Duration::from_secs(120), || {
        std::fs::read_to_string(&faults).is_ok_and(|text| text.contains("\"verify\""))
    });
    let kill = crate::support::kill()
        .args(["-INT", &pid])
        .status()
        .expect("kill runs");
    assert!(kill.success());
    let said = ended(child.wait_with_output().expect("schism exits"));
    assert!(injected, "no fault was injected: {}", said.err);
    said.code(130);
    let page = Page::of_latest(shell.path(), "interrupted");
    page.is_whole("UNKNOWN").says(&[
        "the run was stopped",
        "checked the",
        "the run was stopped early",
        "there were no final reads",
        "schism run embedded",
    ]);
}
