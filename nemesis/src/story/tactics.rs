//! Draws episodes: short stories that begin and end with a healthy cluster. They know no protocol, only that replication goes wrong
//! when leaders change quickly, and when messages come late. They are written in the words of users. The first node leads at the beginning.

mod busy;

use std::{collections::BTreeMap, panic::Location};

use rand::{RngExt as _, SeedableRng as _, seq::SliceRandom as _};
use rand_pcg::Pcg64;
use serde::{Deserialize, Serialize};

use super::{Step, Walk};
use crate::Kind;

/// A kind of episode.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Tactic {
    /// All of these.
    All,
    /// The leader is lost, and the failover is timed.
    Plain,
    /// Bare majorities elect one leader after the other, and each gets out little or nothing.
    Chain,
    /// A node gets old answers after the others have gone on.
    Late,
    /// A connection goes silent while new ones work, and delivers its data afterwards.
    Strand,
    /// A majority stays connected, and other links fail one by one, or in one direction.
    Partial,
    /// A node is struck after its k-th piece.
    Sent,
    /// Links deliver in bursts.
    Slow,
    /// The clock of a leader goes wrong while it is cut off.
    Clock,
    /// Followers with slow disks make a majority, and then crash.
    Stall,
    /// A follower falls far behind, and is disturbed while it catches up.
    Behind,
    /// The leader hands over while messages are late.
    Handover,
    /// The retries of clients overtake their first requests.
    Retry,
}

/// Each tactic with its name, how often it comes in a round, and whether it needs a switch.
const ROUND: [(Tactic, &str, usize, bool); 12] = [
    (Tactic::Plain, "plain", 1, false),
    (Tactic::Chain, "chain", 5, false),
    (Tactic::Late, "late", 4, true),
    (Tactic::Strand, "strand", 2, true),
    (Tactic::Partial, "partial", 1, true),
    (Tactic::Sent, "sent", 2, true),
    (Tactic::Slow, "slow", 1, true),
    (Tactic::Clock, "clock", 2, false),
    (Tactic::Stall, "stall", 2, false),
    (Tactic::Behind, "behind", 3, true),
    (Tactic::Handover, "handover", 2, true),
    (Tactic::Retry, "retry", 1, true),
];

/// What a run offers to the tactics.
pub(super) struct Means {
    pub(super) kinds: Vec<Kind>,
    pub(super) chores: Vec<String>,
    pub(super) has_switch: bool,
    pub(super) can_detain: bool,
}

