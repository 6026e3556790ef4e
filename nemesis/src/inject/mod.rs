//! Carries out the orders to inject and heal faults. Every change that a fault makes to a node goes through this module, which
//! uses the same steps for every fault:
//!
//! 1. *plan*: choose the commands that apply and undo the fault. Write the undo commands to the undo log (a journal on disk).
//!    Also give them to a timer on each node, which runs them if schism dies;
//! 2. *inject*: apply the fault on all nodes at once; if that fails anywhere, undo everything;
//! 3. *verify*: probe until the fault is seen to take effect, or report that no effect was seen;
//! 4. *heal*: undo on all nodes at once, and repeat this if necessary; failed undos stay in the undo log;
//! 5. *heal-verify*: probe until the effect is seen to be gone.
//!
//! Each order runs on the thread of its caller, so several orders can run at the same time. No lock is held while a command runs
//! on a node, so a slow injection does not delay the healing of another fault. Two faults never affect the same process at once,
//! but any number of faults may cut the same link.

mod attempts;
mod await_event;
mod connections;
mod decide;
mod executor;
mod injection;
mod leftovers;
mod process_monitor;
mod registry;
mod traps;
mod verify;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::{Duration, Instant},
};

pub use attempts::Attempt;
use attempts::Attempts;
pub use await_event::CallsSoFar;
use connections::Wires;
use control::{Cluster, Command, Net, RemoteExt, System};
pub(crate) use executor::at_once;
use history::{
    ClockReading, Nanos, Outcome, Reason,
    fault::{Facts, FaultEvent, FaultId, FaultStep, Origin, Skipped},
};
pub use leftovers::{HealReport, Left, Settled, heal_ledger};
use parking_lot::Mutex;
use process_monitor::ProcessMonitor;
pub use process_monitor::{ExitContext, OnProcessEvent, ProcessEvent, ProcessExit, ProcessState};
use registry::Registry;
pub(crate) use traps::Positions;
use traps::Traps;
use verify::{Phase, ProbeResults};

use crate::{
    Capabilities, DeadMan, Kind, NemesisOp, NemesisResult, PendingUndo, UndoLog,
    faults::power,
    plan::{Action, Ask, Plan},
};

/// The time limits of the steps.
#[derive(Debug, Clone, Copy)]
pub struct Limits {
    /// The time limit for finding the leader.
    pub leader: Duration,
    /// The time limit for verifying that a fault has taken effect.
    pub verify: Duration,
    /// The time limit for undoing a fault.
    pub heal: Duration,
    /// The time limit for verifying that the effect is gone.
    pub heal_verify: Duration,
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            leader: Duration::from_secs(3),
            verify: Duration::from_secs(5),
            heal: Duration::from_secs(30),
            heal_verify: Duration::from_secs(10),
        }
    }
}

/// A function that returns the time since the run began.
pub type Clock = Arc<dyn Fn() -> Nanos + Send + Sync>;
/// A function that is called for every step.
pub type OnStep = Arc<dyn Fn(&FaultEvent) + Send + Sync>;

/// A function that returns a workload, and a key that its clients have just used.
type KeyInUse = Box<dyn Fn() -> Option<(&'static str, String)> + Send + Sync>;

/// The component that carries out orders. Threads can share it, and its methods block.
pub struct Injector {
    cluster: Cluster,
    system: Arc<dyn System>,
    capabilities: Capabilities,
    undo_log: UndoLog,
    deadman: DeadMan,
    clock: Clock,
    on_step: OnStep,
    limits: Limits,
    /// The time that the limits get in addition while a node has no power.
    boot: Duration,
    calls: CallsSoFar,
    key_in_use: KeyInUse,
    registry: Registry,
    attempts: Attempts,
    /// The origin of each fault that is not of the schedule.
    origins: Mutex<BTreeMap<FaultId, Origin>>,
    process_monitor: ProcessMonitor,
    traps: Traps,
    wires: Wires,
    /// See [`with_residents`](Self::with_residents).
    has_residents: bool,
    /// See [`in_silence`](Self::in_silence).
    is_silent: bool,
    /// The commands that mount the filesystems of each node again after a reboot.
    mounts: BTreeMap<String, Vec<Command>>,
}

/// A fault that was not undone in time.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Unhealed {
    /// The number of the fault.
    pub fault: FaultId,
    /// The description of the fault, for people.
    pub what: String,
    /// The nodes with pending undos.
    pub nodes: Vec<String>,
    /// The reason why the fault was not undone.
    pub why: String,
}

