//! The tactics that need neither an election nor an operator.

use super::EpisodeGenerator;
use crate::{Kind, faults::Links};

impl EpisodeGenerator {
    /// Returns whether a fault may strike any nodes. The others come only where a tactic names them.
    pub(super) fn is_free(&self, kind: Kind) -> bool {
        kind != Kind::Upgrade && (kind != Kind::LoseUnsynced || !self.options.one_power_loss)
    }

    /// Cuts the links of the group into a shape. A switch does that at once, and needs no probes.
    pub(super) fn partition(&mut self, shape: &str) {
        let (order, size) = (self.but("", usize::MAX), self.names.len());
        let (order, few) = (Vec::from_iter(order.split('+')), ((size - 1) / 2).max(1));
        let links = match shape {
            "bridge" => Some(Links::bridge(size)),
            "ring" => Links::ring(size),
            "one-way" => Some(Links::one_way(size, few, self.pick(&[true, false]))),
            "halves" => Some(Links::split(size, size / 2)),
            "minority" => Some(Links::split(size, few)),
            _ => None,
        };
        match links {
            _ if !self.available.has_switch => self.say(&format!("inject partition {shape}")),
            None => self.say(&format!("cut {}", order[0])),
            Some(links) => {
                for from in 0..size {
                    let deaf =
                        Vec::from_iter(links.cut().filter(|it| it.0 == from).map(|it| order[it.1]));
                    if !deaf.is_empty() {
                        self.say(&format!("cut {} to {}", order[from], deaf.join("+")));
                    }
                }
            }
        }
    }

    pub(super) fn random(&mut self) {
        let mut kinds = self.available.kinds.clone();
        kinds.retain(|it| self.is_free(*it));
        let (mut drawn, shapes) = (Vec::new(), self.shapes());
        self.say("steady; wait 0.2T");
        // Of all faults, these have the most forms.
        if !shapes.is_empty() && self.pick(&[true, false]) {
            let shape = self.pick(&shapes);
            self.partition(shape);
            self.say("wait 1.5T");
        }
        for _ in 0..self.pick(&[1, 2, 2, 3]).min(kinds.len()) {
            let (kind, time) = (self.pick(&kinds), self.pick(&[0.3, 1.5, 1.5, 3.0]));
            if !drawn.contains(&kind) {
                self.say(&format!("inject {kind} for {time}T; wait 0.2T"));
                drawn.push(kind);
            }
        }
        drawn
            .iter()
            .for_each(|kind| self.say(&format!("end {kind}")));
        self.say("wait 0.2T");
    }

    /// Returns the target for the leaders of all groups, or else this node.
    pub(super) fn leaders(&self, node: &str) -> String {
        match self.available.groups.iter().any(|it| it.has_leader) {
            true => "leaders".to_owned(),
            false => node.to_owned(),
        }
    }

    /// A coordinator and its participants lose their leaders in the middle of a commit, whose client waits for the outcome.
    pub(super) fn commits(&mut self, leader: &str) {
        let mut aims = vec![self.leaders(leader)];
        for group in self
            .available
            .groups
            .iter()
            .filter(|it| it.has_leader && it.name != it.role)
        {
            aims.push(format!("{}.leaders", group.role));
        }
        let (aim, time) = (self.pick(&aims), self.pick(&[1.3, 1.3, 2.5]));
        self.say(&format!(
            "steady; flood all; wait 500ms; cut {aim}; wait {time}T; heal; wait 0.5T"
        ));
    }

    pub(super) fn rotate(&mut self) {
        let (node, pieces) = (self.any(), self.pick(&[1, 1, 2]));
        let (one, others) = (self.but(&node, 1), self.but(&node, 4));
        self.say(&format!(
            "quiet; hold {node} to all; send 1 {node}; wait 0.05T; release {pieces} {node} to all; wait 0.05T; heal {node} to {one}; wait 0.05T"
        ));
        for other in others.split('+') {
            let rest = self.but(&format!("{node}+{other}"), usize::MAX);
            self.say(&format!(
                "hold {other} and {rest}; read {rest}; wait 0.5T; heal {other} and {rest}"
            ));
        }
    }

    pub(super) fn blackout(&mut self, leader: &str) {
        let crash = self.crash(&self.available.nodes.join("+"));
        let writes = self.pick(&[
            format!("quiet; calls 2 {leader}"),
            "steady; wait 0.3T".to_owned(),
        ]);
        self.say(&format!("{writes}; {crash} all"));
        self.start_without(leader);
    }

    /// After a crash of all nodes, lets the others go on without their leader, if they can.
    pub(super) fn start_without(&mut self, leader: &str) {
        let mut rest = self.available.nodes.clone();
        rest.retain(|it| it != leader);
        if self.names.len() > 2 && !self.must_crash && !self.is_leaderless {
            let rest = rest.join("+");
            self.say(&format!("start {rest}; try {rest}; read {rest}; wait 0.1T"));
        }
    }

    /// Returns a node that is not among these. If there are other groups, it is mostly one of theirs.
    #[track_caller]
    pub(super) fn third(&mut self, nodes: &str) -> String {
        let mut others = self.names.clone();
        others.retain(|name| nodes.split('+').all(|it| it != name));
        let outsiders = self.outsiders();
        let outside = outsiders
            .iter()
            .cycle()
            .take((others.len() * 2).max(outsiders.len()));
        others.extend(Vec::from_iter(outside.cloned()));
        self.pick(&others)
    }

    pub(super) fn rejoin(&mut self, leader: &str) {
        let node = self.but(leader, 1);
        let other = self.third(&format!("{leader}+{node}"));
        self.say(&format!(
            "hold {leader} and {node}; wait 1.3T; calls 1 {leader}; hold {other} to {leader}; heal {leader} and {node}; wait 0.5T; \
             cut {node}+{other}; send 2 {leader}; wait 1.5T; read all; wait 0.1T"
        ));
    }

    /// Many bugs need no timing, only an order of events with few writes between them. The next node leaves when the last has just returned.
    pub(super) fn turns(&mut self) {
        self.say("quiet");
        for _ in 0..3 {
            let (node, away, calls) = (
                self.any(),
                self.pick(&["stop", "kill", "cut"]),
                self.pick(&[1, 1, 2, 5]),
            );
            let rest = self.but(&node, usize::MAX);
            self.say(&format!("{away} {node}; try {rest}; calls {calls} {rest}"));
            let other = self.but(&node, 1);
            self.chore(0.3, &other);
            self.say(&format!("start; heal; try {node}"));
            self.maybe(0.3, &format!("lead {node}; end move-leader"));
        }
    }
}
