//! The tactics in which an operator works: does a chore, hands over the lead, or replaces a member.

use rand::seq::IndexedRandom as _;

use super::EpisodeGenerator;
use crate::Kind;

/// A chore that may be drawn.
#[derive(Clone)]
pub(in crate::story) struct Chore {
    pub(in crate::story) name: String,
    /// The nodes that have it, each with its destinations from there.
    pub(in crate::story) places: Vec<(String, Vec<String>)>,
    /// Whether it is a fault of the user's own.
    pub(in crate::story) lasts: bool,
}

/// What an operator does.
#[derive(Clone)]
pub(super) enum Operation {
    Chore(Chore),
    Lead,
    Replace,
}

impl Operation {
    pub(super) fn kind(&self) -> Kind {
        match self {
            Self::Chore(_) => Kind::Maintenance,
            Self::Lead => Kind::MoveLeader,
            Self::Replace => Kind::Membership,
        }
    }
}

impl EpisodeGenerator {
    /// Returns the operations that are possible in the present group.
    pub(super) fn operations(&self) -> Vec<Operation> {
        let chores = self.available.chores.iter().cloned().map(Operation::Chore);
        let others = [(Operation::Lead, 2), (Operation::Replace, 3)].into_iter();
        let others = others.filter(|it| self.names.len() >= it.1).map(|it| it.0);
        chores
            .chain(others)
            .filter(|it| self.has(it.kind()))
            .collect()
    }

    #[track_caller]
    fn operation(&mut self) -> Option<Operation> {
        let mut all = self.operations();
        // A change of members takes many times as long as the others.
        let quick = Vec::from_iter(
            all.iter()
                .filter(|it| it.kind() != Kind::Membership)
                .cloned(),
        );
        all.extend(quick);
        self.pick_or_none(&all)
    }

    /// Returns the node if it has the chore, and otherwise one that does, with its destinations.
    pub(super) fn place(&mut self, chore: &Chore, node: &str) -> (String, Vec<String>) {
        let own = chore.places.iter().find(|it| it.0 == node);
        own.or_else(|| chore.places.choose(&mut self.rng))
            .cloned()
            .unwrap_or_default()
    }

    /// Begins an operation, on this node if that is possible. Returns the node.
    fn operate(&mut self, operation: &Operation, node: &str) -> String {
        let (verb, node) = match operation {
            Operation::Chore(chore) => (format!("chore {}", chore.name), self.place(chore, node).0),
            Operation::Lead => ("lead".to_owned(), node.to_owned()),
            Operation::Replace => ("replace".to_owned(), node.to_owned()),
        };
        self.say(&format!("{verb} {node}"));
        node
    }

    /// Does an operation so many times, beginning with a follower and going on with the next node, and waits for each.
    pub(super) fn repeat(&mut self, operation: &Operation, times: usize) {
        for node in Vec::from_iter(self.names.iter().cycle().skip(1).take(times).cloned()) {
            self.operate(operation, &node);
            if matches!(operation, Operation::Chore(it) if it.lasts) {
                self.say("wait 1T; read all");
            }
            self.say(&format!("end {}; wait 50ms", operation.kind()));
        }
    }

    pub(super) fn chore(&mut self, chance: f64, node: &str) {
        if let Some(chore) = self.pick_or_none(&self.available.chores.clone()) {
            let node = self.place(&chore, node).0;
            self.maybe(chance, &format!("chore {} {node}", chore.name));
        }
    }

    pub(super) fn midway(&mut self) {
        let node = self.third("");
        let strike = self.pick(&[
            format!("cut {node}; reset {node}"),
            format!("hold {node}"),
            format!("hold all; kill {node}; start; reset {node}"),
            format!("pause {node}"),
            // It still hears the answers to what it got out.
            format!("hold {node} to all; wait 0.05T; release 3 {node} to all; wait 0.05T"),
            format!("hold {node} to all; wait 0.05T; release 8 {node} to all; wait 0.05T"),
        ]);
        self.say(&format!("steady; flood all; wait 0.3T; {strike}"));
        for time in [1.3, self.pick(&[1.3, 2.0])] {
            for other in self.but(&node, 3).split('+') {
                self.chore(1.0, other);
            }
            self.say(&format!("wait {time}T; read all"));
        }
        // What the node has missed is either lost or late.
        self.maybe(0.6, &format!("reset {node}"));
        self.say("resume; heal; wait 0.3T");
    }

    pub(super) fn unheard(&mut self, leader: &str) {
        let Some(operation) = self.operation() else {
            return;
        };
        let node = match operation {
            Operation::Chore(_) => self.any(),
            Operation::Lead | Operation::Replace => self.but(leader, 1),
        };
        self.say("steady");
        let (node, time) = (self.operate(&operation, &node), self.pick(&[1.5, 3.0]));
        self.say(&format!(
            "hold all to {node}; wait {time}T; heal; wait 0.4T"
        ));
    }

