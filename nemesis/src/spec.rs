//! The faults that a user requests. On the command line, they are a list of words: `partition,kill@leader,pause`. In YAML, they
//! are the same list, or a map with options. `+` also joins faults, as in `partition+kill`.
//!
//! ```yaml
//! faults:
//!   partition: { every: 20s, for: 5s..15s, at: [minority, ring, leader], clients: true }
//!   kill:      { every: 30s, for: 3s, at: one }
//!   pause:
//! ```
//!
//! `at` lists the possible targets, and each injection chooses one. A target is a keyword, such as `leader`, or else the name of
//! a node. To target several nodes at once, write `n1+n2` or the nested list `[n1, n2]`.

use std::{fmt, str::FromStr, time::Duration};

use files::duration::TimeRange;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de, ser::SerializeMap};

use crate::{FaultSpec, Kind, body::Timing};

/// An error in a list of faults.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum BadSpec {
    /// The word is not a fault.
    #[error(
        "unknown fault {word:?}{}: the faults are {}. A fault of your own is an admin operation with `run`, `undo` and `look` in an adapter; \
         name it as in `faults: {{ maintenance: {{ chore: NAME }} }}`",
        meant(.nearest),
        known()
    )]
    Unknown {
        /// The word.
        word: String,
        /// The fault with the most similar name.
        nearest: Option<Kind>,
    },
    /// The same fault appears twice.
    #[error("{0} is named twice: give it one `at` list instead")]
    Twice(Kind),
    /// There is no target after `kill@`.
    #[error("{0}@ names no node: write {0}@leader or {0}@n1+n2")]
    Nowhere(Kind),
    /// A target such as `@leader` was given for a fault that takes no target.
    #[error("{0} cannot be aimed at particular nodes: write {0} without @")]
    NoPlaces(Kind),
    /// The timing is impossible.
    #[error(
        "{kind}: every {every} for {lasting} leaves no time between two faults: make `every` longer than `for`"
    )]
    NoRest {
        /// The kind of the fault.
        kind: Kind,
        /// The time from one injection to the next.
        every: TimeRange,
        /// How long each injection lasts.
        lasting: TimeRange,
    },
}

fn known() -> String {
    let words: Vec<_> = Kind::ALL.iter().map(|kind| kind.word()).collect();
    match words.split_last() {
        Some((last, others)) => format!("{} and {last}", others.join(", ")),
        None => String::new(),
    }
}

fn meant(nearest: &Option<Kind>) -> String {
    nearest.map_or_else(String::new, |kind| format!(", did you mean {kind}?"))
}

impl BadSpec {
    pub(crate) fn unknown(word: &str) -> Self {
        let nearest = Kind::ALL
            .iter()
            .map(|kind| (strsim::damerau_levenshtein(word, kind.word()), *kind))
            .filter(|(distance, _)| *distance <= 2)
            .min_by_key(|(distance, _)| *distance)
            .map(|(_, kind)| kind);
        Self::Unknown {
            word: word.to_owned(),
            nearest,
        }
    }
}

/// A fault with its timing.
#[derive(Debug, Clone, PartialEq)]
pub struct TrackSpec {
    /// The fault, with its possible targets and its options.
    pub fault: FaultSpec,
    /// The time from one injection to the next. The default depends on the length of the run.
    pub every: Option<TimeRange>,
    /// How long each injection lasts. The default depends on `every`.
    pub lasting: Option<TimeRange>,
    /// Whether the run may go ahead without this fault if the fault is impossible on the cluster.
    pub optional: bool,
}

/// All faults of a run. Each has its own track: a schedule of injections.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Faults(pub Vec<TrackSpec>);

impl TrackSpec {
    /// Returns a fault of this kind with default options.
    pub fn of(kind: Kind) -> Self {
        Self {
            fault: FaultSpec::of(kind),
            every: None,
            lasting: None,
            optional: false,
        }
    }

    /// Adds `at` to the possible targets of the fault. Does nothing if `at` is `None`.
    fn strike(&mut self, at: Option<&str>) -> Result<(), BadSpec> {
        let kind = self.fault.kind();
        match at {
            None => Ok(()),
            Some("") => Err(BadSpec::Nowhere(kind)),
            Some(at) => match self.fault.fault_mut().aim(at) {
                true => Ok(()),
                false => Err(BadSpec::NoPlaces(kind)),
            },
        }
    }

    /// Returns the time between injections and the duration of each injection, for a run of length `run`. By default, a fault is
    /// injected about five times per run, but injections are never more than 30 seconds apart. Each injection lasts a third to a
    /// half of the time between injections, so that the cluster can recover.
    ///
    /// If the user sets neither `every` nor `for`, injections are at least two seconds apart. This leaves time to verify that a
    /// partition has cut a link: the probe needs up to a second to time out.
    pub fn timing(&self, run: Duration) -> Result<(TimeRange, TimeRange), BadSpec> {
        let every = self.every.unwrap_or_else(|| match self.lasting {
            Some(lasting) => TimeRange::exactly((lasting.max * 2).max(run / 5)),
            None => {
                TimeRange::exactly((run / 5).clamp(Duration::from_secs(2), Duration::from_secs(30)))
            }
        });
        let lasting = self.lasting.unwrap_or_else(|| TimeRange {
            min: every.min / 3,
            max: every.min / 2,
        });
        if every.max.is_zero() || lasting.min >= every.max {
            return Err(BadSpec::NoRest {
                kind: self.fault.kind(),
                every,
                lasting,
            });
        }
        Ok((every, lasting))
    }
}

