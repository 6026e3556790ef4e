//! Tells from the names of the fields of records what each field holds.

use std::{collections::BTreeSet, sync::Arc};

use super::{Row, call::Said};
use crate::{
    Datum,
    brief::brief,
    foreign::{ForeignError, Unit, layout, short},
};

/// What a field says about its call.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Role {
    Start,
    End,
    Function,
    Client,
    Key,
    Value,
    /// The value that a cas expects.
    Expected,
    Result,
    Status,
    Error,
    /// Whether a read found a value.
    Found,
    Node,
}

/// The roles, with their names in messages and their names in files. An earlier role takes a field first, and prefers its earlier
/// names. The names of times are compared without the words of [`FILLERS`] and without a unit.
#[rustfmt::skip]
const ROLES: [(Role, &str, &[&str]); 12] = [
    (Role::Start, "start", &["start", "started", "begin", "began", "invoke", "invoked", "invocation", "sent", "send", "called", "call", "t0", ""]),
    (Role::End, "end", &["end", "ended", "finish", "finished", "complete", "completed", "completion", "stop", "received", "recv", "ret", "return", "returned", "t1"]),
    (Role::Function, "function", &["f", "op", "operation", "function", "func", "fn", "optype", "opname", "method", "command", "cmd", "action", "call", "kind", "type"]),
    (Role::Client, "client", layout::PROCESSES),
    (Role::Key, "key", layout::KEYS),
    (Role::Value, "value", &["value", "val", "v", "input", "arg", "args", "argument", "new", "newvalue", "writevalue", "written"]),
    (Role::Expected, "expected value", &["expected", "expect", "expectedvalue", "old", "oldvalue"]),
    (Role::Result, "result", &["output", "out", "returnvalue", "readvalue", "returned", "result", "res", "response", "reply", "return", "ret", "got", "observed"]),
    (Role::Status, "outcome", &["status", "outcome", "ok", "success", "succeeded", "statuscode", "result"]),
    (Role::Error, "error", &["error", "err", "exception", "errormessage"]),
    (Role::Found, "sign of a value", &["found", "exists"]),
    (Role::Node, "node", &["node", "server", "host", "endpoint"]),
];
/// The words that only say that a field is a time.
const FILLERS: [&str; 10] = [
    "at",
    "epoch",
    "mono",
    "stamp",
    "t",
    "time",
    "timestamp",
    "ts",
    "unix",
    "utc",
];

/// Returns a name in lowercase, with only its letters and digits.
pub(super) fn plain(name: &str) -> String {
    let letters = name.chars().filter(|it| it.is_alphanumeric());
    letters.flat_map(char::to_lowercase).collect()
}

/// Splits the name of a time, such as `startTimeMs`, into what happened then and the unit. Returns `None` for a name without words.
pub(super) fn of_time(name: &str) -> Option<(String, Option<Unit>)> {
    let (mut spaced, mut was_lower) = (String::new(), false);
    for letter in name.chars() {
        if was_lower && letter.is_uppercase() {
            spaced.push(' ');
        }
        was_lower = letter.is_lowercase();
        spaced.extend(letter.to_lowercase());
    }
    let words = spaced.split(|it: char| !it.is_alphanumeric());
    let mut words = words.filter(|it| !it.is_empty()).peekable();
    words.peek()?;
    let (mut what, mut unit) = (String::new(), None);
    for word in words {
        match word {
            "ns" | "nano" | "nanos" | "nanoseconds" => unit = Some(Unit::Nanoseconds),
            "us" | "µs" | "μs" | "micro" | "micros" | "microseconds" => {
                unit = Some(Unit::Microseconds);
            }
            "ms" | "milli" | "millis" | "milliseconds" => unit = Some(Unit::Milliseconds),
            "s" | "sec" | "secs" | "seconds" => unit = Some(Unit::Seconds),
            _ if FILLERS.contains(&word) => {}
            _ => what.push_str(word.strip_suffix("time").unwrap_or(word)),
        }
    }
    Some((what, unit))
}

