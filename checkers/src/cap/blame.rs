//! Assigns each consistency violation to one side of a network partition, for the checker `cap`.

use history::{History, Nanos, Operation, Outcome, Span};

use super::{Cap, Consistency, Use, sides::is_member};
use crate::{Finding, Verdict, catalogue};

/// The findings of the consistency checkers. Each finding is stored with the calls that prove it.
pub(super) struct Blame<'a, O: Operation> {
    cap: &'a Cap<O>,
    findings: Vec<(&'a Finding, Vec<&'a Span<O>>)>,
    /// Whether at least one consistency checker ran, and every verdict was a pass or a fail.
    concluded: bool,
}

impl<'a, O: Operation> Blame<'a, O> {
    pub(super) fn new(cap: &'a Cap<O>, history: &'a History<O>) -> Self {
        let spans = history.spans();
        let find = |index| {
            let at = spans.binary_search_by_key(&index, |span: &Span<O>| span.invoked);
            at.ok().map(|at| &spans[at])
        };
        let calls = |finding: &'a Finding| {
            let calls = finding.witness.iter().filter_map(|index| find(*index));
            (finding, calls.collect())
        };
        Self {
            cap,
            findings: findings(cap).map(calls).collect(),
            concluded: !cap.judged.is_empty()
                && cap
                    .judged
                    .iter()
                    .all(|(_, verdict)| !matches!(verdict, Verdict::Unknown(_))),
        }
    }

    /// Returns whether the calls to a group of nodes were consistent during a time window. `member` marks the nodes of the group,
    /// and `of` selects either the reads or the writes.
    pub(super) fn consistency(
        &self,
        window: (Nanos, Nanos),
        member: &[bool],
        of: Use,
    ) -> Consistency {
        let mut guilty: Vec<String> = Vec::new();
        for (finding, calls) in &self.findings {
            let accused = self.accused(finding, calls, window);
            if accused.is_some_and(|(u, span)| u == of && is_member(member, span)) {
                guilty.push(finding.title.clone());
            }
        }
        let untold = self.findings.iter().any(|(finding, _)| finding.more > 0);
        match guilty.is_empty() {
            false => Consistency::Violated { findings: guilty },
            true if untold => Consistency::Unclear,
            true if self.concluded => Consistency::NoViolation,
            true => Consistency::NotJudged,
        }
    }

    /// Returns the call that a violation is assigned to. The calls that prove a violation are its witness, and the returned
    /// call is one of them. The documentation of the parent module describes how the call is chosen.
    fn accused(
        &self,
        finding: &Finding,
        calls: &[&'a Span<O>],
        (from, until): (Nanos, Nanos),
    ) -> Option<(Use, &'a Span<O>)> {
        let inside = |u: Use| {
            let seen = calls.iter().copied().filter(move |span| {
                (self.cap.serves)(&span.call) == Some(u)
                    && !matches!(span.outcome, Outcome::Fail(_))
                    && span.start <= until
                    && span.end.is_none_or(|end| end >= from)
            });
            seen.map(move |span| (u, span))
        };
        let lost = catalogue::is_loss(&finding.code);
        let write = lost.then(|| inside(Use::Write).min_by_key(|(_, span)| span.invoked));
        write
            .flatten()
            .or_else(|| inside(Use::Read).max_by_key(|(_, span)| span.invoked))
            .or_else(|| inside(Use::Write).max_by_key(|(_, span)| span.invoked))
    }
}

/// Returns all findings of the consistency checkers.
pub(super) fn findings<O: Operation>(cap: &Cap<O>) -> impl Iterator<Item = &Finding> {
    cap.judged.iter().flat_map(|(_, verdict)| match verdict {
        Verdict::Fail(findings) => findings.as_slice(),
        Verdict::Pass(_) | Verdict::Unknown(_) => &[],
    })
}
