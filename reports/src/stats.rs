//! Counts the calls of a run: their outcomes and latencies, the errors, and the answers of each node.

use std::{
    collections::{BTreeMap, btree_map::Entry},
    ptr,
};

use history::{Codec, History, Nanos, Outcome, Reason, Span};
use serde::Serialize;

use crate::{
    Window,
    escape::{VALUE, inert},
    number::grouped,
};

/// The outcome of a call, without the returned value.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum OutcomeKind {
    /// The call took effect.
    Ok,
    /// The call certainly did not take effect.
    Fail,
    /// The outcome is unknown: the call may or may not have taken effect.
    Info,
}

impl OutcomeKind {
    /// All three outcomes, in the order in which they are shown.
    pub const ALL: [Self; 3] = [Self::Ok, Self::Fail, Self::Info];

    /// Returns the kind of an outcome.
    pub fn of<R>(outcome: &Outcome<R>) -> Self {
        match outcome {
            Outcome::Ok(_) => Self::Ok,
            Outcome::Fail(_) => Self::Fail,
            Outcome::Info(_) => Self::Info,
        }
    }

    /// Returns `ok`, `fail` or `info`.
    pub fn word(self) -> &'static str {
        match self {
            Self::Ok => "ok",
            Self::Fail => "fail",
            Self::Info => "info",
        }
    }
}

/// How many calls ended with each outcome.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, serde::Deserialize)]
pub struct Counts {
    /// The number of calls that took effect.
    pub ok: u64,
    /// The number of calls that certainly did not take effect.
    pub fail: u64,
    /// The number of calls with an unknown outcome.
    pub info: u64,
}

impl Counts {
    /// Returns the number of all calls.
    pub fn total(self) -> u64 {
        self.ok + self.fail + self.info
    }

    /// Returns the number of calls with this outcome.
    pub fn of(self, kind: OutcomeKind) -> u64 {
        match kind {
            OutcomeKind::Ok => self.ok,
            OutcomeKind::Fail => self.fail,
            OutcomeKind::Info => self.info,
        }
    }

    pub(crate) fn add(&mut self, kind: OutcomeKind) {
        match kind {
            OutcomeKind::Ok => self.ok += 1,
            OutcomeKind::Fail => self.fail += 1,
            OutcomeKind::Info => self.info += 1,
        }
    }
}

/// The counts and latencies of the calls of one function, such as `read` or `write`.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct CallStats {
    /// The name of the function.
    pub f: String,
    /// How many calls of the function ended with each outcome.
    pub counts: Counts,
    /// The median, the 99th percentile and the maximum of the latencies of `ok` calls. `None` if there were none.
    pub latency: Option<[Nanos; 3]>,
}

/// An example of a call that ended with an error.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Example {
    /// The time at which the call was made.
    pub at: Nanos,
    /// The name of the node that was asked; `?` if it is not known.
    pub node: String,
    /// The index of the call's invocation.
    pub index: u32,
    /// The system's own error message, escaped so that it is safe to show (see [`escape`](crate::escape)); empty if there was
    /// none.
    pub detail: String,
}

/// A class of errors, with the outcome that the client reported for them. The outcome can reveal a bug in the client. For example,
/// the client may report a timeout as `fail`, although the call may have taken effect.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct ErrorClass {
    /// The name of the class, such as `timeout` or `refused`.
    pub class: String,
    /// The outcome of the calls with such an error.
    pub outcome: OutcomeKind,
    /// The number of calls with such an error.
    pub count: u64,
    /// The first call with such an error.
    pub first: Example,
    /// The last call with such an error.
    pub last: Example,
}

/// How one node answered its clients.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct NodeUse {
    /// The name of the node.
    pub name: String,
    /// How many calls to the node ended with each outcome.
    pub counts: Counts,
    /// The longest period during the workload in which the node gave no `ok` answer. `None` if the node was never asked.
    pub silence: Option<Window>,
}

