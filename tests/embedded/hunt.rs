//! Tests `schism hunt` against the embedded store.

use serde_json::{Value, json};

use super::support::{self, Ended, Shell};

/// A store whose nodes answer reads from their own state, and are expected to be current anyway. Its followers lag behind
/// each write, so a busy key shows stale reads without any fault.
const BROKEN: &str = "\
target: { adapter: embedded, reads: local, nodes: 3 }
workload: register
workloads: { register: { keys: 1 } }
expect: { register: linearizable }
faults: none
run: { time: 3s, rate: 1000/s, concurrency: 2n }
";

/// Returns the events of a hunt, each of which must conform to `schism schema hunt`.
fn events(ended: &Ended) -> Vec<Value> {
    let parse = |text: &str| serde_json::from_str::<Value>(text).expect("JSON");
    let schema = parse(&Shell::new().schism(&["schema", "hunt"]).code(0).out);
    let events = Vec::from_iter(ended.out.lines().map(parse));
    for event in &events {
        let found = support::schemas::violations(&schema, event, "");
        assert!(found.is_empty(), "{found:?}\n{event}");
    }
    events
}

#[test]
#[ignore = "long"]
fn a_bug_is_reported_once_repeated_accepted_and_merged() {
    let shell = Shell::new();
    shell.write("broken.yaml", BROKEN);
    let hunt = |more: &[&str]| {
        shell.schism(&[&["hunt", "broken.yaml", "--blind", "--json"], more].concat())
    };
    let found = events(&hunt(&["--until-fail", "--tries", "4", "--budget", "3m"]).code(1));
    let verdict = &found[found.len() - 1];
    let [bug] = &verdict["bugs"].as_array().expect("a list")[..] else {
        panic!("{verdict}");
    };
    assert!(bug["hits"].as_u64() > Some(0), "{bug}");
    let text = |key: &str| bug[key].as_str().expect("text");
    let folder = shell.path().join("runs").join(text("run"));
    let report = std::fs::read_to_string(folder.join("bug.md")).expect("a report");
    assert!(report.contains(text("recipe").trim_end()), "{report}");
    assert!(text("recipe").lines().count() <= 12, "{bug}");
    // Only the first run with the bug and the smallest one are kept.
    let kept = std::fs::read_dir(folder.parent().expect("a parent")).expect("a folder");
    assert!(kept.count() <= 2);
    let recipe = folder.join("schism.yaml").display().to_string();
    shell
        .schism(&["repro", &recipe, "--first", "--tries", "20"])
        .code(1);

    shell.schism(&["accept", text("id")]).code(0);
    // A stale read may come with further anomalies, each of which must be accepted once.
    let flags = ["--budget", "40s", "--until-fail", "--tries", "0"];
    let mut hunts = 1;
    while hunts < 8 {
        hunts += 1;
        let again = hunt(&[&flags[..], &["--runs", "other", "--shard", "2/2"]].concat());
        let again = events(&again);
        if again.iter().any(|event| event["standing"] == "known") {
            break;
        }
        for id in again.iter().filter_map(|event| event["bug"].as_str()) {
            shell.schism(&["accept", id, "--runs", "other"]).code(0);
        }
    }
    assert!(hunts < 8, "the bug never counted as known");
    for _ in 0..2 {
        let merged = shell.schism(&["merge", "runs", "other", "--runs", "all"]);
        merged.code(0).says(text("id")).says("merged.html");
    }
    let merged = std::fs::read_dir(shell.path().join("all/hunts")).expect("a folder");
    assert_eq!(merged.count(), hunts);
    crate::across::pages::all_are_linked(&shell.path().join("all"));
}

#[test]
#[ignore = "needs user namespaces"]
fn a_full_disk_does_not_hide_a_bug() {
    let shell = Shell::new();
    shell.write("broken.yaml", BROKEN);
    // The memory of the hunt fills this disk before the first cluster starts.
    let script = r#"mkdir -p runs/hunts && mount -t tmpfs -o size=4k none runs/hunts && exec "$@""#;
    let output = std::process::Command::new("unshare")
        .args(["--user", "--map-root-user", "--mount", "sh", "-c", script])
        .args(["sh", env!("CARGO_BIN_EXE_schism")])
        .args(["hunt", "broken.yaml", "--blind", "--json", "--budget", "3m"])
        .current_dir(shell.path())
        .output();
    let ended = support::ended(output.expect("unshare starts")).code(1);
    let ended = ended.says("✗ bug ").says("the hunt was not saved");
    let events = events(&ended);
    assert!(
        events
            .iter()
            .any(|event| event["type"] == "finding" && event["way"].is_string())
    );
    assert_eq!(events[events.len() - 1]["bugs"][0]["standing"], "new");
}

