//! Decides when faults start and end. The schedule is a normal [`Generator`], so it is driven by the same scheduler as the
//! clients' calls, in real or in virtual time.
//!
//! A schedule consists of tracks (module `track`). A track is a series of faults that never overlap. By default, each kind of
//! fault has its own track, with the timing `every X for Y`. X is the time from the start of one injection to the start of the
//! next. Y is the time from the start of an injection until the fault is healed. Users can request other arrangements in `schedule:`
//! ([`ScheduleSpec`]): one fault at a time, mixes, sequences, scripts and triggers. Every arrangement respects the quiet times,
//! in which no fault may be in force (module `quiet`).
//!
//! A slow node can delay faults, but does not change which faults are chosen. At the end of the run, all remaining faults are healed.
//! A fault starts only if enough time is left for the shortest duration that its `for` allows. This rule does not apply to a
//! fault for which a script gives an exact time.

mod quiet;
mod spec;
mod track;

use std::{collections::BTreeMap, time::Duration};

use files::duration::TimeRange;
use generator::{Context, Generator, Next, Workers};
use history::{Event, Moment, Nanos, Outcome, Process, fault::FaultId};
use rand::{RngExt, SeedableRng};
use rand_pcg::Pcg64;

pub use self::{
    quiet::Quiet,
    spec::{Arrangement, BadSchedule, Line, ScheduleSpec},
};
use self::{
    quiet::QuietWindows,
    track::{Follow, Source, Track, TrackState},
};
use crate::{
    Aim, Awaited, BadSpec, FaultSpec, Faults, Kind, Nemesis, NemesisOp, NemesisResult, Place as _,
    Progress, Trigger, TriggeredFault,
};

/// The pause before a track checks again whether its trigger event has happened.
const TRIGGER_POLL_INTERVAL: Duration = Duration::from_millis(100);

/// In a [widened](Schedule::widened) schedule, one in this many faults of a track hits most or all nodes.
const WIDE: u64 = 4;

/// The tracks of a run. A track issues *orders*, such as "inject this fault" or "heal this fault", and workers carry them out.
/// If there are fewer workers than tracks, some orders may have to wait.
#[derive(Debug, Clone)]
pub struct Schedule {
    tracks: Vec<Track>,
    calm: QuietWindows,
    /// Whether only one track at a time may have a fault in force.
    alone: bool,
    /// Whether a fault waits if another one is in its way.
    takes_turns: bool,
    /// Whether some faults hit most or all nodes.
    is_wide: bool,
    /// The number of the next fault.
    next: u32,
    /// The messages for the user.
    news: Vec<String>,
    /// The orders that are being carried out. Maps the process that runs an order to the order's fault and start time.
    open: BTreeMap<Process, (FaultId, Nanos)>,
    progress: Progress,
}

impl Schedule {
    /// Returns the default schedule. Faults may be in force from time zero to `until`, each kind on its own track.
    pub fn new(faults: &Faults, until: Nanos, seed: u64) -> Result<Self, BadSpec> {
        let tracks = tracks(faults, until, seed)?;
        Ok(Self::of(tracks, Quiet::default().within(until), false))
    }

    /// Returns a schedule with the user's arrangement.
    pub fn arranged(
        spec: &ScheduleSpec,
        faults: &Faults,
        until: Nanos,
        seed: u64,
    ) -> Result<Self, BadSchedule> {
        let run = until.since(Nanos(0));
        let calm = spec.quiet.within(until);
        let (tracks, alone) = match &spec.arrangement {
            Arrangement::Overlapping => (tracks(faults, until, seed)?, false),
            Arrangement::OneAtATime => (tracks(faults, until, seed)?, true),
            _ => (spec.program(faults, run, seed)?, false),
        };
        Ok(Self::of(tracks, calm, alone))
    }

    fn of(tracks: Vec<Track>, calm: QuietWindows, alone: bool) -> Self {
        Self {
            tracks,
            calm,
            alone,
            takes_turns: false,
            is_wide: false,
            next: 0,
            news: Vec::new(),
            open: BTreeMap::new(),
            progress: Progress::default(),
        }
    }