impl Injector {
    /// Returns an injector with the capabilities that `preflight` found.
    pub fn new(
        cluster: Cluster,
        system: Arc<dyn System>,
        capabilities: Capabilities,
        undo_log: UndoLog,
        deadman: DeadMan,
        clock: Clock,
        on_step: OnStep,
    ) -> Self {
        let (usual, slack) = (Limits::default(), cluster.slack());
        Self {
            boot: cluster.boots_within(),
            cluster,
            system,
            capabilities,
            undo_log,
            deadman,
            clock,
            on_step,
            limits: Limits {
                leader: usual.leader + slack,
                verify: usual.verify + slack,
                heal: usual.heal + slack,
                heal_verify: usual.heal_verify + slack,
            },
            calls: Arc::new(|| (0, 0)),
            key_in_use: Box::new(|| None),
            registry: Registry::default(),
            attempts: Attempts::default(),
            origins: Mutex::default(),
            process_monitor: ProcessMonitor::default(),
            traps: Traps::default(),
            wires: Wires::default(),
            has_residents: false,
            is_silent: false,
            mounts: BTreeMap::new(),
        }
    }

    /// Sets the time limits. They then follow neither the slack of the nodes nor their time to boot.
    pub fn limits(mut self, limits: Limits) -> Self {
        (self.limits, self.boot) = (limits, Duration::ZERO);
        self
    }

    /// Sets the function that counts the calls of clients. It is needed for faults that start after a certain number of calls.
    pub fn counting(mut self, calls: CallsSoFar) -> Self {
        self.calls = calls;
        self
    }

    /// Sets the function that names a key in use, for faults that aim at its owner.
    pub fn following(mut self, key_in_use: KeyInUse) -> Self {
        self.key_in_use = key_in_use;
        self
    }

    /// Sets the commands of [`Disks::after_boot`](crate::Disks::after_boot), which run when a node is back from a power cut.
    pub fn mounting(mut self, mounts: BTreeMap<String, Vec<Command>>) -> Self {
        self.mounts = mounts;
        self
    }

    /// Says whether residents run the commands of episodes, in a lab that ends with the run. The undo log then stays in memory, and since a resident
    /// sees each process of a server stop or end, no probe looks at its port.
    pub fn with_residents(mut self, has: bool) -> Self {
        (self.has_residents, self.undo_log.is_kept) = (has, !has);
        self
    }

    /// Says whether a node sends nothing while it has no power. Only for the nodes of a lab.
    pub fn in_silence(mut self, is_silent: bool) -> Self {
        self.is_silent = is_silent;
        self
    }

    /// Says who asks for a fault, unless that is the schedule. Call this before the fault's first order.
    pub fn set_origin(&self, fault: FaultId, origin: Origin) {
        let mut origins = self.origins.lock();
        origins.insert(fault, origin);
    }

    /// Records a fault that a switch has applied and now ended. `seen` is its effect.
    pub(crate) fn record(&self, mut event: FaultEvent, seen: String) {
        let (began, now) = (event.time, self.now());
        let steps = [
            (FaultStep::Inject, began, String::new()),
            (FaultStep::Verify, now, seen),
            (FaultStep::Heal, now, String::new()),
        ];
        for (step, time, detail) in steps {
            (event.step, event.time, event.until, event.detail) = (step, time, time, detail);
            (self.on_step)(&event);
        }
    }

    /// Records in the undo log which files were copied to the nodes, so that `schism heal` can remove them if the run dies. Call
    /// this before the first order.
    pub fn note_uploads(&self) -> Result<(), crate::UndoLogError> {
        self.capabilities
            .uploads
            .note(&self.undo_log, &self.deadman)
    }

