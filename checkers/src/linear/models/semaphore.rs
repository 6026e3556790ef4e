//! The model of a semaphore: clients acquire and release a limited number of permits.

use history::{
    Span,
    ops::{Semaphore, SemaphoreCall, SemaphoreOp},
};

use crate::linear::{Calls, Model, Object, once};

/// A number of permits that clients acquire and release. A client may release permits that another client acquired, but never
/// more permits than are currently taken. As with a [`Mutex`](super::Mutex), it is unknown which release belongs to which acquire.
/// Removing a release without its acquire, or the reverse, could make a legal history illegal. So the checker must never shorten
/// a witness (the calls that prove a violation) by removing calls.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Permits {
    all: u64,
    taken: u64,
}

impl Model for Permits {
    type Op = Semaphore;

    fn step(&self, call: &SemaphoreCall, _: Option<&()>) -> Option<Self> {
        let taken = match call.op {
            SemaphoreOp::Acquire(n) => self.taken + u64::from(n),
            SemaphoreOp::Release(n) => self.taken.checked_sub(u64::from(n))?,
        };
        (taken <= self.all).then_some(Self { taken, ..*self })
    }
}

impl Object for Permits {
    const NAME: &'static str = "semaphore";
    type Recorded = Semaphore;

    /// Returns a semaphore with this number of permits. The default is one.
    fn initially(permits: Option<i64>) -> Self {
        Self {
            all: permits.map_or(1, |n| u64::try_from(n).unwrap_or(0)),
            taken: 0,
        }
    }

    fn asked(span: &Span<Semaphore>, _: usize) -> Calls<Self::Op> {
        once(span)
    }
}
