//! Creates the finding (the report of a violation) for an object whose calls have no legal order. The finding shows a *witness*:
//! a subset of the calls that is enough to prove the violation. A small witness is checked again before it is reported. This
//! second check is the *oracle*, [`brute`], which tries every order of the witness's calls. If the oracle finds a legal order, the
//! violation is not reported, and the verdict is `unknown`.

use history::{History, Index};

use super::{
    asked::{One, Question},
    brute,
    distinct::Violation,
    object::Object,
    reduce::{Units, reduce},
    telling::{explain, place, told},
};
use crate::{Budget, Cause, Finding};

/// The largest number of calls in a witness that the oracle checks again.
const ORACLE: usize = 12;

/// The conclusion about one object.
pub(super) enum Judged {
    /// The calls have a legal order.
    Ordered,
    /// The calls have no legal order.
    Impossible(Box<Finding>),
    /// It is unknown whether the calls have a legal order.
    GaveUp(Cause),
}

/// Returns a finding about an object whose calls have no legal order. `until` is the first event that makes a legal order
/// impossible, and `ordered` is the number of calls that succeeded before this event. If the oracle finds a legal order of the
/// witness, returns [`contradicted`] instead.
pub(super) fn accuse<M: Object>(
    history: &History<M::Recorded>,
    one: &One<'_, M>,
    initial: &M,
    until: Index,
    ordered: usize,
    budget: Budget,
) -> Judged {
    let reduced = reduce(one, initial, until, budget);
    let witness = reduced.witness(one, initial, until);
    let shown = |at: usize| witness.binary_search(&at).is_ok();
    let few = one.question(initial, shown, Some(until));
    let (key, on) = place(one);
    if few.parts.len() <= ORACLE && brute::linearizable(&few.problem) {
        return contradicted(few.parts.len(), &on);
    }
    let spans = || witness.iter().map(|at| one.spans[*at]);
    let last = spans().find(|span| span.completed == Some(until));
    let starts = spans().map(|span| span.start);
    Judged::Impossible(Box::new(Finding {
        title: format!("no order explains the operations{on}"),
        property: "linearizable".to_owned(),
        explanation: explain(history, one, &witness, until, ordered),
        key,
        witness: spans().map(|span| span.invoked).collect(),
        from: starts.min().unwrap_or_default(),
        until: last.and_then(|span| span.end).unwrap_or_default(),
        minimal: reduced.minimal(&witness),
        ..Finding::new("not-linearizable")
    }))
}

/// Returns the conclusion that two algorithms disagree about some calls. `calls` is the number of the calls, and `on` names
/// their key, such as ` on key 17`.
pub(super) fn contradicted(calls: usize, on: &str) -> Judged {
    Judged::GaveUp(Cause {
        text: format!(
            "two algorithms disagree about {calls} operations{on}, which is a bug in schism"
        ),
        ..Cause::of("checker/disagreement")
    })
}

/// Returns a finding about a violation that was found without a search. The witness consists of the calls of the violation,
/// plus all other calls of their units. A unit is a group of calls that a witness must keep or drop together. If the oracle finds
/// a legal order of the witness, returns [`contradicted`] instead.
pub(super) fn accuse_at_once<M: Object>(
    history: &History<M::Recorded>,
    one: &One<'_, M>,
    initial: &M,
    question: &Question<M>,
    violation: &Violation,
) -> Judged {
    let calls = violation.calls.iter();
    let calls = calls.map(|call| question.parts[*call].span as usize);
    let witness = Units::new(one).whole(calls);
    let shown = |at: usize| witness.binary_search(&at).is_ok();
    let few = one.question(initial, shown, None);
    let (key, on) = place(one);
    if few.parts.len() <= ORACLE && brute::linearizable(&few.problem) {
        return contradicted(few.parts.len(), &on);
    }
    let spans = || witness.iter().map(|at| one.spans[*at]);
    let mut sentences = vec![violation.explanation()];
    sentences.extend(told(history, one, &witness));
    let starts = spans().map(|span| span.start);
    Judged::Impossible(Box::new(Finding {
        title: format!("{}{on}", violation.title()),
        property: "linearizable".to_owned(),
        explanation: sentences.join(" "),
        key,
        witness: spans().map(|span| span.invoked).collect(),
        from: starts.min().unwrap_or_default(),
        until: spans()
            .filter_map(|span| span.end)
            .max()
            .unwrap_or_default(),
        minimal: violation.is_minimal() && few.parts.len() == violation.calls.len(),
        ..Finding::new("not-linearizable")
    }))
}
