//! Makes a fault wait for a moment. A *trap* is set on the nodes, and `schism node moments` reports when it has fired. A trap on
//! a file operation stops the node's disk just before that operation. Then the ordinary fault takes over, with its undo log and its
//! probes, and the trap is removed once the fault is applied.
//!
//! A trap needs no undo of its own. It kills nothing, lets go of the disk after some seconds, and ends with its filesystem.

use std::{
    collections::BTreeMap,
    sync::{Arc, mpsc},
    thread::JoinHandle,
    time::{Duration, Instant},
};

use control::{Command, Node, RemoteExt as _};
use history::{Nanos, fault::FaultId};
use parking_lot::{Mutex, MutexGuard};
use serde::Deserialize;
use serde_json::{Value, json};

use super::{Injector, executor};
use crate::{
    Aim, FaultSpec, Leaders, NemesisResult, Place as _, Plan, TriggeredFault, WatchedMoments,
    moment::{Phase, THERE},
};

/// The time limit for a request that does not wait.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
/// How long a fault waits for another fault to leave the node on which its moment has come.
const BUSY_NODE_TIMEOUT: Duration = Duration::from_secs(4);
/// The time that the other nodes get to reach the same moment, if the fault hits several nodes.
const OTHERS: Duration = Duration::from_millis(150);

/// For each log of a node, the number of bytes that have been read. Only the node reads these numbers.
pub(crate) type Positions = Value;

/// The traps that are set, by the fault that waits for each.
pub(super) struct Traps {
    watched: WatchedMoments,
    is_log: fn(&str) -> bool,
    set: Mutex<BTreeMap<FaultId, Trap>>,
    /// The threads whose answers may no longer be awaited.
    threads: Mutex<Vec<JoinHandle<()>>>,
}

#[derive(Clone)]
pub(crate) struct Trap {
    pub(super) triggered: TriggeredFault,
    /// The time at which the fault began to wait.
    pub(super) armed: Nanos,
    /// The watched nodes, each with the ends of its logs at that time.
    nodes: Vec<(Node, Positions)>,
    /// The node on which the moment has come.
    there: Option<String>,
    /// Whether the moment has not come, and the fault strikes there anyway.
    is_overdue: bool,
}

/// What a node has done since it was last asked.
#[derive(Deserialize)]
pub(crate) struct Survey {
    pub(crate) seen: BTreeMap<String, u64>,
    pub(crate) logs: Positions,
}

impl Default for Traps {
    fn default() -> Self {
        Self {
            watched: WatchedMoments::default(),
            is_log: |_| true,
            set: Mutex::default(),
            threads: Mutex::default(),
        }
    }
}

/// No thread may outlive its run, because only a process with one thread can enter the next lab.
impl Drop for Traps {
    fn drop(&mut self) {
        for thread in self.threads.get_mut().drain(..) {
            // A panic has been reported where it happened.
            let _ = thread.join();
        }
    }
}

impl Traps {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<FaultId, Trap>> {
        self.set.lock()
    }
}

impl Trap {
    /// Returns the moment, if it has come.
    pub(super) fn moment(&self) -> Option<String> {
        (!self.is_overdue).then(|| self.triggered.cue.moment())
    }

    /// Returns the words that say when a fault struck.
    pub(super) fn words(&self) -> String {
        let (cue, there) = (
            &self.triggered.cue,
            self.there.as_deref().unwrap_or_default(),
        );
        let when = match (self.triggered.hold, cue.alone) {
            _ if self.is_overdue => "after waiting in vain for",
            (true, true) => "during a slow",
            (true, false) => "just before",
            (false, _) => "after",
        };
        format!("{when} {cue} on {there}")
    }
}

impl Injector {
    /// Makes the injector watch moments from now on. `is_log` tells the logs from the other files that a system keeps.
    pub fn seeing(
        mut self,
        watched: WatchedMoments,
        is_log: fn(&str) -> bool,
    ) -> Result<Self, control::Error> {
        (self.traps.watched, self.traps.is_log) = (watched, is_log);
        self.cluster.on_all(self.cluster.nodes(), |node, remote| {
            let mut requests = self.to_see(node).into_iter();
            requests.try_for_each(|request| remote.run(&request).map(drop))
        })?;
        Ok(self)
    }

