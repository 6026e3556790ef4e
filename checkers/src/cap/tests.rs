//! Tests of the measurement, the card and the promises, on clusters whose nodes answer as a rule says.

use history::{
    History, Index, Key, Nanos, NodeId, Nodes, Outcome, Process, Reason, Register, RegisterCall,
    RegisterOp, RegisterReturn, Span,
    fault::{FaultId, FaultSpan},
};
use rand::{RngExt, SeedableRng};
use rand_pcg::Pcg64Mcg;

use super::*;
use crate::{Budget, Check, Checker, Classified, Classifier, Linearizable, Verdict, oracle::cases};

/// What a node does with a call.
#[derive(Clone, Copy)]
enum Does {
    Answer,
    /// Answers from the data that it had when the partition began.
    AnswerStale,
    Refuse,
    /// Answers at this time.
    Hold(u64),
    /// Lets the client wait for five seconds.
    Ignore,
    /// The call is not made.
    Nothing,
}
use Does::*;

fn ms(time: u64) -> Nanos {
    Nanos::from_millis(time)
}

/// Returns 20 seconds in which each of n1, n2 and n3 gets a read and a write of one key every 100 ms. `rule` gets the node's number, the
/// time in milliseconds, and the use.
fn history(mut rule: impl FnMut(u16, u64, Use) -> Does) -> History<Register> {
    let (mut spans, mut value, mut old) = (Vec::new(), None, None);
    for turn in 0..1200_u64 {
        let (node, of) = ((turn % 3) as u16, Use::BOTH[turn as usize / 3 % 2]);
        let start = turn / 6 * 100 + turn % 6 * 10 + 5;
        old = if start < 2000 { value } else { old };
        let does = rule(node + 1, start, of);
        // A write that waits gets a key of its own, so that it contradicts no read.
        let key = Key::Int(if matches!(does, Answer | AnswerStale) {
            0
        } else {
            turn as i64 + 1
        });
        let answer = |seen| match of {
            Use::Read => Outcome::Ok(RegisterReturn::Value(seen)),
            Use::Write => Outcome::Ok(RegisterReturn::Done),
        };
        let (end, outcome) = match does {
            Answer => (start + 2, answer(value)),
            AnswerStale => (start + 2, answer(old)),
            Refuse => (start + 2, Outcome::Fail(Reason::new("no-leader"))),
            Hold(until) => (until, answer(None)),
            Ignore => (start + 5000, Outcome::Info(Reason::new("timeout"))),
            Nothing => continue,
        };
        let op = [RegisterOp::Read, RegisterOp::Write(turn as i64)][of as usize];
        if let (Answer, RegisterOp::Write(written)) = (does, op) {
            value = Some(written);
        }
        spans.push(Span {
            call: RegisterCall { key, op },
            outcome,
            process: Process(turn as u32),
            node: Some(NodeId(node)),
            redirect: None,
            invoked: Index((start * 4096 + turn) as u32),
            completed: Some(Index((end * 4096 + 2048 + turn) as u32)),
            start: ms(start),
            end: Some(ms(end)),
        });
    }
    History::of_spans(Nodes::new(["n1", "n2", "n3"]), spans)
}

fn classified(history: &History<Register>) -> Classified<'_> {
    let classifier = Classifier::<Register> {
        changes: |call| call.op != RegisterOp::Read,
        holds: Some(|_, _| None),
        ..Classifier::new(|call: &RegisterCall| call.op == RegisterOp::Read)
    };
    classifier.classify(history)
}

/// Returns a partition with these sides, such as `n1 n2|n3`. The times are milliseconds.
fn cut(id: u32, sides: &str, from: u64, healed: Option<u64>) -> FaultSpan {
    let names = |side: &str| side.split_whitespace().map(str::to_owned).collect();
    FaultSpan {
        id: FaultId(id),
        kind: "partition".to_owned(),
        what: sides.to_owned(),
        sides: sides.split('|').map(names).collect(),
        injected: Some(ms(from)),
        began: ms(from),
        verified: Some((true, String::new())),
        healed: healed.map(ms),
        ..FaultSpan::default()
    }
}

/// Returns the partition that cuts n1 off from second 2 to second 10.
fn usual() -> FaultSpan {
    cut(1, "n1|n2 n3", 2000, Some(10_000))
}

fn kill(from: u64, until: u64) -> FaultSpan {
    FaultSpan {
        kind: "kill".to_owned(),
        sides: Vec::new(),
        nodes: vec!["n2".to_owned()],
        ..cut(2, "", from, Some(until))
    }
}

