//! Measures the reads, or the writes, of one side during one fault.

use history::Nanos;

use super::{Access, Availability, Count, Latency, Outage, Recovery, Role};

/// The longest outage of a side that counts as available.
const TOLERANCE: u64 = 1_000_000_000;
/// The time that a side with a majority gets for a failover before it counts as unavailable.
const FAILOVER: u64 = 5 * TOLERANCE;
/// The shortest gap between two answers that is an outage.
const SHORTEST: u64 = TOLERANCE / 20;
/// The time for which an answer is awaited after a fault.
const LONGEST_RECOVERY: u64 = 600 * TOLERANCE;
/// The fewest calls from which anything is concluded.
const FEWEST_CALLS: u64 = 5;

/// A call that has ended.
#[derive(Debug, Clone, Copy)]
pub(super) struct Ended {
    pub(super) node: usize,
    pub(super) start: Nanos,
    pub(super) end: Nanos,
    pub(super) is_answered: bool,
}

/// The latencies of evenly spaced calls, at most `MOST` of them.
#[derive(Debug, Clone, Default)]
pub(super) struct Sample<const MOST: usize> {
    latencies: Vec<u64>,
    calls: u64,
    halvings: u32,
}

impl<const MOST: usize> Sample<MOST> {
    pub(super) fn add(&mut self, call: Ended) {
        if self.calls.trailing_zeros() >= self.halvings {
            self.latencies.push(call.end.0.saturating_sub(call.start.0));
        }
        self.calls += 1;
        if self.latencies.len() == MOST {
            self.latencies = self.latencies.drain(..).step_by(2).collect();
            self.halvings += 1;
        }
    }

    pub(super) fn latency(mut self) -> Option<Latency> {
        self.latencies.sort_unstable();
        let at = |percent: usize| {
            let rank = (self.latencies.len() * percent).div_ceil(100).max(1);
            self.latencies.get(rank - 1).copied().map(Nanos)
        };
        Some(Latency {
            median: at(50)?,
            p99: at(99)?,
        })
    }
}

/// The measurement so far. Calls come in the order of their ends.
#[derive(Debug, Clone)]
pub(super) struct AccessMeter {
    from: Nanos,
    until: Nanos,
    calls: Count,
    /// The gaps between answers, each with the time of the answer before it. The last one is open. A call that ends later may still move
    /// the beginning of an outage back to that answer.
    gaps: Vec<(Nanos, Outage)>,
    /// The calls that each node received in the second half of the fault.
    second_half: Vec<Count>,
    latencies: Sample<512>,
    /// The beginning of the earliest call that was open after the fault, and the first answer after it.
    asked_again: Option<Nanos>,
    answered_again: Option<Nanos>,
}

impl AccessMeter {
    pub(super) fn new(from: Nanos, until: Nanos) -> Self {
        let mut meter = Self {
            from,
            until,
            calls: Count::default(),
            gaps: Vec::new(),
            second_half: Vec::new(),
            latencies: Sample::default(),
            asked_again: None,
            answered_again: None,
        };
        meter.open_gap(from);
        meter
    }

    fn open_gap(&mut self, after: Nanos) {
        let outage = Outage {
            from: self.until,
            until: self.until,
            asked: 0,
        };
        self.gaps.push((after, outage));
    }

    fn middle(&self) -> Nanos {
        Nanos(self.from.0.midpoint(self.until.0))
    }

    /// Counts a call that was open at some moment of the fault.
    pub(super) fn during(&mut self, call: Ended) {
        let is_answered = call.is_answered && call.end <= self.until;
        self.calls.add(is_answered);
        let gaps = self.gaps.iter_mut().rev();
        for (after, outage) in gaps.take_while(|it| it.1.until >= call.start) {
            outage.from = outage.from.min(call.start.max(*after));
            outage.asked += 1;
        }
        if is_answered {
            let (after, outage) = self.gaps.pop().expect("the last gap is open");
            if call.end.0 >= after.0 + SHORTEST {
                let until = call.end;
                self.gaps.push((after, Outage { until, ..outage }));
            }
            self.open_gap(call.end);
            self.latencies.add(call);
        }
        // A call that began just before the end has had no time for its answer.
        let has_had_time = call.end <= self.until || call.start.0 + TOLERANCE / 2 <= self.until.0;
        if call.start >= self.middle() && has_had_time {
            let nodes = self.second_half.len().max(call.node + 1);
            self.second_half.resize(nodes, Count::default());
            self.second_half[call.node].add(is_answered);
        }
    }

