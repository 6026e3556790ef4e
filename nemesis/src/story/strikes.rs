//! The faults that a story has the injector carry out: those that last until a later step, and the work of operators.

use std::{
    sync::{Arc, atomic::Ordering},
    time::{Duration, Instant},
};

use history::{Outcome, fault::FaultId};

use super::{
    Role, Step, Verb,
    interpreter::{POLL_INTERVAL, StoryInterpreter},
    network::heal,
};
use crate::{FaultSpec, Injector, Kind, NemesisOp, NemesisResult, inject::at_once, moment::THERE};

/// A fault that is in force on a node.
pub(super) struct ActiveFault {
    /// The verb that ends it.
    pub(super) end: Verb,
    pub(super) node: usize,
    fault: FaultId,
    kind: Kind,
    /// Whether the node is down or cut off, and not merely troubled.
    pub(super) is_away: bool,
    /// Whether `inject` has begun it, so that it may hit other nodes too.
    pub(super) is_injected: bool,
}

/// A fault that is about to be injected.
#[derive(Clone)]
pub(super) struct PlannedFault {
    pub(super) fault: FaultId,
    pub(super) spec: FaultSpec,
    seed: u64,
    /// Its node, unless the injector chooses.
    node: Option<usize>,
}

/// Injects faults at once, and returns for each whether it was applied.
pub(super) fn strike(injector: &Injector, planned_faults: &[PlannedFault]) -> Vec<bool> {
    at_once(planned_faults, |planned_fault| {
        let (fault, spec, seed) = (
            planned_fault.fault,
            planned_fault.spec.clone(),
            planned_fault.seed,
        );
        let outcome = injector.carry_out(&NemesisOp::Inject { fault, spec, seed });
        matches!(outcome, Outcome::Ok(_))
    })
}

