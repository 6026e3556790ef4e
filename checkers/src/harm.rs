//! What a finding means to the users of a system.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{
    Dependency, Finding,
    cap::NO_PROGRESS,
    caveat::STALENESS,
    health::{BROKEN_ASSERTION, CRASHED, DIVERGED, NO_RECOVERY, NO_RESTART, SUSPICIOUS_LOG},
    txn::Anomaly,
};

/// A harm. The worst comes first.
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
pub enum Harm {
    /// Acknowledged data is missing.
    Lost,
    /// Data that was read, though never acknowledged, is missing.
    TakenBack,
    /// Replicas differ.
    Diverged,
    /// A read shows only a part of a transaction.
    Half,
    /// A write takes effect more than once.
    Twice,
    /// Data is read that nobody has committed.
    Invented,
    /// A read misses an earlier write.
    Stale,
    /// No order of the transactions explains their answers.
    Isolation,
    /// An answer is wrong in another way.
    #[default]
    Wrong,
    /// A server does not start.
    NoStart,
    /// A server crashes.
    Crash,
    /// The system does not serve.
    NoProgress,
    /// A server logs an internal error.
    Lead,
}

/// The codes of the harms. Other anomalies of transactions are [`Harm::Isolation`], and the rest is [`Harm::Wrong`].
pub const CODES: [(Harm, &[&str]); 11] = [
    (
        Harm::Lost,
        &[
            "lost-write",
            "lost-element",
            "lost-message",
            "lost-row",
            "lost-record",
            "counter-too-low",
            "decision-forgotten",
            "offset-forgotten",
            "missing-account",
        ],
    ),
    (
        Harm::Diverged,
        &[DIVERGED, "divergent-reads", "inconsistent-offsets"],
    ),
    (
        Harm::Half,
        &[
            "fractured-read",
            "torn-appends",
            "G1b",
            "wrong-total",
            "partial-output",
        ],
    ),
    (
        Harm::Twice,
        &[
            "duplicate-element",
            "duplicate-elements",
            "duplicate-delivery",
            "duplicate-message",
            "doubled-record",
            "counter-too-high",
        ],
    ),
    (
        Harm::Invented,
        &[
            "phantom-value",
            "phantom-record",
            "garbage-read",
            "unfounded-read",
            "corrupt-value",
            "aborted-read",
            "G1a",
            "dirty-read",
        ],
    ),
    (
        Harm::Stale,
        &[
            "stale-read",
            "non-monotonic-read",
            "versions-behind",
            "own-write-missed",
            "reads-went-back",
            "G-single-realtime",
            "G-single-session",
            "session-past-missed",
            "revision-backwards",
        ],
    ),
    (Harm::Isolation, &["long-fork", "predicate-write-skew"]),
    (Harm::NoStart, &[NO_RESTART]),
    (Harm::Crash, &[CRASHED]),
    (
        Harm::NoProgress,
        &[NO_RECOVERY, "low-availability", NO_PROGRESS],
    ),
    (Harm::Lead, &[SUSPICIOUS_LOG, BROKEN_ASSERTION]),
];

/// What was seen, for the codes of which the words of their harm would claim too much.
pub const SEEN: [(&str, &str); 25] = [
    (BROKEN_ASSERTION, "An assertion of the system fails"),
    ("lost-message", "An acknowledged message is not delivered"),
    ("lost-record", "The output of a job lacks a record"),
    ("counter-too-low", "A counter is too low"),
    (
        "decision-forgotten",
        "A node no longer reports its decision",
    ),
    ("offset-forgotten", "A committed offset goes back"),
    ("missing-account", "A read lacks an account"),
    ("divergent-reads", "Reads contradict each other"),
    (
        "inconsistent-offsets",
        "Clients see different messages at one offset",
    ),
    (
        "torn-appends",
        "A read shows an append without the one before it",
    ),
    ("G1b", "A read shows a state from within a transaction"),
    ("wrong-total", "The accounts do not add up to their total"),
    (
        "partial-output",
        "A reader gets only a part of a job's output",
    ),
    ("duplicate-delivery", "A message is delivered again"),
    ("duplicate-message", "A log has a message more than once"),
    ("doubled-record", "A job counts a record more than once"),
    ("counter-too-high", "A counter is too high"),
    ("stale-read", "A read misses an acknowledged write"),
    ("versions-behind", "A read misses acknowledged writes"),
    ("own-write-missed", "A client misses its own write"),
    ("non-monotonic-read", "A read goes back to an older value"),
    ("reads-went-back", "A read goes back to an older value"),
    ("revision-backwards", "The revision goes back"),
    ("low-availability", "Too few operations succeed"),
    (NO_PROGRESS, "An outage is longer than promised"),
];

