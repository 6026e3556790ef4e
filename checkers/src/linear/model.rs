//! Sequential specifications: the behaviour that a system promises if calls are made one at a time.

use std::{fmt::Debug, hash::Hash};

use history::{Operation, Register, RegisterCall, RegisterOp, RegisterReturn};

use super::Problem;

/// A sequential specification: the state of one object, and the effect of each call on it.
///
/// A new model takes about twenty lines. This one is a counter that never decreases. Each call returns the new value:
///
/// ```
/// use schism_checkers::linear::{Answer, Model, Problem, search};
/// use history::Operation;
///
/// #[derive(Debug, Clone, PartialEq)]
/// struct Counter;
/// impl Operation for Counter {
///     type Call = u64; // the amount to add
///     type Return = u64; // the new value
/// }
///
/// #[derive(Debug, Clone, PartialEq, Eq, Hash)]
/// struct Count(u64);
/// impl Model for Count {
///     type Op = Counter;
///     fn step(&self, add: &u64, ret: Option<&u64>) -> Option<Self> {
///         let next = self.0 + add;
///         ret.is_none_or(|seen| *seen == next).then_some(Self(next))
///     }
/// }
///
/// // Two calls, one after the other; the second did not see the first.
/// let mut problem = Problem::new(Count(0));
/// problem.call(1, Some(1), 0, 1);
/// problem.call(1, Some(1), 2, 3);
/// assert!(matches!(search(&problem, Default::default()), Answer::Violation { .. }));
/// ```
pub trait Model: Clone + Eq + Hash + Debug {
    /// The operation that the model specifies.
    type Op: Operation;

    /// Returns the state after `call` if the call can return `ret` in this state, and `None` otherwise. If the result is unknown,
    /// `ret` is `None`, and only the effect matters.
    fn step(
        &self,
        call: &<Self::Op as Operation>::Call,
        ret: Option<&<Self::Op as Operation>::Return>,
    ) -> Option<Self>;

    /// Prepares the initial state for a search, given all answers that occur in the history. The search is faster if there are
    /// fewer distinct states, so the model may treat two states as equal if none of these answers can distinguish them. Two
    /// states are indistinguishable if each call is possible in both or in neither, and the two resulting states are again
    /// indistinguishable. The default keeps all states distinct.
    fn foreseeing<'a>(
        self,
        _answers: impl Iterator<Item = &'a <Self::Op as Operation>::Return>,
    ) -> Self
    where
        <Self::Op as Operation>::Return: 'a,
    {
        self
    }

    /// Returns a way to keep the states of a search small, if they would grow with the history. Each step copies and hashes its state.
    fn forgetting(_problem: &Problem<Self>) -> Option<Forget<Self>> {
        None
    }

    /// Returns the kind of effect that a call has, whatever the state is. This information makes the search faster. The default is
    /// [`Effect::Updates`], which is correct for every call.
    fn effect(_call: &<Self::Op as Operation>::Call) -> Effect {
        Effect::Updates
    }
}

/// Takes a state in which all calls up to a time have returned, and that time. Returns a smaller state that no later call can tell from
/// it, if there is one.
pub type Forget<M> = Box<dyn Fn(&M, u32) -> Option<M>>;

/// The kind of effect that a call has, whatever the state is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Effect {
    /// The call never changes the state.
    Observes,
    /// The call is always possible. Its result and the new state are independent of the previous state.
    Overwrites,
    /// Any other call.
    Updates,
}

/// A register with read, write and compare-and-set; `None` means that it has no value. This is also the model of a plain
/// register, which never receives a compare-and-set.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash)]
pub(crate) struct CasRegister(pub Option<i64>);

impl Model for CasRegister {
    type Op = Register;

    fn step(&self, call: &RegisterCall, ret: Option<&RegisterReturn>) -> Option<Self> {
        match (call.op, ret) {
            (RegisterOp::Read, Some(RegisterReturn::Value(seen))) if *seen != self.0 => None,
            (RegisterOp::Read, _) => Some(*self),
            (RegisterOp::Write(v), _) => Some(Self(Some(v))),
            (RegisterOp::Cas { from, to }, _) => (self.0 == Some(from)).then_some(Self(Some(to))),
        }
    }

    fn effect(call: &RegisterCall) -> Effect {
        match call.op {
            RegisterOp::Read => Effect::Observes,
            RegisterOp::Write(_) => Effect::Overwrites,
            RegisterOp::Cas { .. } => Effect::Updates,
        }
    }
}
