//! Keeps count of what a hunt has tried and found. This module starts no process and writes no file.

mod counts;
mod filing;
#[cfg(test)]
mod tests;
mod triggers;

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use checkers::health::CRASHED;
use chrono::NaiveDate;
use exit::Exit;
use nemesis::Coverage;
use reports::{
    across::{Ending, Fingerprint},
    hunt::{Bug, Feature, Lead, Standing},
};
use store::publish::baseline;

pub(super) use self::filing::Suspect;
use self::{
    filing::{Filed, Notes},
    triggers::{Observation, Sign},
};
use super::{
    earlier::Earlier,
    record::{Record, path_of},
    sampler::Sampler,
    share::CrashTimeShare,
    swarm::{KnownSymptoms, Plan},
    tour::Tour,
};
use crate::repeat::outcome::Outcome;

/// The largest number of conditions of a bug that are all taken for its cause.
const NEEDS: usize = 4;
/// The number of groups of leads, and of excused failures, for which the first run is kept.
const LEADS: usize = 10;

/// The state of a hunt.
pub(super) struct Tally {
    pub(super) record: Record,
    pub(super) sampler: Sampler,
    /// The moments of this hunt and of the earlier ones.
    pub(super) memory: Coverage,
    /// The time that a run usually takes besides its workload.
    pub(super) overhead: Duration,
    /// The time that an episode took in the last cluster that passed.
    pub(super) episode: Duration,
    /// The names of the clusters whose crash states were all tried, in this hunt or an earlier one.
    pub(super) exhausted: BTreeSet<String>,
    /// The time that was spent on crash states.
    pub(super) crashing: CrashTimeShare,
    baseline: baseline::Known,
    today: NaiveDate,
    /// The moments of the bugs of earlier hunts that the baseline accepts.
    accepted: Vec<String>,
    /// The bugs of earlier hunts with the same settings.
    pub(super) earlier: Vec<Earlier>,
    /// The workloads whose histories alone have shown a bug.
    violated: BTreeSet<String>,
    /// What each live cluster had, and what it showed.
    observations: Vec<Observation>,
    /// The workloads that have run.
    proven: BTreeSet<&'static str>,
    /// See [`KnownSymptoms::doubts`].
    doubts: BTreeMap<&'static str, u32>,
    pub(super) tour: Tour,
    notes: BTreeMap<Fingerprint, Notes>,
}

impl Tally {
    /// Continues after these earlier hunts of the same system. Only those of the same release have exhausted anything.
    pub(super) fn new(
        record: Record,
        seed: generator::Seed,
        earlier: &[Record],
        baseline: baseline::Known,
        today: NaiveDate,
    ) -> Self {
        let mut sum = record.clone();
        earlier.iter().for_each(|other| sum.add(other));
        let bugs = earlier.iter().flat_map(|other| &other.hunt.bugs);
        let accepted = bugs.filter(|bug| baseline.standing(&bug.id, today, None).is_known());
        let covered = earlier
            .iter()
            .filter(|other| other.is_like(&record))
            .filter_map(|other| other.hunt.covered.as_ref());
        Self {
            exhausted: covered.flat_map(|it| it.exhausted.clone()).collect(),
            crashing: CrashTimeShare::default(),
            accepted: accepted.flat_map(|bug| bug.moments.clone()).collect(),
            sampler: Sampler::new(seed, sum.drawn),
            memory: sum.moments,
            overhead: Duration::ZERO,
            episode: Duration::ZERO,
            earlier: Vec::new(),
            violated: BTreeSet::new(),
            observations: Vec::new(),
            proven: BTreeSet::new(),
            doubts: BTreeMap::new(),
            tour: Tour::default(),
            notes: BTreeMap::new(),
            record,
            baseline,
            today,
        }
    }

    /// Returns whether the baseline accepts any finding.
    pub(super) fn accepts_any(&self) -> bool {
        !self.baseline.findings.is_empty()
    }

    /// Returns whether no cluster has withstood yet what a pass needs.
    pub(super) fn lacks_required_faults(&self) -> bool {
        let covered = self.record.hunt.covered.as_ref();
        covered
            .and_then(|it| it.evidence)
            .is_some_and(|it| it.has == 0)
    }

    /// Returns the symptoms that may be of a known bug, and so must not end a cluster.
    pub(super) fn known(&self) -> KnownSymptoms {
        let bugs = &self.record.hunt.bugs;
        let repeated = bugs.iter().filter(|bug| bug.seen > 1 || bug.hits > 0);
        let causes = repeated.filter_map(|bug| self.record.causes.get(&bug.id));
        let needs = causes
            .filter(|it| it.needs.len() <= NEEDS)
            .flat_map(|it| &it.needs);
        let left_out = self.record.hunt.covered.iter().flat_map(|it| &it.left_out);
        KnownSymptoms {
            is_any: self.accepts_any(),
            crashes: bugs.iter().any(|bug| bug.code == CRASHED),
            workloads: self.violated.clone(),
            faults: needs.map(|it| it.fault).collect(),
            left_out: left_out.map(|it| it.feature.clone()).collect(),
            doubts: self.doubts.clone(),
        }
    }

