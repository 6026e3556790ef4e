//! The violations that a user's own program reports, one on a line: `{"code":"order-lost","says":"17 is gone","calls":[212,980]}`.
//!
//! The code of such a finding begins with `own/`, so nothing takes it for a built-in one.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::Finding;

/// The property that all rules of users belong to.
pub const PROPERTY: &str = "own-invariant";
/// The beginning of a finding's code.
const PREFIX: &str = "own/";
/// The greatest length of a user's code.
const LONGEST: usize = 60;
/// The greatest number of different codes.
const CODES: usize = 100;

/// Returns whether a finding with this code comes from a user's program.
pub fn is_own(code: &str) -> bool {
    code.starts_with(PREFIX)
}

/// A user's name for a kind of violation.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "String")]
pub struct Code(String);

impl TryFrom<String> for Code {
    type Error = String;

    fn try_from(code: String) -> Result<Self, String> {
        let is_plain = |c: char| c.is_ascii_alphanumeric() || "-_.".contains(c);
        match (1..=LONGEST).contains(&code.len()) && code.chars().all(is_plain) {
            true => Ok(Self(code)),
            false => Err(format!(
                "a code has 1 to {LONGEST} letters, digits, dashes, dots or underscores"
            )),
        }
    }
}

impl Code {
    /// Returns a finding with this code, without an explanation and a proof.
    pub fn finding(&self) -> Finding {
        Finding {
            title: self.0.replace(['-', '_'], " "),
            property: PROPERTY.to_owned(),
            minimal: false,
            ..Finding::new(format!("{PREFIX}{}", self.0))
        }
    }
}

impl std::fmt::Display for Code {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.0)
    }
}

/// One line of a user's program.
#[derive(Debug, Deserialize)]
#[serde(
    deny_unknown_fields,
    expecting = "an object with code, and perhaps says and operations"
)]
pub struct Violation {
    code: Code,
    #[serde(default)]
    says: String,
    #[serde(default)]
    calls: Vec<u32>,
}

/// The violations with one code, of which one stands for all.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reported {
    /// Its explanation.
    pub says: String,
    /// The indices of its events in the history.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub calls: Vec<u32>,
    /// The number of the others.
    pub more: u64,
}

/// All violations that a program has reported.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Violations(pub BTreeMap<Code, Reported>);

impl Violations {
    /// Adds a violation. Of those with one code, that whose calls end first is kept, because the faults near it are the suspects.
    pub fn add(&mut self, Violation { code, says, calls }: Violation) -> Result<(), String> {
        if self.0.len() >= CODES && !self.0.contains_key(&code) {
            return Err(format!(
                "there are more than {CODES} codes; a code names a kind of violation, and says has the details"
            ));
        }
        let end = |it: &Reported| it.calls.iter().copied().max().unwrap_or(u32::MAX);
        let mut kept = Reported {
            says,
            calls,
            more: 0,
        };
        if let Some(old) = self.0.remove(&code) {
            let more = old.more + 1;
            kept = std::cmp::min_by_key(old, kept, end);
            kept.more = more;
        }
        self.0.insert(code, kept);
        Ok(())
    }

    /// Returns whether there is none.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}
