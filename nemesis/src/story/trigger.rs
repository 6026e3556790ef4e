//! Lets a step wait for a moment. Its trap is set before the step in front of it, which may be what causes the moment. A fault that lasts
//! strikes from a thread of its own, even if that step has not ended. Any other step follows when both have happened.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    thread::JoinHandle,
    time::{Duration, Instant},
};

use files::duration::Time;
use history::{Nanos, fault::FaultId};

use super::{
    Role, Step, Verb,
    interpreter::{POLL_INTERVAL, ResolvedStep, StoryInterpreter},
    strikes::{PlannedFault, strike},
};
use crate::{Cue, Kind, TriggeredFault};

/// How long a step waits for its moment after the step before it, unless it says otherwise.
const WITHIN: Time = Time(Duration::from_secs(30));

/// The time for which the nodes are asked at once.
const POLL_DURATION: Duration = Duration::from_millis(500);

/// A step whose trap is set.
pub(super) struct PendingStep {
    /// The number of its trap, which is that of its first fault.
    pub(super) trap: FaultId,
    /// Its moment, with the real names of the nodes.
    pub(super) cue: Cue,
    /// Its nodes, if they had to be known beforehand.
    pub(super) aimed: Option<ResolvedStep>,
    /// The faults that the thread injects, and the verb that ends them.
    pub(super) planned_faults: Option<(Vec<PlannedFault>, Verb)>,
    /// Whether the thread has begun to inject them.
    pub(super) has_struck: Arc<AtomicBool>,
    watcher: Watcher,
}

impl PendingStep {
    /// Returns whether the moment has come, or is no longer awaited.
    pub(super) fn has_ended(&self) -> bool {
        self.watcher.thread.iter().all(JoinHandle::is_finished)
    }
}

/// A moment that has come.
pub(super) struct Triggered {
    pub(super) at: Nanos,
    there: String,
    /// Whether each of the faults was applied.
    pub(super) applied: Vec<bool>,
}

/// The thread that watches a trap.
struct Watcher {
    is_called_off: Arc<AtomicBool>,
    thread: Option<JoinHandle<Option<Triggered>>>,
}

impl Watcher {
    fn end(&mut self) -> Option<std::thread::Result<Option<Triggered>>> {
        self.is_called_off.store(true, Ordering::Relaxed);
        self.thread.take().map(JoinHandle::join)
    }
}

/// No thread may outlive its run.
impl Drop for Watcher {
    fn drop(&mut self) {
        self.end();
    }
}