/// The fields of the records of one text.
pub(super) struct Columns {
    known: Vec<(Role, Arc<str>)>,
    /// The fields without a role.
    pub(super) others: Vec<Arc<str>>,
}

impl Columns {
    /// Assigns roles to these names, which may repeat.
    pub(super) fn of<'a>(names: impl IntoIterator<Item = &'a Arc<str>>) -> Self {
        let mut seen = BTreeSet::new();
        let names = names.into_iter().filter(|name| seen.insert(*name));
        let mut others: Vec<Arc<str>> = names.cloned().collect();
        let mut known = Vec::new();
        for (role, _, wanted) in ROLES {
            let compared = |name: &Arc<str>| match role {
                Role::Start | Role::End => of_time(name).map(|(what, _)| what),
                _ => Some(plain(name)),
            };
            let all: Vec<_> = others.iter().map(compared).collect();
            let at = |name: &&str| all.iter().position(|it| it.as_deref() == Some(name));
            if let Some(at) = wanted.iter().find_map(at) {
                known.push((role, others.remove(at)));
            }
        }
        Self { known, others }
    }

    /// Takes a field `type` for the outcome if it holds outcomes, as in Jepsen.
    pub(super) fn settle_type(&mut self, rows: &[Row]) {
        let is_outcome = |name: &Arc<str>| {
            plain(name) == "type" && rows.iter().any(|row| Said::of(row.get(name)).is_some())
        };
        if self.name(Role::Status).is_none()
            && let Some(at) = self.others.iter().position(is_outcome)
        {
            self.known.push((Role::Status, self.others.remove(at)));
        }
    }

    /// Returns the name of the field with a role.
    pub(super) fn name(&self, role: Role) -> Option<&Arc<str>> {
        let found = self.known.iter().find(|(known, _)| *known == role);
        found.map(|(_, name)| name)
    }

    /// Returns the value that has a role in a record; nil if there is none.
    pub(super) fn get<'a>(&self, role: Role, row: &'a Row) -> &'a Datum {
        self.name(role).map_or(&Datum::Nil, |name| row.get(name))
    }

    /// Returns the number of fields with a role.
    pub(super) fn count(&self) -> usize {
        self.known.len()
    }

    /// Refuses records that lack a function or one of the two times.
    pub(super) fn require(&self) -> Result<(), ForeignError> {
        let missing = ROLES[..3].iter().filter(|it| self.name(it.0).is_none());
        let missing: Vec<&str> = missing.map(|it| it.1).collect();
        if missing.is_empty() {
            return Ok(());
        }
        let all = self.known.iter().map(|(_, name)| name).chain(&self.others);
        Err(ForeignError::Unrecognized(brief(format!(
            "no field is named like the {} of an operation; the fields are: {}",
            missing.join(" or the "),
            listed(all)
        ))))
    }

    /// Returns the unit that the names of the times state.
    pub(super) fn unit(&self) -> Result<Option<Unit>, ForeignError> {
        match [Role::Start, Role::End].map(|role| of_time(self.name(role)?)?.1) {
            [Some(start), Some(end)] if start != end => Err(ForeignError::Unrecognized(format!(
                "the starts are in {}, but the ends in {}",
                start.name(),
                end.name()
            ))),
            [start, end] => Ok(start.or(end)),
        }
    }

    /// Says which field is taken for what, unless the records `are_made` of events, and which fields are not read.
    pub(super) fn remarks(&self, are_made: bool) -> Vec<String> {
        let each = ROLES
            .iter()
            .filter_map(|(role, what, _)| Some(format!("{what} {}", listed([self.name(*role)?]))));
        let taken = (!are_made).then(|| format!("fields: {}", Vec::from_iter(each).join(", ")));
        let left = (!self.others.is_empty())
            .then(|| brief(format!("other fields: {}", listed(&self.others))));
        taken.into_iter().chain(left).collect()
    }
}

fn listed<'a>(names: impl IntoIterator<Item = &'a Arc<str>>) -> String {
    let quoted = |name: &Arc<str>| short(&Datum::Text(Arc::clone(name)));
    Vec::from_iter(names.into_iter().map(quoted)).join(", ")
}
