//! The check `assertions`. Antithesis's SDKs write a line of JSON when an assertion is first true, and one when it is first false.
//! A program that was built with a catalogue also lists all its assertions when it starts.

use std::collections::{BTreeMap, BTreeSet};

use checkers::{
    Cause, Detail, Evidence, Finding, Verdict,
    assertion::{Assertion, AssertionKind, AssertionResult, AssertionState},
    health::BROKEN_ASSERTION,
};
use history::Nanos;
use reports::escape::inert;
use serde::{Deserialize, Serialize};

use super::{Entry, Health, Judged, Written, finding};

/// The start of a line about an assertion. The SDKs also write events and hints for a fuzzer.
const START: &str = r#"{"antithesis_assert""#;
/// The greatest numbers of entries that a run keeps: of broken assertions, and of others.
const MOST: [usize; 2] = [500, 5000];
/// The greatest lengths of a message or a path, and of the details, in characters.
const LONGEST: [usize; 2] = [300, 1000];
/// The start of the message that Go's SDK reports as broken in every program that was built without cgo. It is about Antithesis's fuzzer.
const OF_THE_SDK: &str = "Go application under test compiled with CGO";

/// The program that has reported an assertion.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Reporter {
    /// The server of a node.
    Server(String),
    /// A client's program, with the node that it calls if there is one.
    Client(Option<String>),
}

impl Reporter {
    /// Returns the program in words.
    pub fn name(&self) -> String {
        match self {
            Self::Server(node) => node.clone(),
            Self::Client(Some(node)) => format!("a client of {node}"),
            Self::Client(None) => "a client".to_owned(),
        }
    }

    fn node(&self) -> Option<&str> {
        match self {
            Self::Server(node) => Some(node),
            Self::Client(node) => node.as_deref(),
        }
    }
}

/// The first line that has shown an assertion in this state. A broken one has an entry for each program.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Asserted {
    /// The assertion and its state.
    #[serde(flatten)]
    pub result: AssertionResult,
    by: Reporter,
    written: Written,
    /// The start of the JSON that the program has attached to a broken assertion.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    details: Option<String>,
}

#[derive(Deserialize)]
struct Line {
    antithesis_assert: Said,
}

#[derive(Deserialize)]
struct Said {
    assert_type: String,
    message: String,
    hit: bool,
    must_hit: bool,
    condition: bool,
    #[serde(default)]
    location: Option<Location>,
    #[serde(default)]
    details: serde_json::Value,
}

#[derive(Deserialize)]
struct Location {
    file: Option<String>,
    begin_line: Option<i64>,
}

impl Said {
    /// Finds an assertion in a line. A kill may have cut the line off, and the next process may have gone on in the same line.
    fn of(line: &str) -> Option<Self> {
        let mut starts = line.match_indices(START).take(8);
        starts.find_map(|(at, _)| {
            let mut json = serde_json::Deserializer::from_str(&line[at..]);
            Some(Line::deserialize(&mut json).ok()?.antithesis_assert)
        })
    }

    fn result(&self) -> Option<AssertionResult> {
        let kind = match (self.assert_type.as_str(), self.must_hit) {
            ("always", _) => AssertionKind::Always,
            ("sometimes", _) => AssertionKind::Sometimes,
            ("reachability", true) => AssertionKind::Reachable,
            ("reachability", false) => AssertionKind::Unreachable,
            _ => return None,
        };
        let state = match (kind, self.condition) {
            _ if !self.hit => AssertionState::NotReached,
            (AssertionKind::Unreachable, _) | (AssertionKind::Always, false) => {
                AssertionState::Broken
            }
            (AssertionKind::Sometimes, false) => AssertionState::NotReached,
            _ => AssertionState::Reached,
        };
        let at = self.location.as_ref();
        let line = at.and_then(|it| u64::try_from(it.begin_line?).ok());
        let file = at.and_then(|it| it.file.as_deref()).unwrap_or_default();
        let assertion = Assertion {
            kind,
            message: kept(&self.message, LONGEST[0]),
            file: kept(file, LONGEST[0]),
            line: line.unwrap_or(0),
        };
        let is_ours = !(file.is_empty() && self.message.starts_with(OF_THE_SDK));
        is_ours.then_some(AssertionResult { assertion, state })
    }
}

/// Returns the start of a program's text, without secrets and control characters.
fn kept(text: &str, most: usize) -> String {
    inert(&files::secrets::quoted(text), most)
}

/// The search of all files of a run.
#[derive(Debug, Default)]
pub struct AssertionSearch {
    seen: BTreeSet<(String, AssertionState, Option<Reporter>)>,
    /// The numbers of entries so far, in the order of [`MOST`].
    counts: [usize; 2],
    has_overflowed: bool,
}

