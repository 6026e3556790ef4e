//! The input of the linearizability search and of the brute-force oracle: the calls on one object, with only the data that is
//! needed to decide whether they have a legal order.
//!
//! Equal calls with equal returns share a *class*. So the model computes each step only once per class and state, and the
//! search recognizes identical calls by the number of their class.

use history::Operation;

use super::model::{Effect, Model};

type Call<M> = <<M as Model>::Op as Operation>::Call;
type Return<M> = <<M as Model>::Op as Operation>::Return;

/// The value of `end` for a call whose outcome is unknown. Such a call may take effect at any time after its start, or never.
pub(crate) const NEVER: u32 = u32::MAX;

/// The number of recent classes that a new call is compared with. If none of them matches, the call gets a new class, even if an
/// older class would match. Such a duplicate class makes the search slower, but the result is still correct.
const LOOK_BACK: usize = 64;

/// The calls on one object, in the order in which they were made.
#[derive(Debug, Clone)]
pub struct Problem<M: Model> {
    pub(crate) initial: M,
    pub(crate) classes: Vec<Class<M>>,
    pub(crate) ops: Vec<Op>,
}

#[derive(Debug, Clone)]
pub(crate) struct Class<M: Model> {
    pub(crate) call: Call<M>,
    pub(crate) ret: Option<Return<M>>,
    pub(crate) effect: Effect,
}

#[derive(Debug, Clone, Copy)]
pub(crate) struct Op {
    pub(crate) class: u32,
    /// The position of the invocation in the history.
    pub(crate) start: u32,
    /// The position of the completion in the history, or [`NEVER`].
    pub(crate) end: u32,
}

impl<M: Model> Class<M> {
    pub(crate) fn step(&self, state: &M) -> Option<M> {
        state.step(&self.call, self.ret.as_ref())
    }
}

impl<M: Model> Problem<M> {
    /// Returns a problem without calls, for an object in this state.
    pub fn new(initial: M) -> Self {
        Self {
            initial,
            classes: Vec::new(),
            ops: Vec::new(),
        }
    }

    /// Returns the initial state for a search. The model is first given all answers that occur in this problem, so that it can
    /// merge states that no answer distinguishes: see [`Model::foreseeing`].
    pub(crate) fn foreseen(&self) -> M {
        let answers = self.classes.iter().filter_map(|class| class.ret.as_ref());
        self.initial.clone().foreseeing(answers)
    }

    /// Returns each call with its answer and its end.
    pub(crate) fn calls(&self) -> impl Iterator<Item = (&Call<M>, Option<&Return<M>>, u32)> {
        self.ops.iter().map(|op| {
            let class = &self.classes[op.class as usize];
            (&class.call, class.ret.as_ref(), op.end)
        })
    }

    /// Adds a call. Calls must be added in order of `start`, and failed calls must not be added. All starts and ends must be
    /// distinct, except that many calls may end at `NEVER`.
    ///
    /// `ret` is `None` if the answer is unknown. `end` is `NEVER` if it is unknown whether the call took effect. If there is an
    /// answer and `end` is `NEVER`, the call took effect with that answer or not at all.
    pub fn call(&mut self, call: Call<M>, ret: Option<Return<M>>, start: u32, end: u32) {
        let recent = self.classes.iter().rev().take(LOOK_BACK);
        let mut recent = recent.map(|c| c.call == call && c.ret == ret);
        let class = match recent.position(|same| same) {
            Some(back) => (self.classes.len() - 1 - back) as u32,
            None => self.class(call, ret),
        };
        self.push(class, start, end);
    }

    /// Adds a new class for this call and its answer, even if there is an equal class.
    pub(crate) fn class(&mut self, call: Call<M>, ret: Option<Return<M>>) -> u32 {
        let effect = M::effect(&call);
        self.classes.push(Class { call, ret, effect });
        (self.classes.len() - 1) as u32
    }

    pub(crate) fn push(&mut self, class: u32, start: u32, end: u32) {
        debug_assert!(self.ops.last().is_none_or(|last| last.start < start));
        debug_assert!(start < end);
        self.ops.push(Op { class, start, end });
    }
}

/// The decision about a [`Problem`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Answer {
    /// There is a legal order.
    Linearizable,
    /// There is no legal order: whatever the order of the earlier calls is, the call that ended at `at` fits nowhere.
    Violation {
        /// The end of that call.
        at: u32,
    },
    /// The budget ran out. The calls that ended before `at` have a legal order.
    Exhausted {
        /// The end of the call at which the search gave up.
        at: u32,
    },
}
