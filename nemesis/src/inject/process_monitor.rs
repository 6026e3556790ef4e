//! Notices processes that end although no fault ended them. The injector looks at a process before a fault takes it over, because
//! healing the fault would start the process and hide that it had ended. The caller adds looks at regular intervals.

use std::{
    collections::BTreeMap,
    sync::Arc,
    time::{Duration, Instant},
};

use control::{Command, Node, RemoteExt as _, STOPPED};
use history::{Nanos, fault::FaultId};
use parking_lot::{Mutex, MutexGuard};
use serde::{Deserialize, Serialize};

use super::{Injector, executor};
use crate::{Allowance, Kind, plan::Plan};

/// The time limit for one question to a node. A node that does not answer may have no power; it is asked again later.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);

/// What the injector reports about the processes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ProcessEvent {
    /// A process ended by itself.
    Exit(ProcessExit),
    /// A fault is about to be injected on these nodes, and excuses these failures there.
    Excused(FaultId, Vec<String>, Vec<Allowance>),
}

/// The end of a process that no command of schism caused.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProcessExit {
    /// The name of the node.
    pub node: String,
    /// The last time at which the process was known to run.
    pub alive: Nanos,
    /// The time at which the process was found to have ended.
    pub seen: Nanos,
    /// How the process ended, as [`control::Processes::ending`] prints it. Empty if that is not known.
    pub ending: String,
    /// The circumstances of the end.
    pub when: ExitContext,
    /// The last fault that had ended the process and started it again.
    pub restarted_by: Option<FaultId>,
}

/// The circumstances in which a process ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ExitContext {
    /// The process had been running.
    Running,
    /// The process ended right after each of several starts.
    Starting,
    /// The process had been running, and a supervisor has started it again.
    Replaced,
}

/// The state of a process.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ProcessState {
    /// The process exists.
    Alive,
    /// The process has ended.
    Gone,
    /// The node did not answer, or a fault has taken over the process.
    Unseen,
}

/// A function that is called for every sighting.
pub type OnProcessEvent = Arc<dyn Fn(ProcessEvent) + Send + Sync>;
type OnRetry = Box<dyn Fn(&ProcessExit) + Send + Sync>;

/// What is known about the process of each node.
#[derive(Default)]
pub(super) struct ProcessMonitor {
    /// Without a listener, no process is looked at.
    listener: Option<OnProcessEvent>,
    on_retry: Option<OnRetry>,
    nodes: Mutex<BTreeMap<String, ProcessRecord>>,
}

#[derive(Default)]
struct ProcessRecord {
    /// The faults that may have ended the process.
    held_by: Vec<FaultId>,
    /// Counts how often a fault has taken or released the process. An answer from before such a change means nothing.
    changes: u64,
    /// Whether the current end of the process has been reported.
    reported: bool,
    alive: Nanos,
    restarted_by: Option<FaultId>,
    /// The last answer to [`control::Processes::restarted`].
    restarts: String,
}

impl ProcessMonitor {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<String, ProcessRecord>> {
        self.nodes.lock()
    }

    fn with<T>(&self, node: &str, work: impl FnOnce(&mut ProcessRecord) -> T) -> T {
        work(self.lock().entry(node.to_owned()).or_default())
    }

    pub(super) fn tell(&self, process_event: ProcessEvent) {
        if let Some(listener) = &self.listener {
            listener(process_event);
        }
    }

    /// Stops looking at the processes of these nodes, because the fault ends them.
    pub(super) fn hold(&self, fault: FaultId, nodes: &[String]) {
        for node in nodes {
            self.with(node, |known| {
                known.held_by.push(fault);
                known.changes += 1;
            });
        }
    }

    /// Looks at the processes again that the fault had taken over. The fault has started them, except on the nodes `down`.
    pub(super) fn release(&self, fault: FaultId, now: Nanos, down: &[&str]) {
        let mut nodes = self.lock();
        for (node, known) in nodes.iter_mut().filter(|(_, k)| k.held_by.contains(&fault)) {
            known.held_by.retain(|other| *other != fault);
            known.restarted_by = Some(fault);
            known.changes += 1;
            (known.reported, known.alive) = (down.contains(&node.as_str()), now);
        }
    }
}

