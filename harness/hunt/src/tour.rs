//! Keeps track of the tour, which may take several clusters, and of the kinds of fault that have not come since.

use std::{collections::BTreeMap, time::Duration};

use nemesis::Kind;
use reports::hunt::Covered;

use super::swarm::Plan;
use crate::repeat::outcome::Outcome;

/// The name for the whole tour.
pub(super) const ALL: &str = "all";
/// The number of clusters that may fail to get further with the tour, or to strike with a kind of fault, before it is given up.
const TRIES: u32 = 3;

/// The time of a hunt after which each safe kind of fault is overdue.
pub(super) const LATE: Duration = Duration::from_mins(5);

/// The state of the tour. What is left of it is in the hunt's [`Covered`].
#[derive(Default)]
pub(super) struct Tour {
    is_running: bool,
    failed_tries: u32,
    /// The number of clusters that have begun with each kind of fault.
    offered: BTreeMap<Kind, u32>,
}

impl Tour {
    /// Returns whether the tour has episodes left, and is not given up.
    pub(super) fn is_open(&self, covered: &Covered) -> bool {
        covered.tour.iter().any(|it| !it.is_empty()) && self.failed_tries < TRIES
    }

    /// Returns the episodes of the tour that the next cluster should begin with.
    pub(super) fn due(&self, covered: &Covered) -> Vec<String> {
        let left = covered.tour.clone();
        left.filter(|_| self.is_open(covered) && !self.is_running)
            .unwrap_or_default()
    }

    /// Returns the kinds of fault that have not struck although the tour has ended or the hunt `is_late`, those first that were offered least.
    pub(super) fn missing(&self, covered: &Covered, is_late: bool) -> Vec<Kind> {
        let offered = |kind: &Kind| self.offered.get(kind).copied().unwrap_or_default();
        let mut kinds = Kind::ALL.to_vec();
        kinds.retain(|it| {
            (is_late || !self.is_open(covered))
                && !covered.strikes.contains_key(it.word())
                && offered(it) < TRIES
        });
        kinds.sort_by_key(offered);
        kinds
    }

    pub(super) fn begin(&mut self, plan: &Plan) {
        self.is_running |= plan.is_tour;
        (plan.first.iter()).for_each(|it| *self.offered.entry(*it).or_default() += 1);
    }

    /// Takes note of a cluster that has ended. Its episodes count if it has a verdict.
    pub(super) fn end(&mut self, plan: &Plan, outcome: &Outcome, covered: &mut Covered) {
        if !plan.is_tour {
            return;
        }
        self.is_running = false;
        let is_judged = outcome.verdict.has_verdict();
        match outcome.moments.tour.clone().filter(|_| is_judged) {
            Some(left) if covered.tour.as_ref() != Some(&left) => covered.tour = Some(left),
            _ => self.failed_tries += u32::from(!outcome.is_interrupted()),
        }
        covered.tour_given_up = self.failed_tries >= TRIES;
    }
}
