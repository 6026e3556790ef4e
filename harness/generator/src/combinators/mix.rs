//! Combines several child generators into one generator, which takes each call from a random child.

use history::{Event, Operation};
use rand::RngExt;

use super::any::Wait;
use crate::{Context, Generator, Next, Seed, seed::Rng};

/// The generator that [`mix`] and [`weighted`] return.
#[derive(Debug, Clone)]
pub struct Mix<G> {
    children: Vec<(u32, G)>,
    rng: Rng,
}

/// Returns a generator that takes each call from a random child. All children are equally likely. A child that is done is
/// removed, and the generator is done when all children are done.
pub fn mix<G>(children: impl IntoIterator<Item = G>, seed: Seed) -> Mix<G> {
    weighted(children.into_iter().map(|child| (1, child)), seed)
}

/// Returns a generator like [`mix`], but with a weight for each child. A child with the weight 3 is chosen three times as often
/// as a child with the weight 1, and a child with the weight 0 is never chosen.
pub fn weighted<G>(children: impl IntoIterator<Item = (u32, G)>, seed: Seed) -> Mix<G> {
    Mix {
        children: children
            .into_iter()
            .filter(|(weight, _)| *weight > 0)
            .collect(),
        rng: seed.rng(),
    }
}

impl<O: Operation, G: Generator<O>> Generator<O> for Mix<G> {
    /// Picks a random child. If this child has no call ready, asks the other children in order, so that one waiting child
    /// does not hold up the rest.
    fn next(&mut self, cx: &Context) -> Next<O::Call> {
        let total: u64 = self.children.iter().map(|(w, _)| u64::from(*w)).sum();
        if total == 0 {
            return Next::Done;
        }
        let mut drawn = self.rng.random_range(0..total);
        let mut at = 0;
        while drawn >= u64::from(self.children[at].0) {
            drawn -= u64::from(self.children[at].0);
            at += 1;
        }
        let mut wait = Wait::default();
        let mut unasked = self.children.len();
        while unasked > 0 {
            unasked -= 1;
            at %= self.children.len();
            match self.children[at].1.next(cx) {
                Next::Done => {
                    self.children.remove(at);
                }
                found @ (Next::Call(..) | Next::Log(_)) => return found,
                other => {
                    wait.add(&other);
                    at += 1;
                }
            }
        }
        wait.answer()
    }
    fn update(&mut self, cx: &Context, event: &Event<O>) {
        for (_, child) in &mut self.children {
            child.update(cx, event);
        }
    }
}
