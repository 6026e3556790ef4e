//! Keeps crash states to their share of a hunt's time. First starts, recordings and controls count, too.

use std::time::Duration;

/// Crash states get one part in so many of the time, and so many if they are slow.
const PARTS: (u32, u32) = (3, 10);
/// A state is slow if it takes longer than this, about the time of a live strike.
const SLOW: Duration = Duration::from_secs(2);
/// The first turn gets the share of slow states, or this time if that is more.
const FIRST: Duration = Duration::from_secs(45);
/// The shortest time for states that is worth a recording.
const SHORTEST: Duration = Duration::from_secs(2);

/// The time that crash states have had.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct CrashTimeShare {
    /// Whether a turn has begun.
    pub(super) has_begun: bool,
    /// Whether a recording has lacked data, as all further ones would.
    pub(super) is_futile: bool,
    spent: Duration,
    tried: u64,
    /// What the last turn took besides its states.
    pub(super) overhead: Duration,
}

impl CrashTimeShare {
    /// Counts a turn, which has spent a part of its time on so many `states`.
    pub(super) fn add(&mut self, took: Duration, (tried, states): (u64, Duration)) {
        (self.spent, self.tried) = (self.spent + took, self.tried + tried);
        self.overhead = took.saturating_sub(states);
    }

    fn parts(&self) -> u32 {
        match self.spent > SLOW.mul_f64(self.tried as f64) {
            true => PARTS.1,
            false => PARTS.0,
        }
    }

    /// Returns the time after which the next turn is stopped.
    pub(super) fn left(&self, budget: Duration) -> Duration {
        let share = budget / self.parts();
        match self.spent.is_zero() {
            true => share.min(FIRST.max(budget / PARTS.1)),
            false => share.saturating_sub(self.spent),
        }
    }

    /// Returns the time for the states of the next turn, if one is due. A part is kept back, so that the turn can end by itself.
    pub(super) fn due(&self, now: Duration, budget: Duration) -> Option<Duration> {
        let left = self.left(budget).min(budget.saturating_sub(now));
        let time = left.saturating_sub(self.overhead) * 2 / 3;
        (self.spent * self.parts() <= now && time >= SHORTEST).then_some(time)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_turn_is_due_only_if_its_recording_fits_into_the_share() {
        let s = Duration::from_secs;
        assert_eq!(CrashTimeShare::default().due(s(0), s(270)), Some(s(30)));
        let [quick, slow] = [45, 5].map(|states| {
            let mut share = CrashTimeShare::default();
            share.add(s(51), (100, s(states)));
            share
        });
        assert_eq!(quick.left(s(270)), s(39));
        assert_eq!(quick.due(s(150), s(270)), None);
        assert_eq!(quick.due(s(160), s(270)), Some(s(22)));
        assert_eq!(quick.due(s(265), s(270)), None);
        assert_eq!(slow.due(s(160), s(270)), None);
    }

    #[test]
    fn slow_states_get_a_tenth_of_the_time() {
        let s = Duration::from_secs;
        let [quick, slow] = [300, 16].map(|tried| {
            let mut share = CrashTimeShare::default();
            assert_eq!(share.left(s(600)), s(60));
            share.add(s(60), (tried, s(50)));
            share.due(s(400), s(600))
        });
        assert!(quick.is_some() && slow.is_none());
    }
}
