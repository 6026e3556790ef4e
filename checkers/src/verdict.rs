//! The verdicts that checkers return. The whole program uses four words for results: `pass`, `fail`, `unknown` and `error`.
//! `error` is not a verdict: it means that schism itself or the cluster broke, so that nothing was judged.

use std::time::Duration;

use history::{Index, Key, Nanos};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::Harm;

/// A conclusion about one property of one history.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(tag = "verdict", content = "because", rename_all = "kebab-case")]
pub enum Verdict {
    /// No violation was found. The evidence says how much was checked.
    Pass(Evidence),
    /// The property is violated. Each finding alone proves this, and there is at least one.
    Fail(Vec<Finding>),
    /// No violation was found, but the evidence is not sufficient for a pass.
    Unknown(Cause),
}

/// The evidence that a pass is based on.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Evidence {
    /// The counts of what was checked, each with its name: `("ok ops", 82114)`, `("keys", 32)`.
    pub counts: Vec<(String, u64)>,
    /// Limits and assumptions that a reader should know, in words.
    pub notes: Vec<String>,
    /// The anomalies that were found, and that the expected level or a caveat allows, in words.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub anomalies: Vec<String>,
}

impl Evidence {
    /// Returns all that a reader should know: the anomalies, and then the notes.
    pub fn remarks(&self) -> impl Iterator<Item = &String> {
        self.anomalies.iter().chain(&self.notes)
    }
}

/// A violation, with its proof. Violations of the same kind are combined into one finding.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Finding {
    /// The name of the anomaly in the catalogue: `stale-read`, `phantom-value`, `lost-write`.
    pub code: String,
    /// The anomaly in words, and where it occurred: `stale read on key 17`.
    pub title: String,
    /// The property that is violated: `linearizable`.
    pub property: String,
    /// A description of what happened, for readers who do not know the property. The text names values, nodes and times.
    pub explanation: String,
    /// The last lines that a user's program has printed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub output: Vec<String>,
    /// The object concerned, if there is one.
    pub key: Option<Key>,
    /// The calls that prove the violation, as few as could be found: the positions of their invocations, in order.
    pub witness: Vec<Index>,
    /// The start of the first relevant call of the witness.
    pub from: Nanos,
    /// The time of the last event that the proof needs.
    pub until: Nanos,
    /// Whether the witness is minimal. If not, the budget ran out before the witness was fully reduced.
    pub minimal: bool,
    /// The confidence in this finding, in words. It is `certain` if the witness alone proves the violation.
    pub confidence: String,
    /// The number of further violations of the same kind (other keys, other calls).
    pub more: u64,
    /// The cycle in the proof, if there is one: the reasons why each call must come before the next, and the last before the
    /// first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub order: Vec<Precedence>,
    /// What the violation means to the users of the system.
    pub harm: Harm,
    /// The workload whose calls show the violation; `None` if the evidence comes from the nodes. A checker need not set it.
    #[serde(default)]
    pub workload: Option<String>,
    /// The call of the witness whose answer shows the harm. A checker need not set it.
    #[serde(default)]
    pub shown_by: Option<Index>,
    /// The time of that answer, or `until` if no call shows the harm. A checker need not set it.
    pub shown_at: Nanos,
    /// The earlier call that wrote or saw a value which that answer lacks. A checker need not set it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub missed: Option<Index>,
    /// The nodes at fault, if the finding is about nodes. The one that stands out comes first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub nodes: Vec<String>,
    /// What tells the finding from others with its code.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub detail: Option<Detail>,
    /// The calls that the explanation names T1, T2 and so on.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub named: Vec<Index>,
    /// The number of earlier calls that are not in the witness, and yield the state from which the proof starts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub given: Option<u64>,
    /// The earliest of the violations that `more` counts, if it came before this one. A checker need not set it.
    #[serde(skip)]
    pub earliest: Option<Box<Self>>,
}

impl Finding {
    /// Returns the name of the anomaly in the finding's fingerprint: its code, and for a broken assertion also which one.
    pub fn anomaly(&self) -> String {
        match &self.detail {
            Some(Detail::Assertion(it)) => format!("{} {}", self.code, it.identity()),
            _ => self.code.clone(),
        }
    }

    /// Returns a finding that is certain and minimal, and has the harm that belongs to its code. The caller adds the words and the proof:
    /// `Finding { title, explanation, witness, ..Finding::new("stale-read") }`.
    pub fn new(code: impl Into<String>) -> Self {
        let code = code.into();
        Self {
            harm: Harm::of(&code),
            title: code.replace('-', " "),
            code,
            property: String::new(),
            explanation: String::new(),
            output: Vec::new(),
            key: None,
            witness: Vec::new(),
            from: Nanos(0),
            until: Nanos(0),
            minimal: true,
            confidence: crate::findings::CERTAIN.to_owned(),
            more: 0,
            order: Vec::new(),
            workload: None,
            shown_by: None,
            shown_at: Nanos(0),
            missed: None,
            nodes: Vec::new(),
            detail: None,
            named: Vec::new(),
            given: None,
            earliest: None,
        }
    }

