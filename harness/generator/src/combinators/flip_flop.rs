//! Alternates between two generators.

use history::{Event, Operation};

use crate::{Context, Generator, Next};

/// The generator that [`flip_flop`] returns.
#[derive(Debug, Clone)]
pub struct FlipFlop<A, B> {
    a: A,
    b: B,
    second: bool,
    done: bool,
}

/// Returns a generator that takes one call from `a`, then one from `b`, and so on. It stops as soon as `a` or `b` is asked for
/// a call and has none left.
pub fn flip_flop<A, B>(a: A, b: B) -> FlipFlop<A, B> {
    FlipFlop {
        a,
        b,
        second: false,
        done: false,
    }
}

impl<O: Operation, A: Generator<O>, B: Generator<O>> Generator<O> for FlipFlop<A, B> {
    fn next(&mut self, cx: &Context) -> Next<O::Call> {
        if self.done {
            return Next::Done;
        }
        let next = match self.second {
            false => self.a.next(cx),
            true => self.b.next(cx),
        };
        match next {
            Next::Call(..) => self.second = !self.second,
            Next::Done => self.done = true,
            _ => {}
        }
        next
    }
    fn update(&mut self, cx: &Context, event: &Event<O>) {
        self.a.update(cx, event);
        self.b.update(cx, event);
    }
}
