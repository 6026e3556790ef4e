//! Tests `schism repro`, which repeats a run, and `schism shrink`, which searches for the fewest faults that still show a
//! violation.

use crate::support::Shell;

/// A run with three pauses and one partition. The store has five replicas; it reads from two and writes to three. Many reads are
/// stale during a partition, and none otherwise. So the partition is the only fault that is necessary for the violation.
const FOUR_FAULTS: &str = "
target: { adapter: embedded, mode: quorum, read_quorum: 2, write_quorum: 3 }
workloads: { register: { keys: 4, rate: 400/s, concurrency: 4n } }
run: { time: 8s, op_timeout: 2s, seed: 0x5eed }
schedule:
  script:
    - { at: 200ms, inject: pause@n3, for: 100ms }
    - { at: 900ms, inject: pause@n4, for: 100ms }
    - { at: 1500ms, inject: partition@n1+n2, for: 5500ms }
    - { at: 7400ms, inject: pause@n5, for: 100ms }
";

fn json(text: &str) -> serde_json::Value {
    serde_json::from_str(text).expect("JSON")
}

#[test]
#[ignore = "long"]
fn repro_repeats_the_recorded_faults_and_reports_the_violation_rate() {
    let shell = Shell::new();
    let args = [
        "run",
        "embedded",
        "--mode",
        "quorum",
        "--faults",
        "partition",
        "--time",
        "5s",
        "--op-timeout",
        "1s",
    ];
    shell.schism(&args).code(1);
    let original = std::fs::read_link(shell.path().join("runs/latest")).expect("a link");
    let original = original.to_str().expect("UTF-8").to_owned();
    let original = format!("runs/{original}");

    // `--write` turns the recorded faults into a configuration: each fault has its seed, its nodes, its start and its duration.
    let written = shell.schism(&["repro", &original, "--write", "again.yaml"]);
    written.code(0).says("wrote again.yaml");
    let yaml = std::fs::read_to_string(shell.path().join("again.yaml")).expect("written");
    let script = yaml
        .lines()
        .find(|line| line.contains("script:"))
        .expect("a script");
    for part in [
        "\"inject\":{\"partition\"",
        "\"seed\":",
        "\"at\":",
        "\"for\":",
        "\"was\":",
    ] {
        assert!(script.contains(part), "{part} is not in {script}");
    }

    let said = shell.schism(&["repro", &original, "--tries", "2", "--json"]);
    let said = said.code(1).says("try 1: ");
    let result = json(&said.out);
    let (hits, tries) = (result["hits"].as_u64(), result["tries"].as_u64());
    assert!(hits >= Some(1) && tries == Some(2), "{result}");
    assert!(result["low"].as_f64() > Some(0.05), "{result}");
    // The repetition hit the same nodes.
    let aimed = |run: &str| {
        let faults =
            std::fs::read_to_string(shell.path().join(run).join("faults.jsonl")).expect("the log");
        let events = faults.lines().map(json);
        let planned = events.filter(|e| e["step"] == "plan" && e["ok"] == true);
        planned.map(|e| e["what"].to_string()).collect::<Vec<_>>()
    };
    assert_eq!(aimed(&original), aimed("runs/latest"));
    let orders = shell.path().join("runs/latest/orders.jsonl");
    let orders = std::fs::read_to_string(orders).expect("what was asked of the nemesis");
    assert!(orders.contains("\"repeat\""), "{orders}");
}

#[test]
#[ignore = "long"]
fn shrink_keeps_only_the_necessary_fault_out_of_four() {
    let shell = Shell::new();
    shell.write("four.yaml", FOUR_FAULTS);
    shell.schism(&["run", "four.yaml"]).code(1);
    let args = [
        "shrink",
        "latest",
        "--tries",
        "3",
        "--budget",
        "5m",
        "-o",
        "least.yaml",
    ];
    shell.schism(&args).code(1);
    let least = std::fs::read_to_string(shell.path().join("least.yaml")).expect("written");
    let least: serde_yaml::Value = serde_yaml::from_str(&least).expect("YAML");
    let script: Vec<nemesis::Line> =
        serde_yaml::from_value(least["schedule"]["script"].clone()).expect("a script");
    assert_eq!(
        Vec::from_iter(
            script
                .iter()
                .flat_map(|it| &it.inject)
                .map(ToString::to_string)
        ),
        ["partition@n1+n2"]
    );
    let calls = shell.path().join("least.jsonl");
    assert!(
        calls.is_file(),
        "`shrink` must save the operations that prove the violation"
    );
    shell
        .schism(&["check", "least.jsonl", "--workload", "register"])
        .code(1);
    let again = ["repro", "least.yaml", "--tries", "4", "--first"];
    shell.schism(&again).code(1);
    // `shrink` makes many runs, but keeps only those that are needed: the original run, and the last run that showed the
    // violation. The repetitions by `repro` are kept, too.
    let list = shell.schism(&["list", "--json"]).code(0);
    let runs = json(&list.out).as_array().map_or(0, Vec::len);
    assert!((3..=6).contains(&runs), "{}", list.out);
    shell.schism(&["show", "latest"]).code(0);
}

#[test]
fn impossible_repro_shrink_and_schedule_requests_are_refused() {
    let shell = Shell::new();
    shell
        .schism(&["repro", "latest"])
        .code(2)
        .says("there are no runs yet");
    shell.write(
        "tracks.yaml",
        "target: embedded\nfaults: [kill]\nrun: { time: 5s }\n",
    );
    shell
        .schism(&["shrink", "tracks.yaml"])
        .code(2)
        .says("tracks.yaml has no fault script to shrink");
    shell
        .schism(&["run", "embedded", "--schedule", "sideways"])
        .code(2)
        .says("--schedule: ")
        .says("one-at-a-time");
    shell.write(
        "leader.yaml",
        "target: { adapter: embedded, mode: quorum }\nschedule: { script: [{ on: leader-change, inject: kill, for: 1s }] }\n",
    );
    shell
        .schism(&["run", "leader.yaml"])
        .code(2)
        .says("cannot find the leader of");
}

#[test]
#[ignore = "long"]
fn a_script_with_a_skipped_fault_does_not_pass() {
    let shell = Shell::new();
    let script = "
target: { adapter: embedded }
run: { time: 4s, rate: 100/s, op_timeout: 1s }
schedule:
  script:
    - { at: 500ms, inject: kill@n1, for: 3s }
    - { at: 2s, inject: pause@n1, for: 200ms }
";
    shell.write("skips.yaml", script);
    for args in [["run", "skips.yaml"], ["check", "latest"]] {
        let ended = shell.schism(&args).code(3);
        ended.says("script-not-followed").says("was skipped");
    }
    shell.write("follows.yaml", &script.replace("pause@n1", "pause@n2"));
    shell.judged(&["run", "follows.yaml"]).code(0);
}
