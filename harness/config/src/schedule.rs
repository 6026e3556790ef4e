//! The value of `schedule:`. It is a schedule of faults under load, or `crashes`, `story` or `sweep`.

use std::{collections::BTreeMap, path::PathBuf, time::Duration};

use cause::Cause;
use clients::command;
use files::duration::Time;
use nemesis::{
    Arrangement, Faults, Filesystem, Kind, Line, ScheduleSpec, Search,
    story::{EPISODE_KINDS, KINDS, Story, Walk},
};
use serde::{
    Deserialize, Deserializer,
    de::{self, DeserializeSeed, IntoDeserializer as _, MapAccess, value::MapAccessDeserializer},
};

use super::{Config, LabChoice};

/// The word and the key that ask for crash states.
pub const CRASHES: &str = "crashes";
/// The same for a story.
pub const STORY: &str = "story";
/// The key that asks for a sweep.
pub const SWEEP: &str = "sweep";
const WORDS: &[&str] = &[
    "overlapping",
    "one-at-a-time",
    "mix",
    "search",
    CRASHES,
    STORY,
];
const KEYS: &[&str] = &[
    "mode", "mix", "every", "for", "sequence", "repeat", "script", "search", "quiet", CRASHES,
    STORY, SWEEP,
];

/// The values that a sweep gives each of the clients' options.
pub type Sweep = BTreeMap<String, Vec<serde_yaml::Value>>;

/// A schedule.
#[derive(Debug, Clone, PartialEq)]
pub enum Schedule {
    /// Faults come while the clients work, by a plan or by a search.
    Live(ScheduleSpec),
    /// There is no steady load. Calls and faults come one after the other.
    Story(Story),
    /// No fault is injected live. A short run is recorded, and the servers start on what a crash could have left of it.
    Crashes(Crashes),
    /// There are no faults, and the workload runs once for each combination of these values.
    Sweep(Sweep),
}

/// The options of `schedule: crashes`.
#[derive(Debug, Clone, PartialEq, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Crashes {
    /// How long the clients work in the recording, besides the chores and the restart.
    pub record: Time,
    /// The number of labs. By default, labs are added while processors are idle.
    pub labs: Option<std::num::NonZeroUsize>,
    /// Ends the run when so many states of each class were tried.
    pub rounds: Option<std::num::NonZeroU32>,
    /// The folder of a run. Only its state is tried, and nothing is recorded.
    pub state: Option<PathBuf>,
    /// The cause of a bug. Its states come first, and the run ends when it is found.
    pub cause: Option<Cause>,
}

impl Default for Crashes {
    fn default() -> Self {
        Self {
            record: Time(Duration::from_millis(1500)),
            labs: None,
            rounds: None,
            state: None,
            cause: None,
        }
    }
}

impl Default for Schedule {
    fn default() -> Self {
        Self::Live(ScheduleSpec::default())
    }
}

impl Schedule {
    /// Returns the order and times of the faults, if they come under load.
    pub fn live(&self) -> Option<&ScheduleSpec> {
        match self {
            Self::Live(spec) => Some(spec),
            _ => None,
        }
    }

    /// Returns the lines of a script.
    pub fn script(&self) -> Option<&[Line]> {
        match &self.live()?.arrangement {
            Arrangement::Script(lines) => Some(lines),
            _ => None,
        }
    }

    /// Returns the options of a search.
    pub fn search(&self) -> Option<&Search> {
        match &self.live()?.arrangement {
            Arrangement::Search(options) => Some(options),
            _ => None,
        }
    }

    /// Returns the options of crash states.
    pub fn crashes(&self) -> Option<&Crashes> {
        match self {
            Self::Crashes(options) => Some(options),
            _ => None,
        }
    }

    /// Returns the story.
    pub fn story(&self) -> Option<&Story> {
        match self {
            Self::Story(story) => Some(story),
            _ => None,
        }
    }

    /// Returns whether it is a story in episodes.
    pub fn has_episodes(&self) -> bool {
        self.story().is_some_and(Story::has_episodes)
    }

