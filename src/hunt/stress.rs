//! Draws the faults of a cluster: their kinds, their aim and their density, or the steps of an operator.

use std::collections::BTreeSet;

use nemesis::Kind;
use serde_json::{Map, Value, json};

use super::deck::Deck;
use crate::execute::survey::Abilities;

const AIMS: &[(&str, f64)] = &[
    ("one", 2.0),
    ("leader", 2.0),
    ("majority", 1.0),
    ("all", 1.5),
];
/// The kinds of fault that are the routine work of an operator, besides restarts.
const ROUTINE: [Kind; 3] = [Kind::Maintenance, Kind::Membership, Kind::MoveLeader];
/// The kinds of fault with which an operator restarts all nodes. The first that is possible is taken.
const RESTARTS: [Kind; 2] = [Kind::Upgrade, Kind::RollingRestart];

/// How a cluster is put under stress.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Manner {
    /// Faults strike at the moments that were tried least.
    Search,
    /// Like `Search`, but clients write as fast as they can, and one follower after the other falls so far behind that it needs a
    /// snapshot.
    Behind,
    /// Faults strike at random times.
    Blind,
    /// An operator does routine work, and then the nodes are upgraded, restarted or killed. Most failures of upgrades need no
    /// timing, but a state that earlier work has left (Zhang et al., SOSP 2021).
    Routine,
    /// There are no faults, but many clients contend for few keys.
    Contention,
    /// A short run is recorded, and the servers start on every state that a crash could have left of it.
    Crashes,
    /// One step follows the other, with few calls between them.
    Story,
    /// Leaders change quickly, and messages come late.
    Replication,
}

impl Manner {
    pub(super) const ALL: [Self; 8] = [
        Self::Search,
        Self::Behind,
        Self::Blind,
        Self::Routine,
        Self::Contention,
        Self::Crashes,
        Self::Story,
        Self::Replication,
    ];

    /// Returns its name in the records of hunts.
    pub(super) fn saved(self) -> &'static str {
        match self {
            Self::Search => "Search",
            Self::Behind => "Behind",
            Self::Blind => "Blind",
            Self::Routine => "Routine",
            Self::Contention => "Contention",
            Self::Crashes => "Crashes",
            Self::Story => "Story",
            Self::Replication => "Replication",
        }
    }

    /// Returns the name under which the deck counts the workloads of this manner. So each workload meets each manner.
    pub(super) fn workloads(self) -> String {
        format!("workload {}", self.saved())
    }

    /// Returns the name under which the deck counts the manners of a cluster of this size.
    pub(super) fn setting(nodes: usize) -> &'static str {
        if nodes == 1 {
            "manner alone"
        } else {
            "manner among peers"
        }
    }

    pub(super) fn searches(self) -> bool {
        matches!(self, Self::Search | Self::Behind)
    }
}

/// What can be done to a cluster.
pub(super) struct Stress<'a> {
    /// The kinds of fault, each with the share of the clusters that should have it.
    pub(super) kinds: &'a [(Kind, f64)],
    /// The kinds of fault that may be needed for a known bug.
    pub(super) blamed: &'a BTreeSet<String>,
    pub(super) nodes: usize,
    /// The names of the nodes. Further ones may follow.
    pub(super) names: &'a [String],
    pub(super) abilities: &'a Abilities,
    /// The seconds in which a restarted server serves again.
    pub(super) restart: u64,
}

