//! Draws episodes: short stories that begin and end with a healthy cluster. Each has a tactic and a group of nodes, and may have an
//! operation of an operator, and a strike at a moment. Tactics know no protocol, and are written in the words of users. The first node of the
//! group leads at the beginning, if any does.

mod busy;
mod elections;
mod moments;
mod operator;
mod outages;
#[cfg(test)]
mod tests;
mod tour;

use std::{
    collections::{BTreeMap, VecDeque},
    panic::Location,
};

use control::Group;
use rand::{RngExt as _, SeedableRng as _, seq::SliceRandom as _};
use rand_pcg::Pcg64;
use serde::{Deserialize, Serialize};

use self::{Requirement::*, tour::Stop};
pub(super) use self::{moments::for_moments, operator::Chore};
use super::{Step, Verb, Walk};
use crate::{
    Kind,
    search::{Chooser, EpisodePlan, EpisodeResult},
};

/// A kind of episode.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Tactic {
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
    /// A fault strikes at the file operation or the log line that was tried least.
    Moment,
    /// Up to three faults of any kind overlap.
    Random,
    /// The leaders of all groups are cut off among many commits.
    Commits,
    /// A write stops halfway, and readers do without each node in turn.
    Rotate,
    /// All nodes crash after a write, and the leader starts last.
    Blackout,
    /// A node returns while the leader is deaf to another, and then the leader is cut off.
    Rejoin,
    /// One node after the other is away for a few writes.
    Turns,
    /// A node is struck among many open calls, and an operator works while it is away.
    Midway,
    /// A node does an operation, and hears no answers.
    Unheard,
    /// An operation comes many times in a row.
    Again,
    /// A node misses writes, and must serve after an operation or a restart.
    Stale,
    /// Both ends of a move are struck.
    Ends,
    /// After some operations, all nodes are upgraded, restarted or killed.
    Routine,
}

/// What a tactic needs.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Requirement {
    /// So many nodes in its group, and partitions.
    Peers(usize),
    Fault(Kind),
    Switch,
    Detention,
    Operator,
    Moments,
    /// A node that leads.
    Leader,
    /// A leader that is replaced when it is cut off.
    Election,
}

/// A tactic with its name, how often it comes in a round, and what it needs.
type Row = (Tactic, &'static str, usize, &'static [Requirement]);

const PLAIN: Row = (Tactic::Plain, "plain", 1, &[Peers(2)]);
const RANDOM: Row = (Tactic::Random, "random", 2, &[]);

#[rustfmt::skip]
const ROUND: [Row; 25] = [
    PLAIN,
    (Tactic::Chain, "chain", 4, &[Peers(3), Election]),
    (Tactic::Late, "late", 4, &[Peers(3), Switch, Election]),
    (Tactic::Strand, "strand", 2, &[Peers(3), Switch]),
    (Tactic::Partial, "partial", 1, &[Peers(3), Switch]),
    (Tactic::Sent, "sent", 2, &[Peers(3), Switch]),
    (Tactic::Slow, "slow", 1, &[Peers(3), Switch]),
    (Tactic::Clock, "clock", 2, &[Peers(3), Fault(Kind::WrongClock), Election]),
    (Tactic::Stall, "stall", 2, &[Peers(3), Fault(Kind::Disk), Election]),
    (Tactic::Behind, "behind", 2, &[Peers(3), Switch, Leader]),
    (Tactic::Handover, "handover", 1, &[Peers(3), Fault(Kind::MoveLeader), Switch]),
    (Tactic::Retry, "retry", 1, &[Peers(3), Switch, Detention]),
    (Tactic::Moment, "moment", 6, &[Moments]),
    RANDOM,
    (Tactic::Commits, "commits", 1, &[Peers(2)]),
    (Tactic::Rotate, "rotate", 1, &[Peers(3), Switch]),
    (Tactic::Blackout, "blackout", 1, &[Fault(Kind::Kill)]),
    (Tactic::Rejoin, "rejoin", 2, &[Peers(3), Switch, Leader]),
    (Tactic::Turns, "turns", 1, &[Peers(3), Election]),
    (Tactic::Midway, "midway", 2, &[Peers(2)]),
    (Tactic::Unheard, "unheard", 1, &[Peers(2), Operator]),
    (Tactic::Again, "again", 1, &[Operator]),
    (Tactic::Stale, "stale", 3, &[Peers(3)]),
    (Tactic::Ends, "ends", 1, &[Peers(2), Operator]),
    (Tactic::Routine, "routine", 1, &[Fault(Kind::Kill)]),
];