/// Returns a file of the only hunt, once it is written.
fn file_of_hunt(shell: &Shell, name: &str) -> Option<String> {
    let mut hunts = std::fs::read_dir(shell.path().join("runs/hunts")).ok()?;
    std::fs::read_to_string(hunts.next()?.ok()?.path().join(name)).ok()
}

/// Hunts until the hunt's file of this name `is_ready`, and then interrupts it.
fn hunt_until(shell: &Shell, args: &str, name: &str, is_ready: fn(&str) -> bool) -> Ended {
    let line = format!("hunt embedded {args} --budget 10m");
    let mut command = shell.command(&Vec::from_iter(line.split(' ')));
    let child = command.stderr(std::process::Stdio::piped()).spawn();
    let child = child.expect("the program starts");
    let ready = || file_of_hunt(shell, name).is_some_and(|it| is_ready(&it));
    let ready = support::eventually(std::time::Duration::from_mins(5), ready);
    let signal = ["-INT".to_owned(), child.id().to_string()];
    support::kill().args(signal).status().expect("kill starts");
    let ended = support::ended(child.wait_with_output().expect("it ends"));
    assert!(ready, "{}", ended.err);
    ended
}

#[test]
#[ignore = "long"]
fn a_hunt_that_is_stopped_does_not_pass_and_says_what_it_covered() {
    let shell = Shell::new();
    let args = "--workload register --faults none --time 2s --rate 100/s";
    let ended = hunt_until(&shell, args, "hunt.html", |page| page.contains("v pass"));
    let ended = ended.code(130).says("(register) · 0 verified faults");
    let ended = ended.says("never tried    workloads: ");
    let result = ended.err.lines().find(|line| line.contains("no bug found"));
    let result = result.expect("a result");
    assert!(result.starts_with("? unknown") && result.ends_with("was stopped"));
    let page = file_of_hunt(&shell, "hunt.html").expect("a page");
    assert!(page.contains("<dt>never tried</dt>"));
}

#[test]
#[ignore = "long"]
fn a_hunt_begins_with_its_smoke_test() {
    let shell = Shell::new();
    let args = "--workload register+bank --rate 50/s --jobs 1 --tries 0 --faults kill --time 15s";
    let ended = hunt_until(&shell, args, "hunt.json", |record| {
        serde_json::from_str::<Value>(record).is_ok_and(|it| it["covered"]["tour"] == json!([]))
    });
    let covered = &shell.hunted()["covered"];
    assert!(covered["tactics"]["tour"].as_u64() > Some(0), "{covered}");
    assert!(!ended.err.contains("of the smoke test"), "{}", ended.err);
}

#[test]
#[ignore = "long"]
fn a_hunt_says_if_the_budget_ends_before_its_smoke_test() {
    let shell = Shell::new();
    let line = "hunt embedded --workload register+bank --rate 50/s --jobs 1 --tries 0 --budget 3s";
    let ended = shell.schism(&Vec::from_iter(line.split(' ')));
    let covered = &shell.hunted()["covered"];
    assert_ne!(covered["tour"], json!([]));
    assert_eq!(covered["tour_ran_out"], true, "{covered}");
    ended.says("before the smoke test did");
}

#[test]
fn what_a_hunt_cannot_do_is_refused_before_any_cluster() {
    let shell = Shell::new();
    shell.write("cases.yaml", "cases: [{ faults: kill }]\n");
    for (args, why) in [
        (&["cases.yaml"][..], "draws its own"),
        (&["embedded", "--repeat", "2"], "belongs to `schism run`"),
        (
            &["embedded", "--replication", "--faults", "kill"],
            "chooses the faults",
        ),
        (&["embedded", "--shard", "3/2"], "expected I/N"),
        (&["embedded", "--workload", "job"], "does not serve"),
    ] {
        let ended = shell.schism(&[&["hunt", "--json"], args].concat());
        let last = events(&ended.code(2).says(why)).pop();
        assert_eq!(last.expect("a verdict")["exit"], 2);
    }
}
