//! Combines several child generators into one generator, which takes its next call from whichever child has a call ready.
//!
//! The generator asks its children one by one, and takes the first call that it gets. No other child can have an earlier call,
//! because a child returns a call only if the call can start now. Next time, the generator begins with the child after the one that
//! returned the call. So the children take turns even if some of them always have a call.

use history::{Event, Nanos, Operation};

use crate::{Context, Generator, Next};

/// The generator that [`any`] returns.
#[derive(Debug, Clone)]
pub struct Any<G> {
    children: Vec<G>,
    first: usize,
}

/// Returns a generator that makes the calls of all children. If several children have a call, they take turns. The generator is
/// done when all children are done.
pub fn any<G>(children: impl IntoIterator<Item = G>) -> Any<G> {
    Any {
        children: children.into_iter().collect(),
        first: 0,
    }
}

impl<O: Operation, G: Generator<O>> Generator<O> for Any<G> {
    fn next(&mut self, cx: &Context) -> Next<O::Call> {
        let mut wait = Wait::default();
        let mut at = self.first;
        let mut unasked = self.children.len();
        while unasked > 0 {
            unasked -= 1;
            at %= self.children.len();
            match self.children[at].next(cx) {
                Next::Done => {
                    self.children.remove(at);
                }
                found @ (Next::Call(..) | Next::Log(_)) => {
                    self.first = at + 1;
                    return found;
                }
                other => {
                    wait.add(&other);
                    at += 1;
                }
            }
        }
        wait.answer()
    }
    fn update(&mut self, cx: &Context, event: &Event<O>) {
        for child in &mut self.children {
            child.update(cx, event);
        }
    }
}

/// The combined answer of several children, none of which has a call. If some children named a time, the answer is the earliest
/// of these times. Otherwise, it is `Pending` if a child is pending, and `Done` if all children are done.
#[derive(Debug, Default)]
pub(crate) struct Wait {
    at: Option<Nanos>,
    pending: bool,
}

impl Wait {
    /// Adds the answer of one child.
    pub(crate) fn add<C>(&mut self, next: &Next<C>) {
        match next {
            Next::NotBefore(at) => self.at = Some(self.at.map_or(*at, |known| known.min(*at))),
            Next::Pending => self.pending = true,
            Next::Call(..) | Next::Log(_) | Next::Done => {}
        }
    }
    /// Records that a child was not asked because all its workers are busy.
    pub(crate) fn busy(&mut self) {
        self.pending = true;
    }
    /// Returns the combined answer.
    pub(crate) fn answer<C>(&self) -> Next<C> {
        match (self.at, self.pending) {
            (Some(at), _) => Next::NotBefore(at),
            (None, true) => Next::Pending,
            (None, false) => Next::Done,
        }
    }
}
