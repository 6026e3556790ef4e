//! Searches for a legal order of calls, and asks the model as little as it can. The search is sound and complete, unless the
//! [`Meter`] stops it.
//!
//! Like the search of the built-in models, it decides which open calls took effect only when a call returns
//! (Lowe 2017). But that search keeps all configurations, and this one follows one until it is stuck. A *node* is a configuration:
//! the return that comes next, one state of the model, and the calls that were used. An open call is *done* if it changed the state,
//! and *free* if it could have taken effect without a change. A free call may return, and may also still be done.
//!
//! These rules lose no order:
//!
//! - A call that the state allows and that does not change it becomes free at once. No order is tried in which it does not.
//! - Of equal open calls, the one that returns first is done first. Equal calls of unknown outcome are used in a fixed order.
//! - A node is dropped if another has the same return, state and done calls, at least its free calls, and at most its calls of unknown
//!   outcome.
//!
//! The rest only decides what is tried first. Completed calls come in the order of their returns, and the first that the model allows
//! costs nothing. Any other costs 1. A call of unknown outcome costs 2 or more, and least if it is the latest. The *level* of a node is
//! what it cost beyond the cheapest node that came as far. Each level goes on from its furthest node, and a higher level gets a smaller
//! share of the work. So calls of unknown outcome are used only when the search is stuck, and few before many. And the combinations of
//! recent choices cannot keep the search from correcting a single early one.

use std::{
    cmp::Reverse,
    collections::{BTreeSet, BinaryHeap},
};

use smallvec::SmallVec;

use super::meter::{Meter, Stop};
use crate::linear::{NEVER, prepare::FastMap};

const NONE: u32 = u32::MAX;
/// The work that each level counts as done from the start, so that the low levels go first.
const HEAD_START: u64 = 4;

/// A call on an object.
#[derive(Debug, Clone, Copy)]
pub(super) struct Op {
    /// The number that the model has for the call and its result.
    pub(super) class: u32,
    pub(super) start: u32,
    /// The end, or [`NEVER`] if the call may take effect at any later time, or not at all.
    pub(super) end: u32,
    /// Whether the call never changes the state.
    pub(super) observes: bool,
    /// Whether the call need not take effect, although it has an end.
    pub(super) is_optional: bool,
}

/// A set of calls, in ascending order.
type Set = SmallVec<u32, 4>;

#[derive(Clone)]
struct Node {
    /// The number of calls that have returned.
    returned: u32,
    state: u32,
    done: Set,
    free: Set,
    /// The position in [`Search::used`] of the calls of unknown outcome that took effect.
    used: u32,
    cost: u32,
    /// The latest start of a call that changed the state.
    latest: u32,
    /// The node before, and the call that led from there. The call is [`NONE`] if one only returned.
    parent: u32,
    call: u32,
    /// The next node with the same return, state and done calls.
    rival: u32,
    /// Whether another node can do all that this one can.
    is_dropped: bool,
}

/// The calls that are still to be tried in a node. The furthest node comes first, and then the newest.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Task {
    returned: u32,
    node: u32,
    next: Next,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Next {
    /// The completed calls, from the position `at` among the open ones, each at this cost.
    Open { at: u32, cost: u32 },
    /// The calls of unknown outcome before the position `below`, after `tried` others.
    Unknown { below: u32, tried: u32 },
}

#[derive(Default)]
struct Level {
    tasks: BinaryHeap<Task>,
    /// The work since the search last came further than before.
    spent: u64,
}

/// A search, and all that it has found.
pub(super) struct Search {
    /// The completed calls in the order of their ends, and then the others in the order of their starts.
    ops: Vec<Op>,
    /// For each of `ops`: its position in the caller's list.
    places: Vec<u32>,
    /// For each return: the completed calls that are open, in ascending order. The first is the one that returns.
    open: Vec<Set>,
    /// For each call of unknown outcome: the equal one before it, and the start of the equal one after it.
    equal: Vec<(u32, u32)>,
    nodes: Vec<Node>,
    rivals: FastMap<(u32, u32, Set), u32>,
    /// Sets of calls of unknown outcome, as bits.
    used: Vec<Vec<u64>>,
    /// For each number of returns that was reached: the least cost.
    cheapest: Vec<u32>,
    levels: Vec<Level>,
    /// The node in which all calls have returned.
    goal: Option<u32>,
    /// The work that the meter has not yet counted.
    work: u64,
}

