//! Generates the calls of a test. Generators describe the next call as data. One state machine, the scheduler, decides when
//! each call starts.
//!
//! # The contract
//!
//! A [`Generator`] is asked for the next call and answers with a [`Next`]. It is a state machine without a clock, a thread, or
//! a source of randomness. The time and the idle workers are in the [`Context`]. Random choices come from a [`Seed`] that the
//! generator gets when it is created. The same seed and the same answers of the system under test give the same calls. So a
//! test can run a generator in virtual time ([`simulate`]), and compare the resulting events with the expected ones.
//!
//! - **An answer is final.** A returned call starts *now*, and the caller of [`Generator::next`] must use it. Many generators
//!   are combinators: they wrap other generators, called their children. A combinator asks a child for a call only if the call
//!   can start now. So a combinator never holds a call that could become outdated. For example, [`any`] simply takes the first
//!   child that has a call, and the rate limiter [`GeneratorExt::stagger`] asks its child only when a call is due. Jepsen's
//!   generators, in contrast, can return a call for a later time. Jepsen may discard that call and ask again. Here, a generator
//!   that has no call yet answers [`Next::NotBefore`]. This answer contains no call, so nothing is discarded.
//! - **A generator does not choose the worker.** It names a set of workers, usually all of `cx.workers`, and the scheduler
//!   picks one of them. Some combinators restrict their children to fewer workers ([`reserve`], [`per_key`], [`each_process`],
//!   [`GeneratorExt::on`]). These combinators ask a child only if one of the child's workers is idle, so every returned call can
//!   start immediately.
//! - **`Done` is final.** A generator that is done may be asked again, and answers `Done` again.
//! - **Any event ends a wait.** After each event, the scheduler asks again, even if the previous answer was to wait
//!   longer.
//! - **`update` reports events.** The scheduler calls it for every invocation and every completion. An invocation is reported
//!   right after the generator returned the call. A combinator passes each child the events of that child's workers. `cx.free`
//!   has the workers that are idle after the event.
//!
//! # The scheduler
//!
//! The [`Scheduler`] turns answers into steps: start this call on that worker, wait until a time, wait for a completion. A
//! driver carries out these steps. There are two drivers, one for real runs and one for virtual time. Both use the same
//! scheduler, so tests in virtual time run the same code as real runs.
//!
//! The scheduler remembers only two things about each worker: whether it is idle, and its current process. A process is a client
//! that makes one call after another. After a call with an unknown outcome, the process ends, and its worker continues as a new
//! process. With `n` workers, the process `p` belongs to the worker `p % n`.
//!
//! A driver must report all known completions before it polls the scheduler again. Otherwise, a new call could be recorded
//! before the end of an earlier call. The two calls would look concurrent, which can hide violations.
//!
//! # Reading a workload
//!
//! ```
//! use std::time::Duration;
//!
//! use schism_generator::{GeneratorExt, Seed, log, mix, phases, repeat, sleep};
//! use history::{Key, Register, RegisterCall, RegisterOp};
//!
//! let seed = Seed(7);
//! let on_x = |op| RegisterCall { key: Key::Text("x".into()), op };
//! let load = mix([repeat(on_x(RegisterOp::Read)), repeat(on_x(RegisterOp::Write(1)))], seed.derive("mix"))
//!     .rate(1000.0, seed.derive("rate"))
//!     .time_limit(Duration::from_secs(60));
//! let workload = phases::<Register>([
//!     load.boxed(),
//!     log("waiting for recovery").boxed(),
//!     sleep(Duration::from_secs(10)).boxed(),
//!     repeat(on_x(RegisterOp::Read)).until_ok().boxed(),
//! ]);
//! # let _ = workload;
//! ```

mod combinators;
mod generator;
mod scheduler;
mod seed;
mod simulate;
mod workers;

pub use combinators::*;
pub use generator::{Boxed, Context, Generator, Next};
pub use scheduler::{Scheduler, Step};
pub use seed::{Rng, Seed};
pub use simulate::{System, imperfect, perfect, quick, simulate};
pub use workers::{Worker, Workers};