    /// Takes note of a call that has ended after the fault. Returns whether later ones no longer matter.
    pub(super) fn afterwards(&mut self, call: Ended) -> bool {
        if call.end.0 > self.until.0 + LONGEST_RECOVERY {
            return true;
        }
        self.asked_again = Some(self.asked_again.map_or(call.start, |it| it.min(call.start)));
        if call.is_answered {
            self.answered_again.get_or_insert(call.end);
        }
        // A call that began earlier may still be open.
        self.answered_again.is_some() && self.asked_again <= Some(Nanos(self.until.0 + TOLERANCE))
    }

    /// Returns the recovery from a fault that was healed at this time. `is_disturbed` says whether another fault came before a time.
    pub(super) fn recovery(&self, healed: Nanos, is_disturbed: impl Fn(Nanos) -> bool) -> Recovery {
        match self.answered_again {
            _ if self
                .asked_again
                .is_none_or(|at| at.0 > healed.0 + TOLERANCE) =>
            {
                Recovery::NotAsked
            }
            Some(at) => Recovery::After {
                time: Nanos(at.0.saturating_sub(healed.0)),
                disturbed: is_disturbed(at),
            },
            None => Recovery::Never,
        }
    }

    /// Returns the result. `normal` has the calls of each node while no fault was in force.
    pub(super) fn finish(self, role: Role, normal: &[Count], recovery: Recovery) -> Access {
        let outages = self.gaps.iter().map(|it| it.1);
        let outages = Vec::from_iter(outages.filter(|it| it.length().0 >= SHORTEST));
        let longest_outage = outages.iter().map(Outage::length).max().unwrap_or_default();
        let last = self.gaps.last().expect("the last gap is open").1;
        let allowed = if role.is_cut_off() {
            TOLERANCE
        } else {
            FAILOVER
        };
        let is_failing_over =
            |it: &Outage| it.from.0 <= self.from.0 + TOLERANCE && it.until > self.middle();
        let mut nodes = self.second_half.iter().zip(normal);
        let availability = match last.length().0 {
            _ if self.calls.asked < FEWEST_CALLS => Availability::TooFewCalls,
            length if length > allowed && !last.is_proven() => Availability::TooFewCalls,
            length if length > allowed => Availability::Unavailable,
            length if length > TOLERANCE => Availability::TooShort,
            _ if self.calls.answered == 0 || last.from <= self.middle() => Availability::TooShort,
            _ if !outages.first().is_some_and(is_failing_over)
                && nodes.any(|(during, normal)| falls_short(*during, *normal)) =>
            {
                Availability::Partial
            }
            _ if longest_outage.0 > TOLERANCE => Availability::Interrupted,
            _ => Availability::Available,
        };
        Access {
            calls: self.calls,
            availability,
            longest_outage,
            latency: self.latencies.latency().map(|it| it.median),
            recovery,
            outages,
        }
    }
}

/// Returns whether a node has answered fewer calls than nine tenths of its normal share, by more than chance. Conflicts fail some calls
/// at any time.
fn falls_short(during: Count, normal: Count) -> bool {
    let share = match normal.asked {
        0 => 1.0,
        asked => normal.answered as f64 / asked as f64,
    };
    let expected = share * during.asked as f64;
    let deviation = (expected * (1.0 - share)).sqrt();
    during.asked - during.answered >= 3
        && (during.answered as f64) < 0.9 * expected - 3.0 * deviation
}
