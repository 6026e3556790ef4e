//! Judges what only the end of a run shows: whether its final reads have every acknowledged write, and whether its nodes agree.

use std::time::Instant;

use checkers::{
    Caveat, Check, Finding, Verdict,
    caveat::Scene,
    convergence::{Convergence, without_final_reads},
    durability::{Durability, Ending},
};
use history::{Codec, History};
use reports::{RunMeta, Window};

use crate::{
    clients::FinalReads,
    judge::{Looks, timed},
};

/// The end of a run.
pub(crate) struct End<'a, O: Codec> {
    pub(crate) history: &'a History<O>,
    pub(crate) looks: Looks<O>,
    pub(crate) meta: &'a RunMeta,
    /// The nodes whose answers are not judged.
    pub(crate) may_differ: &'a [String],
    pub(crate) scene: &'a Scene<'a, O>,
    pub(crate) caveats: &'a [Caveat],
    /// What a long run has written, since its history has only some of the calls.
    pub(crate) recorded: Option<&'a Durability<O>>,
}

fn findings(checks: &[Check]) -> impl Iterator<Item = &Finding> {
    checks.iter().flat_map(|check| match &check.verdict {
        Verdict::Fail(findings) => findings.as_slice(),
        _ => &[],
    })
}

impl<O: Codec> End<'_, O> {
    /// Adds to the workload's `checks` those that have something to say. If the run did not finish its final reads, withdraws the
    /// findings that need them instead.
    pub(crate) fn judge(&self, checks: &mut Vec<Check>) {
        let Self {
            history,
            looks,
            meta,
            scene,
            ..
        } = *self;
        let rules = looks.final_reads.filter(|_| !meta.imported);
        if rules.is_none() && !(meta.imported && meta.interrupted) {
            return;
        }
        let of_runs = rules
            .into_iter()
            .flat_map(|_| (looks.of_runs)(&meta.expectation));
        let mut more =
            Vec::from_iter(of_runs.map(|checker| timed(&*checker, history, scene.budget)));
        if let (Some(rules), Some(reads), false) =
            (rules, meta.phases.final_reads, meta.interrupted)
        {
            more.extend(self.durability(rules, reads, checks));
            more.extend(looks.holds.map(|holds| {
                let convergence = Convergence::new(holds, reads.from, rules.patience())
                    .except(self.may_differ.to_vec())
                    .besides(findings(checks).cloned());
                timed(&convergence, history, scene.budget)
            }));
        } else {
            let unproven = (looks.needs_final_reads)(&meta.expectation);
            for check in &mut *checks {
                without_final_reads(&mut check.verdict, unproven);
            }
        }
        more.retain(
            |check| !matches!(&check.verdict, Verdict::Pass(evidence) if evidence.notes.is_empty()),
        );
        checks.extend(more);
    }

    fn durability(&self, rules: FinalReads, reads: Window, others: &[Check]) -> Option<Check> {
        let durability = (self.looks.durability)(&self.meta.expectation)?;
        if !rules.awaits_writes || findings(others).any(|it| durability.is_covered_by(it)) {
            return None;
        }
        let allows = |finding: &Finding| {
            let caveat = self
                .caveats
                .iter()
                .find(|it| self.scene.allows(it, finding));
            caveat.map(|it| it.text.clone())
        };
        let mut ending = Ending::new(reads.from..=reads.until, rules.patience());
        (ending.excused, ending.allows) = (self.may_differ, &allows);
        let began = Instant::now();
        Some(Check {
            name: Durability::<O>::NAME.to_owned(),
            decides: Durability::<O>::DECIDES.to_owned(),
            verdict: match self.recorded {
                Some(recorded) => recorded.judge(self.history, &ending),
                None => durability.check(self.history, &ending),
            },
            took: began.elapsed(),
        })
    }
}
