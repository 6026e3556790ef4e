//! Tests the checker `isolation` on small random histories. The checker's results are compared with those of a brute-force search
//! through all serial orders of the transactions.

use history::{Codec, History, Key, Outcome, Seen, StandIns, Txn, TxnOp};
use rand::SeedableRng;
use rand_pcg::Pcg64Mcg;

use super::{
    Isolation, Judgement, Level,
    executions::{Saw, random},
};
use crate::Budget;

/// Returns the number of histories to test. `SCHISM_PROPERTY_CASES` overrides it.
pub(super) fn cases(usual: u64) -> u64 {
    let more = std::env::var("SCHISM_PROPERTY_CASES").ok();
    more.and_then(|n| n.parse().ok()).unwrap_or(usual)
}

/// Returns whether some serial order explains every read. `before` returns whether one transaction must come before another.
fn serial(history: &History<Txn>, before: &dyn Fn(usize, usize) -> bool) -> bool {
    fn go(
        history: &History<Txn>,
        before: &dyn Fn(usize, usize) -> bool,
        left: u32,
        store: &[Saw; 2],
    ) -> bool {
        let spans = history.spans();
        let needed = |i: usize| left & 1 << i != 0 && matches!(spans[i].outcome, Outcome::Ok(_));
        if !(0..spans.len()).any(needed) {
            return true;
        }
        (0..spans.len()).filter(|i| left & 1 << i != 0).any(|i| {
            if (0..spans.len()).any(|j| needed(j) && j != i && before(j, i)) {
                return false;
            }
            let mut store = store.clone();
            let mut reads = match &spans[i].outcome {
                Outcome::Ok(ret) => Some(ret.reads()),
                _ => None,
            };
            for step in &spans[i].call.0 {
                let Key::Int(key) = step.key else {
                    unreachable!()
                };
                let list = &mut store[key as usize];
                match step.op {
                    TxnOp::Append(v) => list.push(v),
                    TxnOp::Write(StandIns::NIL) => list.clear(),
                    TxnOp::Write(v) => *list = vec![v],
                    TxnOp::Read => match reads.as_mut().and_then(Iterator::next) {
                        None => {}
                        Some(Seen::List(saw)) if saw == list => {}
                        Some(Seen::Value(v)) if [v] == list[..] => {}
                        Some(Seen::Nothing) if list.is_empty() => {}
                        Some(_) => return false,
                    },
                }
            }
            go(history, before, left & !(1 << i), &store)
        })
    }
    let spans = history.spans().iter().enumerate();
    let left = spans.filter(|(_, s)| !matches!(s.outcome, Outcome::Fail(_)));
    let left = left.fold(0, |left, (i, _)| left | 1 << i);
    go(history, before, left, &Default::default())
}

/// Returns three results: whether there is a serial order, whether there is one that keeps the order of each session, and
/// whether there is one that respects real time.
pub(super) fn oracle(history: &History<Txn>) -> [(Level, bool); 3] {
    let spans = history.spans();
    let ok = |i: usize| matches!(spans[i].outcome, Outcome::Ok(_));
    let ended =
        |i: usize, j: usize| ok(i) && spans[i].completed.is_some_and(|end| end < spans[j].invoked);
    let session = |i: usize, j: usize| spans[i].process == spans[j].process && ended(i, j);
    [
        (Level::Serializable, serial(history, &|_, _| false)),
        (Level::StrongSessionSerializable, serial(history, &session)),
        (Level::StrictSerializable, serial(history, &ended)),
    ]
}

pub(super) fn judged(history: &History<Txn>) -> Judgement {
    Isolation::expecting(Level::StrictSerializable).judge(history, Budget::default())
}

pub(super) fn violates(judgement: &Judgement, level: Level) -> bool {
    judgement
        .found
        .iter()
        .any(|found| found.anomaly.excluded_by(level))
}

/// Formats a history with one line per transaction, to help debug a disagreement between the checker and the search.
pub(super) fn shown(history: &History<Txn>) -> String {
    let line = |span: &history::Span<Txn>| {
        let what = match &span.outcome {
            Outcome::Ok(ret) => Txn::describe(&span.call, ret),
            Outcome::Fail(_) => format!("{} fails", Txn::describe_call(&span.call)),
            Outcome::Info(_) => format!("{} info", Txn::describe_call(&span.call)),
        };
        let end = span
            .completed
            .map_or(String::new(), |end| end.0.to_string());
        format!("p{} {}..{end}: {what}\n", span.process.0, span.invoked.0)
    };
    history.spans().iter().map(line).collect()
}

#[test]
fn a_weaker_level_accepts_what_a_stronger_one_accepts() {
    let mut rng = Pcg64Mcg::seed_from_u64(9);
    for case in 0..cases(5_000) {
        let judgement = judged(&random(&mut rng, case % 2 == 0));
        for strong in Level::ALL {
            for weak in Level::ALL.into_iter().filter(|weak| strong.implies(*weak)) {
                let words = [strong, weak].map(|level| judgement.verdict(level).word());
                assert!(words != ["pass", "fail"], "case {case}: {strong} {weak}");
            }
        }
    }
}

mod nightly {

    use super::*;

    #[test]
    #[ignore = "long"]
    fn a_history_is_serializable_exactly_if_some_serial_order_explains_it() {
        for (seed, lists) in [(7, true), (8, false)] {
            let mut rng = Pcg64Mcg::seed_from_u64(seed);
            let mut illegal = 0;
            for case in 0..cases(60_000) {
                let history = random(&mut rng, lists);
                let judgement = judged(&history);
                for (level, legal) in oracle(&history) {
                    illegal += u64::from(!legal);
                    assert_eq!(
                        !violates(&judgement, level),
                        legal,
                        "case {case}, {level}:\n{}{:#?}",
                        shown(&history),
                        judgement.found
                    );
                }
            }
            assert!(illegal > cases(60_000) / 10, "only {illegal} violations");
        }
    }
}
