//! Draws the steps of a story. A step is named by its verb and by the role of its node, and the sequence of the last three names that was
//! tried least comes next.

use std::collections::BTreeMap;

use rand::{RngExt as _, SeedableRng as _, seq::IndexedRandom as _};
use rand_pcg::Pcg64;

use super::{Step, Verb, Walk, node_states::NodeStates};
use crate::Kind;

/// The numbers of calls in a step. The last makes servers with tiny values take a snapshot.
const CALLS: [u32; 8] = [1, 1, 1, 2, 2, 3, 5, 60];

pub(super) struct Walker {
    options: Walk,
    kinds: Vec<Kind>,
    chores: Vec<String>,
    /// How often each sequence was tried, in this story and in earlier ones.
    all: BTreeMap<String, u64>,
    /// The same for this story.
    pub(super) own: BTreeMap<String, u64>,
    /// The names of the last two steps.
    last: [String; 2],
    had_majority: bool,
    rng: Pcg64,
}

impl Walker {
    pub(super) fn new(
        options: &Walk,
        kinds: Vec<Kind>,
        chores: Vec<String>,
        memory: BTreeMap<String, u64>,
        seed: u64,
    ) -> Self {
        Self {
            options: options.clone(),
            kinds,
            chores,
            all: memory,
            own: BTreeMap::new(),
            last: Default::default(),
            had_majority: true,
            rng: Pcg64::seed_from_u64(seed),
        }
    }

    /// Returns the next step, or `None` at the end of the story.
    pub(super) fn next(&mut self, node_states: &NodeStates) -> Option<Step> {
        self.options.steps = self.options.steps.checked_sub(1)?;
        let had_majority = std::mem::replace(&mut self.had_majority, node_states.can_spare(None));
        let mut choices = self.choices(node_states);
        // A full healing would hide that a majority cannot go on alone.
        let is_due =
            self.options.majority && self.had_majority && !had_majority && !node_states.is_whole();
        choices.retain(|_, (_, steps)| !is_due || steps[0].verb == Verb::Write);
        let sequences = |name: &str| {
            let [one, two] = &self.last;
            [format!("{one}, {two}, {name}"), format!("{two}, {name}")]
        };
        let scored = choices.iter().map(|(name, (weight, steps))| {
            let [long, short] =
                sequences(name).map(|it| self.all.get(&it).map_or(0.0, |n| *n as f64));
            let cost = (long + 0.25 * short + self.rng.random::<f64>()) / weight;
            (cost, name, steps)
        });
        let (_, name, steps) = scored.min_by(|a, b| a.0.total_cmp(&b.0))?;
        for sequence in sequences(name) {
            *self.all.entry(sequence.clone()).or_default() += 1;
            *self.own.entry(sequence).or_default() += 1;
        }
        self.last = [std::mem::take(&mut self.last[1]), name.clone()];
        steps.choose(&mut self.rng).cloned()
    }

    /// Returns the steps that are possible now, by their names. Each name has a weight.
    fn choices(&self, node_states: &NodeStates) -> BTreeMap<String, (f64, Vec<Step>)> {
        let mut all: BTreeMap<String, (f64, Vec<Step>)> = BTreeMap::new();
        let mut add = |whose: &str, weight: f64, step: Step| {
            let name = match &step.verb {
                Verb::Chore(chore) => format!("{chore} {whose}"),
                verb => format!("{} {whose}", verb.word()),
            };
            if weight > 0.0 && step.verb.kind().is_none_or(|it| self.kinds.contains(&it)) {
                let entry = all.entry(name.trim_end().to_owned());
                entry.or_insert((weight, Vec::new())).1.push(step);
            }
        };
        let when = |is_so: bool, factor: f64| if is_so { factor } else { 1.0 };
        let only = |is_so: bool| f64::from(u8::from(is_so));
        let (serves, is_whole, size) = (
            node_states.can_spare(None),
            node_states.is_whole(),
            node_states.members.len(),
        );
        let calls = only(serves && !["calls", "write"].contains(&&*self.last[1]));
        for count in CALLS {
            add("", 4.0 * calls, Step::of(Verb::Calls(count)));
        }
        let demands = only(self.options.majority && !is_whole);
        add("", 2.0 * calls * demands, Step::of(Verb::Write));

        // The damage of a node that has just recovered may show only when it leads, and others catch up from it.
        let is_recovered_follower =
            |at: &usize| node_states.has_just_recovered(*at) && node_states.leader != Some(*at);
        let has_recovered_follower = node_states.present().iter().any(is_recovered_follower);
        let must_elect = has_recovered_follower && !self.kinds.contains(&Kind::MoveLeader);
        let recovered_node_leads = node_states
            .leader
            .is_some_and(|at| node_states.has_just_recovered(at));
        for (at, member) in node_states.members.iter().enumerate() {
            if let Some(end) = &member.absent {
                let whose = if member.is_behind { "behind" } else { "" };
                let weight = 2.0 * when(recovered_node_leads, 3.0) * when(!serves, 2.0);
                add(whose, weight, node_states.step(end.clone(), at));
                continue;
            }
            let (leads, is_fresh) = (
                node_states.leader == Some(at),
                node_states.has_just_recovered(at),
            );
            let role = if leads { "leader" } else { "follower" };
            let whose = format!("{}{role}", if is_fresh { "recovered " } else { "" });
            let catch_up_weight = when(recovered_node_leads && is_whole && !leads, 2.0);
            let mates = node_states.mates(at);
            // A system without the promise may need an operator after the loss of its majority.
            let leave = match node_states.can_spare(Some(at)) || mates.len() == 1 && is_whole {
                true => 1.0,
                false => only(self.options.majority) * if serves { 0.2 } else { 0.4 },
            };
            let leave = leave * when(leads && must_elect, 3.0) * catch_up_weight;
            let moves =
                only(serves && !leads && node_states.leader.is_some_and(|it| mates.contains(&it)));
            let verbs = [
                (Verb::Stop, 0.6 * leave),
                (Verb::Kill, 0.6 * leave),
                (Verb::Cut, 0.4 * leave * only(size > 1 && serves)),
                (
                    Verb::Replace,
                    0.15 * only(is_whole && mates.len() >= 3) * catch_up_weight,
                ),
                (Verb::Lead, 0.3 * moves * when(is_fresh, 10.0)),
            ];
            let each = only(serves) * when(size == 1, 3.0) * 0.6 / self.chores.len() as f64;
            let chores = self.chores.iter().map(|it| (Verb::Chore(it.clone()), each));
            for (verb, weight) in verbs.into_iter().chain(chores) {
                add(&whose, weight, node_states.step(verb, at));
            }
        }
        all
    }
}
