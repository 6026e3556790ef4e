//! Reads the logs of the nodes while they grow, and records the lines that suggest a bug. A run keeps only the end of each log, and a lab has its
//! logs in memory. So the space of what was read is freed, in the logs that belong to the run.

use std::{
    collections::BTreeMap,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::{Duration, Instant},
};

use analysis::health::{Entry, Gap, LastWords, LogSearch, Unsearched, Written};
use config::Config;
use control::{Node, RemoteExt as _};
use parking_lot::{Mutex, MutexGuard};
use store::recorded::logs;

use super::{
    assertion_reader::{self, AssertionReader},
    log_reader::{Lines, LogReader, Position},
    monitor::{NodeMonitor, POLL_INTERVALS},
    provision,
    start::COMPLAINTS,
};

/// The number of new bytes at one look from which a log counts as growing fast.
const FAST: u64 = 1 << 20;
/// The pause between two looks at such a log.
const FAST_POLL_INTERVAL: Duration = Duration::from_millis(100);

/// How far each log of each node has been searched. The turns of a sweep share this.
#[derive(Debug, Clone, Default)]
pub(crate) struct Positions(
    Arc<Mutex<BTreeMap<(String, String), Progress>>>,
    assertion_reader::Positions,
);

/// How far one log has been searched.
#[derive(Debug, Clone, Default)]
struct Progress {
    position: Position,
    /// The last time at which all of it had been read.
    caught_up: history::Nanos,
}

/// What one look at the logs of a node has done.
struct Pass {
    /// The time until the next look.
    pause: Duration,
    /// Whether something was recorded.
    has_news: bool,
}

/// The readers of a run's logs. They stop when this is dropped.
pub(super) struct LogFollower(Arc<FollowerState>);

struct FollowerState {
    monitor: NodeMonitor,
    positions: Positions,
    assertions: AssertionReader,
    patterns: Vec<String>,
    /// The search of each log of each node. One thread at a time reads a node.
    searches: BTreeMap<String, Mutex<BTreeMap<String, LogSearch>>>,
    /// Whether all files of the nodes end with the run.
    is_disposable: bool,
    /// Whether the system is a library whose programs run on this machine. Their standard error is then its log.
    is_library: bool,
    is_over: AtomicBool,
}

impl LogFollower {
    pub(super) fn start(
        monitor: &NodeMonitor,
        config: &Config,
        patterns: Vec<String>,
        positions: Positions,
    ) -> Self {
        let nodes = monitor.cluster.nodes();
        let shared = Arc::new(FollowerState {
            monitor: monitor.clone(),
            assertions: AssertionReader::new(monitor.clone(), positions.1.clone()),
            positions,
            patterns,
            searches: nodes
                .iter()
                .map(|it| (it.name.clone(), Mutex::default()))
                .collect(),
            is_disposable: config.nodes.has_own_lab() || monitor.is_local,
            is_library: config.nodes.takes_only_calls
                && registry::is_adapter(&config.target.adapter)
                && provision::adapter_file(config).is_ok_and(|it| it.is_library()),
            is_over: AtomicBool::new(false),
        });
        let has_files = |it: &&Node| {
            !monitor.growing_logs(it).is_empty() || monitor.system.assertions(it).is_some()
        };
        // The last thread reads the assertions of clients.
        for node in nodes.iter().filter(has_files).map(Some).chain([None]) {
            // A thread that waits must not keep the connections to the nodes open.
            let (weak, node) = (Arc::downgrade(&shared), node.cloned());
            std::thread::spawn(move || {
                while let Some(shared) = weak
                    .upgrade()
                    .filter(|it| !it.is_over.load(Ordering::Relaxed))
                {
                    let pause = match &node {
                        Some(node) => shared.catch_up(node, false).pause,
                        None => {
                            shared.assertions.read_clients(false);
                            POLL_INTERVALS.0
                        }
                    };
                    drop(shared);
                    std::thread::sleep(pause);
                }
            });
        }
        Self(shared)
    }

    /// Searches all that the nodes have logged so far. Returns whether there was anything new to record.
    pub(super) fn search_all(&self) -> bool {
        let cluster = &self.0.monitor.cluster;
        let each = cluster.on_each(cluster.nodes(), |node, _| {
            Ok(self.0.catch_up(node, true).has_news)
        });
        let of_clients = self.0.assertions.read_clients(true);
        self.0.monitor.record(&Entry::LogsSearched);
        of_clients || each.into_iter().flatten().any(|has_news| has_news)
    }
}

impl Drop for LogFollower {
    fn drop(&mut self) {
        self.0.is_over.store(true, Ordering::Relaxed);
    }
}

fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock()
}

