//! Tests what reports say about faults.

use checkers::cap::{Recovery, Role};
use history::{Key, Nanos, Outcome, Reason, RegisterOp};
use schism_reports::Report;

use super::fixture;

/// Returns the report on a partition from 24 s to 39 s. During it, n1 refuses two calls and n4 answers one. At 40 s, n1
/// answers again. `change` can modify the record of the partition before the report is built.
fn report(change: impl FnOnce(&mut history::fault::FaultSpan)) -> Report {
    let mut calls = fixture::Calls::new();
    let key = || Key::Int(1);
    let refused = || Outcome::Fail(Reason::new("refused"));
    // One second, in microseconds.
    let s = 1_000_000;
    calls.call(
        (1, 1),
        (10 * s, Some(11 * s)),
        key(),
        RegisterOp::Read,
        fixture::value(1),
    );
    calls.call(
        (1, 1),
        (25 * s, Some(26 * s)),
        key(),
        RegisterOp::Read,
        refused(),
    );
    calls.call(
        (1, 1),
        (27 * s, Some(28 * s)),
        key(),
        RegisterOp::Read,
        refused(),
    );
    calls.call(
        (4, 4),
        (25 * s, Some(26 * s)),
        key(),
        RegisterOp::Read,
        fixture::value(1),
    );
    calls.call(
        (4, 4),
        (39 * s + 1, Some(39 * s + 5)),
        key(),
        RegisterOp::Read,
        fixture::value(1),
    );
    calls.call(
        (1, 1),
        (39 * s + 9, Some(40 * s)),
        key(),
        RegisterOp::Read,
        fixture::value(1),
    );
    let (history, _) = calls.history();
    let mut fault = fixture::partition();
    change(&mut fault);
    let checks = vec![fixture::pass("x")];
    let report = Report::new(fixture::meta(), &history, checks, vec![fault.clone()]);
    fixture::measured(report, &history, &[fault], &[])
}

#[test]
fn each_side_of_a_partition_is_counted_by_itself() {
    let report = report(|_| {});
    let sides = report.service.faults[0].sides.iter();
    let sides = sides.map(|it| {
        (
            it.role,
            it.nodes.join(" "),
            it.reads.calls.answered,
            it.reads.calls.asked,
        )
    });
    let expected = [
        (Role::Minority, "n1 n2".to_owned(), 0, 2),
        (Role::Majority, "n3 n4 n5".to_owned(), 1, 1),
    ];
    assert_eq!(Vec::from_iter(sides), expected);
}

#[test]
fn recovery_is_the_first_good_answer_of_a_node_that_was_cut_off() {
    let recovery = |report: Report| report.service.faults[0].sides[0].reads.recovery;
    let (time, disturbed) = (Nanos::from_secs(1), false);
    assert_eq!(
        recovery(report(|_| {})),
        Recovery::After { time, disturbed }
    );
    assert_eq!(recovery(report(|f| f.healed = None)), Recovery::NotHealed);
}

#[test]
fn a_fault_that_was_never_injected_has_no_reported_effects() {
    let report = report(|f| {
        f.injected = None;
        f.verified = None;
        f.healed = None;
        f.errors = vec!["nft: permission denied".to_owned()];
    });
    let fault = &report.faults[0];
    assert_eq!(report.service.faults, []);
    assert_eq!(fault.verification(), "NOT verified: not probed");
    assert!(
        report.story.contains(
            "During this time, 1 fault was planned, but none was injected (partition × 1)."
        ),
        "{}",
        report.story
    );
}

#[test]
fn overlapping_sides_are_counted_as_one() {
    let ring = |f: &mut history::fault::FaultSpan| {
        let side = |n: [&str; 3]| n.map(str::to_owned).to_vec();
        f.sides = vec![side(["n1", "n2", "n3"]), side(["n2", "n3", "n4"])];
    };
    let sides = &report(ring).service.faults[0].sides;
    assert_eq!(
        (sides.len(), sides[0].role, sides[0].reads.calls.asked),
        (1, Role::Overlapping, 3)
    );
}

#[test]
fn the_longest_silence_of_a_node_spans_its_outage() {
    let report = report(|_| {});
    let n1 = report.stats.nodes[0].silence.unwrap();
    assert_eq!(
        (n1.from, n1.until),
        (Nanos::from_secs(11), Nanos::from_secs(40))
    );
    assert_eq!(
        report.stats.nodes[1].silence, None,
        "n2 received no operations"
    );
}

#[test]
fn the_title_of_a_pass_has_no_fault_of_the_audit() {
    let (history, _) = fixture::stale(0);
    let of_audit = |fault| history::fault::FaultSpan {
        origin: history::fault::Origin::Audit,
        ..fault
    };
    for audit in [fixture::kill(true), fixture::clock()] {
        let faults = vec![fixture::partition(), of_audit(audit)];
        let report = Report::new(fixture::meta(), &history, vec![fixture::pass("x")], faults);
        assert_eq!(report.kinds(), ["partition"]);
        assert_eq!(report.unverified(), ["kill"]);
    }
}
