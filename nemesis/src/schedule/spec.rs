//! Reads the schedule of faults from the configuration. `faults:` lists the faults. By default, each fault runs on its own
//! *track*: it follows its own `every` and `for` settings, independently of the other faults. `schedule:` changes that:
//!
//! ```yaml
//! schedule: overlapping                             # the default: every fault on its own track
//! schedule: one-at-a-time                           # the same, but only one fault is in force at a time
//! schedule: mix                                     # one after the other, chosen at random from `faults:`
//! schedule: search                                  # short episodes, with faults at the least-tried moments
//! schedule: { mix: { partition: 3, kill: 1 }, every: 10s, for: 3s..5s }
//! schedule:
//!   sequence:
//!     - { inject: partition@ring, for: 10s }
//!     - { rest: 5s }
//!     - { inject: { kill: { at: leader } }, for: 2s..4s }
//!   repeat: true
//! schedule:
//!   script:
//!     - { at: 10s, inject: partition@n1 }
//!     - { at: 20s, inject: kill@leader, for: 3s }
//!     - { at: 25s, heal: partition }                # or `heal: all`
//!     - { on: leader-change, after: 500ms, inject: pause@leader, for: 2s, times: 3 }
//!     - { on: 1000 ok, inject: kill, for: 2s }      # after 1000 successful calls
//!     - { on: { file: "snap/*.tmp", op: rename, nth: 2 }, inject: lose-unsynced@there, for: 1s }
//!     - { at: 30s, on: { log: sending snapshot, within: 10s }, inject: partition@there, for: 5s }
//! ```
//!
//! Every schedule except `script` and `search` also accepts `quiet`, which defines fault-free periods (see [`Quiet`]). If the schedule names a
//! fault but gives it no options, the fault gets its options from `faults:`.

use std::{collections::BTreeMap, time::Duration};

use files::duration::{Time, TimeRange};
use history::Nanos;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

use super::{
    first_of_many,
    quiet::Quiet,
    track::{Source, Step, TimedFault, Track},
};
use crate::{
    BadSpec, Conditions, FaultSpec, Faults, Kind, Search, TrackSpec, Trigger, moment::THERE,
};

/// The value of `schedule:`.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct ScheduleSpec {
    /// The order and times of the faults.
    pub arrangement: Arrangement,
    /// The fault-free periods.
    pub quiet: Quiet,
}

/// The order and times of the faults.
#[derive(Debug, Clone, Default, PartialEq)]
pub enum Arrangement {
    /// Every kind of fault has its own track.
    #[default]
    Overlapping,
    /// Every kind of fault has its own track, but only one fault is in force at a time.
    OneAtATime,
    /// One fault comes after the other, chosen at random by weight.
    Mix {
        /// The weights. By default, all are equal.
        weights: BTreeMap<Kind, u32>,
        /// The time from one injection to the next.
        every: Option<TimeRange>,
        /// The duration of each fault that does not set its own `for`.
        lasting: Option<TimeRange>,
    },
    /// One fault comes after the other, in this order.
    Sequence {
        /// The injections and rests.
        steps: Vec<Line>,
        /// Whether the sequence starts again at its end.
        repeat: bool,
    },
    /// Faults come at exact times, or when an event happens.
    Script(Vec<Line>),
    /// Faults come in short episodes, at the moments that were tried least.
    Search(Search),
}

/// A line of a sequence or a script.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Line {
    /// The time at which the line takes effect, from the start of the run. A line with a moment begins to wait then.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub at: Option<Time>,
    /// The event that triggers the line.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub on: Option<Trigger>,
    /// The delay after the event.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub after: Option<Time>,
    /// How many times the event can trigger the line. The default is one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub times: Option<u64>,
    /// The fault to inject.
    #[serde(
        skip_serializing_if = "Option::is_none",
        serialize_with = "write_one",
        deserialize_with = "read_one"
    )]
    pub inject: Option<FaultSpec>,
    /// The duration of the fault.
    #[serde(rename = "for", skip_serializing_if = "Option::is_none")]
    pub lasting: Option<TimeRange>,
    /// The kind of fault to heal, or `all`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub heal: Option<String>,
    /// The length of a rest between faults.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rest: Option<TimeRange>,
    /// The seed that the fault had in an earlier run, if this line repeats that fault.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub seed: Option<u64>,
    /// The effects of the other faults that were in force when the earlier run planned this fault.
    #[serde(skip_serializing_if = "Conditions::is_none")]
    pub among: Conditions,
    /// What the fault did in the earlier run, for people to read.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub was: Option<String>,
}

