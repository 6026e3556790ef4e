//! Two sequential models of sets, for linearizability checks. In `Elements`, a read returns the whole set. `Membership` has the
//! operations `add`, `remove` and `contains`, each on a single element.

use std::collections::BTreeSet;

use history::{
    Outcome, Span,
    ops::{Members, MembersCall, MembersOp, MembersReturn, Set, SetCall, SetOp, SetReturn},
};

use super::shared::Shared;
use crate::linear::{
    Calls, Effect, Forget, Marks, Model, NEVER, Names, Object, Problem, distinct::Decision, once,
    prepare::FastMap, shortcut,
};

/// A set that only grows. A read returns all elements, each once.
///
/// The checker reports a violation with a witness: a few calls that prove it. When the checker shrinks a witness, it may drop the
/// additions of an element that no remaining read saw. This is safe: a read after such an addition would have seen the element,
/// so any legal order puts all remaining reads before the dropped additions.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub struct Elements {
    settled: Settled,
    others: BTreeSet<i64>,
}

/// The elements whose additions have returned. All states of a search at one time have them, so they share one table.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
struct Settled {
    /// The place of each element in the order in which the additions return.
    places: Shared<FastMap<i64, usize>>,
    count: usize,
}

impl Settled {
    fn contains(&self, element: i64) -> bool {
        self.places.get(&element).is_some_and(|it| *it < self.count)
    }
}

impl Model for Elements {
    type Op = Set;

    fn step(&self, call: &SetCall, ret: Option<&SetReturn>) -> Option<Self> {
        let mut next = self.clone();
        match (call.op, ret) {
            (SetOp::Add(v), _) => next.others.extend((!self.settled.contains(v)).then_some(v)),
            (SetOp::Read, Some(SetReturn::Elements(seen))) => {
                let has = |v: &i64| self.settled.contains(*v) || self.others.contains(v);
                let same =
                    seen.len() == self.settled.count + self.others.len() && seen.iter().all(has);
                let once = || seen.iter().collect::<BTreeSet<_>>().len() == seen.len();
                if !same || !once() {
                    return None;
                }
            }
            (SetOp::Read, _) => {}
        }
        Some(next)
    }

    fn forgetting(problem: &Problem<Self>) -> Option<Forget<Self>> {
        let mut added =
            Vec::from_iter(problem.calls().filter_map(|(call, _, end)| match call.op {
                SetOp::Add(v) if end != NEVER => Some((end, v)),
                _ => None,
            }));
        added.sort_unstable();
        let mut places = FastMap::default();
        added.retain(|(_, v)| {
            let next = places.len();
            *places.entry(*v).or_insert(next) == next
        });
        let places = Shared::new(places);
        Some(Box::new(move |state, time| {
            let count = added.partition_point(|(end, _)| *end <= time);
            (count > state.settled.count).then(|| {
                let settled = Settled {
                    places: places.clone(),
                    count,
                };
                let others = state
                    .others
                    .iter()
                    .copied()
                    .filter(|it| !settled.contains(*it))
                    .collect();
                Self { settled, others }
            })
        }))
    }

    fn effect(call: &SetCall) -> Effect {
        match call.op {
            SetOp::Add(_) => Effect::Updates,
            SetOp::Read => Effect::Observes,
        }
    }
}

impl Object for Elements {
    const NAME: &'static str = "set";
    type Recorded = Set;

    fn initially(_: Option<i64>) -> Self {
        Self::default()
    }

    fn asked(span: &Span<Set>, _: usize) -> Calls<Self::Op> {
        once(span)
    }

    fn marks(spans: &[&Span<Set>]) -> Vec<Marks> {
        let mut names = Names::default();
        let marks = spans.iter().map(|span| {
            let mut marks = Marks::alone();
            match (span.call.op, &span.outcome) {
                (SetOp::Add(v), _) => marks.makes(names.number(v)),
                (SetOp::Read, Outcome::Ok(SetReturn::Elements(seen))) => {
                    seen.iter().for_each(|v| marks.sees(names.number(*v)));
                }
                (SetOp::Read, _) => {}
            }
            marks
        });
        marks.collect()
    }
}

/// A set with the operations `add`, `remove` and `contains`.
///
/// When a witness is shrunk, all additions and removals of an element may be dropped together if no `contains` call for that
/// element remains. This is safe because no other call depends on these additions and removals.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub struct Membership(BTreeSet<i64>);

impl Model for Membership {
    type Op = Members;

    fn step(&self, call: &MembersCall, ret: Option<&MembersReturn>) -> Option<Self> {
        let mut next = self.clone();
        let yes = match call.op {
            MembersOp::Add(v) => next.0.insert(v),
            MembersOp::Remove(v) => next.0.remove(&v),
            MembersOp::Contains(v) => next.0.contains(&v),
        };
        let told = ret.and_then(|ret| ret.0);
        told.is_none_or(|told| told == yes).then_some(next)
    }

    fn effect(call: &MembersCall) -> Effect {
        match call.op {
            MembersOp::Add(_) | MembersOp::Remove(_) => Effect::Updates,
            MembersOp::Contains(_) => Effect::Observes,
        }
    }
}

impl Object for Membership {
    const NAME: &'static str = "members";
    type Recorded = Members;

    fn initially(_: Option<i64>) -> Self {
        Self::default()
    }

    fn asked(span: &Span<Members>, _: usize) -> Calls<Self::Op> {
        once(span)
    }

    fn shortcut(problem: &Problem<Self>) -> Option<Decision> {
        shortcut::members(problem)
    }

    fn marks(spans: &[&Span<Members>]) -> Vec<Marks> {
        let mut names = Names::default();
        let marks = spans.iter().map(|span| {
            let element = names.number(span.call.op.element());
            let mut marks = Marks::alone();
            match span.call.op {
                MembersOp::Contains(_) => marks.sees(element),
                MembersOp::Add(_) | MembersOp::Remove(_) => marks.makes(element),
            }
            marks
        });
        marks.collect()
    }
}
