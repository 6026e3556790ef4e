//! Finds calls that had to be refused but were carried out, and refusals without a reason.

use history::{
    Outcome,
    ops::{MvccCall, MvccRefusal},
};

use super::{
    Case, accepted,
    leases::{Leases, needed_lease},
    may_precede,
    timeline::{Timeline, made},
};

/// Returns whether a compaction to the revision `to` forbids a call. The state at that revision stays, but cannot be compacted again.
fn is_compacted(call: &MvccCall, to: i64) -> bool {
    call.needed_revision()
        .is_some_and(|own| own < to || own == to && matches!(call, MvccCall::Compact { .. }))
}

/// Returns the number of refusals.
pub(super) fn check(case: &mut Case<'_>, timeline: &Timeline, leases: &Leases) -> u64 {
    let newest = &timeline.newest;
    let (spans, mut count) = (case.spans(), 0);
    let compacts = |call: &MvccCall| {
        call.needed_revision()
            .filter(|_| matches!(call, MvccCall::Compact { .. }))
    };
    let compacted = case.highest_before(|call, _| compacts(call));
    // The highest revision to which the calls up to each one may have compacted.
    let tried = Vec::from_iter(spans.iter().scan(None, |highest, span| {
        *highest = compacts(&span.call)
            .filter(|_| may_precede(span, span))
            .max(*highest);
        Some(*highest)
    }));
    for (at, span) in spans.iter().enumerate() {
        let Outcome::Ok(answer) = &span.outcome else {
            continue;
        };
        let has_ended = |other: &usize| {
            accepted(&spans[*other]).is_some() && spans[*other].completed < Some(span.invoked)
        };
        let lease_of = |call: &MvccCall| needed_lease(call).map(|id| (id, leases.get(&id)));
        if let Some(why) = answer.refused {
            count += 1;
            let begun = spans.partition_point(|other| Some(other.invoked) < span.completed);
            let has_reason = |call: &MvccCall| match why {
                MvccRefusal::Compacted => {
                    let furthest = tried[begun.max(1) - 1].max(answer.compacted);
                    furthest.is_some_and(|to| is_compacted(call, to))
                }
                MvccRefusal::Future => {
                    call.needed_revision() > newest[at].map(|(revision, _)| revision)
                }
                MvccRefusal::NoLease => lease_of(call).is_some_and(|(_, lease)| {
                    lease.is_none_or(|it| !it.grants.iter().any(has_ended) || it.may_end(spans, at))
                }),
                _ => call.changes_twice(),
            };
            if !span.call.steps().iter().chain([&span.call]).any(has_reason) {
                let grants = span
                    .call
                    .steps()
                    .iter()
                    .chain([&span.call])
                    .filter_map(|call| lease_of(call)?.1?.grants.first().copied());
                let proof = match why {
                    MvccRefusal::Future => newest[at].map(|(_, by)| by),
                    MvccRefusal::NoLease => grants.min(),
                    _ => None,
                };
                case.tell(
                    ("wrongly-refused", "a refusal without a reason"),
                    &Vec::from_iter(proof.into_iter().chain([at])),
                    || "No operation gives the store that reason.".to_owned(),
                );
            }
            continue;
        }
        // A member need not know of a compaction yet when it begins a watch.
        let is_watch = matches!(span.call, MvccCall::Follow { .. });
        for call in made(span)
            .map(|(step, _)| step)
            .chain([&span.call])
            .filter(|_| !is_watch)
        {
            let is_granted = |grant: &usize| may_precede(&spans[*grant], span);
            let (proof, why) = if call.changes_twice() {
                (None, "it changes a key twice")
            } else if call.needed_revision() > Some(answer.revision) {
                (None, "its revision is still to come")
            } else if let Some((_, by)) = compacted[at].filter(|(to, _)| is_compacted(call, *to)) {
                (Some(by), "its revision was compacted")
            } else if lease_of(call)
                .is_some_and(|(_, lease)| !lease.is_some_and(|it| it.grants.iter().any(is_granted)))
            {
                (None, "its lease was never granted")
            } else if let Some(by) =
                lease_of(call).and_then(|(_, lease)| lease?.revoked_before(spans, at))
            {
                (Some(by), "its lease was revoked")
            } else {
                continue;
            };
            case.tell(
                ("wrongly-accepted", "an operation that had to be refused"),
                &Vec::from_iter(proof.into_iter().chain([at])),
                || format!("The last operation had to be refused, because {why}."),
            );
            break;
        }
    }
    count
}