    /// Carries out an order, and returns after its last step. `Fail` means that no node was changed. `Info` means that the fault,
    /// or a part of it, may still be in force.
    pub fn carry_out(&self, order: &NemesisOp) -> Outcome<NemesisResult> {
        let inject = |fault, spec, seed, among, can_wait| {
            self.attempting(fault, spec, seed, || {
                self.inject(&injection::Request {
                    fault,
                    spec,
                    seed,
                    among,
                    can_wait,
                })
            })
        };
        match order {
            NemesisOp::Inject { fault, spec, seed }
            | NemesisOp::At {
                fault, spec, seed, ..
            } => {
                let outcome = inject(*fault, spec, *seed, None, false);
                self.disarm(*fault);
                outcome
            }
            NemesisOp::Offer { fault, spec, seed } => inject(*fault, spec, *seed, None, true),
            NemesisOp::Repeat {
                fault,
                spec,
                seed,
                among,
            } => inject(*fault, spec, *seed, Some(among), false),
            NemesisOp::Watch { fault, event } => self.watch(*fault, event),
            NemesisOp::Heal { fault } => self.heal(*fault, Instant::now() + self.limits.heal),
        }
    }

    /// Refuses new faults from now on, heals all faults in force, and stops the undo timers on the nodes. Returns the faults that
    /// could not be healed in time. Their undo commands stay in the undo log, and the timers of the affected nodes keep running.
    ///
    /// The call may exceed the time limit `within`. The check that the effects are gone can take another [`Limits::heal_verify`].
    /// Also, each undo command has its own time limit. If that limit is longer than the default of `Limits::heal`, the command may
    /// use all of it.
    pub fn heal_all(&self, within: Duration) -> Vec<Unhealed> {
        self.registry.close();
        self.give_up_all();
        let until = Instant::now() + within + self.cluster.slack();
        let why: Vec<(FaultId, Outcome<NemesisResult>)> =
            executor::at_once(&self.registry.active(), |fault| {
                (*fault, self.heal(*fault, until))
            });
        let owed = self.outstanding();
        let owing: BTreeSet<String> = owed.iter().map(|o| o.action.node.clone()).collect();
        self.deadman.stop(&owing);
        self.capabilities.uploads.leave(&owing);
        let mut unhealed: Vec<Unhealed> = Vec::new();
        for PendingUndo {
            fault,
            what,
            action,
            ..
        } in owed
        {
            match unhealed.iter_mut().find(|u| u.fault == fault) {
                Some(known) => known.nodes.push(action.node),
                None => unhealed.push(Unhealed {
                    fault,
                    what,
                    nodes: vec![action.node],
                    why: why
                        .iter()
                        .find(|(id, _)| *id == fault)
                        .and_then(|(_, outcome)| match outcome {
                            Outcome::Info(reason) | Outcome::Fail(reason) => {
                                Some(reason.to_string())
                            }
                            Outcome::Ok(_) => None,
                        })
                        .unwrap_or_else(|| "left by an earlier part of the run".into()),
                }),
            }
        }
        unhealed
    }

    /// Returns the pending undos, newest fault first.
    pub fn outstanding(&self) -> Vec<PendingUndo> {
        self.undo_log.outstanding()
    }

    /// Heals the network links that an earlier run cut and did not heal. Does nothing if links cannot be cut in this cluster.
    /// Returns the names of the healed nodes, each with the name of the fault. Call this before the first order.
    pub fn clear_leftovers(&self) -> Result<Vec<(String, String)>, control::Error> {
        let Some(net) = self.net() else {
            return Ok(Vec::new());
        };
        let cleared = self.cluster.on_each(self.cluster.nodes(), |node, remote| {
            let said = remote.run(&net.remaining(node))?.text();
            let left: Vec<String> = said.lines().map(|l| l.trim().to_owned()).collect();
            for fault in &left {
                remote.run(&net.heal(fault, node))?;
            }
            Ok(left
                .into_iter()
                .map(|fault| (node.name.clone(), fault))
                .collect::<Vec<_>>())
        });
        let each: Vec<Vec<_>> = cleared.into_iter().collect::<Result<_, _>>()?;
        Ok(each.into_iter().flatten().collect())
    }

    /// Returns the nodes, and the system on them.
    pub(crate) fn cluster_and_system(&self) -> (&Cluster, &Arc<dyn System>) {
        (&self.cluster, &self.system)
    }

