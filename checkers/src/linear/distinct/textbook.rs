//! Tests the linearizability checks of queues, stacks, priority queues and sets with distinct values. Each kind of violation is
//! tested on the smallest history that shows it.

use What::{Empty, Insert, Lost, Remove};

use super::{
    Call, Decision, Pattern, Reason, SetCall, SetWhat, Violation, What, priority_queue, queue, set,
    stack,
};
use crate::linear::NEVER;

/// Builds a history. Each tuple is one call: what it does, its start time and its end time.
fn calls(all: &[(What, u32, u32)]) -> Vec<Call> {
    let call = |(what, start, end): &(What, u32, u32)| Call {
        what: *what,
        start: *start,
        end: *end,
    };
    all.iter().map(call).collect()
}

/// Expects exactly one violation. Returns its pattern, its values, the positions of its calls in the history, and its text.
fn only(decision: Decision) -> (Pattern, Vec<i64>, Vec<usize>, String) {
    let Decision::Violation(violations) = decision else {
        panic!("{decision:?}");
    };
    let [violation]: [Violation; 1] = violations.try_into().unwrap();
    let text = format!("{}: {}", violation.title(), violation.explanation());
    (violation.pattern, violation.values, violation.calls, text)
}

#[test]
fn a_queue_that_dequeues_a_later_value_first() {
    // The value 1 went in before 2, but 2 came out first. The calls on the value 3 are not part of the violation.
    let history = calls(&[
        (Insert(1), 0, 1),
        (Insert(2), 2, 3),
        (Insert(3), 4, 12),
        (Remove(2), 5, 6),
        (Remove(1), 7, 8),
        (Remove(3), 9, 10),
    ]);
    assert_eq!(
        only(queue(&history)),
        (
            Pattern::WrongOrder,
            vec![1, 2],
            vec![0, 1, 3, 4],
            "dequeued in the wrong order: 1 was enqueued before 2, and 2 was dequeued before anyone was given 1."
                .to_owned()
        )
    );
    assert_eq!(stack(&history), Decision::Linearizable);
}

#[test]
fn a_queue_that_skips_its_first_value() {
    let history = calls(&[(Insert(1), 0, 1), (Insert(2), 2, 3), (Remove(2), 4, 5)]);
    let (pattern, values, calls, _) = only(queue(&history));
    assert_eq!((pattern, values), (Pattern::WrongOrder, vec![1, 2]));
    assert_eq!(calls, [0, 1, 2]);
}

#[test]
fn empty_is_wrong_if_some_value_is_always_present() {
    // The value 1 is certainly in the collection from time 1 to time 6, and the value 2 from time 5 to time 10. The call from
    // time 4 to time 8 returned "empty".
    let history = calls(&[
        (Insert(1), 0, 1),
        (Insert(2), 2, 5),
        (Empty, 4, 8),
        (Remove(1), 6, 12),
        (Remove(2), 10, 11),
    ]);
    for judge in [queue, stack, priority_queue] {
        let (pattern, values, calls, text) = only(judge(&history));
        assert_eq!((pattern, values), (Pattern::NotEmpty, vec![1, 2]));
        assert_eq!(calls, [0, 1, 2, 3, 4]);
        assert!(
            text.contains("at every moment of the operation one of 1 and 2 was definitely present"),
            "{text}"
        );
    }
    // The answer "empty" is legal if both values may be absent at some moment during the call.
    let mut gap = history;
    (gap[1].end, gap[3].start) = (6, 5);
    for judge in [queue, stack, priority_queue] {
        assert_eq!(judge(&gap), Decision::Linearizable);
    }
}

#[test]
fn violations_that_involve_a_single_value() {
    for judge in [queue, stack, priority_queue] {
        let nowhere = only(judge(&calls(&[(Remove(1), 0, 1)])));
        assert_eq!(nowhere.0, Pattern::FromNowhere);
        let early = only(judge(&calls(&[(Remove(1), 0, 1), (Insert(1), 2, 3)])));
        assert_eq!((early.0, early.2), (Pattern::TooEarly, vec![0, 1]));
        let twice = [(Insert(1), 0, 5), (Remove(1), 1, 2), (Remove(1), 3, 4)];
        let twice = only(judge(&calls(&twice)));
        assert_eq!((twice.0, twice.2), (Pattern::Twice, vec![0, 1, 2]));
    }
}

#[test]
fn a_stack_that_takes_from_below() {
    let history = calls(&[
        (Insert(1), 0, 1),
        (Insert(2), 2, 3),
        (Remove(1), 4, 5),
        (Remove(2), 6, 7),
    ]);
    assert_eq!(
        only(stack(&history)),
        (
            Pattern::WrongOrder,
            vec![1, 2],
            vec![0, 1, 2, 3],
            "popped in the wrong order: 2 was pushed on top of 1, but 1 was popped while 2 was still there."
                .to_owned()
        )
    );
}