/// The share of episodes whose tactic needs few calls, but which get many.
const LOADED: f64 = 0.35;

/// What a run offers to the tactics.
pub(super) struct Available {
    pub(super) kinds: Vec<Kind>,
    pub(super) chores: Vec<Chore>,
    pub(super) nodes: Vec<String>,
    pub(super) groups: Vec<Group>,
    /// The sets of nodes in which episodes play. They take turns.
    pub(super) arenas: Vec<Vec<String>>,
    pub(super) has_switch: bool,
    pub(super) can_detain: bool,
}

pub(super) struct EpisodeGenerator {
    options: Walk,
    available: Available,
    pub(super) chooser: Option<Chooser>,
    /// Whether the system has kept a leader that was cut off, so that only a crash can replace it.
    pub(super) must_crash: bool,
    /// Whether it names no leader, and has not seemed to miss one.
    pub(super) is_leaderless: bool,
    pub(super) has_several_leaders: bool,
    /// The nodes of the group in which the episode plays.
    names: Vec<String>,
    round: Vec<Row>,
    /// What is left of this round.
    left: Vec<Row>,
    /// What is left of the tour, and whether the first of that is the present episode.
    tour: (VecDeque<Stop>, bool),
    /// The number of episodes so far.
    drawn: usize,
    steps: Vec<Step>,
    /// The episode, as the chooser of moments sees it.
    plan: Option<EpisodePlan>,
    /// The choices that each caller of [`pick`](Self::pick) has not had yet.
    bags: BTreeMap<(&'static Location<'static>, usize), Vec<usize>>,
    rng: Pcg64,
}

impl EpisodeGenerator {
    pub(super) fn new(
        options: &Walk,
        available: Available,
        chooser: Option<Chooser>,
        seed: u64,
    ) -> Result<Self, String> {
        let led = available
            .groups
            .iter()
            .filter(|it| it.has_leader && it.nodes.len() > 1);
        let mut all = Self {
            options: options.clone(),
            has_several_leaders: led.count() > 1,
            names: available
                .arenas
                .iter()
                .max_by_key(|it| it.len())
                .cloned()
                .unwrap_or_default(),
            available,
            chooser,
            must_crash: false,
            is_leaderless: false,
            round: Vec::new(),
            left: Vec::new(),
            tour: Default::default(),
            drawn: 0,
            steps: Vec::new(),
            plan: None,
            bags: BTreeMap::new(),
            rng: Pcg64::seed_from_u64(seed),
        };
        for row @ (tactic, name, _, wants) in ROUND {
            // A group that is too small makes do with the first tactic.
            let lacks = |want: &Requirement| match want {
                Peers(least) if all.available.nodes.len() >= *least => {
                    all.lacks(Fault(Kind::Partition))
                }
                _ => all.lacks(*want),
            };
            match (
                wants.iter().find_map(lacks),
                options.tactics.contains(&tactic),
            ) {
                (Some(what), true) => return Err(format!("the fault pattern {name} needs {what}")),
                (None, is_named) if is_named || options.tactics.contains(&Tactic::All) => {
                    all.round.push(row)
                }
                _ => {}
            }
        }
        all.tour.0 = all.stops()?;
        Ok(all)
    }

    /// Says what is missing for a tactic to play in the present group.
    fn lacks(&self, want: Requirement) -> Option<String> {
        let (has, what) = match want {
            Peers(least) => (
                self.names.len() >= least && self.has(Kind::Partition),
                format!("at least {least} nodes, and the fault partition"),
            ),
            Fault(kind) => (self.has(kind), format!("the fault {kind}")),
            Switch => (
                self.available.has_switch,
                "a lab of its own, such as --lab 3".into(),
            ),
            Detention => (self.available.can_detain, "nftables on the nodes".into()),
            Operator => (
                !self.operations().is_empty(),
                "the fault maintenance, move-leader or membership".into(),
            ),
            Moments => (
                self.chooser.is_some(),
                "the key `moments`, and nodes whose files or logs can be seen".into(),
            ),
            Leader => (!self.is_leaderless, "a leader".into()),
            Election => (!self.is_leaderless && !self.must_crash, "elections".into()),
        };
        (!has).then_some(what)
    }

    fn fits(&self, row: &Row) -> bool {
        row.3.iter().all(|it| self.lacks(*it).is_none())
    }

