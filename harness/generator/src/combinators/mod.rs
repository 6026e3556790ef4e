//! Ready-made generators, which decide which calls a workload makes and when. Those in `sources.rs` produce calls themselves. The
//! others combine or change other generators, and are therefore called combinators.

mod any;
mod cycle;
mod each_process;
mod flip_flop;
mod lanes;
mod limit;
mod mix;
mod per_key;
mod phases;
mod sources;
mod stagger;
mod time_limit;
mod until_ok;

use std::time::Duration;

pub use any::{Any, any};
pub use cycle::Cycle;
pub use each_process::{EachProcess, each_process};
pub use flip_flop::{FlipFlop, flip_flop};
pub use lanes::{On, Reserve, reserve};
pub use limit::Limit;
pub use mix::{Mix, mix, weighted};
pub use per_key::{PerKey, per_key};
pub use phases::{Phases, Then, phases};
pub use sources::{Calls, FromFn, Log, Repeat, Sleep, calls, from_fn, log, once, repeat, sleep};
pub use stagger::{Delay, Stagger};
pub use time_limit::TimeLimit;
pub use until_ok::UntilOk;

use crate::{Boxed, Generator, Seed, Workers};

/// Methods that change a generator. With them, the description of a workload reads from left to right.
///
/// An `Operation` is the type that defines the calls and returns of a workload. A source such as `calls([…])` is a generator for
/// every `Operation` with a matching call type. So the compiler can infer the `Operation` only where the finished generator is
/// used. For this reason, the trait is implemented for every type, and its methods (except `boxed`) do not name an `Operation`.
pub trait GeneratorExt: Sized {
    /// Makes at most `n` calls.
    fn limit(self, n: u64) -> Limit<Self> {
        Limit::new(self, n)
    }
    /// Stops making calls after the duration `limit`, counted from the first time that the generator is asked for a call. Calls
    /// that are still open are not interrupted.
    fn time_limit(self, limit: Duration) -> TimeLimit<Self> {
        TimeLimit::new(self, limit)
    }
    /// Makes one call every `mean` on average, counted over *all* workers together. The gaps between the calls are random and
    /// uniform in `0..=2 * mean`.
    fn stagger(self, mean: Duration, seed: Seed) -> Stagger<Self> {
        Stagger::new(self, mean, seed)
    }
    /// Makes `per_second` calls a second on average, like [`stagger`](Self::stagger).
    ///
    /// # Panics
    /// If `per_second` is not a positive number.
    fn rate(self, per_second: f64, seed: Seed) -> Stagger<Self> {
        assert!(per_second > 0.0, "a rate must be positive");
        Stagger::new(self, Duration::from_secs_f64(1.0 / per_second), seed)
    }
    /// Leaves at least `gap` between the starts of two calls, whichever workers make them.
    fn delay(self, gap: Duration) -> Delay<Self> {
        Delay::new(self, gap)
    }
    /// Continues with `second` when this generator is done and all its calls have ended.
    fn then<B>(self, second: B) -> Then<Self, B> {
        Then::new(self, second)
    }
    /// Repeats the generator forever.
    fn cycle(self) -> Cycle<Self>
    where
        Self: Clone,
    {
        Cycle::new(self, None)
    }
    /// Repeats the generator `n` times.
    fn times(self, n: u64) -> Cycle<Self>
    where
        Self: Clone,
    {
        Cycle::new(self, Some(n))
    }
    /// Stops after one of its calls has succeeded (`ok`). Its other open calls still run to their end.
    fn until_ok(self) -> UntilOk<Self> {
        UntilOk::new(self)
    }
    /// Makes calls only on these workers.
    fn on(self, workers: Workers) -> On<Self> {
        On::new(self, workers)
    }
    /// Returns the generator as a trait object, for lists of generators with different types.
    fn boxed<O: history::Operation>(self) -> Boxed<O>
    where
        Self: Generator<O> + 'static,
    {
        Box::new(self)
    }
}

impl<G> GeneratorExt for G {}
