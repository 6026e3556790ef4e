//! Decides whether a caveat explains a finding, from the calls and the faults of the run.
//!
//! A caveat about *lag* lets certain reads be stale: those during its faults, and never the last read of a node. It explains a
//! finding if such a read is in the proof, and if the history has no such violation without these reads. The second test matters
//! because a finding shows only one violation of its kind, and stands for all the others.
//!
//! Any other caveat explains the *loss* of a write only if the write was made in the time that a fault puts at risk.

use std::{
    cell::{OnceCell, RefCell},
    collections::{BTreeMap, BTreeSet},
};

use history::{Codec, History, Index, Nanos, Outcome, Span, fault::FaultSpan};

use super::{Caveat, listed, trigger::Trigger};
use crate::{
    Budget, Checker, Dependency, Finding, Verdict,
    convergence::{Contents, Holds},
};

/// The findings whose proof has the write that is missing, or a call that saw it. Others, such as a counter that is too low, do not
/// tell when the write was made.
pub(super) const DATED: &[&str] = &[
    "lost-write",
    "lost-element",
    "lost-message",
    "lost-update",
    "stale-read",
    "non-monotonic-read",
    "own-write-missed",
    "reads-went-back",
    "writes-out-of-order",
    "write-before-its-cause",
    "no-order-for-session",
    "no-causal-order-for-session",
    "no-order-for-key",
    "forked-cas",
    "incomparable-reads",
    "causal-reverse",
    "duplicate-id",
    "incompatible-order",
    "G-single-realtime",
];

/// What is known about a run in which caveats may explain findings.
#[non_exhaustive]
pub struct Scene<'a, O: Codec> {
    /// The version as the system reports it. A caveat for certain versions does not apply without it.
    pub version: Option<&'a str>,
    /// The time at which the final reads began.
    pub final_reads: Option<Nanos>,
    /// Returns the state that a read has shown.
    pub holds: Option<Holds<O>>,
    /// The checkers that have judged the history. Leave them out if the history has only some calls of the run.
    pub checkers: &'a [Box<dyn Checker<O>>],
    /// The budget of each checker.
    pub budget: Budget,
    history: &'a History<O>,
    faults: &'a [FaultSpan],
    changes: fn(&O::Call) -> bool,
    last_reads: OnceCell<BTreeSet<Index>>,
    /// For the triggers of a caveat about lag, the findings that remain without the reads that it lets be stale.
    remaining: RefCell<BTreeMap<Vec<String>, Vec<Finding>>>,
}

impl<'a, O: Codec> Scene<'a, O> {
    /// Returns the scene of a run with these calls and faults. `changes` says whether a call can change the system's state.
    pub fn new(
        history: &'a History<O>,
        faults: &'a [FaultSpan],
        changes: fn(&O::Call) -> bool,
    ) -> Self {
        Self {
            version: None,
            final_reads: None,
            holds: None,
            checkers: &[],
            budget: Budget::default(),
            history,
            faults,
            changes,
            last_reads: OnceCell::new(),
            remaining: RefCell::default(),
        }
    }

    /// Returns whether the caveat explains the finding.
    pub fn explains(&self, caveat: &Caveat, finding: &Finding) -> bool {
        let proof = self.calls(finding.witness.iter().copied());
        let has_unknown = proof
            .iter()
            .any(|call| matches!(call.outcome, Outcome::Info(_)));
        if !caveat.applies(finding, has_unknown, self.faults, self.version) {
            return false;
        }
        if caveat.is_about_lag() {
            let lag = self.lag(caveat);
            return self.has_stale_call(finding, &lag) && !self.remains(caveat, &lag);
        }
        caveat.after.is_empty()
            || caveat.triggers().any(|trigger| match trigger {
                Trigger::Race(function) => self.has_race(&proof, function),
                Trigger::Fault(..) => {
                    trigger
                        .faults(self.faults, self.version)
                        .any(|(fault, limits)| {
                            let at_risk = limits.at_risk(fault, self.faults);
                            fault.began <= finding.until
                                && self.was_written(finding, &proof, at_risk)
                        })
                }
            })
    }

    /// Returns whether the caveat names this kind of finding, and explains it. A caveat that names no findings allows none.
    pub fn allows(&self, caveat: &Caveat, finding: &Finding) -> bool {
        listed(&caveat.explains, &finding.code) && self.explains(caveat, finding)
    }

