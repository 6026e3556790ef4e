//! The tactics in which leaders change quickly, and messages come late.

use super::EpisodeGenerator;
use crate::Kind;

impl EpisodeGenerator {
    pub(super) fn plain(&mut self, leader: &str) {
        let rest = self.but(leader, usize::MAX);
        self.say(&format!(
            "cut {leader}; send 2 {leader}; measure {rest}; read {leader}"
        ));
        self.maybe(
            f64::from(self.options.majority && self.names.len() > 2),
            &format!("write {rest}"),
        );
    }

    /// Lets the leader crash while some followers lack its last writes.
    pub(super) fn crash_ahead(&mut self, leader: &str) {
        let count = self.pick(&[1, self.majority() - 1, usize::MAX]);
        let (behind, rest, crash) = (
            self.but(leader, count),
            self.but(leader, usize::MAX),
            self.crash(leader),
        );
        self.say(&format!("hold {leader} to {behind}; send 4 {leader}; wait 0.1T; {crash} {leader}; reset {leader}; measure {rest}; read {rest}"));
    }

    pub(super) fn chain(&mut self, mut leader: String) {
        if self.has(Kind::Membership) {
            let member = self.but("", 1);
            self.maybe(0.15, &format!("replace {member}; wait 0.2T"));
        }
        // With two candidates, these take the lead from each other through the same voters, each with a long log of its own. That is figure 8
        // of the paper on Raft.
        let (restarts, has_two_candidates) = self.pick(&[
            (false, true),
            (false, true),
            (true, true),
            (true, false),
            (true, false),
            (false, false),
        ]);
        let followers = if has_two_candidates {
            0
        } else {
            self.pick(&[0, self.majority() - 2, self.majority() - 1])
        };
        let side = format!("{leader}+{}", self.but(&leader, followers));
        self.say(&format!("hold {}", side.trim_end_matches('+')));
        let mut rivals: Option<String> = None;
        for turn in 0..if has_two_candidates {
            3
        } else {
            self.pick(&[3, 4, 5])
        } {
            let writes = if has_two_candidates && turn == 0 {
                16
            } else {
                self.pick(&[1, 2, 4, 12])
            };
            self.say(&format!("send {writes} {leader}; wait 0.15T; hold all"));
            let group = rivals
                .take()
                .filter(|_| has_two_candidates)
                .unwrap_or_else(|| self.but(&leader, self.majority()));
            let (next, voters) = group.split_once('+').unwrap_or_default();
            rivals = Some(format!("{leader}+{voters}"));
            let struck = self.pick(&[&group[..], &group, next]);
            let crash = self.crash(struck);
            self.maybe(
                if restarts { 0.7 } else { 0.0 },
                &format!("{crash} {struck}; start"),
            );
            self.maybe(
                if has_two_candidates { 1.0 } else { 0.7 },
                &format!("reset {group} and {group}"),
            );
            self.say(&format!("elect {next} among {group}; read {leader}"));
            self.maybe(0.5, &format!("read {next}"));
            let few = |count: u32| format!("release {count} {next} to {voters}; wait 0.05T");
            let (drip, all) = (
                format!("drip {next} to {voters}"),
                format!("heal {group} and {group}"),
            );
            let then = match (has_two_candidates, turn % 2) {
                (true, 0) => None,
                (true, _) => Some(self.pick(&[drip.clone(), drip.clone(), drip, few(2), few(3)])),
                (false, _) => self.pick(&[
                    None,
                    None,
                    Some(few(1)),
                    Some(few(2)),
                    Some(few(3)),
                    Some(drip),
                    Some(all.clone()),
                    Some(all),
                ]),
            };
            then.iter().for_each(|steps| self.say(steps));
            self.chore(0.1, next);
            leader = next.to_owned();
        }
        self.say(&format!("send 2 {leader}; wait 0.1T"));
    }

    pub(super) fn late_for_leader(&mut self, leader: &str) {
        self.say(&format!("hold all to {leader}; read {leader}"));
        let then = self.pick(&[
            "wait 0.15T".to_owned(),
            "wait 0.3T".to_owned(),
            format!("pause {leader}"),
            format!("wait 0.1T; pause {leader}"),
        ]);
        self.say(&then);
        self.go_on_without(leader);
    }

    /// A follower asks for something only in an election. So the leader gets time to resign. The follower gets the first few answers, and the others late.
    pub(super) fn late_for_candidate(&mut self, leader: &str) {
        let (node, early) = (self.but(leader, 1), self.pick(&[0, 0, 1, 2]));
        let time = self.pick(&[0.8, 1.3]);
        self.say(&format!("hold all; wait 2.2T; reset all; heal {node} to all; release {early} all to {node}; wait {time}T"));
        self.go_on_without(&node);
    }

