//! Counts the calls of a run: their outcomes and latencies, the errors, and the answers of each node.

use std::{
    collections::{BTreeMap, btree_map::Entry},
    ptr,
};

use history::{Nanos, Nodes, Reason, Row, Status, Table};
use schemars::JsonSchema;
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
    /// The operation took effect.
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
    pub fn of(outcome: Status<'_>) -> Self {
        match outcome {
            Status::Ok => Self::Ok,
            Status::Fail(_) => Self::Fail,
            Status::Info(_) => Self::Info,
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
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, serde::Deserialize, JsonSchema)]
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

    pub(crate) fn sum(all: impl IntoIterator<Item = Self>) -> Self {
        all.into_iter().fold(Self::default(), |sum, one| Self {
            ok: sum.ok + one.ok,
            fail: sum.fail + one.fail,
            info: sum.info + one.info,
        })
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
    pub(crate) fn new(history: &dyn Table, workload: Window, timed: bool) -> Self {
        let mut counting = Counting::new(history.nodes().clone(), workload);
        for span in history.rows() {
            counting.add(&span);
        }
        counting.finish(timed.then_some(history))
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
pub(crate) fn latency(span: &Row<'_>) -> Option<Nanos> {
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

/// The statistics of the calls so far.
pub(crate) struct Counting {
    nodes: Nodes,
    workload: Window,
    /// The counts and the longest latency of each function.
    by_f: Vec<(&'static str, Counts, u64)>,
    errors: BTreeMap<(String, OutcomeKind), ErrorClass>,
    by_node: Vec<(Counts, Silence)>,
}

/// The search for the longest time between two answers.
#[derive(Clone)]
struct Silence {
    /// The answers that have not been looked at.
    answers: Vec<u64>,
    last: Nanos,
    longest: Window,
}

impl Silence {
    fn since(from: Nanos) -> Self {
        Self {
            answers: Vec::new(),
            last: from,
            longest: Window { from, until: from },
        }
    }

    /// Looks at the answers so far. No earlier ones may follow.
    fn settle(&mut self) {
        self.answers.sort_unstable();
        for at in self.answers.drain(..).map(Nanos) {
            if at.since(self.last) > self.longest.until.since(self.longest.from) {
                self.longest = Window {
                    from: self.last,
                    until: at,
                };
            }
            self.last = self.last.max(at);
        }
    }

    fn until(mut self, end: Nanos) -> Window {
        self.answers.push(end.0);
        self.settle();
        self.longest
    }
}

impl Counting {
    /// The largest number of error classes that are told apart.
    const CLASSES: usize = 100_000;

    pub(crate) fn new(nodes: Nodes, workload: Window) -> Self {
        let by_node = vec![(Counts::default(), Silence::since(workload.from)); nodes.iter().len()];
        Self {
            nodes,
            workload,
            by_f: Vec::new(),
            errors: BTreeMap::new(),
            by_node,
        }
    }

    /// Counts a call. Returns the counts of its function so far.
    pub(crate) fn add(&mut self, span: &Row<'_>) -> Counts {
        let kind = OutcomeKind::of(span.outcome);
        let f = span.call.name();
        // There are few names, and equal names nearly always have the same address in memory. So comparing the
        // addresses is usually enough.
        let known = self
            .by_f
            .iter()
            .position(|(known, ..)| ptr::eq(*known, f) || *known == f);
        let at = known.unwrap_or_else(|| {
            self.by_f.push((f, Counts::default(), 0));
            self.by_f.len() - 1
        });
        self.by_f[at].1.add(kind);
        match span.outcome {
            Status::Ok => self.by_f[at].2 = self.by_f[at].2.max(latency(span).map_or(0, |n| n.0)),
            Status::Fail(reason) | Status::Info(reason) => self.error(span, kind, reason),
        }
        if let Some((counts, silence)) = span
            .receiver
            .and_then(|id| self.by_node.get_mut(usize::from(id.0)))
        {
            counts.add(kind);
            let end = span
                .end
                .filter(|end| (self.workload.from..=self.workload.until).contains(end));
            silence
                .answers
                .extend(end.filter(|_| kind == OutcomeKind::Ok).map(|end| end.0));
        }
        self.by_f[at].1
    }

    /// Frees memory. All calls that are added later must have ended later.
    pub(crate) fn settle(&mut self) {
        self.by_node
            .iter_mut()
            .for_each(|(_, silence)| silence.settle());
    }

    /// Ends the workload at this time, unless it has ended earlier.
    pub(crate) fn end(&mut self, until: Nanos) {
        self.workload.until = self.workload.until.min(until);
    }

    fn error(&mut self, span: &Row<'_>, outcome: OutcomeKind, reason: &Reason) {
        let example = || Example {
            at: span.start,
            node: inert(span.receiver.map_or("?", |id| self.nodes.name(id)), VALUE),
            index: span.invoked.0,
            detail: inert(reason.detail(), VALUE),
        };
        let is_full = self.errors.len() == Self::CLASSES;
        match self.errors.entry((inert(reason.class(), VALUE), outcome)) {
            Entry::Vacant(_) if is_full => {}
            Entry::Vacant(slot) => {
                let class = slot.key().0.clone();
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

    /// Returns the statistics. The medians and percentiles of the latencies are those of the calls `timed`.
    pub(crate) fn finish(mut self, timed: Option<&dyn Table>) -> Stats {
        self.by_f.sort_unstable_by_key(|(f, ..)| *f);
        let mut latencies = vec![Vec::new(); self.by_f.len()];
        for span in timed
            .into_iter()
            .flat_map(|it| it.rows())
            .filter(|span| span.outcome.is_ok())
        {
            let name = span.call.name();
            if let Some(at) = self
                .by_f
                .iter()
                .position(|(f, ..)| ptr::eq(*f, name) || *f == name)
            {
                latencies[at].extend(latency(&span).map(|n| n.0));
            }
        }
        let with_most = |latencies: &mut [u64], most: u64| {
            quantiles(latencies).map(|[median, late, _]| [median, late, Nanos(most)])
        };
        let most = self.by_f.iter().map(|(.., most)| *most).max().unwrap_or(0);
        let latency = with_most(&mut latencies.concat(), most);
        let calls: Vec<CallStats> = (self.by_f.iter().zip(&mut latencies))
            .map(|(&(f, counts, most), latencies)| CallStats {
                f: f.to_owned(),
                counts,
                latency: with_most(latencies, most),
            })
            .collect();
        let mut errors: Vec<_> = self.errors.into_values().collect();
        errors.sort_by(|a, b| b.count.cmp(&a.count).then_with(|| a.class.cmp(&b.class)));
        let errors_left_out = errors.len().saturating_sub(Stats::MAX_ERRORS) as u64;
        errors.truncate(Stats::MAX_ERRORS);
        let nodes = self
            .nodes
            .iter()
            .zip(self.by_node)
            .map(|((_, name), (counts, silence))| NodeUse {
                name: inert(name, VALUE),
                counts,
                silence: (counts.total() > 0).then(|| silence.until(self.workload.until)),
            });
        Stats {
            counts: Counts::sum(calls.iter().map(|call| call.counts)),
            latency,
            calls,
            errors,
            errors_left_out,
            nodes: nodes.collect(),
        }
    }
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
        let longest_gap = |answers| {
            Silence {
                answers,
                ..Silence::since(Nanos(10))
            }
            .until(Nanos(100))
        };
        let gap = |from, until| Window {
            from: Nanos(from),
            until: Nanos(until),
        };
        assert_eq!(longest_gap(vec![]), gap(10, 100));
        assert_eq!(longest_gap(vec![20, 30]), gap(30, 100));
        assert_eq!(longest_gap(vec![90, 70]), gap(10, 70));
    }
}
