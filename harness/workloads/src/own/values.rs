//! Reads the description of a function's argument, and draws arguments from it.

use std::ops::RangeInclusive;

use generator::Rng;
use rand::RngExt as _;
use serde::Deserialize;
use serde_json::Value;

/// The only key of a map that lists choices.
const ONE_OF: &str = "one-of";

/// The arguments that a function may get.
#[derive(Debug, Clone, Deserialize)]
#[serde(try_from = "Value")]
pub(super) enum Values {
    Constant(Value),
    /// An integer that the run has not used before.
    Fresh,
    /// The client's last result for the key.
    Seen,
    Range(RangeInclusive<i64>),
    OneOf(Vec<Self>),
    List(Vec<Self>),
    Map(Vec<(String, Self)>),
}

impl Default for Values {
    fn default() -> Self {
        Self::Constant(Value::Null)
    }
}

impl TryFrom<Value> for Values {
    type Error = String;

    fn try_from(written: Value) -> Result<Self, String> {
        Self::read(written, false)
    }
}

impl Values {
    /// Only a choice may be any text. Elsewhere, a misspelt `fresh` would give all calls the same value.
    fn read(written: Value, is_choice: bool) -> Result<Self, String> {
        let each = |all: Vec<Value>, is_choice| {
            let all = all.into_iter().map(|it| Self::read(it, is_choice));
            all.collect::<Result<Vec<_>, _>>()
        };
        match written {
            Value::String(word) if word == "fresh" => Ok(Self::Fresh),
            Value::String(word) if word == "seen" => Ok(Self::Seen),
            Value::String(text) => match range(&text) {
                Some(range) if range.is_empty() => Err(format!("the range {text} is empty")),
                Some(range) => Ok(Self::Range(range)),
                None if is_choice => Ok(Self::Constant(text.into())),
                None => Err(format!(
                    "{text:?} is not `fresh`, `seen` or a range such as 1..5; for this very text, write {{ {ONE_OF}: [{text:?}] }}"
                )),
            },
            Value::Array(all) => each(all, is_choice).map(Self::List),
            Value::Object(mut map) => match map.remove(ONE_OF) {
                Some(Value::Array(all)) if map.is_empty() && !all.is_empty() => {
                    each(all, true).map(Self::OneOf)
                }
                Some(_) => Err(format!(
                    "`{ONE_OF}` takes a list that is not empty, and no key beside it"
                )),
                None => {
                    let member = |(name, it)| Ok((name, Self::read(it, is_choice)?));
                    let members: Result<_, String> = map.into_iter().map(member).collect();
                    members.map(Self::Map)
                }
            },
            constant => Ok(Self::Constant(constant)),
        }
    }

    /// Draws an argument. `fresh` is the last fresh value.
    pub(super) fn draw(&self, rng: &mut Rng, fresh: &mut i64, seen: &Value) -> Value {
        match self {
            Self::Constant(value) => value.clone(),
            Self::Fresh => {
                *fresh += 1;
                (*fresh).into()
            }
            Self::Seen => seen.clone(),
            Self::Range(range) => rng.random_range(range.clone()).into(),
            Self::OneOf(all) => all[rng.random_range(0..all.len())].draw(rng, fresh, seen),
            Self::List(all) => all.iter().map(|it| it.draw(rng, fresh, seen)).collect(),
            Self::Map(all) => (all.iter())
                .map(|(name, it)| (name.clone(), it.draw(rng, fresh, seen)))
                .collect(),
        }
    }

    fn has(&self, is_it: fn(&Self) -> bool) -> bool {
        match self {
            Self::OneOf(all) | Self::List(all) => all.iter().any(|it| it.has(is_it)),
            Self::Map(all) => all.iter().any(|it| it.1.has(is_it)),
            one => is_it(one),
        }
    }

    /// Returns whether the argument depends on the client.
    pub(super) fn has_seen(&self) -> bool {
        self.has(|it| matches!(it, Self::Seen))
    }

    /// Returns whether any client may send a drawn argument again.
    pub(super) fn can_be_repeated(&self) -> bool {
        !self.has(|it| matches!(it, Self::Seen | Self::Fresh))
    }

    /// Returns the names that the argument may have as a map, or `None` if there is no argument.
    pub(super) fn members(&self) -> Option<Vec<String>> {
        Some(match self {
            Self::Constant(Value::Null) => return None,
            Self::Map(all) => all.iter().map(|it| it.0.clone()).collect(),
            Self::OneOf(all) => all.iter().filter_map(Self::members).flatten().collect(),
            _ => Vec::new(),
        })
    }
}

fn range(text: &str) -> Option<RangeInclusive<i64>> {
    let (least, most) = text.split_once("..")?;
    Some(least.parse().ok()?..=most.parse().ok()?)
}
