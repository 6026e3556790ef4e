//! The schedule `story`: one step after the other, without steady load. Many bugs need no timing, only an order of events with few writes
//! between them.
//!
//! `step` has the language, `cast` knows the state of each node, `walk` draws steps, and `teller` carries them out.

mod cast;
mod step;
mod teller;
#[cfg(test)]
mod tests;
mod walk;

use std::path::PathBuf;

use serde::{
    Deserialize, Deserializer,
    de::{
        self,
        value::{MapAccessDeserializer, SeqAccessDeserializer},
    },
};

pub use self::{
    step::{Role, Step, Verb},
    teller::{Teller, Told},
};
use crate::{FaultSpec, Faults, Kind, TrackSpec};

/// The kinds of fault that the steps of a story use.
pub const KINDS: [Kind; 6] = [
    Kind::Terminate,
    Kind::Kill,
    Kind::Partition,
    Kind::Maintenance,
    Kind::Membership,
    Kind::MoveLeader,
];

/// The value of `schedule: story`.
#[derive(Debug, Clone, PartialEq)]
#[non_exhaustive]
pub enum Story {
    /// These steps, in their order.
    Written(Vec<Step>),
    /// Steps that are drawn one by one.
    Drawn(Walk),
}

/// The options of a story that is drawn.
#[derive(Debug, Clone, PartialEq, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct Walk {
    /// The largest number of steps.
    pub steps: u32,
    /// Whether the system promises to take writes whenever a majority of its nodes runs and is connected.
    pub majority: bool,
    /// A file with the [`Coverage`](crate::Coverage) of earlier stories. It is only read, and need not exist.
    pub memory: Option<PathBuf>,
}

impl Default for Walk {
    fn default() -> Self {
        Self {
            steps: 80,
            majority: false,
            memory: None,
        }
    }
}

impl Story {
    /// Replaces `faults` with those that a written story injects, because the preflight checks must cover these and no others.
    pub fn settle(&self, faults: &mut Faults) {
        let Self::Written(steps) = self else {
            return;
        };
        let mut tracks: Vec<TrackSpec> = Vec::new();
        for fault in steps.iter().filter_map(|step| step.fault(faults)) {
            if tracks.iter().all(|track| track.fault != fault) {
                let usual = TrackSpec::of(fault.kind());
                tracks.push(TrackSpec { fault, ..usual });
            }
        }
        faults.0 = tracks;
    }
}

/// Returns the fault of this kind, with the options that the user gave it.
fn defined(kind: Kind, faults: &Faults) -> FaultSpec {
    let said = faults.0.iter().find(|track| track.fault.kind() == kind);
    said.map_or_else(|| FaultSpec::of(kind), |track| track.fault.clone())
}

impl<'de> Deserialize<'de> for Story {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        struct Visitor;
        impl<'de> de::Visitor<'de> for Visitor {
            type Value = Story;
            fn expecting(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.write_str("a list of steps, or a map with steps, majority or memory")
            }
            fn visit_unit<E: de::Error>(self) -> Result<Story, E> {
                Ok(Story::Drawn(Walk::default()))
            }
            fn visit_seq<A: de::SeqAccess<'de>>(self, list: A) -> Result<Story, A::Error> {
                Vec::deserialize(SeqAccessDeserializer::new(list)).map(Story::Written)
            }
            fn visit_map<A: de::MapAccess<'de>>(self, map: A) -> Result<Story, A::Error> {
                Walk::deserialize(MapAccessDeserializer::new(map)).map(Story::Drawn)
            }
        }
        from.deserialize_any(Visitor)
    }
}