    /// Makes a periodic fault wait until the faults in its way have healed. It is skipped only if that takes longer than its `every`.
    pub fn taking_turns(mut self) -> Self {
        self.takes_turns = true;
        self
    }

    /// Aims every fourth periodic kill and pause at a majority or at all nodes, unless the fault has targets of its own. Power losses
    /// stay narrow, because many systems rely on the other replicas instead of syncing.
    pub fn widened(mut self) -> Self {
        self.is_wide = true;
        self
    }

    /// Returns the largest number of workers that the schedule can use.
    pub fn workers(&self) -> usize {
        self.tracks.len().min(Workers::MAX)
    }

    /// Returns what becomes of the faults of a script or a sequence. Lines without a fault have no position.
    pub fn progress(&self) -> Progress {
        self.progress.clone()
    }

    /// Returns the number for the next fault of this track.
    fn number(&mut self, at: usize) -> FaultId {
        let step = match &self.tracks[at].source {
            Source::Sequence { steps, .. } => Some(self.tracks[at].begun as usize % steps.len()),
            Source::Once(_) | Source::On { .. } => Some(at),
            Source::Every { .. } | Source::Mix { .. } => None,
        };
        *self.tracks[at].number.get_or_insert_with(|| {
            let fault = FaultId(self.next);
            self.next += 1;
            self.progress.order(step, fault);
            fault
        })
    }

    /// Returns the next order of a track whose pause is over, or whose trigger event has happened.
    fn begin(&mut self, at: usize, now: Nanos) -> Option<NemesisOp> {
        let track = &self.tracks[at];
        let Some(draw) = track.source.draw(track.seed, track.begun) else {
            self.tracks[at].state = TrackState::Over;
            return None;
        };
        if let (Source::On { trigger, delay, .. }, TrackState::Resting { .. }) =
            (&track.source, &track.state)
        {
            let event = match *trigger {
                Trigger::LeaderChange => Awaited::Leader {
                    besides: track.leaders.clone(),
                },
                Trigger::Moment(cue) => {
                    Awaited::Moment(Box::new(TriggeredFault::new(cue, &draw.fault, *delay)))
                }
                Trigger::Ops { count, ok } => Awaited::Ops {
                    at_least: count.saturating_mul(track.begun + 1),
                    ok,
                },
            };
            let fault = self.number(at);
            self.tracks[at].state = TrackState::Watching { fault };
            return Some(NemesisOp::Watch { fault, event });
        }
        let fault = self.number(at);
        let (spec, seed) = (draw.fault.clone(), draw.seed);
        let track = &self.tracks[at];
        let order = match &track.source {
            Source::Every { .. } | Source::Mix { .. } => {
                // The first faults of a track stay narrow, so that a short run has some of both kinds.
                let spec = match self.is_wide && track.begun % WIDE == 2 {
                    true => widen(spec, seed),
                    false => spec,
                };
                match self.takes_turns && track.waits_until.is_none_or(|until| now < until) {
                    true => NemesisOp::Offer { fault, spec, seed },
                    false => NemesisOp::Inject { fault, spec, seed },
                }
            }
            Source::Once(shot) if shot.seed.is_some() => NemesisOp::Repeat {
                fault,
                spec,
                seed,
                among: draw.among.clone(),
            },
            _ => NemesisOp::Inject { fault, spec, seed },
        };
        self.tracks[at].number = None;
        self.tracks[at].begun += 1;
        self.tracks[at].state = TrackState::Injecting { fault, draw };
        Some(order)
    }