impl Search {
    /// Prepares a search from these states.
    pub(super) fn new(calls: &[Op], states: &[u32]) -> Self {
        let mut places: Vec<u32> = (0..calls.len() as u32).collect();
        places.retain(|at| {
            let op = calls[*at as usize];
            !op.observes || op.end != NEVER && !op.is_optional
        });
        places.sort_unstable_by_key(|at| (calls[*at as usize].end, calls[*at as usize].start));
        let ops: Vec<Op> = places.iter().map(|at| calls[*at as usize]).collect();
        let (completed, unknown) = ops.split_at(ops.partition_point(|op| op.end != NEVER));
        let mut open = vec![Set::new(); completed.len()];
        for (at, op) in completed.iter().enumerate() {
            let first = completed.partition_point(|other| other.end < op.start);
            for calls in &mut open[first..=at] {
                calls.push(at as u32);
            }
        }
        let mut equal = vec![(NONE, NEVER); unknown.len()];
        let mut last: FastMap<u32, u32> = FastMap::default();
        for (at, op) in unknown.iter().enumerate() {
            if let Some(before) = last.insert(op.class, at as u32) {
                equal[at].0 = before;
                equal[before as usize].1 = op.start;
            }
        }
        let mut search = Self {
            used: vec![vec![0; unknown.len().div_ceil(64)]],
            work: ops.len() as u64,
            ops,
            places,
            open,
            equal,
            nodes: Vec::new(),
            rivals: FastMap::default(),
            cheapest: Vec::new(),
            levels: Vec::new(),
            goal: None,
        };
        for state in states {
            search.add(Node {
                returned: 0,
                state: *state,
                done: Set::new(),
                free: Set::new(),
                used: 0,
                cost: 0,
                latest: 0,
                parent: NONE,
                call: NONE,
                rival: NONE,
                is_dropped: false,
            });
        }
        search
    }

    /// Returns whether the calls have a legal order.
    pub(super) fn run(&mut self, meter: &mut Meter<'_>) -> Result<bool, Stop> {
        while self.goal.is_none() {
            meter.count(std::mem::take(&mut self.work), self.bytes())?;
            let waiting = (1..)
                .zip(&mut self.levels)
                .filter(|(_, it)| !it.tasks.is_empty());
            let Some((_, level)) =
                waiting.min_by_key(|(n, it): &(u64, _)| (it.spent + HEAD_START) * n * n)
            else {
                return Ok(false);
            };
            let Some(task) = level.tasks.pop() else {
                continue;
            };
            if self.nodes[task.node as usize].is_dropped {
                continue;
            }
            level.spent += 1;
            match task.next {
                Next::Open { at, cost } => self.try_open(task.node, at as usize, cost, meter)?,
                Next::Unknown { below, tried } => {
                    self.try_unknown(task.node, below, tried, meter)?
                }
            }
        }
        Ok(true)
    }

    /// Returns the legal order that was found. Each call is given by its position in the caller's list.
    pub(super) fn order(&self) -> Vec<u32> {
        let mut is_placed = vec![false; self.ops.len()];
        let mut order = Vec::new();
        let mut at = self.goal.unwrap_or(NONE);
        while let Some(node) = self.nodes.get(at as usize) {
            // A call that was first free and then done takes effect only the second time.
            if node.call != NONE && !std::mem::replace(&mut is_placed[node.call as usize], true) {
                order.push(self.places[node.call as usize]);
            }
            at = node.parent;
        }
        order.reverse();
        order
    }

    /// Returns the number of returns that some order explains.
    pub(super) fn ordered(&self) -> usize {
        self.cheapest.len().saturating_sub(1)
    }

    /// Returns the position in the caller's list of the first call whose return no order explains. There must be no legal order.
    pub(super) fn stuck(&self) -> usize {
        self.places[self.ordered()] as usize
    }

    /// Returns the calls that changed the state in the likeliest order that leads to that call.
    pub(super) fn changes(&self) -> BTreeSet<usize> {
        let furthest = self
            .nodes
            .iter()
            .min_by_key(|node| (Reverse(node.returned), node.cost));
        let parent = |node: &Node| self.nodes.get(node.parent as usize);
        std::iter::successors(furthest, |node| parent(node))
            .filter(|node| parent(node).is_some_and(|before| before.state != node.state))
            .map(|node| self.places[node.call as usize] as usize)
            .collect()
    }

    /// Returns the states that contradict that call, the likeliest first.
    pub(super) fn last_states(&self) -> Vec<u32> {
        self.states(|node| (node.returned as usize == self.ordered()).then_some(node.cost))
    }

    /// Returns the states that are possible just before a moment, the likeliest first. The search must have found no legal order.
    pub(super) fn states_before(&self, moment: u32) -> Vec<u32> {
        let returned = self.ops.partition_point(|op| op.end < moment) as u32;
        self.states(|node| {
            (node.returned >= returned && node.latest < moment)
                .then_some((node.cost, node.returned))
        })
    }

