//! Repeats a generator, forever or a given number of times.

use history::{Event, Operation};

use crate::{Context, Generator, Next};

/// The generator that [`GeneratorExt::cycle`](crate::GeneratorExt::cycle) and [`times`](crate::GeneratorExt::times) return.
/// Every round starts with a copy of the original generator, so a seeded generator makes the same choices in each round.
#[derive(Debug, Clone)]
pub struct Cycle<G> {
    original: G,
    current: G,
    /// The number of remaining rounds, including the current one; `None` if there is no limit.
    left: Option<u64>,
    /// Whether this round has made a call or waited. If a round does neither, all later rounds would be empty as well, so the
    /// generator stops.
    lively: bool,
}

impl<G: Clone> Cycle<G> {
    pub(crate) fn new(original: G, times: Option<u64>) -> Self {
        Self {
            current: original.clone(),
            original,
            left: times,
            lively: true,
        }
    }
}

impl<O: Operation, G: Generator<O> + Clone> Generator<O> for Cycle<G> {
    fn next(&mut self, cx: &Context) -> Next<O::Call> {
        if self.left == Some(0) {
            return Next::Done;
        }
        loop {
            match self.current.next(cx) {
                Next::Done => {
                    self.left = self.left.map(|n| n - 1);
                    if self.left == Some(0) || !self.lively {
                        self.left = Some(0);
                        return Next::Done;
                    }
                    self.current = self.original.clone();
                    self.lively = false;
                }
                other => {
                    self.lively = true;
                    return other;
                }
            }
        }
    }
    fn update(&mut self, cx: &Context, event: &Event<O>) {
        self.current.update(cx, event);
    }
}