    /// Returns the calls with these invocations.
    fn calls(&self, invoked: impl Iterator<Item = Index>) -> Vec<&'a Span<O>> {
        let spans = self.history.spans();
        let find = |index| spans.binary_search_by_key(&index, |span| span.invoked).ok();
        invoked.filter_map(find).map(|at| &spans[at]).collect()
    }

    /// Returns the periods in which a caveat lets reads be stale.
    fn lag(&self, caveat: &Caveat) -> Vec<(Nanos, Nanos)> {
        if caveat.after.is_empty() {
            return vec![(Nanos(0), Nanos(u64::MAX))];
        }
        let faults = caveat
            .triggers()
            .flat_map(|it| it.faults(self.faults, self.version));
        faults
            .map(|(fault, limits)| (fault.began, limits.end(fault)))
            .collect()
    }

    /// Returns whether a call may have seen an old state.
    fn may_lag(&self, call: &Span<O>, lag: &[(Nanos, Nanos)]) -> bool {
        lag.iter().any(|period| overlaps(call, *period))
            && !self.last_reads().contains(&call.invoked)
    }

    /// Returns each node's last answer to each of the final reads. An earlier answer may be made good by it.
    fn last_reads(&self) -> &BTreeSet<Index> {
        self.last_reads.get_or_init(|| {
            let is_final =
                |call: &&Span<O>| self.final_reads.is_some_and(|from| call.start >= from);
            let reads = self.history.spans().iter().filter(is_final);
            let reads = reads.filter(|call| is_ok(call) && !(self.changes)(&call.call));
            let last = reads.map(|call| ((call.node, O::describe_call(&call.call)), call.invoked));
            let mut by_question = BTreeMap::new();
            by_question.extend(last);
            by_question.into_values().collect()
        })
    }

    /// Returns whether the proof has a call that has missed a write, and may do so.
    fn has_stale_call(&self, finding: &Finding, lag: &[(Nanos, Nanos)]) -> bool {
        let missed = finding
            .order
            .iter()
            .filter(|step| step.kind == Dependency::Rw);
        let mut calls = self.calls(missed.map(|step| step.before));
        if calls.is_empty() {
            calls = self.calls(finding.witness.iter().copied());
            // A proof about transactions may have no cycle, and a transaction can both read and write.
            let of_transactions = |call: &Span<O>| O::name(&call.call) == "txn";
            calls.retain(|call| self.only_looks(call) || of_transactions(call));
        }
        calls.iter().any(|call| self.may_lag(call, lag))
    }

    /// Returns whether a call has certainly changed nothing.
    fn only_looks(&self, call: &Span<O>) -> bool {
        !(self.changes)(&call.call) || matches!(call.outcome, Outcome::Fail(_))
    }

    /// Returns whether a read misses a write even if all reads that may be stale are left out.
    fn remains(&self, caveat: &Caveat, lag: &[(Nanos, Nanos)]) -> bool {
        // Without plain reads, as in a queue, no call can be left out.
        if self.holds.is_none() {
            return false;
        }
        let check = || {
            let calls = self.history.spans().iter();
            let kept = calls.filter(|call| !(self.only_looks(call) && self.may_lag(call, lag)));
            let rest = self
                .history
                .part(&Vec::from_iter(kept.map(|call| call.invoked)));
            let verdicts = self.checkers.iter().map(|it| it.check(&rest, self.budget));
            let findings = verdicts.flat_map(|verdict| match verdict {
                Verdict::Fail(findings) => findings,
                _ => Vec::new(),
            });
            findings.collect()
        };
        let mut remaining = self.remaining.borrow_mut();
        let remaining = remaining.entry(caveat.after.clone()).or_insert_with(check);
        remaining.iter().any(|finding| {
            // A write counts as lost once the reads that saw it are left out.
            let is_alike = listed(&caveat.explains, &finding.code) || finding.code == "lost-write";
            is_alike && !self.has_stale_call(finding, lag)
        })
    }

    /// Returns whether the proof has a successful call of this function that is concurrent with another change to its object.
    fn has_race(&self, proof: &[&Span<O>], function: &str) -> bool {
        let races = |one: &Span<O>, other: &Span<O>| {
            other.invoked != one.invoked
                && !self.only_looks(other)
                && O::key(&other.call) == O::key(&one.call)
                && overlaps(other, (one.start, one.end.unwrap_or(one.start)))
        };
        let mut racers = proof
            .iter()
            .filter(|call| is_ok(call) && O::name(&call.call) == function);
        racers.any(|one| proof.iter().any(|other| races(one, other)))
    }

    /// Returns whether what a finding misses may have been written in this period.
    fn was_written(&self, finding: &Finding, proof: &[&Span<O>], period: (Nanos, Nanos)) -> bool {
        let Some((last, earlier)) = proof.split_last() else {
            return true;
        };
        if !DATED.contains(&finding.code.as_str()) || earlier.is_empty() {
            return true;
        }
        // The read that misses a write may come at any later time.
        let dating = if (self.changes)(&last.call) {
            proof
        } else {
            earlier
        };
        dating.iter().any(|call| overlaps(call, period))
            && !(finding.code == "lost-element" && self.lacks_older(last, earlier, period.0))
    }

    /// Returns whether a read of a set lacks an element that one of the `earlier` reads has, and that was there before this time.
    fn lacks_older(&self, read: &Span<O>, earlier: &[&Span<O>], time: Nanos) -> bool {
        let elements = |call: &Span<O>| {
            let shown: Option<Contents> = match (&call.outcome, self.holds) {
                (Outcome::Ok(answer), Some(holds)) => holds(&call.call, answer),
                _ => None,
            };
            BTreeSet::from_iter(shown.into_iter().flatten().flat_map(|(_, all)| all))
        };
        let mut before = self.history.spans().iter().rev();
        let old = before.find(|call| {
            call.call == read.call && is_ok(call) && call.end.is_some_and(|end| end < time)
        });
        let lacking = &old.map(elements).unwrap_or_default() - &elements(read);
        earlier
            .iter()
            .any(|call| !elements(call).is_disjoint(&lacking))
    }
}

fn is_ok<O: Codec>(call: &Span<O>) -> bool {
    matches!(call.outcome, Outcome::Ok(_))
}

/// Returns whether a call was under way at some moment of a period.
fn overlaps<O: Codec>(call: &Span<O>, (from, until): (Nanos, Nanos)) -> bool {
    call.start <= until && call.end.is_none_or(|end| end >= from)
}
