//! A track of the fault schedule: a series of faults that come one after the other, never two at once. [`Source`] determines the
//! faults, and [`TrackState`] is the progress of the current fault.
//!
//! All random values of the *n*-th fault, including its seed, depend only on the track's seed and *n*.

use std::time::Duration;

use files::duration::TimeRange;
use history::{Nanos, fault::FaultId};
use rand::RngExt;
use rand_pcg::Pcg64;

use super::{after, quiet::QuietWindows};
use crate::{Conditions, FaultSpec, Trigger};

#[derive(Debug, Clone)]
pub(super) struct Track {
    pub(super) source: Source,
    pub(super) seed: u64,
    /// How many faults have begun.
    pub(super) begun: u64,
    /// The ID of the next fault, if one has already been assigned.
    pub(super) number: Option<FaultId>,
    /// The leaders that were last observed, if the track waits for a change of leader.
    pub(super) leaders: Vec<String>,
    /// The time at which the next fault gives up waiting for other faults to make room, if it is waiting.
    pub(super) waits_until: Option<Nanos>,
    pub(super) state: TrackState,
}

/// The source of a track's faults.
#[derive(Debug, Clone)]
pub(super) enum Source {
    /// The same fault, repeatedly.
    Every {
        fault: FaultSpec,
        every: TimeRange,
        lasting: TimeRange,
    },
    /// One of several faults, chosen at random by weight each time. Each fault has its own duration.
    Mix {
        faults: Vec<(u32, FaultSpec, TimeRange)>,
        every: TimeRange,
    },
    /// One fault after the other.
    Sequence { steps: Vec<Step>, repeat: bool },
    /// One fault at an exact time.
    Once(TimedFault),
    /// One fault each time that the trigger event happens. The fault comes `delay` after the event.
    On {
        trigger: Trigger,
        delay: Duration,
        times: u64,
        fault: FaultSpec,
        lasting: TimeRange,
        /// A fixed seed for the fault, such as the seed that it had in an earlier run.
        seed: Option<u64>,
    },
}

/// A step of a sequence.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Step {
    pub(super) fault: FaultSpec,
    pub(super) lasting: TimeRange,
    /// The pause after the fault.
    pub(super) rest: TimeRange,
}

/// A fault that is scheduled for an exact time.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct TimedFault {
    pub(super) fault: FaultSpec,
    /// How long the fault is in force. If this is `None`, the fault lasts until the end of the run.
    pub(super) lasting: Option<TimeRange>,
    /// A fixed seed for the fault, such as the seed that it had in an earlier run. If this is `None`, a seed is drawn.
    pub(super) seed: Option<u64>,
    pub(super) among: Conditions,
}

/// The random values of one fault.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Draw {
    pub(super) fault: FaultSpec,
    pub(super) seed: u64,
    pub(super) among: Conditions,
    pub(super) lasting: Duration,
    pub(super) follow: Follow,
}

/// The time of the next fault.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Follow {
    /// The next fault comes when this much time has passed since the previous fault began, but not before that fault is healed.
    Begun(Duration),
    /// The next fault comes when this much time has passed since the previous fault was healed.
    Healed(Duration),
    /// There is no next fault.
    Never,
}

#[derive(Debug, Clone, PartialEq)]
#[expect(clippy::large_enum_variant, reason = "each track has only one state")]
pub(super) enum TrackState {
    /// The next fault comes at `until`.
    Resting { until: Nanos },
    /// The track is waiting for the event that triggers the next fault.
    Watching { fault: FaultId },
    /// The event has happened, and the next fault comes at `until`.
    Armed { until: Nanos },
    /// The fault is being injected.
    Injecting { fault: FaultId, draw: Draw },
    /// The fault is in force until `until`.
    InForce {
        fault: FaultId,
        until: Nanos,
        began: Nanos,
        follow: Follow,
    },
    /// The fault is being healed.
    Healing {
        fault: FaultId,
        began: Nanos,
        follow: Follow,
    },
    /// There are no more faults.
    Over,
}