/// An error in the arrangement of faults.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum BadSchedule {
    /// The timing of a single fault is wrong.
    #[error(transparent)]
    Fault(#[from] BadSpec),
    /// A weight names a fault that is not in `faults:`.
    #[error("mix names {0}, which is not among the faults of this run")]
    NotAFault(Kind),
    /// All weights are zero, or there are no faults.
    #[error("the weights of a mix are all zero, or there are no faults to mix")]
    NoWeight,
    /// There is more than one arrangement.
    #[error("{0} and {1} cannot be combined: use only one of mix, sequence, script and search")]
    Both(&'static str, &'static str),
    /// A key belongs to another arrangement.
    #[error("`{0}` belongs to {1}")]
    Misplaced(&'static str, &'static str),
    /// `quiet` has only one of `for` and `every`.
    #[error("quiet: set both `for` and `every`: {{ for: 20s, every: 60s }}")]
    HalfQuiet,
    /// The quiet time fills its whole period, which leaves no time for faults.
    #[error("quiet: {0} of every {1} leaves no time for faults")]
    AlwaysQuiet(Time, Time),
    /// Quiet times are not allowed in a script, which has exact times.
    #[error("a script has exact times, so it cannot be combined with `quiet`")]
    QuietScript,
    /// The options of a search are invalid.
    #[error("search: {0}")]
    Search(String),
    /// A line is invalid.
    #[error("line {line} of the {part}: {why}")]
    Line {
        /// `script` or `sequence`.
        part: &'static str,
        /// The number of the line, from one.
        line: usize,
        /// The error in the line.
        why: String,
    },
}

impl ScheduleSpec {
    /// Returns a schedule that follows this script.
    pub fn script(lines: Vec<Line>) -> Self {
        Self {
            arrangement: Arrangement::Script(lines),
            quiet: Quiet::default(),
        }
    }

    /// Copies options from `faults` to each fault that a sequence or a script names without options. Then replaces the list in
    /// `faults` with the faults that the schedule injects, because the preflight checks must cover these faults and no others.
    pub fn settle(&mut self, faults: &mut Faults) {
        let (Arrangement::Sequence { steps: lines, .. } | Arrangement::Script(lines)) =
            &mut self.arrangement
        else {
            return;
        };
        let mut injected: Vec<TrackSpec> = Vec::new();
        for line in lines {
            let Some(fault) = &mut line.inject else {
                continue;
            };
            let has_moment = line.on.and_then(Trigger::cue).is_some();
            *fault = defined(fault, faults);
            if has_moment && fault.aims().is_empty() {
                *fault = fault.aimed([THERE]);
            }
            // The node of a moment is not known yet, and may be any.
            let fault = &if has_moment {
                fault.moved(THERE, "one")
            } else {
                fault.clone()
            };
            if injected.iter().all(|track| track.fault != *fault) {
                let mut track = TrackSpec::of(fault.kind());
                track.fault = fault.clone();
                injected.push(track);
            }
        }
        faults.0 = injected;
    }

    /// Returns whether the schedule waits for a change of the leader.
    pub fn watches_leader(&self) -> bool {
        let Arrangement::Script(lines) = &self.arrangement else {
            return false;
        };
        lines
            .iter()
            .any(|line| line.on == Some(Trigger::LeaderChange))
    }

    /// Checks whether the schedule is possible in a run of this length.
    pub fn check(&self, faults: &Faults, run: Duration) -> Result<(), BadSchedule> {
        self.quiet.check()?;
        match &self.arrangement {
            Arrangement::Overlapping | Arrangement::OneAtATime => Ok(()),
            Arrangement::Mix { weights, .. } => {
                let named = |kind: &&Kind| faults.0.iter().all(|t| t.fault.kind() != **kind);
                match weights.keys().find(named) {
                    Some(kind) => Err(BadSchedule::NotAFault(*kind)),
                    None => self.program(faults, run, 0).map(drop),
                }
            }
            Arrangement::Sequence { .. } => self.program(faults, run, 0).map(drop),
            Arrangement::Search(_) if !self.quiet.is_none() => Err(BadSchedule::Search(
                "it waits for the system after each round, and cannot be combined with `quiet`"
                    .to_owned(),
            )),
            Arrangement::Search(search) => search.check().map_err(BadSchedule::Search),
            Arrangement::Script(_) if !self.quiet.is_none() => Err(BadSchedule::QuietScript),
            Arrangement::Script(_) => self.program(faults, run, 0).map(drop),
        }
    }