/// The counts and latencies of all calls of a run.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Stats {
    /// How many calls of the run ended with each outcome.
    pub counts: Counts,
    /// The median, the 99th percentile and the maximum of the latencies of all `ok` calls.
    pub latency: Option<[Nanos; 3]>,
    /// The counts and latencies for each function, in alphabetical order.
    pub calls: Vec<CallStats>,
    /// The classes of errors, the most frequent first.
    pub errors: Vec<ErrorClass>,
    /// The number of error classes beyond the first [`Stats::MAX_ERRORS`]. A run can have that many classes if the system
    /// puts varying values, such as keys, into the class names.
    pub errors_left_out: u64,
    /// How each node answered its clients, in the order in which the run names the nodes.
    pub nodes: Vec<NodeUse>,
}

impl Stats {
    /// The largest number of error classes that are listed.
    pub const MAX_ERRORS: usize = 100;

    /// Computes the statistics. `timed` says whether the history has real times. If not, no latencies are computed. Takes
    /// O(n log n) time for n calls.
    pub(crate) fn new<O: Codec>(history: &History<O>, workload: Window, timed: bool) -> Self {
        let mut counts = Counts::default();
        let mut by_f: Vec<(&'static str, Counts, Vec<u64>)> = Vec::new();
        let mut errors: BTreeMap<(String, OutcomeKind), ErrorClass> = BTreeMap::new();
        for span in history.spans() {
            let kind = OutcomeKind::of(&span.outcome);
            counts.add(kind);
            let f = O::name(&span.call);
            // There are few names, and equal names nearly always have the same address in memory. So comparing the
            // addresses is usually enough.
            let known = by_f
                .iter()
                .position(|(known, ..)| ptr::eq(*known, f) || *known == f);
            let at = known.unwrap_or_else(|| {
                by_f.push((f, Counts::default(), Vec::new()));
                by_f.len() - 1
            });
            let (_, of_f, latencies) = &mut by_f[at];
            of_f.add(kind);
            match &span.outcome {
                Outcome::Ok(_) if timed => latencies.extend(latency(span).map(|n| n.0)),
                Outcome::Ok(_) => {}
                Outcome::Fail(reason) | Outcome::Info(reason) => {
                    note_error(&mut errors, history, span, kind, reason);
                }
            }
        }
        by_f.sort_unstable_by_key(|(f, ..)| *f);
        let mut all: Vec<u64> = by_f.iter().flat_map(|(.., l)| l.iter().copied()).collect();
        let calls = by_f
            .into_iter()
            .map(|(f, counts, mut latencies)| CallStats {
                f: f.to_owned(),
                counts,
                latency: quantiles(&mut latencies),
            })
            .collect();
        let mut errors: Vec<_> = errors.into_values().collect();
        errors.sort_by(|a, b| b.count.cmp(&a.count).then_with(|| a.class.cmp(&b.class)));
        let errors_left_out = errors.len().saturating_sub(Self::MAX_ERRORS) as u64;
        errors.truncate(Self::MAX_ERRORS);
        Self {
            counts,
            latency: quantiles(&mut all),
            calls,
            errors,
            errors_left_out,
            nodes: nodes(history, workload),
        }
    }

    /// Returns the most frequent errors, such as `timeout × 45 (n3)`. The parentheses hold the node that first gave the error,
    /// and that node's error message, if there was one.
    pub fn frequent_errors(&self) -> Vec<String> {
        const TOLD: usize = 3;
        let errors = self.errors.iter().take(TOLD).map(|error| {
            let first = &error.first;
            let said = [first.node.as_str(), first.detail.as_str()];
            let said: Vec<&str> = said
                .into_iter()
                .filter(|s| !["", "?"].contains(s))
                .collect();
            let said = match said.as_slice() {
                [] => String::new(),
                some => format!(" ({})", some.join(": ")),
            };
            format!("{} × {}{said}", error.class, grouped(error.count))
        });
        errors.collect()
    }

    /// Returns the longest time without an `ok` answer from a node, and the name of the node.
    pub fn longest_silence(&self) -> Option<(&str, Window)> {
        self.nodes
            .iter()
            .filter_map(|n| Some((n.name.as_str(), n.silence?)))
            .max_by_key(|(_, w)| w.until.since(w.from))
    }
}

/// Returns the time from sending a call to its answer, or `None` if there was no answer.
pub(crate) fn latency<O: Codec>(span: &Span<O>) -> Option<Nanos> {
    span.end
        .map(|end| Nanos(end.0.saturating_sub(span.start.0)))
}

/// Returns the median, the 99th percentile (nearest rank) and the maximum. O(n).
pub(crate) fn quantiles(values: &mut [u64]) -> Option<[Nanos; 3]> {
    let max = *values.iter().max()?;
    let size = values.len();
    // Selecting the 99th percentile moves all smaller values in front of it. The search for the median can therefore skip the
    // values after the 99th percentile.
    let mut at = |permille: usize, within: usize| {
        let rank = (size * permille).div_ceil(1000).max(1);
        let (_, value, _) = values[..within].select_nth_unstable(rank - 1);
        (rank, Nanos(*value))
    };
    let (within, late) = at(990, size);
    let (_, median) = at(500, within);
    Some([median, late, Nanos(max)])
}

fn note_error<O: Codec>(
    errors: &mut BTreeMap<(String, OutcomeKind), ErrorClass>,
    history: &History<O>,
    span: &Span<O>,
    outcome: OutcomeKind,
    reason: &Reason,
) {
    let example = || Example {
        at: span.start,
        node: inert(history.node_name(span), VALUE),
        index: span.invoked.0,
        detail: inert(reason.detail(), VALUE),
    };
    let class = inert(reason.class(), VALUE);
    match errors.entry((class.clone(), outcome)) {
        Entry::Vacant(slot) => {
            slot.insert(ErrorClass {
                class,
                outcome,
                count: 1,
                first: example(),
                last: example(),
            });
        }
        Entry::Occupied(mut slot) => {
            let class = slot.get_mut();
            class.count += 1;
            class.last = example();
        }
    }
}

fn nodes<O: Codec>(history: &History<O>, workload: Window) -> Vec<NodeUse> {
    let mut counts = vec![Counts::default(); history.nodes().iter().len()];
    let mut answers: Vec<Vec<u64>> = vec![Vec::new(); counts.len()];
    for span in history.spans() {
        let Some(at) = span.node.map(|id| usize::from(id.0)) else {
            continue;
        };
        let Some(of_node) = counts.get_mut(at) else {
            continue;
        };
        of_node.add(OutcomeKind::of(&span.outcome));
        if let (Outcome::Ok(_), Some(end)) = (&span.outcome, span.end)
            && (workload.from..=workload.until).contains(&end)
        {
            answers[at].push(end.0);
        }
    }
    history
        .nodes()
        .iter()
        .zip(counts)
        .zip(answers)
        .map(|(((_, name), counts), answers)| NodeUse {
            name: inert(name, VALUE),
            counts,
            silence: (counts.total() > 0).then(|| longest_gap(answers, workload)),
        })
        .collect()
}

fn longest_gap(mut answers: Vec<u64>, within: Window) -> Window {
    answers.push(within.until.0);
    answers.sort_unstable();
    let mut longest = Window {
        from: within.from,
        until: within.from,
    };
    let mut last = within.from;
    for at in answers.into_iter().map(Nanos) {
        if at.since(last) > longest.until.since(longest.from) {
            longest = Window {
                from: last,
                until: at,
            };
        }
        last = last.max(at);
    }
    longest
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quantiles_are_values_that_occurred() {
        let mut v: Vec<u64> = (1..=100).rev().collect();
        assert_eq!(quantiles(&mut v), Some([Nanos(50), Nanos(99), Nanos(100)]));
        assert_eq!(quantiles(&mut []), None);
        assert_eq!(quantiles(&mut [7]), Some([Nanos(7); 3]));
    }

    #[test]
    fn the_longest_gap_reaches_to_both_ends_of_the_window() {
        let within = Window {
            from: Nanos(10),
            until: Nanos(100),
        };
        let gap = |from, until| Window {
            from: Nanos(from),
            until: Nanos(until),
        };
        assert_eq!(longest_gap(vec![], within), gap(10, 100));
        assert_eq!(longest_gap(vec![20, 30], within), gap(30, 100));
        assert_eq!(longest_gap(vec![90, 70], within), gap(10, 70));
    }
}
