//! The value of `schedule:`. It is a schedule of faults under load, or `crashes`, `story` or `sweep`.

use std::{collections::BTreeMap, ops::Deref, path::PathBuf, time::Duration};

use nemesis::{
    Filesystem, Kind, ScheduleSpec, Time,
    story::{KINDS, Story, Walk},
};
use serde::{
    Deserialize, Deserializer,
    de::{self, DeserializeSeed, IntoDeserializer as _, MapAccess, value::MapAccessDeserializer},
};

use super::{Config, LabChoice};
use crate::registry;

/// The word and the key that ask for crash states.
pub(crate) const CRASHES: &str = "crashes";
/// The same for a story.
pub(crate) const STORY: &str = "story";
/// The key that asks for a sweep.
pub(crate) const SWEEP: &str = "sweep";
const WORDS: &[&str] = &[
    "overlapping",
    "one-at-a-time",
    "mix",
    "search",
    CRASHES,
    STORY,
];

/// The values that a sweep gives each of the clients' options.
pub(crate) type Sweep = BTreeMap<String, Vec<serde_yaml::Value>>;

/// A schedule.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct Schedule {
    /// The order and times of live faults.
    pub(crate) live: ScheduleSpec,
    /// If set, no fault is injected live. A short run is recorded, and the servers start on what a crash could have left of it.
    pub(crate) crashes: Option<Crashes>,
    /// If set, there is no steady load. Calls and faults come one after the other.
    pub(crate) story: Option<Story>,
    /// If set, there are no faults, and the workload runs once for each combination of these values.
    pub(crate) sweep: Option<Sweep>,
}

/// The options of `schedule: crashes`.
#[derive(Debug, Clone, PartialEq, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Crashes {
    /// How long the clients work in the recording, besides the chores and the restart.
    pub(crate) record: Time,
    /// The number of labs. By default, labs are added while processors are idle.
    pub(crate) labs: Option<std::num::NonZeroUsize>,
    /// Ends the run when so many states of each class were tried.
    pub(crate) rounds: Option<std::num::NonZeroU32>,
    /// The folder of a run. Only its state is tried, and nothing is recorded.
    pub(crate) state: Option<PathBuf>,
}

impl Default for Crashes {
    fn default() -> Self {
        Self {
            record: Time(Duration::from_millis(1500)),
            labs: None,
            rounds: None,
            state: None,
        }
    }
}

impl Deref for Schedule {
    type Target = ScheduleSpec;

    fn deref(&self) -> &ScheduleSpec {
        &self.live
    }
}

impl Schedule {
    fn live(live: ScheduleSpec) -> Self {
        Self {
            live,
            ..Self::default()
        }
    }
}

impl Config {
    /// Returns the key of a value that does not fit the schedule, and the reason.
    pub(super) fn misfit(&self) -> Option<(&'static str, String)> {
        let Schedule {
            crashes,
            story,
            sweep,
            ..
        } = &self.schedule;
        let kinds = self.faults.kinds();
        let has_only = |allowed: &[Kind]| kinds.iter().all(|kind| allowed.contains(kind));
        let lab = self
            .cluster
            .lab
            .as_ref()
            .filter(|_| self.cluster.supervised.is_none());
        let (path, why) = if crashes.is_some() {
            if kinds.is_empty() || !has_only(&[Kind::Kill, Kind::LoseUnsynced]) {
                ("faults", "the schedule `crashes` takes kill, lose-unsynced or both, and does all chores by itself".to_owned())
            } else if !matches!(lab, Some(LabChoice::Nodes(_))) {
                (
                    "schedule",
                    "`crashes` needs a lab of its own, whose nodes share one clock; add --lab 1"
                        .to_owned(),
                )
            } else if self.run.filesystem != Filesystem::Simulated {
                (
                    "run.filesystem",
                    "the schedule `crashes` builds its states with the simulated disk".to_owned(),
                )
            } else {
                return None;
            }
        } else if story.is_some() {
            let workload = subject::named(self.workload.0).ok()?.workload?;
            if !has_only(&KINDS) {
                (
                    "faults",
                    format!("a story takes only {}", KINDS.map(Kind::word).join(", ")),
                )
            } else if !workload.driven.can_be_read() {
                (
                    "workload",
                    format!(
                        "a story reads all data after each step, which {} cannot; use register, set-full or list-append",
                        self.workload.0
                    ),
                )
            } else {
                return None;
            }
        } else {
            let own = registry::find(&self.target.adapter)?.client_options();
            let is_wrong = |(name, values): &(&String, &Vec<_>)| {
                !own.contains(&name.as_str()) || values.is_empty()
            };
            let sweep = sweep.as_ref()?;
            if own.is_empty() {
                (
                    "schedule",
                    "this target has no options of clients that a sweep could vary".to_owned(),
                )
            } else if let Some((name, _)) = sweep.iter().find(is_wrong) {
                (
                    "schedule",
                    format!(
                        "sweep: `{name}` must be one of {}, with a list of values",
                        own.join(", ")
                    ),
                )
            } else if lab != Some(&LabChoice::Nodes(1)) || self.cluster.compose.is_some() {
                (
                    "schedule",
                    "a sweep drops the tables of one server that schism starts; add --lab 1, without a Compose file"
                        .to_owned(),
                )
            } else if !kinds.is_empty() {
                ("faults", "a sweep has no faults".to_owned())
            } else {
                return None;
            }
        };
        Some((path, why))
    }
}

