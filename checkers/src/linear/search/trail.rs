//! Reconstructs the linearization (the legal order of all calls) after a successful linearizability search.
//!
//! Whenever a call returns, the search decides which open calls took effect. The search follows many *configurations*. Each is a
//! possible state of the model, together with the open calls that took effect. Each configuration has a *trail*: the list of
//! calls that the search applied to reach it. For each call, the trail also records the return event at which the search applied
//! the call. In the linearization, the call takes effect just before that event, and after all earlier calls of the trail. This
//! placement respects real time, because each call takes effect after it was made and before it returns.
//!
//! The calls outside the trail were *free* when they returned: they could take effect without influencing any other call. Each
//! free call goes into a gap between two calls of the trail. The gap is chosen so that the free call changes nothing there, or so
//! that the next call of the trail overwrites the change. Within a gap, the calls that change nothing come before the calls that
//! are overwritten, and each group is in order of invocation. Each gap stands for a moment in the history, and each free call is
//! placed at a moment when it was open. So the whole linearization respects real time.

use super::{
    super::{
        NEVER,
        model::{Effect, Model},
        problem::Problem,
    },
    NONE,
};

/// A call that took effect.
#[derive(Clone, Copy)]
pub(super) enum Used {
    /// The open call that occupies this slot of the search.
    Slot(u32),
    /// Any one call of this class. A class is a group of identical calls; only those with an unknown outcome are meant here.
    Class(u32),
}

/// A flag in [`Step::what`] that marks a class.
const CLASS: u32 = 1 << 31;

struct Step {
    /// The previous step, or [`NONE`].
    before: u32,
    /// The number of a call. If the flag [`CLASS`] is set, the other bits are the number of a class instead.
    what: u32,
    /// The return event at which the search applied this step.
    at: u32,
}

/// The trails of all configurations. Trails with a common prefix share the steps of this prefix.
#[derive(Default)]
pub(super) struct Trails {
    steps: Vec<Step>,
    /// The return event that the search is processing.
    pub(super) now: u32,
}

impl Trails {
    pub(super) fn call(&mut self, before: u32, call: u32) -> u32 {
        self.steps.push(Step {
            before,
            what: call,
            at: self.now,
        });
        (self.steps.len() - 1) as u32
    }

    pub(super) fn class(&mut self, before: u32, class: u32) -> u32 {
        self.call(before, class | CLASS)
    }

    pub(super) fn bytes(&self) -> u64 {
        (self.steps.capacity() * size_of::<Step>()) as u64
    }

    /// Returns a legal order of all calls, by inserting the free calls into a trail. `last` is the last step of the trail.
    pub(super) fn order<M: Model>(self, problem: &Problem<M>, last: u32) -> Option<Vec<u32>> {
        let trail = self.trail(problem, last);
        let mut used = vec![false; problem.ops.len()];
        let mut state = problem.foreseen();
        let mut states = vec![state.clone()];
        for (call, _) in &trail {
            used[*call as usize] = true;
            let class = problem.ops[*call as usize].class;
            state = problem.classes[class as usize].step(&state)?;
            states.push(state.clone());
        }
        // For each gap (`place`) in the trail: the free calls that change nothing there, and the free calls whose change is
        // overwritten by the next call of the trail.
        let mut still: Vec<Vec<u32>> = vec![Vec::new(); states.len()];
        let mut overwritten: Vec<Vec<u32>> = vec![Vec::new(); states.len()];
        for (number, op) in problem.ops.iter().enumerate() {
            if used[number] || op.end == NEVER {
                continue;
            }
            let class = &problem.classes[op.class as usize];
            let from = trail.partition_point(|(_, at)| *at < op.start);
            let to = trail.partition_point(|(_, at)| *at <= op.end);
            let stays =
                |place: &usize| class.step(&states[*place]).as_ref() == Some(&states[*place]);
            let overwrites = |place: &usize| {
                let next = &problem.ops[trail[*place].0 as usize];
                problem.classes[next.class as usize].effect == Effect::Overwrites
            };
            if let Some(place) = (from..=to).find(stays) {
                still[place].push(number as u32);
            } else {
                let mut places = (from..to).filter(|_| class.effect == Effect::Overwrites);
                overwritten[places.find(overwrites)?].push(number as u32);
            }
        }
        let mut order = Vec::with_capacity(problem.ops.len());
        for place in 0..states.len() {
            order.append(&mut still[place]);
            order.append(&mut overwritten[place]);
            order.extend(trail.get(place).map(|(call, _)| *call));
        }
        Some(order)
    }

    /// Returns the calls of a trail, each with the return event at which the search applied it. Some steps do not name a single
    /// call, but a class of identical calls of unknown outcome. The calls of each class are assigned to these steps in order of
    /// invocation.
    fn trail<M: Model>(self, problem: &Problem<M>, last: u32) -> Vec<(u32, u32)> {
        let mut trail = Vec::new();
        let mut at = last;
        while at != NONE {
            let step = &self.steps[at as usize];
            trail.push((step.what, step.at));
            at = step.before;
        }
        trail.reverse();
        let mut unknown: Vec<Vec<u32>> = vec![Vec::new(); problem.classes.len()];
        for (number, op) in problem.ops.iter().enumerate().rev() {
            if op.end == NEVER {
                unknown[op.class as usize].push(number as u32);
            }
        }
        for (what, _) in trail.iter_mut().filter(|(what, _)| what & CLASS != 0) {
            let next = unknown[(*what & !CLASS) as usize].pop();
            *what = next.expect("a class has a call for each of its steps");
        }
        trail
    }
}
