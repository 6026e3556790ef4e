//! Tests the checker `isolation` on small random histories, in which some calls fail and some answers are lost. For each
//! isolation level, a search that is independent of the checker decides whether the level allows the history. The checker must
//! agree with the search. Unlike the checker, the searches do not use a graph of transactions. If the outcome of a transaction is
//! unknown, they try both cases: it took effect, or it did not. This is what the search for each level looks for:
//!
//! - *serializable*, *repeatable read*, *strong session* and *strict serializable*: a serial order that explains every read; see
//!   `differential`. Repeatable read equals serializable here, because the transactions read individual keys, never predicates.
//! - *snapshot isolation* and its strong variants: an order of starts and commits. A transaction T reads the versions that were
//!   committed before T started. T must not overwrite a version that another transaction committed after T started.
//! - *read committed*: for each key, an order of blocks. A block is what one committed transaction appended to the key. Every
//!   list that was read must end at a block boundary, and the write-write and write-read dependencies must have no cycle.
//! - *read uncommitted*: one order of transactions, which determines the list of each key. Every read must return a prefix of
//!   that list. Elements from transactions that did not commit are ignored.

pub(super) mod blocks;
mod snapshots;

use blocks::{read_committed, read_uncommitted};
use history::{History, Key, Outcome, Seen, Txn, TxnOp};
use rand::SeedableRng;
use rand_pcg::Pcg64Mcg;
use snapshots::snapshot;

use super::{
    Level,
    differential::{cases, judged, shown, violates},
    executions::{Saw, random},
};

/// A transaction that may have committed, in the form that the searches use.
pub(super) struct Small {
    /// Whether the transaction certainly committed.
    pub(super) ok: bool,
    pub(super) steps: Vec<(usize, Does)>,
}

pub(super) enum Does {
    Write(i64),
    Read(Saw),
}

/// A function that returns whether one transaction must come before another.
type Before<'a> = &'a dyn Fn(usize, usize) -> bool;

/// The lists of all keys. A register is a list with one element.
type Store = [Saw; 2];

pub(super) fn smalls(history: &History<Txn>) -> Vec<Option<Small>> {
    let small = |span: &history::Span<Txn>| {
        let ok = match &span.outcome {
            Outcome::Ok(ret) => Some(ret),
            Outcome::Info(_) => None,
            Outcome::Fail(_) => return None,
        };
        let mut reads = ok.map(|ret| ret.reads());
        let step = |step: &history::TxnStep| {
            let Key::Int(key) = step.key else {
                unreachable!()
            };
            let does = match step.op {
                TxnOp::Append(v) | TxnOp::Write(v) => Does::Write(v),
                TxnOp::Read => Does::Read(match reads.as_mut()?.next()? {
                    Seen::List(list) => list.to_vec(),
                    Seen::Value(v) => vec![v],
                    Seen::Nothing => Vec::new(),
                }),
            };
            Some((key as usize, does))
        };
        Some(Small {
            ok: ok.is_some(),
            steps: span.call.0.iter().filter_map(step).collect(),
        })
    };
    history.spans().iter().map(small).collect()
}

pub(super) fn put(list: &mut Saw, value: i64, lists: bool) {
    if !lists {
        list.clear();
    }
    list.push(value);
}

fn orders_of(
    history: &History<Txn>,
) -> (impl Fn(usize, usize) -> bool, impl Fn(usize, usize) -> bool) {
    let spans = history.spans();
    let ended = |i: usize, j: usize| {
        let ok = matches!(spans[i].outcome, Outcome::Ok(_));
        ok && spans[i].completed.is_some_and(|end| end < spans[j].invoked)
    };
    (
        move |i: usize, j: usize| spans[i].process == spans[j].process && ended(i, j),
        ended,
    )
}

/// Returns whether snapshot isolation allows a history.
pub(super) fn snapshot_allows(history: &History<Txn>, lists: bool) -> bool {
    snapshot(&smalls(history), lists, &|_, _| false)
}

/// Returns whether read committed allows a history.
pub(super) fn read_committed_allows(history: &History<Txn>, lists: bool) -> bool {
    read_committed(&smalls(history), lists)
}

#[test]
fn snapshot_isolation_is_what_some_order_of_beginnings_and_commits_explains() {
    let mut rng = Pcg64Mcg::seed_from_u64(11);
    let mut illegal = 0u64;
    for case in 0..cases(8_000) {
        let lists = case % 2 == 0;
        let history = random(&mut rng, lists);
        let (judgement, txns) = (judged(&history), smalls(&history));
        let (session, real) = orders_of(&history);
        let levels: [(Level, Before<'_>); 3] = [
            (Level::SnapshotIsolation, &|_, _| false),
            (Level::StrongSessionSnapshotIsolation, &session),
            (Level::StrongSnapshotIsolation, &real),
        ];
        for (level, before) in levels {
            let legal = snapshot(&txns, lists, before);
            illegal += u64::from(!legal);
            assert_eq!(
                !violates(&judgement, level),
                legal,
                "case {case}, {level}: \n{}{:#?}",
                shown(&history),
                judgement.found
            );
        }
    }
    assert!(illegal > cases(8_000) / 10, "too few illegal: {illegal}");
}

#[test]
fn read_committed_is_what_some_orders_of_blocks_explain() {
    let mut rng = Pcg64Mcg::seed_from_u64(12);
    let mut illegal = 0;
    for case in 0..cases(8_000) {
        let lists = case % 2 == 0;
        let history = random(&mut rng, lists);
        let judgement = judged(&history);
        let legal = read_committed_allows(&history, lists);
        illegal += u64::from(!legal);
        assert_eq!(
            !violates(&judgement, Level::ReadCommitted),
            legal,
            "case {case}: \n{}{:#?}",
            shown(&history),
            judgement.found
        );
    }
    assert!(illegal > cases(8_000) / 20, "too few illegal: {illegal}");
}

#[test]
fn read_uncommitted_is_what_one_order_of_appends_explains() {
    let mut rng = Pcg64Mcg::seed_from_u64(13);
    let (mut illegal, mut said) = (0u64, 0u64);
    for case in 0..cases(8_000) {
        let history = random(&mut rng, true);
        let judgement = judged(&history);
        let Some(legal) = read_uncommitted(&history, &smalls(&history)) else {
            continue;
        };
        said += 1;
        illegal += u64::from(!legal);
        assert_eq!(
            !violates(&judgement, Level::ReadUncommitted),
            legal,
            "case {case}: \n{}{:#?}",
            shown(&history),
            judgement.found
        );
    }
    assert!(
        said > cases(8_000) / 2 && illegal > said / 50,
        "too few histories were decided ({said}) or illegal ({illegal})"
    );
}

#[test]
fn repeatable_read_of_items_is_serializability() {
    let mut rng = Pcg64Mcg::seed_from_u64(14);
    for case in 0..cases(8_000) {
        let judgement = judged(&random(&mut rng, case % 2 == 0));
        let [items, all] =
            [Level::RepeatableRead, Level::Serializable].map(|l| violates(&judgement, l));
        assert_eq!(items, all, "case {case}: {:#?}", judgement.found);
    }
}
