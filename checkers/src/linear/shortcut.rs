//! Converts calls on queues, stacks and sets to the input of the algorithms in [`distinct`](super::distinct). Those algorithms
//! decide linearizability without a search, if all values are distinct.
//!
//! The functions here return `None` if there is an unsupported call, or if the queue, stack or set has initial contents. They do
//! not check that the values are distinct, because the algorithms themselves detect a value that is inserted twice.

use history::ops::{Members, MembersOp, Queue, QueueOp, QueueReturn, Stack, StackOp, StackReturn};

use super::{
    NEVER, Problem,
    distinct::{self, Call, Decision, SetCall, SetWhat, What},
    model::Model,
    problem::{Class, Op},
};

/// Converts each call of `problem`, which holds the calls on one object, with the function `call`.
fn translated<M: Model + Default, C>(
    problem: &Problem<M>,
    call: impl Fn(&Class<M>, Op) -> Option<C>,
) -> Option<Vec<C>> {
    let calls = problem.ops.iter().map(|op| {
        let class = &problem.classes[op.class as usize];
        // Some calls have an answer, and yet it is unknown whether they took effect. Only the general search supports them.
        let known = op.end != NEVER;
        call(class, *op).filter(|_| known == class.ret.is_some())
    });
    (problem.initial == M::default())
        .then(|| calls.collect())
        .flatten()
}

/// Decides whether the calls on a queue are linearizable, with the algorithm `judge`. The right algorithm depends on the order in
/// which the queue returns its messages.
pub(super) fn queue<M: Model<Op = Queue> + Default>(
    problem: &Problem<M>,
    judge: fn(&[Call]) -> Decision,
) -> Option<Decision> {
    let calls = translated(problem, |class, Op { start, end, .. }| {
        let what = match (class.call.op, &class.ret) {
            (QueueOp::Enqueue(v), None | Some(QueueReturn::Done)) => What::Insert(v),
            (QueueOp::Dequeue, Some(QueueReturn::Message(Some(v)))) => What::Remove(*v),
            (QueueOp::Dequeue, Some(QueueReturn::Message(None))) => What::Empty,
            (QueueOp::Dequeue, None) => What::Lost,
            _ => return None,
        };
        Some(Call { what, start, end })
    })?;
    Some(judge(&calls))
}

/// Decides whether the calls on a stack are linearizable.
pub(super) fn stack<M: Model<Op = Stack> + Default>(problem: &Problem<M>) -> Option<Decision> {
    let calls = translated(problem, |class, Op { start, end, .. }| {
        let what = match (class.call.op, &class.ret) {
            (StackOp::Push(v), None | Some(StackReturn::Done)) => What::Insert(v),
            (StackOp::Pop, Some(StackReturn::Item(Some(v)))) => What::Remove(*v),
            (StackOp::Pop, Some(StackReturn::Item(None))) => What::Empty,
            (StackOp::Pop, None) => What::Lost,
            _ => return None,
        };
        Some(Call { what, start, end })
    })?;
    Some(distinct::stack(&calls))
}

/// Decides whether the calls on a set (add, remove and contains) are linearizable.
pub(super) fn members<M: Model<Op = Members> + Default>(problem: &Problem<M>) -> Option<Decision> {
    let calls = translated(problem, |class, Op { start, end, .. }| {
        let told = match class.ret {
            // A plain confirmation does not say whether the element was there before. The algorithm needs to know this.
            Some(ret) => Some(ret.0?),
            None => None,
        };
        let what = match (class.call.op, told) {
            (MembersOp::Add(v), Some(true) | None) => SetWhat::Add(v),
            (MembersOp::Remove(v), Some(true) | None) => SetWhat::Remove(v),
            (MembersOp::Add(v), Some(false)) | (MembersOp::Contains(v), Some(true)) => {
                SetWhat::Present(v)
            }
            (MembersOp::Remove(v) | MembersOp::Contains(v), Some(false)) => SetWhat::Absent(v),
            (MembersOp::Contains(_), None) => return None,
        };
        Some(SetCall { what, start, end })
    })?;
    Some(distinct::set(&calls))
}