    pub(super) fn again(&mut self) {
        let Some(operation) = self.operation() else {
            return;
        };
        self.say("steady");
        self.repeat(
            &operation,
            match operation {
                Operation::Chore(_) => 8,
                Operation::Lead => 4,
                Operation::Replace => 2,
            },
        );
        self.say("wait 0.5T");
    }

    /// Calls would repair the node, so there are none between its return and the event.
    pub(super) fn stale(&mut self, leader: &str) {
        let node = self.but(leader, 1);
        let other = self.third(&format!("{leader}+{node}"));
        let behind = match self.is_leaderless {
            true => format!("cut {node}"),
            false => format!("cut {leader} and {node}"),
        };
        let away = self.pick(&[format!("{behind}; kill {node}"), behind.clone(), behind]);
        self.say(&format!(
            "steady; {away}; wait 1.3T; calls 2 {leader}; quiet; start"
        ));
        let has_operator = self.pick(&[true, true, self.is_leaderless]);
        let restart = format!("kill {other}; start; cut {node}+{other}");
        let operation = if has_operator { self.operation() } else { None };
        match operation {
            // If the system refuses, the node is still behind.
            Some(Operation::Lead) => {
                self.say(&format!("lead {node}; wait 1T; read all; {restart}"))
            }
            Some(operation) => {
                self.say(&format!("reset {node}; heal"));
                self.operate(&operation, &other);
                self.say(&format!("end {}; cut {leader}", operation.kind()));
            }
            None => self.say(&restart),
        }
        self.say("steady; wait 1.5T; read all; wait 0.1T");
    }

    /// The two ends exchange a few pieces, and then one or both are struck.
    pub(super) fn ends(&mut self, leader: &str) {
        let mut all = self.operations();
        let moves = |it: &Operation| match it {
            Operation::Chore(chore) => chore.places.iter().any(|it| !it.1.is_empty()),
            Operation::Lead | Operation::Replace => true,
        };
        // A chore that names no destination may still choose one.
        if all.iter().any(moves) {
            all.retain(moves);
        }
        let (operation, node) = (self.pick(&all), self.any());
        let (from, to, step) = match &operation {
            Operation::Chore(chore) => {
                let (from, ends) = self.place(chore, &node);
                let (to, step) = (
                    ends.choose(&mut self.rng).cloned(),
                    format!("chore {} {from}", chore.name),
                );
                let step = step + &String::from_iter(to.iter().map(|it| format!(" to {it}")));
                (from.clone(), to.unwrap_or_else(|| self.but(&from, 1)), step)
            }
            Operation::Lead | Operation::Replace => {
                let (to, verb) = (
                    self.but(leader, 1),
                    if operation.kind() == Kind::MoveLeader {
                        "lead"
                    } else {
                        "replace"
                    },
                );
                (leader.to_owned(), to.clone(), format!("{verb} {to}"))
            }
        };
        self.say(&format!(
            "hold {from} and {to}; {step}; wait 150ms; wait 0.1T"
        ));
        for _ in 0..self.pick(&[1, 2, 4]) {
            self.say(&format!("release 2 {from} and {to}; wait 0.05T"));
        }
        let mut struck = self.pick(&[format!("{from}+{to}"), from.clone(), to.clone()]);
        // A member that is being replaced is not there to be struck.
        if operation.kind() == Kind::Membership {
            struck.clone_from(&from);
        }
        let crash = format!("{} {struck}; start", self.crash(&struck));
        let strike = self.pick(&[crash.clone(), crash, format!("cut {struck}; wait 1.5T")]);
        self.say(&format!(
            "{strike}; reset {from} and {to}; heal; steady; wait 0.5T"
        ));
    }

    /// Most failures of upgrades need no timing, but a state that earlier work has left (Zhang et al., SOSP 2021). A server that is asked to
    /// end writes its state anew, which may cover that, so some routines end with a kill.
    pub(super) fn routine(&mut self, leader: &str) {
        let upgrades = self.has(Kind::Upgrade);
        let mut work = self.operations();
        work.retain(|it| it.kind() != Kind::MoveLeader);
        self.say("steady; wait 0.3T");
        let some = Vec::from_iter(
            work.sample(&mut self.rng, if upgrades { work.len() } else { 2 })
                .cloned(),
        );
        some.iter().for_each(|it| self.repeat(it, 2));
        if upgrades {
            let how = self.pick(&["halfway", "halfway", "rolling", "at-once"]);
            self.say(&format!(
                "inject upgrade as {how}; end upgrade; try {leader}"
            ));
            if how == "halfway" {
                work.retain(|it| it.kind() == Kind::Maintenance);
                work.iter().for_each(|it| self.repeat(it, 1));
                self.say("inject upgrade as rolling; end upgrade");
            }
        } else if self.has(Kind::RollingRestart) && self.pick(&[false, false, true]) {
            self.say("inject rolling-restart; end rolling-restart");
        } else {
            self.say("wait 0.3T; kill all");
        }
    }
}
