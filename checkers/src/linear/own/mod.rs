//! Checks linearizability against a model that the user wrote. Such a model differs from a built-in one in three ways: a question to it
//! costs as much as hundreds of steps, it may name several next states, and nothing is known about what its calls mean.
//!
//! Each key is judged on its own. The check is sound and complete while its budget lasts. `search` finds an order, and `proof` the calls
//! that show why there is none.

mod meter;
mod proof;
mod search;
#[cfg(test)]
mod tests;

use history::{Codec, History, Key, Outcome, Span, ops::Anything};

use self::{
    meter::{Meter, QUESTION, Stop},
    proof::{Allowance, Proof, prove},
    search::{Op, Search},
};
use super::{
    Certificate, NEVER, Refusal,
    accuse::Judged,
    certificate::{self, Order, Placed, Replay},
    linearizable_as::conclude,
    prepare::{FastMap, rank},
    telling::sentences,
};
use crate::{Budget, Cause, Finding, Verdict, words::on_key};

/// The name of such a model in certificates.
const NAME: &str = "model of your own";
/// The questions for each call that a key gets before the hard keys share the budget.
const PER_CALL: u64 = 50;
/// The number of keys whose proofs are reduced.
const PROVED: usize = 8;
/// The questions that a proof may ask, besides half as many as its search.
const FOR_PROOF: u64 = 3_000;
/// The number of states that a finding shows.
const SHOWN: usize = 3;

/// A model whose states and calls are numbers.
pub trait Rules {
    /// Returns the states in which an object may begin. There is at least one.
    fn initial(&self) -> Vec<u32>;
    /// Returns whether the calls of this function never change the state.
    fn observes(&self, f: &str) -> bool;
    /// Returns the number of a call and its result. Calls that the model cannot tell apart have the same number.
    fn class(&mut self, call: &Span<Anything>) -> u32;
    /// Returns, for a call of each class, the different states that can follow it. Returns `None` if the model has failed.
    fn next(&mut self, state: u32, classes: &[u32]) -> Option<Vec<Vec<u32>>>;
    /// Returns a state as a short text.
    fn describe(&self, state: u32) -> String;
}

/// The calls on one key that may have taken effect, in the order of their starts.
struct Object<'h> {
    key: Option<&'h Key>,
    /// The positions of the calls in the history.
    places: Vec<usize>,
    ops: Vec<Op>,
}

/// Judges a history. Returns `None` if the model failed before a violation was found.
pub fn check(
    history: &History<Anything>,
    rules: &mut dyn Rules,
    budget: Budget,
) -> Option<Verdict> {
    let objects = split(history, rules);
    let initial = rules.initial();
    let mut meter = Meter::new(rules, budget);
    let (mut judged, mut hard, mut failed) = (Vec::new(), Vec::new(), 0);
    let mut judge = |object: &Object<'_>, steps: u64, is_last_try: bool, failed: &mut usize| {
        let before = (meter.questions, meter.steps);
        meter.allow(u64::MAX, steps);
        let mut search = Search::new(&object.ops, &initial);
        let is_legal = search.run(&mut meter);
        let spent = meter.steps - before.1;
        judged.push(match is_legal {
            Ok(true) => Judged::Ordered,
            Ok(false) => {
                let questions = FOR_PROOF + (meter.questions - before.0) / 2;
                let steps = (questions * QUESTION + spent) * 30;
                let steps = if *failed < PROVED {
                    steps.min(budget.steps / 4)
                } else {
                    0
                };
                let questions = questions.min(steps / QUESTION);
                let allowance = Allowance { questions, steps };
                let proof = prove(&object.ops, &initial, &search, &mut meter, allowance);
                *failed += 1;
                Judged::Impossible(Box::new(object.finding(
                    history,
                    &search,
                    &proof,
                    meter.rules,
                )))
            }
            Err(Stop::Budget) if is_last_try => Judged::GaveUp(object.gave_up(&search)),
            Err(stop) => return Err(stop),
        });
        Ok(spent)
    };
    // Every key first gets a short try, so that one hard key does not hide the violation of another.
    for object in &objects {
        let steps = (object.ops.len() as u64 + 100) * PER_CALL * QUESTION;
        match judge(object, steps.min(budget.steps), false, &mut failed) {
            Ok(_) => {}
            Err(Stop::Budget) => hard.push(object),
            Err(Stop::Model) if failed > 0 => break,
            Err(Stop::Model) => return None,
        }
    }
    let mut left = budget.steps;
    for (done, object) in hard.iter().enumerate() {
        if failed > 0 {
            break;
        }
        let spent = judge(object, left / (hard.len() - done) as u64, true, &mut failed);
        left = left.saturating_sub(spent.ok()?);
    }
    let mut verdict = conclude(history, judged);
    if let Verdict::Pass(evidence) = &mut verdict {
        let name = "questions to the model".to_owned();
        evidence.counts.push((name, meter.questions));
    }
    Some(verdict)
}