    /// Returns the time since the run began.
    pub(crate) fn now(&self) -> Nanos {
        (self.clock)()
    }

    fn net(&self) -> Option<&dyn Net> {
        self.system.net().or(self.capabilities.net.as_deref())
    }

    /// Records that a node has no pending undo for a fault.
    fn settled(&self, fault: FaultId, action: &Action) {
        self.deadman.disarm(&action.node, fault, &action.undo);
        // If the undo log cannot be written, `schism heal` will run the undo again, which does no harm.
        let _ = self.undo_log.undone(fault, &action.node);
    }

    fn heal(&self, fault: FaultId, until: Instant) -> Outcome<NemesisResult> {
        match self.registry.take(fault, until) {
            Ok(None) => Outcome::Ok(NemesisResult::Healed { verified: true }),
            Ok(Some(plan)) => {
                // At the end of a run, healing is more urgent than checking whether the fault is still in force.
                let said = if self.registry.closed() {
                    Vec::new()
                } else {
                    verify::last_look(&self.cluster, &plan)
                };
                self.undo(fault, &plan, until, said)
            }
            Err(()) => Outcome::Info(Reason::with_detail("busy", "it is still being injected")),
        }
    }

    /// Undoes a fault. The caller must ensure that no other thread is working on this fault. `said` holds observations from just
    /// before the undo. They are recorded with the heal step.
    fn undo(
        &self,
        fault: FaultId,
        plan: &Plan,
        until: Instant,
        mut said: Vec<String>,
    ) -> Outcome<NemesisResult> {
        // The undo may start the processes. If one of them has ended by itself, this is the last chance to notice.
        self.dead_among(&plan.processes().map(str::to_owned).collect::<Vec<_>>());
        self.look_at_restarted(fault, plan);
        let began = (self.clock)();
        // Some undos need longer than usual, for example if a member must join the cluster again. Let them finish, because half
        // an undo does not help.
        let usual = Limits::default().heal;
        let patience = |action: &Action| {
            let boot = self.boot_time(self.registry.lock().is_off(&action.node));
            match action.undo.deadline {
                longer if longer > usual => until.max(Instant::now() + longer.max(boot)),
                _ => until + boot,
            }
        };
        let undone = executor::at_once(&plan.actions, |action| {
            let undo = self.undo_of(plan, action)?;
            let undone = self.run_with_retries(&action.node, &undo, patience(action));
            undone.inspect(|_| self.settled(fault, action))
        });
        let (mut errors, mut down) = (Vec::new(), Vec::new());
        for (action, undone) in plan.actions.iter().zip(undone) {
            match undone {
                Ok(true) => {}
                Ok(false) => down.push(action.node.as_str()),
                Err(why) => errors.push(format!(
                    "{why}; its undo stays in {}",
                    self.undo_log.path().display()
                )),
            }
        }
        let healed = errors.is_empty();
        if healed {
            for node in &down {
                self.failed_to_start(node, began);
            }
            self.process_monitor.release(fault, (self.clock)(), &down);
        }
        said.extend(errors.iter().cloned());
        self.tell(fault, plan, FaultStep::Heal, began, healed, said.join("; "));
        if !healed {
            self.registry.give_back(fault);
            return Outcome::Info(Reason::with_detail("not-healed", &errors.join("; ")));
        }
        let verified = match down.is_empty() {
            true => {
                self.look(fault, plan, Phase::After, self.limits.heal_verify)
                    .ok
            }
            false => {
                let why = format!("the process on {} ends at every start", down.join(" "));
                self.tell(
                    fault,
                    plan,
                    FaultStep::HealVerify,
                    (self.clock)(),
                    false,
                    why,
                );
                false
            }
        };
        self.registry.leave(fault);
        Outcome::Ok(NemesisResult::Healed { verified })
    }

    /// Returns the time that a node needs before it can answer.
    fn boot_time(&self, is_off: bool) -> Duration {
        match is_off {
            true => self.boot,
            false => Duration::ZERO,
        }
    }