    /// Returns all states, the latest first.
    pub(super) fn all_states(&self) -> Vec<u32> {
        self.states(|node| Some((Reverse(node.returned), node.cost)))
    }

    /// Returns the states of the nodes that have a rank, in the order of their ranks.
    fn states<R: Ord>(&self, rank: impl Fn(&Node) -> Option<R>) -> Vec<u32> {
        let ranked = self
            .nodes
            .iter()
            .filter_map(|node| Some((rank(node)?, node.state)));
        let mut ranked: Vec<(R, u32)> = ranked.collect();
        ranked.sort_unstable();
        let mut seen = BTreeSet::new();
        let states = ranked.into_iter().map(|(_, state)| state);
        states.filter(|state| seen.insert(*state)).collect()
    }

    fn bytes(&self) -> u64 {
        let sets = self.used.len() * (self.used[0].len() * 8 + 40);
        (self.nodes.capacity() * size_of::<Node>() * 2 + sets) as u64
    }

    /// Tries the open call at position `at`. Before the first, tries all calls that observe. `more` is the cost.
    fn try_open(
        &mut self,
        from: u32,
        at: usize,
        more: u32,
        meter: &mut Meter<'_>,
    ) -> Result<(), Stop> {
        let mut node = self.child(from);
        node.cost += more;
        let open = self.open[node.returned as usize].clone();
        self.work += open.len() as u64;
        let is_free = |call: u32| self.ops[call as usize].is_optional || node.free.contains(&call);
        if at == 0 {
            // Nearly all of these questions will come, so they share one trip to the model.
            let due = open.iter().filter(|call| !node.done.contains(call));
            let due = due.map(|call| (self.ops[*call as usize], is_free(*call)));
            let first = due.clone().find(|(op, _)| !op.observes);
            let observing = due.filter(|(op, is_free)| op.observes && !is_free);
            meter.ask(node.state, observing.chain(first).map(|(op, _)| op.class))?;
            for &call in &open {
                let op = self.ops[call as usize];
                if op.observes && !is_free(call) && !meter.next(node.state, op.class)?.is_empty() {
                    self.nodes[from as usize].is_dropped = true;
                    self.free(node, call);
                    return Ok(());
                }
            }
            let end = self.ops[node.returned as usize].end;
            let below = self.ops[self.open.len()..].partition_point(|op| op.start < end) as u32;
            if below > 0 {
                let task = Next::Unknown { below, tried: 0 };
                self.later(from, task, cost(0));
            }
        }
        let is_free = |call: u32| self.ops[call as usize].is_optional || node.free.contains(&call);
        let may_return = at == 0 && is_free(open[0]);
        let is_due = |at: &usize| {
            let (call, op) = (open[*at], self.ops[open[*at] as usize]);
            let is_equal = |other: &u32| {
                self.ops[*other as usize].class == op.class
                    && is_free(*other) == is_free(call)
                    && !node.done.contains(other)
            };
            !op.observes && !node.done.contains(&call) && !open[..*at].iter().any(is_equal)
        };
        let Some(at) = (at..open.len()).find(is_due) else {
            return Ok(());
        };
        let (call, op) = (open[at], self.ops[open[at] as usize]);
        let states = meter.next(node.state, op.class)?;
        let stays = states.contains(&node.state) && !is_free(call);
        if stays && at > 0 {
            self.nodes[from as usize].is_dropped = true;
            self.free(node, call);
            return Ok(());
        }
        let more = if states.is_empty() && !may_return {
            more
        } else {
            more.max(1)
        };
        self.later(
            from,
            Next::Open {
                at: at as u32 + 1,
                cost: more,
            },
            more,
        );
        for &state in states.iter().filter(|it| **it != node.state) {
            let mut next = node.clone();
            (next.state, next.call, next.latest) = (state, call, node.latest.max(op.start));
            next.free.retain(|other| *other != call);
            insert(&mut next.done, call);
            self.add(next);
        }
        if stays || may_return {
            let mut next = node;
            next.call = if stays { call } else { NONE };
            insert(&mut next.done, call);
            self.add(next);
        }
        Ok(())
    }

    fn free(&mut self, mut node: Node, call: u32) {
        node.call = call;
        insert(&mut node.free, call);
        self.add(node);
    }

