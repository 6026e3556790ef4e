//! Reads the files in which servers and clients' programs report their own assertions, and records what is new in them.

use std::{collections::BTreeMap, sync::Arc};

use analysis::health::{AssertionSearch, Entry, Gap, Reporter, Unsearched, Written};
use checkers::{assertion::AssertionState, health::BROKEN_ASSERTION};
use control::{Local, Node, Remote, assertions::Clients};
use history::Nanos;
use parking_lot::Mutex;

use super::{
    log_reader::{Lines, LogReader, Position},
    monitor::NodeMonitor,
};

/// How far the files of each program have been read. The turns of a sweep share this.
#[derive(Debug, Clone, Default)]
pub(super) struct Positions(Arc<Mutex<BTreeMap<Reporter, BTreeMap<String, Position>>>>);

/// The reader of all such files of a run. One thread at a time reads those of a reporter.
pub(super) struct AssertionReader {
    monitor: NodeMonitor,
    positions: Positions,
    search: Mutex<AssertionSearch>,
    /// The last time at which all files of a reporter had been read.
    caught_up: Mutex<BTreeMap<Reporter, Nanos>>,
    /// Held while the files of clients are read.
    clients: Mutex<()>,
}

impl AssertionReader {
    pub(super) fn new(monitor: NodeMonitor, positions: Positions) -> Self {
        Self {
            monitor,
            positions,
            search: Mutex::default(),
            caught_up: Mutex::default(),
            clients: Mutex::default(),
        }
    }

    /// Reads the files of the clients' programs on this machine. Returns whether something was recorded.
    pub(super) fn read_clients(&self, is_last: bool) -> bool {
        let (_alone, mut has_news) = (self.clients.lock(), false);
        let nodes = self.monitor.cluster.nodes().iter();
        let here = Local::new(Node::new("this machine", "127.0.0.1"));
        for node in nodes.map(|it| Some(it.name.clone())).chain([None]) {
            let asked = self.monitor.clock.now();
            let folder = Clients::folder(node.as_deref()).and_then(|it| it.read_dir().ok());
            let sizes = folder.into_iter().flatten().flatten().filter_map(|it| {
                Some((it.path().display().to_string(), it.metadata().ok()?.len()))
            });
            let by = Reporter::Client(node);
            has_news |= self.read(&by, (&here, false), (sizes.collect(), asked), is_last);
        }
        has_news
    }

    /// Reads the files of a node's server, which had these sizes at some time after `asked`. Returns whether something was recorded.
    pub(super) fn read_server(
        &self,
        node: &Node,
        listed: (BTreeMap<String, u64>, Nanos),
        is_last: bool,
    ) -> bool {
        let remote = &**self.monitor.cluster.remote(&node.name);
        let by = Reporter::Server(node.name.clone());
        self.read(&by, (remote, !self.monitor.is_local), listed, is_last)
    }

    fn read(
        &self,
        by: &Reporter,
        (remote, root): (&dyn Remote, bool),
        (sizes, asked): (BTreeMap<String, u64>, Nanos),
        is_last: bool,
    ) -> bool {
        let mut positions = self.positions.0.lock().remove(by).unwrap_or_default();
        let mut lines = Searching {
            reader: self,
            by,
            since: self.caught_up.lock().get(by).copied().unwrap_or_default(),
            entries: Vec::new(),
        };
        let mut is_behind = false;
        for (path, size) in sizes.into_iter().filter(|(_, size)| *size > 0) {
            let position = positions.entry(path.clone()).or_default();
            if !position.is_at(size) {
                let mut reader = LogReader {
                    remote,
                    path: &path,
                    root,
                    is_ours: true,
                    position,
                    lines: &mut lines,
                };
                reader.follow(size, is_last);
                is_behind |= !position.has_seen(size);
            }
        }
        self.positions.0.lock().insert(by.clone(), positions);
        if !is_behind {
            self.caught_up.lock().insert(by.clone(), asked);
        }
        lines.entries.iter().for_each(|it| self.record(by, it));
        !lines.entries.is_empty()
    }

    fn record(&self, by: &Reporter, entry: &Entry) {
        let monitor = &self.monitor;
        monitor.record(entry);
        if let Entry::Asserted(it) = entry
            && it.result.state == AssertionState::Broken
        {
            let (who, what) = (by.name(), it.result.assertion.identity());
            monitor
                .ui
                .warn(&format!("the assertion {what} has failed on {who}"));
            if let Some(token) = monitor.deaths.fail_fast.get()
                && monitor.so_far(|it| it.fails_on(BROKEN_ASSERTION)) == Some(true)
            {
                token.stop();
            }
        }
    }
}

/// Searches the lines of one reporter, and notes what is to be recorded.
struct Searching<'a> {
    reader: &'a AssertionReader,
    by: &'a Reporter,
    /// The time after which the lines were written.
    since: Nanos,
    entries: Vec<Entry>,
}

impl Lines for Searching<'_> {
    fn take(&mut self, text: &[u8], _: Option<u64>) {
        let written = Written(self.since, self.reader.monitor.clock.now());
        let found = self.reader.search.lock().search(text, self.by, written);
        self.entries.extend(found);
    }

    fn rotated(&mut self) {}

    fn gap(&mut self, why: Gap) {
        let file = format!("the assertions of {}", self.by.name());
        self.entries
            .push(Entry::Unsearched(Unsearched { file, why }));
    }
}