    /// Returns the commands that make a node's newly mounted filesystems record what the run needs.
    pub(super) fn to_see(&self, node: &Node) -> Vec<Command> {
        let WatchedMoments { files, names, .. } = self.traps.watched;
        let pid_file = self.system.processes().and_then(|p| p.pid_file(node));
        // A filesystem that read a file of its own would wait for itself.
        let is_inside = |file: &String| {
            let mut directories = self.directories(node).into_iter();
            directories.any(|dir| std::path::Path::new(file).starts_with(dir))
        };
        let pid_file = pid_file.filter(|file| !is_inside(file));
        let wish = json!({ "dirs": self.directories(node), "wish": { "observe": { "pid_file": pid_file } } });
        let observe = self.request(node, "tell", &wish).filter(|_| files);
        let data = self.system.data_files().filter(|_| names);
        let directories = data.into_iter().flat_map(|data| data.directories(node));
        let journals = directories.filter_map(|dir| self.helper(node, &["fuse", "journal", &dir]));
        let all = observe.into_iter().chain(journals);
        all.map(Command::root).collect()
    }

    /// Returns whether file operations are watched, and whether log lines are.
    pub(crate) fn sees(&self) -> (bool, bool) {
        (self.traps.watched.files, self.traps.watched.logs)
    }

    /// Returns how often each moment has come on the nodes that answer, since the last survey left their `logs`. Tells them that their
    /// processes are no longer starting.
    pub(crate) fn survey(&self, logs: &mut BTreeMap<String, Positions>) -> BTreeMap<String, u64> {
        let nodes = self.cluster.nodes();
        let surveys = executor::at_once(nodes, |node| {
            self.survey_of(node, &self.directories(node), logs.get(&node.name))
        });
        let mut seen = BTreeMap::new();
        for (node, survey) in nodes.iter().zip(surveys) {
            let Some(survey) = survey else {
                continue;
            };
            logs.insert(node.name.clone(), survey.logs);
            for (moment, count) in survey.seen {
                *seen.entry(moment).or_default() += count;
            }
        }
        seen
    }

    fn survey_of(&self, node: &Node, dirs: &[String], from: Option<&Positions>) -> Option<Survey> {
        if !self.traps.watched.files && !self.traps.watched.logs {
            return None;
        }
        let logs = self.system.log_files(node).into_iter();
        let logs = logs.filter(|log| self.traps.watched.logs && (self.traps.is_log)(log));
        let ends = Value::Object(logs.map(|log| (log, Value::Null)).collect());
        let said = self.put(
            node,
            "survey",
            &json!({ "dirs": dirs, "logs": from.unwrap_or(&ends) }),
        )?;
        serde_json::from_str(&said).ok()
    }

    /// Sets the trap of a fault, unless it is set. A node that does not answer is not watched.
    pub(crate) fn arm(&self, fault: FaultId, triggered: &TriggeredFault) {
        let known = self
            .traps
            .lock()
            .get(&fault)
            .map(|trap| (trap.armed, trap.nodes.is_empty()));
        let (armed, true) = known.unwrap_or(((self.clock)(), true)) else {
            return;
        };
        let cue = &triggered.cue;
        let meant = match cue.node.as_deref().map(Aim::read) {
            Some(Aim::Leader) => Some(self.leading()),
            Some(Aim::Nodes(names)) => {
                let (aim, rng) = (
                    names.join("+"),
                    &mut rand::SeedableRng::seed_from_u64(fault.0.into()),
                );
                Some(
                    self.scopes(&aim)
                        .and_then(|it| it.nodes(&aim, rng))
                        .unwrap_or_default(),
                )
            }
            _ => None,
        };
        let nodes = self.cluster.nodes().iter();
        let nodes: Vec<&Node> = nodes
            .filter(|node| {
                meant
                    .as_ref()
                    .is_none_or(|names| names.contains(&node.name))
            })
            .collect();
        let set = executor::at_once(&nodes, |node| {
            let positions = match &cue.file {
                None => self.survey_of(node, &[], None)?.logs,
                Some(file) => {
                    let trap = json!({
                        "name": name(fault),
                        "op": cue.op,
                        "file": file,
                        "nth": cue.nth.unwrap_or(1),
                        "starting": cue.phase.map(|phase| phase == Phase::Starting),
                        "hold": triggered.hold,
                        "alone": cue.alone,
                    });
                    self.put(
                        node,
                        "tell",
                        &json!({ "dirs": self.directories(node), "wish": { "arm": trap } }),
                    )?;
                    Value::Null
                }
            };
            Some(((*node).clone(), positions))
        });
        let (triggered, nodes) = (triggered.clone(), set.into_iter().flatten().collect());
        self.traps.lock().insert(
            fault,
            Trap {
                triggered,
                armed,
                nodes,
                there: None,
                is_overdue: false,
            },
        );
    }