    /// Returns the tracks of a mix, a sequence or a script.
    pub(super) fn program(
        &self,
        faults: &Faults,
        run: Duration,
        seed: u64,
    ) -> Result<Vec<Track>, BadSchedule> {
        match &self.arrangement {
            Arrangement::Overlapping | Arrangement::OneAtATime | Arrangement::Search(_) => {
                Ok(Vec::new())
            }
            Arrangement::Mix {
                weights,
                every,
                lasting,
            } => mix(faults, weights, *every, *lasting, run).map(|(source, every)| {
                let first = first_of_many(&every, seed);
                vec![Track::starting(source, seed, first)]
            }),
            Arrangement::Sequence { steps, repeat } => {
                let (source, first) = sequence(steps, *repeat)?;
                Ok(vec![Track::starting(source, seed, first)])
            }
            Arrangement::Script(lines) => script(lines, run, seed),
        }
    }
}

/// Returns a copy of `fault`. If `fault` has no options, the copy gets those of the first fault of the same kind in `faults`.
fn defined(fault: &FaultSpec, faults: &Faults) -> FaultSpec {
    if *fault != FaultSpec::of(fault.kind()) {
        return fault.clone();
    }
    let said = faults.0.iter().find(|t| t.fault.kind() == fault.kind());
    said.map_or_else(|| fault.clone(), |track| track.fault.clone())
}

fn mix(
    faults: &Faults,
    weights: &BTreeMap<Kind, u32>,
    every: Option<TimeRange>,
    lasting: Option<TimeRange>,
    run: Duration,
) -> Result<(Source, TimeRange), BadSchedule> {
    let mut drawn = Vec::new();
    let mut pace = every;
    for track in &faults.0 {
        let weight = match weights.is_empty() {
            true => 1,
            false => weights
                .get(&track.fault.kind())
                .copied()
                .unwrap_or_default(),
        };
        if weight == 0 {
            continue;
        }
        let own = TrackSpec {
            every: every.or(track.every),
            lasting: track.lasting.or(lasting),
            ..track.clone()
        };
        let (every, lasting) = own.timing(run)?;
        // By default, the time between injections is the longest `every` of all faults in the mix.
        pace = match pace {
            Some(pace) if pace.max >= every.max => Some(pace),
            _ => Some(every),
        };
        drawn.push((weight, track.fault.clone(), lasting));
    }
    let every = pace.filter(|_| !drawn.is_empty());
    let every = every.ok_or(BadSchedule::NoWeight)?;
    Ok((
        Source::Mix {
            faults: drawn,
            every,
        },
        every,
    ))
}

fn sequence(lines: &[Line], repeat: bool) -> Result<(Source, Nanos), BadSchedule> {
    let mut steps: Vec<Step> = Vec::new();
    let mut first = TimeRange::exactly(Duration::ZERO);
    for (i, line) in lines.iter().enumerate() {
        let bad = |why: &str| bad_line("sequence", i, why);
        let own = Line {
            inject: line.inject.clone(),
            lasting: line.lasting,
            rest: line.rest,
            ..Line::default()
        };
        match line {
            line if *line != own => {
                return Err(bad("a line may only have `inject` and `for`, or `rest`"));
            }
            Line {
                inject: Some(fault),
                lasting: Some(lasting),
                rest: None,
                ..
            } => steps.push(Step {
                fault: fault.clone(),
                lasting: *lasting,
                rest: TimeRange::exactly(Duration::ZERO),
            }),
            Line {
                rest: Some(rest),
                inject: None,
                lasting: None,
                ..
            } => {
                let before = steps.last_mut().map_or(&mut first, |step| &mut step.rest);
                *before = sum(before, rest);
            }
            Line {
                inject: Some(_),
                rest: Some(_),
                ..
            } => return Err(bad("`rest` needs a line of its own")),
            Line {
                inject: Some(_), ..
            } => return Err(bad("the duration is missing: add `for: 5s`")),
            _ => {
                return Err(bad("a line needs either a fault to inject or a `rest`"));
            }
        }
    }
    let Some(last) = steps.last_mut() else {
        return Err(bad_line(
            "sequence",
            0,
            "the sequence has no fault to inject",
        ));
    };
    if repeat {
        last.rest = sum(&last.rest, &first);
    }
    // A `rest` before the first fault does not get a random length: it always lasts the minimum of its range.
    let first = Nanos(first.min.as_nanos() as u64);
    Ok((Source::Sequence { steps, repeat }, first))
}

fn sum(a: &TimeRange, b: &TimeRange) -> TimeRange {
    TimeRange {
        min: a.min + b.min,
        max: a.max + b.max,
    }
}

