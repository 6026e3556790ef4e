//! Summarizes a run whose calls do not fit into memory, one call at a time. All counts are exact. The medians and percentiles of
//! latencies come from a sample.

use history::{Nanos, Nodes, Row, Table, fault::FaultSpan};

use crate::{
    Counts, OutcomeKind, Point, RunMeta, Series, Summary, Window,
    across::{Gauge, Numbers},
    stats::{Counting, latency},
};

/// The largest number of slices of time. With ten times as many slices as a chart has buckets, each bucket consists of whole slices.
const SLICES: usize = 1200;
/// The number of first calls of each function that are landmarks.
const FIRST: u64 = 10;

/// The calls that began between two neighbouring steps of faults, by node.
#[derive(Debug, Clone)]
pub(crate) struct Periods {
    /// The beginnings of all periods but the first.
    borders: Vec<Nanos>,
    counts: Vec<Vec<Counts>>,
}

impl Periods {
    fn at(&self, time: Nanos) -> usize {
        self.borders.partition_point(|border| *border <= time)
    }

    /// Counts all calls between two steps of faults.
    pub(crate) fn calls(&self, from: Nanos, until: Nanos) -> u64 {
        let end = self.at(until) + usize::from(until == Nanos(u64::MAX));
        let periods = self.counts.get(self.at(from)..end).unwrap_or_default();
        periods.iter().flatten().map(|counts| counts.total()).sum()
    }
}

/// The calls that ended in a slice of time, and the slowest `ok` call that began in it.
#[derive(Clone, Copy, Default)]
struct Slice {
    counts: Counts,
    slowest: Option<Point>,
}

impl Slice {
    fn sum(slices: &[Self]) -> Self {
        Self {
            counts: Counts::sum(slices.iter().map(|slice| slice.counts)),
            slowest: slices
                .iter()
                .filter_map(|slice| slice.slowest)
                .max_by_key(|point| point.latency),
        }
    }
}

/// The summary of the calls so far.
pub struct Overview {
    counting: Counting,
    gauge: Gauge,
    periods: Periods,
    /// For each period, the beginning of the earliest successful read that ended in it.
    first_reads: Vec<Nanos>,
    slices: Vec<Slice>,
    /// The length of a slice in nanoseconds, a power of ten.
    width: u64,
    until: Nanos,
    calls: u64,
    unended: u64,
}

impl Overview {
    /// The code of the warning that a report has if it was made from an overview.
    pub const WARNING: &str = "long-run";

    /// Returns an overview of no calls.
    pub fn new(meta: &RunMeta, nodes: &Nodes, faults: &[FaultSpan]) -> Self {
        let steps = faults
            .iter()
            .flat_map(|fault| [Some(fault.began), fault.injected, fault.healed]);
        let mut borders: Vec<Nanos> = steps.flatten().collect();
        borders.sort_unstable();
        let all = Window {
            from: Nanos(0),
            until: Nanos(u64::MAX),
        };
        Self {
            counting: Counting::new(nodes.clone(), meta.phases.workload.unwrap_or(all)),
            gauge: Gauge::new(meta.phases.workload),
            first_reads: vec![all.until; borders.len() + 1],
            periods: Periods {
                counts: vec![vec![Counts::default(); nodes.iter().len().max(1)]; borders.len() + 1],
                borders,
            },
            slices: Vec::new(),
            width: Nanos::from_millis(1).0,
            until: meta.duration.max(Nanos::from_millis(1)),
            calls: 0,
            unended: 0,
        }
    }

    /// Counts a call. Calls come in the order in which they ended.
    ///
    /// Returns whether the call is a *landmark*, which the history of the report must have. From the landmarks, the report and the
    /// checkers `coverage` and `stats` learn which kinds of call succeeded, which nodes answered during a fault, and when they recovered.
    pub fn add(&mut self, span: &Row<'_>, is_read: bool) -> bool {
        let (outcome, end) = (
            OutcomeKind::of(span.outcome),
            span.end.unwrap_or(span.start),
        );
        let is_ok = outcome == OutcomeKind::Ok;
        self.calls += 1;
        self.unended += u64::from(span.end.is_none());
        self.until = self.until.max(end);
        self.gauge.add(span.start, span.end, outcome);
        self.slice(end).counts.add(outcome);
        if let Some(latency) = latency(span).filter(|_| is_ok) {
            let slowest = &mut self.slice(span.start).slowest;
            if slowest.is_none_or(|point| point.latency < latency) {
                *slowest = Some(Point {
                    at: span.start,
                    latency,
                    outcome,
                });
            }
        }
        let of_function = self.counting.add(span);
        if self.calls.is_multiple_of(1 << 16) {
            self.counting.settle();
        }
        let period = self.periods.at(span.start);
        let nodes = &mut self.periods.counts[period];
        let node = span
            .receiver
            .map_or(0, |id| usize::from(id.0))
            .min(nodes.len() - 1);
        nodes[node].add(outcome);
        let is_first =
            |counts: Counts, calls: u64| counts.total() <= calls || is_ok && counts.ok == 1;
        let is_landmark = is_first(of_function, FIRST) || is_first(nodes[node], 1);
        let first_read = &mut self.first_reads[self.periods.at(end)];
        if is_ok && is_read && span.start < *first_read {
            *first_read = span.start;
            return true;
        }
        is_landmark
    }

    fn slice(&mut self, time: Nanos) -> &mut Slice {
        while time.0 / self.width >= SLICES as u64 {
            self.slices = self.slices.chunks(10).map(Slice::sum).collect();
            self.width *= 10;
        }
        let at = (time.0 / self.width) as usize;
        if self.slices.len() <= at {
            self.slices.resize(at + 1, Slice::default());
        }
        &mut self.slices[at]
    }

    /// Returns the summary, and the speed of the run. `sample` has calls that were chosen at random.
    pub fn finish(mut self, sample: &dyn Table) -> (Summary, Numbers) {
        self.counting.end(self.until);
        let mut series = Series::new(sample, self.until);
        (series.points_of, series.unended) = (self.calls - self.unended, self.unended);
        let slices = self
            .slices
            .chunks((series.width.0 / self.width) as usize)
            .map(Slice::sum);
        for (bucket, slice) in series.buckets.iter_mut().zip(slices) {
            bucket.counts = slice.counts;
            if let (Some(slowest), Some([.., most])) = (slice.slowest, &mut bucket.latency) {
                *most = slowest.latency;
            }
            series.points.extend(slice.slowest);
        }
        let summary = Summary {
            until: self.until,
            timed: true,
            series,
            stats: self.counting.finish(Some(sample)),
            periods: Some(self.periods),
            groups: Vec::new(),
        };
        (summary, self.gauge.finish())
    }
}