impl Harm {
    /// Returns the harm of an anomaly, as far as its code tells.
    pub fn of(code: &str) -> Self {
        match CODES.iter().find(|it| it.1.contains(&code)) {
            Some((harm, _)) => *harm,
            None if Anomaly::ALL.iter().any(|it| it.entry().code == code) => Self::Isolation,
            None => Self::Wrong,
        }
    }

    /// Returns the harm if the only server has restarted amid the calls of the proof. No replica can then have lagged.
    #[must_use]
    pub fn after_restart(self, code: &str) -> Self {
        match self {
            Self::Stale if code == STALENESS[0] => Self::Lost,
            Self::Stale if code == "non-monotonic-read" => Self::TakenBack,
            harm => harm,
        }
    }

    /// Returns whether data is missing, for a while or for good.
    pub fn is_lack(self) -> bool {
        matches!(self, Self::Lost | Self::TakenBack | Self::Stale)
    }

    /// Returns whether the harm says too little without the name of the anomaly.
    pub fn is_vague(self) -> bool {
        matches!(self, Self::Isolation | Self::Wrong)
    }

    /// Returns the name under which the identity of a bug has the harm. It stands in users' baselines.
    pub fn shows(self, code: &str) -> String {
        match self {
            Self::TakenBack => Self::Lost.shows(code),
            Self::NoStart => Self::Crash.shows(code),
            _ if self.is_vague() => code.to_owned(),
            _ => self.name().to_owned(),
        }
    }

    fn name(self) -> &'static str {
        match self {
            Self::Lost => "lost",
            Self::TakenBack => "taken-back",
            Self::Diverged => "diverged",
            Self::Half => "half",
            Self::Twice => "twice",
            Self::Invented => "invented",
            Self::Stale => "stale",
            Self::Isolation => "isolation",
            Self::Wrong => "wrong",
            Self::NoStart => "no-start",
            Self::Crash => "crash",
            Self::NoProgress => "no-progress",
            Self::Lead => "lead",
        }
    }

    /// Returns whether one flaw is likely to do the harms with these [names](Self::shows). It is not if data is
    /// missing in one, and the other has data that should not be there.
    pub fn are_akin(one: &str, other: &str) -> bool {
        let lacks = |shows: &str| match CODES.iter().find(|it| it.0.name() == shows)?.0 {
            Self::Twice | Self::Invented => Some(false),
            harm => harm.is_lack().then_some(true),
        };
        lacks(one).zip(lacks(other)).is_none_or(|(a, b)| a == b)
    }

    /// Returns the beginning of the sentence about a finding with this harm. It says what the proof shows, and no more.
    pub fn headline(self, found: &Finding) -> &'static str {
        let own = SEEN.iter().find(|it| it.0 == found.code);
        match (self, own) {
            _ if crate::own::is_own(&found.code) => "A rule of the application is broken",
            (_, Some(own)) if self == Self::of(&found.code) => own.1,
            (Self::Isolation, _) if found.order.iter().any(|it| it.kind == Dependency::Rt) => {
                "The answers contradict the order in which the operations ran"
            }
            (Self::Wrong, _) if found.witness.len() < 2 => "An answer is wrong",
            _ => self.words(),
        }
    }

    /// Returns what all findings with this harm show.
    pub fn words(self) -> &'static str {
        match self {
            Self::Lost => "Acknowledged data is missing from reads",
            Self::TakenBack => "Data that was read is taken back",
            Self::Diverged => "Replicas differ",
            Self::Half => "A read shows only a part of a transaction",
            Self::Twice => "A write takes effect more than once",
            Self::Invented => "Data is read that nobody has committed",
            Self::Stale => "A read misses an earlier write",
            Self::Isolation => "No order of the operations explains their answers",
            Self::Wrong => "Answers contradict each other",
            Self::NoStart => "A server does not start",
            Self::Crash => "A server crashes",
            Self::NoProgress => "The system does not serve",
            Self::Lead => "A server logs an internal error",
        }
    }
}
