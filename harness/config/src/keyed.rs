//! Reads two maps of the configuration: the workloads' settings, and the workloads' expected consistency levels.
//! Other modules define the valid keys of these maps. An unknown key causes an error that gives the key's position in the
//! file.

use std::{collections::BTreeMap, fmt};

use analysis::DynWorkload;
use clients::settings::Settings;
use serde::{
    Deserialize, Deserializer,
    de::{self, DeserializeSeed, Error as _, MapAccess, Visitor},
};

use super::checker_key::WithChecker;

/// A deserializer for a key that must be in the given list.
struct OneOf(&'static [&'static str]);

impl<'de> DeserializeSeed<'de> for OneOf {
    type Value = &'static str;
    fn deserialize<D: Deserializer<'de>>(self, from: D) -> Result<&'static str, D::Error> {
        from.deserialize_str(self)
    }
}

impl Visitor<'_> for OneOf {
    type Value = &'static str;
    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "one of {}", self.0.join(", "))
    }
    fn visit_str<E: de::Error>(self, text: &str) -> Result<&'static str, E> {
        let known = self.0.iter().find(|known| **known == text);
        known.copied().ok_or_else(|| E::unknown_field(text, self.0))
    }
}

/// A deserializer for a level of a workload, under any name that `schism check` takes.
struct LevelOf(&'static DynWorkload);

impl<'de> DeserializeSeed<'de> for LevelOf {
    type Value = &'static str;
    fn deserialize<D: Deserializer<'de>>(self, from: D) -> Result<&'static str, D::Error> {
        from.deserialize_str(self)
    }
}

impl Visitor<'_> for LevelOf {
    type Value = &'static str;
    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "one of {}", analysis::expectations(self.0).join(", "))
    }
    fn visit_str<E: de::Error>(self, text: &str) -> Result<&'static str, E> {
        let level = self.0.expectation(Some(text));
        level.map_err(|_| E::unknown_variant(text, analysis::expectations(self.0)))
    }
}

/// The name of a workload that can be run. Of several that run at once, it is the first.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct WorkloadName(pub &'static str);

impl Default for WorkloadName {
    fn default() -> Self {
        Self("register")
    }
}

impl<'de> Deserialize<'de> for WorkloadName {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        struct Text;
        impl Visitor<'_> for Text {
            type Value = WorkloadName;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a workload, or several that run at once, such as register+set-full")
            }
            fn visit_str<E: de::Error>(self, text: &str) -> Result<WorkloadName, E> {
                workloads_in(text).map(|all| WorkloadName(all[0]))
            }
        }
        from.deserialize_str(Text)
    }
}

/// Returns the words of a text such as `register+watch`.
pub(super) fn words_in(text: &str) -> impl Iterator<Item = &str> {
    text.split(['+', ',']).map(str::trim)
}

/// Returns the workloads that such a text names, also by their aliases. There is at least one.
pub(super) fn workloads_in<E: de::Error>(text: &str) -> Result<Vec<&'static str>, E> {
    let mut all = Vec::new();
    for word in words_in(text) {
        let named = analysis::named(word).ok().filter(|it| it.is_driven());
        let name = named
            .ok_or_else(|| E::unknown_variant(word, analysis::runnable()))?
            .name;
        if all.contains(&name) {
            return Err(E::custom(format!("{name} appears twice")));
        }
        all.push(name);
    }
    // A schedule steers the first workload, and cannot steer a user's program.
    all.sort_by_key(|it| *it == clients::command::NAME);
    Ok(all)
}

/// The settings of workloads, by name.
#[derive(Debug, Clone, Default)]
pub struct Workloads(
    BTreeMap<&'static str, Settings>,
    BTreeMap<&'static str, String>,
);

impl Workloads {
    /// Returns the path of the user's checker of a workload.
    pub fn checker(&self, workload: &str) -> Option<&str> {
        self.1.get(workload).map(String::as_str)
    }

    /// Adds the checkers that a target names, for the workloads that have none.
    pub(super) fn add_checkers_of(&mut self, target: &registry::RegisteredTarget) {
        for (workload, path) in target.checkers() {
            self.1
                .entry(workload)
                .or_insert_with(|| path.display().to_string());
        }
    }

    /// Returns the settings of a workload.
    pub fn of(&self, name: WorkloadName) -> Option<Settings> {
        let said = self.0.get(name.0).cloned();
        said.or_else(|| {
            let workload = analysis::named(name.0).ok()?.workload?;
            Some(workload.settings.usual())
        })
    }
}

impl<'de> Deserialize<'de> for Workloads {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        struct Each;
        impl<'de> Visitor<'de> for Each {
            type Value = Workloads;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a map of workloads, each with its own values")
            }
            fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Workloads, A::Error> {
                let (mut all, mut checkers) = (BTreeMap::new(), BTreeMap::new());
                let names = || OneOf(analysis::runnable());
                while let Some(name) = map.next_key_seed(names())? {
                    let (settings, checker) = match name {
                        // Its `check` is a shell command.
                        clients::command::NAME => (map.next_value_seed(Own(name))?, None),
                        _ => map.next_value_seed(WithChecker(Own(name)))?,
                    };
                    all.insert(name, settings);
                    checkers.extend(checker.map(|it| (name, it)));
                }
                Ok(Workloads(all, checkers))
            }
        }
        from.deserialize_map(Each)
    }
}

/// A deserializer for the settings of the workload with this name.
struct Own(&'static str);

impl<'de> DeserializeSeed<'de> for Own {
    type Value = Settings;
    fn deserialize<D: Deserializer<'de>>(self, from: D) -> Result<Settings, D::Error> {
        let subject = analysis::named(self.0).map_err(D::Error::custom)?;
        let asked = subject
            .workload
            .ok_or_else(|| D::Error::custom("this kind of history has no workload"))?;
        let mut from = <dyn erased_serde::Deserializer<'_>>::erase(from);
        let settings = asked.settings.read(&mut from).map_err(D::Error::custom)?;
        match asked.settings.wrong(&settings) {
            Some((value, why)) => Err(D::Error::custom(format!(
                "workloads.{}.{value}: {why}",
                self.0
            ))),
            None => Ok(settings),
        }
    }
}

/// The expected consistency levels that the configuration sets, by workload.
#[derive(Debug, Clone, Default)]
pub struct Expect(BTreeMap<&'static str, &'static str>);

impl Expect {
    /// Returns the expected consistency level of a workload, if it is set.
    pub fn of(&self, name: WorkloadName) -> Option<&'static str> {
        self.0.get(name.0).copied()
    }
}

impl<'de> Deserialize<'de> for Expect {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        struct Each;
        impl<'de> Visitor<'de> for Each {
            type Value = Expect;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a map of workloads, each with its expected consistency level")
            }
            fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Expect, A::Error> {
                let mut all = BTreeMap::new();
                let names = || OneOf(analysis::runnable());
                while let Some(name) = map.next_key_seed(names())? {
                    let subject = analysis::named(name).map_err(A::Error::custom)?;
                    all.insert(name, map.next_value_seed(LevelOf(subject))?);
                }
                Ok(Expect(all))
            }
        }
        from.deserialize_map(Each)
    }
}
