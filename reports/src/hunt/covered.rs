//! Says what a hunt has covered, and what it has never tried. Only clusters with a verdict count, and only faults that were verified.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Evidence, Hunt, Map, Moments, Standing};
use crate::{
    account::{Account, by_reason},
    across::Fingerprint,
    escape::{PROSE, inert},
    number::{count, grouped},
    together::AND,
};

/// The label of the lines about faults that cannot be injected.
pub(super) const IMPOSSIBLE: &str = "not possible";

/// What was possible in a hunt, and the work of its clusters that gave a verdict.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Covered {
    /// The workloads that the system serves.
    pub workloads: BTreeSet<String>,
    /// Each kind of fault, with whether it can be injected on these nodes.
    pub kinds: BTreeMap<String, bool>,
    /// The reason for each kind of fault that cannot be injected.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub refused: BTreeMap<String, String>,
    /// The number of calls.
    pub calls: u64,
    /// The number of verified faults of each kind.
    pub strikes: BTreeMap<String, u64>,
    /// The number of crash states that got a verdict.
    pub states: u64,
    /// The kinds of fault that these states stand for.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub kinds_of_states: BTreeSet<String>,
    /// The clusters of which a recording's crash states were all tried, without a new bug.
    pub exhausted: BTreeSet<String>,
    /// What a pass needs besides calls and verdicts. Records of earlier releases lack it.
    pub evidence: Option<Evidence>,
    /// The number of episodes of each tactic.
    pub tactics: BTreeMap<String, u64>,
    /// The number of changes of leader that these have seen.
    pub leaders: u64,
    /// The episodes of the tour that have not run, if the hunt has a tour. Before it begins, that is `all`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tour: Option<Vec<String>>,
    /// Whether the budget has ended while the tour was going on.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub tour_ran_out: bool,
    /// Whether several clusters have failed to get further with it.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub tour_given_up: bool,
    /// What the user has asked for, and what has become of it in all clusters together.
    pub account: Account,
    /// The warnings that are no leads, by their codes. The texts are those of the first run that had the code.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub warnings: BTreeMap<String, String>,
    /// What the last clusters did without, because a bug seemed to need it.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub left_out: Vec<LeftOut>,
}

/// A part of the load that a cluster can do without.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Feature {
    /// A kind of call.
    Call {
        /// Its workload.
        workload: String,
        /// Its name.
        name: String,
    },
    /// An admin operation.
    Chore(String),
    /// A workload.
    Workload(String),
}

impl fmt::Display for Feature {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Call { workload, name } => write!(f, "the operation {name} of {workload}"),
            Self::Chore(name) => write!(f, "the admin operation {name}"),
            Self::Workload(name) => write!(f, "the workload {name}"),
        }
    }
}

/// A feature that a hunt has left out.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LeftOut {
    /// The feature.
    pub feature: Feature,
    /// The bug that seemed to need it.
    pub bug: Fingerprint,
}

impl Covered {
    /// Adds episodes, and their changes of leader.
    pub fn add_episodes(&mut self, tactics: &BTreeMap<String, u64>, leaders: u64) {
        self.leaders += leaders;
        for (name, episodes) in tactics {
            *self.tactics.entry(name.clone()).or_default() += episodes;
        }
    }

    fn episodes(&self) -> Option<String> {
        let each = self
            .tactics
            .iter()
            .map(|(name, n)| format!("{name} × {}", grouped(*n)));
        let (leaders, all) = (
            count(self.leaders, "change", "changes"),
            self.tactics.values().sum(),
        );
        (all > 0).then(|| {
            format!(
                "{leaders} of leader in {}{}",
                count(all, "round", "rounds"),
                named(" (", each, ")")
            )
        })
    }