fn script(lines: &[Line], run: Duration, seed: u64) -> Result<Vec<Track>, BadSchedule> {
    let mut tracks = Vec::new();
    for (i, line) in lines.iter().enumerate() {
        let bad = |why: &str| bad_line("script", i, why);
        if line.rest.is_some() {
            return Err(bad(
                "`rest` belongs to a sequence; a script uses exact times",
            ));
        }
        if let Some(at) = line.at
            && at.0 >= run
        {
            let why = format!("{at} is not within the run, which lasts {}", Time(run));
            return Err(bad(&why));
        }
        let seed = seed ^ (i as u64 + 1).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        match (line.at, line.on, &line.inject, &line.heal) {
            (Some(at), None, Some(fault), None) => {
                if line.after.is_some() || line.times.is_some() {
                    return Err(bad("`after` and `times` can only be used with `on`"));
                }
                let source = Source::Once(TimedFault {
                    fault: fault.clone(),
                    lasting: line
                        .lasting
                        .or_else(|| healed_by(lines, i, at, fault.kind())),
                    seed: line.seed,
                    among: line.among.clone(),
                });
                let at = Nanos(at.0.as_nanos() as u64);
                tracks.push(Track::starting(source, seed, at));
            }
            (at, Some(trigger), Some(fault), None) if at.is_none() || trigger.cue().is_some() => {
                let Some(lasting) = line.lasting else {
                    return Err(bad("the duration is missing: add `for: 5s`"));
                };
                if trigger.cue().is_some() && line.at.unwrap_or_default().0 + lasting.min > run {
                    return Err(bad(&format!(
                        "the fault cannot end within the run, which lasts {}",
                        Time(run)
                    )));
                }
                let source = Source::On {
                    trigger,
                    delay: line.after.unwrap_or_default().0,
                    times: line.times.unwrap_or(1),
                    fault: fault.clone(),
                    lasting,
                    seed: line.seed.filter(|_| trigger.cue().is_some()),
                };
                let at = Nanos(at.unwrap_or_default().0.as_nanos() as u64);
                tracks.push(Track::starting(source, seed, at));
            }
            (Some(at), None, None, Some(word)) => {
                if word != "all" {
                    word.parse::<Kind>()?;
                }
                let before = lines[..i].iter().any(|earlier| {
                    let kind = earlier.inject.as_ref().map(FaultSpec::kind);
                    let named = kind.is_some_and(|k| word == "all" || k.word() == word);
                    named && earlier.lasting.is_none() && earlier.at.is_some_and(|t| t < at)
                });
                if !before {
                    return Err(bad(&format!("`heal: {word}` has no earlier fault to heal")));
                }
            }
            _ => {
                return Err(bad(
                    "a line needs `at` with `inject` or `heal`, or `on` with `inject`",
                ));
            }
        }
    }
    Ok(tracks)
}

/// Returns how long a fault lasts until a later line heals it.
fn healed_by(lines: &[Line], after: usize, from: Time, kind: Kind) -> Option<TimeRange> {
    let heals = |line: &&Line| {
        let word = line.heal.as_deref();
        word.is_some_and(|word| word == "all" || word == kind.word())
    };
    let times = lines[after..].iter().filter(heals).filter_map(|l| l.at);
    let first = times.filter(|at| *at > from).min()?;
    Some(TimeRange::exactly(first.0 - from.0))
}

fn bad_line(part: &'static str, at: usize, why: &str) -> BadSchedule {
    BadSchedule::Line {
        part,
        line: at + 1,
        why: why.to_owned(),
    }
}

/// Reads a single fault. It is either a word, such as `kill@leader`, or a map with one entry, such as `{ kill: { at: leader } }`.
fn read_one<'de, D: Deserializer<'de>>(from: D) -> Result<Option<FaultSpec>, D::Error> {
    let Faults(mut tracks) = Faults::deserialize(from)?;
    match (tracks.pop(), tracks.is_empty()) {
        (Some(track), true) if track.every.is_none() && track.lasting.is_none() => {
            Ok(Some(track.fault))
        }
        (Some(track), true) => Err(de::Error::custom(format!(
            "{}: `every` and `for` go next to `inject`, not inside it",
            track.fault.kind()
        ))),
        _ => Err(de::Error::custom(
            "write one fault per line: kill@leader, or { kill: { at: leader } }",
        )),
    }
}

