//! The single clock of a run. It is monotonic. The workers that make calls, the nemesis that injects faults, and the sinks that
//! record events share this clock, so that their times can be compared.

use std::time::Duration;

use history::Nanos;
use tokio::time::Instant;

/// The clock of a run, which shows the time since the run began. Copies of the clock show the same time.
///
/// The clock uses tokio's time. That is the operating system's monotonic clock, unless a test pauses tokio's time.
#[derive(Debug, Clone, Copy)]
pub struct RunClock {
    origin: Instant,
}

impl RunClock {
    /// Starts the clock at zero.
    pub fn start() -> Self {
        Self {
            origin: Instant::now(),
        }
    }

    /// Returns a clock that was at zero at this instant.
    pub fn since(zero: std::time::Instant) -> Self {
        Self {
            origin: zero.into(),
        }
    }

    /// Returns the time since the run began.
    pub fn now(&self) -> Nanos {
        // A u64 of nanoseconds lasts for 584 years.
        Nanos(self.origin.elapsed().as_nanos() as u64)
    }

    /// Returns the moment at which this clock shows `time`.
    pub(crate) fn instant(&self, time: Nanos) -> Instant {
        self.origin + Duration::from_nanos(time.0)
    }
}
