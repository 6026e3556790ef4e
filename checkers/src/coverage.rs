//! The checker `coverage`: decides whether the run made calls at the times when violations would show. The verdict is never
//! `fail`. It is `unknown` if the run injected none of the requested faults, did not read while a fault
//! was in force, or did not read after the last fault was healed. The check takes O((n + f) log n) time for n calls and f faults.
//!
//! A *window* begins when a fault is certainly in force, and ends when this fault is healed. A read belongs to a window if the
//! two overlap. If a fault hits most or all nodes, nobody may be left to answer a read. Such a fault counts if a call succeeded
//! before its window, and a read succeeded after it.

mod nodes;

use std::{collections::BTreeSet, time::Duration};

use history::{Key, Nanos, Table, fault::FaultSpan};

pub use self::nodes::Refusals;
use crate::{Call, Cause, Classified, Evidence, TableChecker, Verdict};

/// The checker `coverage`, and the requirements that a history must meet to pass it.
pub struct Coverage {
    is_read: fn(&Call<'_>) -> bool,
    needs_change: bool,
    asked: bool,
    faults: Vec<FaultSpan>,
    final_reads: Option<Nanos>,
    every_key: bool,
    /// The keys that were counted outside the history: how many there are, and those that no final read asked for.
    counted_keys: Option<(usize, Vec<Key>)>,
    every_node: bool,
    may_be_down: Vec<String>,
    shortest: Duration,
}

impl Default for Coverage {
    /// Returns a checker that requires only that a read succeeded.
    fn default() -> Self {
        Self {
            is_read: |call| call.is_read(),
            needs_change: false,
            asked: false,
            faults: Vec::new(),
            final_reads: None,
            every_key: true,
            counted_keys: None,
            every_node: false,
            may_be_down: Vec::new(),

            shortest: Duration::from_millis(500),
        }
    }
}

impl Coverage {
    /// Lets every call that reveals something about the system's state count as a read.
    pub fn of_any_observation(mut self) -> Self {
        self.is_read = |call| call.shows();
        self
    }

    /// Requires at least one successful call that can change the system's state. Without such a call, there was nothing that the
    /// system could have lost.
    pub fn of_changes(mut self) -> Self {
        self.needs_change = true;
        self
    }

    /// Requires that the run injected faults, and that one of them overlaps background work if the system does any. `faults` is the
    /// record of the faults.
    pub fn faults(mut self, faults: Vec<FaultSpan>) -> Self {
        self.asked = true;
        self.faults = faults;
        self
    }

    /// Sets the time at which the workload begins to read every key once more, after all faults are healed. Without this time,
    /// no final reads are required.
    pub fn final_reads_from(mut self, start: Option<Nanos>) -> Self {
        self.final_reads = start;
        self
    }

    /// Requires a final read of at least one key, instead of every key.
    pub fn of_any_key(mut self) -> Self {
        self.every_key = false;
        self
    }

    /// States that the run used `all` keys, of which `missed` got no final read. Use it if the history is only a part of the run.
    pub fn of_keys(mut self, all: usize, missed: Vec<Key>) -> Self {
        self.counted_keys = Some((all, missed));
        self
    }

    /// Lets the nodes with these names answer no final read. For example, a node may refuse to start on damaged files.
    pub fn may_be_down(mut self, nodes: Vec<String>) -> Self {
        self.may_be_down = nodes;
        self
    }

    /// Requires that every node answers a final read, unless it refuses reads by design. If the history is whole, the evidence
    /// also says how many keys were read on every node.
    pub fn of_every_node(mut self) -> Self {
        self.every_node = true;

        self
    }

    /// Sets the minimum length of the windows that are checked. A shorter window need not contain a read. The default is half a
    /// second.
    pub fn shortest_window(mut self, shortest: Duration) -> Self {
        self.shortest = shortest;
        self
    }
}

impl TableChecker for Coverage {
    fn name(&self) -> &str {
        "coverage"
    }

    fn decides(&self) -> String {
        "the run read during faults, and read every key after they were healed".to_owned()
    }

    fn limits(&self) -> &'static str {
        "never fails; the verdict is unknown if the run made no reads that could reveal a violation"
    }

