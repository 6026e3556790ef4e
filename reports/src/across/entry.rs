//! The entry of a run in the index `runs/index.jsonl`: one line, computed only from the files of the run's directory.
//!
//! The index is append-only. A run that is judged again gets a new line, which supersedes its earlier lines. Unreadable lines
//! are skipped and counted. They never cause an error, because the index can be rebuilt from the directories of the runs.

use std::collections::BTreeMap;

use chrono::{DateTime, Utc};
use history::{Nanos, fault::FaultSpan};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{
    Counts, FaultCounts, RunMeta,
    across::{Campaigns, Fingerprint},
    escape::{VALUE, inert},
};

/// The version of [`Entry`] that this program writes.
pub const INDEX_SCHEMA: u32 = 1;

/// The way in which a run ended: its verdict, or an error.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "lowercase")]
pub enum Ending {
    /// No violation was found, and the evidence is sufficient.
    Pass,
    /// No violation was found, but the evidence is not sufficient.
    Unknown,
    /// Schism itself or its access to the cluster broke.
    Error,
    /// A property is violated.
    Fail,
}

impl Ending {
    /// All endings, the worst first.
    pub const ALL: [Self; 4] = [Self::Fail, Self::Error, Self::Unknown, Self::Pass];

    /// Returns true if the run passed or failed.
    pub fn has_verdict(self) -> bool {
        matches!(self, Self::Pass | Self::Fail)
    }

    /// Returns `pass`, `unknown`, `error` or `fail`.
    pub fn word(self) -> &'static str {
        match self {
            Self::Pass => "pass",
            Self::Unknown => "unknown",
            Self::Error => "error",
            Self::Fail => "fail",
        }
    }

    /// Returns the symbol for the ending: `✓`, `?`, `!` or `✗`.
    pub fn glyph(self) -> &'static str {
        match self {
            Self::Pass => "✓",
            Self::Unknown => "?",
            Self::Error => "!",
            Self::Fail => "✗",
        }
    }
}

/// A finding, reduced to what is needed to compare runs.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Seen {
    /// The fingerprint of the finding. Before a [`Board`](crate::across::Board) is made, the program replaces it with the id of the finding's bug.
    pub fingerprint: Fingerprint,
    /// The finding's own fingerprint, if it was replaced.
    #[serde(skip)]
    pub replaced: Option<Fingerprint>,
    /// Whether the baseline accepts its bug today.
    #[serde(skip)]
    pub is_known: bool,
    /// The number that the finding has in the report of its run, from 1.
    pub number: usize,
    /// The name of the anomaly: `stale-read`.
    pub code: String,
    /// The anomaly, in words.
    pub title: String,
    /// The property that is violated.
    pub property: String,
    /// The kinds of the faults that were in force when the violation happened. A fault counts only if a probe saw it take effect.
    pub faults: Vec<String>,
    /// The number of calls that prove the finding.
    pub calls: usize,
    /// What identifies its bug: what was seen, and what it may need. Only the program interprets it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub identity: Option<serde_json::Value>,
}

/// The speed of a run, in four numbers.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Brief {
    /// The median latency of `ok` calls.
    pub p50: Nanos,
    /// The 99th percentile of the latency of `ok` calls.
    pub p99: Nanos,
    /// The number of `ok` calls per second.
    pub rate: f64,
    /// The longest time in which no node gave an `ok` answer.
    pub outage: Nanos,
}

/// A run in one line.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Entry {
    /// The version of this structure: [`INDEX_SCHEMA`].
    pub v: u32,
    /// The id of the run.
    pub id: String,
    /// The name of the case, made of the workload and the target: `register-etcd`.
    pub case: String,
    /// The kinds of fault that were asked for: `partition+kill`.
    pub faults: String,
    /// The time at which the run started.
    pub started: DateTime<Utc>,
    /// The ending of the run.
    pub verdict: Ending,
    /// Whether the run was stopped before its end.
    #[serde(default)]
    pub interrupted: bool,
    /// The exit code of its process. The lines of earlier releases lack it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub exit: Option<u8>,
    /// Whether one of its checks has reached no verdict.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_undecided: bool,
    /// Whether `schism repro` or `schism shrink` has made it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_try: bool,
    /// The name of the target.
    #[serde(default)]
    pub target: String,
    /// The target with its variant.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub setup: String,
    /// The version of the target, as the target reports it.
    #[serde(default)]
    pub target_version: Option<String>,
    /// The seed of all random decisions of the run.
    #[serde(default)]
    pub seed: Option<String>,
    /// The duration of the run.
    #[serde(default)]
    pub duration: Nanos,
    /// The findings of the run.
    #[serde(default)]
    pub findings: Vec<Seen>,
    /// The codes of the reasons why the run is `unknown`, or a few words about what broke.
    #[serde(default)]
    pub reasons: Vec<String>,
    /// How many faults were planned, injected, verified and healed.
    #[serde(default)]
    pub fault_counts: FaultCounts,
    /// The kinds of fault that a probe saw take effect.
    #[serde(default)]
    pub verified: Vec<String>,
    /// How many calls ended with each outcome.
    #[serde(default)]
    pub ops: Counts,
    /// The speed of the run, if its history could be read.
    #[serde(default)]
    pub brief: Option<Brief>,
    /// Whether the directory of the run was deleted. The line stays in the index, because failure rates include deleted runs.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub gone: bool,
}

