//! Works out which workload, kind of call or chore triggers a bug that keeps coming, so that later clusters can leave it out.
//!
//! A feature is suspected if the bug comes in the clusters that have it, and hardly in the others. Among several suspects, this is a
//! binary search: clusters leave out the likelier half. If the bug comes all the same, that half is cleared. If not, the other is.

use std::collections::{BTreeMap, BTreeSet};

use cause::Harm;
use reports::{
    across::Fingerprint,
    hunt::{Feature, LeftOut},
};

/// The number of times that a bug must have come.
const SEEN: u32 = 2;
/// A bug that comes in fewer than one of so many clusters with a feature hides little, and is not worth its loss.
const RARE: u32 = 5;
/// The share of the suspicion that is left out at a time, and the most features that it may take.
const HALF: (f64, usize) = (0.4, 3);
/// How much likelier a trigger is among the calls that have shown the bug each time.
const WITNESS: f64 = 16.0;
/// Another bug with the same symptom is expected in one of so many clusters.
const OTHER: u32 = 4;
/// The number of clusters after which a feature is tried again, in case it was suspected by chance. Each further sighting doubles it.
const RETRIAL: usize = 16;

/// What makes findings count as sightings of one bug.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Sign {
    /// Nodes differ, or several workloads see damage. What shows first is a matter of chance.
    Widespread,
    /// Calls show this harm, for which each workload has a code of its own.
    Harm(Harm),
    /// A failure of a node, or an anomaly of a watch.
    Symptom(Fingerprint),
}

/// A cluster that gave a verdict.
pub(super) struct Observation {
    pub(super) features: BTreeSet<Feature>,
    /// Its findings, each with its entry and the workloads that showed it.
    pub(super) signs: BTreeMap<Sign, (Fingerprint, BTreeSet<String>)>,
}

/// The number of clusters with a sign, and without it.
#[derive(Clone, Copy)]
struct Counts {
    hits: u32,
    misses: u32,
}

impl Counts {
    fn of<'a>(clusters: impl Iterator<Item = &'a &'a Observation>, sign: &Sign) -> Self {
        let (hits, misses): (Vec<_>, Vec<_>) = clusters
            .map(|it| it.signs.contains_key(sign))
            .partition(|it| *it);
        Self {
            hits: hits.len() as u32,
            misses: misses.len() as u32,
        }
    }

    /// Returns the logarithm of their probability at an unknown rate, of which one hit in `prior` + 1 is expected (a beta-binomial).
    fn likelihood(self, prior: u32) -> f64 {
        let rising = |from: u32, count: u32| {
            (from..from + count)
                .map(|it| f64::from(it).ln())
                .sum::<f64>()
        };
        rising(1, self.hits) + rising(prior, self.misses)
            - rising(1 + prior, self.hits + self.misses)
    }
}

fn workload_of(feature: &Feature) -> Option<&String> {
    match feature {
        Feature::Call { workload, .. } | Feature::Workload(workload) => Some(workload),
        Feature::Chore(_) => None,
    }
}

/// Returns what the next cluster should do without.
pub(super) fn left_out(all: &[Observation]) -> Vec<LeftOut> {
    let mut left_out: Vec<LeftOut> = Vec::new();
    for sign in BTreeSet::from_iter(all.iter().flat_map(|it| it.signs.keys())) {
        // Several bugs may have one sign.
        let mut unexplained = Vec::from_iter(all);
        while let features @ [_, ..] = &likeliest(&unexplained, sign)[..] {
            for &(feature, hits) in features {
                let absent = all
                    .iter()
                    .rev()
                    .take_while(|it| !it.features.contains(feature));
                let is_due = absent.count() >= RETRIAL << (hits - SEEN).min(16);
                let mut with_it = unexplained
                    .iter()
                    .filter(|it| it.features.contains(feature));
                let entry = with_it.find_map(|it| it.signs.get(sign));
                if let Some((bug, _)) =
                    entry.filter(|_| !is_due && left_out.iter().all(|it| it.feature != *feature))
                {
                    left_out.push(LeftOut {
                        feature: feature.clone(),
                        bug: bug.clone(),
                    });
                }
            }
            unexplained.retain(|it| {
                features
                    .iter()
                    .all(|(feature, _)| !it.features.contains(feature))
            });
        }
    }
    left_out
}