impl Injector {
    /// Makes the injector watch the processes, and report to `listener`.
    pub fn watching(mut self, listener: OnProcessEvent) -> Self {
        self.process_monitor.listener = Some(listener);
        self
    }

    /// Makes the injector tell of each end at a start after which it goes on to the next start. The listener of
    /// [`watching`](Self::watching) hears of that end afterwards.
    pub fn retrying(mut self, listener: impl Fn(&ProcessExit) + Send + Sync + 'static) -> Self {
        self.process_monitor.on_retry = Some(Box::new(listener));
        self
    }

    fn retries_after(&self, exit: ProcessExit) {
        self.process_monitor
            .on_retry
            .iter()
            .for_each(|tell| tell(&exit));
        self.process_monitor.tell(ProcessEvent::Exit(exit));
    }

    /// Runs a command that may start the process of a node. See [`executor::run_with_retries`].
    pub(super) fn run_with_retries(
        &self,
        node: &str,
        command: &Command,
        until: Instant,
    ) -> Result<bool, String> {
        let began = (self.clock)();
        executor::run_with_retries(&self.cluster, node, command, until, &|| {
            let exit = self.end_at_start(node, began);
            self.retries_after(exit);
        })
    }

    /// Reports the processes that a fault has started while it had taken them over, and that have ended since. Only a daemon says whether
    /// it was schism that ended it.
    pub(super) fn look_at_restarted(&self, fault: FaultId, plan: &Plan) {
        let is_loop = plan.kind == Kind::CrashLoop;
        let restarts = is_loop || matches!(plan.kind, Kind::RollingRestart | Kind::Upgrade);
        let Some(processes) = self.system.processes().filter(|_| restarts) else {
            return;
        };
        executor::at_once(&plan.nodes, |name| {
            let (is_unseen, alive) = self.process_monitor.with(name, |known| {
                (
                    known.held_by.contains(&fault) && (is_loop || !known.reported),
                    known.alive,
                )
            });
            if is_unseen
                && processes
                    .as_daemon(self.cluster.remote(name).node())
                    .is_some()
            {
                let exit = self.end_at_start(name, alive);
                if !["", STOPPED].contains(&exit.ending.as_str()) {
                    self.retries_after(exit);
                }
            }
        });
    }

    /// Looks at the process of a node, and reports it if it has ended by itself. Each end is reported once.
    pub fn look_at(&self, node: &Node) -> ProcessState {
        let watched = self.process_monitor.listener.as_ref();
        let Some(processes) = watched.and(self.system.processes()) else {
            return ProcessState::Unseen;
        };
        let free = |known: &mut ProcessRecord| known.held_by.is_empty().then_some(known.changes);
        let Some(changes) = self.process_monitor.with(&node.name, free) else {
            return ProcessState::Unseen;
        };
        let asked = (self.clock)();
        let Some(state) = self.ask(node, Some(processes.state(node))) else {
            return ProcessState::Unseen;
        };
        let (gone, seen) = (state == "gone", (self.clock)());
        let restarts = self.ask(node, processes.restarted(node));
        let restarts = restarts.filter(|said| said.starts_with("restarted"));
        let is_news = self.process_monitor.with(&node.name, |known| {
            let replaced = restarts
                .as_ref()
                .is_some_and(|said| *said != known.restarts);
            (gone || replaced) && !known.reported
        });
        let ending = self.ask(node, processes.ending(node).filter(|_| is_news));
        let ending = ending.unwrap_or_default();
        let (life, exit) = self.process_monitor.with(&node.name, |known| {
            if known.changes != changes {
                return (ProcessState::Unseen, None);
            }
            let replaced = restarts.filter(|said| *said != known.restarts);
            let when = match (gone, &replaced) {
                // A target may stop a process for its own purposes, such as a failover.
                (true, _) if is_news && !known.reported && ending != STOPPED => {
                    Some(ExitContext::Running)
                }
                // If the end was seen before the supervisor acted, it has been reported already.
                (false, Some(_)) if !known.reported => Some(ExitContext::Replaced),
                _ => None,
            };
            let exit = when.map(|when| ProcessExit {
                node: node.name.clone(),
                alive: known.alive.min(asked),
                seen,
                ending,
                when,
                restarted_by: known.restarted_by,
            });
            known.restarts = replaced.unwrap_or_else(|| known.restarts.clone());
            known.reported = gone && (known.reported || exit.is_some());
            if !gone {
                known.alive = asked;
            }
            (
                if gone {
                    ProcessState::Gone
                } else {
                    ProcessState::Alive
                },
                exit,
            )
        });
        if let Some(exit) = exit {
            self.process_monitor.tell(ProcessEvent::Exit(exit));
        }
        life
    }