    /// Returns whether the faults go on after a crash, whatever else is asked for.
    pub fn goes_on(&self) -> bool {
        let moments = self.story().and_then(Story::moments);
        self.search().or(moments).is_some_and(|it| it.goes_on)
    }

    /// Returns whether a crash ends the faults.
    pub fn ends_at_a_crash(&self, fail_fast: bool) -> bool {
        !self.goes_on() && (fail_fast || self.search().is_some() || matches!(self, Self::Story(_)))
    }

    /// Adds the faults that a script or a story names.
    pub(super) fn settle(&mut self, faults: &mut Faults) {
        match self {
            Self::Live(spec) => spec.settle(faults),
            Self::Story(story) => story.settle(faults),
            Self::Crashes(_) | Self::Sweep(_) => {}
        }
    }
}

impl Config {
    /// Returns whether residents run the commands of the nodes.
    pub fn has_residents(&self) -> bool {
        let needs = self.schedule.has_episodes() || self.schedule.crashes().is_some();
        cfg!(feature = "agent") && self.nodes.has_own_lab() && (needs || self.run.residents)
    }

    /// Returns whether faults come so quickly that the residents' word stands for probes, and the ledger stays in memory.
    pub fn is_brisk(&self) -> bool {
        self.has_residents() && self.schedule.has_episodes()
    }

    /// Returns the pace of the servers, unless it is the normal one.
    pub fn pace(&self) -> Option<u64> {
        registry::find(&self.target.adapter)?.pace(&self.target.options)
    }

    /// Returns how long the clients are meant to work in all.
    pub fn duration(&self) -> Duration {
        let turns = |time: Duration, values: &Vec<_>| time.saturating_mul(values.len() as u32);
        match &self.schedule {
            Schedule::Sweep(sweep) => sweep.values().fold(self.run.time.0, turns),
            Schedule::Live(_) | Schedule::Story(_) | Schedule::Crashes(_) => self.run.time.0,
        }
    }

    /// Returns the key of a value that does not fit the schedule, and the reason.
    pub(super) fn misfit(&self) -> Option<(&'static str, String)> {
        let (kinds, time, workload) = (self.faults.kinds(), self.run.time.0, self.workload.0);
        // Beside written steps, `faults` only has their options.
        let is_written = self.schedule.story().and_then(Story::steps).is_some();
        let has_only =
            |allowed: &[Kind]| is_written || kinds.iter().all(|kind| allowed.contains(kind));
        let lab = self
            .cluster
            .lab
            .as_ref()
            .filter(|_| self.cluster.supervised.is_none());
        let bad = |key, why: &str| Some((key, why.to_owned()));
        if self.all_workloads().contains(&command::NAME)
            && let Some((key, why)) =
                command::missing(&self.workloads.of(super::WorkloadName(command::NAME))?)
        {
            return bad(key, why);
        }
        if workload == command::NAME && !matches!(self.schedule, Schedule::Live(_)) {
            return bad(
                "schedule",
                "scenarios, crash states and sweeps send single operations, which the workload command cannot; in a scenario, it can run beside \
                 another, as in register+command",
            );
        }
        match &self.schedule {
            _ if self.run.silent_power && lab.is_none() => bad(
                "run.silent_power",
                "only the nodes of a lab can be made silent; on hosts, the fault `power` is silent by itself",
            ),
            Schedule::Live(spec) => match self.faults.0.iter().find_map(|it| it.timing(time).err())
            {
                Some(e) => bad("faults", &e.to_string()),
                None => bad(
                    "schedule",
                    &spec.check(&self.faults, time).err()?.to_string(),
                ),
            },
            Schedule::Crashes(_)
                if kinds.is_empty() || !has_only(&[Kind::Kill, Kind::LoseUnsynced]) =>
            {
                bad(
                    "faults",
                    "the schedule `crashes` takes kill, lose-unsynced or both, and does all admin operations by itself",
                )
            }
            Schedule::Crashes(_) if !matches!(lab, Some(LabChoice::Nodes(_))) => bad(
                "schedule",
                "`crashes` needs a lab of its own, whose nodes share one clock; add --lab 1",
            ),
            Schedule::Crashes(_) if self.run.filesystem != Filesystem::Simulated => bad(
                "run.filesystem",
                "the schedule `crashes` builds its states with the simulated disk",
            ),
            Schedule::Story(story) if story.takes_any_fault() => None,
            Schedule::Story(story) if story.has_episodes() => {
                let why = format!(
                    "without the fault pattern `random`, rounds take only {}",
                    EPISODE_KINDS.map(Kind::word).join(", ")
                );
                bad("faults", &why).filter(|_| !has_only(&EPISODE_KINDS))
            }
            Schedule::Story(_) if !has_only(&KINDS) => bad(
                "faults",
                &format!("a scenario takes only {}", KINDS.map(Kind::word).join(", ")),
            ),
            Schedule::Story(_) if !can_be_read(workload) => bad(
                "workload",
                &format!(
                    "a scenario reads all data after each step, which {workload} cannot; use register, set-full or list-append"
                ),
            ),
            Schedule::Crashes(_) | Schedule::Story(_) => None,
            Schedule::Sweep(sweep) => {
                let own = registry::find(&self.target.adapter)?.client_options();
                let is_wrong = |(name, values): &(&String, &Vec<_>)| {
                    !own.contains(&name.as_str()) || values.is_empty()
                };
                if own.is_empty() {
                    bad(
                        "schedule",
                        "this target has no options of clients that a sweep could vary",
                    )
                } else if let Some((name, _)) = sweep.iter().find(is_wrong) {
                    let own = own.join(", ");
                    bad(
                        "schedule",
                        &format!("sweep: `{name}` must be one of {own}, with a list of values"),
                    )
                } else if lab != Some(&LabChoice::Nodes(1)) || !self.cluster.compose.is_empty() {
                    bad(
                        "schedule",
                        "a sweep drops the tables of one server that schism starts; add --lab 1, without a Compose file",
                    )
                } else {
                    bad("faults", "a sweep has no faults").filter(|_| !kinds.is_empty())
                }
            }
        }
    }
}

