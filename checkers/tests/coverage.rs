//! Tests the checker `coverage`: a run does not pass if it observed too little, for example if there were no reads during a
//! fault.

use history::{
    History, Nanos, Register, RegisterCall, RegisterOp,
    dsl::parse,
    fault::{FaultId, FaultSpan},
    ops::{Job, JobOp},
};
use schism_checkers::{Classified, Classifier, Counted, Coverage, Stats, TableChecker, Verdict};

/// Parses a history that is drawn as a timeline in ASCII. Each column of the drawing is one nanosecond.
fn history(drawing: &str) -> History<Register> {
    parse(drawing).expect("a drawing")
}

fn classified(history: &History<Register>) -> Classified<'_> {
    Classifier::new(|call: &RegisterCall| call.op == RegisterOp::Read).classify(history)
}

fn fault(injected: Option<u64>, healed: u64, verified: bool) -> FaultSpan {
    FaultSpan {
        id: FaultId(0),
        kind: "kill".to_owned(),
        what: "kill -9 n1".to_owned(),
        nodes: vec!["n1".to_owned()],
        began: Nanos(injected.unwrap_or_default()),
        injected: injected.map(Nanos),
        verified: Some((verified, String::new())),
        healed: Some(Nanos(healed)),
        heal_verified: Some((true, String::new())),
        ..FaultSpan::default()
    }
}

fn coverage() -> Coverage {
    Coverage::default().shortest_window(std::time::Duration::ZERO)
}

#[track_caller]
fn unknown(coverage: &Coverage, drawing: &str, code: &str) {
    match coverage.check(&classified(&history(drawing))) {
        Verdict::Unknown(cause) => {
            assert_eq!(cause.code, format!("coverage/{code}"));
            assert!(!cause.text.is_empty() && !cause.remedy.is_empty());
        }
        other => panic!("{other:#?}"),
    }
}

const CALLS: &str = "
    p0: |--write x 1--|  |--read x -> 1--|  |--write y 2--|  |--read y -> 2--|  |--read x -> 1--|
";

#[test]
fn a_run_that_looked_everywhere_passes_and_says_how_much_it_saw() {
    let all = coverage()
        .faults(vec![fault(Some(0), 60, true)])
        .final_reads_from(Some(Nanos(60)));
    match all.check(&classified(&history(CALLS))) {
        Verdict::Pass(evidence) => {
            let count = |what: &str| {
                evidence
                    .counts
                    .iter()
                    .find(|(w, _)| w.starts_with(what))
                    .map(|(_, n)| *n)
            };
            assert_eq!(count("ok reads"), Some(3));
            assert_eq!(count("faults verified"), Some(1));
            assert_eq!(count("reads during kill"), Some(1));
            assert_eq!(count("final reads"), Some(2));
            assert_eq!(count("keys read at the end"), Some(2));
        }
        other => panic!("{other:#?}"),
    }
}

#[test]
fn a_run_whose_faults_were_not_healed_does_not_pass() {
    let left = FaultSpan {
        healed: None,
        ..fault(Some(0), 60, true)
    };
    let coverage = coverage()
        .faults(vec![left, fault(Some(0), 60, true)])
        .final_reads_from(Some(Nanos(60)));
    unknown(&coverage, CALLS, "not-healed");
}

#[test]
fn a_run_without_successful_reads_is_unknown() {
    unknown(
        &coverage(),
        "p0: |--write x 1--| |--read x fail--|",
        "no-reads",
    );
}

#[test]
fn requested_faults_must_be_injected_and_take_effect() {
    unknown(&coverage().faults(Vec::new()), CALLS, "no-faults");
    unknown(
        &coverage().faults(vec![fault(None, 0, false)]),
        CALLS,
        "no-faults",
    );
    unknown(
        &coverage().faults(vec![fault(Some(0), 60, false)]),
        CALLS,
        "no-fault-took-effect",
    );
}

#[test]
fn reads_must_go_on_while_a_fault_is_in_force() {
    let early = coverage().faults(vec![fault(Some(0), 3, true)]);
    unknown(&early, CALLS, "no-reads-during-fault");
}

#[test]
fn a_fault_on_every_node_counts_if_calls_succeeded_before_and_after_it() {
    let kill = |nodes: &[&str], from, until| {
        let nodes = nodes.iter().map(|node| (*node).to_owned()).collect();
        coverage().faults(vec![FaultSpan {
            nodes,
            ..fault(Some(from), until, true)
        }])
    };
    let one =
        "p0@n1: |--write x 1--|  |------read x fail------|  |--read x -> 1--|  |--read x fail--|";
    let three = format!("{one}\np1@n2: |--read x fail--|\np2@n3: |--read x fail--|");
    for (nodes, calls) in [(&["n1"][..], one), (&["n1", "n2", "n3"], &three)] {
        let verdict = kill(nodes, 25, 45).check(&classified(&history(calls)));
        assert_eq!(verdict.word(), "pass", "{verdict:?}");
        unknown(&kill(nodes, 0, 45), calls, "no-calls-around-outage");
        unknown(&kill(nodes, 72, 80), calls, "no-calls-around-outage");
    }
    // Two of the three nodes were left, and could have answered.
    unknown(&kill(&["n1"], 25, 45), &three, "no-reads-during-fault");
}

