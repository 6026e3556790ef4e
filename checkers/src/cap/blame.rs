//! Assigns violations of consistency to the sides of partitions.
//!
//! An anomaly is a relation between calls, so this is a convention. These calls of a proof are blamed, if they were answered
//! during a partition:
//!
//! - if data was lost, the first such write, or else the first such read; otherwise the proof's last read, or else its last write;
//! - each write that a side without a majority has got and acknowledged after the injection, because the other sides could not know it.
//!
//! A finding proves one violation and only counts the others. So if a run fails, and no proof blames some side that has served, the history is
//! checked again without the reads of all other sides and times.

use std::collections::{BTreeMap, BTreeSet};

use history::{Nanos, fault::FaultId};

use super::{Cap, Consistency, Use, card::Placed};
use crate::{Call, Check, Classified, Finding, Verdict, availability::Available, catalogue};

/// The largest number of times that a history is checked again.
const MOST_CHECKS: usize = 8;

/// The findings so far.
pub(super) struct Blame<'a> {
    cap: &'a Cap<'a>,
    calls: &'a Classified<'a>,
    /// The time at which the injection of each fault began.
    began: BTreeMap<FaultId, Nanos>,
    findings: Vec<Finding>,
    /// Whether the whole history has passed.
    is_clear: bool,
    /// Whether a part with all writes has.
    are_writes_clear: bool,
    /// Whether the writes alone have been checked.
    are_writes_checked: bool,
    checks: usize,
}

fn use_of(call: &Call<'_>) -> Use {
    Use::of(call.is_read(), call.changes())
}

/// Adds the findings of some checks to `findings`. Returns whether there are checks, and all have passed.
fn take_findings<'a>(
    checks: impl IntoIterator<Item = &'a Check>,
    findings: &mut Vec<Finding>,
) -> bool {
    let passed = checks.into_iter().map(|check| {
        if let Verdict::Fail(found) = &check.verdict {
            findings.extend_from_slice(found);
        }
        matches!(check.verdict, Verdict::Pass(_))
    });
    passed.reduce(|all, one| all && one).unwrap_or(false)
}

impl<'a> Blame<'a> {
    pub(super) fn new(cap: &'a Cap<'a>, calls: &'a Classified<'a>) -> Self {
        let mut findings = Vec::new();
        Self {
            cap,
            calls,
            is_clear: take_findings(cap.judged.iter().copied(), &mut findings),
            are_writes_clear: false,
            are_writes_checked: false,
            began: cap.faults.iter().map(|it| (it.id, it.began)).collect(),
            findings,
            checks: 0,
        }
    }

    /// Judges the reads, or the writes, of some sides.
    pub(super) fn judge(&mut self, sides: &[Placed<'_>], of: Use) -> Consistency {
        let has_served = |it: &Placed<'_>| it.1.access(of).availability.serves() == Some(true);
        let mut codes = self.blamed(sides, of);
        let mut is_clear = self.is_clear || of == Use::Write && self.are_writes_clear;
        if codes.is_empty() && !is_clear && sides.iter().any(has_served) {
            is_clear = self.check_again(if of == Use::Read { sides } else { &[] });
            codes = self.blamed(sides, of);
        }
        match codes.is_empty() {
            false => Consistency::Violated(codes.into_iter().collect()),
            true if is_clear => Consistency::NoViolation,
            true => Consistency::Unknown,
        }
    }

    /// Checks all writes with the reads of these sides, and keeps the findings. Returns whether they have passed.
    fn check_again(&mut self, sides: &[Placed<'_>]) -> bool {
        // Other reads than plain ones, such as those of a queue, cannot be left out.
        if self.findings.is_empty() || !self.calls.has_contents() || self.checks == MOST_CHECKS {
            return false;
        }
        let Some(check_part) = self.cap.check_part else {
            return false;
        };
        if sides.is_empty() && std::mem::replace(&mut self.are_writes_checked, true) {
            return false;
        }
        self.checks += 1;
        // A workload may compare all reads with its first ones.
        let first = self.calls.iter().position(|it| use_of(&it) == Use::Write);
        let part = self.calls.iter().enumerate().filter(|(at, call)| {
            use_of(call) == Use::Write
                || Some(*at) < first
                || self.cap.final_reads.is_some_and(|from| call.start >= from)
                || sides.iter().any(|side| self.has_answered(*side, call))
        });
        let checks = check_part(&Vec::from_iter(part.map(|it| it.1.invoked)));
        let has_passed = take_findings(&checks, &mut self.findings);
        self.are_writes_clear |= has_passed;
        has_passed
    }

    /// Returns the codes of the findings that are blamed on the reads, or the writes, of these sides.
    fn blamed(&self, sides: &[Placed<'_>], of: Use) -> BTreeSet<String> {
        let blamed = self.findings.iter().filter(|finding| {
            let proof = self.calls.find(&finding.witness);
            (sides.iter()).any(|side| self.is_blamed(finding, &proof, *side, of))
        });
        blamed.map(|it| it.code.clone()).collect()
    }

    fn is_blamed(&self, finding: &Finding, proof: &[Call<'_>], side: Placed<'_>, of: Use) -> bool {
        let all = |of: Use| proof.iter().filter(move |it| use_of(it) == of);
        let during = |of: Use| all(of).filter(|it| self.is_answered_during(side, it));
        let first = |of: Use| during(of).min_by_key(|it| it.invoked);
        let lost = first(Use::Write).or_else(|| first(Use::Read));
        let accused = (lost.filter(|_| catalogue::is_loss(&finding.code)))
            .or_else(|| all(Use::Read).max_by_key(|it| it.invoked))
            .or_else(|| all(Use::Write).max_by_key(|it| it.invoked));
        let unshared =
            during(Use::Write).filter(|it| side.1.role.is_cut_off() && it.start >= side.0.from);
        (accused.into_iter().chain(unshared))
            .any(|call| use_of(call) == of && self.has_answered(side, call))
    }

    /// Returns whether a side has answered a call during its partition.
    fn has_answered(&self, side: Placed<'_>, call: &Call<'_>) -> bool {
        let node = self.calls.table.receiver_name(call);
        self.is_answered_during(side, call) && side.1.nodes.iter().any(|it| it == node)
    }

    /// The links are cut at some moment of the injection, so that counts too.
    fn is_answered_during(&self, (impact, _): Placed<'_>, call: &Call<'_>) -> bool {
        let is_within = |end| end >= self.began[&impact.fault] && end <= impact.until;
        call.end.is_some_and(is_within) && Available::is_served(call.outcome)
    }
}