    fn check(&self, calls: &Classified<'_>) -> Verdict {
        match self.judge(calls) {
            Ok(evidence) => Verdict::Pass(evidence),
            Err((code, text)) => Verdict::Unknown(Cause {
                text,
                ..Cause::of(&format!("coverage/{code}"))
            }),
        }
    }
}

/// The reason for the verdict `unknown`: a code (without the prefix `coverage/`), and a text that says what this run lacks.
type Gap = (&'static str, String);

/// The start times and the end times of all reads, each sorted.
struct Reads {
    starts: Vec<Nanos>,
    ends: Vec<Nanos>,
}

impl Reads {
    fn new(reads: &[(Nanos, Nanos)]) -> Self {
        let (mut starts, mut ends): (Vec<_>, Vec<_>) = reads.iter().copied().unzip();
        starts.sort_unstable();
        ends.sort_unstable();
        Self { starts, ends }
    }

    /// Returns the number of reads that overlap a window: those that began before its end, minus those that ended before its
    /// start. If a fault was never healed, its window ends with the last call, which may be earlier than the injection. A window
    /// whose end is before its start is treated as a single moment.
    fn overlapping(&self, from: Nanos, until: Nanos) -> u64 {
        let until = until.max(from);
        let begun = self.starts.partition_point(|start| *start <= until);
        let over = self.ends.partition_point(|end| *end < from);
        (begun - over) as u64
    }
}

impl Coverage {
    fn judge(&self, calls: &Classified<'_>) -> Result<Evidence, Gap> {
        let reads: Vec<(Nanos, Nanos)> = calls
            .iter()
            .filter(|span| span.outcome.is_ok() && (self.is_read)(span))
            .map(|span| (span.start, span.end.unwrap_or(span.start)))
            .collect();
        if reads.is_empty() {
            return Err((
                "no-reads",
                "no read succeeded, so nothing could be checked".to_owned(),
            ));
        }
        let mut evidence = Evidence {
            counts: vec![("ok reads".to_owned(), reads.len() as u64)],
            ..Evidence::default()
        };
        if self.asked {
            self.judge_faults(&reads, calls.table, &mut evidence)?;
            self.judge_work(calls, &mut evidence)?;
        }
        if let Some(start) = self.final_reads {
            self.judge_healing()?;
            self.judge_final_reads(start, calls, &mut evidence)?;
            if self.every_node {
                let answered = nodes::judge(calls, start, &self.may_be_down, &mut evidence)?;
                if calls.has_contents() && self.counted_keys.is_none() {
                    nodes::count_keys(calls, start, answered, &mut evidence);
                }
            }
        }
        if self.needs_change {
            let done = calls
                .iter()
                .filter(|call| call.outcome.is_ok() && call.changes());
            let done = done.count() as u64;
            if done == 0 {
                return Err((
                    "nothing-changed",
                    "only reads succeeded, so there was nothing that could be lost".to_owned(),
                ));
            }
            evidence.counts.push(("ok changes".to_owned(), done));
        }
        Ok(evidence)
    }

    fn judge_faults(
        &self,
        reads: &[(Nanos, Nanos)],
        history: &dyn Table,
        evidence: &mut Evidence,
    ) -> Result<(), Gap> {
        let count = |f: fn(&&FaultSpan) -> bool| self.faults.iter().filter(f).count() as u64;
        let injected = count(|f| f.injected.is_some());
        let verified = count(|f| f.took_effect());
        for (what, n) in [
            ("faults planned", self.faults.len() as u64),
            ("faults injected", injected),
            ("faults verified", verified),
            (
                "faults healed",
                count(|f| f.injected.is_some() && f.healed.is_some()),
            ),
        ] {
            evidence.counts.push((what.to_owned(), n));
        }
        if let Some(fault) = self.faults.iter().find(|f| f.was_not_reached()) {
            let what = format!(
                "{} was not injected, because that trigger point was not reached",
                fault.label()
            );
            return Err(("no-faults", what));
        }
        if injected == 0 {
            return Err((
                "no-faults",
                format!(
                    "faults were requested, and {} were planned, but none was injected",
                    self.faults.len()
                ),
            ));
        }
        if verified == 0 {
            return Err((
                "no-fault-took-effect",
                format!(
                    "no probe confirmed that an injected fault took effect (faults injected: {injected})"
                ),
            ));
        }
        let kinds: BTreeSet<&str> = self.faults.iter().map(|f| f.kind.as_str()).collect();
        for kind in kinds {
            let planned = self.faults.iter().filter(|f| f.kind == kind);
            if planned.clone().all(|f| f.injected.is_none()) {
                let n = planned.count();
                let note = format!("no {kind} was injected, although {n} were planned");
                evidence.notes.push(note);
            }
        }
        let last = history.rows().next_back().map_or(Nanos(0), |span| {
            span.end.unwrap_or(span.start).max(span.start)
        });
        let reads = Reads::new(reads);
        let succeeded = history.rows().filter(|span| span.outcome.is_ok());
        let first_success = succeeded.filter_map(|span| span.end).min();
        let (mut inside, mut judged, mut unasked) = (0, 0, 0);
        let (mut outages, mut outlived) = (0, 0);
        for fault in self.faults.iter().filter(|f| f.took_effect()) {
            let from = fault.injected.unwrap_or(fault.began);
            let until = fault.healed.unwrap_or(last);
            let n = reads.overlapping(from, until);
            let what = format!("{} {} ({from}–{until})", fault.kind, fault.what);
            evidence.counts.push((format!("reads during {what}"), n));
            if until.since(from) < self.shortest {
                evidence.notes.push(format!("too short to check: {what}"));
                continue;
            }
            judged += 1;
            let silent = silent(fault, (from, until), history);
            if !silent.is_empty() {
                unasked += 1;
                let silent = silent.join(" and ");
                evidence
                    .notes
                    .push(format!("no operations were sent to {silent} during {what}"));
                continue;
            }
            inside += n;
            if n > 0 {
                continue;
            }
            let mut note = format!("no read succeeded during {what}");
            if hits_most_nodes(fault, history) {
                outages += 1;
                let before = first_success.is_some_and(|end| end <= from);
                let after = fault.healed.is_some() && reads.starts.last() >= Some(&until);
                if before && after {
                    outlived += 1;
                    note.push_str(
                        ", which hit most or all nodes; operations succeeded before and after it",
                    );
                }
            }
            evidence.notes.push(note);
        }
        if outlived > 0 {
            evidence.counts.push((
                "outages with successful operations before and after".to_owned(),
                outlived,
            ));
            return Ok(());
        }
        if outages > 0 && outages == judged {
            return Err((
                "no-calls-around-outage",
                format!(
                    "every fault hit most or all nodes, and none had successful operations both before and after it (number of such faults: {outages})"
                ),
            ));
        }
        if judged > 0 && unasked == judged {
            return Err((
                "side-not-asked",
                format!(
                    "one side received no operations during any fault that took effect (number of such faults: {unasked})"
                ),
            ));
        }
        if judged > 0 && inside == 0 {
            return Err((
                "no-reads-during-fault",
                format!(
                    "no read succeeded during any fault that took effect (number of such faults: {verified})"
                ),
            ));
        }
        Ok(())
    }

    /// Checks whether a fault hit work in progress.
    fn judge_work(&self, calls: &Classified<'_>, evidence: &mut Evidence) -> Result<(), Gap> {
        let Some(periods) = calls.periods_of_work() else {
            return Ok(());
        };

        let hit = |fault: &&FaultSpan| {
            let overlaps = |(from, until): &(Nanos, Nanos)| {
                fault.injected <= Some(*until) && fault.healed.is_none_or(|healed| *from <= healed)
            };
            periods.iter().any(overlaps)
        };
        let hits = self
            .faults
            .iter()
            .filter(|fault| fault.took_effect())
            .filter(hit)
            .count();
        evidence
            .counts
            .push(("faults during work".to_owned(), hits as u64));
        match hits {
            0 => Err((
                "idle-during-faults",
                "none of the successful jobs was running during a fault".to_owned(),
            )),
            _ => Ok(()),
        }
    }

    /// Checks whether all faults were healed before the last reads.
    fn judge_healing(&self) -> Result<(), Gap> {
        let left = self.faults.iter().filter(|fault| fault.healed.is_none());
        let left: Vec<String> = left
            .map(|fault| format!("{} {}", fault.kind, fault.what))
            .collect();
        match left.is_empty() {
            true => Ok(()),
            false => Err((
                "not-healed",
                format!("not healed before the last reads: {}", left.join("; ")),
            )),
        }
    }

    fn judge_final_reads(
        &self,
        start: Nanos,
        calls: &Classified<'_>,
        evidence: &mut Evidence,
    ) -> Result<(), Gap> {
        let mut keys: BTreeSet<&Key> = BTreeSet::new();
        let mut read: BTreeSet<&Key> = BTreeSet::new();
        let mut last: Option<&Key> = None;
        let mut reads = 0u64;
        for span in calls.iter() {
            let key = span.call.key();
            if key != last {
                keys.extend(key);
                last = key;
            }
            if span.outcome.is_ok() && span.start >= start && (self.is_read)(&span) {
                reads += 1;
                read.extend(key);
            }
        }
        if reads == 0 {
            return Err((
                "no-final-reads",
                format!("no read succeeded from {start} on, after all faults were healed"),
            ));
        }
        let (all, missed): (usize, Vec<&Key>) = match &self.counted_keys {
            Some((all, missed)) => (*all, missed.iter().collect()),
            None => (keys.len(), keys.difference(&read).copied().collect()),
        };
        if let Some(first) = missed.first().filter(|_| self.every_key) {
            return Err((
                "final-reads-missed-keys",
                format!(
                    "{} of {all} keys were not read at the end, such as key {first}",
                    missed.len(),
                ),
            ));
        }
        evidence.counts.push(("final reads".to_owned(), reads));
        evidence
            .counts
            .push(("keys read at the end".to_owned(), read.len() as u64));
        Ok(())
    }
}

/// Returns whether a fault may leave no node that can answer: it hit more than half of the nodes, or the system has only one node.
/// A partition that divides the nodes into sides is judged by the calls to these sides instead.
fn hits_most_nodes(fault: &FaultSpan, history: &dyn Table) -> bool {
    let all = history.nodes().iter();
    let count = all.len();
    let hit = all.filter(|(_, name)| fault.nodes.iter().any(|node| node == name));
    count == 1 || (fault.sides.len() < 2 && 2 * hit.count() > count)
}

/// Returns the sides of a partition that got no calls while the partition was in force.
fn silent(fault: &FaultSpan, (from, until): (Nanos, Nanos), history: &dyn Table) -> Vec<String> {
    // Only partitions have sides.
    if fault.sides.len() < 2 {
        return Vec::new();
    }
    let asked = history
        .rows_since(from)
        .take_while(|span| span.start <= until);
    let asked = asked.filter(|span| span.node.is_some());
    let asked = BTreeSet::from_iter(asked.map(|span| history.node_name(&span)));
    // Skip a side if the history names none of its nodes. Some nodes may have no client, and some histories name no nodes at all.
    let known: BTreeSet<&str> = history.nodes().iter().map(|(_, name)| name).collect();
    let sides = fault
        .sides
        .iter()
        .filter(|side| side.iter().any(|node| known.contains(node.as_str())));
    let silent = sides.filter(|side| !side.iter().any(|node| asked.contains(node.as_str())));
    Vec::from_iter(silent.map(|side| format!("{{{}}}", side.join(" "))))
}

#[cfg(test)]
mod tests {
    use rand::{RngExt, SeedableRng};
    use rand_pcg::Pcg64Mcg;

    use super::*;
    use crate::oracle::cases;

    #[test]
    fn reads_in_a_window_are_those_that_overlap_it() {
        let mut rng = Pcg64Mcg::seed_from_u64(1);
        for _ in 0..cases(2000) {
            let mut interval = |lengths| {
                let start = rng.random_range(0..40u64);
                (Nanos(start), Nanos(start + rng.random_range(0..lengths)))
            };
            let reads: Vec<_> = (0..12).map(|_| interval(10)).collect();
            let (from, until) = interval(20);
            let naive = reads
                .iter()
                .filter(|(start, end)| *start <= until && *end >= from);
            let counted = Reads::new(&reads).overlapping(from, until);
            assert_eq!(
                counted,
                naive.count() as u64,
                "{reads:?} in {from:?}-{until:?}"
            );
        }
    }
}
