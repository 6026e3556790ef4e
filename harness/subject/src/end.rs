//! Judges what only the end of a run shows: whether its final reads have every acknowledged write, and whether its nodes agree.

use std::time::Instant;

use checkers::{
    Caveat, Check, Checker, Finding, Verdict,
    caveat::Scene,
    convergence::{Convergence, without_final_reads},
    durability::{Durability, Ending},
};
use history::{Codec, History};
use reports::{RunMeta, Window};
use workloads::Workload;

use crate::{
    clients::FinalReads,
    judge::{Looks, timed},
};

/// The checks of a workload that judge only runs.
pub(crate) struct OfRuns<O: Codec> {
    durability: Option<Durability<O>>,
    checkers: Vec<Box<dyn Checker<O>>>,
}

impl<O: Codec> OfRuns<O> {
    pub(crate) fn of<W: Workload<Op = O>>(expect: &str) -> Self {
        Self {
            durability: W::durability(expect),
            checkers: W::checkers_of_runs(expect),
        }
    }

    pub(crate) fn none() -> Self {
        Self {
            durability: None,
            checkers: Vec::new(),
        }
    }
}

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
    pub(crate) fn judge(&self, of_runs: OfRuns<O>, checks: &mut Vec<Check>) {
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
        let checkers = of_runs.checkers.iter().filter(|_| rules.is_some());
        let mut more = Vec::from_iter(checkers.map(|it| timed(&**it, history, scene.budget)));
        if let (Some(rules), Some(reads), false) =
            (rules, meta.phases.final_reads, meta.interrupted)
        {
            for check in &mut *checks {
                if let (Verdict::Fail(found), Some(durability)) =
                    (&mut check.verdict, &of_runs.durability)
                {
                    found
                        .iter_mut()
                        .for_each(|it| durability.name_loss(history, it));
                }
            }
            let is_needed = |it: &Durability<O>| {
                rules.awaits_writes && !findings(checks).any(|found| it.is_covered_by(found))
            };
            let durability = of_runs.durability.filter(is_needed);
            more.extend(durability.map(|it| self.durability(it, rules, reads)));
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

    fn durability(&self, durability: Durability<O>, rules: FinalReads, reads: Window) -> Check {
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
        Check {
            name: Durability::<O>::NAME.to_owned(),
            decides: Durability::<O>::DECIDES.to_owned(),
            verdict: match self.recorded {
                Some(recorded) => recorded.judge(self.history, &ending),
                None => durability.check(self.history, &ending),
            },
            took: began.elapsed(),
        }
    }
}
