//! The calls in the history of the workload `command`.

use checkers::own::Violations;
use history::{Codec, Fields, Key, Operation};
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;

/// The names of the calls, in the order of [`Call::ALL`].
pub(super) const FUNCTIONS: [&str; 5] = [
    "first-check",
    "keep-running",
    "run-load",
    "connected",
    "last-check",
];

/// The starts of a user's commands.
#[derive(Debug, Clone, PartialEq)]
pub struct Op;

/// What was started or seen.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Call {
    /// The check before the load. It ran before the run's clock began, so it takes no time.
    FirstCheck,
    /// The time in which the load is started again and again.
    KeepRunning,
    /// One start of the load. It succeeds if the load has worked.
    Run,
    /// The moment at which a start of the load was first seen with a connection to a node.
    Connected,
    /// The check after the faults. It succeeds if it has come to a conclusion, even to that of a violation.
    Check,
}

impl Call {
    const ALL: [Self; 5] = [
        Self::FirstCheck,
        Self::KeepRunning,
        Self::Run,
        Self::Connected,
        Self::Check,
    ];
}

/// How a command has ended. A call that is no command has the default.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Ended {
    /// The exit status, or `None` if schism has stopped the command.
    pub(super) status: Option<u8>,
    /// The end of its standard output and standard error.
    pub(super) output: String,
    /// The violations that a check has printed, wherever in its output.
    #[serde(default, skip_serializing_if = "Violations::is_empty")]
    pub(super) violations: Violations,
    /// Whether it has printed more codes than are kept.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) has_more: bool,
}

impl Ended {
    /// Returns whether this answer of a check reports a violation.
    pub(super) fn is_violation(&self) -> bool {
        self.status.is_some_and(|status| status != 0) || !self.violations.is_empty()
    }
}

impl Operation for Op {
    type Call = Call;
    type Return = Ended;
}

impl Codec for Op {
    fn encode_call(call: &Call) -> Fields {
        Fields {
            f: FUNCTIONS[*call as usize],
            key: None,
            value: None,
        }
    }

    fn encode_return(call: &Call, ended: &Ended) -> Option<String> {
        let is_command = !matches!(call, Call::KeepRunning | Call::Connected);
        serde_json::to_string(ended).ok().filter(|_| is_command)
    }

    fn decode_call(f: &str, _: Option<Key>, _: Option<&RawValue>) -> Result<Call, String> {
        let known = FUNCTIONS.iter().position(|it| *it == f);
        known.map(|at| Call::ALL[at]).ok_or_else(|| {
            format!(
                "a command has no operation {f:?}; it has {}",
                FUNCTIONS.join(", ")
            )
        })
    }

    fn decode_return(call: &Call, value: Option<&RawValue>) -> Result<Ended, String> {
        if matches!(call, Call::KeepRunning | Call::Connected) {
            return Ok(Ended::default());
        }
        let (f, text) = (Self::name(call), value.map_or("null", RawValue::get));
        let ended = serde_json::from_str::<Ended>(text).ok();
        let ended = ended.filter(|it| it.status.is_some() || *call == Call::Run);
        ended.ok_or_else(|| format!("{f} cannot have the value {text}"))
    }

    fn takes_key(_: &str) -> bool {
        false
    }

    fn key(_: &Call) -> Option<&Key> {
        None
    }

    fn describe(call: &Call, ended: &Ended) -> String {
        match (call, ended.status) {
            (_, Some(status)) => format!("{} → exit status {status}", Self::name(call)),
            (Call::Run, None) => format!("{} → ran until it was stopped", Self::name(call)),
            _ => Self::describe_call(call),
        }
    }
}