/// Returns a legal order of the calls, if one is found within the budget. `initial` is the value that the model began with.
pub fn certify(
    history: &History<Anything>,
    rules: &mut dyn Rules,
    initial: Option<i64>,
    budget: Budget,
) -> Option<Certificate> {
    let objects = split(history, rules);
    let states = rules.initial();
    let mut meter = Meter::new(rules, budget);
    let orders = objects.iter().map(|object| {
        meter.allow(u64::MAX, budget.steps);
        let mut search = Search::new(&object.ops, &states);
        search.run(&mut meter).ok().filter(|is_legal| *is_legal)?;
        let call = |at: u32| Placed::Call(history.spans()[object.places[at as usize]].invoked);
        Some(Order {
            keys: object.key.into_iter().cloned().collect(),
            calls: search.order().into_iter().map(call).collect(),
        })
    });
    let found = Certificate::new(NAME, initial, orders.collect::<Option<_>>()?);
    verify(history, rules, initial, &found).ok().map(|()| found)
}

/// Verifies that a certificate proves a history linearizable.
pub fn verify(
    history: &History<Anything>,
    rules: &mut dyn Rules,
    initial: Option<i64>,
    found: &Certificate,
) -> Result<(), Refusal> {
    let first = rules.initial();
    let step = |states: &Vec<u32>, span: &Span<Anything>, _, part| {
        let class = rules.class(span);
        let each = states
            .iter()
            .map(|state| rules.next(*state, &[class])?.pop());
        let mut next = each.collect::<Option<Vec<_>>>()?.concat();
        next.sort_unstable();
        next.dedup();
        (part == 0 && !next.is_empty()).then_some(next)
    };
    let model = Replay::<Anything, _> {
        name: NAME,
        initial,
        first,
        keys: |call, each| call.key.iter().for_each(each),
        parts: |_| 1,
    };
    certificate::replay(history, &model, step, found)
}

/// Returns the objects of a history, in order of first appearance.
fn split<'h>(history: &'h History<Anything>, rules: &mut dyn Rules) -> Vec<Object<'h>> {
    let mut numbers: FastMap<Option<&Key>, usize> = FastMap::default();
    let mut objects = Vec::new();
    for (at, span) in history.spans().iter().enumerate() {
        let end = match (&span.outcome, span.completed) {
            (Outcome::Fail(_), _) => continue,
            (Outcome::Ok(_), Some(completed)) => rank(completed),
            (Outcome::Ok(_) | Outcome::Info(_), _) => NEVER,
        };
        let key = span.call.key.as_ref();
        let number = *numbers.entry(key).or_insert_with(|| {
            objects.push(Object {
                key,
                places: Vec::new(),
                ops: Vec::new(),
            });
            objects.len() - 1
        });
        objects[number].places.push(at);
        objects[number].ops.push(Op {
            class: rules.class(span),
            start: rank(span.invoked),
            end,
            observes: rules.observes(span.call.f),
            is_optional: false,
        });
    }
    objects
}

impl Object<'_> {
    fn gave_up(&self, search: &Search) -> Cause {
        Cause {
            code: "budget/search".to_owned(),
            text: format!(
                "the search stopped{} after finding a valid order for {} of {} operations",
                on_key(self.key),
                search.ordered(),
                self.ops.len(),
            ),
            remedy: "use more keys or fewer clients, and list the functions that only read in the model's `observes`"
                .to_owned(),
        }
    }

    fn finding(
        &self,
        history: &History<Anything>,
        search: &Search,
        proof: &Proof,
        rules: &dyn Rules,
    ) -> Finding {
        let places = Vec::from_iter(proof.calls.iter().map(|at| self.places[*at]));
        let span = |place: &usize| &history.spans()[*place];
        let (first, last) = (span(&places[0]), span(&self.places[search.stuck()]));
        let from = rank(first.invoked);
        let given = self.ops.iter().filter(|op| op.end < from).count();
        let on = on_key(self.key);
        let wrong = match &last.outcome {
            Outcome::Ok(ret) => Anything::describe(&last.call, ret),
            Outcome::Fail(_) | Outcome::Info(_) => Anything::describe_call(&last.call),
        };
        let mut text = sentences(history, &places);
        text.push(format!(
            "When process {} got its answer, the state{on} could only be {}, where the model does not allow {wrong}.",
            last.process.0,
            listed(&search.last_states(), rules),
        ));
        if places.len() > 1 {
            text.push(format!(
                "Before the first of these operations, the state was {}; from there, no order of them explains their answers, whatever \
                 the other operations of that time did.",
                listed(&search.states_before(from), rules),
            ));
        }
        Finding {
            title: format!("no order explains the operations{on}"),
            property: "linearizable".to_owned(),
            explanation: text.join(" "),
            key: self.key.cloned(),
            witness: places.iter().map(|place| span(place).invoked).collect(),
            from: first.start,
            until: last.end.unwrap_or(last.start),
            minimal: proof.is_minimal,
            shown_by: Some(last.invoked),
            given: (given > 0).then_some(given as u64),
            ..Finding::new("not-linearizable")
        }
    }
}

/// Returns some states in words: `1, 2, 3 or one of 5 others`.
fn listed(states: &[u32], rules: &dyn Rules) -> String {
    let shown = if states.len() > SHOWN + 1 {
        SHOWN
    } else {
        states.len()
    };
    let mut words = Vec::from_iter(states[..shown].iter().map(|state| rules.describe(*state)));
    if shown < states.len() {
        words.push(format!("one of {} others", states.len() - shown));
    }
    match words.split_last() {
        Some((last, others @ [_, ..])) => format!("{} or {last}", others.join(", ")),
        _ => words.concat(),
    }
}