/// Returns a history in which the rule holds during the usual partition, and all calls are answered outside it.
fn during(rule: impl Fn(u16, u64, Use) -> Does) -> History<Register> {
    history(|node, at, of| match at {
        2000..10_000 => rule(node, at, of),
        _ => Answer,
    })
}

fn check(history: &History<Register>) -> Vec<Check> {
    vec![Check {
        name: "linearizable".to_owned(),
        decides: String::new(),
        verdict: Linearizable::default().check(history, Budget::default()),
        took: Default::default(),
    }]
}

fn card(history: &History<Register>, faults: &[FaultSpan]) -> Option<Card> {
    let (calls, checks) = (classified(history), check(history));
    let cap = Cap {
        faults,
        service: &Meter::measure(&calls, faults, &[]),
        judged: checks.iter().collect(),
        check_part: Some(&|calls| check(&history.part(calls))),
        final_reads: None,
    };
    cap.card(&calls)
}

/// Returns what reads and writes gave up under the usual partition, first on the majority side.
fn choices(history: &History<Register>) -> Vec<[Choice; 2]> {
    let card = card(history, &[usual()]).unwrap();
    let sides = card.shapes[0].sides.iter();
    sides
        .map(|it| [it.reads.gave_up, it.writes.gave_up])
        .collect()
}

fn sides(history: &History<Register>, faults: &[FaultSpan]) -> Vec<Side> {
    let mut service = Meter::measure(&classified(history), faults, &[]);
    service.faults.swap_remove(0).sides
}

const NEITHER: [Choice; 2] = [Choice::Neither; 2];
const UNAVAILABLE: [Choice; 2] = [Choice::Availability; 2];

#[test]
fn a_leader_that_holds_its_calls_until_the_healing_is_unavailable() {
    for does in [Hold(10_040), Refuse, Ignore] {
        let history = during(|node, _, _| if node == 1 { does } else { Answer });
        assert_eq!(choices(&history), [NEITHER, UNAVAILABLE]);
        let writes = &sides(&history, &[usual()])[0].writes;
        assert_eq!((writes.calls.asked, writes.calls.answered), (80, 0));
        assert_eq!(writes.longest_outage, ms(10_000 - 2035));
        let (time, disturbed) = (ms(37), false);
        assert_eq!(writes.recovery, Recovery::After { time, disturbed });
    }
}

#[test]
fn a_failover_counts_from_the_cut_if_calls_already_wait() {
    let history = history(|node, at, _| match (node, at) {
        (_, 1900..2000) => Hold(3100),
        (1, 2000..10_000) => Refuse,
        (_, 2000..3100) => Nothing,
        _ => Answer,
    });
    let card = card(&history, &[usual()]).unwrap();
    let writes = &card.shapes[0].sides[0].writes;
    assert_eq!(writes.availability, Availability::Interrupted);
    assert_eq!(writes.failover.unwrap().longest, ms(1100));
    assert_eq!(
        (writes.gave_up, writes.latency),
        (Choice::Neither, Some(ms(2)))
    );
}

#[test]
fn stale_reads_of_the_minority_are_found_although_the_proof_of_the_run_is_an_earlier_one() {
    let stale = |at| {
        history(move |node, time, of| match (node, time, of) {
            (1, 2000..10_000, Use::Write) => Refuse,
            (1, 2000..10_000, Use::Read) => AnswerStale,
            _ => Answer,
        })
        .into_spans()
        .into_iter()
        .map(move |mut span| {
            if span.start == ms(at) {
                span.outcome = Outcome::Ok(RegisterReturn::Value(None));
            }
            span
        })
    };
    for earlier in [0, 1015] {
        let history = History::of_spans(Nodes::new(["n1", "n2", "n3"]), stale(earlier).collect());
        let minority = [Choice::Consistency, Choice::Availability];
        assert_eq!(choices(&history), [NEITHER, minority], "{earlier}");
    }
}

#[test]
fn a_redirected_call_counts_for_the_node_that_got_it() {
    // The clients of n2 go to n1, which is cut off and gives old answers. Those of n3 are served by their own node.
    let mut spans = during(|node, _, of| match (node, of) {
        (2, Use::Read) => AnswerStale,
        (2, Use::Write) => Refuse,
        (1, _) => Nothing,
        _ => Answer,
    })
    .into_spans();
    for span in spans.iter_mut().filter(|it| it.node == Some(NodeId(1))) {
        span.redirect = Some(NodeId(0));
    }
    let history = History::of_spans(Nodes::new(["n1", "n2", "n3"]), spans);
    let minority = [Choice::Consistency, Choice::Availability];
    assert_eq!(choices(&history), [NEITHER, minority]);
}