    /// Returns the time at which the harm was seen. The proof may go on, but a fault that began later has not caused the harm.
    pub fn seen_at(&self) -> Nanos {
        self.shown_by.map_or(self.until, |_| self.shown_at)
    }

    /// Adds the earliest violation, unless that is this one.
    pub(crate) fn preceded_by(self, earliest: Self) -> Self {
        let earliest = (earliest.witness != self.witness).then(|| Box::new(earliest));
        Self { earliest, ..self }
    }

    /// Changes the finding, and its earliest violation likewise.
    pub(crate) fn amend(&mut self, change: impl Fn(&mut Self)) {
        change(self);
        self.earliest.as_deref_mut().into_iter().for_each(change);
    }
}

/// What the code of a finding does not tell.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Detail {
    /// A notice of progress was wrong, and not the delivery of a message.
    ProgressNotice,
    /// The node lacks this message.
    LacksMessage(i64),
    /// This assertion of the system is broken.
    Assertion(Box<crate::assertion::Assertion>),
}

/// The reason why one call of a proof must come before another.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Precedence {
    /// The call that comes first.
    pub before: Index,
    /// The call that comes second.
    pub after: Index,
    /// The kind of order between them.
    pub kind: Dependency,
    /// The evidence, as text. The transactions of the cycle are called T1, T2 and so on: `T2 read [1 2] from key x; T1 appended 2`.
    pub because: String,
}

/// The kind of order that puts one transaction before another (Adya 1999, 3.1; Elle adds sessions and real time).
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "lowercase")]
pub enum Dependency {
    /// The first transaction wrote a version of a key, and the second wrote a later one.
    Ww,
    /// The first transaction wrote a version that the second read.
    Wr,
    /// The first transaction read a version that the second replaced.
    Rw,
    /// The first transaction came before the second in the same session.
    So,
    /// The first transaction ended before the second began.
    Rt,
}

impl Dependency {
    /// Returns the two letters that the literature uses.
    pub fn code(self) -> &'static str {
        match self {
            Self::Ww => "ww",
            Self::Wr => "wr",
            Self::Rw => "rw",
            Self::So => "so",
            Self::Rt => "rt",
        }
    }

    /// Returns the name in words.
    pub fn words(self) -> &'static str {
        match self {
            Self::Ww => "write, then a later write",
            Self::Wr => "write, then a read of it",
            Self::Rw => "read, then a write that replaced the value read",
            Self::So => "the order of one session",
            Self::Rt => "real time",
        }
    }
}

/// The reason why there is no conclusion.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Cause {
    /// A stable code for programs: `coverage/no-reads-during-fault`, `budget/time`.
    pub code: String,
    /// The reason in words, with the details of this case.
    pub text: String,
    /// The simplest remedy.
    pub remedy: String,
}

impl Verdict {
    /// Returns `pass`, `fail` or `unknown`.
    pub fn word(&self) -> &'static str {
        match self {
            Self::Pass(_) => "pass",
            Self::Fail(_) => "fail",
            Self::Unknown(_) => "unknown",
        }
    }

    /// Combines two verdicts into the worse one: `fail` outranks `unknown`, which outranks `pass`. Two failures merge their
    /// findings, and two passes add up their counts.
    pub fn and(self, other: Self) -> Self {
        match (self, other) {
            (Self::Fail(mut a), Self::Fail(b)) => {
                a.extend(b);
                Self::Fail(a)
            }
            (Self::Fail(a), _) | (_, Self::Fail(a)) => Self::Fail(a),
            (Self::Unknown(a), _) | (_, Self::Unknown(a)) => Self::Unknown(a),
            (Self::Pass(mut a), Self::Pass(b)) => {
                for (what, n) in b.counts {
                    match a.counts.iter_mut().find(|(w, _)| *w == what) {
                        Some((_, m)) => *m += n,
                        None => a.counts.push((what, n)),
                    }
                }
                a.notes.extend(b.notes);
                a.notes.dedup();
                a.anomalies.extend(b.anomalies);
                a.anomalies.dedup();
                Self::Pass(a)
            }
        }
    }
}

/// The resources that a checker may use before it must answer `unknown`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Budget {
    /// The number of search steps. A search makes about ten million steps a second.
    pub steps: u64,
    /// The number of bytes for remembered states.
    pub bytes: u64,
}

impl Default for Budget {
    fn default() -> Self {
        Self {
            steps: 2_000_000_000,
            bytes: 4 << 30,
        }
    }
}

/// A verdict, with the name of the checker and the duration of the check. A run stores each check in `checks/NAME.json`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Check {
    /// The name of the checker: `linearizable`, `coverage`, `stats`.
    pub name: String,
    /// The property that the checker decides, in one sentence: `no id was handed out twice`.
    pub decides: String,
    /// The verdict of the checker.
    pub verdict: Verdict,
    /// The duration of the check. The caller fills it in, since checkers have no clock.
    pub took: Duration,
}
