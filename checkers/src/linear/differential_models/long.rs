//! Tests the models that forget on histories which are far too long for a search with whole states.

use std::collections::BTreeMap;

use history::{
    Event, History, Index, Key, Moment, Nanos, Nodes, Outcome, Process, Seen, TxnCall, TxnOp,
    TxnReturn, TxnStep,
    ops::{OffsetLogCall, OffsetLogOp, OffsetLogReturn, SetCall, SetOp, SetReturn},
};

use super::{Answer, CallOf, ReturnOf, search, split};
use crate::{
    Budget,
    linear::{
        Object,
        models::{Cells, Elements, Offsets},
    },
};

const CALLS: i64 = 20_000;
/// The number of calls that overlap.
const AT_ONCE: usize = 4;

type Answered<M> = (
    CallOf<<M as Object>::Recorded>,
    ReturnOf<<M as Object>::Recorded>,
);

/// Returns the search's answer for these calls, of which a few at a time overlap.
fn answer<M: Object>(calls: &[Answered<M>]) -> Answer {
    let mut events = Vec::new();
    for together in calls.chunks(AT_ONCE) {
        let begun = together.iter().map(|it| Moment::Invoke(it.0.clone()));
        let ended = together
            .iter()
            .map(|it| Moment::Complete(Outcome::Ok(it.1.clone())));
        for (process, moment) in (0..).zip(begun).chain((0..).zip(ended)) {
            events.push(Event {
                index: Index(events.len() as u32),
                time: Nanos::from_millis(events.len() as u64),
                process: Process(process),
                node: None,
                moment,
            });
        }
    }
    let history = History::new(Nodes::new(["n1".to_owned()]), events).expect("a history");
    let budget = Budget {
        steps: 500 * CALLS as u64,
        ..Budget::default()
    };
    let [object] = &split::<M>(&history)[..] else {
        panic!("several objects")
    };
    let question = object.question(&M::initially(None), |_| true, None);
    search(&question.problem, budget)
}

/// Expects a pass of these calls, and a failure once the answer to the last one is `wrong`.
fn judges<M: Object>(mut calls: Vec<Answered<M>>, wrong: ReturnOf<M::Recorded>) {
    assert!(matches!(answer::<M>(&calls), Answer::Linearizable));
    calls.last_mut().expect("a call").1 = wrong;
    assert!(matches!(answer::<M>(&calls), Answer::Violation { .. }));
}

#[test]
fn a_set_that_loses_an_early_element() {
    let call = |op| SetCall { key: None, op };
    let each = (1..=CALLS).map(|n| match n % 1000 {
        0 => (
            call(SetOp::Read),
            SetReturn::Elements((1..n).filter(|it| it % 1000 != 0).collect()),
        ),
        _ => (call(SetOp::Add(n)), SetReturn::Done),
    });
    let without_first = (2..CALLS).filter(|it| it % 1000 != 0);
    judges::<Elements>(each.collect(), SetReturn::Elements(without_first.collect()));
}

#[test]
fn a_log_that_changes_a_message() {
    let call = |op| OffsetLogCall { key: None, op };
    let each = (0..CALLS / 2).flat_map(|n| {
        let (offset, earlier) = (n as u64, (n - 9).max(0));
        [
            (call(OffsetLogOp::Send(n)), OffsetLogReturn::Offset(offset)),
            (
                call(OffsetLogOp::Poll(earlier as u64)),
                OffsetLogReturn::Messages(vec![(earlier as u64, earlier)]),
            ),
        ]
    });
    judges::<Offsets>(
        each.collect(),
        OffsetLogReturn::Messages(vec![(CALLS as u64 / 2 - 10, 0)]),
    );
}

#[test]
fn registers_of_which_one_is_stale_among_many_that_are_never_read() {
    let step = |key, op| TxnStep {
        key: Key::Int(key),
        op,
    };
    let mut values = BTreeMap::new();
    // Calls that overlap write one key in an order that no read shows.
    let each = (0..CALLS).map(|n| {
        let (read, unread) = (n % 8, 8 + n / 3);
        let before = values.insert(read, n).map_or(Seen::Nothing, Seen::Value);
        let steps = [
            step(read, TxnOp::Read),
            step(read, TxnOp::Write(n)),
            step(unread, TxnOp::Write(n)),
        ];
        (
            TxnCall(steps.into_iter().collect()),
            TxnReturn::new([before]),
        )
    });
    judges::<Cells>(each.collect(), TxnReturn::new([Seen::Value(CALLS - 17)]));
}

#[test]
fn a_list_that_changes_its_order_among_many_whose_orders_are_open() {
    let step = |key, op| TxnStep {
        key: Key::Int(key),
        op,
    };
    let txn = |steps: &[TxnStep]| TxnCall(steps.iter().cloned().collect());
    let mut calls = Vec::new();
    // The four appends to a list overlap, and it is read only after those to three more lists.
    for key in 0..CALLS / 8 {
        let append = |v| txn(&[step(-1, TxnOp::Write(0)), step(key, TxnOp::Append(v))]);
        calls.extend((1..=4).map(|v| (append(key * 4 + v), TxnReturn::default())));
        let list = Vec::from_iter((1..=4).map(|v| (key - 3) * 4 + v));
        let read = txn(&[step(key - 3, TxnOp::Read)]);
        calls.extend(std::iter::repeat_n(
            (read, TxnReturn::new([Seen::List(&list)])),
            if key < 3 { 0 } else { AT_ONCE },
        ));
    }
    let last = (CALLS / 8 - 4) * 4;
    judges::<Cells>(
        calls,
        TxnReturn::new([Seen::List(&[2, 1, 3, 4].map(|v| last + v))]),
    );
}
