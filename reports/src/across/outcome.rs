//! What a run or a hunt amounts to under today's baseline. The exit code of a run and the index both come from this.

use crate::across::{Ending, Entry, Seen};

/// The outcome of a run or a hunt. The worst comes first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Outcome {
    /// It has a finding that the baseline does not accept.
    Fail,
    /// Schism or its access to the cluster broke.
    Error,
    /// Its process has gone, and left no verdict.
    Killed,
    /// It was stopped before its end.
    Interrupted,
    /// It has too little evidence to pass.
    Unknown,
    /// It has failed only for an outdated entry of the baseline.
    Drift,
    /// It has not ended yet.
    Running,
    /// The baseline accepts all its findings.
    Known,
    /// It has no finding.
    Pass,
}

impl Outcome {
    /// Returns what an exit code says apart from the verdict.
    pub(super) fn of_exit(code: Option<u8>) -> Option<Self> {
        match code? {
            2 | 4 | 70 => Some(Self::Error),
            6 => Some(Self::Drift),
            130 | 143 => Some(Self::Interrupted),
            _ => None,
        }
    }

    /// Returns the outcome as a label.
    pub fn word(self) -> &'static str {
        match self {
            Self::Killed => "killed",
            Self::Interrupted => "interrupted",
            Self::Drift => "outdated baseline",
            Self::Running => "running",
            Self::Fail | Self::Error | Self::Unknown | Self::Known | Self::Pass => self.css_class(),
        }
    }

    /// Returns the class that colours it.
    pub(crate) fn css_class(self) -> &'static str {
        match self {
            Self::Fail => "fail",
            Self::Error | Self::Killed => "error",
            Self::Interrupted | Self::Unknown | Self::Drift => "unknown",
            Self::Running => "live",
            Self::Known => "known",
            Self::Pass => "pass",
        }
    }

    pub(crate) fn glyph(self) -> &'static str {
        match self {
            Self::Fail | Self::Known => "✗",
            Self::Error | Self::Killed | Self::Drift => "!",
            Self::Interrupted | Self::Unknown => "?",
            Self::Running => "▶",
            Self::Pass => "✓",
        }
    }
}

impl From<Ending> for Outcome {
    fn from(ending: Ending) -> Self {
        match ending {
            Ending::Pass => Self::Pass,
            Ending::Unknown => Self::Unknown,
            Ending::Error => Self::Error,
            Ending::Fail => Self::Fail,
        }
    }
}

impl Entry {
    /// Returns the outcome of the run, once a [`Baseline`](crate::across::Baseline) has judged its findings. If they are all accepted,
    /// it is what it would be without them.
    pub fn outcome(&self) -> Outcome {
        self.outcome_without(|it| it.is_known)
    }

    /// Returns the outcome of the run if the findings that are excused do not fail it.
    pub(super) fn outcome_without(&self, is_excused: impl Fn(&Seen) -> bool) -> Outcome {
        let all_excused = !self.findings.is_empty() && self.findings.iter().all(is_excused);
        let own = match self.verdict {
            Ending::Fail if all_excused && self.is_undecided => Outcome::Unknown,
            Ending::Fail if all_excused => Outcome::Known,
            ending => ending.into(),
        };
        let stopped = self.interrupted.then_some(Outcome::Interrupted);
        let others = [stopped, Outcome::of_exit(self.exit)];
        others.into_iter().flatten().fold(own, Outcome::min)
    }
}
