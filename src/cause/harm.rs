//! What a finding means to the users of a system.

use checkers::{
    caveat::STALENESS,
    health::{CRASHED, DIVERGED, NO_RECOVERY, NO_RESTART, SUSPICIOUS_LOG},
    txn::Anomaly,
};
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

    /// Returns the beginning of a sentence.
    pub(super) fn words(self) -> &'static str {
        match self {
            Self::Lost => "Acknowledged data is lost",
            Self::TakenBack => "Data that was read is taken back",
            Self::Diverged => "Replicas differ",
            Self::Half => "A part of a transaction is missing",
            Self::Twice => "A write takes effect twice",
            Self::Invented => "Data is read that nobody has committed",
            Self::Stale => "A read returns stale data",
            Self::Isolation => "Calls are not isolated",
            Self::Wrong => "Answers contradict each other",
            Self::NoStart => "A server does not start",
            Self::Crash => "A server crashes",
            Self::NoProgress => "The system does not serve",
            Self::Lead => "A server logs an internal error",
        }
    }
}