impl StoryInterpreter<'_> {
    /// Sets the trap of the next written step, if it has a moment.
    pub(super) fn look_ahead(&mut self) -> Result<(), String> {
        let is_possible = |step: &&Step| self.network.switch.is_some() || !step.needs_switch();
        let next = self.due.front().filter(|it| it.moment.is_some());
        if let Some(next) = next.filter(is_possible).cloned()
            && self.waiting.is_none()
        {
            self.waiting = self.set_trap(&next)?;
        }
        Ok(())
    }

    /// Sets the trap of a step. Returns `None` if the step means no node.
    fn set_trap(&mut self, step: &Step) -> Result<Option<PendingStep>, String> {
        let Some(cue) = &step.moment else {
            return Ok(None);
        };
        let injector = Arc::clone(self.injector);
        // Members leave one after the other.
        let end = self.ending(step).filter(|_| step.verb != Verb::Shrink);
        let (mut aimed, mut planned_faults) = (None, Vec::new());
        if end.is_some() && step.role == Some(Role::There) {
            planned_faults = self.planned_faults(step, None);
        } else if end.is_some() {
            let Some(it) = self.aim(step.clone())? else {
                return Ok(None);
            };
            planned_faults = self.planned_faults(&it.step, Some(&it.nodes));
            aimed = Some(it);
        }
        let mut cue = Cue::clone(cue);
        if let Some(parts) = cue
            .node
            .as_mut()
            .filter(|it| self.groups.scopes.is_plain(it))
        {
            *parts = self.network.named(&self.playing(Some(parts))).join("+");
        }
        let is_instant = matches!(
            step.verb,
            Verb::Hold | Verb::Cut | Verb::Strand | Verb::Reset
        );
        let (trap, triggered) = match planned_faults.first() {
            Some(it) => (
                it.fault,
                TriggeredFault::new(&cue, &it.spec, Duration::ZERO),
            ),
            None => (
                self.network.number(),
                TriggeredFault {
                    cue: cue.clone(),
                    kind: step.verb.kind().unwrap_or(Kind::Pause),
                    hold: is_instant && cue.file.is_some(),
                    after: Duration::ZERO,
                },
            ),
        };
        injector.arm(trap, &triggered);
        let is_called_off = Arc::new(AtomicBool::new(false));
        let (is_over, own) = (Arc::clone(&is_called_off), planned_faults.clone());
        let has_struck = Arc::new(AtomicBool::new(false));
        let strikes = Arc::clone(&has_struck);
        let thread = std::thread::spawn(move || {
            loop {
                // The last look comes after the end, so that a short wait cannot miss what has happened.
                let is_last = is_over.load(Ordering::Relaxed);
                if let Some(there) =
                    injector.await_trigger(trap, POLL_DURATION * u32::from(!is_last))
                {
                    strikes.store(!own.is_empty(), Ordering::Relaxed);
                    let (at, applied) = (injector.now(), strike(&injector, &own));
                    return Some(Triggered { at, there, applied });
                } else if is_last {
                    return None;
                }
                // A leader that was not known may be known now.
                injector.arm(trap, &triggered);
            }
        });
        Ok(Some(PendingStep {
            trap,
            cue,
            aimed,
            planned_faults: end.map(|end| (planned_faults, end)),
            has_struck,
            watcher: Watcher {
                is_called_off,
                thread: Some(thread),
            },
        }))
    }

    /// Waits for the moment of a step. Returns `None` if the step is not to be taken.
    pub(super) fn await_moment(
        &mut self,
        step: &Step,
    ) -> Result<Option<(PendingStep, Option<Triggered>)>, String> {
        let waiting = match self.waiting.take() {
            None => self.set_trap(step)?,
            waiting => waiting,
        };
        let Some(mut waiting) = waiting else {
            self.progress()
                .miss("it could not wait for its trigger point");
            return Ok(None);
        };
        self.network.filter()?;
        let within = waiting.cue.within.unwrap_or(WITHIN);
        let (mut until, mut awaits_health) = (Instant::now() + within.0, self.is_search());
        while self.goes_on(until) && !waiting.has_ended() {
            // Work that is still going on may be what causes the moment, and so may the recovery from it.
            if self.works.iter().any(|it| !it.1.is_finished()) {
                until = Instant::now() + within.0;
            } else if std::mem::take(&mut awaits_health) {
                self.await_health(&|| waiting.has_ended());
                until = Instant::now() + within.0;
            }
            std::thread::sleep(POLL_INTERVAL * 2);
        }
        let ended = waiting.watcher.end().unwrap_or(Ok(None));
        let triggered_at = ended.unwrap_or_else(|panic| std::panic::resume_unwind(panic));
        let names = &self.network.names;
        self.there =
            (triggered_at.as_ref()).and_then(|it| names.iter().position(|name| *name == it.there));
        if triggered_at.is_none() {
            self.injector.disarm(waiting.trap);
            (self.drawn.iter_mut()).for_each(|it| it.unreached.push(waiting.trap));
            let why = format!("its trigger point did not come within {within}");
            if (self.is_over)() {
                self.progress()
                    .miss("the run ended before its trigger point");
                return Ok(None);
            } else if !waiting.cue.anyway {
                self.progress().miss(why);
                return Ok(None);
            }
            self.progress().spare(why + ", so it was taken without");
        }
        Ok(Some((waiting, triggered_at)))
    }

    /// Removes the trap of a step that the story will not reach. If it has struck, the end of the run heals that.
    pub(super) fn call_off(&mut self) {
        if let Some(mut waiting) = self.waiting.take() {
            waiting.watcher.end();
            self.injector.disarm(waiting.trap);
        }
    }
}
