//! What a finding means to the users of a system.

use checkers::{
    Dependency,
    caveat::STALENESS,
    health::{CRASHED, DIVERGED, NO_RECOVERY, NO_RESTART, SUSPICIOUS_LOG},
    txn::Anomaly,
};
use reports::FindingEntry;
use serde::{Deserialize, Serialize};

/// A harm. The worst comes first.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Harm {
    Lost,
    TakenBack,
    Diverged,
    Half,
    Twice,
    Invented,
    Stale,
    Isolation,
    #[default]
    Wrong,
    NoStart,
    Crash,
    NoProgress,
    Lead,
}

/// The codes of the harms. Other anomalies of transactions are [`Harm::Isolation`], and the rest is [`Harm::Wrong`].
pub(super) const CODES: [(Harm, &[&str]); 11] = [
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
    (Harm::NoProgress, &[NO_RECOVERY, "low-availability"]),
    (Harm::Lead, &[SUSPICIOUS_LOG]),
];

/// What was seen, for the codes of which the words of their harm would claim too much.
pub(super) const SEEN: [(&str, &str); 23] = [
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
    ("low-availability", "Too few calls succeed"),
];

impl Harm {
    /// Returns the harm of a finding. If the only server `has_restarted` amid its calls, no replica can have lagged.
    pub(crate) fn of(code: &str, title: &str, has_restarted: bool) -> Self {
        let by_code = CODES.iter().find(|it| it.1.contains(&code)).map(|it| it.0);
        match super::wording::loss(title).or(by_code) {
            Some(Self::Stale) if has_restarted && code == STALENESS[0] => Self::Lost,
            Some(Self::Stale) if has_restarted && code == "non-monotonic-read" => Self::TakenBack,
            Some(harm) => harm,
            None if Anomaly::ALL.iter().any(|it| it.entry().code == code) => Self::Isolation,
            None => Self::Wrong,
        }
    }

    /// Returns whether data is missing, for a while or for good.
    pub(crate) fn is_lack(self) -> bool {
        matches!(self, Self::Lost | Self::TakenBack | Self::Stale)
    }

    /// Returns whether the harm says too little without the name of the anomaly.
    pub(crate) fn is_vague(self) -> bool {
        matches!(self, Self::Isolation | Self::Wrong)
    }

    /// Returns the value of [`Cause::shows`](super::Cause::shows).
    pub(crate) fn shows(self, code: &str) -> String {
        match self {
            Self::TakenBack => Self::Lost.shows(code),
            Self::NoStart => Self::Crash.shows(code),
            _ if self.is_vague() => code.to_owned(),
            _ => serde_json::json!(self)
                .as_str()
                .unwrap_or_default()
                .to_owned(),
        }
    }

    /// Returns whether one flaw is likely to do the harms with these values of [`Cause::shows`](super::Cause::shows). It is not if data is
    /// missing in one, and the other has data that should not be there.
    pub(super) fn are_akin(one: &str, other: &str) -> bool {
        let lacks = |shows: &str| match serde_json::from_value(shows.into()).ok()? {
            Self::Twice | Self::Invented => Some(false),
            harm => harm.is_lack().then_some(true),
        };
        lacks(one).zip(lacks(other)).is_none_or(|(a, b)| a == b)
    }

    /// Returns the beginning of the sentence about a finding with this harm. It says what the proof shows, and no more.
    pub(crate) fn headline(self, found: &FindingEntry) -> &'static str {
        let own = SEEN.iter().find(|it| it.0 == found.code);
        match (self, own) {
            (_, Some(own)) if self == Self::of(&found.code, "", false) => own.1,
            (Self::Isolation, _) if found.order.iter().any(|it| it.kind == Dependency::Rt) => {
                "The answers contradict the order in which the calls ran"
            }
            (Self::Wrong, _) if found.witness.len() < 2 => "An answer is wrong",
            _ => self.words(),
        }
    }

    /// Returns what all findings with this harm show.
    pub(super) fn words(self) -> &'static str {
        match self {
            Self::Lost => "Acknowledged data is missing from reads",
            Self::TakenBack => "Data that was read is taken back",
            Self::Diverged => "Replicas differ",
            Self::Half => "A read shows only a part of a transaction",
            Self::Twice => "A write takes effect more than once",
            Self::Invented => "Data is read that nobody has committed",
            Self::Stale => "A read misses an earlier write",
            Self::Isolation => "No order of the calls explains their answers",
            Self::Wrong => "Answers contradict each other",
            Self::NoStart => "A server does not start",
            Self::Crash => "A server crashes",
            Self::NoProgress => "The system does not serve",
            Self::Lead => "A server logs an internal error",
        }
    }
}