    /// Starts the process of a node outside of any fault. Returns false, and reports the exit, if the process ends right after
    /// each of several starts.
    pub fn revive(&self, node: &Node) -> Result<bool, String> {
        let Some(processes) = self.system.processes() else {
            return Ok(true);
        };
        let (start, began) = (processes.start(node), (self.clock)());
        let until = Instant::now() + start.deadline;
        let stays = self.run_with_retries(&node.name, &start, until)?;
        self.process_monitor.with(&node.name, |known| {
            known.changes += 1;
            (known.reported, known.alive) = (false, began);
        });
        if !stays {
            self.failed_to_start(&node.name, began);
        }
        Ok(stays)
    }

    /// Reports the processes that have ended, which may make the run end, and otherwise starts them again. Returns their number, or
    /// `None` if one does not start.
    pub fn revive_all(&self, is_over: &(dyn Fn() -> bool + Sync)) -> Option<usize> {
        let each = executor::at_once(self.cluster.nodes(), |node| {
            match self.look_at(node) == ProcessState::Gone && !is_over() {
                true => (self.revive(node) == Ok(true)).then_some(1),
                false => Some(0),
            }
        });
        each.into_iter().sum()
    }

    /// Ends the process of a node outside of any fault, as an operator would, and starts it like [`revive`](Self::revive).
    pub fn restart(&self, node: &Node) -> Result<bool, String> {
        if let Some(processes) = self.system.processes() {
            let remote = self.cluster.remote(&node.name);
            let asked = processes.terminate(node);
            if asked.is_none_or(|terminate| remote.run(&terminate).is_err()) {
                let killed = remote.run(&processes.kill(node));
                killed.map_err(|e| e.to_string())?;
            }
        }
        self.revive(node)
    }

    /// Looks at the processes of these nodes at the same time. Returns the nodes whose process has ended.
    pub(super) fn dead_among(&self, nodes: &[String]) -> Vec<String> {
        let all = self.cluster.nodes().iter();
        let meant: Vec<&Node> = all.filter(|node| nodes.contains(&node.name)).collect();
        let dead =
            |node: &&Node| (self.look_at(node) == ProcessState::Gone).then(|| node.name.clone());
        executor::at_once(&meant, dead)
            .into_iter()
            .flatten()
            .collect()
    }

    /// Reports that the process of a node ended right after it was started.
    pub(super) fn failed_to_start(&self, name: &str, began: Nanos) {
        self.process_monitor
            .with(name, |known| known.reported = true);
        let exit = self.end_at_start(name, began);
        self.process_monitor.tell(ProcessEvent::Exit(exit));
    }

    fn end_at_start(&self, name: &str, began: Nanos) -> ProcessExit {
        let node = self.cluster.remote(name).node();
        let ending = self.system.processes().and_then(|p| p.ending(node));
        ProcessExit {
            node: name.to_owned(),
            alive: began,
            seen: (self.clock)(),
            ending: self.ask(node, ending).unwrap_or_default(),
            when: ExitContext::Starting,
            restarted_by: None,
        }
    }

    /// Returns what a command prints on a node. Returns `None` if there is no command, or no answer.
    fn ask(&self, node: &Node, command: Option<Command>) -> Option<String> {
        let command = executor::bounded(&command?, REQUEST_TIMEOUT);
        let said = self.cluster.remote(&node.name).run(&command).ok()?;
        Some(said.text().trim().to_owned())
    }
}