    /// Waits at most about `within` for the trap of a fault to fire. Returns the node on which it has, once no other fault
    /// affects the process there.
    pub(crate) fn await_trigger(&self, fault: FaultId, within: Duration) -> Option<String> {
        let trap = self.traps.lock().get(&fault)?.clone();
        let until = Instant::now() + within;
        let Ok(there) = self.ask_all(fault, &trap, within).recv() else {
            // The nodes may have failed at once.
            std::thread::sleep(until.saturating_duration_since(Instant::now()));
            return None;
        };
        let is_busy = || self.registry.lock().busy().contains_key(&there);
        if is_busy() {
            let until = Instant::now() + BUSY_NODE_TIMEOUT;
            while is_busy() && Instant::now() < until {
                std::thread::sleep(Duration::from_millis(10));
            }
            // The other fault may have killed the process that was held.
            if is_busy()
                || !self
                    .ask_all(fault, &trap, Duration::ZERO)
                    .iter()
                    .any(|node| node == there)
            {
                return None;
            }
        }
        self.traps.lock().get_mut(&fault)?.there = Some(there.clone());
        Some(there)
    }

    /// Watches for a moment on behalf of a script. Returns `None` if it may still come.
    pub(super) fn await_moment(
        &self,
        fault: FaultId,
        triggered: &TriggeredFault,
        look: Duration,
    ) -> Option<NemesisResult> {
        self.arm(fault, triggered);
        if let Some(there) = self.await_trigger(fault, look) {
            return Some(NemesisResult::Reached(there));
        }
        let waited = (self.clock)().since(self.traps.lock().get(&fault)?.armed);
        if waited < triggered.cue.within?.0 {
            return None;
        }
        if triggered.cue.anyway {
            let busy = self.registry.lock().busy();
            let mut traps = self.traps.lock();
            let trap = traps.get_mut(&fault)?;
            let free = trap
                .nodes
                .iter()
                .find(|it| !busy.contains_key(&it.0.name))?;
            (trap.there, trap.is_overdue) = (Some(free.0.name.clone()), true);
            return trap.there.clone().map(NemesisResult::Reached);
        }
        self.give_up(fault);
        Some(NemesisResult::NotReached)
    }

    /// Removes all traps, and records that their moments were not reached.
    pub(super) fn give_up_all(&self) {
        let faults: Vec<FaultId> = self.traps.lock().keys().copied().collect();
        executor::at_once(&faults, |fault| self.give_up(*fault));
    }

    fn give_up(&self, fault: FaultId) {
        if let Some(Trap {
            triggered, armed, ..
        }) = self.disarm(fault)
        {
            let plan = Plan::new(
                triggered.kind,
                format!("{} at {}", triggered.kind, triggered.cue),
            );
            self.not_injected(fault, &plan, armed, "not-reached", "not reached");
        }
    }

    /// Removes the trap of a fault, if it has one. Whatever the trap holds goes on.
    pub(crate) fn disarm(&self, fault: FaultId) -> Option<Trap> {
        let trap = self.traps.lock().remove(&fault)?;
        if trap.triggered.cue.file.is_some() {
            executor::at_once(&trap.nodes, |(node, _)| {
                for dir in self.directories(node) {
                    if let Some(clear) =
                        self.helper(node, &["fuse", "clear", &dir, "--name", &name(fault)])
                    {
                        // If the node does not answer, its trap holds the disk only for some seconds.
                        let _ = self.cluster.remote(&node.name).run(&clear);
                    }
                }
            });
        }
        Some(trap)
    }

    /// If the trap of a fault has fired, returns it, and the fault with `there` replaced by the node. A majority includes the
    /// nodes that have reached the moment.
    pub(super) fn fired(&self, fault: FaultId, spec: &FaultSpec) -> Option<(Trap, FaultSpec)> {
        let trap = self.traps.lock().get(&fault)?.clone();
        let there = trap.there.clone()?;
        let mut spec = spec.moved(THERE, &there);
        let has = |aim: Aim| spec.aims().contains(&aim.write());
        let (majority, all) = (has(Aim::Majority), has(Aim::All));
        if (majority || all) && trap.triggered.hold && trap.nodes.len() > 1 {
            std::thread::sleep(OTHERS);
        }
        if majority {
            let reached: Vec<String> = self.ask_all(fault, &trap, Duration::ZERO).iter().collect();
            let mut names: Vec<&str> = self
                .cluster
                .nodes()
                .iter()
                .map(|node| node.name.as_str())
                .collect();
            let group = self
                .cluster
                .layout()
                .group_of(&there)
                .filter(|it| !it.shares_majority);
            names.retain(|name| group.is_none_or(|it| it.has(name)));
            names.sort_by_key(|name| (**name != there, !reached.iter().any(|node| node == name)));
            names.truncate(names.len() / 2 + 1);
            spec = spec.moved(&Aim::Majority.write(), &names.join("+"));
        }
        Some((trap, spec))
    }

