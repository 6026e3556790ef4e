//! Keeps crash states and replication to their shares of a hunt's time. First starts, recordings and controls count, too.

use std::time::Duration;

/// Crash states get one part in so many of the time.
const PARTS: u32 = 3;
/// The shortest time for states that is worth a recording.
const SHORTEST: Duration = Duration::from_secs(2);

/// The clusters at work and the time that they have had: first all others, then those that test replication.
#[derive(Debug, Default)]
pub(super) struct Halves([(u32, Duration); 2]);

impl Halves {
    pub(super) fn replication_is_due(&self) -> bool {
        self.0[1] <= self.0[0]
    }

    pub(super) fn begin(&mut self, replicates: bool) {
        self.0[usize::from(replicates)].0 += 1;
    }

    pub(super) fn end(&mut self, replicates: bool, took: Duration) {
        let half = &mut self.0[usize::from(replicates)];
        *half = (half.0 - 1, half.1 + took);
    }
}

/// The time that crash states have had.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Share {
    /// Whether a turn has begun.
    pub(super) has_begun: bool,
    /// Whether a recording has lacked data, as all further ones would.
    pub(super) is_futile: bool,
    spent: Duration,
    /// What the last turn took besides its states.
    pub(super) overhead: Duration,
}

impl Share {
    /// Counts a turn, which has spent a part of its time on `states`.
    pub(super) fn add(&mut self, took: Duration, states: Duration) {
        self.spent += took;
        self.overhead = took.saturating_sub(states);
    }

    /// Returns the time after which the next turn is stopped.
    pub(super) fn left(&self, budget: Duration) -> Duration {
        (budget / PARTS).saturating_sub(self.spent)
    }

    /// Returns the time for the states of the next turn, if one is due. A part is kept back, so that the turn can end by itself.
    pub(super) fn due(&self, now: Duration, budget: Duration) -> Option<Duration> {
        let left = self.left(budget).min(budget.saturating_sub(now));
        let time = left.saturating_sub(self.overhead) * 2 / 3;
        (self.spent * PARTS <= now && time >= SHORTEST).then_some(time)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn replication_comes_first_and_gets_half_of_the_time() {
        let mut halves = Halves::default();
        assert!(halves.replication_is_due());
        for _ in 0..40 {
            let replicates = halves.replication_is_due();
            halves.begin(replicates);
            assert_ne!(
                halves.replication_is_due(),
                replicates,
                "a second job takes the other half"
            );
            halves.end(
                replicates,
                Duration::from_secs(if replicates { 10 } else { 30 }),
            );
        }
        assert_eq!(halves.0[0], halves.0[1]);
    }

    #[test]
    fn a_turn_is_due_only_if_its_recording_fits_into_the_share() {
        let s = Duration::from_secs;
        assert_eq!(Share::default().due(s(0), s(270)), Some(s(60)));
        let [quick, slow] = [45, 5].map(|states| {
            let mut share = Share::default();
            share.add(s(51), s(states));
            share
        });
        assert_eq!(quick.left(s(270)), s(39));
        assert_eq!(quick.due(s(150), s(270)), None);
        assert_eq!(quick.due(s(160), s(270)), Some(s(22)));
        assert_eq!(quick.due(s(265), s(270)), None);
        assert_eq!(slow.due(s(160), s(270)), None);
    }
}
