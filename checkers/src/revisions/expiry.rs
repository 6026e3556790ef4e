//! Finds keys whose leases should have run out. Only time in which every call was answered counts.

use std::time::Duration;

use history::{Nanos, Outcome, ops::MvccCall};

use super::{
    Case, accepted,
    leases::{Leases, OUTLIVED, lifetime, precedes},
    watches::may_change,
};

/// How long a lease may outlast its time while no call fails. A new leader renews all leases, and calls need not notice an election.
const GRACE: Duration = Duration::from_secs(300);
/// The most that a pause between two calls counts towards that time, because the store may have been down.
const PAUSE: Duration = Duration::from_secs(60);
/// The same two for the reads at the end of a history, when faults have ended.
const FINAL_GRACE: Duration = Duration::from_secs(30);
const FINAL_PAUSE: Duration = Duration::from_secs(1);

/// Returns whether the final reads have waited for a lease in vain. That proves nothing if calls failed meanwhile.
pub(super) fn check(case: &mut Case<'_>, leases: &Leases) -> bool {
    let spans = case.spans();
    let finals = spans.iter().rposition(may_change).map_or(0, |at| at + 1);
    check_from(case, leases, 0, (GRACE, PAUSE));
    check_from(case, leases, finals, (FINAL_GRACE, FINAL_PAUSE))
}

/// Looks at the calls from the `first` on. Returns whether the last read has a key that would be overdue if no call had failed.
fn check_from(
    case: &mut Case<'_>,
    leases: &Leases,
    first: usize,
    (grace, pause): (Duration, Duration),
) -> bool {
    let spans = case.spans();
    // For each call, the time that has passed until it began; and that time at the last call without an answer.
    let (mut clock, mut trouble) = (vec![Duration::ZERO; first], Duration::ZERO);
    let (mut last, mut troubled_until, mut is_overdue) = (Nanos(0), Nanos(0), false);
    for (at, span) in spans.iter().enumerate().skip(first) {
        let now = clock.last().copied().unwrap_or_default() + span.start.since(last).min(pause);
        clock.push(now);
        if !matches!(span.outcome, Outcome::Ok(_)) {
            troubled_until = troubled_until.max(span.end.unwrap_or(Nanos(u64::MAX)));
        }
        if last < troubled_until {
            trouble = now;
        }
        last = span.start;
        let is_now = matches!(span.call, MvccCall::Range { revision: None, .. });
        let answer = accepted(span).filter(|_| is_now);
        is_overdue &= answer.is_none();
        for entry in answer.iter().flat_map(|it| it.found.iter().flatten()) {
            if let Some(lease) = entry.lease.and_then(|id| leases.get(&id))
                && let [grant] = lease.grants[..]
                && precedes(&spans[grant], span)
            {
                let begun = spans.partition_point(|it| Some(it.invoked) < spans[grant].completed);
                let allowed = lifetime(&spans[grant]).saturating_add(grace);
                is_overdue |= span.start.since(spans[begun.max(first)].start) > allowed;
                let quiet = now.saturating_sub(clock[begun].max(trouble));
                if quiet > allowed {
                    case.tell_of_all(OUTLIVED, &[grant, at], || {
                        let (key, seconds) = (entry.key, quiet.as_secs());
                        format!("Key {key} has that lease, and is still there after {seconds} s in which every operation was answered.")
                    });
                }
            }
        }
    }
    is_overdue
}
