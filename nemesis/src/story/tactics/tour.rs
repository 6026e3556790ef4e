//! The tour: what an expert would try first, one fault at a time and under load.

use std::collections::VecDeque;

use super::{EpisodeGenerator, Requirement, operator::Operation};
use crate::{
    Kind,
    scope::{ALL, LEADER},
    search::of_chore,
};

/// The shapes of partition, each with the fewest nodes on which it differs from the others.
const SHAPES: [(&str, usize); 6] = [
    ("bridge", 3),
    ("ring", 4),
    ("one-way", 2),
    ("halves", 4),
    ("minority", 5),
    ("one", 2),
];

/// An episode of the tour.
#[derive(Clone)]
pub(super) enum Stop {
    /// A cut of the leaders that outlasts the failover.
    Leaders,
    /// A fault, perhaps with its target.
    Fault(Kind, Option<String>),
    Work(Operation),
}

impl Stop {
    fn name(&self) -> String {
        match self {
            Self::Leaders => format!("{}@leaders", Kind::Partition),
            Self::Fault(kind, Some(aim)) => format!("{kind}@{aim}"),
            Self::Fault(kind, None) => kind.to_string(),
            Self::Work(Operation::Chore(chore)) => of_chore(&chore.name),
            Self::Work(other) => other.kind().to_string(),
        }
    }
}

impl EpisodeGenerator {
    /// Returns the shapes of partition that the present group can have.
    pub(super) fn shapes(&self) -> Vec<&'static str> {
        let possible = SHAPES
            .iter()
            .filter(|it| self.lacks(Requirement::Peers(it.1)).is_none());
        possible.map(|it| it.0).collect()
    }

    /// Returns the whole tour of this cluster.
    fn whole_tour(&self) -> Vec<Stop> {
        let mut aims = Vec::new();
        for group in self
            .available
            .groups
            .iter()
            .filter(|_| self.available.nodes.len() > 1)
        {
            let word = if group.has_leader { LEADER } else { "one" };
            let aim = format!("{}.{word}", group.role)
                .trim_start_matches('.')
                .to_owned();
            aims.extend((!aims.contains(&aim)).then_some(aim));
        }
        aims.push(ALL.to_owned());
        let at = |kind, aim: &str| Stop::Fault(kind, Some(aim.to_owned()));
        let mut all = Vec::from_iter(
            self.lacks(Requirement::Peers(2))
                .is_none()
                .then_some(Stop::Leaders),
        );
        // A slow system may not get far, so a partition, a kill and a wrong clock come first.
        all.extend([
            at(Kind::Kill, &aims[0]),
            Stop::Fault(Kind::WrongClock, None),
        ]);
        all.extend(aims[1..].iter().map(|it| at(Kind::Kill, it)));
        all.extend(self.operations().into_iter().map(Stop::Work));
        all.extend(self.shapes().into_iter().map(|it| at(Kind::Partition, it)));
        all.extend(aims.iter().map(|it| at(Kind::Pause, it)));
        all.push(Stop::Fault(Kind::Upgrade, None));
        all.retain(|it| !matches!(it, Stop::Fault(kind, _) if !self.has(*kind)));
        all
    }

    /// Returns the episodes that were asked for.
    pub(super) fn stops(&self) -> Result<VecDeque<Stop>, String> {
        let (whole, mut stops) = (self.whole_tour(), VecDeque::new());
        for name in &self.options.tour {
            let kind = name.parse().ok().filter(|it| self.has(*it));
            match (whole.iter().find(|it| it.name() == *name), kind) {
                _ if name == ALL => stops.extend(whole.iter().cloned()),
                (Some(stop), _) => stops.push_back(stop.clone()),
                (None, Some(kind)) => stops.push_back(Stop::Fault(kind, None)),
                (None, None) => {
                    let known = Vec::from_iter(whole.iter().map(Stop::name)).join(", ");
                    return Err(format!(
                        "the smoke test has no round {name:?}; it takes all, a kind in `faults`, or one of {known}"
                    ));
                }
            }
        }
        Ok(stops)
    }

    /// Returns the names of the episodes that the tour still lacks, if there is a tour.
    pub(in crate::story) fn tour_left(&self) -> Option<Vec<String>> {
        (!self.options.tour.is_empty()).then(|| self.tour.0.iter().map(Stop::name).collect())
    }

    pub(super) fn visit(&mut self, stop: &Stop, leader: &str) {
        self.say("wait 200ms");
        match stop {
            Stop::Leaders => {
                let aim = self.leaders(leader);
                self.say(&format!("cut {aim}; wait 2T; wait 1s; heal; wait 0.5T"));
            }
            Stop::Fault(Kind::Upgrade, _) => self.routine(leader),
            Stop::Fault(Kind::Partition, Some(shape)) => {
                self.partition(shape);
                // TCP would take as long again to notice that the links are back.
                self.say("wait 1.5T; wait 250ms; end; reset all");
            }
            Stop::Fault(Kind::Kill, Some(aim)) if aim == ALL => {
                self.say("kill all");
                self.start_without(leader);
            }
            Stop::Fault(kind, aim) => {
                let time = if *kind == Kind::Kill { 0.3 } else { 1.3 };
                let aim = aim.as_deref().unwrap_or_default();
                self.say(&format!("inject {kind} {aim}; wait {time}T; end {kind}"));
            }
            Stop::Work(operation @ Operation::Chore(_)) => self.repeat(operation, 4),
            Stop::Work(operation @ Operation::Lead) => self.repeat(operation, 2),
            Stop::Work(operation @ Operation::Replace) => self.repeat(operation, 1),
        }
    }
}
