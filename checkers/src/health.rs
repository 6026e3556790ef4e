//! The names of the findings that say that a node is broken, and the checker `values`, which finds one of them in a history. The
//! evidence for the others is not in the history: the program collects it from the nodes.
//!
//! The checker `values` reports calls that received a stored value which no client could have written. Only a client can tell such
//! a value from a garbled answer, so the checker relies on the error class [`CORRUPT_VALUE`]. It takes O(n) time.

use history::{CORRUPT_VALUE, Codec, History, Outcome, Span};

use crate::{Budget, Checker, Evidence, Finding, Verdict};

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

/// A checker that finds stored values which no client could have written.
#[derive(Debug, Clone, Copy, Default)]
pub struct Intact;

impl<O: Codec> Checker<O> for Intact {
    fn name(&self) -> &str {
        "values"
    }

    fn decides(&self) -> String {
        "every stored value that a call received has a form that clients write".to_owned()
    }

    fn limits(&self) -> &'static str {
        "sound if the client tells a stored value from an error page; the workload's checkers judge well-formed values"
    }

    fn check(&self, history: &History<O>, _: Budget) -> Verdict {
        let mut corrupt = history.spans().iter().filter_map(|span: &Span<O>| {
            let (Outcome::Fail(reason) | Outcome::Info(reason)) = &span.outcome else {
                return None;
            };
            (reason.class() == CORRUPT_VALUE).then_some((span, reason))
        });
        let Some((span, reason)) = corrupt.next() else {
            return Verdict::Pass(Evidence::default());
        };
        let key = O::key(&span.call).cloned();
        let on_key = key.as_ref().map(|key| format!(" on key {key}"));
        Verdict::Fail(vec![Finding {
            code: CORRUPT_VALUE.to_owned(),
            title: format!("corrupt value{}", on_key.unwrap_or_default()),
            property: "intact".to_owned(),
            explanation: format!(
                "Process {} called {} on {}, and received a stored value that no client could have written: {}",
                span.process.0,
                O::describe_call(&span.call),
                history.node_name(span),
                reason.detail(),
            ),
            key,
            witness: vec![span.invoked],
            from: span.start,
            until: span.end.unwrap_or(span.start),
            minimal: true,
            confidence: "certain".to_owned(),
            more: corrupt.count() as u64,
            order: Vec::new(),
        }])
    }
}
