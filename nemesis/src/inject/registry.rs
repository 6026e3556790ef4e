//! Tracks the faults that are currently in force, including which processes they affect and which links they cut. The nemesis
//! needs this information to plan new faults, and to interpret probes, which check whether a fault has taken effect.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Instant,
};

use history::fault::{Facts, FaultId};
use parking_lot::{Condvar, Mutex, MutexGuard};

use crate::{
    Kind, Trouble,
    plan::{CLIENTS, Plan, Probe, Role},
};

/// The faults in force.
#[derive(Default)]
pub(super) struct Registry {
    state: Mutex<FaultTable>,
    changed: Condvar,
}

#[derive(Default)]
pub(super) struct FaultTable {
    active: BTreeMap<FaultId, Active>,
    closed: bool,
}

struct Active {
    plan: Arc<Plan>,
    /// How the disk fails, if that is the fault.
    trouble: Option<Trouble>,
    /// Whether its nodes send nothing.
    is_silent: bool,
    /// Whether a thread is injecting or healing the fault now.
    worked_on: bool,
}

impl FaultTable {
    /// Returns a map from each node whose process is affected (killed or paused, for example) to the responsible fault.
    pub(super) fn busy(&self) -> BTreeMap<String, FaultId> {
        self.active
            .iter()
            .flat_map(|(fault, active)| {
                let nodes = active.plan.processes();
                nodes.map(|node| (node.to_owned(), *fault))
            })
            .collect()
    }
    /// Returns those of the busy nodes that are in the way of a kind of fault. A node whose disk is only slow can still be given work.
    pub(super) fn busy_for(&self, kind: Kind) -> BTreeMap<String, FaultId> {
        let mut busy = self.busy();
        if matches!(kind, Kind::Maintenance | Kind::MoveLeader) {
            busy.retain(|_, fault| !self.active[fault].trouble.is_some_and(Trouble::only_delays));
        }
        busy
    }
    /// Finds a fault in force that needs the same resource as this plan, such as `the clock of n2`. Returns the fault and the
    /// resource.
    pub(super) fn conflict(&self, plan: &Plan) -> Option<(FaultId, String)> {
        self.active
            .iter()
            .find_map(|(fault, active)| Some((*fault, plan.both_want(&active.plan)?)))
    }
    /// Returns a set and a flag. The set has the nodes that active partitions have cut off from the majority of their
    /// group. The flag is true if a partition does more than cut off a minority. The cluster then has no node to spare for
    /// another fault. For example, a ring partition sets the flag, because each node reaches only a bare majority.
    pub(super) fn apart(&self, layout: &control::Layout) -> (BTreeSet<String>, bool) {
        let (mut apart, mut tight) = (BTreeSet::new(), false);
        let partitions = self
            .active
            .values()
            .filter(|a| a.plan.kind == Kind::Partition && !a.plan.hits_only_clients());
        for (plan, group) in
            partitions.flat_map(|it| layout.groups().iter().map(move |group| (&it.plan, group)))
        {
            let own = |nodes: &Vec<String>| {
                Vec::from_iter(nodes.iter().filter(|it| group.has(it)).cloned())
            };
            let (sides, nodes, size) = (
                Vec::from_iter(plan.sides.iter().map(own)),
                own(&plan.nodes),
                group.nodes.len(),
            );
            if sides.iter().any(|side| side.len() == size) || !group.keeps_data {
                apart.extend(nodes);
                continue;
            }
            let members: usize = sides.iter().map(Vec::len).sum();
            let largest = sides.iter().max_by_key(|side| side.len());
            // If the sides together have more members than the cluster has nodes, the sides overlap, as in a bridge partition. In
            // that case, no side is isolated.
            match largest.filter(|side| side.len() > size / 2 && members == size) {
                Some(largest) => {
                    let others = sides.iter().filter(|side| *side != largest);
                    apart.extend(others.flatten().cloned());
                }
                None if nodes.len() <= size.saturating_sub(1) / 2 => {
                    apart.extend(nodes);
                }
                None => tight = true,
            }
        }
        (apart, tight)
    }
    /// Returns whether a fault has cut the power of a node.
    pub(super) fn is_off(&self, node: &str) -> bool {
        let mut plans = self.active.values().map(|active| &active.plan);
        plans.any(|plan| plan.kind == Kind::Power && plan.nodes.iter().any(|it| it == node))
    }
    /// Returns whether new faults are refused.
    pub(super) fn closed(&self) -> bool {
        self.closed
    }
    /// Returns whether this fault number is in use.
    pub(super) fn has(&self, fault: FaultId) -> bool {
        self.active.contains_key(&fault)
    }
    /// Adds a fault that is about to be injected.
    pub(super) fn enter(&mut self, fault: FaultId, plan: &Arc<Plan>, facts: &Facts) {
        self.active.insert(
            fault,
            Active {
                plan: Arc::clone(plan),
                trouble: facts.trouble,
                is_silent: facts.silent,
                worked_on: true,
            },
        );
    }
}