impl AssertionSearch {
    /// Returns what is new in these lines of a program.
    pub fn search(&mut self, text: &[u8], by: &Reporter, written: Written) -> Vec<Entry> {
        let mut entries = Vec::new();
        for said in String::from_utf8_lossy(text).lines().filter_map(Said::of) {
            let Some(result) = said.result() else {
                continue;
            };
            let is_broken = result.state == AssertionState::Broken;
            let (identity, sort) = (result.assertion.identity(), usize::from(!is_broken));
            let key = (identity, result.state, is_broken.then(|| by.clone()));
            if self.seen.contains(&key) {
                continue;
            }
            if self.counts[sort] == MOST[sort] {
                let is_first = !std::mem::replace(&mut self.has_overflowed, true);
                entries.extend(is_first.then(|| Entry::Warning(overflow())));
                continue;
            }
            self.counts[sort] += 1;
            self.seen.insert(key);
            let is_empty = said.details.as_object().is_some_and(|it| it.is_empty());
            let has_details = is_broken && !said.details.is_null() && !is_empty;
            entries.push(Entry::Asserted(Asserted {
                result,
                by: by.clone(),
                written,
                details: has_details.then(|| kept(&said.details.to_string(), LONGEST[1])),
            }));
        }
        entries
    }
}

fn overflow() -> Cause {
    Cause {
        code: "too-many-assertions".to_owned(),
        text: format!(
            "the list of assertions is incomplete: a run keeps {} reports of broken ones, and {} of others",
            MOST[0], MOST[1]
        ),
        remedy: "keep each message constant, and put values into the details".to_owned(),
    }
}

impl Health {
    /// Returns each assertion that a program has reported: first the goals, and within a kind by place.
    pub(crate) fn assertions(&self) -> Vec<AssertionResult> {
        let mut all: BTreeMap<String, &AssertionResult> = BTreeMap::new();
        for Asserted { result, .. } in &self.asserted {
            let known = all.entry(result.assertion.identity()).or_insert(result);
            if result.state > known.state {
                *known = result;
            }
        }
        let mut all = Vec::from_iter(all.into_values().cloned());
        all.sort_by_key(|it| {
            (
                it.assertion.kind,
                it.assertion.file.clone(),
                it.assertion.line,
            )
        });
        all
    }
}

/// Adds the check, if any program has assertions. No fault excuses a broken one: they are written for tests with faults.
pub(super) fn judge(health: &Health, judged: &mut Judged) {
    let all = health.assertions();
    if all.is_empty() {
        return;
    }
    let mut broken = Vec::from_iter(&health.asserted);
    broken.retain(|it| it.result.state == AssertionState::Broken);
    broken.sort_by_key(|it| it.written.1);
    let mut findings = Vec::new();
    while let Some(first) = broken.first().map(|it| it.result.assertion.identity()) {
        let same = broken.extract_if(.., |it| it.result.assertion.identity() == first);
        findings.push(found(&Vec::from_iter(same)));
    }
    let verdict = match findings.is_empty() {
        true => Verdict::Pass(Evidence {
            counts: vec![("assertions".to_owned(), all.len() as u64)],
            ..Evidence::default()
        }),
        false => Verdict::Fail(findings),
    };
    judged.add(
        "assertions",
        "no program reports that one of its own assertions is broken",
        verdict,
    );
}

/// Returns the finding for the reports of one assertion. The earliest is the first.
fn found(reports: &[&Asserted]) -> Finding {
    let (first, assertion) = (reports[0], &reports[0].result.assertion);
    let Written(from, until) = first.written;
    let what = match assertion.kind {
        AssertionKind::Unreachable => "reached",
        _ => "broke",
    };
    let (who, identity) = (first.by.name(), assertion.identity());
    let place = assertion.place().map(|it| format!(" at {it}"));
    let (earliest, latest) = (from.as_secs_f64(), until.as_secs_f64());
    let when = match from {
        Nanos(0) => format!("before {latest:.1} s"),
        _ => format!("between {earliest:.1} s and {latest:.1} s"),
    };
    let mut explanation = format!(
        "The assertion {identity}{} failed on {who}, {when}.",
        place.unwrap_or_default()
    );
    if let Some(details) = &first.details {
        explanation += &format!(" Its details are {details}.");
    }
    if reports.len() > 1 {
        let others = Vec::from_iter(reports[1..].iter().map(|it| it.by.name()));
        explanation += &format!(" It also failed on {}.", others.join(", "));
    }
    let mut nodes = Vec::new();
    for node in reports.iter().filter_map(|it| it.by.node()) {
        nodes.extend((!nodes.contains(&node)).then_some(node));
    }
    Finding {
        detail: Some(Detail::Assertion(Box::new(assertion.clone()))),
        ..finding(
            (BROKEN_ASSERTION, "self-consistent"),
            &nodes,
            format!("{who} {what} {identity}"),
            explanation,
            (from, until),
        )
    }
}
