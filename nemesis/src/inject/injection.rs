//! Injects one fault, step by step.

use std::{sync::Arc, time::Instant};

use history::{
    Nanos, Outcome, Reason,
    fault::{Facts, FaultEvent, FaultId, FaultStep},
};

use super::{
    Injector, ProcessEvent,
    decide::{self, Declined},
    executor,
    verify::Phase,
};
use crate::{
    Conditions, FaultSpec, Kind, NemesisOp, NemesisResult,
    excuses::Ends,
    plan::{Action, Plan},
};

/// A fault that the schedule asks for.
pub(super) struct Request<'a> {
    pub(super) fault: FaultId,
    pub(super) spec: &'a FaultSpec,
    pub(super) seed: u64,
    /// The circumstances of an earlier injection that this one repeats.
    pub(super) among: Option<&'a Conditions>,
    /// Whether the schedule tries again if other faults are in the way.
    pub(super) can_wait: bool,
}

/// Why a fault could not be undone if schism died.
#[derive(Debug, thiserror::Error)]
enum NotSecured {
    #[error(transparent)]
    UndoLog(#[from] crate::UndoLogError),
    /// What each node has said whose timer did not take the undo.
    #[error("{}", .0.join("; "))]
    Timers(Vec<String>),
}

/// A fault whose nodes and commands have been chosen.
struct Injection {
    fault: FaultId,
    plan: Arc<Plan>,
    facts: Facts,
    /// The request, in a form in which the fault can be repeated exactly.
    order: NemesisOp,
    ends: Ends,
    began: Nanos,
}

/// The result of a step. An error is the outcome of the whole request.
type Step<T> = Result<T, Outcome<NemesisResult>>;

impl Injector {
    pub(super) fn inject(&self, request: &Request<'_>) -> Outcome<NemesisResult> {
        let steps = || {
            let mut injection = self.plan(request)?;
            self.log_undos(&injection)?;
            let dead = self.excuse_exits(request, &injection);
            self.apply(&mut injection)?;
            let verified = self.verify(&injection, &dead);
            self.registry.give_back(request.fault);
            let what = injection.plan.what.clone();
            Ok(NemesisResult::Injected { what, verified })
        };
        steps().map_or_else(|failed| failed, Outcome::Ok)
    }

    /// Chooses the nodes, and the commands that apply and undo the fault.
    fn plan(&self, request: &Request<'_>) -> Step<Injection> {
        let Request {
            fault,
            spec,
            seed,
            among: before,
            can_wait,
        } = *request;
        let began = (self.clock)();
        let fired = self.fired(fault, spec);
        let aimed = fired.as_ref().map_or(spec, |(_, aimed)| aimed);
        let when = fired.as_ref().map(|(trap, _)| trap.words());
        let (plan, among, mut facts) = match self.decide(fault, aimed, seed, before, when) {
            Ok(decided) => decided,
            Err(Declined::ForNow(why)) if can_wait => {
                return Err(Outcome::Fail(Reason::with_detail(NemesisOp::NO_ROOM, &why)));
            }
            Err(Declined::ForNow(why) | Declined::Anyway(why)) => {
                let none = decide::nothing(spec);
                return Err(self.not_injected(fault, &none, began, "skipped", &why));
            }
        };
        self.attempts
            .amend(fault, |it| it.chores.clone_from(&facts.chores));
        facts.moment = fired.as_ref().and_then(|(trap, _)| trap.moment());
        let order = match fired {
            Some((trap, _)) => NemesisOp::At {
                fault,
                spec: spec.clone(),
                seed,
                triggered: Box::new(trap.triggered),
                armed: trap.armed,
            },
            None => NemesisOp::Repeat {
                fault,
                spec: spec.clone(),
                seed,
                among,
            },
        };
        Ok(Injection {
            fault,
            plan,
            facts,
            order,
            ends: spec.ends(),
            began,
        })
    }

    /// Makes sure that the fault is undone even if schism dies.
    fn log_undos(&self, injection: &Injection) -> Step<()> {
        let Injection {
            fault,
            ref plan,
            ref order,
            began,
            ..
        } = *injection;
        if let Err(why) = self.secure(fault, order, plan) {
            self.registry.leave(fault);
            return Err(self.not_injected(fault, plan, began, "not-secured", &why.to_string()));
        }
        self.tell(
            fault,
            plan,
            FaultStep::Plan,
            began,
            true,
            plan.notes.join("; "),
        );
        Ok(())
    }