impl Source {
    /// Returns the random values of the `n`th fault, counting from zero; `None` if there are no more faults.
    pub(super) fn draw(&self, seed: u64, n: u64) -> Option<Draw> {
        let mut rng = Pcg64::new(u128::from(seed), u128::from(n));
        let mut within = |range: &TimeRange| {
            let (min, max) = (range.min.as_nanos() as u64, range.max.as_nanos() as u64);
            Duration::from_nanos(rng.random_range(min..=max))
        };
        let (fault, lasting, follow) = match self {
            Self::Every {
                fault,
                every,
                lasting,
            } => {
                let every = within(every);
                (fault, within(lasting), Follow::Begun(every))
            }
            Self::Mix { faults, every } => {
                let every = within(every);
                let all: u32 = faults.iter().map(|(weight, ..)| weight).sum();
                let mut point = rng.random_range(0..all);
                let (_, fault, lasting) = faults.iter().find(|(weight, ..)| {
                    let hit = point < *weight;
                    point = point.saturating_sub(*weight);
                    hit
                })?;
                let (min, max) = (lasting.min.as_nanos(), lasting.max.as_nanos());
                let lasting = Duration::from_nanos(rng.random_range(min as u64..=max as u64));
                (fault, lasting, Follow::Begun(every))
            }
            Self::Sequence { steps, repeat } => {
                let last = n + 1 == steps.len() as u64 && !repeat;
                let at = match repeat {
                    true => n % steps.len() as u64,
                    false => n,
                };
                let step = steps.get(at as usize)?;
                let lasting = within(&step.lasting);
                let rest = within(&step.rest);
                let follow = match last {
                    true => Follow::Never,
                    false => Follow::Healed(rest),
                };
                (&step.fault, lasting, follow)
            }
            Self::Once(_) if n > 0 => return None,
            Self::Once(shot) => {
                let lasting = shot.lasting.as_ref().map_or(Duration::MAX, &mut within);
                return Some(Draw {
                    fault: shot.fault.clone(),
                    seed: shot.seed.unwrap_or_else(|| rng.random()),
                    among: shot.among.clone(),
                    lasting,
                    follow: Follow::Never,
                });
            }
            Self::On { times, .. } if n >= *times => return None,
            Self::On {
                times,
                fault,
                lasting,
                ..
            } => {
                let follow = match n + 1 == *times {
                    true => Follow::Never,
                    false => Follow::Healed(Duration::ZERO),
                };
                (fault, within(lasting), follow)
            }
        };
        Some(Draw {
            fault: fault.clone(),
            lasting,
            follow,
            seed: match self {
                Self::On {
                    seed: Some(seed), ..
                } => *seed,
                _ => rng.random(),
            },
            among: Conditions::default(),
        })
    }

    /// Returns the minimum duration of the next fault. The fault starts only when at least this much time is left before the run
    /// ends or a quiet time (a period without faults) begins. For a mix of faults, returns the largest of their minimum durations.
    fn least(&self, begun: u64) -> Duration {
        match self {
            Self::Every { lasting, .. } | Self::On { lasting, .. } => lasting.min,
            Self::Mix { faults, .. } => {
                let each = faults.iter().map(|(_, _, lasting)| lasting.min);
                each.max().unwrap_or_default()
            }
            Self::Sequence { steps, repeat } => {
                let at = match repeat {
                    true => begun % steps.len() as u64,
                    false => begun,
                };
                let step = steps.get(at as usize);
                step.map_or(Duration::ZERO, |step| step.lasting.min)
            }
            // A fault with an exact time always starts, even if the run ends shortly after.
            Self::Once(_) => Duration::ZERO,
        }
    }
}

impl Track {
    /// Returns a track whose first fault comes at `at`.
    pub(super) fn starting(source: Source, seed: u64, at: Nanos) -> Self {
        Self {
            source,
            seed,
            begun: 0,
            number: None,
            leaders: Vec::new(),
            waits_until: None,
            state: TrackState::Resting { until: at },
        }
    }

    /// Returns the time of the next order. An order is a request to inject a fault, heal it, or watch for its trigger. Returns
    /// `None` while an order is being carried out, or if there are no more orders.
    pub(super) fn due(&self, calm: &QuietWindows) -> Option<Nanos> {
        match &self.state {
            TrackState::Resting { until } | TrackState::Armed { until } => {
                calm.begin(*until, self.source.least(self.begun))
            }
            TrackState::InForce { until, .. } => Some(*until),
            TrackState::Watching { .. }
            | TrackState::Injecting { .. }
            | TrackState::Healing { .. }
            | TrackState::Over => None,
        }
    }

    /// Returns whether a fault of this track is or may be in force.
    pub(super) fn strikes(&self) -> bool {
        matches!(
            self.state,
            TrackState::Injecting { .. } | TrackState::InForce { .. } | TrackState::Healing { .. }
        )
    }

    /// Returns whether an order of this track is being carried out, or a fault is in force.
    pub(super) fn lives(&self) -> bool {
        self.strikes() || matches!(self.state, TrackState::Watching { .. })
    }

    pub(super) fn about(&self, fault: FaultId) -> bool {
        match &self.state {
            TrackState::Resting { .. } | TrackState::Armed { .. } | TrackState::Over => false,
            TrackState::Watching { fault: f }
            | TrackState::Injecting { fault: f, .. }
            | TrackState::InForce { fault: f, .. }
            | TrackState::Healing { fault: f, .. } => *f == fault,
        }
    }
}

impl Follow {
    /// Returns the state of the track once its fault is gone. `began` is the time at which that fault began.
    pub(super) fn state(self, began: Nanos, now: Nanos) -> TrackState {
        match self {
            Self::Begun(every) => TrackState::Resting {
                until: after(began, every).max(now),
            },
            Self::Healed(rest) => TrackState::Resting {
                until: after(now, rest),
            },
            Self::Never => TrackState::Over,
        }
    }
}