    /// Tries the latest call of unknown outcome before the position `below`.
    fn try_unknown(
        &mut self,
        from: u32,
        below: u32,
        tried: u32,
        meter: &mut Meter<'_>,
    ) -> Result<(), Stop> {
        let node = self.child(from);
        let end = self.ops[node.returned as usize].end;
        let used = &self.used[node.used as usize];
        let is_unused = |at: &u32| used[*at as usize / 64] >> (at % 64) & 1 == 0;
        // Of equal calls, the used ones are always the first.
        let is_next = |at: &u32| self.equal[*at as usize].1 > end && is_unused(at);
        let found = (0..below).rev().find(is_next);
        self.work += u64::from(below - found.unwrap_or(0)) / 8 + 1;
        let Some(latest) = found else {
            return Ok(());
        };
        let before = |at: &u32| Some(self.equal[*at as usize].0).filter(|it| *it != NONE);
        let equal = std::iter::successors(Some(latest), before);
        let first = equal.take_while(is_unused).last().unwrap_or(latest);
        let call = self.open.len() as u32 + first;
        let op = self.ops[call as usize];
        let mut used = used.clone();
        used[first as usize / 64] |= 1 << (first % 64);
        let states = meter.next(node.state, op.class)?;
        let rest = Next::Unknown {
            below: latest,
            tried: tried + 1,
        };
        self.later(from, rest, cost(tried + 1));
        let (sets, nodes) = (self.used.len(), self.nodes.len());
        self.used.push(used);
        for &state in states.iter().filter(|it| **it != node.state) {
            self.add(Node {
                state,
                call,
                used: sets as u32,
                cost: node.cost + cost(tried),
                latest: node.latest.max(op.start),
                ..node.clone()
            });
        }
        if self.nodes.len() == nodes {
            self.used.pop();
        }
        Ok(())
    }

    /// Returns a copy of a node that has it as its parent.
    fn child(&self, parent: u32) -> Node {
        Node {
            parent,
            ..self.nodes[parent as usize].clone()
        }
    }

    /// Lets the calls return that need nothing more, and keeps the node unless another can do all that it can.
    fn add(&mut self, mut node: Node) {
        loop {
            let call = node.returned;
            if node.done.first() != Some(&call)
                && (node.free.first() != Some(&call) || !self.ops[call as usize].observes)
            {
                break;
            }
            node.done.retain(|other| *other != call);
            node.free.retain(|other| *other != call);
            node.returned += 1;
        }
        let number = self.nodes.len() as u32;
        let key = (node.returned, node.state, node.done.clone());
        let first = self.rivals.entry(key).or_insert(NONE);
        let covers = |a: &Node, b: &Node| {
            let mut words = self.used[a.used as usize]
                .iter()
                .zip(&self.used[b.used as usize]);
            b.free.iter().all(|call| a.free.contains(call))
                && (a.used == b.used || words.all(|(a, b)| a & !b == 0))
        };
        let (mut before, mut at) = (NONE, *first);
        while at != NONE {
            self.work += 1;
            let rival = &mut self.nodes[at as usize];
            let next = rival.rival;
            if covers(rival, &node) {
                return;
            } else if covers(&node, rival) {
                rival.is_dropped = true;
                match before {
                    NONE => *first = next,
                    _ => self.nodes[before as usize].rival = next,
                }
            } else {
                before = at;
            }
            at = next;
        }
        node.rival = std::mem::replace(first, number);
        let returned = node.returned as usize;
        if returned >= self.cheapest.len() {
            self.cheapest.resize(returned + 1, node.cost);
            self.levels.iter_mut().for_each(|level| level.spent = 0);
        }
        let dearer = self.cheapest[..=returned].iter_mut().rev();
        dearer
            .take_while(|it| **it > node.cost)
            .for_each(|it| *it = node.cost);
        self.nodes.push(node);
        match returned == self.open.len() {
            true => self.goal = Some(number),
            false => self.later(number, Next::Open { at: 0, cost: 0 }, 0),
        }
    }

    /// Notes that calls are still to be tried in a node, at this further cost.
    fn later(&mut self, node: u32, next: Next, cost: u32) {
        let Node {
            returned,
            cost: so_far,
            ..
        } = self.nodes[node as usize];
        let level = (so_far + cost - self.cheapest[returned as usize]) as usize;
        if self.levels.len() <= level {
            self.levels.resize_with(level + 1, Level::default);
        }
        self.levels[level].tasks.push(Task {
            returned,
            node,
            next,
        });
    }
}

/// Returns the cost of a call of unknown outcome that is tried after this many later ones.
fn cost(tried: u32) -> u32 {
    2 + (tried + 1).ilog2()
}

fn insert(set: &mut Set, call: u32) {
    set.insert(set.partition_point(|other| *other < call), call);
}
