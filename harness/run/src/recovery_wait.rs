//! Decides how long a run waits for a system to recover. It has no clock and asks no node: the caller says what it has seen, and
//! when.

use std::{collections::BTreeMap, time::Duration};

/// How many times its recovery time a system gets before the run says that it does not recover.
pub(super) const RECOVERY_FACTOR: u32 = 3;
/// How long it gets if nobody has stated that time. Real servers replay logs, and wait for leases and sessions to run out.
const UNSTATED: Duration = Duration::from_secs(180);
/// How much longer than its recovery time a system is asked if it says that something is lost. It may have just come back.
const RECHECK_TIME: Duration = Duration::from_secs(5);
/// How often a process may end after it was started here. After that, the node does not start.
const STARTS: u32 = 3;
/// How long a process that was started here is watched before the health check begins.
const STAYS: Duration = Duration::from_secs(2);
/// The pause before the processes are looked at again, and the shortest time for a health check.
pub(super) const RETRY_PAUSE: Duration = Duration::from_millis(200);

/// Returns how many times its recovery time `settle` a system gets.
pub(super) fn times(settle: Duration, is_assumed: bool) -> u32 {
    match is_assumed {
        true => {
            RECOVERY_FACTOR.max(UNSTATED.as_millis().div_ceil(settle.as_millis().max(1)) as u32)
        }
        false => RECOVERY_FACTOR,
    }
}

/// The answer of a health check.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Answer {
    Well,
    Late,
    Loss,
}

/// What to do after a look at the processes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Step {
    /// Pause, and look again.
    Watch,
    /// Run the health check with this time limit, and look again.
    Check(Duration),
    /// Stop waiting.
    Over,
}

/// The state of the wait. All times count from its beginning.
#[derive(Debug)]
pub(super) struct RecoveryWait {
    settle: Duration,
    /// How many [`times`] that a late system gets.
    times: u32,
    /// The time of the last start of a process.
    started: Option<Duration>,
    /// How often each node's process was found to have ended.
    ends: BTreeMap<String, u32>,
    /// The last answer since then.
    answer: Option<Answer>,
}

impl RecoveryWait {
    /// Begins to wait for a system with this recovery time.
    pub(super) fn new(settle: Duration, times: u32) -> Self {
        Self {
            settle,
            times,
            started: None,
            ends: BTreeMap::new(),
            answer: None,
        }
    }

    /// Returns whether the node's process is started once more if it has ended.
    pub(super) fn may_start(&self, node: &str) -> bool {
        self.ends.get(node) < Some(&STARTS)
    }

    /// Notes that a node's process had ended, and that it was started if that was allowed.
    pub(super) fn ended(&mut self, node: &str, now: Duration) {
        *self.ends.entry(node.to_owned()).or_default() += 1;
        self.started(now);
    }

    /// Notes that a process was started. The system gets its whole time after that, and must be asked again.
    pub(super) fn started(&mut self, now: Duration) {
        (self.started, self.answer) = (Some(now), None);
    }

    pub(super) fn answered(&mut self, answer: Answer) {
        self.answer = Some(answer);
    }

    /// Returns the time for which the system has been left alone.
    pub(super) fn waited(&self, now: Duration) -> Duration {
        now.saturating_sub(self.started.unwrap_or_default())
    }

    /// Returns the next step. The wait is short unless the system is `to_blame` if it does not recover.
    pub(super) fn next(&self, now: Duration, to_blame: bool, is_stopped: bool) -> Step {
        let most = match (to_blame, self.answer) {
            (false, _) => self.settle,
            (true, Some(Answer::Loss)) => self.settle + RECHECK_TIME,
            (true, _) => self.settle * self.times,
        };
        let waited = self.waited(now);
        match self.answer {
            _ if is_stopped => Step::Over,
            Some(Answer::Well) => Step::Over,
            Some(_) if waited >= most => Step::Over,
            // A health check may wait a long time for a process that has ended. So first see whether the started processes stay.
            _ if self.started.is_some() && waited < STAYS => Step::Watch,
            _ => Step::Check(
                self.settle
                    .min(most.saturating_sub(waited).max(RETRY_PAUSE)),
            ),
        }
    }

    /// Returns the nodes whose process had ended.
    pub(super) fn into_ended(self) -> Vec<String> {
        self.ends.into_keys().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn s(seconds: u64) -> Duration {
        Duration::from_secs(seconds)
    }

    /// Returns when the wait ends for a system with a recovery time of 10 s whose checks take all their time, and always say this.
    fn ends_at(answer: Answer, to_blame: bool) -> Duration {
        let (mut wait, mut now) = (RecoveryWait::new(s(10), RECOVERY_FACTOR), s(0));
        while let Step::Check(within) = wait.next(now, to_blame, false) {
            now += within;
            wait.answered(answer);
        }
        now
    }

    #[test]
    fn a_late_system_gets_three_times_its_time_and_a_loss_one_more_look() {
        assert_eq!(ends_at(Answer::Well, true), s(10));
        assert_eq!(ends_at(Answer::Late, true), s(30));
        assert_eq!(ends_at(Answer::Loss, true), s(15));
        assert_eq!(ends_at(Answer::Late, false), s(10));
    }

    #[test]
    fn a_start_gives_the_system_its_whole_time_again_and_voids_the_last_answer() {
        let mut wait = RecoveryWait::new(s(10), RECOVERY_FACTOR);
        wait.answered(Answer::Well);
        wait.ended("n1", s(29));
        assert_eq!(wait.next(s(30), true, false), Step::Watch);
        assert_eq!(wait.next(s(31), true, false), Step::Check(s(10)));
        wait.answered(Answer::Late);
        assert_eq!(wait.next(s(55), true, false), Step::Check(s(4)));
        assert_eq!(wait.next(s(59), true, false), Step::Over);
    }

    #[test]
    fn a_process_is_started_three_times_and_a_restart_does_not_count() {
        let mut wait = RecoveryWait::new(s(10), RECOVERY_FACTOR);
        wait.started(s(0));
        for _ in 0..3 {
            assert!(wait.may_start("n1"));
            wait.ended("n1", s(1));
        }
        assert!(!wait.may_start("n1") && wait.may_start("n2"));
        assert_eq!(wait.into_ended(), ["n1"]);
    }

    #[test]
    fn a_stopped_run_waits_for_nothing() {
        assert_eq!(
            RecoveryWait::new(s(10), RECOVERY_FACTOR).next(s(0), true, true),
            Step::Over
        );
    }

    #[test]
    fn a_system_without_a_stated_time_gets_three_minutes_and_no_more() {
        let mut wait = RecoveryWait::new(s(15), times(s(15), true));
        wait.answered(Answer::Late);
        assert_eq!(wait.next(s(170), true, false), Step::Check(s(10)));
        assert_eq!(wait.next(s(180), true, false), Step::Over);
        assert_eq!([times(s(15), false), times(s(100), true)], [3, 3]);
    }
}
