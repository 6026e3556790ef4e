//! Decides what the checks `coverage` and `cap` demand of a run.

use std::time::Duration;

use checkers::Coverage;
use history::fault::FaultSpan;
use nemesis::Kind;
use reports::{RunMeta, StoryKind};

use super::{Rules, RunRecord};
use crate::long::Long;

/// Returns the check `coverage` of a history. The nodes that `may_be_down` need not answer a final read.
pub(super) fn coverage(
    circumstances: &RunRecord,
    rules: Rules,
    long: Option<&Long>,
    may_be_down: Vec<String>,
) -> Coverage {
    let meta = &circumstances.meta;
    // For an imported history, there is just one requirement: some successful call shows the system's state.
    if meta.imported {
        return Coverage::default().of_any_observation();
    }
    let last = meta.phases.final_reads.map(|window| window.from);
    let mut coverage = Coverage::default().of_changes().final_reads_from(last);
    if !meta.faults.is_empty() {
        coverage = of_faults(coverage, circumstances);
    }
    if rules.final_reads.is_some() {
        coverage = coverage.of_every_node().may_be_down(may_be_down);
    }
    if let Some((all, missed)) = long.map(|long| long.keys.clone()) {
        coverage = coverage.of_keys(all, missed);
    }
    if !rules.reads_back {
        coverage = coverage.of_any_key();
    }
    coverage
}

/// Adds the requirements of a run that has asked for faults.
fn of_faults(coverage: Coverage, circumstances: &RunRecord) -> Coverage {
    let RunRecord { meta, faults, .. } = circumstances;
    let is_quiet = meta.story == Some(StoryKind::Quiet);
    let asked = faults.iter().filter(|it| it.is_scheduled());
    let asked = asked.map(|it| if is_quiet { awaited(it) } else { it.clone() });
    let mut coverage = coverage.faults(asked.collect());
    if meta.story == Some(StoryKind::Episodes) {
        // Their faults are meant to be short, and their calls are aimed at them.
        coverage = coverage.shortest_window(Duration::ZERO);
    }
    coverage
}

/// Returns a fault of a quiet story as the check `coverage` should see it. Such a story waits for an admin operation and reads
/// afterwards, so there is no time in which a read is due.
fn awaited(fault: &FaultSpan) -> FaultSpan {
    let is_operation = matches!(fault.kind.parse(), Ok(Kind::Maintenance | Kind::MoveLeader));
    let mut fault = fault.clone();
    if is_operation && !fault.facts.lasts && fault.injected.is_some() && fault.healed.is_some() {
        fault.injected = fault.healed;
    }
    fault
}

/// Returns whether a run's workload went beside the first one in episodes. It then rests in each quiet episode, so it may miss all partitions.
pub(super) fn is_unsteered(meta: &RunMeta) -> bool {
    let mut own = meta.workloads.iter().filter(|it| it.name == meta.workload);
    meta.story == Some(StoryKind::Episodes) && own.any(|it| it.is_beside)
}