pub(super) struct Tactician {
    options: Walk,
    /// Whether the system has kept a leader that was cut off, so that only a crash can replace it.
    pub(super) must_crash: bool,
    /// The nodes of the group in which the episode plays.
    names: Vec<String>,
    /// The groups, which take turns, and all nodes. Both are empty if there is one group.
    arenas: (Vec<Vec<String>>, Vec<String>),
    kinds: Vec<Kind>,
    chores: Vec<String>,
    round: Vec<(Tactic, &'static str)>,
    /// What is left of this round.
    left: Vec<(Tactic, &'static str)>,
    steps: Vec<Step>,
    /// The choices that each caller of [`pick`](Self::pick) has not had yet.
    bags: BTreeMap<(&'static Location<'static>, usize), Vec<usize>>,
    rng: Pcg64,
}

impl Tactician {
    pub(super) fn new(
        options: &Walk,
        names: Vec<String>,
        Means {
            kinds,
            chores,
            has_switch,
            can_detain,
        }: Means,
        seed: u64,
    ) -> Result<Self, String> {
        if names.len() < 3 || !kinds.contains(&Kind::Partition) {
            return Err("tactics need at least three nodes, and the fault partition".to_owned());
        }
        let mut round = Vec::new();
        for (tactic, name, times, needs_switch) in ROUND {
            let lacks = match tactic {
                Tactic::Clock if !kinds.contains(&Kind::WrongClock) => Some("the fault clock"),
                Tactic::Stall if !kinds.contains(&Kind::Disk) => Some("the fault disk"),
                Tactic::Handover if !kinds.contains(&Kind::MoveLeader) => {
                    Some("the fault move-leader")
                }
                Tactic::Retry if has_switch && !can_detain => Some("nftables on the nodes"),
                _ => (needs_switch && !has_switch).then_some("a lab of its own, such as --lab 3"),
            };
            match (lacks, options.tactics.contains(&tactic)) {
                (Some(what), true) => return Err(format!("the tactic {name} needs {what}")),
                (None, is_named) if is_named || options.tactics.contains(&Tactic::All) => {
                    round.extend(vec![(tactic, name); times])
                }
                _ => {}
            }
        }
        // The first episode measures the time by which the others go.
        let (left, rng) = (
            vec![(Tactic::Plain, ROUND[0].1)],
            Pcg64::seed_from_u64(seed),
        );
        Ok(Self {
            options: options.clone(),
            must_crash: false,
            names,
            arenas: Default::default(),
            kinds,
            chores,
            round,
            left,
            steps: Vec::new(),
            bags: BTreeMap::new(),
            rng,
        })
    }

    /// Lets each episode play in one of these groups.
    pub(super) fn among(mut self, groups: Vec<Vec<String>>) -> Self {
        if groups != [&self.names[..]] {
            self.arenas = (groups, self.names.clone());
        }
        self
    }

    /// Lets the nodes that a step connects reach the other groups too.
    fn admit_outsiders(&mut self) {
        let outside = self.arenas.1.iter().filter(|it| !self.names.contains(it));
        let outside = String::from_iter(outside.map(|it| format!("+{it}")));
        for step in &mut self.steps {
            if matches!(step.verb, super::Verb::Trickle(_))
                || step.others.is_some() && step.others == step.node
            {
                step.node
                    .iter_mut()
                    .chain(&mut step.others)
                    .for_each(|it| it.push_str(&outside));
            }
        }
    }

    pub(super) fn episode(&mut self) -> Vec<Step> {
        if !self.arenas.0.is_empty() {
            self.names = self.pick(&self.arenas.0.clone());
        }
        if self.left.is_empty() {
            self.left.clone_from(&self.round);
            self.left.shuffle(&mut self.rng);
        }
        let (Some((tactic, name)), leader) = (self.left.pop(), self.names[0].clone()) else {
            return Vec::new();
        };
        let needs_election = matches!(
            tactic,
            Tactic::Chain | Tactic::Late | Tactic::Clock | Tactic::Stall
        );
        let (tactic, name) = if needs_election && self.must_crash || self.names.len() < 3 {
            (Tactic::Plain, ROUND[0].1)
        } else {
            (tactic, name)
        };
        self.say(&format!("episode {name} {leader}"));
        self.maybe(0.35, "load");
        match tactic {
            Tactic::Plain if self.must_crash => self.crash_ahead(&leader),
            Tactic::All | Tactic::Plain => self.plain(&leader),
            Tactic::Chain => self.chain(leader),
            Tactic::Late => {
                self.pick(&[Self::late_for_leader, Self::late_for_candidate])(self, &leader)
            }
            Tactic::Strand => self.strand(&leader),
            Tactic::Partial => self.partial(&leader),
            Tactic::Sent => self.sent(&leader),
            Tactic::Slow => self.slow(),
            Tactic::Clock => self.clock(&leader),
            Tactic::Stall => self.stall(&leader),
            Tactic::Behind => self.behind(&leader),
            Tactic::Handover => self.handover(&leader),
            Tactic::Retry => self.retry(&leader),
        }
        self.maybe(0.3, "reset all");
        self.say("settle");
        self.admit_outsiders();
        std::mem::take(&mut self.steps)
    }

    /// Adds steps, which semicolons part. Those of faults that the run lacks are left out.
    fn say(&mut self, steps: &str) {
        let each = steps
            .split(';')
            .map(|it| it.parse::<Step>().expect("tactics write valid steps"));
        self.steps
            .extend(each.filter(|it| it.verb.kind().is_none_or(|kind| self.kinds.contains(&kind))));
    }

    fn maybe(&mut self, chance: f64, steps: &str) {
        if self.rng.random_bool(chance) {
            self.say(steps);
        }
    }

    /// Returns one of these. A cluster has few episodes, so each place that asks gets all its choices before it gets one again.
    #[track_caller]
    fn pick<T: Clone>(&mut self, of: &[T]) -> T {
        let bag = self.bags.entry((Location::caller(), of.len())).or_default();
        if bag.is_empty() {
            bag.extend(0..of.len());
            bag.shuffle(&mut self.rng);
        }
        of[bag.pop().unwrap_or_default()].clone()
    }

    /// Returns at most so many nodes that are not among `nodes`, as a step names them.
    fn but(&mut self, nodes: &str, count: usize) -> String {
        let mut rest = self.names.clone();
        rest.retain(|name| nodes.split('+').all(|it| it != name));
        rest.shuffle(&mut self.rng);
        rest.truncate(count);
        rest.join("+")
    }

    fn majority(&self) -> usize {
        self.names.len() / 2 + 1
    }

    /// Returns the verb with which these nodes crash.
    fn crash(&mut self, nodes: &str) -> &'static str {
        // A kill takes a tenth of the time.
        match self.kinds.contains(&Kind::Kill) && self.pick(&[true, true, false]) {
            true => "kill",
            false => self.worst_crash(nodes),
        }
    }

    fn worst_crash(&self, nodes: &str) -> &'static str {
        let bears = !self.options.one_power_loss
            || !nodes.contains('+') && self.steps.iter().all(|it| it.verb != super::Verb::Power);
        if self.kinds.contains(&Kind::LoseUnsynced) && bears {
            "power"
        } else {
            "kill"
        }
    }