    /// Returns the moments at which a fault would only show a bug again. A bug of an earlier hunt is looked for again until the
    /// baseline accepts it, so that a hunt does not pass merely because another has failed.
    pub(super) fn avoid(&self) -> Vec<String> {
        let found = self.record.hunt.bugs.iter().flat_map(|bug| &bug.moments);
        let all = BTreeSet::from_iter(found.chain(&self.accepted));
        all.into_iter().cloned().collect()
    }

    /// Counts a run that began at this second of the hunt. Returns where each of its symptoms was filed, and whether its folder is
    /// worth keeping.
    pub(super) fn add(
        &mut self,
        plan: &Plan,
        began: f64,
        outcome: &Outcome,
        leads: Vec<Lead>,
    ) -> (Vec<Filed>, bool) {
        let has_new_lead = self.note(leads, plan, outcome);
        self.add_coverage(plan, began, outcome);
        self.add_times(plan, outcome);
        if outcome.is_interrupted() && outcome.symptoms.is_empty() {
            // Their calls were judged, although the run has no verdict.
            if let Some(covered) = &mut self.record.hunt.covered {
                covered.add_episodes(&outcome.story.episodes, outcome.story.changes);
            }
            return (Vec::new(), has_new_lead);
        }
        self.note_start(plan, outcome);
        let (symptoms, ended) = (outcome.symptoms.iter(), began + outcome.took.as_secs_f64());
        let filed = Vec::from_iter(symptoms.map(|it| self.file(it, plan, ended, outcome)));
        self.observe(plan, outcome, &filed);
        self.add_evidence(plan, outcome);
        let keep = has_new_lead || self.is_worth_keeping(outcome, &filed);
        let cluster = counts::cluster(plan, began, outcome, keep);
        self.record.hunt.clusters.push(cluster);
        (filed, keep)
    }

    /// Notes which bugs a live cluster has shown with its features, and decides anew what the next ones do without.
    fn observe(&mut self, plan: &Plan, outcome: &Outcome, filed: &[Filed]) {
        let own = outcome.symptoms.iter().filter(|it| !it.is_widespread());
        self.violated
            .extend(own.flat_map(|it| it.workloads.clone()));
        if !outcome.verdict.has_verdict() || plan.crashes.is_some() || !plan.is_drawn() {
            return;
        }
        let mut signs = BTreeMap::new();
        for (symptom, Filed { bug, .. }) in outcome.symptoms.iter().zip(filed) {
            let is_bug = |it: &Bug| matches!(it.standing, Standing::New | Standing::Known);
            // To avoid a moment costs less than to do without a feature.
            if self.record.bug(bug).is_some_and(is_bug)
                && symptom.moments(&outcome.moments).is_empty()
            {
                let sign = match symptom.is_widespread() {
                    true => Sign::Widespread,
                    false if symptom.is_in_history() && !symptom.is_of_a_watch() => {
                        Sign::Harm(symptom.seen.harm)
                    }
                    false => Sign::Symptom(symptom.id.clone()),
                };
                signs.insert(sign, (bug.clone(), symptom.workloads.clone()));
            }
        }
        let mut features = plan.features.clone();
        features.retain(|it| !matches!(it, Feature::Chore(name) if !outcome.chores.contains(name)));
        self.observations.push(Observation { features, signs });
        if let Some(covered) = &mut self.record.hunt.covered {
            covered.left_out = triggers::left_out(&self.observations);
        }
    }

    /// Adds the leads of a run to their groups. Returns true if the run is the example of a group.
    fn note(&mut self, leads: Vec<Lead>, plan: &Plan, outcome: &Outcome) -> bool {
        let (hunt, mut is_example) = (&mut self.record.hunt, false);
        for mut lead in leads {
            let has_room = hunt.leads(lead.excuse.is_some()).len() < LEADS;
            (lead.seen, lead.cluster) = (1, plan.what.clone());
            let is_kept = lead.join(&mut hunt.leads) && has_room;
            if let Some(group) = hunt.leads.last_mut().filter(|_| is_kept) {
                group.run = outcome.dir.as_ref().map(path_of);
            }
            is_example |= is_kept;
        }
        is_example
    }

    /// Returns the exit code for what was found. A pass needs evidence.
    pub(super) fn conclude(&self) -> Exit {
        let hunt = &self.record.hunt;
        let count = |verdict| {
            hunt.clusters
                .iter()
                .filter(|it| it.verdict == verdict)
                .count()
        };
        let (broken, unknown) = (count(Ending::Error), count(Ending::Unknown));
        let is_thin = 2 * (broken + unknown) > hunt.clusters.len();
        if hunt.count(Standing::New) > 0 {
            Exit::Fail
        } else if is_thin && broken > unknown {
            Exit::Infrastructure
        } else if !hunt.lacks().is_empty() || hunt.count(Standing::Doubtful) > 0 {
            Exit::Unknown
        } else {
            Exit::Pass
        }
    }
}