    /// Lets the others take a write, and then gives a node what it has missed, with calls between the pieces.
    fn go_on_without(&mut self, node: &str) {
        let count = self.pick(&[usize::MAX, self.majority() - 1]);
        let (rest, some) = (self.but(node, usize::MAX), self.but(node, count));
        self.say(&format!(
            "hold {node}; heal {rest} and {rest}; try {rest}; read {node}; wait 0.01T; resume"
        ));
        for _ in 0..6 {
            self.say(&format!(
                "release 1 {some} to {node}; wait 0.02T; read {node}; send 1 {node}"
            ));
        }
    }

    pub(super) fn strand(&mut self, leader: &str) {
        let follower = self.but(leader, 1);
        let there = format!("busiest {leader} to {follower}");
        let links = self.pick(&[
            there.clone(),
            there,
            format!("busiest {follower} to {leader}"),
            format!("{leader} to {follower}"),
        ]);
        let calls = self.pick(&[2, 2, 30]);
        self.say(&format!(
            "strand {links}; send 2 {follower}; send 4 {leader}; wait 0.1T; calls {calls} {leader}"
        ));
        self.maybe(0.5, &format!("reset {links}"));
        self.say(if self.options.strands {
            "agree"
        } else {
            "wait 2T"
        });
        // The follower is the only one to carry the last writes into the next term, so it shows whether the old data has undone them.
        let held_links = format!(
            "{leader}+{follower}+{}",
            self.but(&format!("{leader}+{follower}"), self.majority() - 2)
        );
        let (held_links, group) = (
            held_links.trim_end_matches('+'),
            format!("{follower}+{}", self.but(&held_links, usize::MAX)),
        );
        self.say(&format!(
            "hold {held_links}; calls 2 {leader}; heal {leader} and {follower}; wait 0.05T"
        ));
        self.maybe(
            f64::from(!self.must_crash),
            &format!("hold all; heal {group} and {group}; try {group}; read {group}"),
        );
    }

    pub(super) fn partial(&mut self, leader: &str) {
        let outside = self.pick(&[leader, leader, leader, ""]);
        let group = self.but(outside, self.majority());
        for node in self.but(&group, usize::MAX).split('+') {
            let one = self.pick(&Vec::from_iter(group.split('+')));
            let deaf = format!("hold {group} to {node}");
            let shapes = [
                deaf.clone(),
                deaf.clone(),
                deaf,
                format!("cut {group} to {node}"),
                format!("hold {node} to {group}"),
                format!("cut {node} and {one}"),
            ];
            let shape = self.pick(&shapes);
            self.say(&shape);
        }
        let verb = if self.options.partial { "write" } else { "try" };
        self.say(&format!("wait 0.5T; {verb} {group}; read all"));
    }

    pub(super) fn sent(&mut self, leader: &str) {
        let follower = self.but(leader, 1);
        let (node, pieces) = (self.pick(&[leader, &follower]), self.pick(&[1, 2, 3, 5, 8]));
        self.say(&format!(
            "hold {node} to all; send 2 all; wait 0.02T; sent {pieces} {node}"
        ));
        let crash = format!("{} {node}; reset {node}; start", self.crash(node));
        let strike = self.pick(&[
            crash,
            format!("pause {node}; wait 1.5T"),
            format!("reset {node}"),
            format!("reset all to {node}"),
        ]);
        self.say(&strike);
    }

    pub(super) fn slow(&mut self) {
        let count = self.pick(&[usize::MAX, self.majority()]);
        let (group, silence) = (self.but("", count), self.pick(&[0.1, 0.6, 1.2]));
        self.say(&format!(
            "load; hold all; wait {silence}T; trickle 3T {group}"
        ));
    }

    pub(super) fn clock(&mut self, leader: &str) {
        let rest = self.but(leader, usize::MAX);
        let opening = self.pick(&[
            format!("hold {leader}; clock back {leader}"),
            format!("clock back {leader}; hold {leader}"),
            format!("clock ahead {leader}; wait 0.3T; hold {leader}; restore"),
            format!("clock ahead {leader}; wait 0.3T; pause {leader}; hold {leader}; restore"),
            format!("hold {leader}; clock ahead {rest}"),
            format!("clock drift {leader}; hold {leader}"),
        ]);
        self.say(&format!(
            "{opening}; try {rest}; read {leader}; wait 0.01T; resume; send 1 {leader}; wait 0.1T"
        ));
    }

    pub(super) fn stall(&mut self, leader: &str) {
        let (slow, rest) = (
            self.but(leader, self.majority() - 1),
            self.but(leader, usize::MAX),
        );
        self.say(&format!("stall {slow}; hold {leader}+{slow}"));
        self.chore(0.3, slow.split('+').next().unwrap_or_default());
        let crash = self.worst_crash(&slow);
        self.say(&format!("calls 1 {leader}; hold all; {crash} {slow}; restore; start; reset all; heal {rest} and {rest}; try {rest}; read {rest}"));
    }
}
