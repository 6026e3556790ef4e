//! Decides linearizability for anything with a [`Model`]. The search is sound and complete, except that it gives up without a
//! decision if its budget is used up.
//!
//! The method is just-in-time linearization (Lowe, "Testing for linearizability", 2017, section 5). The search goes through the
//! events of the history and keeps every *configuration* that is still possible: a state of the model, and the set of open calls
//! that took effect. Decisions are postponed as long as possible: the search decides which open calls took effect only when a
//! call returns. In some configurations, the returning call has not taken effect yet. The search extends each of these with
//! every sequence of open calls that ends with the returning call. If no configuration is left, the calls have no legal order.
//!
//! In the worst case, the number of configurations is exponential in the number of open calls. The following rules keep the
//! number of configurations small. In each configuration, an open call is in one of three conditions:
//!
//! - *due*: it has not taken effect, and must do so before it returns;
//! - *used*: it took effect, and other calls depend on it;
//! - *free*: at some moment after its invocation, it could have taken effect without influencing any other call. It may return
//!   as if it had taken effect at that moment. It may also still be used later.
//!
//! A call becomes free in two cases:
//!
//! - The call would not change the current state. Examples are a read with a matching result and a write of the current value.
//! - The call [overwrites](Effect::Overwrites) the state, and another overwriting call W takes effect, even if W leaves the state
//!   unchanged. The call can be placed right before W, which hides its effect.
//!
//! Neither case affects other calls, so any number of calls can become free. A call of unknown outcome is free from the start.
//!
//! Being free is at least as good as being due or used: every continuation that is legal with a due or used call is also legal
//! if that call is free. So a configuration A *dominates* a configuration B with the same state if each call is either free in A
//! or in the same condition in both. The search drops dominated configurations.
//!
//! There are three more rules. Each is correct because a legal order that breaks the rule can be made to obey it by swapping
//! two calls:
//!
//! - Among identical open calls, the one that returns first is used first.
//! - Identical calls of unknown outcome are counted, not distinguished.
//! - An overwriting call is used only if it is the returning call, or if some open call can make use of the resulting state.
//!   Otherwise, the call can wait until the next overwriting call makes it free.
//!
//! Calls of unknown outcome stay open forever, and often several of them can explain the same result. So many configurations
//! may remain even after these rules, and most of them are unlikely to be what really happened. The search therefore starts with a
//! bounded *width*: if there are too many configurations, it follows just those that used the fewest calls of unknown outcome
//! (a beam search). If this search finds an order, the order is valid. If all the configurations that it follows reach a dead
//! end, the search is repeated with a larger bound, and finally without a bound.
//!
//! Representation: each open call has a slot, which is reused after the call has returned. Identical calls form a *class*. A
//! configuration is a row of `u64`s, `free | used | counts`. The first two parts are bit masks of the free and the used slots.
//! `counts` says, for each class, how many calls of unknown outcome were used. States are numbered, and transitions are cached.

mod extend;
mod frontier;
mod states;
mod trail;

use smallvec::SmallVec;

use self::{
    frontier::{Frontier, Layout},
    states::States,
    trail::{Trails, Used},
};
use super::{
    NEVER,
    model::{Effect, Forget, Model},
    problem::{Answer, Problem},
};
use crate::Budget;

const NONE: u32 = u32::MAX;
/// The number of states that are kept besides the present ones, for a model that forgets.
const PAST_STATES: usize = if cfg!(test) { 4 } else { 1000 };
/// The successive bounds on the number of configurations: one for the first search, and one for each repetition.
pub(super) const WIDTHS: [usize; 5] = [8, 16, 32, 128, 512];

/// Decides whether there is an order of the calls that respects real time and the model.
pub fn search<M: Model>(problem: &Problem<M>, budget: Budget) -> Answer {
    WIDTHS
        .iter()
        .map(|width| narrow(problem, budget, *width))
        .find(|answer| !matches!(answer, Answer::Exhausted { .. }))
        .unwrap_or_else(|| wide(problem, budget))
}

