//! The linearizability checker's model of an append-only log in which every message has an offset.

use history::{
    Span,
    ops::{OffsetLog, OffsetLogCall, OffsetLogOp, OffsetLogReturn},
};

use crate::linear::{Calls, Effect, Forget, Model, Object, Problem, once};

/// The messages of a log. The first has offset 0, and there are no gaps. A poll returns consecutive messages, starting at the
/// requested offset. It may stop early, but must return at least one message if there is one at that offset.
///
/// Only polls may be removed from a witness (the calls that prove a violation). If a send were removed, all later messages would
/// have different offsets.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub struct Offsets {
    /// The offset of the first message that a poll may still ask for.
    first: usize,
    messages: Vec<i64>,
}

impl Model for Offsets {
    type Op = OffsetLog;

    fn step(&self, call: &OffsetLogCall, ret: Option<&OffsetLogReturn>) -> Option<Self> {
        let mut next = self.clone();
        let fits = match (call.op, ret) {
            (OffsetLogOp::Send(v), ret) => {
                next.messages.push(v);
                let offset = OffsetLogReturn::Offset((self.first + self.messages.len()) as u64);
                !matches!(ret, Some(OffsetLogReturn::Offset(_))) || ret == Some(&offset)
            }
            (OffsetLogOp::Poll(from), Some(OffsetLogReturn::Messages(seen))) => {
                let from = usize::try_from(from).unwrap_or(usize::MAX);
                let rest = self.messages.get(from - self.first..).unwrap_or_default();
                let there = (from as u64..).zip(rest.iter().copied());
                seen.len() <= rest.len()
                    && seen.is_empty() == rest.is_empty()
                    && seen.iter().copied().eq(there.take(seen.len()))
            }
            (OffsetLogOp::Poll(_), _) => true,
        };
        fits.then_some(next)
    }

    /// A message is forgotten after the last poll that begins at it or before it.
    fn forgetting(problem: &Problem<Self>) -> Option<Forget<Self>> {
        let mut polls =
            Vec::from_iter(
                problem
                    .calls()
                    .filter_map(|(call, ret, end)| match (call.op, ret) {
                        (OffsetLogOp::Poll(from), Some(_)) => {
                            Some((end, usize::try_from(from).unwrap_or(usize::MAX)))
                        }
                        _ => None,
                    }),
            );
        polls.sort_unstable();
        for at in (1..polls.len()).rev() {
            polls[at - 1].1 = polls[at - 1].1.min(polls[at].1);
        }
        Some(Box::new(move |state, time| {
            let next = polls.get(polls.partition_point(|(end, _)| *end <= time));
            let surplus = next
                .map_or(usize::MAX, |(_, from)| from - state.first)
                .min(state.messages.len());
            (surplus > 0).then(|| Self {
                first: state.first + surplus,
                messages: state.messages[surplus..].to_vec(),
            })
        }))
    }

    fn effect(call: &OffsetLogCall) -> Effect {
        match call.op {
            OffsetLogOp::Send(_) => Effect::Updates,
            OffsetLogOp::Poll(_) => Effect::Observes,
        }
    }
}

impl Object for Offsets {
    const NAME: &'static str = "log";
    type Recorded = OffsetLog;

    fn initially(_: Option<i64>) -> Self {
        Self::default()
    }

    fn asked(span: &Span<OffsetLog>, _: usize) -> Calls<Self::Op> {
        once(span)
    }
}
