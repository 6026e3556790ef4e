//! The names of the findings that say that a node is broken, and the checker `values`, which finds one of them in a history. The
//! evidence for the others is not in the history: the program collects it from the nodes.
//!
//! The checker `values` reports calls that received an answer of the wrong form, or a stored value which no client could have written.
//! Only a client or the reader of a file can tell these from other errors, so the checker relies on the error classes
//! [`CORRUPT_VALUE`], [`MALFORMED_ANSWER`] and [`WRONG_ANSWER`]. It takes O(n) time.
//!
//! A call of the class [`UNPARSABLE_ANSWER`] is a malformed answer too, unless a fault may explain it.

use std::collections::{BTreeMap, BTreeSet};

use history::{
    CORRUPT_VALUE, MALFORMED_ANSWER, Nanos, Reason, Row, Table, WRONG_ANSWER, fault::FaultSpan,
};

use crate::{
    Classified, Evidence, Finding, TableChecker, Verdict, findings::CERTAIN, words::on_key,
};

/// A process ended, and no fault ended it.
pub const CRASHED: &str = "crashed";
/// A node does not start on its own data.
pub const NO_RESTART: &str = "no-restart";
/// A node does not serve after all faults have ended.
pub const NO_RECOVERY: &str = "no-recovery";
/// Nodes hold different data for good.
pub const DIVERGED: &str = "diverged";
/// A log has a panic, a failed assertion or the like.
pub const SUSPICIOUS_LOG: &str = "suspicious-log";
/// A program has reported that one of its own assertions is broken.
pub const BROKEN_ASSERTION: &str = "broken-assertion";

/// The error class of a complete and successful answer that cannot be parsed. A proxy may send one while its server is away.
pub const UNPARSABLE_ANSWER: &str = "unparsable-answer";
/// The time after a fault in which that is still expected, in nanoseconds.
const AFTERMATH: u64 = 10_000_000_000;

/// The codes of the findings that say that a node is broken.
pub const CODES: [&str; 7] = [
    CRASHED,
    NO_RESTART,
    NO_RECOVERY,
    CORRUPT_VALUE,
    DIVERGED,
    SUSPICIOUS_LOG,
    BROKEN_ASSERTION,
];

/// An error class that is a finding by itself.
struct Reserved {
    class: &'static str,
    code: &'static str,
    title: &'static str,
    /// What the call received.
    received: &'static str,
    /// A sentence for the end of the explanation.
    remark: &'static str,
    confidence: &'static str,
}

const RESERVED: [Reserved; 3] = [
    Reserved {
        class: CORRUPT_VALUE,
        code: CORRUPT_VALUE,
        title: "corrupt value",
        received: "a stored value that no client could have written",
        remark: "",
        confidence: CERTAIN,
    },
    Reserved {
        class: MALFORMED_ANSWER,
        code: MALFORMED_ANSWER,
        title: "malformed answer",
        received: "an answer that breaks the protocol",
        remark: ". Maelstrom counts such an operation as one of unknown outcome, so it may pass the run.",
        confidence: CERTAIN,
    },
    Reserved {
        class: WRONG_ANSWER,
        code: WRONG_ANSWER,
        title: "impossible answer",
        received: "an answer that no such operation can have",
        remark: "",
        confidence: "certain unless the test that wrote the file gives this answer a meaning",
    },
];

const UNPARSABLE: Reserved = Reserved {
    class: UNPARSABLE_ANSWER,
    code: MALFORMED_ANSWER,
    title: "malformed answer",
    received: "a complete answer that reports success, but cannot be parsed",
    remark: ". No fault was in force. If the server answers so by design, say what that means with `absent`, `outcomes` or \
             `unreadable: strange` in the adapter.",
    confidence: "certain if the adapter describes all answers of the server",
};

/// A checker that finds answers of the wrong form, and stored values which no client could have written.
#[derive(Debug, Clone, Copy, Default)]
pub struct Intact<'a> {
    /// The faults of the run.
    pub faults: &'a [FaultSpan],
}

