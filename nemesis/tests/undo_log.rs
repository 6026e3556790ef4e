//! Tests the ledger, which is the file that records how to undo each fault. The ledger must survive a crash at any time: an
//! incomplete last line is dropped, and all complete lines are kept.

use std::{fs, io::Write};

use control::Command;
use history::fault::FaultId;
use schism_nemesis::{
    Action, Ask, Expect, FaultSpec, Kill, Kind, NemesisOp, Plan, Probe, Role, UndoLog, UndoLogError,
};

fn plan(nodes: &[&str]) -> Plan {
    let actions = nodes.iter().map(|node| Action {
        node: (*node).to_owned(),
        apply: Command::new(["break", node]),
        undo: Command::new(["mend", node]).root(),
        probe: Probe {
            role: Role::State,
            ask: Ask::On {
                node: (*node).to_owned(),
                command: Command::new(["look"]),
            },
            during: Expect::Prints("broken".into()),
            after: Expect::Prints("whole".into()),
            link: None,
            needs: Vec::new(),
        },
    });
    Plan {
        nodes: nodes.iter().map(|n| (*n).to_owned()).collect(),
        actions: actions.collect(),
        ..Plan::new(Kind::Kill, format!("kill -9 {}", nodes.join(" ")))
    }
}

fn order(fault: u32) -> NemesisOp {
    NemesisOp::Inject {
        fault: FaultId(fault),
        spec: FaultSpec::Kill(Kill::default()),
        seed: 1,
    }
}

fn owed(undo_log: &UndoLog) -> Vec<(u32, String)> {
    undo_log
        .outstanding()
        .into_iter()
        .map(|o| (o.fault.0, o.action.node))
        .collect()
}

#[test]
fn outstanding_undos_survive_a_restart_newest_first() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("ledger.jsonl");
    let undo_log = UndoLog::open(&path).unwrap();
    undo_log
        .planned(FaultId(0), &order(0), &plan(&["n1", "n2"]))
        .unwrap();
    undo_log
        .planned(FaultId(1), &order(1), &plan(&["n3"]))
        .unwrap();
    undo_log.undone(FaultId(0), "n1").unwrap();
    drop(undo_log);
    let undo_log = UndoLog::open(&path).unwrap();
    assert_eq!(
        owed(&undo_log),
        [(1, "n3".to_owned()), (0, "n2".to_owned())]
    );
    let first = &undo_log.outstanding()[0];
    assert_eq!(first.what, "kill -9 n3");
    assert_eq!(first.action.undo, Command::new(["mend", "n3"]).root());
    undo_log.undone(FaultId(1), "n3").unwrap();
    undo_log.undone(FaultId(0), "n2").unwrap();
    assert!(owed(&UndoLog::open(&path).unwrap()).is_empty());
}

#[test]
fn a_torn_end_is_tolerated_and_written_over() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("ledger.jsonl");
    let undo_log = UndoLog::open(&path).unwrap();
    undo_log
        .planned(FaultId(0), &order(0), &plan(&["n1"]))
        .unwrap();
    let whole = fs::read(&path).unwrap();
    undo_log
        .planned(FaultId(1), &order(1), &plan(&["n2"]))
        .unwrap();
    let both = fs::read(&path).unwrap();
    for cut in (whole.len()..both.len()).step_by(37) {
        fs::write(&path, &both[..cut]).unwrap();
        let undo_log = UndoLog::open(&path).unwrap();
        assert_eq!(
            owed(&undo_log),
            [(0, "n1".to_owned())],
            "torn at byte {cut}"
        );
        undo_log
            .planned(FaultId(2), &order(2), &plan(&["n3"]))
            .unwrap();
        let again = UndoLog::open(&path).unwrap();
        assert_eq!(owed(&again), [(2, "n3".to_owned()), (0, "n1".to_owned())]);
    }
}

#[test]
fn a_foreign_line_is_refused_with_its_number() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("ledger.jsonl");
    let undo_log = UndoLog::open(&path).unwrap();
    undo_log
        .planned(FaultId(0), &order(0), &plan(&["n1"]))
        .unwrap();
    let mut file = fs::OpenOptions::new().append(true).open(&path).unwrap();
    file.write_all(b"{\"entry\":\"poem\"}\n").unwrap();
    let error = UndoLog::open(&path).unwrap_err();
    assert!(
        matches!(error, UndoLogError::Malformed { line: 2, .. }),
        "{error}"
    );
}

#[test]
fn the_secret_of_an_undo_is_kept_apart_and_the_undo_fails_without_it() {
    files::secrets::note("pl4nted-undo");
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("ledger.jsonl");
    let mut secret = plan(&["n1"]);
    secret.actions[0].undo = Command::new(["mend", "pl4nted-undo"]);
    let undo_log = UndoLog::open(&path).unwrap();
    undo_log.planned(FaultId(0), &order(0), &secret).unwrap();
    let text = fs::read_to_string(&path).unwrap();
    assert!(!text.contains("pl4nted"), "{text}");
    let private = text.split("\"private\":\"").nth(1).unwrap();
    let private = private.split('"').next().unwrap();
    let undo = || {
        UndoLog::open(&path)
            .unwrap()
            .outstanding()
            .remove(0)
            .action
            .undo
    };
    assert_eq!(undo(), secret.actions[0].undo);

    let kept = fs::read(private).unwrap();
    fs::remove_file(private).unwrap();
    assert_eq!(undo().argv[0], "/bin/sh");
    fs::write(private, kept).unwrap();
    undo_log.undone(FaultId(0), "n1").unwrap();
    assert!(!fs::exists(private).unwrap());
}