impl Stress<'_> {
    pub(super) fn has(&self, kind: Kind) -> bool {
        self.kinds.iter().any(|(other, _)| *other == kind)
    }

    /// Returns the factor by which a kind of fault comes less often. A known bug ends many of the clusters that have its fault, and so
    /// hides other bugs. Without kills and chores, a search would have little to do.
    fn restraint(&self, kind: Kind) -> f64 {
        let is_basic = matches!(kind, Kind::Kill | Kind::Maintenance);
        match self.blamed.contains(kind.word()) && !is_basic {
            true => 0.5,
            false => 1.0,
        }
    }

    /// Returns whether an operator has any work to do, and can restart the nodes.
    pub(super) fn has_routine(&self) -> bool {
        let any = |kinds: &[Kind]| kinds.iter().any(|kind| self.has(*kind));
        any(&ROUTINE) && any(&RESTARTS)
    }

    /// Draws the schedule of [`Manner::Routine`]: some tasks, and a restart or a crash. An upgrade may stop halfway for all the chores. Then it
    /// all begins again.
    pub(super) fn routine(&self, deck: &mut Deck) -> Value {
        let step = |kind: Kind, options: Value| json!({ "inject": { kind.word(): options }, "for": "300ms" });
        let chore = |name: &String| step(Kind::Maintenance, json!({ "chore": name }));
        let chores = self.abilities.chores.iter();
        let chores = Vec::from_iter(chores.filter(|_| self.has(Kind::Maintenance)));
        let kinds = Vec::from_iter(ROUTINE.into_iter().filter(|kind| self.has(*kind)));
        // A new leader leaves nothing on disk that a restart could trip over.
        let lasting = kinds.iter().filter(|kind| **kind != Kind::MoveLeader);
        let certain = deck.one("routine", &Vec::from_iter(lasting.copied()));
        let mut steps = Vec::new();
        for kind in kinds {
            match kind {
                // A cluster that is upgraded has a long past.
                Kind::Maintenance if self.has(Kind::Upgrade) => {
                    steps.extend(chores.iter().copied().map(chore));
                }
                _ if certain.is_some_and(|it| it != kind) && !deck.chance(0.5) => {}
                Kind::Maintenance => {
                    let mut some = deck.some(&chores);
                    some.extend(deck.some(&chores));
                    steps.extend(some.into_iter().map(chore));
                }
                // Machines are replaced one after the other.
                Kind::Membership => {
                    let names = self.names.iter().take(self.nodes).rev().take(2);
                    steps.extend(names.map(|name| step(kind, json!({ "at": name }))));
                }
                _ => steps.push(step(kind, json!({}))),
            }
        }
        let gap = format!("{}s", self.restart.max(3));
        let rest = json!({ "rest": gap });
        if self.has(Kind::Upgrade) && self.nodes > 1 {
            let paces = [("halfway", 2.0), ("rolling", 1.0), ("at-once", 0.5)];
            let how = deck.word("upgrade", &paces);
            steps.push(step(Kind::Upgrade, json!({ "gap": gap, "how": how })));
            if how == "halfway" {
                steps.push(rest.clone());
                steps.extend(chores.into_iter().map(chore));
                let on = json!({ "gap": gap, "how": "rolling", "to": "new" });
                steps.push(step(Kind::Upgrade, on));
            }
        } else if !self.has(Kind::Upgrade)
            && self.has(Kind::Kill)
            && deck.one("ending", &["crash", "restart"]) == Some("crash")
        {
            // A server that is asked to end writes its state anew, which may cover what the work has left on disk.
            steps.extend([rest.clone(), step(Kind::Kill, json!({ "at": "all" }))]);
        } else {
            let restart = RESTARTS.into_iter().find(|kind| self.has(*kind));
            steps.extend(restart.map(|kind| step(kind, json!({ "gap": gap }))));
        }
        steps.push(rest);
        json!({ "repeat": true, "sequence": steps })
    }

    /// Draws some of the kinds of fault, with their aim and their density.
    pub(super) fn faults(&self, deck: &mut Deck, manner: Manner) -> Value {
        let Self {
            kinds,
            nodes,
            abilities,
            restart,
            ..
        } = *self;
        // One kind is certain, so that each has its turn soon. Chores alone would test little.
        let strikes = |kind: Kind| kind != Kind::Maintenance || kinds.len() == 1;
        let striking = Vec::from_iter(kinds.iter().filter(|(kind, _)| strikes(*kind)));
        let named = striking
            .iter()
            .map(|(kind, share)| (kind.word(), share * self.restraint(*kind)));
        let certain = deck.position("fault", named).map(|at| striking[at].0);
        let mut aims = AIMS.to_vec();
        aims.retain(|(aim, _)| *aim != "leader" || abilities.leader);
        let aim = match nodes {
            1 => "one",
            _ => deck.word("aim", &aims),
        };
        let paces = [("dense", 2.0), ("medium", 2.0), ("long", 1.0)];
        let density = deck.word("density", &paces);
        let (every, lasting) = match density {
            "dense" => (2, "100ms..800ms"),
            "medium" => (5, "1s..3s"),
            _ => (12, "4s..9s"),
        };
        // A system that restarts slowly needs longer rests, or it would never serve.
        let every = every + restart.saturating_sub(3);
        let mut faults = Map::new();
        // The first search has every way of striking.
        let has_all = manner.searches() && deck.visit("searches", &nodes.min(2).to_string()) == 0;
        for (kind, share) in kinds {
            // The episodes of a search are apart, so one kind does not hide another. It needs chores for rare moments, a crash to
            // strike with, and a cut for a follower to fall behind.
            let share = match kind {
                Kind::Maintenance | Kind::Kill | Kind::LoseUnsynced | Kind::Disk if has_all => 1.0,
                Kind::Maintenance | Kind::Kill if manner.searches() => share.max(0.9),
                Kind::LoseUnsynced | Kind::Disk if manner.searches() => {
                    share.max(0.8) * self.restraint(*kind)
                }
                Kind::Partition if manner == Manner::Behind => 1.0,
                _ => share * self.restraint(*kind),
            };
            if Some(*kind) != certain && !deck.chance(share) {
                continue;
            }
            let mut fault = json!({ "every": format!("{every}s"), "for": lasting });
            match kind {
                Kind::Kill | Kind::Pause | Kind::Terminate => fault["at"] = json!(aim),
                Kind::LoseUnsynced => {
                    fault["at"] = json!(aim);
                    fault["survive"] = json!(["none", "prefix", "torn", "no-names"]);
                }
                Kind::Partition if aim == "one" || aim == "leader" => fault["at"] = json!(aim),
                Kind::Maintenance => {
                    fault = json!({ "every": "3s", "for": "200ms" });
                    // One chore may repair what another has damaged.
                    if !has_all && deck.chance(0.5) {
                        fault["chore"] = json!(deck.some(&Vec::from_iter(&abilities.chores)));
                    }
                }
                // These take several steps, each of which needs time.
                Kind::Upgrade | Kind::Membership | Kind::RollingRestart | Kind::CrashLoop => {
                    fault = json!({ "every": format!("{}s", every.max(10)), "for": "3s..5s" });
                }
                _ => {}
            }
            // A search has its own pace and its own aims, and tries every kind of power loss. Some clusters still get long outages, which outlast
            // leases and sessions.
            if let Some(options) = fault.as_object_mut().filter(|_| manner.searches()) {
                let long = density == "long" && matches!(kind, Kind::Pause | Kind::Partition);
                options.retain(|key, _| key == "chore" || key == "for" && long);
            }
            faults.insert(kind.word().to_owned(), fault);
        }
        faults.into()
    }
}
