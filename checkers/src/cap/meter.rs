//! Measures the [`Service`] of a run in one pass over its calls. The memory does not grow with their number.

use history::{Nanos, Nodes, Row, fault::FaultSpan};

use super::{
    Count, Impact, NodeService, Recovery, Role, Service, Side, Use,
    access::{AccessMeter, Ended, Sample},
    standings,
};
use crate::{Classified, availability::Available};

/// The number of steps into which the time of a run is divided.
const STEPS: u64 = 240;

/// The measurement so far.
pub struct Meter<'a> {
    faults: &'a [FaultSpan],
    /// The faults that were injected, in the order of their injection.
    windows: Vec<Window<'a>>,
    /// The positions of those that have not ended yet. The last one ends next.
    unended: Vec<usize>,
    /// For reads and for writes, and for each node: the windows and sides that have had no answer since their ends.
    recovering: [Vec<Vec<(usize, usize)>>; 2],
    /// The periods in which some fault may have been in force. They are in order and do not overlap.
    faulty: Vec<(Nanos, Nanos)>,
    normal: [(Vec<Count>, Sample<200_000>); 2],
    step: Nanos,
    nodes: Vec<NodeService>,
    /// For reads and for writes, each node and each step: the latest beginning of a call that was answered in it.
    newest_answered: [Vec<Vec<Nanos>>; 2],
}

struct Window<'a> {
    fault: &'a FaultSpan,
    from: Nanos,
    until: Nanos,
    /// The latest end of this window and all earlier ones.
    latest: Nanos,
    sides: Vec<(Vec<String>, Role, [AccessMeter; 2])>,
    /// For each node, the position of its side.
    side_of: Vec<Option<usize>>,
}

impl<'a> Window<'a> {
    fn new(fault: &'a FaultSpan, names: &[String], groups: &[Vec<String>], end: Nanos) -> Self {
        let from = fault.injected.unwrap_or(fault.began);
        let until = fault.heal_began.or(fault.healed).unwrap_or(end).max(from);
        let mut sides = standings(fault, names, groups);
        // Sides that share nodes are measured as one, so that no call counts twice.
        let shared = sides.extract_if(.., |it| it.1 == Role::Overlapping);
        let mut shared = Vec::from_iter(shared.flat_map(|it| it.0));
        shared.sort_unstable();
        shared.dedup();
        sides.extend((!shared.is_empty()).then_some((shared, Role::Overlapping)));
        let side_of = |name| sides.iter().position(|it| it.0.contains(name));
        let meters = || Use::BOTH.map(|_| AccessMeter::new(from, until));
        Self {
            fault,
            from,
            until,
            latest: until,
            side_of: names.iter().map(side_of).collect(),
            sides: Vec::from_iter(sides.into_iter().map(|it| (it.0, it.1, meters()))),
        }
    }
}

impl<'a> Meter<'a> {
    /// Returns the measurement of no calls, for a run that lasts until `end`. Each of the `groups` needs its own majority, as a shard
    /// does. Without any, all nodes are one.
    pub fn new(faults: &'a [FaultSpan], nodes: &Nodes, groups: &[Vec<String>], end: Nanos) -> Self {
        let names = Vec::from_iter(nodes.iter().map(|(_, name)| name.to_owned()));
        let injected = faults.iter().filter(|it| it.injected.is_some());
        let mut windows = Vec::from_iter(injected.map(|it| Window::new(it, &names, groups, end)));
        windows.sort_by_key(|it| it.from);
        for at in 1..windows.len() {
            windows[at].latest = windows[at].until.max(windows[at - 1].latest);
        }
        let mut unended = Vec::from_iter(0..windows.len());
        unended.sort_by_key(|at| std::cmp::Reverse(windows[*at].until));
        let steps = Use::BOTH.map(|_| vec![Count::default(); STEPS as usize]);
        Self {
            faults,
            windows,
            unended,
            recovering: Use::BOTH.map(|_| vec![Vec::new(); names.len()]),
            faulty: faulty(faults),
            normal: Use::BOTH.map(|_| (vec![Count::default(); names.len()], Sample::default())),
            newest_answered: Use::BOTH.map(|_| vec![vec![Nanos(0); STEPS as usize]; names.len()]),
            step: Nanos(end.0 / STEPS + 1),
            nodes: Vec::from_iter(names.into_iter().map(|name| NodeService {
                name,
                steps: steps.clone(),
            })),
        }
    }

    /// Measures a whole history.
    pub fn measure(
        calls: &Classified<'_>,
        faults: &[FaultSpan],
        groups: &[Vec<String>],
    ) -> Service {
        if faults.is_empty() {
            return Service::default();
        }
        let rows = calls.table.rows().enumerate();
        let mut ends = Vec::from_iter(rows.map(|(at, it)| (it.end.unwrap_or(it.start), at)));
        ends.sort_unstable();
        let end = ends.last().map_or(Nanos(0), |it| it.0);
        let mut meter = Meter::new(faults, calls.table.nodes(), groups, end);
        for call in ends.into_iter().map(|(_, at)| calls.call(at)) {
            meter.add(&call, Use::of(call.is_read(), call.changes()));
        }
        meter.finish()
    }