#[test]
fn a_stack_in_which_no_value_is_the_lowest() {
    // The value 1 is certainly present from time 2 to time 6, the value 2 from time 5 to time 10, and the value 3 from time 9 to
    // time 13. So the stack is never empty from time 2 to time 13, and one value must stay at the bottom all that time. That
    // value cannot be 1, because 1 was popped by time 11. It cannot be 2 or 3, because both were pushed after 1. The history
    // becomes linearizable if any one of the three values is left out.
    let history = calls(&[
        (Insert(1), 0, 2),
        (Insert(2), 3, 5),
        (Remove(1), 6, 11),
        (Insert(3), 7, 9),
        (Remove(2), 10, 14),
        (Remove(3), 13, 15),
    ]);
    let (pattern, values, calls, text) = only(stack(&history));
    assert_eq!((pattern, values), (Pattern::NoBottom, vec![1, 2, 3]));
    assert_eq!(calls, [0, 1, 2, 3, 4, 5]);
    assert!(text.starts_with("popped in the wrong order: At every moment one of 1, 2 and 3"));
}

#[test]
fn a_priority_queue_that_overlooks_the_smallest() {
    let history = calls(&[
        (Insert(5), 0, 1),
        (Insert(3), 2, 3),
        (Remove(5), 4, 5),
        (Remove(3), 6, 7),
    ]);
    let (pattern, values, calls, text) = only(priority_queue(&history));
    assert_eq!((pattern, values), (Pattern::WrongOrder, vec![5, 3]));
    assert_eq!(calls, [0, 1, 2, 3]);
    assert!(text.contains("5 was taken out while 3, which is smaller, was definitely present"));
}

#[test]
fn unknown_outcomes() {
    // An insertion with a lost answer may take effect arbitrarily late. If its value is never removed, the insertion is ignored.
    let late = calls(&[(Insert(1), 0, NEVER), (Empty, 1, 2), (Remove(1), 8, 9)]);
    let never = calls(&[(Insert(1), 0, NEVER), (Empty, 1, 2)]);
    // A removal with a lost answer may have taken the value that would otherwise still be in the collection.
    let taken = calls(&[(Insert(1), 0, 1), (Lost, 2, NEVER), (Empty, 4, 5)]);
    // A removal with a lost answer cannot have taken a value that another call removed.
    let elsewhere = calls(&[
        (Insert(1), 0, 1),
        (Lost, 2, NEVER),
        (Empty, 4, 5),
        (Remove(1), 6, 7),
    ]);
    for judge in [queue, stack, priority_queue] {
        assert_eq!(judge(&late), Decision::Linearizable);
        assert_eq!(judge(&never), Decision::Linearizable);
        assert_eq!(judge(&taken), Decision::NotApplicable(Reason::LostRemoval));
        assert_eq!(only(judge(&elsewhere)).0, Pattern::NotEmpty);
    }
    let repeated = calls(&[(Insert(1), 0, 1), (Insert(1), 2, 3)]);
    assert_eq!(
        queue(&repeated),
        Decision::NotApplicable(Reason::Repeated(1))
    );
}

#[test]
fn sets() {
    let judge = |all: &[(SetWhat, u32, u32)]| {
        let call = |(what, start, end): &(SetWhat, u32, u32)| SetCall {
            what: *what,
            start: *start,
            end: *end,
        };
        set(&all.iter().map(call).collect::<Vec<_>>())
    };
    use SetWhat::{Absent, Add, Present, Remove};
    let (add, remove) = ((Add(1), 0, 1), (Remove(1), 8, 9));
    for (wrong, pattern, witness) in [
        (vec![(Present(2), 2, 3)], Pattern::FromNowhere, vec![2]),
        (vec![(Remove(1), 2, 3)], Pattern::Twice, vec![0, 2, 1]),
        (vec![(Present(1), 12, 13)], Pattern::TooLate, vec![0, 1, 2]),
        (vec![(Absent(1), 2, 3)], Pattern::SaidAbsent, vec![0, 2, 1]),
    ] {
        let all = [vec![add, remove], wrong].concat();
        let (found, _, calls, _) = only(judge(&all));
        assert_eq!((found, calls), (pattern, witness), "{all:?}");
    }
    let early = only(judge(&[(Present(1), 0, 1), (Add(1), 2, 3)]));
    assert_eq!((early.0, early.2), (Pattern::TooEarly, vec![0, 1]));
    assert_eq!(
        judge(&[add, remove, (Absent(1), 7, 10)]),
        Decision::Linearizable
    );
    // The answers to the addition and the removal were lost. The value was seen before the removal began.
    let lost = [
        (Add(1), 0, NEVER),
        (Present(1), 3, 4),
        (Remove(1), 5, NEVER),
        (Absent(1), 6, 7),
    ];
    assert_eq!(judge(&lost), Decision::Linearizable);
    let too_soon = [lost[0], lost[1], (Absent(1), 5, 6), (Remove(1), 7, NEVER)];
    assert_eq!(only(judge(&too_soon)).0, Pattern::SaidAbsent);
}