#[test]
fn a_side_that_misses_the_writes_of_another_is_never_neither() {
    let perhaps = [Choice::PerhapsConsistency; 2];
    assert_eq!(choices(&during(|_, _, _| Answer)), [NEITHER, perhaps]);
    // A primary whose replicas are cut off misses nothing.
    let alone = during(|node, _, _| if node == 1 { Answer } else { Refuse });
    assert_eq!(choices(&alone), [UNAVAILABLE, NEITHER]);
}

#[test]
fn a_few_calls_or_a_short_partition_decide_nothing() {
    let rare = during(|_, at, _| if at < 2200 { Ignore } else { Nothing });
    assert_eq!(choices(&rare), [[Choice::Undecided; 2]; 2]);
    let silent = during(|_, _, _| Refuse);
    let of = |healed| {
        let sides = sides(&silent, &[cut(1, "n1|n2 n3", 2000, Some(healed))]);
        Vec::from_iter(sides.iter().map(|it| it.writes.availability))
    };
    use Availability::{TooShort, Unavailable};
    assert_eq!(of(2800), [TooShort, TooShort]);
    assert_eq!(of(4000), [Unavailable, TooShort]);
    assert_eq!(of(8000), [Unavailable, Unavailable]);

    let nobody = card(&during(|_, _, _| Nothing), &[usual()]).unwrap();
    assert!(matches!(nobody.verdict(), Verdict::Unknown(it) if it.code == "cap/no-calls"));
    let unseen = FaultSpan {
        verified: None,
        ..usual()
    };
    assert_eq!(card(&silent, &[unseen]), None);
}

#[test]
fn a_side_that_answers_some_calls_gave_up_availability_unless_it_always_does_so() {
    let third = |node, at: u64| {
        if node == 2 && !(at / 100).is_multiple_of(3) {
            Refuse
        } else {
            Answer
        }
    };
    let availability = |history| sides(&history, &[usual()])[1].writes.availability;
    assert_eq!(
        availability(during(|node, at, _| third(node, at))),
        Availability::Partial
    );
    assert_eq!(
        availability(history(|node, at, _| third(node, at))),
        Availability::Available
    );
}

#[test]
fn a_recovery_amid_other_faults_is_measured_but_not_charged_to_the_partition() {
    let history = history(|node, at, _| match (node, at) {
        (1, 2000..11_600) => Refuse,
        _ => Answer,
    });
    let faults = [usual(), kill(10_500, 12_000)];
    let (time, disturbed) = (ms(1607), true);
    assert_eq!(
        sides(&history, &faults)[0].reads.recovery,
        Recovery::After { time, disturbed }
    );
    let recovery = |faults| {
        card(&history, faults).unwrap().shapes[0].sides[1]
            .reads
            .recovery
    };
    assert_eq!(recovery(&faults), None);
    assert_eq!(recovery(&faults[..1]).unwrap().median, time);
}

#[test]
fn calls_that_still_wait_show_that_a_node_was_asked_but_not_that_it_is_down() {
    let history = history(|node, at, _| match (node, at) {
        (1, 2000..12_000) => Ignore,
        _ => Answer,
    });
    let service = Meter::measure(&classified(&history), &[usual()], &[]);
    let step = |at| service.nodes[0].steps[0][(ms(at).0 / service.step.0) as usize];
    assert!(step(11_500).asked > 40 && step(11_500).answered == 0);
    assert!((12_100..12_900).all(|at| step(at).asked <= 2));

    // The first call that ends after the healing has begun two seconds later.
    let history = self::history(|node, at, _| match (node, at) {
        (1, 9000..12_000) => Ignore,
        _ => Answer,
    });
    let (time, disturbed) = (ms(2007), false);
    assert_eq!(
        sides(&history, &[usual()])[0].reads.recovery,
        Recovery::After { time, disturbed }
    );
}