/// Returns whether all data of a workload can be read without changing it.
pub fn can_be_read(workload: &str) -> bool {
    analysis::named(workload).is_ok_and(|it| it.workload.is_some_and(|it| it.driven.can_be_read()))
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
                match word {
                    CRASHES => Ok(Schedule::Crashes(Crashes::default())),
                    STORY => Ok(Schedule::Story(Story::Drawn(Walk::default()))),
                    _ if WORDS.contains(&word) => {
                        ScheduleSpec::deserialize(word.into_deserializer()).map(Schedule::Live)
                    }
                    _ => Err(E::unknown_variant(word, WORDS)),
                }
            }
            fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Schedule, A::Error> {
                let Some(first) = map.next_key::<String>()? else {
                    return Ok(Schedule::default());
                };
                let schedule = match first.as_str() {
                    CRASHES => {
                        Schedule::Crashes(map.next_value::<Option<_>>()?.unwrap_or_default())
                    }
                    STORY => Schedule::Story(map.next_value()?),
                    SWEEP => Schedule::Sweep(map.next_value()?),
                    key if !KEYS.contains(&key) => return Err(de::Error::unknown_field(key, KEYS)),
                    _ => {
                        let whole = MapAccessDeserializer::new(Begun(Some(first), map));
                        return ScheduleSpec::deserialize(whole).map(Schedule::Live);
                    }
                };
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
                .crashes()
                .unwrap()
                .rounds,
            2.try_into().ok()
        );
        for text in ["mix", "{}", "{ mix: even, every: 5s }"] {
            assert_eq!(
                read(text),
                Ok(Schedule::Live(serde_yaml::from_str(text).unwrap()))
            );
        }
        let of_live = serde_yaml::from_str::<ScheduleSpec>("stroy: {}")
            .unwrap_err()
            .to_string();
        let keys = of_live.replace("`quiet`", "`quiet`, `crashes`, `story`, `sweep`");
        assert_eq!(read("stroy: {}"), Err(keys));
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