impl FollowerState {
    /// Searches the new lines of a node, all of them only if it `is_last`.
    fn catch_up(&self, node: &Node, is_last: bool) -> Pass {
        let (monitor, mut searches) = (&self.monitor, locked(&self.searches[&node.name]));
        let (mut all, began, now) = (
            monitor.growing_logs(node),
            Instant::now(),
            monitor.clock.now(),
        );
        let folder = monitor.system.assertions(node);
        let sizes = monitor.mark_all(node, &all, folder.as_deref());
        let mut pause = (began.elapsed() * 20).clamp(POLL_INTERVALS.0, POLL_INTERVALS.1);
        let has_assertions = sizes.clone().is_some_and(|mut files| {
            files.retain(|file, _| !all.contains(file));
            self.assertions.read_server(node, (files, now), is_last)
        });
        let sizes = sizes.unwrap_or_default();
        let (remote, mut renewal) = (&**monitor.cluster.remote(&node.name), None);
        if is_last {
            renewal = monitor
                .system
                .renew_logs(node)
                .and_then(|it| remote.run(&it).err());
            all = monitor.system.log_files(node);
            all.retain(|it| logs::is_log(it));
        }
        let daemon = monitor.system.processes().and_then(|it| it.as_daemon(node));
        let mut entries = Vec::new();
        for log in all {
            let (key, file) = (
                (node.name.clone(), log.clone()),
                logs::kept_as(&node.name, &log),
            );
            let search = (searches.entry(log.clone()))
                .or_insert_with(|| LogSearch::new(&node.name, &file, &self.patterns));
            let mut progress = locked(&self.positions.0)
                .get(&key)
                .cloned()
                .unwrap_or_default();
            let mut lines = Searching {
                monitor,
                node: &node.name,
                log: &log,
                caught_up: progress.caught_up,
                search,
                entries: &mut entries,
                bytes: 0,
            };
            let mut reader = LogReader {
                remote,
                path: &log,
                root: !monitor.is_local,
                is_ours: self.is_disposable || daemon.as_ref().is_some_and(|it| it.log == log),
                position: &mut progress.position,
                lines: &mut lines,
            };
            match sizes.get(&log) {
                Some(size) => reader.follow(*size, is_last),
                None if is_last => reader.fetch(),
                None => continue,
            }
            if let Some(error) = &renewal {
                lines.gap(Gap::Unreadable(error.to_string()));
            }
            let is_behind = progress.position.is_behind();
            if lines.bytes >= FAST {
                pause = if is_behind {
                    Duration::ZERO
                } else {
                    pause.min(FAST_POLL_INTERVAL)
                };
            }
            if !is_behind {
                progress.caught_up = now;
            }
            locked(&self.positions.0).insert(key, progress);
        }
        let file = format!("{COMPLAINTS}/{}.log", node.name);
        if self.is_library && !searches.contains_key(&file) {
            let text = std::fs::read(monitor.dir.path().join(&file)).unwrap_or_default();
            let mut search = LogSearch::new(&node.name, &file, &self.patterns);
            let mut found = search.search(&text, |_| None);
            // schism closes the output of a program whose call has timed out.
            found.retain(|it| !it.failure.as_ref().is_some_and(LastWords::blames_a_pipe));
            entries.extend(found.into_iter().map(Entry::Logged));
            searches.insert(file, search);
        }
        entries.iter().for_each(|it| monitor.record(it));
        Pass {
            pause,
            has_news: has_assertions || !entries.is_empty(),
        }
    }
}

/// Searches the lines of one log, and notes what is to be recorded.
struct Searching<'a> {
    monitor: &'a NodeMonitor,
    node: &'a str,
    log: &'a str,
    caught_up: history::Nanos,
    search: &'a mut LogSearch,
    entries: &'a mut Vec<Entry>,
    /// The number of bytes that were searched.
    bytes: u64,
}

impl Lines for Searching<'_> {
    fn take(&mut self, text: &[u8], offset: Option<u64>) {
        let (marks, had_overflowed) = (&self.monitor.marks, self.search.has_overflowed);
        let written = |at: usize| match offset {
            Some(offset) => marks.written_at(self.node, self.log, offset + at as u64),
            None => Some(Written(self.caught_up, self.monitor.clock.now())),
        };
        let found = self.search.search(text, written);
        self.entries.extend(found.into_iter().map(Entry::Logged));
        self.bytes += text.len() as u64;
        if self.search.has_overflowed && !had_overflowed {
            self.gap(Gap::TooManyFailures);
        }
    }

    fn rotated(&mut self) {
        self.monitor.marks.keep_last(self.node, self.log);
    }

    fn gap(&mut self, why: Gap) {
        let file = logs::kept_as(self.node, self.log);
        let entry = Entry::Unsearched(Unsearched { file, why });
        self.entries.push(entry);
    }
}
