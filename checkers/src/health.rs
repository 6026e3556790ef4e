//! The names of the findings that say that a node is broken, and the checker `values`, which finds one of them in a history. The
//! evidence for the others is not in the history: the program collects it from the nodes.
//!
//! The checker `values` reports calls that received an answer of the wrong form, or a stored value which no client could have written.
//! Only a client or the reader of a file can tell these from other errors, so the checker relies on the error classes
//! [`CORRUPT_VALUE`], [`MALFORMED_ANSWER`] and [`WRONG_ANSWER`]. It takes O(n) time.

use history::{
    CORRUPT_VALUE, Codec, History, MALFORMED_ANSWER, Outcome, Reason, Span, WRONG_ANSWER,
};

use crate::{Budget, Checker, Evidence, Finding, Verdict, findings::CERTAIN, words::on_key};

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

/// The codes of the findings that say that a node is broken.
pub const CODES: [&str; 6] = [
    CRASHED,
    NO_RESTART,
    NO_RECOVERY,
    CORRUPT_VALUE,
    DIVERGED,
    SUSPICIOUS_LOG,
];

/// Returns whether the title of a finding names a node, in whatever words. A [`Finding`] has no field for its node.
pub fn names(title: &str, node: &str) -> bool {
    title.split([' ', ',']).any(|word| word == node)
}

/// An error class that is a finding by itself. The class is also the code of the finding.
struct Reserved {
    class: &'static str,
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
        title: "corrupt value",
        received: "a stored value that no client could have written",
        remark: "",
        confidence: CERTAIN,
    },
    Reserved {
        class: MALFORMED_ANSWER,
        title: "malformed answer",
        received: "an answer that breaks the protocol",
        remark: ". Maelstrom counts such a call as one of unknown outcome, so it may pass the run.",
        confidence: CERTAIN,
    },
    Reserved {
        class: WRONG_ANSWER,
        title: "impossible answer",
        received: "an answer that no such call can have",
        remark: "",
        confidence: "certain unless the test that wrote the file gives this answer a meaning",
    },
];

/// A checker that finds answers of the wrong form, and stored values which no client could have written.
#[derive(Debug, Clone, Copy, Default)]
pub struct Intact;

impl Intact {
    /// Returns whether a call that ended for this reason is a finding.
    pub fn reports(reason: &Reason) -> bool {
        RESERVED.iter().any(|kind| kind.class == reason.class())
    }
}

impl<O: Codec> Checker<O> for Intact {
    fn name(&self) -> &str {
        "values"
    }

    fn decides(&self) -> String {
        "no answer is malformed, and every stored value that a call received has a form that clients write".to_owned()
    }

    fn limits(&self) -> &'static str {
        "sound if the client tells a stored value from an error page; the workload's checkers judge well-formed values"
    }

    fn check(&self, history: &History<O>, _: Budget) -> Verdict {
        let reported = history.spans().iter().filter_map(|span| {
            let (Outcome::Fail(reason) | Outcome::Info(reason)) = &span.outcome else {
                return None;
            };
            Self::reports(reason).then_some((span, reason))
        });
        let reported: Vec<(&Span<O>, &Reason)> = reported.collect();
        if reported.is_empty() {
            return Verdict::Pass(Evidence::default());
        }
        let findings = RESERVED.iter().filter_map(|kind| {
            let mut all = reported
                .iter()
                .filter(|(_, reason)| reason.class() == kind.class);
            let (span, reason) = all.next()?;
            let key = O::key(&span.call).cloned();
            let on = span
                .node
                .map(|_| format!(" on {}", history.node_name(span)));
            Some(Finding {
                code: kind.class.to_owned(),
                title: format!("{}{}", kind.title, on_key(key.as_ref())),
                property: "intact".to_owned(),
                explanation: format!(
                    "Process {} called {}{}, and received {}: {}{}",
                    span.process.0,
                    O::describe_call(&span.call),
                    on.unwrap_or_default(),
                    kind.received,
                    reason.detail(),
                    kind.remark,
                ),
                key,
                witness: vec![span.invoked],
                from: span.start,
                until: span.end.unwrap_or(span.start),
                minimal: true,
                confidence: kind.confidence.to_owned(),
                more: all.count() as u64,
                order: Vec::new(),
            })
        });
        Verdict::Fail(findings.collect())
    }
}
