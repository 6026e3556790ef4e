//! Tests that the ops of another tool's nemesis become faults.

use schism_history::foreign::{self, Assumptions};

/// Returns the faults of actions, each with its times. An action is a name and an answer, and takes two ops of one nanosecond each.
fn faults(actions: &[&str]) -> Vec<String> {
    let mut text = "{:type :invoke :process 0 :f :read :time 1} {:type :ok :process 0 :f :read :value 1 :time 2}\n".to_owned();
    for (action, time) in actions.iter().zip((10..).step_by(10)) {
        let (f, answer) = action.split_once(' ').unwrap_or((action, "nil"));
        text += &format!("{{:type :info :process :nemesis :f :{f} :time {time}}}\n");
        text += &format!(
            "{{:type :info :process :nemesis :f :{f} :value {answer} :time {}}}\n",
            time + 1
        );
    }
    let (sniffed, ops) = foreign::open(text.as_bytes()).expect("EDN");
    let imported = foreign::registers(ops, &Assumptions::of(sniffed.format)).expect("a history");
    let each = imported.faults.iter().map(|it| {
        let healed = it.healed.map(|at| at.0.to_string()).unwrap_or_default();
        format!("{} {}..{healed}", it.label(), it.began.0)
    });
    each.collect()
}

#[test]
fn each_healing_ends_its_own_faults() {
    let cases: [(&[&str], &[&str]); 8] = [
        (
            &["stop", "start", "stop", "start"],
            &["fault (:start) 20..31", "fault (:start) 40.."],
        ),
        (
            &[
                r#"start "Cut off {:a #{:b :c}, :b #{:a}, :c #{:a}}""#,
                "stop",
            ],
            &["partition {a} | {b c} 10..21"],
        ),
        (
            &[
                "start-partition",
                r#"kill {"n1" :killed}"#,
                "pause",
                "start",
                "resume",
                "stop-partition",
                "start",
            ],
            &[
                "partition (:start-partition) 10..61",
                "kill n1 20..41",
                "pause 30..51",
            ],
        ),
        (
            &["isolate", "kill", "recover"],
            &["partition (:isolate) 10..31", "kill 20..31"],
        ),
        (
            &["kill-pd", "stop-kv", "start-kv", "start-pd"],
            &["kill (:kill-pd) 10..41", "kill (:stop-kv) 20..31"],
        ),
        (
            &["start1", "start2", "stop2", "stop1"],
            &["fault (:start1) 10..41", "fault (:start2) 20..31"],
        ),
        (
            &[
                "check-clock-offsets",
                "bump-clock",
                "bitflip",
                "reset-clock",
            ],
            &["clock (:bump-clock) 20..41", "bitflip 30..31"],
        ),
        (
            &[r#"start-partition [:isolated {"a" #{"b"}}]"#],
            &[r#"partition (:start-partition) [:isolated {"a" #{"b"}}] 10.."#],
        ),
    ];
    for (actions, wanted) in cases {
        assert_eq!(faults(actions), wanted, "{actions:?}");
    }
}
