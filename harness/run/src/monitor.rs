//! Watches the nodes during a run, and writes what it sees to `health.jsonl`. The module [`analysis::health`] judges that file.

use std::{
    collections::BTreeMap,
    path::Path,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::{Duration, Instant},
};

use analysis::{
    health,
    health::{Digests, Ended, Entry, Excuses, FaultExcuses, HEALTH, Health, LastWords},
    record::{FAULTS, Record, UNDO_LOG},
};
use control::{Cluster, Digest, Node, RemoteExt, System};
use exit::Failure;
use history::fault::{FaultEvent, FaultStep};
use nemesis::{
    Capabilities, DeadMan, ExitContext, Injector, Kind, OnStep, ProcessEvent, ProcessExit, UndoLog,
};
use output::{ui::Ui, unwritten};
use runner::{RunClock, StopToken, blocking, store::RunDir};
use store::recorded::logs;

use super::{deaths::Deaths, log_marks::Marks, overload::Waits, recovery_wait::RECOVERY_FACTOR};

/// The shortest and the longest time between two looks at a process.
pub(super) const POLL_INTERVALS: (Duration, Duration) =
    (Duration::from_secs(1), Duration::from_secs(5));
/// The number of bytes to fetch from the end of a log for its last words. Go prints the stacks of all goroutines after them.
const LAST_BYTES: u64 = 1 << 20;
/// The time between two requests for digests.
const RETRY_PAUSE: Duration = Duration::from_millis(250);
/// How long the nodes get to reach the same position in the midst of a run.
pub(super) const CATCH_UP_TIME: Duration = Duration::from_millis(600);
/// How often in a row digests must differ to count as different, or cover only some nodes to count as complete.
const ROUNDS: u32 = 3;
/// The reason why nothing was compared if no difference has stayed.
const CHANGING: &str = "the digests kept changing";

/// The recorder of a run's `health.jsonl`.
#[derive(Clone)]
pub(super) struct NodeMonitor {
    pub(super) dir: RunDir,
    pub(super) cluster: Cluster,
    pub(super) system: Arc<dyn System>,
    pub(super) clock: RunClock,
    pub(super) ui: Arc<Ui>,
    /// The first error with which a line of the file was lost. The run must then not pass.
    pub(super) unrecorded: Arc<std::sync::OnceLock<String>>,
    pub(super) marks: Arc<Marks>,
    pub(super) deaths: Arc<Deaths>,
    /// Whether the nodes are processes of this user on this machine, whose files need no root.
    pub(super) is_local: bool,
    /// How many times its recovery time the system gets.
    pub(super) recovery_factor: u32,
    /// Whether an excuse may depend on the time of a log line. Only then are last words dated.
    pub(super) dates_lines: Arc<AtomicBool>,
}

impl NodeMonitor {
    /// Adds a line to the file.
    pub(super) fn record(&self, entry: &Entry) {
        if let Err(e) = self.dir.append_json(HEALTH, entry) {
            self.ui.warn(&unwritten::note(&e));
            let _ = self.unrecorded.set(e.to_string());
        }
    }