    /// Takes back a fault that found no room, to offer it again when another fault has healed.
    fn wait(&mut self, at: usize, fault: FaultId, now: Nanos) {
        let striking = self.tracks.iter().filter(|track| track.strikes()).count();
        let track = &mut self.tracks[at];
        let (Source::Every { every, .. } | Source::Mix { every, .. }) = &track.source else {
            return;
        };
        let until = *track.waits_until.get_or_insert(after(now, every.max));
        // The fault in the way may have healed meanwhile.
        let until = match striking > 1 {
            true => until,
            false => until.min(after(now, TRIGGER_POLL_INTERVAL)),
        };
        (track.begun, track.number) = (track.begun - 1, Some(fault));
        track.state = TrackState::Resting { until };
    }

    /// Lets the faults that wait for room try again.
    fn make_room(&mut self, now: Nanos) {
        for track in &mut self.tracks {
            if let (Some(_), TrackState::Resting { until }) = (track.waits_until, &mut track.state)
            {
                *until = now;
            }
        }
    }

    /// Handles the result of watching for a track's trigger event.
    fn looked(&mut self, at: usize, now: Nanos, outcome: &Outcome<NemesisResult>) {
        let track = &mut self.tracks[at];
        let Source::On { trigger, delay, .. } = track.source else {
            return;
        };
        let happened = match outcome {
            Outcome::Ok(NemesisResult::Leads(leaders)) => {
                // The first leader that is seen does not count as a change.
                let before = std::mem::replace(&mut track.leaders, leaders.clone());
                let told = format!(
                    "the leader was {}, and is now {}",
                    before.join(", "),
                    leaders.join(", ")
                );
                (!before.is_empty()).then_some(told)
            }
            Outcome::Ok(NemesisResult::Reached(node)) => Some(format!("reached on {node}")),
            Outcome::Ok(NemesisResult::NotReached) => {
                track.state = TrackState::Over;
                return;
            }
            Outcome::Ok(NemesisResult::Ops(ops)) => Some(format!("{ops} operations")),
            _ => None,
        };
        track.state = match happened {
            Some(what) => {
                self.news.push(format!("on {trigger}: {what}"));
                TrackState::Armed {
                    until: after(now, delay),
                }
            }
            // A trap may be holding a disk, so it is watched without a pause.
            None if trigger.cue().is_some() => TrackState::Resting { until: now },
            None => TrackState::Resting {
                until: after(now, TRIGGER_POLL_INTERVAL),
            },
        };
    }
}

/// Returns a fault that hits a majority or all nodes, if it is one that stops processes and has no targets.
fn widen(spec: FaultSpec, seed: u64) -> FaultSpec {
    let stops = matches!(spec.kind(), Kind::Kill | Kind::Pause);
    let aim = if seed.is_multiple_of(2) {
        Aim::All
    } else {
        Aim::Majority
    };
    match stops && spec.aims().is_empty() {
        true => spec.aimed([aim.write()]),
        false => spec,
    }
}

/// Returns a track for each kind of fault.
fn tracks(faults: &Faults, until: Nanos, seed: u64) -> Result<Vec<Track>, BadSpec> {
    let run = until.since(Nanos(0));
    let tracks = faults.0.iter().map(|track| {
        let (every, lasting) = track.timing(run)?;
        // The seed depends on the kind of fault, not on its position in the list. So adding a track does not change the others.
        let seed =
            seed ^ u64::from(track.fault.kind() as u8 + 1).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        let source = Source::Every {
            fault: track.fault.clone(),
            every,
            lasting,
        };
        // An upgrade may have no way back, so the first release gets time to write data and to meet other faults.
        let wait = match track.fault.kind() {
            Kind::Upgrade => run / 3,
            _ => Duration::ZERO,
        };
        let first = after(first_of_many(&every, seed), wait);
        Ok(Track::starting(source, seed, first))
    });
    tracks.collect()
}

/// Returns the time of a track's first fault: a random point between 20% and 80% of the shortest `every`. So no track begins at
/// the very start of the run, and the tracks begin at different times.
fn first_of_many(every: &TimeRange, seed: u64) -> Nanos {
    let fraction = Pcg64::seed_from_u64(seed).random_range(0.2..0.8);
    Nanos(every.min.mul_f64(fraction).as_nanos() as u64)
}