impl FromStr for TrackSpec {
    type Err = BadSpec;

    fn from_str(text: &str) -> Result<Self, BadSpec> {
        let (kind, at) = match text.trim().split_once('@') {
            None => (text.trim(), None),
            Some((kind, at)) => (kind.trim(), Some(at.trim())),
        };
        let kind: Kind = kind.parse()?;
        let mut track = Self::of(kind);
        track.strike(at)?;
        Ok(track)
    }
}

impl Faults {
    /// Makes a list from tracks. Fails if a kind of fault appears twice.
    pub(crate) fn new(tracks: Vec<TrackSpec>) -> Result<Self, BadSpec> {
        for (i, track) in tracks.iter().enumerate() {
            let kind = track.fault.kind();
            if tracks[..i].iter().any(|t| t.fault.kind() == kind) {
                return Err(BadSpec::Twice(kind));
            }
        }
        Ok(Self(tracks))
    }
    /// Returns a list with one fault of each kind. Faults that are impossible on the cluster are left out later.
    pub fn all() -> Self {
        let optional = |kind: &Kind| TrackSpec {
            optional: true,
            ..TrackSpec::of(*kind)
        };
        Self(Kind::ALL.iter().map(optional).collect())
    }
    /// Returns the name of the list: `partition+kill`, or `all`, or `none`.
    pub fn name(&self) -> String {
        if self.0.is_empty() {
            return "none".to_owned();
        }
        if self.0.iter().all(|track| track.optional) {
            return "all".to_owned();
        }
        let words: Vec<_> = self.kinds().iter().map(|kind| kind.word()).collect();
        words.join("+")
    }
    /// Splits a list of faults at `+`. Node names are also joined by `+`, so after an `@`, a part that names no fault counts as
    /// one more node. For example, `kill@n1+n2+pause` gives `kill@n1+n2` and `pause`.
    pub fn words(text: &str) -> Vec<String> {
        let mut words: Vec<String> = Vec::new();
        for part in text.split('+').map(str::trim) {
            let kind = part.split('@').next().unwrap_or_default().trim();
            match words.last_mut() {
                Some(last) if kind.parse::<Kind>().is_err() && last.contains('@') => {
                    last.push('+');
                    last.push_str(part);
                }
                _ => words.push(part.to_owned()),
            }
        }
        words
    }
    /// Returns the kinds of the faults, each once, in their order.
    pub fn kinds(&self) -> Vec<Kind> {
        let mut kinds: Vec<Kind> = Vec::new();
        for track in &self.0 {
            let kind = track.fault.kind();
            if !kinds.contains(&kind) {
                kinds.push(kind);
            }
        }
        kinds
    }
}

/// Parses `partition,kill@leader`, `partition+kill@leader`, `all`, or `none`.
impl FromStr for Faults {
    type Err = BadSpec;

    fn from_str(text: &str) -> Result<Self, BadSpec> {
        match text.trim() {
            "" | "none" => return Ok(Self::default()),
            "all" => return Ok(Self::all()),
            _ => {}
        }
        let words = text.split(',').flat_map(Self::words);
        Self::new(words.map(|word| word.parse()).collect::<Result<_, _>>()?)
    }
}

/// Serializes the faults as the map that a configuration uses, with all options of each track.
impl Serialize for Faults {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        let mut map = to.serialize_map(Some(self.0.len()))?;
        for track in &self.0 {
            let timing = Timing {
                every: track.every,
                lasting: track.lasting,
            };
            track.fault.write(timing, &mut map)?;
        }
        map.end()
    }
}

impl<'de> Deserialize<'de> for Faults {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        from.deserialize_any(FaultsVisitor)
    }
}

struct FaultsVisitor;

impl<'de> de::Visitor<'de> for FaultsVisitor {
    type Value = Faults;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("faults: a list such as [partition, kill], or a map such as { kill: { every: 20s, for: 5s } }")
    }
    fn visit_str<E: de::Error>(self, text: &str) -> Result<Faults, E> {
        text.parse().map_err(E::custom)
    }
    fn visit_unit<E: de::Error>(self) -> Result<Faults, E> {
        Ok(Faults::default())
    }
    fn visit_seq<A: de::SeqAccess<'de>>(self, mut seq: A) -> Result<Faults, A::Error> {
        let mut tracks = Vec::new();
        while let Some(word) = seq.next_element::<String>()? {
            tracks.push(word.parse().map_err(de::Error::custom)?);
        }
        Faults::new(tracks).map_err(de::Error::custom)
    }
    fn visit_map<A: de::MapAccess<'de>>(self, mut map: A) -> Result<Faults, A::Error> {
        let mut tracks = Vec::new();
        while let Some(word) = map.next_key::<String>()? {
            let mut track: TrackSpec = word.parse().map_err(de::Error::custom)?;
            let (fault, Timing { every, lasting }) = FaultSpec::read(track.fault.kind(), &mut map)?;
            track.fault = fault;
            if track.fault.fault().places().is_empty() {
                let at = word.split_once('@').map(|(_, at)| at.trim());
                track.strike(at).map_err(de::Error::custom)?;
            }
            track.every = every;
            track.lasting = lasting;
            if every.is_some() && lasting.is_some() {
                // If both times are set, the length of the run does not matter.
                track.timing(Duration::ZERO).map_err(de::Error::custom)?;
            }
            tracks.push(track);
        }
        Faults::new(tracks).map_err(de::Error::custom)
    }
}
