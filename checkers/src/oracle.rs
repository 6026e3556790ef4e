//! Supports the tests of checkers: generates random histories, and decides whether a history is linearizable by trying every
//! order of its calls.

use history::{
    Event, History, Index, Moment, Nanos, NodeId, Nodes, Operation, Outcome, Process, Reason, Span,
};
use rand::{Rng, RngExt};

use crate::Verdict;

/// Returns how many histories a property test generates: `usual`, unless `SCHISM_PROPERTY_CASES` overrides it.
pub(crate) fn cases(usual: u64) -> u64 {
    let more = std::env::var("SCHISM_PROPERTY_CASES").ok();
    more.and_then(|n| n.parse().ok()).unwrap_or(usual)
}

/// Returns the codes of the findings, or `pass` or `unknown` if the verdict has none.
pub(crate) fn codes(verdict: Verdict) -> Vec<String> {
    match verdict {
        Verdict::Fail(found) => found.into_iter().map(|finding| finding.code).collect(),
        other => vec![other.word().to_owned()],
    }
}

/// Simulates workers that call an object `calls` times in total. `ask` returns the next call of a worker. `act` executes a call
/// at one moment between the call's start and end, and returns the result, or `None` to refuse the call. If the answer to a call
/// is lost, the call may take effect at any moment after its start, or never.
pub(crate) fn play<O: Operation, R: Rng>(
    rng: &mut R,
    (workers, calls): (u32, usize),
    mut ask: impl FnMut(&mut R, u32) -> O::Call,
    mut act: impl FnMut(&mut R, &O::Call) -> Option<O::Return>,
) -> History<O> {
    enum Doing<O: Operation> {
        Nothing,
        Called(O::Call),
        Answered(Option<O::Return>),
    }
    let mut doing: Vec<Doing<O>> = (0..workers).map(|_| Doing::Nothing).collect();
    let mut process: Vec<u32> = (0..workers).collect();
    let (mut events, mut adrift, mut made) = (Vec::new(), Vec::new(), 0);
    while made < calls || doing.iter().any(|d| !matches!(d, Doing::Nothing)) {
        if !adrift.is_empty() && rng.random_bool(0.05) {
            let late = adrift.swap_remove(rng.random_range(0..adrift.len()));
            act(rng, &late);
        }
        let worker = rng.random_range(0..workers as usize);
        let who = process[worker];
        let mut push = |moment| {
            let index = events.len() as u32;
            events.push(Event {
                index: Index(index),
                time: Nanos::from_millis(u64::from(index)),
                process: Process(who),
                node: Some(NodeId(worker as u16)),
                moment,
            });
        };
        let lost = || Moment::Complete(Outcome::Info(Reason::new("timeout")));
        doing[worker] = match std::mem::replace(&mut doing[worker], Doing::Nothing) {
            Doing::Nothing if made == calls => Doing::Nothing,
            Doing::Nothing => {
                made += 1;
                let call = ask(rng, worker as u32);
                push(Moment::Invoke(call.clone()));
                Doing::Called(call)
            }
            Doing::Called(call) if rng.random_bool(0.08) => {
                push(lost());
                process[worker] += workers;
                adrift.push(call);
                Doing::Nothing
            }
            Doing::Called(call) => Doing::Answered(act(rng, &call)),
            Doing::Answered(_) if rng.random_bool(0.05) => {
                push(lost());
                process[worker] += workers;
                Doing::Nothing
            }
            Doing::Answered(ret) => {
                push(Moment::Complete(match ret {
                    Some(ret) => Outcome::Ok(ret),
                    None => Outcome::Fail(Reason::new("refused")),
                }));
                Doing::Nothing
            }
        };
    }
    let nodes = Nodes::new((1..=workers).map(|n| format!("n{n}")));
    History::new(nodes, events).expect("a history")
}

/// Returns whether some order of the calls respects real time and explains all results. Tries all orders. The object starts in
/// `state`. `step` returns the object's state after a call, or `None` if the call's result is impossible in the current state.
pub(crate) fn linearizable<O: Operation, S: Clone>(
    history: &History<O>,
    state: S,
    step: &impl Fn(&S, &O::Call, Option<&O::Return>) -> Option<S>,
) -> bool {
    let happened = |span: &&Span<O>| !matches!(span.outcome, Outcome::Fail(_));
    let left: Vec<&Span<O>> = history.spans().iter().filter(happened).collect();
    explain(&left, &state, step)
}

fn explain<O: Operation, S: Clone>(
    left: &[&Span<O>],
    state: &S,
    step: &impl Fn(&S, &O::Call, Option<&O::Return>) -> Option<S>,
) -> bool {
    let end = |span: &Span<O>| match span.outcome {
        Outcome::Ok(_) => span.completed,
        _ => None,
    };
    if left.iter().all(|span| end(span).is_none()) {
        return true;
    }
    let first_end = left.iter().filter_map(|span| end(span)).min();
    left.iter().enumerate().any(|(i, span)| {
        let ret = match &span.outcome {
            Outcome::Ok(ret) => Some(ret),
            _ => None,
        };
        first_end.is_none_or(|first| span.invoked < first)
            && step(state, &span.call, ret).is_some_and(|next| {
                let mut rest = left.to_vec();
                rest.remove(i);
                explain(&rest, &next, step)
            })
    })
}
