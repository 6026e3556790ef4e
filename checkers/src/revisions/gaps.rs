//! Finds a revision that nothing can have made, in a store that has no other clients.
//!
//! A revision without a known call needs a cause: a call of unknown outcome, or the end of a lease that had a key. The cause must agree with
//! what was found before and after that revision, and it makes only one.

use std::collections::BTreeSet;

use history::{
    Span,
    ops::{Mvcc, MvccCall},
};

use super::{
    Case, accepted,
    leases::{Leases, needed_lease},
    revision,
    timeline::{Timeline, made, read_at},
};

const SKIPPED: (&str, &str) = ("revision-skipped", "a revision without a change");

struct Gaps<'g> {
    spans: &'g [Span<Mvcc>],
    timeline: &'g Timeline,
    leases: &'g Leases,
    /// The keys that calls did not find, each with the revision.
    absent: BTreeSet<(i64, i64)>,
}

/// Reports the first such revision after the first answer.
pub(super) fn check(case: &mut Case<'_>, timeline: &Timeline, leases: &Leases) {
    let spans = case.spans();
    let answered =
        |(at, span): (usize, &Span<Mvcc>)| Some((revision(&span.call, accepted(span)?)?, at));
    let answers = BTreeSet::from_iter(spans.iter().enumerate().filter_map(answered));
    let gaps = Gaps {
        spans,
        timeline,
        leases,
        absent: absent(spans, timeline),
    };
    let (mut causes, mut needed) = (BTreeSet::new(), 0);
    for (&(from, before), &(until, after)) in answers.iter().zip(answers.iter().skip(1)) {
        let mut free = from;
        while timeline.room(free, until) > 0 {
            free = timeline.free_after(free);
            let own = gaps.causes(free, after);
            causes.extend(own.iter().copied());
            needed += 1;
            if own.is_empty() || causes.len() < needed {
                return case.tell_of_all(SKIPPED, &[before, after], || {
                    format!("No operation and no end of a lease is left that can have made revision {free}, and the store has no other clients.")
                });
            }
        }
    }
}

fn absent(spans: &[Span<Mvcc>], timeline: &Timeline) -> BTreeSet<(i64, i64)> {
    let mut all = BTreeSet::new();
    for (at, span) in spans.iter().enumerate() {
        for (step, found) in made(span) {
            let (from, to) = step.keys().unwrap_or_default();
            let keys = timeline.keys.range(from..=to.max(from)).map(|it| *it.0);
            let lacking = keys.filter(|key| found.iter().all(|it| it.key != *key));
            all.extend(lacking.map(|key| (key, read_at(step, timeline.before(at, span)))));
            // Later steps lack what this one has deleted.
            if matches!(step, MvccCall::DeleteRange { .. }) {
                break;
            }
        }
    }
    all
}

impl Gaps<'_> {
    /// Returns the calls that can have made a revision before the call `at` ended. A grant stands for the end of its lease.
    fn causes(&self, revision: i64, at: usize) -> Vec<usize> {
        let (spans, timeline, mut all) = (self.spans, self.timeline, Vec::new());
        let fits = |by: &&usize| {
            let steps = spans[**by].call.steps();
            steps.iter().all(
                |step| !matches!(*step, MvccCall::Put { key, .. } if !self.may_put(key, revision)),
            )
        };
        for &key in timeline.keys.keys() {
            let last = timeline.last_before(key, revision).map(|it| it.1);
            let seen = last.map_or(i64::MIN, |it| it.seen.0);
            if seen >= revision {
                continue;
            }
            let puts = timeline.unseen_puts(key, revision);
            all.extend(puts.iter().filter(fits));
            let gone = self.absent.range((key, seen)..(key, revision)).next_back();
            let put = last.filter(|it| it.value.is_some() && gone.is_none());
            let has_room = timeline.room(gone.map_or(seen, |it| it.1), revision - 1) > 0;
            let puts = if has_room { puts } else { &[] };
            if put.is_some() || !puts.is_empty() {
                all.extend(timeline.unseen_deletes(key, revision).iter().filter(fits));
            }
            let steps = puts.iter().flat_map(|by| spans[*by].call.steps());
            let ids = steps
                .filter_map(needed_lease)
                .chain(put.and_then(|it| it.lease));
            for lease in ids.filter_map(|id| self.leases.get(&id)) {
                let (after, until) = lease.window(spans, timeline);
                if after < revision && revision <= until && lease.may_end(spans, at) {
                    all.extend(&lease.grants);
                }
            }
        }
        all
    }

    /// Returns whether a key can have been put at a revision, although nobody saw the value.
    fn may_put(&self, key: i64, revision: i64) -> bool {
        let timeline = self.timeline;
        let is_kept = timeline
            .last_before(key, revision)
            .is_some_and(|(_, it)| it.seen.0 >= revision);
        let gone = self.absent.range((key, revision)..=(key, i64::MAX)).next();
        !is_kept
            && gone.is_none_or(|&(_, until)| {
                timeline.room(revision, until) > 0
                    || timeline.keys[&key].range(revision..=until).next().is_some()
            })
    }
}