    fn chore(&mut self, chance: f64, node: &str) {
        if !self.chores.is_empty() {
            let name = self.pick(&self.chores.clone());
            self.maybe(chance, &format!("chore {name} {node}"));
        }
    }

    fn plain(&mut self, leader: &str) {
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
    fn crash_ahead(&mut self, leader: &str) {
        let count = self.pick(&[1, self.majority() - 1, usize::MAX]);
        let (behind, rest, crash) = (
            self.but(leader, count),
            self.but(leader, usize::MAX),
            self.crash(leader),
        );
        self.say(&format!("hold {leader} to {behind}; send 4 {leader}; wait 0.1T; {crash} {leader}; reset {leader}; measure {rest}; read {rest}"));
    }

    fn chain(&mut self, mut leader: String) {
        if self.kinds.contains(&Kind::Membership) {
            let member = self.but("", 1);
            self.maybe(0.15, &format!("replace {member}; wait 0.2T"));
        }
        // In a duel, two nodes take the lead from each other through the same voters, each with a long log of its own. That is figure 8
        // of the paper on Raft.
        let (restarts, is_duel) = self.pick(&[
            (false, true),
            (false, true),
            (true, true),
            (true, false),
            (false, false),
        ]);
        let company = if is_duel {
            0
        } else {
            self.pick(&[0, self.majority() - 2, self.majority() - 1])
        };
        let side = format!("{leader}+{}", self.but(&leader, company));
        self.say(&format!("hold {}", side.trim_end_matches('+')));
        let mut rivals: Option<String> = None;
        for turn in 0..if is_duel { 3 } else { self.pick(&[3, 4, 5]) } {
            let writes = if is_duel && turn == 0 {
                16
            } else {
                self.pick(&[1, 2, 4, 12])
            };
            self.say(&format!("send {writes} {leader}; wait 0.15T; hold all"));
            let group = rivals
                .take()
                .filter(|_| is_duel)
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
                if is_duel { 1.0 } else { 0.7 },
                &format!("reset {group} and {group}"),
            );
            self.say(&format!("elect {next} among {group}; read {leader}"));
            self.maybe(0.5, &format!("read {next}"));
            let few = |count: u32| format!("release {count} {next} to {voters}; wait 0.05T");
            let (drip, all) = (
                format!("drip {next} to {voters}"),
                format!("heal {group} and {group}"),
            );
            let then = match (is_duel, turn % 2) {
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

    fn late_for_leader(&mut self, leader: &str) {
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
    fn late_for_candidate(&mut self, leader: &str) {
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

    fn strand(&mut self, leader: &str) {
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
        let carriers = format!(
            "{leader}+{follower}+{}",
            self.but(&format!("{leader}+{follower}"), self.majority() - 2)
        );
        let (carriers, group) = (
            carriers.trim_end_matches('+'),
            format!("{follower}+{}", self.but(&carriers, usize::MAX)),
        );
        self.say(&format!(
            "hold {carriers}; calls 2 {leader}; heal {leader} and {follower}; wait 0.05T"
        ));
        self.maybe(
            f64::from(!self.must_crash),
            &format!("hold all; heal {group} and {group}; try {group}; read {group}"),
        );
    }

    fn partial(&mut self, leader: &str) {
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

    fn sent(&mut self, leader: &str) {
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

    fn slow(&mut self) {
        let count = self.pick(&[usize::MAX, self.majority()]);
        let (group, silence) = (self.but("", count), self.pick(&[0.1, 0.6, 1.2]));
        self.say(&format!(
            "load; hold all; wait {silence}T; trickle 3T {group}"
        ));
    }

    fn clock(&mut self, leader: &str) {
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

    fn stall(&mut self, leader: &str) {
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::story::Verb;

    fn tactician(
        walk: &Walk,
        size: usize,
        kinds: &[Kind],
        can_detain: bool,
    ) -> Result<Tactician, String> {
        let means = Means {
            kinds: kinds.to_vec(),
            chores: vec!["compact".into()],
            has_switch: true,
            can_detain,
        };
        Tactician::new(
            walk,
            (1..=size).map(|n| format!("n{n}")).collect(),
            means,
            1,
        )
    }

    fn steps(walk: &Walk, size: usize, kinds: &[Kind]) -> Vec<Step> {
        let mut tactician = tactician(walk, size, kinds, true).unwrap();
        (0..300).flat_map(|_| tactician.episode()).collect()
    }

    #[test]
    fn nodes_without_nftables_get_no_retry() {
        let has_retry = |tactic, can_detain| {
            let walk = Walk {
                tactics: vec![tactic],
                ..Walk::default()
            };
            tactician(&walk, 3, Kind::ALL, can_detain)
                .map(|it| it.round.iter().any(|it| it.0 == Tactic::Retry))
        };
        assert_eq!(has_retry(Tactic::All, true), Ok(true));
        assert_eq!(has_retry(Tactic::All, false), Ok(false));
        assert_eq!(
            has_retry(Tactic::Retry, false),
            Err("the tactic retry needs nftables on the nodes".into())
        );
    }

    #[test]
    fn episodes_can_be_written_down_and_keep_to_the_faults_and_the_promises() {
        let walk = Walk {
            tactics: vec![Tactic::All],
            ..Walk::default()
        };
        let demands = |it: &Step| matches!(it.verb, Verb::Write | Verb::Agree);
        for size in 3..8 {
            for step in steps(&walk, size, Kind::ALL) {
                assert!(
                    step.to_string().parse() == Ok(step.clone()) && !demands(&step),
                    "{step}"
                );
            }
        }
        let few = steps(
            &Walk {
                partial: true,
                ..walk.clone()
            },
            3,
            &[Kind::Partition],
        );
        assert!(few.iter().any(demands));
        assert!(
            few.iter()
                .filter_map(|it| it.verb.kind())
                .all(|it| it == Kind::Partition)
        );
        let all = steps(
            &Walk {
                one_power_loss: true,
                ..walk
            },
            5,
            Kind::ALL,
        );
        let powerless = |episode: &[Step]| {
            episode
                .iter()
                .filter(|it| it.verb == Verb::Power)
                .flat_map(|it| it.node.as_ref().unwrap().split('+'))
                .count()
        };
        assert_eq!(
            all.split(|it| it.verb == Verb::Settle).map(powerless).max(),
            Some(1)
        );
    }
}
