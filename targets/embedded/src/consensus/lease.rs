//! The lease of a leader. After a majority has confirmed a leader, no other node can become the leader for a while. During this
//! time, the leader may answer reads without asking the other nodes. Section 8 of the Raft paper describes leases, and says
//! that they are safe only if clock skew is bounded. Here, the leader measures the lease with its wall clock. If this clock is
//! set back, the leader trusts a lease that has ended.

use std::sync::atomic::{AtomicI64, Ordering};

use crate::clock::WallClock;

/// The duration of a lease. A follower starts an election only after the leader has been silent for at least this long.
pub(super) const MILLISECONDS: u64 = 300;

/// A leader's lease. It ends at the time `until`, in microseconds on the wall clock.
#[derive(Debug)]
pub(super) struct Lease {
    clock: WallClock,
    until: AtomicI64,
}

impl Lease {
    /// Returns a lease that has already ended.
    pub(super) fn new(clock: WallClock) -> Self {
        let until = AtomicI64::new(i64::MIN);
        Self { clock, until }
    }

    /// Returns the time on the wall clock.
    pub(super) fn now(&self) -> i64 {
        self.clock.now()
    }

    /// Returns whether the lease has not ended yet, according to the wall clock.
    pub(super) fn holds(&self) -> bool {
        self.now() < self.until.load(Ordering::Relaxed)
    }

    /// Renews the lease, after a majority has confirmed that this node leads. The new lease begins at `confirmed_after`, the
    /// time at which this node asked the majority.
    pub(super) fn renew(&self, confirmed_after: i64) {
        let until = confirmed_after.saturating_add(1000 * MILLISECONDS as i64);
        self.until.store(until, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lease_ends_unless_the_clock_is_set_back() {
        let dir = tempfile::tempdir().unwrap();
        let clock = WallClock::new(dir.path());
        let lease = Lease::new(clock.clone());
        assert!(!lease.holds());
        lease.renew(lease.now() - 1000 * MILLISECONDS as i64);
        assert!(!lease.holds());
        clock.set_offset(-60_000).unwrap();
        assert!(lease.holds());
    }
}