#[test]
fn a_side_is_blamed_for_a_write_during_the_injection_only_if_the_write_is_lost() {
    let history = history(|_, _, _| Answer);
    let faults = [FaultSpan {
        began: ms(1900),
        ..usual()
    }];
    let calls = classified(&history);
    let at = |time| calls.since(ms(time)).next().unwrap().invoked;
    for (code, had, expected) in [
        ("lost-write", 1935, [false, true]),
        ("lost-write", 1905, [true, false]),
        ("lost-write", 1835, [false, false]),
        // The other side may still have got the first of these writes.
        ("stale-read", 1935, [false, false]),
        ("stale-read", 2035, [false, true]),
    ] {
        let finding = crate::Finding {
            witness: vec![at(had), at(15_015)],
            ..crate::Finding::new(code)
        };
        let check = Check {
            verdict: Verdict::Fail(vec![finding]),
            ..check(&history).remove(0)
        };
        let cap = Cap {
            faults: &faults,
            service: &Meter::measure(&calls, &faults, &[]),
            judged: vec![&check],
            check_part: None,
            final_reads: None,
        };
        let minority = &cap.card(&calls).unwrap().shapes[0].sides[1];
        let blamed =
            [&minority.reads, &minority.writes].map(|it| it.gave_up == Choice::Consistency);
        assert_eq!(blamed, expected, "{code} {had}");
    }
}

#[test]
fn partitions_are_grouped_by_shape() {
    let faults = [
        cut(1, "n1|n2 n3", 1000, Some(3000)),
        kill(2000, 2500),
        cut(3, "n1 n3|n2", 4000, Some(6000)),
        cut(4, "n3|n1 n2", 7000, Some(9000)),
        cut(5, "n1 n2|n2 n3", 10_000, None),
    ];
    let card = card(&history(|_, _, _| Answer), &faults).unwrap();
    let rows = card.shapes.iter().map(|it| {
        let asked = it.sides.iter().map(|side| side.reads.calls.asked);
        (
            it.shape.form,
            it.shape.overlapped,
            it.faults.len(),
            Vec::from_iter(asked),
        )
    });
    let expected = [
        (Form::Split, false, 2, vec![80, 40]),
        (Form::Partial, false, 1, vec![300]),
        (Form::Split, true, 1, vec![40, 20]),
    ];
    assert_eq!(Vec::from_iter(rows), expected);
}

#[test]
fn a_promise_fails_on_a_longer_outage_unless_another_fault_explains_it() {
    let judged = |back: u64, faults: &[FaultSpan]| {
        let history = during(
            |node, at, of| match node == 1 || at < back && of == Use::Write {
                true => Refuse,
                false => Answer,
            },
        );
        let service = Meter::measure(&classified(&history), faults, &[]);
        let (majority, partial) = (Some(ms(3000)), None);
        Progress { majority, partial }.judge(faults, &service)
    };
    assert_eq!(judged(4900, &[usual()]).word(), "pass");
    let Verdict::Fail(found) = judged(5100, &[usual()]) else {
        panic!("an outage of 3.1 s has passed");
    };
    assert_eq!((found[0].from, found[0].until), (ms(2045), ms(5147)));
    assert_eq!(judged(10_000, &[usual()]).word(), "fail");
    // A kill excuses its own time, and no more.
    assert_eq!(judged(8000, &[usual(), kill(2500, 6000)]).word(), "unknown");
    assert_eq!(judged(9500, &[usual(), kill(2500, 6000)]).word(), "fail");
    // Neither a partition that is too short nor one of another form shows anything.
    assert_eq!(
        judged(10_000, &[cut(1, "n1|n2 n3", 2000, Some(4000))]).word(),
        "unknown"
    );
    assert_eq!(
        judged(0, &[cut(1, "n1 n2|n2 n3", 2000, Some(9000))]).word(),
        "unknown"
    );
}

#[test]
fn nodes_that_their_clients_cannot_reach_break_no_promise_but_the_others_do() {
    let judged = |fault: FaultSpan, clients: &[&str], silent: &[u16]| {
        let history = during(|node, _, _| {
            if silent.contains(&node) {
                Refuse
            } else {
                Answer
            }
        });
        let mut faults = [fault];
        faults[0].facts.clients = Vec::from_iter(clients.iter().map(ToString::to_string));
        let service = Meter::measure(&classified(&history), &faults, &[]);
        let (majority, partial) = (Some(ms(3000)), None);
        let verdict = Progress { majority, partial }.judge(&faults, &service);
        (verdict.word(), card(&history, &faults).is_some())
    };
    assert_eq!(judged(usual(), &["n2", "n3"], &[2, 3]), ("unknown", true));
    assert_eq!(judged(usual(), &["n1"], &[1, 2, 3]), ("fail", true));
    let mut alone = FaultSpan {
        sides: Vec::new(),
        nodes: vec!["n1".to_owned()],
        ..usual()
    };
    alone.facts.only_clients = true;
    assert_eq!(judged(alone, &["n1"], &[1]), ("unknown", false));
}