/// Searches with a bound on the number of configurations. If all the configurations that were kept reach a dead end, returns
/// [`Answer::Exhausted`], because a dropped configuration might have led to a legal order.
pub(super) fn narrow<M: Model>(problem: &Problem<M>, budget: Budget, width: usize) -> Answer {
    let budget = Budget {
        steps: budget.steps / 16,
        ..budget
    };
    Search::new(problem, budget, width, false).run().0
}

/// Searches without a bound on the number of configurations.
pub(super) fn wide<M: Model>(problem: &Problem<M>, budget: Budget) -> Answer {
    Search::new(problem, budget, usize::MAX, false).run().0
}

/// Returns a legal order of the calls, if there is one and the budget lasts. Each call is given by its position in `problem`.
pub(super) fn ordered<M: Model>(problem: &Problem<M>, budget: Budget) -> Option<Vec<u32>> {
    let followed = WIDTHS.iter().copied().chain([usize::MAX]);
    for width in followed {
        let (answer, order) = Search::new(problem, budget, width, true).run();
        if !matches!(answer, Answer::Exhausted { .. }) {
            return order;
        }
    }
    None
}

/// The effects of the open calls in one state. They are valid for one epoch, which ends when any call begins or returns.
#[derive(Clone, Default)]
struct Reach {
    epoch: u32,
    /// The open calls that are possible and change nothing.
    stay: SmallVec<u64, 2>,
    /// The open calls that are possible and change the state.
    moves: SmallVec<u64, 2>,
}

struct Search<'a, M: Model> {
    problem: &'a Problem<M>,
    budget: Budget,
    steps: u64,
    width: usize,
    /// Whether a configuration was dropped because of the bound.
    narrowed: bool,
    states: States<'a, M>,
    layout: Layout,
    /// The op in each slot.
    slots: Vec<u32>,
    vacant: Vec<u32>,
    /// For each [`Effect`]: the slots of the open calls that have this effect, as a bit mask.
    open: [Vec<u64>; 3],
    /// The classes that have calls of unknown outcome, each with the number of such calls so far.
    unknown: Vec<(u32, u64)>,
    /// The position of each class in `unknown`.
    unknown_at: Vec<u32>,
    reach: Vec<Reach>,
    epoch: u32,
    now: Frontier,
    work: Frontier,
    next: Frontier,
    /// For each configuration, the calls that took effect (its trail). Only kept if an order is requested.
    trails: Option<Trails>,
}

impl<'a, M: Model> Search<'a, M> {
    fn new(problem: &'a Problem<M>, budget: Budget, width: usize, recorded: bool) -> Self {
        let mut unknown = Vec::new();
        let mut unknown_at = vec![NONE; problem.classes.len()];
        for op in problem.ops.iter().filter(|op| op.end == NEVER) {
            let at = &mut unknown_at[op.class as usize];
            let effect = problem.classes[op.class as usize].effect;
            if *at == NONE && effect != Effect::Observes {
                *at = unknown.len() as u32;
                unknown.push((op.class, 0));
            }
        }
        let words = most_open(problem).div_ceil(64).max(1);
        let layout = Layout {
            words,
            stride: 2 * words + unknown.len(),
        };
        Self {
            problem,
            budget,
            steps: 0,
            width,
            narrowed: false,
            states: States::new(problem),
            layout,
            slots: vec![NONE; words * 64],
            vacant: (0..words as u32 * 64).rev().collect(),
            open: [vec![0; words], vec![0; words], vec![0; words]],
            unknown,
            unknown_at,
            reach: Vec::new(),
            epoch: 1,
            now: Frontier::new(layout),
            work: Frontier::new(layout),
            next: Frontier::new(layout),
            trails: recorded.then(Trails::default),
        }
    }

