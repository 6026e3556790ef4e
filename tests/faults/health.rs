//! Tests the findings about nodes on a lab, with a small server that has one chosen flaw. The history of each run is correct, so
//! only the checks of the nodes can fail it.

use base64::prelude::{BASE64_STANDARD, Engine as _};
use serde_json::Value;

use crate::{
    faults::root,
    support::{Ended, Shell},
};

const KILL: &str = "{ at: 3s, inject: kill, for: 500ms }";
const FULL: &str = "{ at: 2s, inject: disk, for: 1s }";

/// Runs the server with a flaw on one node, under a script of faults.
pub(super) fn run(shell: &Shell, flaw: &str, script: &str, more: &[&str]) -> Ended {
    write_adapter(shell, flaw);
    let config = "
target: flawed.yaml
cluster: { lab: 1 }
faults: { disk: { how: full } }
run: { time: 7s, rate: 50/s, settle: 3s }
schedule: { script: [SCRIPT] }
";
    shell.write("schism.yaml", &config.replace("SCRIPT", script));
    shell.judged(&[&["run"], more].concat())
}

/// Writes `flawed.yaml`, the adapter of the server with a flaw.
pub(super) fn write_adapter(shell: &Shell, flaw: &str) {
    // The nodes of a lab may not see the project's folder, so the server's source is part of the command.
    let server = BASE64_STANDARD.encode(include_str!("files/flawed.py"));
    let adapter = r#"
adapter: flawed
port: 7000
ops:
  read:  { get: "/{key}", value: "$.value" }
  write: { put: "/{key}", json: "{value}" }
launch:
  command: /usr/bin/python3 -c "import base64; exec(base64.b64decode('SERVER'))" {address} {port} {data} FLAW {all}
chores:
  idle: { run: "true", look: date +%s%N }
excuses:
  - { covers: outage, after: [disk], says: "^stopping", why: it takes no writes after an error until it is restarted }
"#;
    shell.write(
        "flawed.yaml",
        &adapter.replace("FLAW", flaw).replace("SERVER", &server),
    );
}

/// Lets the server of `flawed.yaml` run a script at each start. The script's arguments are the server's command.
pub(super) fn wrap(shell: &Shell, script: &str) {
    let adapter = std::fs::read_to_string(shell.path().join("flawed.yaml")).expect("written");
    let wrapped = format!("command: sh -c '{script}; exec \"$@\"' sh ");
    shell.write("flawed.yaml", &adapter.replace("command: ", &wrapped));
}

/// Runs a correct server that runs the script `end` at one of its starts. The shell ends before schism's first look, however busy the
/// machine is.
fn ends_at_start(shell: &Shell, (number, end): (u32, &str), config: &str, code: i32) -> Ended {
    write_adapter(shell, "none");
    wrap(
        shell,
        &format!(
            "n=1; [ ! -e /run/n ] || read n </run/n; echo $((n + 1)) >/run/n; if [ $n = {number} ]; then {end}; fi"
        ),
    );
    shell.write(
        "schism.yaml",
        &format!("{{ target: flawed.yaml, {config} }}"),
    );
    let run = if code == 3 {
        Shell::schism
    } else {
        Shell::judged
    };
    run(shell, &["run", "--lab", "1", "--rate", "50/s"]).code(code)
}

fn scripted(fault: &str) -> String {
    format!("run: {{ time: 6s }}, schedule: {{ script: [{fault}] }}")
}

pub(super) fn read(shell: &Shell, file: &str) -> String {
    std::fs::read_to_string(shell.path().join("runs/latest").join(file))
        .expect("written by the run")
}

/// Returns the codes of the findings of the latest run.
fn findings(shell: &Shell) -> Vec<String> {
    let verdict: Value = serde_json::from_str(&read(shell, "verdict.json")).expect("JSON");
    let findings = verdict["findings"].as_array().expect("a list").iter();
    findings
        .map(|f| f["code"].as_str().expect("a code").to_owned())
        .collect()
}

#[test]
#[ignore = "needs root, sshd, nft and python3"]
fn a_panic_fails_the_run_although_the_kept_end_of_the_log_lacks_it() {
    let _alone = root::alone(&["/usr/bin/python3"]);
    let shell = Shell::new();
    write_adapter(&shell, "survives-a-panic");
    let run = "run flawed.yaml --lab 1 --faults none --time 2s --rate 50/s";
    shell
        .judged(&Vec::from_iter(run.split(' ')))
        .code(1)
        .says("lsm.rs:7:1");
    assert_eq!(findings(&shell), ["suspicious-log"]);
    let kept = read(&shell, "nodes/n1/schism-flawed.log");
    assert!(kept.starts_with("=== schism has cut") && kept.len() < 17 << 20);
    assert!(!kept.contains("lsm.rs") && !kept.contains('\0'));
    shell.schism(&["check", "latest"]).code(1);
    root::assert_nothing_left(shell.path());
}