/// Returns the likeliest triggers of a sign, each with the number of its sightings.
fn likeliest<'a>(clusters: &[&'a Observation], sign: &Sign) -> Vec<(&'a Feature, u32)> {
    let by_chance = Counts::of(clusters.iter(), sign).likelihood(1);
    let witnesses = Vec::from_iter(
        clusters
            .iter()
            .filter_map(|it| Some(&it.signs.get(sign)?.1)),
    );
    let is_witness =
        |name: &String| *sign != Sign::Widespread && witnesses.iter().all(|it| it.contains(name));
    let mut suspects = Vec::new();
    for feature in BTreeSet::from_iter(clusters.iter().flat_map(|it| &it.features)) {
        let [with, without] = [true, false].map(|has| {
            Counts::of(
                clusters
                    .iter()
                    .filter(|it| it.features.contains(feature) == has),
                sign,
            )
        });
        let odds = (with.likelihood(1) + without.likelihood(OTHER) - by_chance).exp();
        let is_higher = with.hits * without.misses >= without.hits * with.misses;
        if with.hits >= SEEN
            && with.hits * RARE >= with.hits + with.misses
            && is_higher
            && odds > 0.99
        {
            let prior = if workload_of(feature).is_some_and(is_witness) {
                WITNESS
            } else {
                1.0
            };
            suspects.push((feature, with.hits, odds * prior));
        }
    }
    // A workload stays as long as one of its calls may be enough to leave out.
    let calls = suspects.clone();
    suspects.retain(|(feature, _, odds)| {
        !calls.iter().any(|(call, _, its)| {
            matches!((call, feature), (Feature::Call { workload, .. }, Feature::Workload(name)) if workload == name) && 2.0 * its >= *odds
        })
    });
    suspects.sort_by(|a, b| b.2.total_cmp(&a.2));
    let mut lacking = HALF.0 * suspects.iter().map(|it| it.2).sum::<f64>();
    let half = suspects.into_iter().take(HALF.1).take_while(|it| {
        let is_needed = lacking > 0.0;
        lacking -= it.2;
        is_needed
    });
    half.map(|it| (it.0, it.1)).collect()
}

#[cfg(test)]
mod tests {
    use generator::Seed;

    use super::*;
    use crate::sampler::{Drawn, Sampler};

    fn call(name: &str) -> Feature {
        Feature::Call {
            workload: "kv".to_owned(),
            name: name.to_owned(),
        }
    }

    fn features() -> Vec<Feature> {
        let calls = ["cas", "delete", "scan", "watch"].map(call);
        let chores = ["backup", "compact", "vacuum"].map(|it| Feature::Chore(it.to_owned()));
        let workloads =
            ["bank", "kv", "lock", "queue", "set"].map(|it| Feature::Workload(it.to_owned()));
        [&calls[..], &chores, &workloads].concat()
    }

    /// Hunts in a system whose bugs all damage everything, each in three of four clusters that have its trigger. Returns the numbers of the
    /// clusters that failed, and what is left out at the end.
    fn hunt(triggers: &[Option<Feature>], seed: u64) -> (Vec<usize>, Vec<Feature>) {
        let (mut sampler, mut all) = (Sampler::new(Seed(seed), Drawn::new()), Vec::new());
        let features_of =
            |all: &[Observation]| Vec::from_iter(left_out(all).into_iter().map(|it| it.feature));
        for number in 0..30 {
            let without = features_of(&all);
            let mut features = BTreeSet::from_iter(features());
            features.retain(|it| !without.contains(it) && (number < 2 || sampler.chance(0.8)));
            let has_calls = features.contains(&Feature::Workload("kv".to_owned()));
            features.retain(|it| has_calls || !matches!(it, Feature::Call { .. }));
            let fails = triggers
                .iter()
                .any(|it| it.iter().all(|it| features.contains(it)) && sampler.chance(0.75));
            let sign = (
                Sign::Widespread,
                (Fingerprint::new("db", "", "", None), BTreeSet::new()),
            );
            let signs = BTreeMap::from_iter(fails.then_some(sign));
            all.push(Observation { features, signs });
        }
        let failed = (0..all.len()).filter(|at| !all[*at].signs.is_empty());
        (failed.collect(), features_of(&all))
    }

    #[test]
    fn each_trigger_is_found_within_a_few_sightings_and_all_else_comes_back() {
        let (mut sightings, mut exact, mut hunts) = (0, 0, 0);
        for (trigger, seed) in features()
            .into_iter()
            .flat_map(|it| (0..5).map(move |seed| (it.clone(), seed)))
        {
            let (failed, left_out) = hunt(&[Some(trigger.clone())], seed);
            assert!(failed.len() < 15, "{trigger} {seed}: {failed:?}");
            (sightings, hunts) = (sightings + failed.len(), hunts + 1);
            exact += usize::from(left_out == [trigger]);
        }
        assert!(
            sightings <= 5 * hunts && 10 * exact >= 8 * hunts,
            "{sightings} {exact} {hunts}"
        );
    }

    #[test]
    fn two_bugs_with_one_sign_both_stop() {
        let triggers = [call("scan"), Feature::Chore("vacuum".to_owned())];
        let found = (0..10).filter(|seed| {
            let left_out = hunt(&triggers.clone().map(Some), *seed).1;
            triggers.iter().all(|it| left_out.contains(it))
        });
        let found = found.count();
        assert!(found >= 6, "{found}");
    }

    #[test]
    fn one_sighting_and_a_rare_bug_cost_nothing_and_a_witness_goes_first() {
        let (id, queue) = (Fingerprint::new("db", "", "", None), "queue".to_owned());
        let after = |hits: usize, clusters: usize| {
            let sign = (
                Sign::Symptom(id.clone()),
                (id.clone(), [queue.clone()].into()),
            );
            let all = Vec::from_iter((0..clusters).map(|number| Observation {
                features: features().into_iter().collect(),
                signs: BTreeMap::from_iter((number < hits).then(|| sign.clone())),
            }));
            Vec::from_iter(left_out(&all).into_iter().map(|it| it.feature))
        };
        assert_eq!([after(1, 1), after(2, 11)], [[], []]);
        assert_eq!(after(2, 3), [Feature::Workload(queue.clone())]);
    }
}