    /// Adds the work of another hunt.
    pub fn add(&mut self, other: &Self) {
        self.workloads.extend(other.workloads.iter().cloned());
        for (kind, is_possible) in &other.kinds {
            *self.kinds.entry(kind.clone()).or_default() |= is_possible;
        }
        self.refused.extend(other.refused.clone());
        self.evidence = self
            .evidence
            .zip(other.evidence)
            .and_then(|(a, b)| a.plus(b));
        self.add_episodes(&other.tactics, other.leaders);
        if let Some(theirs) = &other.tour
            && self
                .tour
                .as_ref()
                .is_none_or(|it| theirs.len() < it.len() && theirs != &["all"] || it == &["all"])
        {
            (self.tour, self.tour_ran_out) = (Some(theirs.clone()), other.tour_ran_out);
            self.tour_given_up = other.tour_given_up;
        }
        self.account.add(&other.account);
        self.warnings.extend(other.warnings.clone());
        for it in &other.left_out {
            self.left_out
                .extend((!self.left_out.contains(it)).then(|| it.clone()));
        }
        self.calls += other.calls;
        self.states += other.states;
        self.kinds_of_states.extend(other.kinds_of_states.clone());
        self.exhausted.extend(other.exhausted.iter().cloned());
        for (kind, strikes) in &other.strikes {
            *self.strikes.entry(kind.clone()).or_default() += strikes;
        }
    }
}

impl Hunt {
    /// Says how many crash states were tried, if any.
    pub(super) fn states(&self) -> Option<String> {
        let states = self.covered.as_ref()?.states;
        (states > 0).then(|| count(states, "crash state", "crash states"))
    }

    /// Returns what was covered and what was not, as lines with a label each. Records of early releases have none.
    pub fn coverage(&self, map: &Map) -> Vec<(&'static str, String)> {
        let Some(covered) = &self.covered else {
            return Vec::new();
        };
        let judged = self.clusters.iter().filter(|it| it.verdict.has_verdict());
        let judged = BTreeSet::from_iter(judged.flat_map(|it| {
            it.workload
                .split(AND)
                .filter(|name| !it.undecided.contains(*name))
        }));
        let tried = BTreeSet::from_iter(self.clusters.iter().flat_map(|it| it.workload.split(AND)));
        let mut workloads = tried.clone();
        workloads.extend(covered.workloads.iter().map(String::as_str));
        let injected = BTreeSet::from_iter(self.clusters.iter().flat_map(|it| &it.kinds));
        let mut kinds = injected.clone();
        kinds.extend(covered.kinds.iter().filter(|it| *it.1).map(|it| it.0));
        let verified = BTreeSet::from_iter(covered.strikes.keys().chain(&covered.kinds_of_states));
        kinds.extend(&verified);

        let strikes = covered.strikes.iter();
        let strikes = strikes.map(|(kind, n)| format!("{kind} × {}", grouped(*n)));
        let done = [
            count(covered.calls, "operation", "operations"),
            format!(
                "{} of {}{}",
                judged.len(),
                count(workloads.len() as u64, "workload", "workloads"),
                named(" (", &judged, ")")
            ),
            format!(
                "{}{}",
                count(
                    covered.strikes.values().sum(),
                    "verified fault",
                    "verified faults"
                ),
                named(" (", strikes, ")")
            ),
            covered.episodes().unwrap_or_default(),
            self.states().unwrap_or_default(),
        ];
        let never = [
            named("workloads: ", workloads.difference(&tried), ""),
            named("faults: ", &(&kinds - &injected) - &verified, ""),
            Moments::of(map).spared(),
            named("of the smoke test: ", covered.tour.iter().flatten(), ""),
        ];
        let in_vain = [
            named("workloads: ", tried.difference(&judged), ""),
            named("faults: ", injected.difference(&verified), ""),
        ];
        let mut impossible = BTreeMap::<_, Vec<_>>::new();
        for kind in covered.kinds.keys().filter(|kind| !kinds.contains(kind)) {
            let alike = impossible.entry(covered.refused.get(kind)).or_default();
            alike.push(kind);
        }
        // Records of earlier releases have no reasons.
        let impossible = impossible.into_iter().map(|(why, kinds)| match why {
            Some(why) => [named("", kinds, &format!(": {why}"))],
            None => [named("faults: ", kinds, "")],
        });
        let impossible = Vec::from_iter(impossible);
        let exhausted = [named("the crash states of ", &covered.exhausted, "")];
        let left_out = covered.left_out.iter().map(|it| {
            // The entry may have been joined with another since.
            let bug = self.bugs.iter().find(|bug| bug.also.contains(&it.bug));
            format!("{}, for {}", it.feature, bug.map_or(&it.bug, |bug| &bug.id))
        });
        let left_out = Vec::from_iter(left_out);
        let (lacks, meets) = match self.count(Standing::New) {
            0 => (self.lacks(), self.meets()),
            _ => Default::default(),
        };
        // With a bug, nobody asks what a pass needs.
        let open = covered.account.open().filter(|_| lacks.is_empty());
        let untested = by_reason(open.chain(covered.account.listed())).into_iter();
        let warnings = covered.warnings.iter();
        let remarks = (untested.map(|it| ("untested", it)))
            .chain(warnings.map(|(code, text)| ("warning", format!("{code}: {text}"))));
        let lines = [
            ("a pass needs", &lacks[..]),
            ("evidence", &meets[..]),
            ("covered", &done[..]),
            ("exhausted", &exhausted[..]),
            ("left out", &left_out[..]),
            ("no verdict on", &in_vain[..]),
            ("never tried", &never[..]),
        ];
        let line = |(label, parts): (&'static str, &[String])| {
            let parts = Vec::from_iter(parts.iter().filter(|it| !it.is_empty()).cloned());
            (!parts.is_empty()).then(|| (label, inert(&parts.join(" · "), PROSE)))
        };
        let impossible = impossible.iter().map(|it| (IMPOSSIBLE, &it[..]));
        (lines.into_iter().chain(impossible))
            .filter_map(line)
            .chain(remarks.map(|(label, text)| (label, inert(&text, PROSE))))
            .collect()
    }
}

