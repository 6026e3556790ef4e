//! Compares the search and its proofs with trying every order, on random models and on small drawn histories.

use std::collections::BTreeSet;

use history::{
    Index, dsl,
    ops::{AnythingCall, AnythingReturn},
};
use rand::{RngExt, SeedableRng, seq::IndexedRandom};
use rand_pcg::Pcg64Mcg;

use super::*;
use crate::oracle::{self, cases, play};

/// A call of a model in the tests: its function, its argument, and its result if that is known. 0 stands for null.
type Call = (&'static str, u32, Option<u32>);

/// A model whose function `read` observes.
struct Tested<F> {
    step: F,
    classes: Vec<Call>,
    asked: BTreeSet<(u32, u32)>,
    /// The number of questions after which the model fails.
    lasts: usize,
}

fn tested<F: Fn(u32, Call) -> Vec<u32>>(step: F) -> Tested<F> {
    Tested {
        step,
        classes: Vec::new(),
        asked: BTreeSet::new(),
        lasts: usize::MAX,
    }
}

fn call_of(call: &AnythingCall, ret: Option<&AnythingReturn>) -> Call {
    let number = |text: &Option<Box<str>>| text.as_ref().map_or(0, |it| it.parse().unwrap());
    (call.f, number(&call.value), ret.map(|ret| number(&ret.0)))
}

fn call_in(span: &Span<Anything>) -> Call {
    match &span.outcome {
        Outcome::Ok(ret) => call_of(&span.call, Some(ret)),
        _ => call_of(&span.call, None),
    }
}

impl<F: Fn(u32, Call) -> Vec<u32>> Rules for Tested<F> {
    fn initial(&self) -> Vec<u32> {
        vec![0]
    }

    fn observes(&self, f: &str) -> bool {
        f == "read"
    }

    fn class(&mut self, span: &Span<Anything>) -> u32 {
        let call = call_in(span);
        let known = self.classes.iter().position(|it| *it == call);
        known.unwrap_or_else(|| {
            self.classes.push(call);
            self.classes.len() - 1
        }) as u32
    }

    fn next(&mut self, state: u32, classes: &[u32]) -> Option<Vec<Vec<u32>>> {
        self.asked
            .extend(classes.iter().map(|class| (state, *class)));
        let step = |class: &u32| (self.step)(state, self.classes[*class as usize]);
        (self.asked.len() <= self.lasts).then(|| classes.iter().map(step).collect())
    }

    fn describe(&self, state: u32) -> String {
        format!("<{state}>")
    }
}

const FUNCTIONS: [&str; 4] = ["read", "a", "b", "c"];

/// Returns a random machine: for each state and function, the results and next states that are possible.
fn machine(rng: &mut Pcg64Mcg) -> Vec<Vec<Vec<(u32, u32)>>> {
    let states = rng.random_range(2..=6);
    let mut moves = |state: u32, f: usize| {
        let count = if rng.random_bool(0.2) { 2 } else { 1 };
        let one = |_| match f == 0 || rng.random_bool(0.25) {
            true => (rng.random_range(0..3), state),
            false => (rng.random_range(0..2), rng.random_range(0..states)),
        };
        (0..count).map(one).collect()
    };
    (0..states)
        .map(|state| (0..FUNCTIONS.len()).map(|f| moves(state, f)).collect())
        .collect()
}

/// Tries every order of the calls that begin before `until`. Those in `needed` must take effect, and the others may.
fn has_order(
    spans: &[&Span<Anything>],
    needed: &dyn Fn(&Span<Anything>) -> bool,
    state: u32,
    step: &dyn Fn(u32, Call) -> Vec<u32>,
) -> bool {
    let end = |span: &Span<Anything>| span.completed.filter(|_| call_in(span).2.is_some());
    !spans.iter().any(|span| needed(span))
        || spans.iter().any(|next| {
            let is_over = |span: &Span<Anything>| end(span).is_some_and(|end| end < next.invoked);
            let mut rest = spans.to_vec();
            rest.retain(|span| span.invoked != next.invoked && !is_over(span));
            let mut states = step(state, call_in(next)).into_iter();
            !spans.iter().any(|span| is_over(span) && needed(span))
                && states.any(|state| has_order(&rest, needed, state, step))
        })
}

#[test]
fn verdicts_proofs_and_certificates_agree_with_trying_every_order() {
    let mut rng = Pcg64Mcg::seed_from_u64(112);
    let (mut good, mut short, n) = (0, 0, cases(1500));
    for case in 0..n {
        let machine = machine(&mut rng);
        let moves = |state: u32, f: &str| {
            &machine[state as usize][FUNCTIONS.iter().position(|it| *it == f).unwrap()]
        };
        let step = |state: u32, (f, _, ret): Call| {
            let allowed = moves(state, f)
                .iter()
                .filter(|it| ret.is_none_or(|ret| ret == it.0));
            Vec::from_iter(BTreeSet::from_iter(allowed.map(|it| it.1)))
        };
        let (size, mut state) = ((rng.random_range(1..=4), rng.random_range(1..=9)), 0);
        let ask = |rng: &mut Pcg64Mcg, _| AnythingCall {
            key: None,
            f: FUNCTIONS.choose(rng).unwrap(),
            value: None,
            role: Default::default(),
        };
        let history = play::<Anything, _>(&mut rng, size, ask, |rng, call| {
            let (mut ret, next) = *moves(state, call.f).choose(rng).unwrap();
            state = next;
            if rng.random_bool(0.2) {
                ret = rng.random_range(0..2);
            }
            Some(AnythingReturn(Some(ret.to_string().into())))
        });
        let sets = |states: &Vec<u32>, call: &AnythingCall, ret: Option<&AnythingReturn>| {
            let next = states
                .iter()
                .flat_map(|state| step(*state, call_of(call, ret)));
            Some(Vec::from_iter(BTreeSet::from_iter(next))).filter(|next| !next.is_empty())
        };
        let truth = oracle::linearizable(&history, vec![0], &sets);
        let verdict = check(&history, &mut tested(step), Budget::default()).unwrap();
        let context = || format!("case {case}: {machine:?} {history:#?} {verdict:#?}");
        assert_eq!(
            verdict.word(),
            if truth { "pass" } else { "fail" },
            "{}",
            context()
        );
        let certified = certify(&history, &mut tested(step), None, Budget::default());
        assert_eq!(certified.is_some(), truth, "{}", context());
        good += u64::from(truth);
        let Verdict::Fail(found) = &verdict else {
            continue;
        };
        let witness = &found[0].witness;
        short += u64::from(witness.len() <= 2);
        assert!(found[0].minimal, "{}", context());
        assert!(
            !oracle::linearizable(&history.part(witness), vec![0], &sets),
            "{}",
            context()
        );
        let needed = |span: &Span<Anything>| {
            let is_given = call_in(span).2.is_some() && span.completed < Some(witness[0]);
            is_given || witness.contains(&span.invoked)
        };
        let spans = Vec::from_iter(history.spans());
        assert!(!has_order(&spans, &needed, 0, &step), "{}", context());
        // The proof does not fail for a trivial reason: without its calls, there is an order.
        let earlier = |span: &Span<Anything>| needed(span) && !witness.contains(&span.invoked);
        assert!(has_order(&spans, &earlier, 0, &step), "{}", context());
    }
    assert!(
        (n / 4..n * 3 / 4).contains(&good),
        "{good} of {n} are legal"
    );
    assert!(
        short > (n - good) / 2,
        "{short} of {} proofs are short",
        n - good
    );
}

/// A seat that the first caller gets, and a counter in the same state.
fn seat(holder: u32, (f, value, ret): Call) -> Vec<u32> {
    let (result, next) = match f {
        "book" if holder == 0 => (1, value),
        "book" => (0, holder),
        "cancel" => (0, 0),
        "add" => (0, holder + value),
        _ => (holder, holder),
    };
    Vec::from_iter(ret.is_none_or(|ret| ret == result).then_some(next))
}

fn finding(drawing: &str) -> Finding {
    let history = dsl::parse::<Anything>(drawing).unwrap();
    match check(&history, &mut tested(seat), Budget::default()) {
        Some(Verdict::Fail(mut found)) => found.remove(0),
        other => panic!("{other:?}"),
    }
}

#[test]
fn a_double_booking_is_proved_by_its_two_calls() {
    let found = finding(
        "p0: |-book _ 1 -> 1-| |-cancel _-| |-book _ 2 -> 1-| |-read _ -> 2-| |-book _ 3 -> 0-| |-book _ 4 -> 1-|",
    );
    assert_eq!(
        (found.witness, found.given),
        (vec![Index(4), Index(10)], Some(2))
    );
    let text = found.explanation;
    assert!(
        text.contains("could only be <2>, where the model does not allow book 4 → 1"),
        "{text}"
    );
    assert!(text.contains("the state was <0>;"), "{text}");
}

#[test]
fn a_stale_read_is_proved_with_the_call_that_it_missed_and_an_invented_one_alone() {
    let calls = "p0: |-book _ 1 -> 1-| |-cancel _-| |-book _ 2 -> 1-| |-read _ -> 2-|";
    let stale = finding(&format!("{calls} |-read _ -> null-|"));
    assert_eq!(stale.witness, [Index(4), Index(8)]);
    assert!(
        stale.explanation.contains("read → null"),
        "{}",
        stale.explanation
    );
    assert_eq!(
        finding(&format!("{calls} |-read _ -> 7-|")).witness,
        [Index(8)]
    );
}

/// Returns a history of one client in which every tenth addition has an unknown outcome, and every other of those took effect.
fn additions(calls: u32) -> History<Anything> {
    let (mut sum, mut events) = (0, Vec::new());
    for n in 0..calls {
        let (f, value) = if n % 2 == 0 {
            ("add", n + 1)
        } else {
            ("read", 0)
        };
        sum += if n % 40 == 0 { 0 } else { value };
        let call = AnythingCall {
            key: None,
            f,
            value: Some(value.to_string().into()),
            role: Default::default(),
        };
        let outcome = match n % 20 {
            0 => Outcome::Info(history::Reason::new("timeout")),
            _ => Outcome::Ok(AnythingReturn(
                (f == "read").then(|| sum.to_string().into()),
            )),
        };
        for moment in [
            history::Moment::Invoke(call),
            history::Moment::Complete(outcome),
        ] {
            events.push(history::Event {
                index: Index(events.len() as u32),
                time: history::Nanos(0),
                process: history::Process(n),
                node: None,
                moment,
            });
        }
    }
    History::new(history::Nodes::default(), events).unwrap()
}

#[test]
fn calls_of_unknown_outcome_cost_few_questions() {
    let mut model = tested(seat);
    let verdict = check(&additions(1000), &mut model, Budget::default());
    assert_eq!(verdict.unwrap().word(), "pass");
    assert!(model.asked.len() < 1200, "{}", model.asked.len());
}

#[test]
fn a_failed_model_or_a_spent_budget_gives_no_verdict() {
    let history = additions(100);
    let mut model = Tested {
        lasts: 50,
        ..tested(seat)
    };
    assert_eq!(check(&history, &mut model, Budget::default()), None);
    let little = Budget {
        steps: 50 * QUESTION,
        ..Budget::default()
    };
    match check(&history, &mut tested(seat), little) {
        Some(Verdict::Unknown(cause)) => assert_eq!(cause.code, "budget/search"),
        other => panic!("{other:?}"),
    }
}
