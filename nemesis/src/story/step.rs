//! The steps of a story, as users write them: `calls 3`, `stop leader n2`, `chore compact n1`.

use std::{fmt, str::FromStr};

use serde::{Deserialize, Deserializer, Serialize, de};

use super::defined;
use crate::{FaultSpec, Faults, Kind};

/// The largest number of calls in a step.
const MOST: u32 = 100_000;

/// What a step does.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum Verb {
    /// Makes this many of the workload's calls that change something, one after the other.
    Calls(u32),
    /// Makes calls until a write succeeds. If none does, the run fails.
    Write,
    /// Shuts a server down.
    Stop,
    /// Kills a server.
    Kill,
    /// Starts a server again.
    Start,
    /// Cuts a node off from the others.
    Cut,
    /// Connects it again.
    Heal,
    /// Does the chore with this name.
    Chore(String),
    /// Replaces a member with an empty one.
    Replace,
    /// Makes a node the leader.
    Lead,
}

/// The part that a node plays when a step begins.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Role {
    /// It leads.
    Leader,
    /// Another node leads.
    Follower,
}

/// A step.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(into = "String")]
#[non_exhaustive]
pub struct Step {
    /// What it does.
    pub verb: Verb,
    /// The role of its node.
    pub role: Option<Role>,
    /// The name of its node.
    pub node: Option<String>,
}

/// The verbs that no further word belongs to.
const PLAIN: [Verb; 8] = [
    Verb::Write,
    Verb::Stop,
    Verb::Kill,
    Verb::Start,
    Verb::Cut,
    Verb::Heal,
    Verb::Replace,
    Verb::Lead,
];

impl Verb {
    pub(super) fn word(&self) -> &'static str {
        match self {
            Self::Calls(_) => "calls",
            Self::Write => "write",
            Self::Stop => "stop",
            Self::Kill => "kill",
            Self::Start => "start",
            Self::Cut => "cut",
            Self::Heal => "heal",
            Self::Chore(_) => "chore",
            Self::Replace => "replace",
            Self::Lead => "lead",
        }
    }

    /// Returns the kind of fault that the verb injects.
    pub fn kind(&self) -> Option<Kind> {
        match self {
            Self::Stop => Some(Kind::Terminate),
            Self::Kill => Some(Kind::Kill),
            Self::Cut => Some(Kind::Partition),
            Self::Chore(_) => Some(Kind::Maintenance),
            Self::Replace => Some(Kind::Membership),
            Self::Lead => Some(Kind::MoveLeader),
            Self::Calls(_) | Self::Write | Self::Start | Self::Heal => None,
        }
    }
}

impl Role {
    /// Returns the role as users write it.
    pub fn word(self) -> &'static str {
        match self {
            Self::Leader => "leader",
            Self::Follower => "follower",
        }
    }
}

impl Step {
    pub(super) fn of(verb: Verb) -> Self {
        let (role, node) = (None, None);
        Self { verb, role, node }
    }

    /// Returns the fault that the step injects, with the other options that it has in `faults`.
    pub(super) fn fault(&self, faults: &Faults) -> Option<FaultSpec> {
        let mut fault = defined(self.verb.kind()?, faults).aimed(&self.node);
        if let (FaultSpec::Maintenance(all), Verb::Chore(name)) = (&mut fault, &self.verb) {
            all.chore = vec![name.clone()];
        }
        Some(fault)
    }
}

impl FromStr for Step {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let wrong = |why: &str| format!("the step {text:?} {why}");
        let mut words = text.split_whitespace().peekable();
        let verb = match words.next().unwrap_or_default() {
            "calls" => {
                let count = words.next().and_then(|it| it.parse().ok());
                let count = count.filter(|count| *count <= MOST);
                Verb::Calls(count.ok_or_else(|| wrong(&format!("needs a number up to {MOST}")))?)
            }
            "chore" => {
                let name = words
                    .next()
                    .ok_or_else(|| wrong("needs the name of a chore"));
                Verb::Chore(name?.to_owned())
            }
            word => {
                let plain = PLAIN.into_iter().find(|verb| verb.word() == word);
                let all = PLAIN.map(|verb| verb.word()).join(", ");
                plain
                    .ok_or_else(|| wrong(&format!("must begin with one of calls, chore, {all}")))?
            }
        };
        let mut step = Self::of(verb);
        if step.verb.kind().is_some() {
            let mut roles = [Role::Leader, Role::Follower].into_iter();
            step.role = roles.find(|role| words.next_if_eq(&role.word()).is_some());
        }
        if !matches!(step.verb, Verb::Calls(_) | Verb::Write) {
            step.node = words.next().map(str::to_owned);
        }
        match words.next() {
            Some(word) => Err(wrong(&format!("has no place for {word:?}"))),
            None if step.verb.kind().is_some() && step.role.is_none() && step.node.is_none() => {
                Err(wrong(
                    "needs a node: leader, follower, or a name such as n1",
                ))
            }
            None => Ok(step),
        }
    }
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.verb.word())?;
        match &self.verb {
            Verb::Calls(count) => write!(f, " {count}")?,
            Verb::Chore(name) => write!(f, " {name}")?,
            _ => {}
        }
        let words = [self.role.map(Role::word), self.node.as_deref()];
        let mut words = words.into_iter().flatten();
        words.try_for_each(|word| write!(f, " {word}"))
    }
}

/// An error has the position of its step only if it arises in a visitor.
impl<'de> Deserialize<'de> for Step {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        struct Visitor;
        impl de::Visitor<'_> for Visitor {
            type Value = Step;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a step, such as `kill n1`")
            }
            fn visit_str<E: de::Error>(self, text: &str) -> Result<Step, E> {
                text.parse().map_err(E::custom)
            }
        }
        from.deserialize_str(Visitor)
    }
}

impl From<Step> for String {
    fn from(step: Step) -> Self {
        step.to_string()
    }
}
