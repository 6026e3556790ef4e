//! Reconstructs the linearization (the legal order of all calls) after a successful linearizability search.
//!
//! Whenever a call returns, the search decides which open calls took effect. It follows many *configurations*: possible states
//! of the model, each with the open calls that took effect. Each configuration has a *trail*: the calls that took effect
//! permanently, each with the return at which this was decided. In the order, a call of the trail takes effect just before this
//! return, and after all calls that were decided earlier. This respects real time, because each call takes effect after it was
//! made and before it returns.
//!
//! The other calls were free when they returned: they can take effect without any influence on other calls. Each of them is
//! placed between two calls of the trail, at a time at which it was open. At this place, the call changes nothing, or the next
//! call of the trail overwrites the change. Calls in the same place stand in the order in which they were made. Different
//! places belong to different moments, and each call was open at the moment of its place. So the order respects real time.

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
    /// One of the calls of unknown outcome in this class of identical calls.
    Class(u32),
}

/// A flag in [`Step::what`] that marks a class.
const CLASS: u32 = 1 << 31;

struct Step {
    /// The previous step, or [`NONE`].
    before: u32,
    /// The number of a call, or the number of a class with the flag [`CLASS`].
    what: u32,
    /// The return at which the step was decided.
    at: u32,
}

/// The trails of all configurations. Trails with a common prefix share the steps of this prefix.
#[derive(Default)]
pub(super) struct Trails {
    steps: Vec<Step>,
    /// The return that is being processed.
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

    /// Returns a legal order of all calls, in which the calls of a trail have the order of the trail. `last` is the last step
    /// of the trail.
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
        // For each place between two calls of the trail: the calls that change nothing there, and those that the next call
        // overwrites.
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

    /// Returns the calls of a trail, each with the return at which it was decided. In a class with unknown outcomes, the calls
    /// that were made first took effect first.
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
            *what = next.expect("no more take effect than were called");
        }
        trail
    }
}