    fn has(&self, kind: Kind) -> bool {
        self.available.kinds.contains(&kind)
    }

    /// Returns whether a leader may have been replaced by now, and may still claim to lead.
    pub(super) fn has_failed_over(&self) -> bool {
        self.drawn > 1
    }

    /// Returns how often a tactic comes in a round on this system.
    fn times(&self, (tactic, _, usual, _): &Row) -> usize {
        // A slow write after the first cut does not prove that there is a leader.
        let is_led = !self.is_leaderless && self.available.groups.iter().any(|it| it.has_leader);
        // Peers that elect a leader among themselves go wrong mostly by what arrives when.
        let elects = is_led && self.lacks(Election).is_none() && self.available.groups.len() == 1;
        let factor = match tactic {
            Tactic::Chain
            | Tactic::Late
            | Tactic::Strand
            | Tactic::Partial
            | Tactic::Sent
            | Tactic::Clock
            | Tactic::Stall
                if elects =>
            {
                3
            }
            Tactic::Behind if elects => 2,
            Tactic::Moment if self.available.nodes.len() == 1 => 3,
            // The third node of these may then have any of the other roles.
            Tactic::Stale | Tactic::Rejoin if self.available.groups.len() > 1 => 3,
            Tactic::Commits if self.has_several_leaders => 24,
            Tactic::Routine if self.has(Kind::Upgrade) => 6,
            Tactic::Plain if self.must_crash => 4,
            Tactic::Rotate | Tactic::Midway if !is_led => 4,
            Tactic::Unheard | Tactic::Again if !is_led => 2,
            _ => 1,
        };
        usual * factor
    }

    /// Returns the next tactic of the round that fits. The turns of each are spread over the round, because few clusters see its end.
    fn next_tactic(&mut self) -> Row {
        for _ in 0..2 {
            while let Some(row) = self.left.pop() {
                if self.fits(&row) {
                    return row;
                }
            }
            let mut turns = Vec::new();
            for row in self.round.clone() {
                let times = self.times(&row);
                turns
                    .extend((0..times).map(|turn| {
                        ((turn as f64 + self.rng.random::<f64>()) / times as f64, row)
                    }));
            }
            turns.sort_by(|a, b| a.0.total_cmp(&b.0));
            self.left = turns.into_iter().map(|it| it.1).collect();
        }
        if self.fits(&PLAIN) { PLAIN } else { RANDOM }
    }

    /// Lets the nodes that a step connects reach the other groups too.
    fn admit_outsiders(&mut self) {
        let outside = String::from_iter(self.outsiders().iter().map(|it| format!("+{it}")));
        for step in &mut self.steps {
            if matches!(step.verb, Verb::Trickle(_))
                || step.others.is_some() && step.others == step.node
            {
                step.node
                    .iter_mut()
                    .chain(&mut step.others)
                    .for_each(|it| it.push_str(&outside));
            }
        }
    }

    /// Returns the nodes that are not in the present group.
    fn outsiders(&self) -> Vec<String> {
        let all = self.available.nodes.iter();
        all.filter(|it| !self.names.contains(it)).cloned().collect()
    }

    pub(super) fn is_search(&self) -> bool {
        self.options.is_search
    }

    /// Returns the plan of the next episode of a search, unless it has made its strikes.
    pub(super) fn next_plan(&mut self) -> Option<&EpisodePlan> {
        let (most, chooser) = (
            self.options.moments.as_ref()?.strikes,
            self.chooser.as_mut()?,
        );
        let goes_on = most.is_none_or(|most| chooser.strikes() < most);
        self.plan = goes_on.then(|| chooser.next());
        self.plan.as_ref()
    }

    /// Returns the steps of the next episode. There are none if a tour has ended, and no tactics follow.
    pub(super) fn episode(&mut self) -> Vec<Step> {
        self.names = self.pick(&self.available.arenas.clone());
        self.drawn += 1;
        let leader = self.names[0].clone();
        // The first episode measures the time by which the others go.
        let measures = self.drawn == 1 && self.fits(&PLAIN);
        if let Some(stop) = self.tour.0.front().filter(|_| !measures).cloned() {
            self.tour.1 = true;
            self.say(&format!("episode tour {leader}; steady"));
            self.visit(&stop, &leader);
            self.note_causes(false, 0.0);
        } else if self.round.is_empty() && !measures {
            return Vec::new();
        } else {
            let (tactic, name, ..) = if measures { PLAIN } else { self.next_tactic() };
            self.say(&format!("episode {name} {leader}"));
            self.play(tactic, &leader);
            if tactic != Tactic::Moment {
                self.note_causes(
                    tactic == Tactic::Behind,
                    moments::FINAL_STRIKE_SHARE * f64::from(!measures),
                );
            }
            if self.steps.iter().all(|it| it.moment.is_none()) {
                self.maybe(0.3, "reset all");
            }
        }
        self.say("settle");
        self.admit_outsiders();
        std::mem::take(&mut self.steps)
    }

