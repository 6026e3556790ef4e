//! An assertion in the source of the system under test, made with one of Antithesis's SDKs.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// An assertion. Its kind and its message identify it, so it stays the same when its line moves.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Assertion {
    /// What it claims.
    pub kind: AssertionKind,
    /// Its message.
    pub message: String,
    /// The file of the source; empty if the SDK does not tell.
    pub file: String,
    /// The line in that file; 0 if the SDK does not tell.
    pub line: u64,
}

/// What an assertion claims.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
pub enum AssertionKind {
    /// Its condition is true at least once.
    Sometimes,
    /// Its line is reached at least once.
    Reachable,
    /// Its condition is true each time. This includes `always_or_unreachable`.
    Always,
    /// Its line is never reached.
    Unreachable,
}

/// What a run has shown of an assertion. A later one outweighs an earlier one.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
pub enum AssertionState {
    /// Its line was never run, or the condition of a `sometimes` was never true.
    NotReached,
    /// Its line was run, and its condition was true.
    Reached,
    /// The condition of an `always` was false, or an `unreachable` was reached.
    Broken,
}

/// An assertion, and what a run has shown of it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AssertionResult {
    /// The assertion.
    #[serde(flatten)]
    pub assertion: Assertion,
    /// What was shown, on any node.
    pub state: AssertionState,
}

impl Assertion {
    /// Returns its place in the source, such as `store.go:41`, if that is known.
    pub fn place(&self) -> Option<String> {
        match (self.file.as_str(), self.line) {
            ("", _) => None,
            (file, 0) => Some(file.to_owned()),
            (file, line) => Some(format!("{file}:{line}")),
        }
    }

    /// Returns what tells it from the other assertions. These words are part of the fingerprints in users' baselines.
    pub fn identity(&self) -> String {
        format!("{} “{}”", self.kind.word(), self.message)
    }
}

impl AssertionKind {
    /// Returns its name in the SDKs.
    pub fn word(self) -> &'static str {
        match self {
            Self::Sometimes => "sometimes",
            Self::Reachable => "reachable",
            Self::Always => "always",
            Self::Unreachable => "unreachable",
        }
    }

    /// Returns whether it names a state that a test should reach. Such an assertion cannot be broken.
    pub fn is_goal(self) -> bool {
        matches!(self, Self::Sometimes | Self::Reachable)
    }
}

impl AssertionState {
    /// Returns the state in words.
    pub fn words(self) -> &'static str {
        match self {
            Self::NotReached => "not reached",
            Self::Reached => "reached",
            Self::Broken => "broken",
        }
    }
}
