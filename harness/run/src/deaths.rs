//! Finds the crashes that no look at a server's main process shows: those of workers, those during a stop, and those of a library
//! without a lab. [`analysis::health`] judges them like any other exit.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{
        OnceLock,
        atomic::{AtomicBool, Ordering},
        mpsc,
    },
    time::Duration,
};

use analysis::health::{Ended, Entry, Health, Hidden, LastWords};
use control::{
    Cluster, Command, Node, RemoteExt as _, System,
    exits::{self, Death, Reader},
};
use history::Nanos;
use nemesis::{ExitContext, ProcessExit};
use parking_lot::Mutex;
use runner::StopToken;

use super::{monitor::NodeMonitor, start::COMPLAINTS};

/// The time that the servers get for the last stop of a run.
const LAST_STOP: Duration = Duration::from_secs(3);
/// The time by which the others are asked before a leader. It would wait long to hand over to one that is ending.
const HEAD_START: Duration = Duration::from_millis(250);

/// What is known about the processes of all nodes.
pub(super) struct Deaths {
    nodes: BTreeMap<String, Mutex<DeathRecord>>,
    /// What is stopped at the first crash.
    pub(super) fail_fast: OnceLock<StopToken>,
    /// Whether any was recorded.
    pub(super) any: AtomicBool,
}

#[derive(Default)]
struct DeathRecord {
    reader: Reader,
    /// Whether the node has turned out to have no record of the kernel.
    is_blind: bool,
    /// The time of the last look.
    looked: Nanos,
    /// The deaths that are not recorded yet.
    waiting: Vec<(Death, ProcessExit)>,
    /// The panics that explain an exit status already.
    panics: BTreeSet<(usize, Vec<String>)>,
    /// The number of a library's crashes that are recorded.
    of_library: usize,
}

impl Deaths {
    pub(super) fn new(cluster: &Cluster, looked: Nanos) -> Self {
        let known = |node: &Node| {
            (
                node.name.clone(),
                Mutex::new(DeathRecord {
                    looked,
                    ..DeathRecord::default()
                }),
            )
        };
        Self {
            nodes: cluster.nodes().iter().map(known).collect(),
            fail_fast: OnceLock::new(),
            any: AtomicBool::new(false),
        }
    }
}

/// Starts a system anew. What has died on its nodes before does not count.
pub fn start_anew(cluster: &Cluster, system: &dyn System) -> Result<(), control::Error> {
    cluster.on_all(cluster.nodes(), |node, remote| {
        match pid_file(system, node) {
            Some(_) => remote.run(&exits::forget()).map(drop),
            None => Ok(()),
        }
    })?;
    system.start(cluster)
}

fn pid_file(system: &dyn System, node: &Node) -> Option<String> {
    Some(system.processes()?.as_daemon(node)?.pid_file)
}