    /// Returns the nodes that a fault has struck, while it is in force.
    pub(crate) fn struck_by(&self, fault: FaultId) -> Vec<String> {
        let Ok(Some(plan)) = self.registry.take(fault, Instant::now() + REQUEST_TIMEOUT) else {
            return Vec::new();
        };
        self.registry.give_back(fault);
        plan.nodes.clone()
    }

    /// Runs the system's health check, which may take the time `within`. If there is `enough` before that, there is no answer, and the
    /// check goes on in the background. The injector waits for it when it is dropped.
    pub fn health(
        &self,
        within: Duration,
        enough: &dyn Fn() -> bool,
    ) -> Option<Result<(), control::Illness>> {
        if enough() {
            return None;
        }
        let (cluster, system) = (self.cluster.clone(), Arc::clone(&self.system));
        let (sender, answer) = mpsc::channel();
        // The receiver is gone if the wait has ended.
        self.aside(move || _ = sender.send(system.check_health(&cluster, within)));
        loop {
            match answer.recv_timeout(Duration::from_millis(10)) {
                Err(mpsc::RecvTimeoutError::Timeout) if !enough() => {}
                answer => return answer.ok(),
            }
        }
    }

    /// Does work that has a time limit on a thread of its own. The injector waits for the thread when it is dropped.
    pub(crate) fn aside(&self, work: impl FnOnce() + Send + 'static) {
        let mut threads = self.traps.threads.lock();
        threads.retain(|thread| !thread.is_finished());
        threads.push(std::thread::spawn(work));
    }

    /// Returns the names of the nodes that lead.
    pub(crate) fn leading(&self) -> Vec<String> {
        match self.leaders() {
            Leaders::Said(names, _) => names,
            Leaders::NotAsked => Vec::new(),
        }
    }

    /// Asks all watched nodes to wait for the moment. The names of those that see it arrive as they do. Nobody has to wait for the
    /// others, whose commands end by themselves.
    fn ask_all(&self, fault: FaultId, trap: &Trap, within: Duration) -> mpsc::Receiver<String> {
        let (sender, receiver) = mpsc::channel();
        let (cue, millis) = (&trap.triggered.cue, within.as_millis() as u64);
        for (node, logs) in &trap.nodes {
            let command = match &cue.log {
                Some(text) => self.request(node, "await-line", &json!({ "logs": logs, "text": text, "nth": cue.nth.unwrap_or(1), "millis": millis })),
                None => self.request(node, "await-file", &json!({ "dirs": self.directories(node), "name": name(fault), "millis": millis })),
            };
            let (remote, sender) = (Arc::clone(self.cluster.remote(&node.name)), sender.clone());
            self.aside(move || {
                let said = command.and_then(|command| remote.run(&command).ok());
                if said.is_some_and(|said| !said.text().is_empty()) {
                    // The receiver is gone if another node was first.
                    let _ = sender.send(remote.node().name.clone());
                }
            });
        }
        receiver
    }

    /// Returns the directories of a node whose file operations are watched.
    fn directories(&self, node: &Node) -> Vec<String> {
        let data = self
            .system
            .data_files()
            .filter(|_| self.traps.watched.files);
        data.map(|data| data.directories(node)).unwrap_or_default()
    }

    fn put(&self, node: &Node, verb: &str, body: &Value) -> Option<String> {
        let said = self
            .cluster
            .remote(&node.name)
            .run(&self.request(node, verb, body)?);
        Some(said.ok()?.text())
    }

    fn request(&self, node: &Node, verb: &str, body: &Value) -> Option<Command> {
        self.helper(node, &["moments", &json!({ verb: body }).to_string()])
    }

    /// Returns a command of `schism node`. It runs as root if the filesystem or the system's own commands do.
    fn helper(&self, node: &Node, words: &[&str]) -> Option<Command> {
        let helper = self.capabilities.helper.get(&node.name)?;
        let command = Command::new([&[helper.as_str(), "node"], words].concat());
        Some(Command {
            root: self.traps.watched.files
                || self.system.processes().is_some_and(|p| p.start(node).root),
            ..command.idempotent().deadline(REQUEST_TIMEOUT)
        })
    }
}

fn name(fault: FaultId) -> String {
    format!("trap-f{}", fault.0)
}
