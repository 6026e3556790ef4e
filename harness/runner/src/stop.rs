//! The request to stop a run, which all tasks of the run can see.
//!
//! # Shutdown
//!
//! A phase of a run ends because its generator is done, because a stop was requested, because the phase has lasted too long, or
//! because a sink could not write. (A sink receives the run's events; the history file is an example.) The shutdown is the same
//! in each case:
//!
//! 1. The driver starts no new calls. Calls that are waiting for a connection end immediately, since nothing was sent.
//! 2. The driver waits for the calls that were sent, because their answers are evidence. It waits until shortly after each
//!    call's deadline.
//! 3. If a call has still not returned, its client is blocking the worker's thread and cannot be interrupted. The call is
//!    recorded as `info` (outcome unknown), and the worker is replaced.
//! 4. All recorded events are delivered to the sinks. Only then does [`Driver::run`](crate::Driver::run) return.
//!
//! So every wait has a limit, and no recorded event is lost.

use std::sync::{
    Arc,
    atomic::{AtomicBool, Ordering},
};

use tokio::sync::Notify;

/// A request to stop. Clones share the request, which cannot be withdrawn.
#[derive(Debug, Clone, Default)]
pub struct StopToken(Arc<Inner>);

#[derive(Debug, Default)]
struct Inner {
    stopped: AtomicBool,
    news: Notify,
}

impl StopToken {
    /// Returns a token on which no stop has been requested yet.
    pub fn new() -> Self {
        Self::default()
    }

    /// Requests a stop. May be called from any thread, more than once.
    pub fn stop(&self) {
        self.0.stopped.store(true, Ordering::Release);
        self.0.news.notify_waiters();
    }

    /// Returns whether a stop was requested.
    pub fn is_stopped(&self) -> bool {
        self.0.stopped.load(Ordering::Acquire)
    }

    /// Waits until a stop is requested.
    pub async fn stopped(&self) {
        // Create the `Notified` before checking the flag. `notify_waiters` wakes every `Notified` that exists, even if it was
        // not polled yet, so no request is missed.
        let news = self.0.news.notified();
        if !self.is_stopped() {
            news.await;
        }
    }
}