    /// Answers a question about the record so far. Returns `None` if the record cannot be read.
    pub(super) fn so_far<T>(&self, ask: impl FnOnce(&Excuses<'_>) -> T) -> Option<T> {
        let health = Health::read(self.dir.path()).ok()?;
        let faults = Record::read(self.dir.path()).ok()?.faults;
        Excuses::of(&health, &faults).map(|excuses| ask(&excuses))
    }

    /// Makes an injector report to this monitor. With `--fail-fast`, `fail_fast` is stopped at the first crash.
    pub(super) fn listen(&self, injector: Injector, fail_fast: Option<StopToken>) -> Injector {
        if let Some(token) = fail_fast {
            self.deaths.fail_fast.get_or_init(|| token);
        }
        let monitor = self.clone();
        let injector = injector.retrying(move |it| monitor.record(&Entry::Retried(it.clone())));
        let monitor = self.clone();
        injector.watching(Arc::new(move |process_event| match process_event {
            ProcessEvent::Excused(fault, nodes, allowances) => {
                monitor.dates_lines.store(true, Ordering::Relaxed);
                monitor.record(&Entry::Excused(FaultExcuses {
                    fault,
                    nodes,
                    allowances,
                }));
            }
            ProcessEvent::Exit(exit) => {
                let what = format!(
                    "{} on {} has ended by itself",
                    monitor.system.name(),
                    exit.node
                );
                monitor.has_ended(&monitor.with_words(exit), &what);
            }
        }))
    }

    /// Returns an injector that only looks at processes and starts them. Its undo log in `folder` stays empty.
    pub(super) fn without_faults(&self, folder: &Path) -> Result<Injector, Failure> {
        self.injector(folder, DeadMan::none(), Arc::new(|_: &FaultEvent| {}))
    }

    /// Returns an injector for faults that need no tools, such as a kill. They join the run's record and its undo log.
    pub(super) fn with_plain_faults(&self, deadman: DeadMan) -> Result<Injector, Failure> {
        let monitor = self.clone();
        let on_step = move |event: &FaultEvent| {
            if let Err(e) = monitor.dir.append_json(FAULTS, event) {
                let _ = monitor.unrecorded.set(e.to_string());
            }
            monitor.ui.fault(event, false);
        };
        self.injector(self.dir.path(), deadman, Arc::new(on_step))
    }

    fn injector(
        &self,
        folder: &Path,
        deadman: DeadMan,
        on_step: OnStep,
    ) -> Result<Injector, Failure> {
        let (undo_log, clock) = (UndoLog::open(&folder.join(UNDO_LOG)), self.clock);
        let injector = Injector::new(
            self.cluster.clone(),
            Arc::clone(&self.system),
            Capabilities::default(),
            undo_log.map_err(|e| Failure::infrastructure(e.to_string()))?,
            deadman,
            Arc::new(move || clock.now()),
            on_step,
        );
        Ok(self.listen(injector, None))
    }

    fn with_words(&self, exit: ProcessExit) -> Ended {
        let mut said = self.last_words(&exit.node);
        // A health check may have started the server again since it was seen to be gone.
        if exit.when == ExitContext::Running && self.has_daemon(&exit.node) {
            said = self.words(&exit.node, LastWords::before_restart);
        }
        Ended {
            exit,
            said,
            hidden: None,
        }
    }

    /// Returns whether a node's server is a daemon that runs now.
    fn has_daemon(&self, name: &str) -> bool {
        let remote = self.cluster.remote(name);
        let daemons = self
            .system
            .processes()
            .filter(|it| it.as_daemon(remote.node()).is_some());
        let state = daemons.and_then(|it| {
            remote
                .run(&it.state(remote.node()).deadline(POLL_INTERVALS.1))
                .ok()
        });
        state.is_some_and(|it| it.text().trim() != "gone")
    }

    /// Records and shows the end of a process.
    pub(super) fn has_ended(&self, ended: &Ended, what: &str) {
        self.record(&Entry::Exit(ended.clone()));
        match self.so_far(|excuses| (excuses.of_exit(ended), excuses.fails(ended))) {
            Some((Some(why), _)) => self.ui.note(&format!("{what}, which is allowed: {why}")),
            judged => {
                self.ui.warn(&format!("{what}. {}", ended.said.sentence()));
                if let (Some((_, true)), Some(token)) = (judged, self.deaths.fail_fast.get()) {
                    token.stop();
                }
            }
        }
    }

    /// Returns the last words of a node. A log that cannot be fetched counts as empty.
    pub(super) fn last_words(&self, name: &str) -> LastWords {
        self.words(name, LastWords::of)
    }

    pub(super) fn words(&self, name: &str, pick: impl Fn(&[String]) -> LastWords) -> LastWords {
        let remote = self.cluster.remote(name);
        let fetch = |log: String| {
            let bytes = logs::fetch(&**remote, &log, LAST_BYTES).ok()?;
            Some((log, String::from_utf8_lossy(&bytes).into_owned()))
        };
        let files = logs::renewed(&*self.system, &**remote).into_iter();
        let files = files.filter(|log| logs::is_log(log));
        let (files, texts): (Vec<_>, Vec<_>) = files.filter_map(fetch).unzip();
        let mut words = pick(&texts);
        if self.mark(remote.node()) {
            let when = |log: usize, from_end| self.marks.written(name, &files[log], from_end);
            words.date(&texts, when);
        }
        words
    }

    /// Receives a step of a fault. The end of a fault is the time against which the lines of its nodes are held.
    pub(super) fn follow(&self, event: &FaultEvent) {
        let nodes = self.cluster.nodes().iter();
        for node in nodes.filter(|node| event.nodes.contains(&node.name)) {
            match (event.step, event.kind.parse()) {
                (FaultStep::Heal, Ok(kind)) if health::PASSING.contains(&kind) => {
                    _ = self.mark(node)
                }
                // The kernel's record does not outlive the node.
                (FaultStep::Plan, Ok(Kind::Power)) if event.ok => self.count_dead(node, false),
                (FaultStep::Verify, Ok(Kind::Terminate)) if event.ok => {
                    self.has_stopped(node, event.time)
                }
                _ => {}
            }
        }
    }

    /// Returns the logs of a node that are files which only grow.
    pub(super) fn growing_logs(&self, node: &Node) -> Vec<String> {
        let mut files = self.system.log_files(node);
        let are_copies = self.system.renew_logs(node).is_some();
        files.retain(|log| !are_copies && logs::is_log(log) && log != control::Container::LOG);
        files
    }

    /// Notes the sizes of these logs. Returns them and those of the files in `folder`, if the node has told any.
    pub(super) fn mark_all(
        &self,
        node: &Node,
        logs: &[String],
        folder: Option<&str>,
    ) -> Option<BTreeMap<String, u64>> {
        let remote = self.cluster.remote(&node.name);
        let now = || self.clock.now();
        (!logs.is_empty() || folder.is_some()).then(|| {
            self.marks
                .take(&**remote, logs, folder, !self.is_local, now)
        })?
    }

    /// Notes the sizes of a node's logs, if an excuse may need them. Returns whether it has.
    fn mark(&self, node: &Node) -> bool {
        self.dates_lines.load(Ordering::Relaxed)
            && self
                .mark_all(node, &self.growing_logs(node), None)
                .is_some()
    }

    /// Looks at every process from time to time while `work` runs, and once more at its end.
    pub(super) async fn during<T>(
        &self,
        injector: &Arc<Injector>,
        work: impl Future<Output = T>,
    ) -> T {
        let over = StopToken::new();
        let keep_looking = |node: &Node| {
            let (injector, node, over) = (Arc::clone(injector), node.clone(), over.clone());
            let monitor = self.clone();
            tokio::spawn(async move {
                let mut pause = POLL_INTERVALS.0;
                while !over.is_stopped() {
                    let _ = tokio::time::timeout(pause, over.stopped()).await;
                    let (injector, node, began) =
                        (Arc::clone(&injector), node.clone(), Instant::now());
                    let monitor = monitor.clone();
                    let look = move || {
                        injector.look_at(&node);
                        let took = began.elapsed();
                        monitor.count_dead(&node, false);
                        took
                    };
                    // Looking must not load the machine. It is expensive if each look starts a client such as kubectl.
                    pause = (blocking(look).await * 20).clamp(POLL_INTERVALS.0, POLL_INTERVALS.1);
                }
            })
        };
        let pollers: Vec<_> = self.cluster.nodes().iter().map(keep_looking).collect();
        let done = work.await;
        over.stop();
        for poller in pollers {
            if let Err(panic) = poller.await {
                std::panic::resume_unwind(panic.into_panic());
            }
        }
        done
    }

    /// Records the digests of the nodes, once they are at the same position or `within` has passed.
    pub(super) fn compare(&self, within: Duration, blame: bool, stop: &StopToken) {
        if let Some(digests) = self.digests(within, blame, stop) {
            self.record(&Entry::Digests(digests));
        }
    }

    /// Returns whether nodes at the same position have different data, and records that. A later fault might repair it. No client
    /// may write meanwhile.
    pub(super) fn differs(&self, stop: &StopToken) -> bool {
        self.records_difference(self.digests(CATCH_UP_TIME, false, stop))
    }

    /// Does the same for the nodes' catalogues, in a system that may take the time `settle` to recover.
    pub(super) fn catalogues_differ(&self, settle: Duration, stop: &StopToken) -> bool {
        self.records_difference(self.catalogues(CATCH_UP_TIME, settle, stop))
    }

    fn records_difference(&self, answer: Option<Digests>) -> bool {
        let differing = answer.filter(|it| !health::differing(&it.digests).is_empty());
        differing
            .map(|it| self.record(&Entry::Digests(it)))
            .is_some()
    }

    /// Returns whether all nodes that have digests have given them, at one position.
    pub(super) fn have_met(&self, digests: &[Digest]) -> bool {
        // A role may have no digests at all, as routers do.
        let has_none = |group: &control::Group| {
            !digests.is_empty() && digests.iter().all(|it| !group.has(&it.node))
        };
        let has_answered = |node: &Node| {
            digests.iter().any(|it| it.node == node.name)
                || (self.cluster.layout().group_of(&node.name)).is_some_and(has_none)
        };
        let nodes = self.cluster.nodes();
        nodes.len() == 1
            || (health::is_settled(digests) || digests.len() < 2) && nodes.iter().all(has_answered)
    }

    /// Asks the nodes for digests until they are at the same position or `within` has passed, and returns the last answer. A
    /// difference counts only if it stays. A node that lags gets as long as one that does not serve, if it is to `blame`.
    pub(super) fn digests(
        &self,
        within: Duration,
        blame: bool,
        stop: &StopToken,
    ) -> Option<Digests> {
        let replicas = self.system.replicas()?;
        self.answer(
            &|| Some(replicas.digests(&self.cluster)),
            within,
            blame,
            stop,
        )
    }

    /// Asks for the nodes' catalogues as for digests. Lists without a position that differ get as long as a node that lags, and must
    /// not have changed for the recovery time `settle`.
    pub(super) fn catalogues(
        &self,
        within: Duration,
        settle: Duration,
        stop: &StopToken,
    ) -> Option<Digests> {
        let ask = || {
            self.answer(
                &|| self.system.catalogues(&self.cluster),
                within,
                false,
                stop,
            )
        };
        let (began, mut waits) = (Instant::now(), None);
        let (mut known, mut since) = (Vec::new(), began);
        loop {
            let mut answer = ask()?;
            let differing = health::differing(&answer.digests);
            let mut lists = answer.digests.clone();
            lists.retain(|it| differing.contains(&it.of));
            if lists.is_empty() || lists.iter().any(|it| !it.position.is_empty()) {
                answer
                    .digests
                    .retain(|it| !it.position.is_empty() || !differing.contains(&it.of));
                return Some(answer);
            }
            if lists != known {
                (known, since) = (lists, Instant::now());
            }
            let waits = waits.get_or_insert_with(|| Waits::begin(self));
            if began.elapsed() >= settle * self.recovery_factor {
                match since.elapsed() >= settle {
                    true => answer.overload = waits.overload(self),
                    false => {
                        (answer.digests, answer.error) = (Vec::new(), Some(CHANGING.to_owned()))
                    }
                }
                return Some(answer);
            }
        }
    }

    /// Repeats a question for [`digests`](Self::digests). It returns `None` if the system has no answer to it.
    fn answer(
        &self,
        ask: &dyn Fn() -> Option<Result<Vec<Digest>, control::Error>>,
        within: Duration,
        blame: bool,
        stop: &StopToken,
    ) -> Option<Digests> {
        let nodes = Some(self.cluster.nodes()).filter(|it| it.len() > 1)?;
        let began = Instant::now();
        let (mut differed, mut rounds, mut asked) = (None, 0, 0);
        // For each node that lags, its positions, and the time since which it has been there.
        let mut lagging: BTreeMap<String, (Vec<String>, Instant)> = BTreeMap::new();
        let mut waits = None;
        let is_due = |node: &&Node| {
            let may_lag = |excuses: &Excuses<'_>| excuses.may_lag(&node.name, self.clock.now());
            blame && self.so_far(may_lag) == Some(false)
        };
        let due = Vec::from_iter(nodes.iter().filter(is_due).map(|node| &node.name));
        let (digests, error) = loop {
            if stop.is_stopped() {
                return None;
            }
            let (digests, error) = match ask()? {
                Ok(digests) => {
                    let unheard = health::unheard(self.cluster.layout(), &digests).join(", ");
                    let error = format!("no node of {unheard} gave a digest");
                    (digests, (!unheard.is_empty()).then_some(error))
                }
                Err(error) => (Vec::new(), Some(error.to_string())),
            };
            let differing = health::differing(&digests);
            let still = differed.replace(differing.clone()) == Some(differing.clone());
            let settled = error.is_none() && (health::is_settled(&digests) || digests.len() < 2);
            let stable = settled || !differing.is_empty();
            rounds = if stable && still {
                rounds + 1
            } else {
                u32::from(stable)
            };
            let mut positions: BTreeMap<String, Vec<String>> = BTreeMap::new();
            let lags = health::lags(&digests).into_iter();
            for (one, _) in lags.filter(|(one, _)| due.contains(&&one.node)) {
                let of_node = positions.entry(one.node.clone()).or_default();
                of_node.push(one.position.clone());
            }
            let is_silent = |node: &String| digests.iter().all(|digest| digest.node != *node);
            lagging.retain(|node, (at, _)| positions.get(node) == Some(at) || is_silent(node));
            for (node, at) in positions {
                lagging.entry(node).or_insert((at, Instant::now()));
            }
            if waits.is_none() && !lagging.is_empty() && began.elapsed() >= within {
                waits = Some(Waits::begin(self));
            }
            let until = began
                + within
                    * if lagging.is_empty() {
                        1
                    } else {
                        self.recovery_factor
                    };
            // After the time limit, a difference still gets its rounds, so that one glimpse is never a finding.
            let late = Instant::now() >= until;
            if rounds >= ROUNDS
                || differing.is_empty() && (late || settled && self.have_met(&digests))
            {
                break (digests, error);
            }
            // Answers may be slow, so a difference that stays is never given up.
            asked += 1;
            if began.elapsed() >= within * (RECOVERY_FACTOR + 1) && asked >= ROUNDS && !still {
                break (Vec::new(), Some(CHANGING.to_owned()));
            }
            std::thread::sleep(RETRY_PAUSE);
        };
        let at = self.clock.now();
        lagging.retain(|_, (_, since)| since.elapsed() >= within);
        let waits = waits.filter(|_| !lagging.is_empty());
        Some(Digests {
            at,
            digests,
            error,
            stuck: lagging.into_keys().collect(),
            overload: waits.and_then(|waits| waits.overload(self)),
        })
    }
}