#[test]
fn the_promise_for_a_partial_cut_is_kept_while_any_node_serves() {
    let judged = |history: History<Register>| {
        let bridge = [cut(1, "n1 n2|n2 n3", 2000, Some(10_000))];
        let service = Meter::measure(&classified(&history), &bridge, &[]);
        let (majority, partial) = (None, Some(ms(3000)));
        Progress { majority, partial }
            .judge(&bridge, &service)
            .word()
    };
    let one_serves = during(|node, _, _| if node == 2 { Answer } else { Refuse });
    assert_eq!(judged(one_serves), "pass");
    let all_wait = |back| during(move |_, at, _| if at < back { Refuse } else { Answer });
    assert_eq!(judged(all_wait(4900)), "pass");
    assert_eq!(judged(all_wait(5200)), "fail");
}

#[test]
fn the_single_pass_agrees_with_the_definitions() {
    for seed in 0..cases(30) {
        let mut rng = Pcg64Mcg::seed_from_u64(seed);
        let history = history(|_, at, _| match rng.random_range(0..12) {
            0 => Answer,
            1 => Hold(at + rng.random_range(1..3000)),
            2 => Refuse,
            3 => Ignore,
            _ => Nothing,
        });
        let faults = Vec::from_iter((0..4).map(|id| {
            let from = rng.random_range(0..18_000);
            cut(id, "n1|n2 n3", from, Some(from + rng.random_range(0..6000)))
        }));
        for impact in Meter::measure(&classified(&history), &faults, &[]).faults {
            let (from, until) = (impact.from, impact.until);
            let open = Vec::from_iter(history.spans().iter().filter(|it| {
                let is_own = it.node != Some(NodeId(0)) && it.call.op == RegisterOp::Read;
                is_own && it.start <= until && it.end >= Some(from)
            }));
            let answered = open.iter().filter(|it| it.outcome.status().is_ok());
            let mut answers = Vec::from_iter(answered.filter_map(|it| it.end));
            answers.retain(|it| *it <= until);
            answers.sort_unstable();
            let borders = [&[from], &answers[..], &[until]].concat();
            let gaps = borders.windows(2).filter_map(|gap| {
                let is_answer = |it: &Span<Register>| it.outcome.status().is_ok() && gap[0] != from;
                let later = open
                    .iter()
                    .filter(|it| it.end > Some(gap[0]) || it.end == Some(gap[0]) && !is_answer(it));
                Some(
                    gap[1]
                        .0
                        .saturating_sub(later.map(|it| it.start).min()?.max(gap[0]).0),
                )
            });
            let longest = gaps.filter(|it| *it >= ms(50).0).max().unwrap_or(0);
            let reads = &impact.sides[1].reads;
            assert_eq!(
                (
                    reads.calls.asked,
                    reads.calls.answered,
                    reads.longest_outage.0
                ),
                (open.len() as u64, answers.len() as u64, longest),
                "seed {seed}"
            );
        }
    }
}

#[test]
fn a_node_counts_within_its_own_group() {
    let names = |all: &str| Vec::from_iter(all.split(' ').map(str::to_owned));
    for (sides, expected) in [
        (
            "a1 b1|r a2 a3 b2 b3",
            "a1 b1: Minority, r a2 a3 b2 b3: Majority",
        ),
        (
            "a1 a2|r a3 b1 b2 b3",
            "a1 a2: Majority, r a3 b1 b2 b3: Minority",
        ),
        (
            "a1 a2 b1|r a3 b2 b3",
            "a1 a2: Majority, b1: Minority, r a3: Minority, b2 b3: Majority",
        ),
        ("a1|a2 a3", "a1: Minority, a2 a3: Majority, r: Others"),
        (
            "a1 r b1 b2 b3|a2 a3 r b1 b2 b3",
            "a1: Minority, a2 a3: Majority, r: Others",
        ),
    ] {
        let found = standings(
            &cut(0, sides, 0, None),
            &names("r"),
            &[names("a1 a2 a3"), names("b1 b2 b3")],
        );
        let found = Vec::from_iter(
            found
                .iter()
                .map(|it| format!("{}: {:?}", it.0.join(" "), it.1)),
        );
        assert_eq!(found.join(", "), expected);
    }
}