impl Intact<'_> {
    /// Returns whether a call may be a finding, as far as the call alone tells.
    pub fn suspects(&self, call: &Row<'_>) -> bool {
        call.outcome.reason().is_some_and(|why| {
            Self::reports(why)
                || why.class() == UNPARSABLE_ANSWER && self.calm_since(call).is_some()
        })
    }

    /// Returns the time at which the last fault before a call was undone, or `None` if a fault is too near.
    fn calm_since(&self, call: &Row<'_>) -> Option<Nanos> {
        let end = call.end.unwrap_or(call.start);
        let mut earlier = (self.faults.iter()).filter(|it| it.began <= end && it.skipped.is_none());
        earlier.try_fold(Nanos(0), |last, fault| {
            let healed = fault.healed.filter(|it| it.0 + AFTERMATH < call.start.0)?;
            Some(last.max(healed))
        })
    }

    /// Returns the calls that are findings. An unparsable answer is one only if its node has served since the last fault, and if
    /// other answers to its function could be read. Otherwise, the server may still be away, or the client may be wrong.
    fn reported<'h>(&self, history: &'h dyn Table) -> Vec<(Row<'h>, &'h Reason)> {
        if !history.rows().any(|it| self.suspects(&it)) {
            return Vec::new();
        }
        let is_ok = |it: &Row<'_>| it.outcome.is_ok();
        let readable = BTreeSet::from_iter(history.rows().filter(is_ok).map(|it| it.call.name()));
        let (mut served, mut found) = (BTreeMap::new(), Vec::new());
        for call in history.rows() {
            if is_ok(&call) {
                served.insert(call.node, call.start);
            }
            let is_unexplained = || {
                readable.contains(call.call.name())
                    && (served.get(&call.node).zip(self.calm_since(&call)))
                        .is_some_and(|(served, calm)| *served >= calm)
            };
            let why = call.outcome.reason().filter(|_| self.suspects(&call));
            let why = why.filter(|it| Self::reports(it) || is_unexplained());
            found.extend(why.map(|it| (call, it)));
        }
        found
    }

    /// Returns whether every call that ended for this reason is a finding.
    pub fn reports(reason: &Reason) -> bool {
        RESERVED.iter().any(|kind| kind.class == reason.class())
    }
}

impl TableChecker for Intact<'_> {
    fn name(&self) -> &str {
        "values"
    }

    fn decides(&self) -> String {
        "no answer is malformed, and every stored value that an operation received has a form that clients write".to_owned()
    }

    fn limits(&self) -> &'static str {
        "sound if the client tells a stored value from an error page; the workload's checkers judge well-formed values"
    }

    fn check(&self, calls: &Classified<'_>) -> Verdict {
        let history = calls.table;
        let reported = self.reported(history);
        if reported.is_empty() {
            return Verdict::Pass(Evidence::default());
        }
        let findings = RESERVED.iter().chain([&UNPARSABLE]).filter_map(|kind| {
            let mut all = reported
                .iter()
                .filter(|(_, reason)| reason.class() == kind.class);
            let (span, reason) = all.next()?;
            let key = span.call.key().cloned();
            let on = span
                .node
                .map(|_| format!(" on {}", history.receiver_name(span)));
            Some(Finding {
                title: format!("{}{}", kind.title, on_key(key.as_ref())),
                property: "intact".to_owned(),
                explanation: format!(
                    "Process {} called {}{}, and received {}: {}{}",
                    span.process.0,
                    span.call.describe_call(),
                    on.unwrap_or_default(),
                    kind.received,
                    reason.detail(),
                    kind.remark,
                ),
                key,
                witness: vec![span.invoked],
                from: span.start,
                until: span.end.unwrap_or(span.start),
                confidence: kind.confidence.to_owned(),
                more: all.count() as u64,
                ..Finding::new(kind.code)
            })
        });
        Verdict::Fail(findings.collect())
    }
}
