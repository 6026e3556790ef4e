//! Three models of queues for the linearizability checker: a FIFO queue, a queue that returns its messages in any order, and a
//! priority queue.
//!
//! A drain empties the queue. It stands for many calls: one dequeue for each message in its answer, and one that found the
//! queue empty. Each of these dequeues has the same start time and end time as the drain. Other calls may take effect between the
//! dequeues, so a drain is never judged too strictly. A drain of unknown outcome may have taken any number of messages.
//!
//! **Removal of calls.** The calls that prove a violation are its *witness*. From the witness of a queue or a stack, these
//! calls may be removed:
//! - all calls about one message together: those that put it in, and those that took it out;
//! - a dequeue that found the queue empty.
//!
//! To see why, take a legal order of all calls. Remove the calls about one message, and delete that message from each state. If
//! another message was the first, last or smallest in a state, it keeps that position, and an empty queue stays empty. So the order
//! is still legal. If a dequeue of unknown result took the deleted message, that dequeue counts as not having happened in the new
//! order.

use std::collections::VecDeque;

use history::{
    Outcome, Span,
    ops::{Queue, QueueCall, QueueOp, QueueReturn},
};

use crate::linear::{
    Calls, Marks, Model, Names, Object, Problem,
    distinct::{self, Decision},
    once, shortcut,
};

/// A queue: first in, first out.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub struct Fifo(VecDeque<i64>);

/// A queue that returns messages in any order.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub struct Bag(Vec<i64>);

/// A queue that returns the smallest message first. Each message is its own priority.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub struct LeastFirst(Vec<i64>);

/// Returns whether a dequeue's recorded result `ret` matches `taken`, which is what the model dequeued. An unknown result always does.
fn fits(ret: Option<&QueueReturn>, taken: Option<i64>) -> bool {
    !matches!(ret, Some(QueueReturn::Message(told)) if *told != taken)
}

impl Model for Fifo {
    type Op = Queue;

    fn step(&self, call: &QueueCall, ret: Option<&QueueReturn>) -> Option<Self> {
        let mut next = self.clone();
        match call.op {
            QueueOp::Enqueue(v) => next.0.push_back(v),
            QueueOp::Dequeue | QueueOp::Drain => {
                let taken = next.0.pop_front();
                if !fits(ret, taken) {
                    return None;
                }
            }
        }
        Some(next)
    }
}

/// A dequeue of unknown result may have taken any message. This model always lets such a dequeue take the smallest message, and
/// still allows all legal histories.
///
/// To see why, take a legal order of all calls. Postpone each dequeue of unknown result until right before the next dequeue that
/// found the queue empty. If no later dequeue found the queue empty, the postponed dequeue never happens. Postponing keeps a
/// message in the queue for longer, which only gives the other dequeues more choice. The postponed dequeues finally take all
/// remaining messages together, so it does not matter which of them takes which message.
impl Model for Bag {
    type Op = Queue;

    fn step(&self, call: &QueueCall, ret: Option<&QueueReturn>) -> Option<Self> {
        let mut next = self.clone();
        match (call.op, ret) {
            (QueueOp::Enqueue(v), _) => {
                let at = next.0.partition_point(|w| *w < v);
                next.0.insert(at, v);
            }
            (_, Some(QueueReturn::Message(Some(v)))) => {
                let at = next.0.binary_search(v).ok()?;
                next.0.remove(at);
            }
            (_, Some(QueueReturn::Message(None))) if !next.0.is_empty() => return None,
            (_, _) if next.0.is_empty() => {}
            (_, _) => {
                next.0.remove(0);
            }
        }
        Some(next)
    }
}

impl Model for LeastFirst {
    type Op = Queue;

    fn step(&self, call: &QueueCall, ret: Option<&QueueReturn>) -> Option<Self> {
        let mut next = self.clone();
        if let QueueOp::Enqueue(v) = call.op {
            let at = next.0.partition_point(|w| *w < v);
            next.0.insert(at, v);
            return Some(next);
        }
        let taken = (!next.0.is_empty()).then(|| next.0.remove(0));
        fits(ret, taken).then_some(next)
    }
}

/// Returns the calls that a recorded call stands for, with drains split into dequeues.
fn asked(span: &Span<Queue>, peers: usize) -> Calls<Queue> {
    let dequeue = || QueueCall {
        key: span.call.key.clone(),
        op: QueueOp::Dequeue,
    };
    let took = |message| (dequeue(), Some(QueueReturn::Message(message)));
    match (span.call.op, &span.outcome) {
        (QueueOp::Drain, Outcome::Ok(QueueReturn::Messages(all))) => {
            let taken = all.iter().map(|v| Some(*v)).chain([None]);
            taken.map(took).collect()
        }
        // The drain can have taken at most as many messages as there are calls on the queue.
        (QueueOp::Drain, _) => std::iter::repeat_n((dequeue(), None), peers).collect(),
        _ => once(span),
    }
}

/// Returns the same mark for all calls about a message, so that they can only be removed together.
fn messages(spans: &[&Span<Queue>]) -> Vec<Marks> {
    let mut names = Names::default();
    let marks = spans
        .iter()
        .map(|span| match (span.call.op, &span.outcome) {
            (QueueOp::Enqueue(v), _) => Marks::making([names.number(v)]),
            (_, Outcome::Ok(QueueReturn::Message(v))) => {
                Marks::making(v.iter().map(|v| names.number(*v)))
            }
            (_, Outcome::Ok(QueueReturn::Messages(all))) => {
                Marks::making(all.iter().map(|v| names.number(*v)))
            }
            (_, _) => Marks::staying(),
        });
    marks.collect()
}

macro_rules! queue {
    ($model:ty, $name:literal $(, $distinct:path)?) => {
        impl Object for $model {
            const NAME: &'static str = $name;
            type Recorded = Queue;

            fn initially(_: Option<i64>) -> Self {
                Self::default()
            }

            fn asked(span: &Span<Queue>, peers: usize) -> Calls<Self::Op> {
                asked(span, peers)
            }

            fn marks(spans: &[&Span<Queue>]) -> Vec<Marks> {
                messages(spans)
            }

            $(fn shortcut(problem: &Problem<Self>) -> Option<Decision> {
                shortcut::queue(problem, $distinct)
            })?
        }
    };
}

queue!(Fifo, "fifo-queue", distinct::queue);
queue!(Bag, "unordered-queue");
queue!(LeastFirst, "priority-queue", distinct::priority_queue);
