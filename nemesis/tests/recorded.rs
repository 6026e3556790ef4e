//! Tests how the record of an earlier run is turned into a script, which is a fixed schedule that replays the run's faults.

use history::{
    Nanos,
    fault::{FaultEvent, FaultId, FaultStep},
};
use schism_nemesis::{
    Conditions, Kind, Line, NemesisOp, Plan, ScheduleSpec, TrackSpec, UndoLog, script,
};

fn order(fault: u32, spec: &str, among: Conditions) -> NemesisOp {
    let track: TrackSpec = spec.parse().unwrap();
    NemesisOp::Repeat {
        fault: FaultId(fault),
        spec: track.fault,
        seed: u64::MAX - u64::from(fault),
        among,
    }
}

fn step(fault: u32, step: FaultStep, millis: u64) -> FaultEvent {
    FaultEvent {
        time: Nanos::from_millis(millis),
        until: Nanos::from_millis(millis + 40),
        fault: FaultId(fault),
        step,
        ok: true,
        kind: "kill".to_owned(),
        what: String::new(),
        nodes: Vec::new(),
        ..FaultEvent::default()
    }
}

#[test]
fn a_script_repeats_recorded_faults_with_their_times_and_descriptions() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("ledger.jsonl");
    let undo_log = UndoLog::open(&path).unwrap();
    let busy = Conditions {
        busy: [("n2".to_owned(), FaultId(0))].into(),
        ..Conditions::default()
    };
    let planned = [
        (2, "kill@leader", Kind::Kill, "kill -9 n3 (leader)", busy),
        (
            0,
            "pause@n2",
            Kind::Pause,
            "SIGSTOP n2",
            Conditions::default(),
        ),
        // schism died just after it wrote this fault to the ledger. So the fault has no steps below, and is not in the script.
        (4, "kill", Kind::Kill, "kill -9 n1", Conditions::default()),
    ];
    for (fault, spec, kind, what, among) in planned {
        let plan = Plan::new(kind, what.to_owned());
        undo_log
            .planned(FaultId(fault), &order(fault, spec, among), &plan)
            .unwrap();
    }
    let steps = [
        step(0, FaultStep::Plan, 1_000),
        step(0, FaultStep::Inject, 1_010),
        // This fault was skipped, so it is not in the ledger (the run's journal of planned faults).
        step(1, FaultStep::Plan, 1_500),
        step(2, FaultStep::Plan, 2_000),
        step(2, FaultStep::Heal, 3_250),
    ];
    let lines = script(&path, &steps).unwrap();
    let yaml = serde_yaml::to_string(&lines).unwrap();
    assert_eq!(
        yaml,
        "- at: 1s\n  inject:\n    pause:\n      at:\n      - n2\n  seed: 18446744073709551615\n  \
         was: pause SIGSTOP n2\n\
         - at: 2s\n  inject:\n    kill:\n      at:\n      - leader\n  for: 1s250ms\n  seed: 18446744073709551613\n  \
         among:\n    busy:\n      n2: 0\n  was: kill -9 n3 (leader)\n"
    );
    // The script survives a round trip through YAML, and is a valid schedule.
    let read: Vec<Line> = serde_yaml::from_str(&yaml).unwrap();
    assert_eq!(read, lines);
    let spec = ScheduleSpec::script(read);
    let none = "none".parse().unwrap();
    spec.check(&none, std::time::Duration::from_secs(5))
        .unwrap();
}
