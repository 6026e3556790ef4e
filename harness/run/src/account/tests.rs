use config::Origin;
use history::Nanos;

use super::*;

fn configured(yaml: &str, origin: &Origin) -> (Config, Account) {
    let mut layers = Layers::defaults();
    let all: BTreeMap<String, serde_yaml::Value> = serde_yaml::from_str(yaml).unwrap();
    for (path, value) in all {
        layers.set(&path, value, origin.clone()).unwrap();
    }
    let config = Config::of(&layers).unwrap();
    let account = asked(&config, &layers);
    (config, account)
}

/// Each fault is `KIND[@AIM] hit|vain|crowded|late`. Each step has the numbers of its faults. Returns the open and the listed entries.
fn after(yaml: &str, faults: &[&str], steps: &[&[u32]]) -> [String; 2] {
    let (config, mut account) = configured(yaml, &Origin::Flag("--set"));
    let (mut spans, mut attempts) = (Vec::new(), BTreeMap::new());
    for (text, id) in faults.iter().zip((0..).map(FaultId)) {
        let (fault, end) = text.split_once(' ').unwrap();
        let mut words = fault.split('@').map(str::to_owned);
        spans.push(FaultSpan {
            id,
            kind: words.next().unwrap(),
            what: String::new(),
            nodes: Vec::new(),
            injected: Some(Nanos(1)),
            began: Nanos(0),
            verified: Some((end == "hit", String::new())),
            healed: Some(Nanos(2)),
            ..FaultSpan::default()
        });
        let mut attempt = Attempt::default();
        (attempt.aim, attempt.was_crowded, attempt.was_cut_short) =
            (words.next(), end == "crowded", end == "late");
        attempts.insert(id, attempt);
    }
    let step = |at: usize| {
        let mut taken = Taken::default();
        taken
            .faults
            .extend(steps.get(at)?.iter().copied().map(FaultId));
        Some(taken)
    };
    NemesisRecord {
        faults: &spans,
        attempts,
        step: &step,
    }
    .close(&config, &mut account);
    account.report(Sort::Workload, "register", State::Done, "");
    let names = |all: Vec<&reports::account::Entry>| {
        Vec::from_iter(all.iter().map(|it| &*it.name)).join(", ")
    };
    [account.open().collect(), account.listed().collect()].map(names)
}

#[test]
fn a_named_fault_that_was_drawn_must_take_effect_once() {
    for (pauses, expected) in [
        (&["pause vain"][..], ["pause", ""]),
        (&["pause vain", "pause hit"], ["", ""]),
        (&[], ["", "pause"]),
        (&["pause late"], ["", "pause"]),
        (&["pause crowded"], ["", "pause"]),
        (&["pause crowded"; CROWDED_ATTEMPTS], ["pause", ""]),
    ] {
        let faults = [&["kill hit"], pauses].concat();
        assert_eq!(
            after("faults: [kill, pause]", &faults, &[]),
            expected,
            "{pauses:?}"
        );
    }
}

#[test]
fn each_aim_needs_its_own_evidence() {
    let faults = ["kill@n1 hit", "kill@leader vain"];
    let seen = after("faults: { kill: { at: [n1, leader, all] } }", &faults, &[]);
    assert_eq!(seen, ["kill@leader", "kill@all"]);
    let seen = after("{ faults: kill@n1, schedule: story }", &faults, &[]);
    assert_eq!(seen, ["kill@n1", ""]);
}

#[test]
fn defaults_and_the_draws_of_a_hunt_are_only_listed() {
    assert_eq!(
        after("{}", &["kill hit", "pause vain"], &[]),
        ["", "partition, pause"]
    );
    assert_eq!(after("faults: all", &["pause vain"], &[])[0], "");
    for origin in [Origin::HUNT, Origin::Recorded(Origin::HUNT.to_string())] {
        let (_, account) = configured("faults: { kill: { at: one } }", &origin);
        assert!(account.open().all(|it| it.sort == Sort::Workload));
    }
}

#[test]
fn every_line_of_a_script_and_of_a_sequence_must_happen() {
    let script = "schedule: { script: [{ at: 1s, inject: kill }, { at: 2s, heal: all }, { on: 9 ok, inject: kill, for: 1s }] }";
    let (hit, ineffective) = ("kill hit", "kill vain");
    assert_eq!(after(script, &[hit, hit], &[&[0], &[1]]), ["", ""]);
    assert_eq!(after(script, &[hit], &[&[0], &[1]]), ["3 `kill`", ""]);
    assert_eq!(
        after(script, &[ineffective, hit, hit], &[&[0], &[1, 2]]),
        ["1 `kill`", ""]
    );
    let optional = format!("{script}\nrun.optional_steps: true\nfaults: pause");
    assert_eq!(after(&optional, &[hit], &[&[0]]), ["", "3 `kill`, pause"]);
    let sequence =
        "schedule: { sequence: [{ inject: kill, for: 1s }, { inject: pause, for: 1s }] }";
    assert_eq!(after(sequence, &[hit], &[&[0]]), ["2 `pause`", ""]);
}