/// The contents of a run's directory.
#[derive(Debug, Clone)]
pub struct RunFiles<'a> {
    /// The name of the directory, which is the id of the run.
    pub id: &'a str,
    /// The name of the test case, which is the name of the run directory's grandparent.
    pub case: &'a str,
    /// The name of the run directory's parent. This name lists the kinds of fault.
    pub faults: &'a str,
    /// The time at which the run started.
    pub started: DateTime<Utc>,
    /// The content of `verdict.json`.
    pub verdict: &'a serde_json::Value,
    /// The content of `meta.json`; empty if there is no such file.
    pub meta: RunMeta,
    /// The faults in `faults.jsonl`.
    pub spans: &'a [FaultSpan],
    /// The speed of the run, computed from `history.jsonl`.
    pub brief: Option<Brief>,
}

/// The fields of `verdict.json` that an entry needs. They can be parsed no matter which version of this program wrote the
/// file. Parsing also works if the run broke and the file contains only an error.
#[derive(Deserialize)]
struct Sealed {
    verdict: Ending,
    #[serde(default)]
    interrupted: bool,
    #[serde(default)]
    exit_code: Option<u8>,
    #[serde(default)]
    checks: Vec<Checked>,
    #[serde(default)]
    error: Option<String>,
    #[serde(default)]
    findings: Vec<Found>,
    #[serde(default)]
    causes: Vec<Code>,
    #[serde(default)]
    ops: Counts,
    #[serde(default)]
    faults: FaultCounts,
}

#[derive(Deserialize)]
struct Found {
    #[serde(default)]
    detail: Option<checkers::Detail>,
    number: usize,
    code: String,
    title: String,
    property: String,
    from: Nanos,
    until: Nanos,
    #[serde(default)]
    witness: Vec<serde_json::Value>,
}

#[derive(Deserialize)]
struct Checked {
    cause: Option<Code>,
}

#[derive(Deserialize)]
struct Code {
    code: String,
}

impl Entry {
    /// Creates the entry of a run. Returns `None` if `verdict.json` has no verdict that can be read.
    pub fn new(files: RunFiles<'_>) -> Option<Self> {
        let sealed: Sealed = serde_json::from_value(files.verdict.clone()).ok()?;
        let biting: Vec<&FaultSpan> = files.spans.iter().filter(|s| s.took_effect()).collect();
        let findings = sealed.findings.into_iter().map(|found| {
            let during = biting
                .iter()
                .filter(|s| s.overlaps(found.from, found.until));
            let faults = kinds(during.copied());
            let of = faults.iter().map(String::as_str);
            let anomaly = match &found.detail {
                Some(checkers::Detail::Assertion(it)) => {
                    format!("{} {}", found.code, it.identity())
                }
                _ => found.code.clone(),
            };
            Seen {
                fingerprint: Fingerprint::new(files.case, &found.property, &anomaly, of),
                number: found.number,
                code: found.code,
                title: found.title,
                property: found.property,
                calls: found.witness.len(),
                faults,
                identity: None,
                replaced: None,
                is_known: false,
            }
        });
        let mut reasons: Vec<String> = sealed.causes.into_iter().map(|c| c.code).collect();
        reasons.extend(sealed.error.as_deref().map(class_of_error));
        reasons.sort_unstable();
        reasons.dedup();
        let mut entry = Self {
            v: INDEX_SCHEMA,
            id: files.id.to_owned(),
            case: files.case.to_owned(),
            faults: files.faults.to_owned(),
            started: files.started,
            verdict: sealed.verdict,
            interrupted: sealed.interrupted,
            exit: sealed.exit_code,
            is_undecided: sealed.checks.iter().any(|it| it.cause.is_some()),
            is_try: false,
            target: files.meta.target,
            setup: files.meta.setup,
            target_version: files.meta.target_version,
            seed: files.meta.seed,
            duration: files.meta.duration,
            findings: findings.collect(),
            reasons,
            fault_counts: sealed.faults,
            verified: kinds(biting.iter().copied()),
            ops: sealed.ops,
            brief: files.brief,
            gone: false,
        };
        entry.clean();
        Some(entry)
    }