impl NodeMonitor {
    fn known(&self, node: &Node) -> parking_lot::MutexGuard<'_, DeathRecord> {
        self.deaths.nodes[&node.name].lock()
    }

    fn exit(&self, node: &Node, status: i32, alive: Nanos) -> ProcessExit {
        ProcessExit {
            node: node.name.clone(),
            alive,
            seen: self.clock.now(),
            ending: status.to_string(),
            when: ExitContext::Running,
            restarted_by: None,
        }
    }

    /// Records the deaths on all nodes, after the last look at their main processes.
    pub(super) fn count_all_dead(&self) {
        self.cluster.on_each(self.cluster.nodes(), |node, _| {
            self.count_dead(node, true);
            Ok(())
        });
    }

    /// Records the deaths on a node since the last call.
    pub(super) fn count_dead(&self, node: &Node, is_last: bool) {
        let (known, asked) = (&mut *self.known(node), self.clock.now());
        let news = match pid_file(&*self.system, node) {
            _ if known.is_blind => return,
            Some(file) => known.reader.news(&**self.cluster.remote(&node.name), &file),
            None if self.system.processes().is_some() => Ok(None),
            None => return self.count_library(node, known),
        };
        let news = match news {
            Ok(Some(news)) => news,
            // The node may have no power.
            Err(_) if !is_last => return,
            _ => {
                known.is_blind = true;
                return self.record(&Entry::OnlyMainProcess {
                    node: node.name.clone(),
                });
            }
        };
        let (alive, starts) = (
            std::mem::replace(&mut known.looked, asked),
            known.reader.starts(),
        );
        for death in news {
            let exit = self.exit(node, death.status, alive);
            known.waiting.push((death, exit));
        }
        for (death, exit) in std::mem::take(&mut known.waiting) {
            // The injector knows more about the end of a main process. It misses one only if a fault starts the next at once.
            if death.worker.is_none() && !death.at_stop {
                if death.life == starts && !is_last {
                    known.waiting.push((death, exit));
                    continue;
                }
                let is_it = |it: &Ended| {
                    it.exit.node == exit.node
                        && it.exit.seen >= exit.alive
                        && it.exit.ending == exit.ending
                };
                if Health::read(self.dir.path()).is_ok_and(|it| it.exits().iter().any(is_it)) {
                    continue;
                }
            }
            let said = self.words(&node.name, |logs| {
                LastWords::before_starts(logs, starts - death.life)
            });
            if exits::is_crash(death.status)
                || said.has_panic(death.status)
                    && known.panics.insert((death.life, said.quoted.clone()))
            {
                let (worker, at_stop) = (death.worker, death.at_stop);
                self.has_died(exit, Hidden { worker, at_stop }, said);
            }
        }
    }

    fn count_library(&self, node: &Node, known: &mut DeathRecord) {
        let (folder, asked) = (self.dir.path().join(COMPLAINTS), self.clock.now());
        let read =
            |path| String::from_utf8_lossy(&std::fs::read(path).unwrap_or_default()).into_owned();
        let ends = read(adapter::library_ends(&folder, &node.name));
        if let Some(Ok(status)) = ends.lines().nth(known.of_library).map(str::parse) {
            let said = LastWords::of(&[read(folder.join(format!("{}.log", node.name)))]);
            self.has_died(
                self.exit(node, status, known.looked),
                Hidden {
                    worker: None,
                    at_stop: false,
                },
                said,
            );
        }
        (known.of_library, known.looked) = (ends.lines().count(), asked);
    }

    /// Looks at a server that has ended on request, some time after `asked`.
    pub(super) fn has_stopped(&self, node: &Node, asked: Nanos) {
        self.count_dead(node, false);
        let ending = match pid_file(&*self.system, node) {
            _ if !self.known(node).is_blind => None,
            Some(file) => Some(Command::new(["tail", "-n", "1", &file]).root().idempotent()),
            None => self.system.processes().and_then(|it| it.ending(node)),
        };
        let said = ending.and_then(|it| self.cluster.remote(&node.name).run(&it).ok());
        let status = said.and_then(|it| it.text().trim().parse().ok());
        if let Some(status) = status.filter(|it| exits::may_be_crash(*it)) {
            let said = self.last_words(&node.name);
            if exits::is_crash(status) || said.has_panic(status) {
                self.has_died(
                    self.exit(node, status, asked),
                    Hidden {
                        worker: None,
                        at_stop: true,
                    },
                    said,
                );
            }
        }
    }

    /// Asks the servers that schism has started to end, and kills those that take long. Returns whether a process has died of it.
    pub(super) fn last_stop(&self) -> bool {
        self.deaths.any.store(false, Ordering::Relaxed);
        self.record(&Entry::LastStop {
            at: self.clock.now(),
        });
        let leaders = self.system.primaries().filter(|_| {
            matches!(self.cluster.nodes(), [first, _, ..] if pid_file(&*self.system, first).is_some())
        });
        let leaders = leaders
            .and_then(|it| it.primaries(&self.cluster).ok())
            .unwrap_or_default();
        self.cluster.on_each(self.cluster.nodes(), |node, remote| {
            let own = self
                .system
                .processes()
                .filter(|it| it.as_daemon(node).is_some());
            let Some((processes, terminate)) = own.and_then(|it| Some((it, it.terminate(node)?)))
            else {
                return Ok(());
            };
            if leaders.contains(node) {
                std::thread::sleep(HEAD_START);
            }
            let (asked, (done, is_done)) = (self.clock.now(), mpsc::channel());
            std::thread::scope(|scope| {
                scope.spawn(move || done.send(remote.run(&terminate).is_ok()));
                let has_ended = is_done.recv_timeout(LAST_STOP + self.cluster.slack()) == Ok(true);
                self.has_stopped(node, asked);
                if !has_ended {
                    // The end of the run kills it again, and reports an error.
                    let _ = remote.run(&processes.kill(node));
                }
            });
            Ok(())
        });
        self.deaths.any.load(Ordering::Relaxed)
    }

    fn has_died(&self, exit: ProcessExit, hidden: Hidden, mut said: LastWords) {
        // A start script, or schism's server of a library, may end before the process that writes to it.
        if hidden.at_stop && hidden.worker.is_some() && said.blames_a_pipe() {
            return;
        }
        let system = self.system.name();
        let who = match (hidden.at_stop, &hidden.worker) {
            (true, _) => "a stopping process",
            (false, Some(_)) => "a worker",
            (false, None) => "the process",
        };
        if exit.ending.parse().is_ok_and(exits::is_crash) {
            let name = hidden.worker.as_ref().map(|it| format!(" ({it})"));
            said.name_if_silent(&format!("{who}{}", name.unwrap_or_default()), &exit.ending);
        }
        let what = format!("{who} of {system} on {} has died", exit.node);
        self.deaths.any.store(true, Ordering::Relaxed);
        self.has_ended(
            &Ended {
                exit,
                said,
                hidden: Some(hidden),
            },
            &what,
        );
    }
}