    /// Runs the search and returns the answer. If the caller asked for a legal order and one exists, also returns that order.
    fn run(mut self) -> (Answer, Option<Vec<u32>>) {
        let ops = &self.problem.ops;
        let mut ends: Vec<(u32, u32)> = ops
            .iter()
            .enumerate()
            .filter(|(_, op)| op.end != NEVER)
            .map(|(i, op)| (op.end, i as u32))
            .collect();
        ends.sort_unstable();
        let mut slot_of = vec![0u32; ops.len()];
        self.now.insert(0, &vec![0; self.layout.stride], NONE);
        let (mut called, forget) = (0, M::forgetting(self.problem));
        for (end, returned) in ends {
            while ops.get(called).is_some_and(|op| op.start < end) {
                slot_of[called] = self.call(called as u32);
                called += 1;
            }
            if let Some(trails) = &mut self.trails {
                trails.now = end;
            }
            self.give_back(slot_of[returned as usize]);
            forget.iter().for_each(|it| self.forget(it, end));
            // Check the budget first. If it ran out in the middle of a step, the frontier may be empty even without a violation.
            let trails = self.trails.as_ref().map_or(0, Trails::bytes);
            let bytes = self.now.bytes() + self.work.bytes() + self.next.bytes() + trails;
            let known = self.states.states.len() * (std::mem::size_of::<M>() * 2 + 64);
            if self.steps > self.budget.steps || bytes + known as u64 > self.budget.bytes {
                return (Answer::Exhausted { at: end }, None);
            }
            if self.now.states.is_empty() {
                let answer = match self.narrowed {
                    true => Answer::Exhausted { at: end },
                    false => Answer::Violation { at: end },
                };
                return (answer, None);
            }
            if self.narrow() && self.now.states.len() > self.width {
                self.now.keep_simplest(self.width);
                self.narrowed = true;
            }
        }
        let last = self.now.trails.first().copied().unwrap_or(NONE);
        let order = self
            .trails
            .and_then(|trails| trails.order(self.problem, last));
        (Answer::Linearizable, order)
    }

    /// Replaces each state with a smaller one that does as well after this time. Configurations that differed only in the past become one.
    fn forget(&mut self, forget: &Forget<M>, time: u32) {
        self.next.clear();
        // Past states never come again, so the table of states is emptied from time to time.
        let old = (self.states.states.len() > PAST_STATES + self.now.states.len()).then(|| {
            self.reach.clear();
            self.states.take()
        });
        for at in 0..self.now.states.len() {
            let number = self.now.states[at];
            let state = &old.as_ref().unwrap_or(&self.states.states)[number as usize];
            let new = forget(state, time).or_else(|| old.is_some().then(|| state.clone()));
            let state = new.map_or(number, |it| self.states.number(it));
            self.steps += self
                .next
                .insert(state, self.now.row(at), self.now.trails[at]);
        }
        std::mem::swap(&mut self.now, &mut self.next);
        self.now.compact();
    }

    /// Extends the trail `from` by one call, and returns the new trail. Does nothing unless an order is requested.
    fn record(&mut self, from: u32, used: Used) -> u32 {
        match &mut self.trails {
            None => NONE,
            Some(trails) => match used {
                Used::Slot(slot) => trails.call(from, self.slots[slot as usize]),
                Used::Class(class) => trails.class(from, class),
            },
        }
    }

    /// Returns whether the width limits the number of configurations.
    fn narrow(&self) -> bool {
        self.width != usize::MAX && !self.unknown.is_empty()
    }

    fn class(&self, slot: usize) -> u32 {
        self.problem.ops[self.slots[slot] as usize].class
    }