/// A map whose first key has been read.
struct Begun<A>(Option<String>, A);

impl<'de, A: MapAccess<'de>> MapAccess<'de> for Begun<A> {
    type Error = A::Error;

    fn next_key_seed<K: DeserializeSeed<'de>>(
        &mut self,
        seed: K,
    ) -> Result<Option<K::Value>, A::Error> {
        match self.0.take() {
            Some(first) => seed.deserialize(first.into_deserializer()).map(Some),
            None => self.1.next_key_seed(seed),
        }
    }

    fn next_value_seed<V: DeserializeSeed<'de>>(&mut self, seed: V) -> Result<V::Value, A::Error> {
        self.1.next_value_seed(seed)
    }
}

impl<'de> Deserialize<'de> for Schedule {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        struct Visitor;
        impl<'de> de::Visitor<'de> for Visitor {
            type Value = Schedule;
            fn expecting(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                write!(
                    f,
                    "a schedule: {}, or a map with mix, sequence, script, search, crashes, story or sweep",
                    WORDS.join(", ")
                )
            }
            fn visit_str<E: de::Error>(self, word: &str) -> Result<Schedule, E> {
                let mut schedule = Schedule::default();
                match word {
                    CRASHES => schedule.crashes = Some(Crashes::default()),
                    STORY => schedule.story = Some(Story::Drawn(Walk::default())),
                    _ if WORDS.contains(&word) => {
                        schedule.live = ScheduleSpec::deserialize(word.into_deserializer())?
                    }
                    _ => return Err(E::unknown_variant(word, WORDS)),
                }
                Ok(schedule)
            }
            fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Schedule, A::Error> {
                let mut schedule = Schedule::default();
                let Some(first) = map.next_key::<String>()? else {
                    return Ok(schedule);
                };
                match first.as_str() {
                    CRASHES => {
                        schedule.crashes = Some(map.next_value::<Option<_>>()?.unwrap_or_default())
                    }
                    STORY => schedule.story = Some(map.next_value()?),
                    SWEEP => schedule.sweep = Some(map.next_value()?),
                    _ => {
                        let whole = MapAccessDeserializer::new(Begun(Some(first), map));
                        return ScheduleSpec::deserialize(whole).map(Schedule::live);
                    }
                }
                match map.next_key::<String>()? {
                    Some(other) => Err(de::Error::custom(format!(
                        "{first} and {other} cannot be combined"
                    ))),
                    None => Ok(schedule),
                }
            }
        }
        from.deserialize_any(Visitor)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn crashes_are_a_word_or_a_map_and_other_schedules_read_as_before() {
        let read = |text| serde_yaml::from_str::<Schedule>(text).map_err(|e| e.to_string());
        assert_eq!(read("crashes"), read("crashes:"));
        assert_eq!(
            read("crashes: { rounds: 2 }")
                .unwrap()
                .crashes
                .unwrap()
                .rounds,
            2.try_into().ok()
        );
        for text in ["mix", "{}", "{ mix: even, every: 5s }"] {
            assert_eq!(
                read(text),
                Ok(Schedule::live(serde_yaml::from_str(text).unwrap()))
            );
        }
        for (text, said) in [
            ("crash", "`crashes`"),
            ("crashes: { labs: 0 }", "nonzero"),
            ("{ crashes: {}, search: {} }", "combined"),
            ("story: [halt n1]", "must begin"),
            ("story: { step: 3 }", "`steps`"),
            ("{ sweep: {}, story: [] }", "combined"),
        ] {
            assert!(read(text).unwrap_err().contains(said), "{text}");
        }
    }
}
