//! The value of `schedule:`. It is a schedule of live faults, or `crashes`.

use std::{ops::Deref, path::PathBuf, time::Duration};

use nemesis::{ScheduleSpec, Time};
use serde::{
    Deserialize, Deserializer,
    de::{self, DeserializeSeed, IntoDeserializer as _, MapAccess, value::MapAccessDeserializer},
};

/// The word and the key that ask for crash states.
pub(crate) const CRASHES: &str = "crashes";
const WORDS: &[&str] = &["overlapping", "one-at-a-time", "mix", "search", CRASHES];

/// A schedule.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct Schedule {
    /// The order and times of live faults.
    pub(crate) live: ScheduleSpec,
    /// If set, no fault is injected live. A short run is recorded, and the servers start on what a crash could have left of it.
    pub(crate) crashes: Option<Crashes>,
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
    fn of(crashes: Crashes) -> Self {
        let (live, crashes) = (ScheduleSpec::default(), Some(crashes));
        Self { live, crashes }
    }

    fn live(live: ScheduleSpec) -> Self {
        Self {
            live,
            crashes: None,
        }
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
                    "a schedule: {}, or a map with mix, sequence, script, search or crashes",
                    WORDS.join(", ")
                )
            }
            fn visit_str<E: de::Error>(self, word: &str) -> Result<Schedule, E> {
                match word {
                    CRASHES => Ok(Schedule::of(Crashes::default())),
                    _ if WORDS.contains(&word) => {
                        ScheduleSpec::deserialize(word.into_deserializer()).map(Schedule::live)
                    }
                    _ => Err(E::unknown_variant(word, WORDS)),
                }
            }
            fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Schedule, A::Error> {
                let first = map.next_key::<String>()?;
                match first.as_deref() {
                    None => return Ok(Schedule::default()),
                    Some(CRASHES) => {}
                    Some(_) => {
                        return ScheduleSpec::deserialize(MapAccessDeserializer::new(Begun(
                            first, map,
                        )))
                        .map(Schedule::live);
                    }
                }
                let crashes = map.next_value::<Option<Crashes>>()?.unwrap_or_default();
                match map.next_key::<String>()? {
                    Some(other) => Err(de::Error::custom(format!(
                        "crashes and {other} cannot be combined"
                    ))),
                    None => Ok(Schedule::of(crashes)),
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
        ] {
            assert!(read(text).unwrap_err().contains(said), "{text}");
        }
    }
}