#[test]
#[ignore = "needs root, sshd, nft and python3"]
fn a_kill_that_finds_its_process_dead_is_not_verified_and_does_not_hide_the_crash() {
    let _alone = root::alone(&["/usr/bin/python3"]);
    let shell = Shell::new();
    run(&shell, "aborts", KILL, &[])
        .code(1)
        .says("n1 crashed")
        .says("SIGABRT")
        .says("0 verified");
    assert_eq!(findings(&shell), ["crashed"]);
    assert!(read(&shell, "faults.jsonl").contains("the process on n1 had already ended"));
    for report in ["report.html", "summary.md", "junit.xml", "verdict.json"] {
        assert!(
            read(&shell, report).contains("the index is broken"),
            "{report}"
        );
    }
    shell
        .schism(&["show", "latest/1"])
        .code(0)
        .says("the index is broken");
    shell.schism(&["check", "latest"]).code(1);
    shell
        .schism(&["explain", "crashed"])
        .code(0)
        .says("no fault ended it");
    root::assert_nothing_left(shell.path());
}

#[test]
#[ignore = "needs root, sshd, nft and python3"]
fn a_start_that_works_does_not_hide_a_crash_at_the_start_before() {
    let _alone = root::alone(&["/usr/bin/python3"]);
    let shell = Shell::new();
    let run = |end, code| ends_at_start(&shell, (2, end), &scripted(KILL), code);
    run("kill -SEGV $$", 1).says("SIGSEGV");
    assert_eq!(findings(&shell), ["crashed"]);
    run("exit 1", 0).says("started-again");
    assert!(read(&shell, "health.jsonl").contains(r#""type":"retried""#));
}

#[test]
#[ignore = "needs root, sshd, nft and python3"]
fn a_chore_on_a_dead_node_does_not_count_its_exit_again() {
    let _alone = root::alone(&["/usr/bin/python3"]);
    let shell = Shell::new();
    let chore = "{ at: 3s, inject: maintenance }";
    run(&shell, "aborts", chore, &[]).code(1).says("n1 crashed");
    assert!(read(&shell, "faults.jsonl").contains("the process on n1 had already ended"));
    let health = read(&shell, "health.jsonl");
    assert_eq!(health.matches(r#""type":"exit""#).count(), 1, "{health}");
    root::assert_nothing_left(shell.path());
}

#[test]
#[ignore = "needs root, sshd, nft and python3"]
fn a_full_disk_excuses_neither_a_segfault_nor_an_assertion_seconds_later() {
    let _alone = root::alone(&["/usr/bin/python3"]);
    let shell = Shell::new();
    let until_it_dies = ["--time", "60s", "--fail-fast"];
    for (flaw, signal) in [("segfaults", "SIGSEGV"), ("dies-later", "SIGABRT")] {
        run(&shell, flaw, FULL, &until_it_dies).code(1).says(signal);
        assert_eq!(findings(&shell), ["crashed"]);
    }
    root::assert_nothing_left(shell.path());
}

#[test]
#[ignore = "needs root, sshd, nft and python3"]
fn a_node_must_take_writes_again_and_is_restarted_first_if_it_stopped_by_design() {
    let _alone = root::alone(&["/usr/bin/python3"]);
    let shell = Shell::new();
    run(&shell, "takes-no-writes", KILL, &["--time", "4s"])
        .code(1)
        .says("n1 takes no writes")
        .says("503");
    assert_eq!(findings(&shell), ["no-recovery"]);
    run(&shell, "stops", FULL, &["--time", "4s"])
        .code(0)
        .says("warning: excused");
    assert!(read(&shell, "health.jsonl").contains(r#""type":"restart""#));
    root::assert_nothing_left(shell.path());
}

/// Runs a correct server behind a script. Returns the exits that only the kernel has shown, each as its status and whether it came at a stop.
fn hidden(script: &str, config: &str, code: i32) -> Vec<String> {
    let shell = Shell::new();
    write_adapter(
        &shell,
        if config.contains("power") {
            "syncs"
        } else {
            "none"
        },
    );
    wrap(&shell, &format!("ulimit -c 0; {script}"));
    shell.write(
        "schism.yaml",
        &format!("{{ target: flawed.yaml, {config} }}"),
    );
    shell
        .judged(&["run", "--lab", "1", "--rate", "100/s"])
        .code(code);
    assert_eq!(
        findings(&shell),
        Vec::from_iter((code == 1).then_some("crashed"))
    );
    let health = read(&shell, "health.jsonl");
    let lines = health
        .lines()
        .map(|it| serde_json::from_str::<Value>(it).expect("JSON"));
    let hidden = lines.filter(|it| it["hidden"].is_object());
    hidden
        .map(|it| {
            format!(
                "{} {}",
                it["exit"]["ending"].as_str().expect("a status"),
                it["hidden"]["at_stop"]
            )
        })
        .collect()
}

const CALM: &str = "faults: none, run: { time: 2s }";
const WORKER_DIES: &str = "sleep 9 & kill -SEGV $!; wait";
const DIES_AT_STOP: &str = r#""$@" & trap "kill $!; kill -ABRT $$" TERM; wait"#;

#[test]
#[ignore = "needs root, sshd, nft and python3"]
fn a_worker_and_the_last_stop_can_crash_but_not_by_the_signals_of_ordinary_work() {
    let _alone = root::alone(&["/usr/bin/python3"]);
    assert_eq!(hidden(WORKER_DIES, CALM, 1), ["139 false"]);
    let ordinary = "yes | head -n 1; ls /nowhere; sleep 9 & kill -9 $!; wait";
    assert_eq!(
        hidden(&format!("{ordinary}; {DIES_AT_STOP}"), CALM, 1),
        ["134 true"]
    );
}

mod nightly {

    use super::*;

    #[test]
    #[ignore = "needs root, sshd, nft, /dev/fuse and python3"]
    fn hidden_crashes_are_seen_within_faults_and_on_crash_states() {
        let _alone = root::alone(&["/usr/bin/python3"]);
        let at_start = |number, script| {
            format!("echo >>/var/lib/n; if [ $(wc -l </var/lib/n) = {number} ]; then {script}; fi")
        };
        let fault = |kind| scripted(&format!("{{ at: 1s, inject: {kind}, for: 1s }}"));
        assert_eq!(
            hidden(&at_start(1, DIES_AT_STOP), &fault("rolling-restart"), 1),
            ["134 true"]
        );
        assert_eq!(
            hidden(&at_start(2, WORKER_DIES), &fault("power"), 1),
            ["139 false"]
        );
        let crashes = "faults: kill, run: { time: 10m }, schedule: { crashes: { record: 500ms, rounds: 1, labs: 1 } }";
        assert_eq!(hidden(&at_start(3, WORKER_DIES), crashes, 1), ["139 false"]);
        assert_eq!(
            hidden("(echo panicked at a.rs; exit 101)", CALM, 1),
            ["101 false"]
        );
        assert_eq!(hidden("(exit 101)", CALM, 0), [""; 0]);
    }

    #[test]
    #[ignore = "needs root, sshd, nft, /dev/fuse and python3"]
    fn an_end_at_a_start_gets_the_same_verdict_under_every_schedule() {
        let _alone = root::alone(&["/usr/bin/python3"]);
        let shell = Shell::new();
        let starves =
            "echo oom_kill 9$$ >/dev/vmstat; mount --bind /dev/vmstat /proc/vmstat; kill -9 $$";
        let with = |schedule| format!("faults: kill, run: {{ time: 10m }}, schedule: {schedule}");
        let crashes = with("{ crashes: { record: 500ms, rounds: 1, labs: 1 } }");
        // With crash states, the second start is in the recording, and the third in each control and trial.
        for (number, config) in [
            (2, scripted(KILL)),
            (
                2,
                scripted("{ at: 1s, inject: { crash-loop: { up: 300ms, down: 100ms } }, for: 3s }"),
            ),
            (2, crashes.clone()),
            (3, crashes),
        ] {
            let run = |end, code| ends_at_start(&shell, (number, end), &config, code);
            run("kill -SEGV $$", 1).says("SIGSEGV");
            assert_eq!(findings(&shell), ["crashed"], "{config}");
            run("exit 1", 0).says("ended at its start");
            run(starves, 3);
            assert!(
                read(&shell, "verdict.json").contains("lack of memory"),
                "{config}"
            );
        }
        let restart = scripted("{ at: 1s, inject: rolling-restart, for: 1s }");
        for config in [restart, with("search"), with("story")] {
            ends_at_start(&shell, (2, "kill -SEGV $$"), &config, 1).says("SIGSEGV");
        }
    }

    #[test]
    #[ignore = "needs root, sshd, nft and python3"]
    fn a_node_that_does_not_restart_is_found_repeated_and_accepted() {
        let _alone = root::alone(&["/usr/bin/python3"]);
        let shell = Shell::new();
        run(&shell, "refuses", KILL, &[])
            .code(1)
            .says("exit status 1")
            .says("cannot read the journal");
        assert_eq!(findings(&shell), ["no-restart"]);
        shell
            .schism(&["repro", "latest", "--tries", "1"])
            .code(1)
            .says("reproduced: no-restart");
        shell.schism(&["accept", "latest/1"]).code(0);
        // A node that stays down leaves no evidence about the time after the fault.
        let known = ["--on-unknown", "warn"];
        run(&shell, "refuses", KILL, &known).code(0).says("known");
        shell.schism(&["check", "latest"]).code(3).says("known");
        root::assert_nothing_left(shell.path());
    }

    #[test]
    #[ignore = "needs root, sshd, nft and python3"]
    fn a_node_that_does_not_serve_fails_the_run_unless_the_user_or_a_lack_of_processors_excuses_it()
    {
        let _alone = root::alone(&["/usr/bin/python3"]);
        let shell = Shell::new();
        run(&shell, "hangs", KILL, &[])
            .code(1)
            .says("waiting for a lock");
        assert_eq!(findings(&shell), ["no-recovery"]);
        let lenient = ["--set", "run.warn_only=all", "--on-unknown", "pass"];
        run(&shell, "hangs", KILL, &lenient).code(0);
        assert_eq!(findings(&shell), [""; 0]);
        let busy = run(&shell, "starves", KILL, &["--on-unknown", "pass"]);
        busy.code(0).says("machine/overloaded");
        root::assert_nothing_left(shell.path());
    }

    #[test]
    #[ignore = "needs root, sshd, nft and python3"]
    fn stopping_on_a_full_disk_is_excused_and_a_lead_fails_only_on_request() {
        let _alone = root::alone(&["/usr/bin/python3"]);
        let shell = Shell::new();
        run(&shell, "none", FULL, &[])
            .code(0)
            .says("warning: excused");
        run(&shell, "complains", KILL, &[])
            .code(0)
            .says("warning: suspicious-log");
        assert!(read(&shell, "report.html").contains("mismatch, going on"));
        run(
            &shell,
            "complains",
            KILL,
            &["--set", "run.fail_on_leads=true"],
        )
        .code(1);
        assert_eq!(findings(&shell), ["suspicious-log"]);
        root::assert_nothing_left(shell.path());
    }

    #[test]
    #[ignore = "needs root, sshd, nft and python3"]
    fn a_restart_may_be_slow_unless_a_time_was_stated() {
        let _alone = root::alone(&["/usr/bin/python3"]);
        let shell = Shell::new();
        ends_at_start(&shell, (2, "sleep 55"), &scripted(KILL), 0);
        let stated = scripted(KILL).replace("6s", "6s, settle: 3s");
        ends_at_start(&shell, (2, "sleep 55"), &stated, 1);
        assert_eq!(findings(&shell), ["no-recovery"]);
        root::assert_nothing_left(shell.path());
    }

    #[test]
    #[ignore = "needs root, sshd, nft and python3"]
    fn a_finding_without_calls_is_shrunk() {
        let _alone = root::alone(&["/usr/bin/python3"]);
        let shell = Shell::new();
        let script = format!("{{ at: 1s, inject: pause, for: 500ms }}, {KILL}");
        run(&shell, "refuses", &script, &[]).code(1);
        let shrunk = shell.schism(&["shrink", "latest/1", "--tries", "1"]);
        shrunk.says("smallest: 1 fault").says("--class no-restart");
        let page = std::fs::read_to_string(shell.path().join("runs/latest-fail/bug.md"))
            .expect("the page of the smallest run");
        assert!(page.contains("it came again in"), "{page}");
        assert!(
            page.contains("# schism repro looks for no-restart"),
            "{page}"
        );
        root::assert_nothing_left(shell.path());
    }

    #[test]
    #[ignore = "needs root, sshd, nft and python3"]
    fn one_crash_does_not_reproduce_another() {
        let _alone = root::alone(&["/usr/bin/python3"]);
        let shell = Shell::new();
        run(&shell, "panics-index", "", &["--fail-fast"]).code(1);
        let first = shell.path().join("runs/latest").canonicalize();
        let first = first.expect("a run").display().to_string();
        let write = ["repro", &first, "--write", "again.yaml"];
        shell.schism(&write).code(0);
        let again = |command, what| shell.schism(&[command, what, "--tries", "1"]);
        again("repro", &first).code(1).says("the index is broken");

        // The first bug is mended, and the server now crashes for another reason.
        let adapter = std::fs::read_to_string(shell.path().join("flawed.yaml"));
        let adapter = adapter.expect("written");
        shell.write(
            "flawed.yaml",
            &adapter.replace("panics-index", "panics-lock"),
        );
        for what in [first.as_str(), "again.yaml"] {
            let ended = again("repro", what).code(3);
            ended.says("but with “panic the lock is broken in process”");
        }
        again("shrink", &first).code(3).says("nothing to shrink");
        root::assert_nothing_left(shell.path());
    }
}