    /// Returns the case and the kinds of fault: `register-etcd × partition+kill`.
    pub fn case_and_faults(&self) -> String {
        format!("{} × {}", self.case, self.faults)
    }

    /// Returns the path of the run's directory, relative to the directory of the index.
    pub fn path(&self) -> String {
        format!("{}/{}/{}", self.case, self.faults, self.id)
    }

    /// Returns whether a hunt has made the run.
    pub fn is_of_hunt(&self) -> bool {
        self.faults == crate::hunt::RUNS
    }

    /// Returns whether the run counts for rates. A try is made to show a bug, and a hunt keeps only the runs that do.
    pub fn is_sample(&self) -> bool {
        !self.is_try && !self.is_of_hunt()
    }

    /// Returns whether the run could have shown a violation under these faults: it ran to its end, and a probe saw each
    /// kind of fault take effect.
    pub fn could_see(&self, faults: &[String]) -> bool {
        self.verdict != Ending::Error
            && !self.interrupted
            && faults.iter().all(|kind| self.verified.contains(kind))
    }

    /// Returns whether the run has a finding with this fingerprint.
    pub fn shows(&self, fingerprint: &Fingerprint) -> bool {
        self.findings.iter().any(|f| f.fingerprint == *fingerprint)
    }

    /// Sanitizes the text of an entry, because other programs may have written it. Replaces invisible and control characters.
    /// Directory names keep only the characters that schism itself uses in such names, so that a report's link to the run cannot
    /// point anywhere else.
    fn clean(&mut self) {
        for name in [&mut self.id, &mut self.case, &mut self.faults] {
            name.retain(|c| c.is_ascii_alphanumeric() || "-_.+".contains(c));
            if name.starts_with('.') || name.is_empty() {
                name.insert(0, '-');
            }
        }
        let line = |text: &mut String| *text = inert(text, VALUE);
        line(&mut self.target);
        self.target_version.iter_mut().for_each(line);
        self.seed.iter_mut().for_each(line);
        self.reasons.iter_mut().for_each(line);
        self.verified.iter_mut().for_each(line);
        for found in &mut self.findings {
            line(&mut found.code);
            line(&mut found.title);
            line(&mut found.property);
            found.faults.iter_mut().for_each(line);
        }
    }
}

fn kinds<'a>(spans: impl Iterator<Item = &'a FaultSpan>) -> Vec<String> {
    let mut kinds: Vec<String> = spans.map(|s| s.kind.clone()).collect();
    kinds.sort_unstable();
    kinds.dedup();
    kinds
}

/// Returns the first line of an error with each number replaced by `#`. So the same problem on two ports counts as one problem.
fn class_of_error(text: &str) -> String {
    let mut class = String::new();
    for c in text.lines().next().unwrap_or_default().chars().take(100) {
        match c {
            '0'..='9' if class.ends_with('#') => {}
            '0'..='9' => class.push('#'),
            c => class.push(c),
        }
    }
    class
}

/// The index of all runs in a folder of runs.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Index {
    /// The entries, one for each run, the oldest first.
    pub entries: Vec<Entry>,
    /// The number of lines that could not be read: they are incomplete, were not written by schism, or have a newer format.
    pub unreadable: usize,
    /// The campaigns: groups of runs that were made together. They are not in the text of the index, because campaigns
    /// have records of their own.
    pub campaigns: Campaigns,
}

impl Index {
    /// Reads the text of `index.jsonl`.
    pub fn parse(text: &str) -> Self {
        let lines = text.lines().filter(|line| !line.trim().is_empty());
        let mut unreadable = 0;
        let entries = lines.filter_map(|line| match serde_json::from_str::<Entry>(line) {
            Ok(mut entry) if entry.v <= INDEX_SCHEMA => {
                entry.clean();
                Some(entry)
            }
            _ => {
                unreadable += 1;
                None
            }
        });
        let entries = entries.collect::<Vec<_>>();
        Self {
            unreadable,
            ..Self::new(entries)
        }
    }

    /// Creates the index of these runs. If several entries have the same id, the last one counts.
    pub fn new(entries: impl IntoIterator<Item = Entry>) -> Self {
        let by_id: BTreeMap<String, Entry> =
            entries.into_iter().map(|e| (e.id.clone(), e)).collect();
        let mut entries: Vec<Entry> = by_id.into_values().collect();
        entries.sort_by(|a, b| (a.started, &a.id).cmp(&(b.started, &b.id)));
        Self {
            entries,
            unreadable: 0,
            campaigns: Campaigns::default(),
        }
    }

    /// Returns the text of `index.jsonl`.
    pub fn to_jsonl(&self) -> String {
        let line = |e: &Entry| serde_json::to_string(e).expect("plain data always has a JSON form");
        self.entries.iter().map(|e| line(e) + "\n").collect()
    }
}
