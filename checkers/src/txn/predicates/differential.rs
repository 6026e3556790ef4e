//! Compares the checker with a search through all executions, on small random histories. Values move up and down in them, so rows
//! enter and leave a predicate more often than in the workload.

use history::{
    History, Outcome, Process, Reason, Span,
    ops::{Predicates, RowOp, RowStep, Table},
};
use rand::{RngExt, SeedableRng};
use rand_pcg::Pcg64Mcg;

use super::{Level, Phantoms};
use crate::{
    Budget, Checker, Verdict,
    oracle::{cases, play},
    words::answered,
};

/// Returns the history of a store whose reads see committed rows, but often old ones: for each step anew, or for each transaction.
/// With `only_inserts`, no row ever leaves a predicate.
fn history(seed: u64, only_inserts: bool) -> History<Predicates> {
    let mut rng = Pcg64Mcg::seed_from_u64(seed);
    let (mut states, mut ids, mut amounts) = (vec![Table::default()], 0, 0);
    let step = |rng: &mut Pcg64Mcg, ids: &mut i64, amounts: &mut i64| {
        *amounts += 1;
        let (id, from) = (rng.random_range(0..=*ids), rng.random_range(-6..12));
        let op = match rng.random_range(0..if only_inserts { 6 } else { 10 }) {
            0 | 1 => {
                *ids += 1;
                RowOp::Insert(*ids - 1, rng.random_range(1..9))
            }
            2 => RowOp::Get(id),
            3 => RowOp::Range(id - 1, id + 2),
            4 | 5 => RowOp::Where(from, from + rng.random_range(3..20)),
            6 => RowOp::Delete(id),
            _ => RowOp::Update(id, if rng.random() { *amounts } else { -*amounts }),
        };
        RowStep::new(0, op)
    };
    let ask = |rng: &mut Pcg64Mcg, _| {
        (0..rng.random_range(1..=3))
            .map(|_| step(rng, &mut ids, &mut amounts))
            .collect()
    };
    play::<Predicates, _>(&mut rng, (3, 6), ask, |rng, call| {
        let (mut now, mut written, mut ret) = (states.last()?.clone(), Vec::new(), Vec::new());
        let mut old = states.len().saturating_sub(rng.random_range(1..=3));
        for &step in call {
            if seed.is_multiple_of(2) {
                old = rng.random_range(old..states.len());
            }
            let mut seen = states[old].clone();
            for key in &written {
                seen.rows.remove(key);
                seen.rows
                    .extend(now.rows.get(key).map(|amounts| (*key, amounts.clone())));
            }
            ret.push(if step.writes() {
                now.apply(step)
            } else {
                seen.apply(step)
            });
            if matches!(step.op, RowOp::Insert(..)) || step.writes() && !ret.last()?.is_empty() {
                written.push((0, step.ids().0));
            }
        }
        rng.random_bool(0.9).then(|| {
            states.push(now);
            ret
        })
    })
}

/// Returns the history of a serial store with three rows, in which many outcomes are unknown. For two seeds in three, the store sometimes
/// skips a step, or hides a row from it.
fn doubtful(seed: u64) -> History<Predicates> {
    let mut rng = Pcg64Mcg::seed_from_u64(seed);
    let (mut table, mut ids, mut amounts) = (Table::default(), 0, 0);
    let ask = |rng: &mut Pcg64Mcg, _| {
        let is_first = ids == 0;
        let step = |_| {
            amounts += 1;
            let id = rng.random_range(0..3);
            let op = match rng.random_range(0..10) {
                kind if is_first || kind == 0 => {
                    ids += 1;
                    RowOp::Insert(ids - 1, 5)
                }
                1 => RowOp::Get(id),
                2 | 3 => RowOp::Range(0, 9),
                4 | 5 => RowOp::Where(3 * id, 30),
                6 => RowOp::Delete(id),
                _ => RowOp::Update(id, if rng.random() { amounts } else { -amounts }),
            };
            RowStep::new(0, op)
        };
        (0..2).map(step).collect()
    };
    let flaws = if seed.is_multiple_of(3) { 0.0 } else { 0.1 };
    let history = play::<Predicates, _>(&mut rng, (2, 6), ask, |rng, call| {
        let run = |step: &RowStep| match (rng.random_bool(flaws), step.op) {
            (true, RowOp::Insert(..)) | (false, _) => table.apply(*step),
            (true, _) => table.clone().apply(*step).into_iter().skip(1).collect(),
        };
        Some(call.iter().map(run).collect())
    });
    let blur = |(span, process): (&Span<Predicates>, u32)| match rng.random_bool(0.25) {
        true => Span {
            outcome: Outcome::Info(Reason::new("timeout")),
            process: Process(process),
            ..span.clone()
        },
        false => span.clone(),
    };
    History::of_spans(
        history.nodes().clone(),
        history.spans().iter().zip(100..).map(blur).collect(),
    )
}