    /// Returns the undo of an action while the run goes on. Unlike the undo in the undo log, it brings back the run's filesystems.
    fn undo_of(&self, plan: &Plan, action: &Action) -> Result<Command, String> {
        match self.mounts.get(&action.node) {
            Some(mounts) if plan.kind == Kind::Power => {
                let to_see = self.to_see(self.cluster.remote(&action.node).node());
                power::restoring(&action.undo, &[&mounts[..], &to_see].concat()).map_err(|it| it.0)
            }
            _ => Ok(action.undo.clone()),
        }
    }

    fn look(&self, fault: FaultId, plan: &Plan, phase: Phase, within: Duration) -> ProbeResults {
        let began = (self.clock)();
        let is_inconclusive = |probe: &crate::Probe| {
            let node = match &probe.ask {
                Ask::On { node, .. } => Some(node.as_str()),
                Ask::Connect { .. } | Ask::Measure { .. } => None,
            };
            self.registry.is_inconclusive(fault, plan, probe, node)
        };
        // When the run is ending, do not wait for proof that a fault takes effect. A process that another fault has hit may never
        // show its chore.
        let is_cut_short = || {
            let busy = self.registry.lock().busy_for(plan.kind);
            let is_hit = |node| busy.get(node).is_some_and(|it| *it != fault);
            plan.kind == Kind::Maintenance && plan.nodes.iter().any(is_hit)
        };
        let stop = || phase == Phase::During && (self.registry.closed() || is_cut_short());
        let seen = std::thread::scope(|scope| {
            let traffic =
                (phase == Phase::During).then(|| scope.spawn(|| self.meets_traffic(plan)));
            let probed =
                verify::verify(&self.cluster, plan, phase, within, &is_inconclusive, &stop);
            let traffic =
                traffic.map(|it| it.join().unwrap_or_else(|e| std::panic::resume_unwind(e)));
            match traffic.flatten() {
                Some(traffic) if !traffic.ok => traffic.and(probed),
                Some(traffic) if probed.ok => probed.and(traffic),
                _ => probed,
            }
        });
        let step = match phase {
            Phase::During => FaultStep::Verify,
            Phase::After => FaultStep::HealVerify,
        };
        let mut event = self.event(fault, plan, step, began, seen.ok, seen.detail.clone());
        if plan.kind == Kind::WrongClock {
            let read = |(node, said): &(String, String)| {
                ClockReading::parse(node, said, event.until, phase == Phase::During)
            };
            event.clocks = seen.measured.iter().filter_map(read).collect();
        }
        (self.on_step)(&event);
        seen
    }

    /// Records that a fault was not injected. The failed plan step is followed at once by a heal step, so that the fault does not
    /// appear to be in force.
    fn not_injected(
        &self,
        fault: FaultId,
        plan: &Plan,
        began: Nanos,
        class: &str,
        why: &str,
    ) -> Outcome<NemesisResult> {
        (self.on_step)(&FaultEvent {
            skipped: Some(match class {
                "not-reached" => Skipped::NotReached,
                _ => Skipped::Declined,
            }),
            ..self.event(fault, plan, FaultStep::Plan, began, false, why.to_owned())
        });
        let now = (self.clock)();
        let detail = "nothing was applied".to_owned();
        self.tell(fault, plan, FaultStep::Heal, now, true, detail);
        Outcome::Fail(Reason::with_detail(class, why))
    }

    fn tell(
        &self,
        fault: FaultId,
        plan: &Plan,
        step: FaultStep,
        time: Nanos,
        ok: bool,
        detail: String,
    ) {
        (self.on_step)(&self.event(fault, plan, step, time, ok, detail));
    }

    /// Returns the record of a step that ends now.
    fn event(
        &self,
        fault: FaultId,
        plan: &Plan,
        step: FaultStep,
        time: Nanos,
        ok: bool,
        detail: String,
    ) -> FaultEvent {
        let origins = self.origins.lock();
        FaultEvent {
            origin: origins.get(&fault).copied().unwrap_or_default(),
            time,
            until: (self.clock)(),
            fault,
            step,
            ok,
            kind: plan.kind.to_string(),
            what: plan.what.clone(),
            nodes: plan.nodes.clone(),
            sides: plan.sides.clone(),
            facts: Facts {
                lasts: plan.lasts,
                ..Facts::default()
            },
            detail,
            ..FaultEvent::default()
        }
    }
}
