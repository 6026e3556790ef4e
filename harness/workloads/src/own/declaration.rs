//! Reads an entry of `workloads` in an adapter's file.

use std::{collections::BTreeMap, fmt, path::PathBuf};

use documented::{Documented, DocumentedFields};
use history::ops::Anything;
use serde::{
    Deserialize, Deserializer,
    de::{self, MapAccess, Visitor},
};

use super::{OwnSettings, Roles, values::Values};
use crate::Settings as _;

/// The advice for a user who names a workload or a function that does not exist.
pub const HOW_TO_DECLARE: &str = "for operations of your own, declare `workloads.NAME` with `calls` and a `model` in an adapter, and put their \
                                  requests under `ops.NAME`; see docs/reference/own-workloads.md";

/// An entry of `workloads`. It needs `calls`, and `model` or `check`. Under the name of a built-in workload, it takes only `check`.
#[derive(Debug, Clone, Default, Deserialize, Documented, DocumentedFields)]
#[serde(default, deny_unknown_fields)]
pub struct Declaration {
    /// The functions by name, or `program` if the program of `stdio` chooses each operation.
    pub calls: Option<Calls>,
    /// The program that says which results are possible. The operations of each key must be linearizable by it.
    pub model: Option<PathBuf>,
    /// A program that reads the whole history, and prints its violations.
    pub check: Option<PathBuf>,
    /// The number of keys in use at a time. Default: 8.
    pub keys: Option<u32>,
    /// The most changes that a key gets before a new one takes its place. Default: 64.
    pub writes: Option<u32>,
    /// The functions that never change the state, besides those that the model names.
    pub observes: Vec<String>,
    /// Further files that the model needs. A run keeps them with its copy of the model.
    pub sources: Vec<PathBuf>,
}

/// The source of a workload's calls.
#[derive(Debug, Clone, Default)]
pub enum Calls {
    /// schism draws them from these functions.
    Drawn(BTreeMap<String, Function>),
    /// The program of each client chooses them.
    #[default]
    Program,
}

/// An entry of `calls`.
#[derive(Debug, Clone, Default, Deserialize, Documented, DocumentedFields)]
#[serde(default, deny_unknown_fields)]
pub struct Function {
    /// The argument: `fresh`, `seen`, a range such as `1..5`, `{ one-of: […] }`, a number, or a list or map of these. Default: none.
    pub(super) value: Values,
    /// How often it is drawn, compared with the others. Default: 1. With 0, it is only a final operation.
    weight: Option<u32>,
    /// Whether it is called for each key on each node after the faults.
    pub(super) r#final: bool,
}

impl Function {
    pub(super) fn weight(&self) -> u64 {
        self.weight.unwrap_or(1).into()
    }

    /// Returns the names of the members of its argument, or `None` if it has no argument.
    pub fn members(&self) -> Option<Vec<String>> {
        self.value.members()
    }
}

impl<'de> Deserialize<'de> for Calls {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        struct Either;
        impl<'de> Visitor<'de> for Either {
            type Value = Calls;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a map of functions, such as { book: { value: fresh } }, or `program`")
            }
            fn visit_str<E: de::Error>(self, word: &str) -> Result<Calls, E> {
                match word {
                    "program" => Ok(Calls::Program),
                    _ => Err(E::invalid_value(de::Unexpected::Str(word), &self)),
                }
            }
            fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Calls, A::Error> {
                let mut all = BTreeMap::new();
                while let Some((name, function)) = map.next_entry::<String, Option<Function>>()? {
                    if all.contains_key(&name) {
                        return Err(de::Error::custom(format!("duplicate field `{name}`")));
                    }
                    all.insert(name, function.unwrap_or_default());
                }
                Ok(Calls::Drawn(all))
            }
        }
        from.deserialize_any(Either)
    }
}

impl Calls {
    /// Returns the functions that are declared.
    pub fn functions(&self) -> impl Iterator<Item = (&str, &Function)> {
        let all = match self {
            Self::Drawn(all) => Some(all),
            Self::Program => None,
        };
        all.into_iter().flatten().map(|(f, it)| (f.as_str(), it))
    }

    /// Returns whether each key gets a call after the faults.
    pub fn has_finals(&self) -> bool {
        matches!(self, Self::Program) || self.functions().any(|it| it.1.r#final)
    }

    /// Returns why a function cannot have this name.
    pub fn wrong_name(f: &str) -> Option<String> {
        let is_good = |b: u8| b.is_ascii_alphanumeric() || b"-_".contains(&b);
        if !(1..=40).contains(&f.len()) || !f.bytes().all(is_good) {
            return Some(format!(
                "{f:?} is no name for a function: use up to 40 letters, digits, hyphens and underscores"
            ));
        }
        let is_taken = [Anything::NEXT, "prepare", "transaction"].contains(&f);
        is_taken.then(|| format!("`{f}` has a meaning of its own in adapters; choose another name"))
    }
}

impl Declaration {
    /// Returns the settings of a run that changes none. They lack what only the model knows.
    pub fn settings(&self) -> OwnSettings {
        let calls = self.calls.clone().unwrap_or_default();
        let finals = calls.functions().filter(|it| it.1.r#final);
        OwnSettings {
            keys: self.keys.unwrap_or(8),
            writes: self.writes.unwrap_or(64),
            roles: Roles {
                observes: self.observes.clone(),
                finals: finals.map(|it| it.0.to_owned()).collect(),
            },
            nodes: 1,
            calls,
        }
    }

    /// Returns whether it has any other key than `check`.
    pub fn has_more_than_check(&self) -> bool {
        let lists = !self.observes.is_empty() || !self.sources.is_empty();
        self.calls.is_some() || self.model.is_some() || self.keys.or(self.writes).is_some() || lists
    }

    /// Returns the keys that lead to a mistake, and the reason.
    pub fn mistake(&self) -> Option<(Vec<&str>, String)> {
        let Some(calls) = &self.calls else {
            let why = "`calls` is missing: list the functions, such as calls: { book: { value: fresh }, look: { final: true } }";
            return Some((Vec::new(), why.to_owned()));
        };
        if self.model.is_none() && self.check.is_none() {
            let why = "nothing would judge these operations: add `model`, `check` or both; `schism new NAME --model python` writes a model";
            return Some((Vec::new(), why.to_owned()));
        }
        if self.model.is_none() && !self.sources.is_empty() {
            return Some((vec!["sources"], "it applies only to a `model`".to_owned()));
        }
        if let Some((key, why)) = self.settings().wrong() {
            return Some((vec![key], why));
        }
        let Calls::Drawn(all) = calls else {
            return None;
        };
        for (f, function) in all {
            let why = match () {
                () if function.r#final && !function.value.can_be_repeated() => Some(
                    "a final operation is sent to each node, so its value cannot be `fresh` or `seen`"
                        .to_owned(),
                ),
                () if !function.r#final && function.weight() == 0 => Some(
                    "it would never be called: its weight is 0, and it is not final".to_owned(),
                ),
                () => Calls::wrong_name(f),
            };
            if let Some(why) = why {
                return Some((vec!["calls", f], why));
            }
        }
        if all.values().all(|it| it.weight() == 0) {
            let why = "at least one function needs a weight above 0";
            return Some((vec!["calls"], why.to_owned()));
        }
        let unknown = self.observes.iter().find(|f| !all.contains_key(*f))?;
        let why = format!("`{unknown}` is not among the `calls`");
        Some((vec!["observes"], why))
    }
}