    fn play(&mut self, tactic: Tactic, leader: &str) {
        match self.rng.random_bool(LOADED) {
            true => self.say("load"),
            false => self.say("quiet"),
        }
        match tactic {
            Tactic::Plain if self.must_crash => self.crash_ahead(leader),
            Tactic::All | Tactic::Plain => self.plain(leader),
            Tactic::Chain => self.chain(leader.to_owned()),
            Tactic::Late => {
                self.pick(&[Self::late_for_leader, Self::late_for_candidate])(self, leader)
            }
            Tactic::Strand => self.strand(leader),
            Tactic::Partial => self.partial(leader),
            Tactic::Sent => self.sent(leader),
            Tactic::Slow => self.slow(),
            Tactic::Clock => self.clock(leader),
            Tactic::Stall => self.stall(leader),
            Tactic::Behind => self.behind(leader),
            Tactic::Handover => self.handover(leader),
            Tactic::Retry => self.retry(leader),
            Tactic::Moment => self.moment(leader),
            Tactic::Random => self.random(),
            Tactic::Commits => self.commits(leader),
            Tactic::Rotate => self.rotate(),
            Tactic::Blackout => self.blackout(leader),
            Tactic::Rejoin => self.rejoin(leader),
            Tactic::Turns => self.turns(),
            Tactic::Midway => self.midway(),
            Tactic::Unheard => self.unheard(leader),
            Tactic::Again => self.again(),
            Tactic::Stale => self.stale(leader),
            Tactic::Ends => self.ends(leader),
            Tactic::Routine => self.routine(leader),
        }
    }

    /// Takes note of what the last episode has shown, and whether it `is_done` with.
    pub(super) fn learn(&mut self, shown: EpisodeResult, is_done: bool) {
        if std::mem::take(&mut self.tour.1) && is_done {
            self.tour.0.pop_front();
        }
        if let Some((chooser, plan)) = self.chooser.as_mut().zip(self.plan.take()) {
            chooser.learn(&plan, shown);
        }
    }

    /// Adds steps, which semicolons part. Those that the run's faults or nodes do not allow are left out.
    fn say(&mut self, steps: &str) {
        for step in steps.split(';') {
            let step: Step = step.parse().expect("tactics write valid steps");
            let kind = match step.verb {
                Verb::End(kind) => kind,
                _ => step.verb.kind(),
            };
            // Of two words in a row on the load, the later one counts.
            let is_load = |it: &Step| matches!(it.verb, Verb::Load | Verb::Steady | Verb::Quiet);
            self.steps.pop_if(|last| is_load(last) && is_load(&step));
            // The partition of a single server is that of its clients, which only `inject` makes.
            let lacks_peers = self.available.nodes.len() == 1
                && kind == Some(Kind::Partition)
                && !matches!(step.verb, Verb::Inject(_) | Verb::End(_));
            if kind.is_none_or(|it| self.has(it))
                && !lacks_peers
                && (self.available.has_switch || !step.needs_switch())
            {
                self.steps.push(step);
            }
        }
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
        match self.has(Kind::Kill) && self.pick(&[true, true, false]) {
            true => "kill",
            false => self.worst_crash(nodes),
        }
    }

    fn worst_crash(&self, nodes: &str) -> &'static str {
        let may_lose_power = !self.options.one_power_loss
            || !nodes.contains('+') && self.steps.iter().all(|it| it.verb != Verb::Power);
        if self.has(Kind::LoseUnsynced) && may_lose_power {
            "power"
        } else {
            "kill"
        }
    }

    #[track_caller]
    fn pick_or_none<T: Clone>(&mut self, of: &[T]) -> Option<T> {
        if of.is_empty() {
            None
        } else {
            Some(self.pick(of))
        }
    }

    /// Returns a node of the group. Each has its turn.
    #[track_caller]
    fn any(&mut self) -> String {
        self.pick(&self.names.clone())
    }
}