fn after(time: Nanos, more: Duration) -> Nanos {
    let more = u64::try_from(more.as_nanos()).unwrap_or(u64::MAX);
    Nanos(time.0.saturating_add(more))
}

impl Generator<Nemesis> for Schedule {
    fn next(&mut self, cx: &Context) -> Next<NemesisOp> {
        loop {
            if let Some(news) = self.news.pop() {
                return Next::Log(news);
            }
            let taken = self.alone && self.tracks.iter().any(Track::strikes);
            let earliest = self
                .tracks
                .iter()
                .enumerate()
                .filter(|(_, track)| !taken || track.strikes())
                .filter_map(|(at, track)| Some((track.due(&self.calm)?, at)))
                .min();
            let Some((due, at)) = earliest else {
                let waiting = self.tracks.iter().any(Track::lives);
                return if waiting { Next::Pending } else { Next::Done };
            };
            if due > cx.now {
                return Next::NotBefore(due);
            }
            if let TrackState::InForce {
                fault,
                began,
                follow,
                ..
            } = self.tracks[at].state
            {
                self.tracks[at].state = TrackState::Healing {
                    fault,
                    began,
                    follow,
                };
                return Next::Call(NemesisOp::Heal { fault }, cx.workers);
            }
            if let Some(order) = self.begin(at, cx.now) {
                return Next::Call(order, cx.workers);
            }
        }
    }

    fn update(&mut self, _cx: &Context, event: &Event<Nemesis>) {
        let outcome = match &event.moment {
            Moment::Invoke(order) => {
                self.open.insert(event.process, (order.fault(), event.time));
                return;
            }
            Moment::Complete(outcome) => outcome,
        };
        let Some((fault, began)) = self.open.remove(&event.process) else {
            return;
        };
        let Some(at) = self.tracks.iter().position(|t| t.about(fault)) else {
            return;
        };
        let now = event.time;
        if matches!(outcome, Outcome::Fail(why) if why.class() == NemesisOp::NO_ROOM) {
            return self.wait(at, fault, now);
        }
        match self.tracks[at].state {
            TrackState::Injecting { .. } => self.tracks[at].waits_until = None,
            TrackState::Healing { .. } => self.make_room(now),
            _ => {}
        }
        self.tracks[at].state = match &self.tracks[at].state {
            TrackState::Watching { .. } => return self.looked(at, now, outcome),
            TrackState::Injecting { draw, .. } => match outcome {
                Outcome::Ok(_) => TrackState::InForce {
                    fault,
                    until: after(began, draw.lasting)
                        .min(self.calm.end(began))
                        .max(now),
                    began,
                    follow: draw.follow,
                },
                // The fault was skipped. Wait as long as it would have been in force. If the track has an `every`, clamp the wait
                // to between `every / 4` and `every`. Without this wait, a track whose faults are all skipped would retry in a
                // busy loop. The wait also gives conflicting faults time to end, so that the same conflict does not block every
                // attempt.
                Outcome::Fail(_) => match draw.follow {
                    Follow::Healed(rest) => TrackState::Resting {
                        until: after(after(began, draw.lasting).max(now), rest),
                    },
                    Follow::Begun(every) => TrackState::Resting {
                        until: after(began, draw.lasting.max(every / 4).min(every)).max(now),
                    },
                    Follow::Never => TrackState::Over,
                },
                // The injection may or may not have taken effect, so heal the fault immediately.
                Outcome::Info(_) => TrackState::InForce {
                    fault,
                    until: now,
                    began,
                    follow: draw.follow,
                },
            },
            // The track continues even if healing failed. The fault stays in the undo log of faults that must still be undone, and
            // healing is tried again at the end of the run.
            TrackState::Healing { began, follow, .. } => follow.state(*began, now),
            TrackState::Resting { .. }
            | TrackState::Armed { .. }
            | TrackState::InForce { .. }
            | TrackState::Over => {
                return;
            }
        };
    }
}