    /// Counts a call. Calls come in the order of their ends. One that has no end counts as unanswered at its beginning.
    pub fn add(&mut self, row: &Row<'_>, of: Use) {
        let node = row.receiver.map(|id| usize::from(id.0));
        let Some(node) = node.filter(|it| *it < self.nodes.len()) else {
            return;
        };
        let call = Ended {
            node,
            start: row.start,
            end: row.end.unwrap_or(row.start),
            is_answered: Available::is_served(row.outcome),
        };
        let of = of as usize;
        self.add_to_steps(call, of);
        let begun = self.windows.partition_point(|it| it.from <= call.end);
        let windows = self.windows[..begun].iter_mut().rev();
        for window in windows.take_while(|it| it.latest >= call.start) {
            if let Some(side) = window.side_of[node].filter(|_| window.until >= call.start) {
                window.sides[side].2[of].during(call);
            }
        }
        self.end_windows(call.end);
        self.recovering[of][node]
            .retain(|(window, side)| !self.windows[*window].sides[*side].2[of].afterwards(call));
        let next = self.faulty.partition_point(|it| it.1 < call.start);
        if self.faulty.get(next).is_none_or(|it| it.0 > call.end) {
            let (counts, latencies) = &mut self.normal[of];
            counts[node].add(call.is_answered);
            if call.is_answered {
                latencies.add(call);
            }
        }
    }

    fn add_to_steps(&mut self, call: Ended, of: usize) {
        let step = |time: Nanos| (time.0 / self.step.0).min(STEPS - 1) as usize;
        let steps = &mut self.nodes[call.node].steps[of];
        steps[step(call.end)].add(call.is_answered);
        let newest = &mut self.newest_answered[of][call.node];
        let waited = step(call.start) + 1..step(call.end);
        for at in waited.take_while(|at| newest[*at] <= call.start) {
            steps[at].add(false);
        }
        if call.is_answered {
            newest[step(call.end)] = newest[step(call.end)].max(call.start);
        }
    }

    /// Begins to measure the recovery from the faults that have ended before `now`.
    fn end_windows(&mut self, now: Nanos) {
        while let Some(at) = self.unended.pop_if(|at| self.windows[*at].until < now) {
            for of_use in &mut self.recovering {
                for (waiting, side) in of_use.iter_mut().zip(&self.windows[at].side_of) {
                    waiting.extend(side.map(|side| (at, side)));
                }
            }
        }
    }

    /// Returns the result.
    pub fn finish(mut self) -> Service {
        let impact = |window: Window<'_>| {
            let Window { fault, .. } = window;
            let sides = window.sides.into_iter().map(|(nodes, role, meters)| {
                let is_disturbed = |at| {
                    let mut others = self.faults.iter().filter(|it| it.id != fault.id);
                    others.any(|it| it.overlaps(window.until, at))
                };
                let access = |meter: AccessMeter, of: Use| {
                    let recovery = (fault.healed)
                        .map_or(Recovery::NotHealed, |at| meter.recovery(at, is_disturbed));
                    meter.finish(role, &self.normal[of as usize].0, recovery)
                };
                let [reads, writes] = meters;
                Side {
                    nodes,
                    role,
                    reads: access(reads, Use::Read),
                    writes: access(writes, Use::Write),
                }
            });
            Impact {
                fault: fault.id,
                from: window.from,
                until: window.until,
                sides: sides.collect(),
            }
        };
        let faults = self.windows.into_iter().map(impact).collect();
        (self.nodes).retain(|node| node.steps.iter().flatten().any(|it| it.asked > 0));
        Service {
            faults,
            normal: self.normal.map(|it| it.1.latency()),
            step: self.step,
            nodes: self.nodes,
        }
    }
}

/// Returns the periods in which some fault may have been in force. They are in order and do not overlap.
pub(super) fn faulty<'a>(faults: impl IntoIterator<Item = &'a FaultSpan>) -> Vec<(Nanos, Nanos)> {
    let end = Nanos(u64::MAX);
    let tried = faults.into_iter().filter(|it| it.overlaps(Nanos(0), end));
    let mut periods = Vec::from_iter(tried.map(|it| (it.began, it.healed.unwrap_or(end))));
    periods.sort_unstable();
    periods.dedup_by(|later, earlier| {
        let is_joined = later.0 <= earlier.1;
        if is_joined {
            earlier.1 = earlier.1.max(later.1);
        }
        is_joined
    });
    periods
}