impl Registry {
    pub(super) fn lock(&self) -> MutexGuard<'_, FaultTable> {
        self.state.lock()
    }

    /// Refuses new faults from now on, and ends long waits for probes.
    pub(super) fn close(&self) {
        self.lock().closed = true;
        self.changed.notify_all();
    }

    pub(super) fn closed(&self) -> bool {
        self.lock().closed
    }

    pub(super) fn active(&self) -> Vec<FaultId> {
        self.lock().active.keys().copied().collect()
    }

    /// Waits until no thread is working on `fault`, and reserves the fault for the caller. Returns `Ok(None)` if the fault is
    /// not in force, and `Err` if the time is up.
    pub(super) fn take(&self, fault: FaultId, until: Instant) -> Result<Option<Arc<Plan>>, ()> {
        let mut state = self.lock();
        loop {
            match state.active.get_mut(&fault) {
                None => return Ok(None),
                Some(active) if !active.worked_on => {
                    active.worked_on = true;
                    return Ok(Some(Arc::clone(&active.plan)));
                }
                Some(_) => {
                    let left = until.saturating_duration_since(Instant::now());
                    if left.is_zero() {
                        return Err(());
                    }
                    self.changed.wait_for(&mut state, left);
                }
            }
        }
    }

    /// Releases a reserved fault, which stays in force.
    pub(super) fn give_back(&self, fault: FaultId) {
        if let Some(active) = self.lock().active.get_mut(&fault) {
            active.worked_on = false;
        }
        self.changed.notify_all();
    }

    /// Removes a fault that was healed or never injected.
    pub(super) fn leave(&self, fault: FaultId) {
        self.lock().active.remove(&fault);
        self.changed.notify_all();
    }

    /// Returns whether a probe of this fault proves nothing now, because other faults could explain its answer.
    pub(super) fn is_inconclusive(
        &self,
        fault: FaultId,
        plan: &Plan,
        probe: &Probe,
        node: Option<&str>,
    ) -> bool {
        let state = self.lock();
        let others = || state.active.iter().filter(|(id, _)| **id != fault);
        let cut: BTreeSet<(&str, &str)> = others()
            .flat_map(|(_, active)| &active.plan.cuts)
            .map(|(a, b)| (a.as_str(), b.as_str()))
            .collect();
        let is_silent = |node: &String| {
            others().any(|(_, active)| active.is_silent && active.plan.nodes.contains(node))
        };
        if let Some((from, to)) = &probe.link
            && (cut.contains(&(from, to))
                || cut.contains(&(to, from))
                || is_silent(from)
                || is_silent(to))
        {
            return true;
        }
        // If two faults affect the same packets, measurements cannot separate their effects. Other probes from the
        // clients' machine have too little patience for a slow link.
        let shaped = |from: &String, to: &String| {
            others().any(|(_, active)| {
                let links = &active.plan.shaped;
                links
                    .iter()
                    .any(|(a, b)| (a, b) == (from, to) || (b, a) == (from, to))
            })
        };
        if let Some((from, to)) = &probe.link
            && (!plan.shaped.is_empty() || from == CLIENTS)
            && shaped(from, to)
        {
            return true;
        }
        if probe.role == Role::Dropped
            && let Some(node) = node
            && plan
                .cuts
                .iter()
                .filter(|(_, to)| to == node)
                .all(|(from, to)| cut.contains(&(from, to)) || is_silent(from))
        {
            return true;
        }
        let down = |node: &String| {
            others().any(|(_, active)| active.plan.processes().any(|other| other == node))
        };
        probe.needs.iter().any(down)
    }
}
