//! Finds in the proof of a finding the first read that lacks a value, and the call that had that value before.

use std::path::Path;

use checkers::Dependency;
use history::{Index, Nanos};
use reports::FindingEntry;
use runner::store::safe_name;
use serde::Deserialize;
use serde_json::Value;
use subject::record::lines;

/// The name of the file with the calls of a proof.
pub(crate) const FILE: &str = "minimal.jsonl";
/// The findings in which a read lacks what was written, or else what was read.
const MISSES: [&str; 7] = [
    "stale-read",
    "versions-behind",
    "own-write-missed",
    "lost-write",
    "lost-element",
    "missing-message",
    "forgotten-message",
];
/// The findings in which a read lacks what an earlier read had.
const INVERSIONS: [&str; 2] = ["non-monotonic-read", "reads-went-back"];

/// Returns the folder of a finding within that of its run.
pub(crate) fn folder(number: usize, code: &str) -> String {
    format!("findings/{}", safe_name(&format!("{number}-{code}")))
}

/// A line of the file.
#[derive(Deserialize)]
struct Event {
    index: Index,
    time: Nanos,
    process: Value,
    r#type: String,
    f: String,
    #[serde(default)]
    key: Value,
    #[serde(default)]
    value: Value,
}

/// A call that has succeeded.
struct Call<'a> {
    asked: &'a Event,
    answered: &'a Event,
}

/// A read that lacks a value.
pub(super) struct Miss {
    /// The invocation of the call that wrote or saw the value.
    pub(super) had: Index,
    pub(super) read: Index,
    /// The time of the read's answer.
    pub(super) at: Nanos,
}

impl Call<'_> {
    /// Returns the keys that it has read, or else written, each with its value.
    fn values(&self, reads: bool) -> Vec<(&Value, &Value)> {
        let (asked, answer) = (self.asked, &self.answered.value);
        match (asked.f.as_str(), reads) {
            ("read", true) => vec![(&asked.key, answer)],
            ("write" | "add" | "broadcast", false) => vec![(&asked.key, &asked.value)],
            ("cas", false) => vec![(&asked.key, &asked.value[1])],
            ("txn", _) => {
                let steps = answer.as_array().into_iter().flatten();
                let steps = steps.filter(|it| (it[0] == "r") == reads);
                steps.map(|it| (&it[1], &it[2])).collect()
            }
            _ => Vec::new(),
        }
    }

    fn lacks(&self, (key, value): (&Value, &Value)) -> bool {
        let is_without = |seen: &Value| match (seen.as_array(), value.as_array()) {
            (Some(seen), Some(all)) => all.iter().any(|it| !seen.contains(it)),
            (Some(seen), None) => !seen.contains(value),
            (None, _) => seen != value,
        };
        let mut read = self.values(true).into_iter();
        !value.is_null() && read.any(|it| it.0 == key && is_without(it.1))
    }
}

/// Returns the miss in the proof of a finding, if it is of such a kind and the run in this folder has its calls.
pub(super) fn miss(run: &Path, found: &FindingEntry) -> Option<Miss> {
    let code = found.code.as_str();
    let is_inversion = INVERSIONS.contains(&code);
    if found.order.is_empty() && !is_inversion && !MISSES.contains(&code) {
        return None;
    }
    let events: Vec<Event> = lines(&run.join(folder(found.number, code)).join(FILE)).ok()?;
    let calls = events.iter().enumerate().filter_map(|(at, asked)| {
        let is_part = asked.r#type == "invoke" && found.witness.contains(&asked.index);
        let mut later = events[at + 1..].iter().take_while(|_| is_part);
        let answered = later.find(|it| it.process == asked.process)?;
        (answered.r#type == "ok").then_some(Call { asked, answered })
    });
    let mut calls = Vec::from_iter(calls);
    calls.sort_by_key(|it| it.answered.index);
    let latest = |misses: &dyn Fn(&Call<'_>, &Call<'_>) -> bool| {
        calls.iter().rev().find_map(|had| {
            let mut later = calls
                .iter()
                .filter(|it| had.answered.index < it.asked.index);
            later.find(|read| misses(had, read)).map(|read| Miss {
                had: had.asked.index,
                read: read.asked.index,
                at: read.answered.time,
            })
        })
    };
    let by_value =
        |reads: bool| latest(&|had, read| had.values(reads).into_iter().any(|it| read.lacks(it)));
    if !found.order.is_empty() {
        latest(&|had, read| {
            let edge = (read.asked.index, Dependency::Rw, had.asked.index);
            let mut order = found.order.iter();
            order.any(|it| (it.before, it.kind, it.after) == edge)
        })
    } else if is_inversion {
        by_value(true)
    } else {
        by_value(false).or_else(|| by_value(true))
    }
}