fn write_one<S: Serializer>(fault: &Option<FaultSpec>, to: S) -> Result<S::Ok, S::Error> {
    let tracks = fault.iter().map(|fault| {
        let mut track = TrackSpec::of(fault.kind());
        track.fault = fault.clone();
        track
    });
    Faults(tracks.collect()).serialize(to)
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Written {
    mode: Option<Word>,
    mix: Option<Weights>,
    every: Option<TimeRange>,
    r#for: Option<TimeRange>,
    sequence: Option<Vec<Line>>,
    repeat: Option<bool>,
    script: Option<Vec<Line>>,
    #[serde(default, deserialize_with = "read_search")]
    search: Option<Search>,
    #[serde(default)]
    quiet: Quiet,
}

/// Reads the options of a search. The key alone asks for a search with the default options.
fn read_search<'de, D: Deserializer<'de>>(from: D) -> Result<Option<Search>, D::Error> {
    Ok(Some(Option::deserialize(from)?.unwrap_or_default()))
}

#[derive(Deserialize, Clone, Copy)]
#[serde(rename_all = "kebab-case")]
enum Word {
    Overlapping,
    OneAtATime,
    Mix,
    Search,
}

#[derive(Deserialize)]
#[serde(
    untagged,
    expecting = "expected weights such as { partition: 3, kill: 1 }, or the word `even`"
)]
enum Weights {
    Even(Even),
    Of(BTreeMap<Kind, u32>),
}

#[derive(Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Even {
    Even,
}

impl Written {
    fn arrangement(&mut self) -> Result<Arrangement, BadSchedule> {
        let parts = [
            ("mode", self.mode.is_some()),
            ("mix", self.mix.is_some()),
            ("sequence", self.sequence.is_some()),
            ("script", self.script.is_some()),
            ("search", self.search.is_some()),
        ];
        let mut said = parts
            .iter()
            .filter(|(_, said)| *said)
            .map(|(name, _)| *name);
        if let (Some(one), Some(other)) = (said.next(), said.next()) {
            return Err(BadSchedule::Both(one, other));
        }
        let mixed = self.mix.is_some() || matches!(self.mode, Some(Word::Mix));
        for (key, said) in [
            ("every", self.every.is_some()),
            ("for", self.r#for.is_some()),
        ] {
            if said && !mixed {
                return Err(BadSchedule::Misplaced(key, "mix"));
            }
        }
        if self.repeat.is_some() && self.sequence.is_none() {
            return Err(BadSchedule::Misplaced("repeat", "sequence"));
        }
        if let Some(search) = self.search.take() {
            return Ok(Arrangement::Search(search));
        }
        let mix = |weights, said: &Self| Arrangement::Mix {
            weights,
            every: said.every,
            lasting: said.r#for,
        };
        Ok(
            match (self.sequence.take(), self.script.take(), self.mix.take()) {
                (Some(steps), ..) => Arrangement::Sequence {
                    steps,
                    repeat: self.repeat.unwrap_or_default(),
                },
                (_, Some(lines), _) => Arrangement::Script(lines),
                (.., Some(Weights::Of(weights))) => mix(weights, self),
                (.., Some(Weights::Even(Even::Even))) => mix(BTreeMap::new(), self),
                (.., None) => match self.mode {
                    None | Some(Word::Overlapping) => Arrangement::Overlapping,
                    Some(Word::OneAtATime) => Arrangement::OneAtATime,
                    Some(Word::Mix) => mix(BTreeMap::new(), self),
                    Some(Word::Search) => Arrangement::Search(Search::default()),
                },
            },
        )
    }
}

impl<'de> Deserialize<'de> for ScheduleSpec {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        struct Visitor;
        impl<'de> de::Visitor<'de> for Visitor {
            type Value = ScheduleSpec;
            fn expecting(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.write_str("a schedule: overlapping, one-at-a-time, mix, search, or a map with mix, sequence, script or search")
            }
            fn visit_str<E: de::Error>(self, word: &str) -> Result<ScheduleSpec, E> {
                let word = Word::deserialize(de::value::StrDeserializer::new(word))?;
                self.finish(Written {
                    mode: Some(word),
                    mix: None,
                    every: None,
                    r#for: None,
                    sequence: None,
                    repeat: None,
                    script: None,
                    search: None,
                    quiet: Quiet::default(),
                })
            }
            fn visit_map<A: de::MapAccess<'de>>(self, map: A) -> Result<ScheduleSpec, A::Error> {
                self.finish(Written::deserialize(
                    de::value::MapAccessDeserializer::new(map),
                )?)
            }
        }
        impl Visitor {
            fn finish<E: de::Error>(self, mut written: Written) -> Result<ScheduleSpec, E> {
                Ok(ScheduleSpec {
                    arrangement: written.arrangement().map_err(E::custom)?,
                    quiet: written.quiet,
                })
            }
        }
        from.deserialize_any(Visitor)
    }
}