/// Returns whether the transactions that are `left` can follow these commits, each of which is a state with the transaction that made it.
fn is_possible(
    level: Level,
    states: &mut Vec<(Table, Option<usize>)>,
    left: &[usize],
    spans: &[Span<Predicates>],
) -> bool {
    let precedes = |first: usize, second: usize| {
        let in_session = level.implies(Level::StrongSessionSnapshotIsolation)
            && spans[first].process == spans[second].process;
        (in_session || level.needs_real_time())
            && answered(&spans[first]).is_some_and(|end| end < spans[second].invoked)
    };
    if left.iter().all(|txn| answered(&spans[*txn]).is_none()) {
        return true;
    }
    for &txn in left
        .iter()
        .filter(|txn| !left.iter().any(|other| precedes(*other, **txn)))
    {
        let newest = states.len() - 1;
        let must_see = states
            .iter()
            .rposition(|(_, by)| by.is_some_and(|by| precedes(by, txn)))
            .unwrap_or(0);
        let oldest = if level.implies(Level::Serializable) {
            newest
        } else {
            must_see
        };
        for snapshot in oldest..=newest {
            let (mut own, mut next) = (states[snapshot].0.clone(), states[newest].0.clone());
            let ret = Vec::from_iter(spans[txn].call.iter().map(|step| own.apply(*step)));
            let mut fits =
                !matches!(&spans[txn].outcome, Outcome::Ok(recorded) if *recorded != ret);
            for (step, rows) in spans[txn].call.iter().zip(&ret) {
                if matches!(step.op, RowOp::Insert(..)) || step.writes() && !rows.is_empty() {
                    let key = (0, step.ids().0);
                    // The first committer wins.
                    fits &= states[snapshot..].iter().all(|(state, _)| {
                        state.rows.get(&key) == states[snapshot].0.rows.get(&key)
                    });
                    next.rows.remove(&key);
                    next.rows
                        .extend(own.rows.get(&key).map(|amounts| (key, amounts.clone())));
                }
            }
            states.push((next, Some(txn)));
            let rest = Vec::from_iter(left.iter().copied().filter(|other| *other != txn));
            if fits && is_possible(level, states, &rest, spans) {
                return true;
            }
            states.pop();
        }
    }
    false
}

const SEARCHED: [Level; 6] = [
    Level::SnapshotIsolation,
    Level::StrongSessionSnapshotIsolation,
    Level::StrongSnapshotIsolation,
    Level::Serializable,
    Level::StrongSessionSerializable,
    Level::StrictSerializable,
];

/// Returns whether the checker finds a violation, and whether there is one.
fn both(level: Level, history: &History<Predicates>) -> (bool, bool) {
    let spans = history.spans();
    let left = Vec::from_iter(
        (0..spans.len()).filter(|txn| !matches!(spans[*txn].outcome, Outcome::Fail(_))),
    );
    let verdict = Phantoms::expecting(level).check(history, Budget::default());
    (
        matches!(verdict, Verdict::Fail(_)),
        !is_possible(level, &mut vec![(Table::default(), None)], &left, spans),
    )
}

#[test]
fn each_finding_is_real_and_most_violations_are_found() {
    let (mut found, mut violations, mut sound) = (0, 0, 0);
    for seed in 0..cases(400) {
        let history = history(seed, false);
        let committed =
            Phantoms::expecting(Level::ReadCommitted).check(&history, Budget::default());
        assert_ne!(committed.word(), "fail", "seed {seed}: {committed:?}");
        for level in SEARCHED {
            let (fails, is_violated) = both(level, &history);
            assert!(
                is_violated || !fails,
                "seed {seed}, {level}: {:?}",
                Phantoms::expecting(level).check(&history, Budget::default())
            );
            (found, violations, sound) = (
                found + u32::from(fails),
                violations + u32::from(is_violated),
                sound + u32::from(!is_violated),
            );
        }
    }
    assert!(
        found * 10 > violations * 8 && violations * 10 > sound && sound * 10 > violations,
        "{found} of {violations}; {sound} sound"
    );
}

#[test]
fn with_many_unknown_outcomes_each_finding_is_real_and_most_violations_are_found() {
    let (mut found, mut violations) = (0, 0);
    for seed in 0..cases(200) {
        let history = doubtful(seed);
        let verdict = |level| Phantoms::expecting(level).check(&history, Budget::default());
        for level in SEARCHED {
            let (fails, is_violated) = both(level, &history);
            assert!(
                is_violated || !fails,
                "seed {seed}, {level}: {:?}",
                verdict(level)
            );
            (found, violations) = (
                found + u32::from(fails),
                violations + u32::from(is_violated),
            );
            // The levels without a search of their own allow what a stronger one allows.
            let weaker: &[Level] = match level {
                Level::SnapshotIsolation => {
                    &[Level::ParallelSnapshotIsolation, Level::ReadCommitted]
                }
                Level::Serializable => &[Level::RepeatableRead],
                _ => &[],
            };
            for weaker in weaker.iter().filter(|_| !is_violated) {
                assert_ne!(verdict(*weaker).word(), "fail", "seed {seed}, {weaker}");
            }
        }
    }
    assert!(found * 10 > violations * 8, "{found} of {violations}");
}

#[test]
fn if_no_row_leaves_a_predicate_every_violation_is_found() {
    for seed in 0..cases(400) {
        let history = history(seed, true);
        for level in SEARCHED {
            let (fails, is_violated) = both(level, &history);
            assert_eq!(fails, is_violated, "seed {seed}, {level}");
        }
    }
}