#[test]
fn a_partition_counts_only_if_both_sides_got_calls() {
    let partition = |from, until| FaultSpan {
        kind: "partition".to_owned(),
        what: "{n1} | {n2 n3}".to_owned(),
        sides: [&["n1"][..], &["n2", "n3"]]
            .map(|side| side.iter().map(|n| (*n).to_owned()).collect())
            .to_vec(),
        ..fault(Some(from), until, true)
    };
    let calls = "
        p0@n1: |--write x 1--|                        |--read x fail--|
        p1@n2:                 |--read x -> 1--|  |--read x -> 1--| |--read x -> 1--|
    ";
    let early = coverage().faults(vec![partition(16, 40)]);
    unknown(&early, calls, "side-not-asked");
    let both = coverage().faults(vec![partition(16, 70), partition(16, 40)]);
    match both.check(&classified(&history(calls))) {
        Verdict::Pass(evidence) => {
            assert!(
                evidence.notes[0].starts_with("no operations were sent to {n1} during partition")
            );
        }
        other => panic!("{other:#?}"),
    }
}

#[test]
fn a_window_too_short_to_contain_a_read_is_noted_and_not_held_against_the_run() {
    let short = Coverage::default().faults(vec![fault(Some(0), 3, true)]);
    match short.check(&classified(&history(CALLS))) {
        Verdict::Pass(evidence) => {
            assert!(
                evidence.notes[0].starts_with("too short to check: kill"),
                "{evidence:#?}"
            );
        }
        other => panic!("{other:#?}"),
    }
}

#[test]
fn every_key_must_be_read_at_the_end() {
    unknown(
        &coverage().final_reads_from(Some(Nanos(1000))),
        CALLS,
        "no-final-reads",
    );
    unknown(
        &coverage().final_reads_from(Some(Nanos(80))),
        CALLS,
        "final-reads-missed-keys",
    );
}

#[test]
fn a_kind_of_call_that_never_succeeds_is_unknown_unless_there_were_few() {
    let check = |drawing: &str| Stats { each: true }.check(&classified(&history(drawing)));
    assert_eq!(check(CALLS).word(), "pass");
    assert_eq!(
        check("p0: |--cas x [1,2] fail--| |--write x 1--|").word(),
        "pass"
    );
    let refused = "|--cas x [1,2] fail--| ".repeat(10);
    match check(&format!("p0: {refused} |--write x 1--|")) {
        Verdict::Unknown(cause) => {
            assert_eq!(cause.code, "stats/nothing-succeeded");
            assert!(
                cause.text.contains("cas (10 fail, 0 info)"),
                "{}",
                cause.text
            );
        }
        other => panic!("{other:#?}"),
    }
    assert_eq!(check("p0: |--write x 1 fail--|").word(), "unknown");
    assert_eq!(check("").word(), "unknown");
}

#[test]
fn a_fault_must_hit_an_unfinished_job_that_succeeds() {
    // Each call takes about 100 ns.
    let call = |text: String| format!("|-{text:-<96}| ");
    let read = |(state, records)| {
        call(format!(
            r#"output 1 -> {{"state":"{state}","records":[{records}]}}"#
        ))
    };
    // Each case has the start time of the fault, its end time, the final state of the job, and the expected verdict.
    for (from, until, end, word) in [
        (110, 250, "succeeded", "unknown"),
        (250, 350, "succeeded", "pass"),
        (340, 350, "succeeded", "pass"),
        (340, 350, "failed", "unknown"),
        (440, 550, "succeeded", "unknown"),
    ] {
        let working = ("running", "");
        let reads = [
            ("waiting", ""),
            working,
            working,
            working,
            ("running", "1"),
            (end, "1"),
        ]
        .map(read);
        let drawing = format!("p0: {}{}", call("submit 1 1".into()), reads.concat());
        let jobs = Classifier {
            at_work: Some(Counted::periods_of_work),
            ..Classifier::<Job>::new(|call| call.op == JobOp::Read)
        };
        let verdict = Coverage::default()
            .faults(vec![fault(Some(from), until, true)])
            .check(&jobs.classify(&parse(&drawing).expect("a drawing")));
        assert_eq!(verdict.word(), word, "{from} to {until}: {verdict:?}");
    }
}