    /// Writes every undo to the undo log and gives it to the node's timer. If this fails, nothing was applied and no undo is
    /// pending.
    fn secure(&self, fault: FaultId, order: &NemesisOp, plan: &Plan) -> Result<(), NotSecured> {
        let known = self.undo_log.timers();
        for action in &plan.actions {
            if let Some(stop) = self.deadman.stop_command(&action.node, &action.undo) {
                let timer = (action.node.clone(), stop);
                if !known.contains(&timer) {
                    self.undo_log.timer(&timer.0, &timer.1)?;
                }
            }
        }
        self.undo_log.planned(fault, order, plan)?;
        let errors: Vec<String> =
            executor::at_once(&plan.actions, |Action { node, undo, .. }| {
                self.deadman.arm(node, fault, undo).err()
            })
            .into_iter()
            .flatten()
            .collect();
        if errors.is_empty() {
            return Ok(());
        }
        executor::at_once(&plan.actions, |action| self.settled(fault, action));
        Err(NotSecured::Timers(errors))
    }

    /// Tells the monitor of the processes which exits the fault may cause. Returns the nodes whose processes have already ended.
    fn excuse_exits(&self, request: &Request<'_>, injection: &Injection) -> Vec<String> {
        let Request {
            fault, spec, seed, ..
        } = *request;
        let Injection { ref plan, ends, .. } = *injection;
        let dead = match ends != Ends::Never || plan.processes().next().is_some() {
            true => self.dead_among(&plan.nodes),
            false => Vec::new(),
        };
        let mut allowances = spec.allowances(Some(seed));
        allowances.extend(plan.lasts.then(crate::faults::own::allowance));
        if !allowances.is_empty() {
            let excused = ProcessEvent::Excused(fault, plan.nodes.clone(), allowances);
            self.process_monitor.tell(excused);
        }
        if ends != Ends::Never {
            // A process that had ended and is not started would be reported a second time at its release.
            let mut held = plan.nodes.clone();
            held.retain(|node| spec.restarts() || !dead.contains(node));
            self.process_monitor.hold(fault, &held);
        }
        dead
    }

    /// Applies the fault on all nodes at once. If that fails anywhere, undoes it everywhere.
    fn apply(&self, injection: &mut Injection) -> Step<()> {
        let Injection {
            fault,
            ref plan,
            ref mut facts,
            ends,
            ..
        } = *injection;
        let began = (self.clock)();
        let (mut errors, told) = executor::apply(&self.cluster, &plan.actions, facts);
        self.disarm(fault);
        let refusals = Vec::from_iter(errors.iter().filter_map(executor::refusal));
        facts.timed_out = plan.kind == Kind::Maintenance
            && !plan.lasts
            && !errors.is_empty()
            && errors.iter().all(executor::is_timeout);
        errors.retain(|_| !facts.timed_out);
        let errors = Vec::from_iter(errors.iter().map(ToString::to_string));
        if plan.kind == Kind::Membership && refusals.len() == plan.actions.len() {
            executor::at_once(&plan.actions, |action| self.settled(fault, action));
            self.process_monitor.release(fault, (self.clock)(), &[]);
            self.registry.leave(fault);
            return Err(self.not_injected(fault, plan, began, "skipped", &refusals.join("; ")));
        }
        let applied = errors.is_empty();
        if applied && ends == Ends::WhileApplied {
            self.process_monitor.release(fault, (self.clock)(), &[]);
        }
        (self.on_step)(&FaultEvent {
            facts: facts.clone(),
            output: told,
            ..self.event(
                fault,
                plan,
                FaultStep::Inject,
                began,
                applied,
                errors.join("; "),
            )
        });
        if !applied {
            self.undo(fault, plan, Instant::now() + self.limits.heal, Vec::new());
            return Err(Outcome::Info(Reason::with_detail(
                "not-applied",
                &errors.join("; "),
            )));
        }
        Ok(())
    }

    /// Returns whether the fault is seen to take effect.
    fn verify(&self, injection: &Injection, dead: &[String]) -> bool {
        let Injection {
            fault,
            ref plan,
            ref facts,
            ..
        } = *injection;
        match dead.is_empty() {
            true if facts.timed_out => {
                let seen = "the request timed out, so its outcome is unknown".to_owned();
                self.tell(fault, plan, FaultStep::Verify, (self.clock)(), true, seen);
                true
            }
            true => {
                let within = self.limits.verify + self.boot_time(plan.kind == Kind::Power);
                self.look(fault, plan, Phase::During, within).ok
            }
            false => {
                let why = format!("the process on {} had already ended", dead.join(" "));
                self.tell(fault, plan, FaultStep::Verify, (self.clock)(), false, why);
                false
            }
        }
    }
}
