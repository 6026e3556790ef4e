//! Splits a history by object, and converts the calls on each object into a *question*: the input of the search that decides
//! whether those calls are linearizable.
//!
//! As in the checker of registers, failed calls are ignored, since they did not happen. Read-only calls of unknown outcome
//! are ignored too. Only the order of events matters, not the time between them. If a call uses several keys, these keys are
//! treated as one object. This is transitive: if one call uses `a` and `b`, and another uses `b` and `c`, all three keys form one
//! object.

use history::{History, Index, Key, Operation, Outcome, Span};

use super::{
    NEVER, Problem,
    model::{Effect, Model},
    object::Object,
    prepare::FastMap,
};

/// One object and its calls, except those that certainly failed.
pub(super) struct One<'a, M: Object> {
    /// The keys of the object, in order of appearance. Empty if the history has no keys.
    pub(super) keys: Vec<&'a Key>,
    /// The calls, in order of invocation.
    pub(super) spans: Vec<&'a Span<M::Recorded>>,
    /// The positions of these calls in the history.
    pub(super) places: Vec<u32>,
}

/// Returns the objects of a history, in order of first appearance.
pub(super) fn split<M: Object>(history: &History<M::Recorded>) -> Vec<One<'_, M>> {
    let mut numbers: FastMap<&Key, u32> = FastMap::default();
    // Keys are numbered from 1. The number 0 stands for the separate object to which all calls without a key belong.
    let mut leaders = vec![0];
    let mut keys = Vec::new();
    let mut of_span = Vec::with_capacity(history.spans().len());
    for span in history.spans() {
        if matches!(span.outcome, Outcome::Fail(_)) {
            of_span.push(None);
            continue;
        }
        let mut object = None;
        M::keys(&span.call, &mut |key| {
            let number = *numbers.entry(key).or_insert_with(|| {
                keys.push(key);
                leaders.push(leaders.len() as u32);
                leaders.len() as u32 - 1
            });
            let one = leader(&mut leaders, number);
            match object.map(|other| leader(&mut leaders, other)) {
                Some(other) => leaders[one.max(other) as usize] = one.min(other),
                None => object = Some(one),
            }
        });
        of_span.push(Some(object.unwrap_or(0)));
    }
    let mut place = vec![None; leaders.len()];
    let mut objects: Vec<One<'_, M>> = Vec::new();
    for (at, span) in history.spans().iter().enumerate() {
        let Some(number) = of_span[at] else { continue };
        let object = leader(&mut leaders, number) as usize;
        let slot = *place[object].get_or_insert_with(|| {
            objects.push(One {
                keys: Vec::new(),
                spans: Vec::new(),
                places: Vec::new(),
            });
            objects.len() - 1
        });
        objects[slot].spans.push(span);
        objects[slot].places.push(at as u32);
    }
    for (key, number) in keys.into_iter().zip(1..) {
        if let Some(slot) = place[leader(&mut leaders, number) as usize] {
            objects[slot].keys.push(key);
        }
    }
    objects
}

/// Finds the object to which the key with this `number` belongs. Returns the smallest key number of that object, which identifies
/// the object. This is the "find" of union-find.
fn leader(leaders: &mut [u32], mut number: u32) -> u32 {
    while leaders[number as usize] != number {
        let above = leaders[number as usize];
        leaders[number as usize] = leaders[above as usize];
        number = above;
    }
    number
}

/// A call as the model sees it. A recorded call can stand for several such calls: for example, a drain of a queue stands for
/// several dequeues. `span` is the position of the recorded call among the calls on the object. `part` says which of the
/// model's calls this is: in the example, 0 is the first dequeue of the drain.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Part {
    pub(super) span: u32,
    pub(super) part: u32,
}

/// A question about some calls on an object.
pub(super) struct Question<M: Model> {
    pub(super) problem: Problem<M>,
    /// For each call of the problem, the recorded call that it comes from.
    pub(super) parts: Vec<Part>,
    /// For each moment of the problem, its position in the history. A moment is the start or the end of a call.
    moments: Vec<Index>,
}

impl<M: Model> Question<M> {
    /// Returns the position that a moment of the problem has in the history.
    pub(super) fn index(&self, moment: u32) -> Index {
        self.moments[moment as usize]
    }
}

impl<M: Object> One<'_, M> {
    /// Builds the question of whether some calls have a legal order: those whose position in `spans` satisfies `kept`.
    ///
    /// Considers the history only up to the event `until`. Calls that were made after `until` are left out. A call that was
    /// answered after `until` may or may not have taken effect by then. If it has, its answer is the one that was recorded.
    ///
    /// If a whole history has a legal order, it also has one up to each `until` (Herlihy & Wing 1990, section 3: the property
    /// is prefix-closed). To get that shorter order, cut the full order after the last call that had ended by `until`. No call
    /// before the cut was made after `until`, because the order respects real time.
    pub(super) fn question(
        &self,
        initial: &M,
        kept: impl Fn(usize) -> bool,
        until: Option<Index>,
    ) -> Question<M> {
        let late = |index: Index| until.is_some_and(|until| index > until);
        let mut calls: Vec<Option<(<M::Op as Operation>::Call, _)>> = Vec::new();
        let mut parts = Vec::new();
        // For each start and end of a call of the model: its position in the history, the `part` of the call, the position of
        // the call in `calls`, and `true` for an end.
        let mut ends: Vec<(Index, u32, u32, bool)> = Vec::new();
        for (at, span) in self.spans.iter().enumerate() {
            if late(span.invoked) {
                break;
            }
            if !kept(at) {
                continue;
            }
            let completed = match span.outcome {
                Outcome::Ok(_) => span.completed.filter(|end| !late(*end)),
                Outcome::Fail(_) | Outcome::Info(_) => None,
            };
            let asked = M::asked(span, self.spans.len());
            for (part, (call, ret)) in asked.into_iter().enumerate() {
                if completed.is_none() && M::effect(&call) == Effect::Observes {
                    continue;
                }
                let (part, number) = (part as u32, parts.len() as u32);
                calls.push(Some((call, ret)));
                parts.push(Part {
                    span: at as u32,
                    part,
                });
                ends.push((span.invoked, part, number, false));
                ends.extend(completed.map(|end| (end, part, number, true)));
            }
        }
        ends.sort_unstable();
        let mut known = vec![NEVER; parts.len()];
        for (moment, (.., number, end)) in (1u32..).zip(&ends) {
            if *end {
                known[*number as usize] = moment;
            }
        }
        let mut problem = Problem::new(initial.clone());
        let mut ordered = Vec::with_capacity(parts.len());
        for (moment, (.., number, end)) in (1u32..).zip(&ends) {
            if !end {
                let at = *number as usize;
                let (call, ret) = calls[at].take().expect("a call begins once");
                problem.call(call, ret, moment, known[at]);
                ordered.push(parts[at]);
            }
        }
        let moments = ends.iter().map(|(index, ..)| *index);
        Question {
            problem,
            parts: ordered,
            moments: std::iter::once(Index(0)).chain(moments).collect(),
        }
    }
}
