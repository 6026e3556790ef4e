//! Operations: the calls that clients can make, and their outcomes.
//!
//! Schism distinguishes three terms everywhere. An *outcome* (defined here) says how a call ended, and is recorded during the
//! run. A *failure* is a problem of schism itself, such as a lost SSH connection or a full disk. A failure is reported as
//! an error, never as an outcome. A *verdict* is the conclusion about the system under test. The crate `checkers` derives the
//! verdict later from the whole history.

use std::{fmt, fmt::Debug, sync::Arc};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A family of calls that a client can make, with their results. An example is [`Register`](crate::Register), with `read`,
/// `write` and `cas`. Most of schism works with any operation, and treats calls as typed values. Calls are converted
/// to strings in one place only: the operation's [`Codec`](crate::Codec).
pub trait Operation: Debug + Clone + PartialEq + Send + Sync + 'static {
    /// A call.
    type Call: Debug + Clone + PartialEq + Send + Sync;
    /// The result of a call that is known to have happened.
    type Return: Debug + Clone + PartialEq + Send + Sync;
}

/// A time in nanoseconds since the run began, on the monotonic clock of the control node.
#[derive(
    Debug,
    Clone,
    Copy,
    Default,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    Serialize,
    Deserialize,
    JsonSchema,
)]
#[serde(transparent)]
pub struct Nanos(pub u64);

impl Nanos {
    /// Creates a time from whole milliseconds.
    pub const fn from_millis(ms: u64) -> Self {
        Self(ms * 1_000_000)
    }
    /// Creates a time from whole seconds.
    pub const fn from_secs(s: u64) -> Self {
        Self(s * 1_000_000_000)
    }
    /// Returns the time in seconds, for display and charts.
    pub fn as_secs_f64(self) -> f64 {
        self.0 as f64 / 1e9
    }
    /// Returns the time since `earlier`, or zero if `earlier` is later.
    pub const fn since(self, earlier: Self) -> std::time::Duration {
        std::time::Duration::from_nanos(self.0.saturating_sub(earlier.0))
    }
}

/// Shows minutes, seconds and milliseconds since the run began: `0:31.204`.
impl fmt::Display for Nanos {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ms = self.0 / 1_000_000;
        write!(f, "{}:{:02}.{:03}", ms / 60_000, ms / 1000 % 60, ms % 1000)
    }
}

/// A logical caller that makes one call at a time. Each process runs on a *worker*: with `n` workers, process `p` runs on worker
/// `p % n`. If the outcome of a call is unknown ([`Outcome::Info`]), the process ends, and its worker continues as a process with
/// a new number.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Process(pub u32);

/// The position of an event in the record of the whole run.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema,
)]
#[serde(transparent)]
pub struct Index(pub u32);

/// The name of the object that a call is about, such as a register or a lock. Schism's generators use numbers, and histories of
/// other programs may use names.
#[derive(
    Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema,
)]
#[serde(untagged)]
pub enum Key {
    /// A number.
    Int(i64),
    /// A name.
    Text(Arc<str>),
}

impl fmt::Display for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Int(n) => write!(f, "{n}"),
            Self::Text(s) => f.write_str(s),
        }
    }
}

/// The outcome of a call, as far as it can be known.
#[derive(Debug, Clone, PartialEq)]
pub enum Outcome<R> {
    /// The call took effect and returned this value.
    Ok(R),
    /// The call certainly did not take effect, and never will.
    Fail(Reason),
    /// The operation may or may not have taken effect, and may still do so later.
    Info(Reason),
}

/// The reason why a call failed, or why its outcome is unknown. A reason has a short class for statistics (`timeout`, `refused`,
/// `cas-mismatch`). It may also have a detail, which is a message from the system under test. A reason is only as large as one
/// pointer, because a history can hold millions of reasons.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Reason(Arc<(Box<str>, Box<str>)>);

/// The error class of a call that received a stored value which no client could have written, such as `4x2` where clients
/// write only numbers. The class is reserved: every call that has it is a finding.
pub const CORRUPT_VALUE: &str = "corrupt-value";
/// The error class of a call whose answer breaks Maelstrom's protocol. The class is reserved: every call that has it is a finding.
pub const MALFORMED_ANSWER: &str = "malformed-answer";
/// The error class of an imported call that succeeded with a result that no such call can have, such as a text for a sum. The class
/// is reserved: every call that has it is a finding.
pub const WRONG_ANSWER: &str = "wrong-answer";

/// The error class of a compare-and-set whose refusal says that the key did not hold the expected value. A system may give the
/// class `cas-mismatch` for other reasons, too, so checkers conclude nothing from that one.
pub const PRECONDITION_FAILED: &str = "precondition-failed";
/// The error class of a call whose refusal says that the key did not exist.
pub const KEY_DOES_NOT_EXIST: &str = "key-does-not-exist";
/// The same as [`KEY_DOES_NOT_EXIST`], for a compare-and-set. To such a call it is a proper answer, so the call counts as served.
pub const CAS_NO_KEY: &str = "cas-no-key";

impl Reason {
    /// Returns a reason with a class only.
    pub fn new(class: &str) -> Self {
        Self::with_detail(class, "")
    }
    /// Returns a reason with a class, and with a message from the system under test as its detail.
    pub fn with_detail(class: &str, detail: &str) -> Self {
        Self(Arc::new((class.into(), detail.into())))
    }
    /// Returns the class.
    pub fn class(&self) -> &str {
        &self.0.0
    }
    /// Returns whether this is the answer to a compare-and-set that did not find the expected value.
    pub fn is_mismatch(&self) -> bool {
        ["cas-mismatch", PRECONDITION_FAILED, CAS_NO_KEY].contains(&self.class())
    }
    /// Returns the message from the system under test, or an empty string if there is none.
    pub fn detail(&self) -> &str {
        &self.0.1
    }
}

impl fmt::Display for Reason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.detail() {
            "" => f.write_str(self.class()),
            detail => write!(f, "{}: {detail}", self.class()),
        }
    }
}
