//! Adds what one cluster has tried to the counts of a hunt.

use std::collections::BTreeSet;

use analysis::crashes::Tally as Crashes;
use exit::Exit;
use reports::{across::Ending, hunt::Cluster};

use super::{Tally, filing::Filed};
use crate::{record::path_of, repeat::outcome::Outcome, swarm::Plan};

/// The number of rounds that a setup sits out after it has failed to start.
const PUT_OFF: u64 = 2;
/// The seconds of a cluster that count as one draw of its setup. So the weights of setups are shares of the time.
const DRAW: u64 = 40;
/// The number of runs without a verdict, and of broken runs, that are kept.
const EXAMPLES: usize = 3;

impl Tally {
    /// Counts the faults, moments and crash states that the cluster has seen, with or without a verdict.
    pub(super) fn add_coverage(&mut self, plan: &Plan, began: f64, outcome: &Outcome) {
        let hunt = &mut self.record.hunt;
        hunt.version = hunt.version.take().or(outcome.version.clone());
        if let Some(covered) = &mut hunt.covered {
            crate::account::add(covered, plan, outcome);
            self.tour.end(plan, outcome, covered);
        }
        for (moment, covered) in &outcome.moments.moments {
            if !self.memory.moments.contains_key(moment) {
                let second = began + covered.first.as_secs_f64();
                hunt.discoveries.insert(moment.clone(), second);
            }
        }
        self.memory.merge(&outcome.moments);
        self.record.moments.merge(&outcome.moments);
        if let Some((covered, crashes)) = hunt.covered.as_mut().zip(outcome.crashes.as_ref()) {
            covered.states += crashes.tried - crashes.undecided;
            let config = plan.layers.config().ok();
            let kinds = config.iter().flat_map(|it| it.faults.kinds());
            let kinds = kinds.filter(|_| crashes.tried > crashes.undecided);
            covered
                .kinds_of_states
                .extend(kinds.map(|it| it.word().to_owned()));
        }
    }

    /// Learns how long clusters take, and lets a slow setup wait for the others.
    pub(super) fn add_times(&mut self, plan: &Plan, outcome: &Outcome) {
        if plan.crashes.is_none() {
            let more = ((outcome.took.as_secs() + DRAW / 2) / DRAW).saturating_sub(1);
            self.sampler.put_off(plan.setups(), &plan.setup, more);
        }
        // A failing run may have waited long for a node.
        let is_usual =
            matches!(outcome.verdict, Ending::Pass | Ending::Unknown) && plan.crashes.is_none();
        if is_usual && !outcome.worked.is_zero() {
            let episodes = outcome.story.episodes.values().sum::<u64>() as u32;
            self.episode = outcome.worked.checked_div(episodes).unwrap_or(self.episode);
            let overhead = outcome.took.saturating_sub(outcome.worked);
            self.overhead = match self.overhead.is_zero() {
                true => overhead,
                false => (self.overhead + overhead) / 2,
            };
        }
    }

    /// Notes whether the setup and the workloads can run at all.
    pub(super) fn note_start(&mut self, plan: &Plan, outcome: &Outcome) {
        // This release may lack a part that the setup or the workload needs.
        if outcome.verdict == Ending::Error && outcome.worked.is_zero() {
            self.sampler.put_off(plan.setups(), &plan.setup, PUT_OFF);
            for name in plan
                .workloads
                .iter()
                .filter(|it| !self.proven.contains(*it))
            {
                *self.doubts.entry(name).or_default() += 1;
            }
        } else {
            self.proven.extend(&plan.workloads);
            self.doubts.retain(|name, _| !plan.workloads.contains(name));
        }
    }

    /// Counts what speaks for a pass.
    pub(super) fn add_evidence(&mut self, plan: &Plan, outcome: &Outcome) {
        let hunt = &mut self.record.hunt;
        if let Some(covered) = hunt
            .covered
            .as_mut()
            .filter(|_| outcome.verdict.has_verdict())
        {
            covered.calls += outcome.calls;
            covered.add_episodes(&outcome.story.episodes, outcome.story.changes);
            if let Some(evidence) = covered.evidence.as_mut().filter(|_| outcome.is_evidence()) {
                let strikes = outcome.strikes.values().filter(|_| plan.crashes.is_none());
                let states = outcome
                    .crashes
                    .as_ref()
                    .map_or(0, |it| it.tried - it.undecided);
                evidence.count(
                    plan.nodes,
                    strikes.sum::<u64>().saturating_sub(outcome.of_companions),
                    states,
                );
            }
            // A bug is looked for again until the baseline accepts it.
            let is_done = |it: &Crashes| {
                it.is_exhausted()
                    && it.operations > 0
                    && it.undecided == 0
                    && plan.is_drawn()
                    && (outcome.exit == Exit::Pass.code() || outcome.is_accepted())
            };
            if let Some(name) = plan
                .crashes
                .as_ref()
                .filter(|_| outcome.crashes.as_ref().is_some_and(is_done))
            {
                covered.exhausted.insert(name.clone());
                self.exhausted.insert(name.clone());
            }
            for (kind, strikes) in outcome.strikes.iter().filter(|_| plan.crashes.is_none()) {
                *covered.strikes.entry(kind.clone()).or_default() += strikes;
            }
        }
        self.crashing.is_futile |= plan.crashes.is_some()
            && outcome
                .doubts
                .iter()
                .any(|code| code == analysis::health::ELSEWHERE);
    }

    /// Returns whether the folder of the run shows something that no earlier one does.
    pub(super) fn is_worth_keeping(&self, outcome: &Outcome, filed: &[Filed]) -> bool {
        let hunt = &self.record.hunt;
        match outcome.verdict {
            Ending::Pass => false,
            Ending::Fail => filed.iter().any(|it| it.examine || it.is_news),
            // The folder has the report of a bug in schism.
            _ if outcome.exit == Exit::Bug.code() => true,
            verdict => {
                hunt.clusters
                    .iter()
                    .filter(|it| it.verdict == verdict)
                    .count()
                    < EXAMPLES
            }
        }
    }
}

/// Returns the row of a cluster in the record of the hunt.
pub(super) fn cluster(plan: &Plan, began: f64, outcome: &Outcome, keep: bool) -> Cluster {
    Cluster {
        began,
        seconds: outcome.took.as_secs_f64(),
        what: plan.what_with(&outcome.verified),
        workload: plan.workloads.join(reports::together::AND),
        undecided: outcome.undecided.clone(),
        verdict: outcome.verdict,
        why: Vec::from_iter(
            [outcome.why.clone()]
                .into_iter()
                .chain(outcome.crashes.as_ref().map(Crashes::words))
                .filter(|it| !it.is_empty()),
        )
        .join("; "),
        faults: if plan.crashes.is_some() {
            0
        } else {
            outcome.faults
        },
        kinds: if plan.crashes.is_some() {
            BTreeSet::new()
        } else {
            outcome.kinds.clone()
        },
        run: outcome.dir.as_ref().filter(|_| keep).map(path_of),
    }
}