impl StoryInterpreter<'_> {
    /// Returns the verb that ends the fault of a step, if the injector applies it and it lasts.
    pub(super) fn ending(&self, step: &Step) -> Option<Verb> {
        let kind = match step.verb {
            Verb::Replace => return None,
            // The strike of a search must be injected by the thread of its trap.
            _ if step.lasting.is_some() && (step.spec.is_none() || step.moment.is_none()) => {
                return None;
            }
            // It is verified by probes, and takes the options of `partition`.
            Verb::Cut if self.is_quiet() && step.is_single() => Kind::Partition,
            Verb::Inject(kind) => kind,
            _ => step.verb.kind().filter(|it| *it != Kind::Partition)?,
        };
        Some(match kind {
            Kind::Maintenance if self.lasts(step) => Verb::Restore,
            Kind::Maintenance | Kind::MoveLeader | Kind::RollingRestart | Kind::Upgrade => {
                return None;
            }
            Kind::Kill | Kind::Terminate | Kind::CrashLoop | Kind::Power | Kind::LoseUnsynced => {
                Verb::Start
            }
            Kind::Pause | Kind::Freeze => Verb::Resume,
            Kind::Partition => Verb::Heal,
            Kind::Membership => Verb::Grow,
            _ => Verb::Restore,
        })
    }

    /// Returns whether a step begins a fault of the user's own.
    pub(super) fn lasts(&self, step: &Step) -> bool {
        let (cluster, system) = self.injector.cluster_and_system();
        matches!(step.fault(self.faults), Some(FaultSpec::Maintenance(it)) if it.lasts(cluster.nodes(), &**system) == Some(true))
    }

    /// Returns whether a node is under a fault that this verb ends.
    pub(super) fn is_under(&self, end: &Verb, at: usize) -> bool {
        let mut all = self.lasting.iter();
        all.any(|it| it.end == *end && it.node == at)
    }

    /// Returns the seed of the faults of a step, the first of which has this number.
    fn seed_of(&mut self, fault: FaultId) -> u64 {
        match self.is_quiet() {
            true => self.seed.wrapping_add(fault.0.into()),
            false => self.draw(),
        }
    }

    /// Returns the faults of a step: one for each of these nodes, or a single one whose nodes the injector chooses.
    pub(super) fn planned_faults(
        &mut self,
        step: &Step,
        nodes: Option<&[usize]>,
    ) -> Vec<PlannedFault> {
        let aims = match nodes {
            Some(nodes) if !matches!(step.verb, Verb::Inject(_)) => {
                Vec::from_iter((nodes.iter()).map(|at| (Some(*at), Some(self.name(*at)))))
            }
            None if step.role == Some(Role::There) => vec![(None, Some(THERE.to_owned()))],
            _ => vec![(None, step.node.clone())],
        };
        let each = Vec::from_iter(aims.into_iter().filter_map(|(at, node)| {
            let alone = Step {
                node,
                ..step.clone()
            };
            Some((at, self.network.number(), alone.fault(self.faults)?))
        }));
        let seed = self.seed_of(each.first().map_or(FaultId(0), |it| it.1));
        Vec::from_iter(each.into_iter().map(|(node, fault, spec)| PlannedFault {
            fault,
            spec,
            seed,
            node,
        }))
    }

    /// Injects the fault of a step on each of these nodes. It lasts until the verb `end`.
    pub(super) fn begin(
        &mut self,
        step: &Step,
        nodes: &[usize],
        end: &Verb,
    ) -> Result<Option<FaultId>, String> {
        let (mut free, running) = (nodes.to_vec(), self.running());
        free.retain(|at| {
            !self.is_under(end, *at) && (*end == Verb::Restore || running.contains(at))
        });
        let planned_faults = self.planned_faults(step, Some(&free));
        // A paused server that is passed over outlives its kill.
        let is_passed_over = |at: &usize| !free.contains(at) && !self.is_under(end, *at);
        if !matches!(step.verb, Verb::Inject(_))
            && (planned_faults.is_empty()
                || *end == Verb::Start && nodes.iter().any(is_passed_over))
        {
            self.progress()
                .miss("a node was still under an earlier fault");
        }
        let applied = strike(self.injector, &planned_faults);
        self.enter(step, &planned_faults, &applied, end)
    }

    /// Takes note of the faults of a step, and clears away those that were not applied. Returns the first. In a quiet story, that is
    /// the first that was applied.
    pub(super) fn enter(
        &mut self,
        step: &Step,
        planned_faults: &[PlannedFault],
        applied: &[bool],
        end: &Verb,
    ) -> Result<Option<FaultId>, String> {
        let progress = self.progress();
        (planned_faults.iter()).for_each(|it| progress.order(progress.current(), it.fault));
        let (mut first, is_injected) = (None, matches!(step.verb, Verb::Inject(_)));
        for (planned_fault, is_applied) in planned_faults.iter().zip(applied) {
            first = first.or((*is_applied || !self.is_quiet()).then_some(planned_fault.fault));
            if !is_applied {
                heal(self.injector, planned_fault.fault)?;
                continue;
            }
            if let Some(lasting) = step.lasting {
                let lasting = lasting.of(self.failover());
                self.in_background(
                    planned_fault.spec.kind(),
                    planned_fault.fault,
                    lasting,
                    |_| true,
                );
                continue;
            }
            let nodes = match planned_fault.node.or(self.there.filter(|_| !is_injected)) {
                Some(node) => vec![node],
                None => self.hit_by(planned_fault.fault),
            };
            // In a ring, no node is more cut off than another.
            let is_even = is_injected && *end == Verb::Heal && nodes.len() == self.size();
            self.lasting.extend(nodes.iter().map(|node| ActiveFault {
                end: end.clone(),
                node: *node,
                fault: planned_fault.fault,
                kind: planned_fault.spec.kind(),
                is_away: *end != Verb::Restore && !is_even,
                is_injected,
            }));
        }
        Ok(first)
    }

    /// Returns the nodes of a fault that is in force. One that names none is on all.
    pub(super) fn hit_by(&self, fault: FaultId) -> Vec<usize> {
        let names = self.injector.struck_by(fault);
        let is_hit = |at: &usize| names.is_empty() || names.contains(&self.network.names[*at]);
        (0..self.size()).filter(is_hit).collect()
    }

    /// Ends the faults that are meant, each on all of its nodes.
    fn lift(&mut self, is_meant: impl Fn(&ActiveFault) -> bool) -> Result<(), String> {
        let mut faults = Vec::new();
        for it in self.lasting.iter().filter(|it| is_meant(it)) {
            if it.end == Verb::Start {
                self.started = Some(Instant::now());
            }
            if !faults.contains(&it.fault) {
                faults.push(it.fault);
            }
        }
        self.lasting.retain(|it| !faults.contains(&it.fault));
        let injector = self.injector;
        let results = at_once(&faults, |fault| heal(injector, *fault));
        results.into_iter().collect()
    }

    /// Ends the faults of these nodes that this verb ends.
    pub(super) fn end(&mut self, verb: &Verb, nodes: &[usize]) -> Result<(), String> {
        let mut results = vec![self.lift(|it| it.end == *verb && nodes.contains(&it.node))];
        if *verb == Verb::Restore {
            results.extend(nodes.iter().map(|at| self.admit(*at)));
        }
        results.into_iter().collect()
    }

    /// Ends the faults of a kind, or all. If the kind is named, also waits for those that end by themselves.
    pub(super) fn end_kind(&mut self, kind: Option<Kind>) -> Result<(), String> {
        let is_meant = |own: Kind| kind.is_none_or(|it| it == own);
        let is_at_work = self.works.iter().any(|it| Some(it.0) == kind);
        let has_links = self.links().is_some() || !self.detained.is_empty();
        if is_meant(Kind::Partition) && has_links {
            self.open_links()?;
        } else if !is_at_work && !self.lasting.iter().any(|it| is_meant(it.kind)) {
            self.progress().spare("no such fault was in force");
        }
        self.lift(|it| is_meant(it.kind) && it.end != Verb::Grow)?;
        self.join(|it| Some(it) == kind)?;
        match is_meant(Kind::Membership) {
            true => self.grow(&self.removed()),
            false => Ok(()),
        }
    }

    /// Opens the links that the story itself has closed, also those of clients.
    pub(super) fn open_links(&mut self) -> Result<(), String> {
        self.network.heal();
        let mut results = vec![self.network.filter()];
        results.extend((0..self.size()).map(|at| self.admit(at)));
        results.into_iter().collect()
    }

    /// Begins the work of an operator, or a fault that ends by itself. A quiet story waits for it, and leaves only its last part to [`finish`](Self::finish).
    pub(super) fn work(&mut self, step: &Step) -> Option<FaultId> {
        let (spec, fault) = (step.fault(self.faults)?, self.network.number());
        let (kind, seed) = (spec.kind(), self.seed_of(fault));
        let lasting = step
            .lasting
            .map_or(Duration::ZERO, |it| it.of(self.failover()));
        if spec.restarts() {
            self.started = Some(Instant::now() + lasting);
        }
        let (progress, current) = (self.progress().clone(), self.progress().current());
        progress.order(current, fault);
        let has_struck = self.waiting.as_ref().map(|it| Arc::clone(&it.has_struck));
        // Returns whether it has begun.
        let attempt = move |injector: &Injector| {
            let outcome = injector.carry_out(&NemesisOp::Inject { fault, spec, seed });
            let is_cut_short = matches!(
                outcome,
                Outcome::Info(_)
                    | Outcome::Ok(NemesisResult::Injected {
                        verified: false,
                        ..
                    })
            );
            if is_cut_short && has_struck.is_some_and(|it| it.load(Ordering::Relaxed)) {
                progress.waive(current, "the next step has hit in the middle of it");
            }
            !matches!(outcome, Outcome::Fail(_))
        };
        match self.is_quiet() {
            true => self.unfinished = Some(attempt(self.injector).then(|| (step.clone(), fault))?),
            false => self.in_background(kind, fault, lasting, attempt),
        }
        Some(fault)
    }

    /// Starts a thread that lets a fault last if `begin` returns true, and then heals it.
    fn in_background(
        &mut self,
        kind: Kind,
        fault: FaultId,
        lasting: Duration,
        begin: impl FnOnce(&Injector) -> bool + Send + 'static,
    ) {
        let (injector, is_closed) = (Arc::clone(self.injector), Arc::clone(&self.is_closed));
        let thread = std::thread::spawn(move || {
            let until = begin(&injector).then(|| Instant::now() + lasting);
            while until.is_some_and(|it| Instant::now() < it) && !is_closed.load(Ordering::Relaxed)
            {
                std::thread::sleep(POLL_INTERVAL * 10);
            }
            heal(&injector, fault)
        });
        self.works.push((kind, thread));
    }

    /// Waits until the operators are done.
    pub(super) fn finish(&mut self) -> Result<(), String> {
        let last = self.unfinished.take();
        let healed = last.map_or(Ok(()), |(_, fault)| heal(self.injector, fault));
        healed.and(self.join(|_| true))
    }

    /// Waits for the work of these kinds.
    fn join(&mut self, is_meant: impl Fn(Kind) -> bool) -> Result<(), String> {
        let works = Vec::from_iter(self.works.extract_if(.., |it| is_meant(it.0)));
        while works.iter().any(|it| !it.1.is_finished()) {
            self.is_closed.fetch_or((self.is_over)(), Ordering::Relaxed);
            std::thread::sleep(POLL_INTERVAL);
        }
        let ends = works.into_iter().map(|it| it.1.join());
        let ends = ends.map(|it| it.unwrap_or_else(|panic| std::panic::resume_unwind(panic)));
        Vec::from_iter(ends).into_iter().collect()
    }

    /// Adds those of the nodes that were removed, one after the other.
    pub(super) fn grow(&mut self, nodes: &[usize]) -> Result<(), String> {
        nodes
            .iter()
            .try_for_each(|at| self.end(&Verb::Grow, &[*at]))
    }

    /// Ends all faults, waits for the operators, and adds the nodes that were removed.
    pub fn heal_all(&mut self) -> Result<(), String> {
        self.call_off();
        self.is_closed.store(true, Ordering::Relaxed);
        self.settle().and(self.grow(&self.removed()))
    }

    pub(super) fn settle(&mut self) -> Result<(), String> {
        self.network.heal();
        let (mut results, all) = (vec![self.network.filter()], Vec::from_iter(0..self.size()));
        results.extend(
            [Verb::Heal, Verb::Resume, Verb::Restore, Verb::Start]
                .map(|verb| self.end(&verb, &all)),
        );
        results.push(self.finish());
        results.into_iter().collect()
    }
}
