//! Heals all faults that a run has left behind because schism died. Each run keeps an undo log, which is a journal of the commands
//! that undo its faults. These commands are called undos. This module runs the pending undos, newest first.
//!
//! Each node also has a dead-man's timer, which runs the same undos if schism dies, so the faults may already be healed. Running an
//! undo twice does no harm, so healing can safely be repeated. After the undos, this module stops the timers.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::Path,
    time::{Duration, Instant},
};

use control::{Cluster, RemoteExt};
use history::fault::FaultId;

use super::{
    executor,
    verify::{self, Phase},
};
use crate::{
    Kind, PendingUndo, UndoLog,
    plan::{Expect, Plan},
    undo_log::UndoLogError,
    upload,
};

/// The result of healing from an undo log.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct HealReport {
    /// The undos that are now complete.
    pub settled: Vec<Settled>,
    /// The undos that are still pending.
    pub left: Vec<Left>,
}

/// A completed undo.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Settled {
    /// The number of the fault.
    pub fault: FaultId,
    /// The kind of the fault.
    pub kind: Kind,
    /// The description of the fault, for people.
    pub what: String,
    /// The name of the node.
    pub node: String,
    /// Whether it is a chore without an undo, of which only schism's own note was removed.
    pub stays: bool,
    /// Whether the node was already healed, by its own timer or by a restart.
    pub already: bool,
    /// Whether a probe (a check of the node's actual state) has verified that the effect of the fault is gone.
    pub verified: bool,
}

/// An undo that failed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Left {
    /// The number of the fault.
    pub(crate) fault: FaultId,
    /// The kind of the fault.
    pub kind: Kind,
    /// The description of the fault, for people.
    pub what: String,
    /// The name of the node.
    pub node: String,
    /// The reason why the undo failed.
    pub why: String,
}

/// Runs the undos that are pending in the undo log at this path. All nodes of this cluster are handled at the same time, each for
/// at most `within`. Failed undos stay in the undo log.
pub fn heal_ledger(
    path: &Path,
    cluster: &Cluster,
    within: Duration,
) -> Result<HealReport, UndoLogError> {
    let undo_log = UndoLog::open(path)?;
    let until = Instant::now() + within + cluster.slack();
    let mut by_node: BTreeMap<String, Vec<PendingUndo>> = BTreeMap::new();
    for owed in undo_log.outstanding() {
        by_node
            .entry(owed.action.node.clone())
            .or_default()
            .push(owed);
    }
    let nodes: Vec<(String, Vec<PendingUndo>)> = by_node.into_iter().collect();
    let known = |node: &str| cluster.nodes().iter().any(|n| n.name == node);
    let programs = undo_log.programs();
    let done = executor::at_once(&nodes, |(node, owed)| {
        let mut report = HealReport::default();
        if let Some(path) = programs.get(node).filter(|_| known(node)) {
            // Some undos run the copy of schism on the node, so restore this copy first. If that fails, these undos report the error.
            let _ = upload::restore(&**cluster.remote(node), path);
        }
        for owed in owed {
            let outcome = if known(node) {
                settle(cluster, owed, until)
            } else {
                Err(format!("{node} is not a node of this cluster"))
            };
            let (fault, kind) = (owed.fault, owed.kind);
            let (what, node) = (owed.what.clone(), node.clone());
            match outcome {
                Ok((already, verified)) => {
                    undo_log.undone(fault, &node)?;
                    report.settled.push(Settled {
                        fault,
                        kind,
                        what,
                        node,
                        stays: kind == Kind::Maintenance
                            && owed.action.probe.after == Expect::Anything,
                        already,
                        verified,
                    });
                }
                Err(why) => report.left.push(Left {
                    fault,
                    kind,
                    what,
                    node,
                    why,
                }),
            }
        }
        Ok(report)
    });
    let mut report = HealReport::default();
    for part in done {
        let part: HealReport = part?;
        report.settled.extend(part.settled);
        report.left.extend(part.left);
    }
    let owing: BTreeSet<&str> = report.left.iter().map(|l| l.node.as_str()).collect();
    // Run each node's cleanup commands in the recorded order. A command that unmounts a file system needs the node's copy of
    // schism, so the command that deletes this copy was recorded last.
    let mut timers: BTreeMap<String, Vec<control::Command>> = BTreeMap::new();
    for (node, stop) in undo_log.timers() {
        if known(&node) && !owing.contains(node.as_str()) {
            timers.entry(node).or_default().push(stop);
        }
    }
    let timers: Vec<_> = timers.into_iter().collect();
    executor::at_once(&timers, |(node, stops)| {
        for stop in stops {
            // If the node cannot be reached, its timer expires later, and cleans up by itself.
            let _ = cluster.remote(node).run(stop);
        }
    });
    Ok(report)
}

/// Runs one undo. Returns whether the node was already healed, and whether a probe now confirms that the fault is gone.
fn settle(cluster: &Cluster, owed: &PendingUndo, until: Instant) -> Result<(bool, bool), String> {
    let plan = Plan {
        nodes: vec![owed.action.node.clone()],
        actions: vec![owed.action.clone()],
        ..Plan::new(owed.kind, owed.what.clone())
    };
    let mended =
        |within| verify::verify(cluster, &plan, Phase::After, within, &|_| false, &|| false).ok;
    let already = mended(Duration::ZERO);
    // If the process does not stay up, the fault is undone all the same. The probes then show that the node is not as it was.
    executor::run_with_retries(cluster, &owed.action.node, &owed.action.undo, until, &|| ())?;
    Ok((already, mended(Duration::from_secs(5) + cluster.slack())))
}