/// Returns a list between two texts, or nothing if the list is empty.
fn named(before: &str, names: impl IntoIterator<Item = impl ToString>, after: &str) -> String {
    let names = Vec::from_iter(names.into_iter().map(|name| name.to_string()));
    match names.is_empty() {
        true => String::new(),
        false => format!("{before}{}{after}", names.join(", ")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{across::Ending, hunt::Cluster};

    #[test]
    fn only_clusters_with_a_verdict_cover_anything() {
        let cluster = |workload: &str, kind: &str, verdict| Cluster {
            began: 0.0,
            seconds: 1.0,
            what: String::new(),
            workload: workload.to_owned(),
            undecided: BTreeSet::new(),
            verdict,
            why: String::new(),
            faults: 2,
            kinds: [kind.to_owned()].into(),
            run: None,
        };
        let kinds = ["kill", "pause", "disk", "power", "upgrade"];
        let mut hunt = Hunt {
            clusters: vec![
                cluster("bank", "kill", Ending::Pass),
                cluster("queue", "pause", Ending::Unknown),
            ],
            ..Hunt::default()
        };
        let map = Map::from([("sync wal".to_owned(), BTreeMap::new())]);
        assert!(hunt.coverage(&map).is_empty());
        hunt.covered = Some(Covered {
            workloads: ["bank", "queue", "log"].map(String::from).into(),
            kinds: kinds
                .map(|it| (it.to_owned(), it != "power" && it != "upgrade"))
                .into(),
            refused: [("power".to_owned(), "n1 is not a lab node".to_owned())].into(),
            calls: 1200,
            strikes: [("kill".to_owned(), 2)].into(),
            states: 884,
            evidence: None,
            exhausted: ["bank on 1 with kill".to_owned()].into(),
            ..Covered::default()
        });
        let lines = hunt.coverage(&map).into_iter();
        assert_eq!(
            Vec::from_iter(lines.map(|(label, text)| format!("{label}  {text}"))),
            [
                "covered  1,200 operations · 1 of 3 workloads (bank) · 2 verified faults (kill × 2) · 884 crash states",
                "exhausted  the crash states of bank on 1 with kill",
                "no verdict on  workloads: queue · faults: pause",
                "never tried  workloads: log · faults: disk · 1 of 1 file operation",
                "not possible  faults: upgrade",
                "not possible  power: n1 is not a lab node",
            ]
        );
    }
}
