//! Judges what only the end of a run shows: whether its final reads have every acknowledged write, and whether its nodes agree.

use std::time::Instant;

use checkers::{
    Cause, Caveat, Check, Checker, Finding, Verdict,
    caveat::Scene,
    convergence::{Convergence, without_final_reads},
    durability::{Durability, Ending},
};
use history::{Codec, History};
use reports::{
    RunMeta, Window,
    account::{Account, Sort, State},
};
use workloads::Workload;

use crate::{
    account::{DURABILITY, of_verdict},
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
    pub(crate) fn judge(&self, of_runs: OfRuns<O>, checks: &mut Vec<Check>, account: &mut Account) {
        let Self {
            history,
            looks,
            meta,
            scene,
            ..
        } = *self;
        let mut report =
            |(state, why): (State, String)| account.report(Sort::Check, DURABILITY, state, why);
        let by_workload = || {
            (
                State::Done,
                "the workload's own checkers judge it".to_owned(),
            )
        };
        if of_runs.durability.is_none() {
            report(by_workload());
        }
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
            let durability = durability.map(|it| self.durability(it, rules, reads));
            report(
                durability
                    .as_ref()
                    .map_or_else(by_workload, |it| of_verdict(&it.verdict)),
            );
            more.extend(durability);
            more.extend(looks.holds.map(|holds| {
                let convergence = Convergence::new(holds, reads.from, rules.patience())
                    .except(self.may_differ.to_vec())
                    .besides(findings(checks).cloned());
                timed(&convergence, history, scene.budget)
            }));
        } else {
            report((State::Missed, "the final reads were not made".to_owned()));
            let unproven = (looks.needs_final_reads)(&meta.expectation);
            for check in &mut *checks {
                without_final_reads(&mut check.verdict, unproven);
            }
        }
        for node in self.may_differ.iter().filter(|_| meta.nodes.len() > 1) {
            let why = "it may differ from the others after its faults";
            account.report(
                Sort::Check,
                &format!("of the copy on {node}"),
                State::Untried,
                why,
            );
        }
        more.retain(
            |check| !matches!(&check.verdict, Verdict::Pass(evidence) if evidence.notes.is_empty()),
        );
        checks.extend(more);
    }

    fn durability(&self, mut durability: Durability<O>, rules: FinalReads, reads: Window) -> Check {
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
        if self.recorded.is_none() {
            let calls = self.history.spans().iter();
            calls.for_each(|call| durability.record(call, &ending.reads));
        }
        let durability = self.recorded.unwrap_or(&durability);
        let mut verdict = durability.judge(self.history, &ending);
        // What an excused node lacks is no violation, but some node must still show it.
        if matches!(verdict, Verdict::Pass(_)) && !self.may_differ.is_empty() {
            ending.excused = &[];
            verdict = match durability.judge(self.history, &ending) {
                Verdict::Fail(found) => Verdict::Unknown(Cause {
                    code: "durability/excused".to_owned(),
                    text: format!(
                        "no node shows an acknowledged write, but faults allow {} to lack data. {}",
                        self.may_differ.join(", "),
                        found[0].explanation
                    ),
                    remedy: "run it again without the faults that damage files, or keep them away from most nodes".to_owned(),
                }),
                other => other,
            };
        }
        Check {
            name: Durability::<O>::NAME.to_owned(),
            decides: Durability::<O>::DECIDES.to_owned(),
            verdict,
            took: began.elapsed(),
        }
    }
}