    /// Adds a call to the open ones, and returns its slot. Returns [`NONE`] for a call of unknown outcome, which has no slot.
    fn call(&mut self, op: u32) -> u32 {
        let class = self.problem.ops[op as usize].class;
        if self.problem.ops[op as usize].end == NEVER {
            if let Some((_, called)) = self
                .unknown
                .get_mut(self.unknown_at[class as usize] as usize)
            {
                *called += 1;
            }
            return NONE;
        }
        self.epoch += 1;
        let slot = self
            .vacant
            .pop()
            .expect("there is a slot for every open call");
        self.slots[slot as usize] = op;
        let (word, bit) = place(slot);
        let effect = self.problem.classes[class as usize].effect;
        self.open[effect as usize][word] |= bit;
        for at in 0..self.now.states.len() {
            let state = self.now.states[at];
            if self.states.next(state, class) == state {
                self.now.row_mut(at)[word] |= bit;
            }
        }
        slot
    }

    /// Processes the return of a call: keeps the configurations in which the call has taken effect or is free. In the other
    /// configurations, lets further open calls take effect until the returning call has taken effect or is free.
    fn give_back(&mut self, slot: u32) {
        let (word, bit) = place(slot);
        let class = self.class(slot as usize);
        let effect = self.problem.classes[class as usize].effect;
        let n = self.layout.words;
        let all = self.now.states.len();
        if effect == Effect::Observes && (0..all).all(|at| self.now.row(at)[word] & bit != 0) {
            for at in 0..all {
                self.now.row_mut(at)[word] &= !bit;
            }
        } else {
            let mut now = std::mem::replace(&mut self.now, Frontier::new(self.layout));
            self.work.clear();
            self.next.clear();
            for at in 0..all {
                let (state, trail) = (now.states[at], now.trails[at]);
                let row = now.row_mut(at);
                if row[n + word] & bit != 0 {
                    row[n + word] &= !bit;
                    self.steps += self.next.insert(state, row, trail);
                } else {
                    self.reached(state, row, trail, slot, effect);
                }
            }
            let mut at = 0;
            while at < self.work.states.len() && self.steps <= self.budget.steps {
                // The extensions with the fewest calls come first. A bounded search drops the later ones.
                if self.narrow() && at > 4 * self.width {
                    self.narrowed = true;
                    break;
                }
                self.extend(at, slot);
                at += 1;
            }
            now.clear();
            self.now = std::mem::replace(&mut self.next, now);
            self.now.compact();
        }
        self.open[effect as usize][word] &= !bit;
        self.slots[slot as usize] = NONE;
        self.vacant.push(slot);
        self.epoch += 1;
    }

    /// Handles a configuration in which the returning call is due or free. If the call is free, it can return at once, so the
    /// configuration is added to `next`. The configuration is also queued in `work`, where further open calls will extend it.
    /// This second step is skipped for a free call that only observes the state.
    fn reached(&mut self, state: u32, row: &[u64], trail: u32, slot: u32, effect: Effect) {
        let (word, bit) = place(slot);
        if row[word] & bit != 0 {
            let mut done: SmallVec<u64, 8> = SmallVec::from(row);
            let mut trail = trail;
            // A write of the current value can take effect now. That frees all other overwriting calls, because they can be
            // placed right before this write.
            if effect == Effect::Overwrites
                && self.states.next(state, self.class(slot as usize)) == state
            {
                self.free_overwriting(&mut done);
                trail = self.record(trail, Used::Slot(slot));
            }
            done[word] &= !bit;
            self.steps += self.next.insert(state, &done, trail);
            if effect == Effect::Observes {
                return;
            }
        }
        self.steps += self.work.insert(state, row, trail);
    }
}

fn place(slot: u32) -> (usize, u64) {
    (slot as usize / 64, 1 << (slot % 64))
}

/// Returns the largest number of calls that are open at once, not counting calls of unknown outcome.
fn most_open<M: Model>(problem: &Problem<M>) -> usize {
    let known = || problem.ops.iter().filter(|op| op.end != NEVER);
    let mut ends: Vec<u32> = known().map(|op| op.end).collect();
    ends.sort_unstable();
    let (mut ended, mut most) = (0, 0);
    for (started, op) in known().enumerate() {
        while ends[ended] < op.start {
            ended += 1;
        }
        most = most.max(started + 1 - ended);
    }
    most
}
