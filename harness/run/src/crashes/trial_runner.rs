//! A lab that stays, with a resident process on each node.

use std::{
    io,
    sync::Arc,
    time::{Duration, Instant},
};

use agent::crashes::{Filling, Life, Link, Server, Trace};
use control::{Cluster, Illness, Node, System};
use exit::Failure;
use kit::{Lacks, Service};
use nemesis::{Capabilities, Faults, Kind, preflight};
use process::current_exe::ourselves;
use runner::{StopToken, store::Store};
use store::recorded::logs;

use super::Plan;
use crate::{heal::complaint, provision::PendingFacts, start::HEALTHY};

/// The longest wait for one node, after which the others are looked at.
const WAIT_PER_NODE: Duration = Duration::from_millis(50);
/// The time for which a system is asked again if it says that something is lost.
const RECHECK_TIME: Duration = Duration::from_millis(300);

/// The time within which a process ends right after its start. It is about that of the script with which a live run starts one.
const AT_ONCE: Duration = Duration::from_millis(250);

/// The name of a node, and an archive of each of its data directories.
type Packed = (String, Vec<Vec<u8>>);

/// A lab and its system.
pub(super) struct TrialRunner {
    pub(super) cluster: Cluster,
    pub(super) service: Service,
    pub(super) trial_nodes: TrialNodes,
    later: PendingFacts,
    pub(super) lacks: Lacks,
    /// The time in which the servers usually come back.
    pub(super) usual: Duration,
    /// The place for the records of trials.
    pub(super) store: Store,
    /// Dropping it would remove schism from the nodes.
    _capabilities: Capabilities,
}

struct TrialNode {
    node: Node,
    link: Link,
    data: Vec<String>,
    /// Whether a healthy server of this node accepts connections at the port for clients.
    listens: bool,
    /// Whether the node has no server, because its container has only prepared the others.
    is_idle: bool,
}

/// All nodes of a lab, each with the link to its resident process.
pub(super) struct TrialNodes(Vec<TrialNode>);

/// When a process has ended.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum ExitPhase {
    Running,
    Starting,
    /// So early in its start that the next start is tried.
    Retried,
}

/// How the servers did after a start.
pub(super) enum Start {
    Serves,
    /// The processes of these nodes have ended, each in this way. Nothing is left of them.
    Ended(Vec<(Node, String)>, ExitPhase),
    /// They took longer than usual. The health check said this.
    Late(String),
}

fn broken(error: io::Error) -> Failure {
    Failure::infrastructure(format!("schism's process on a node: {error}"))
}

impl TrialRunner {
    /// Tells the residents of their servers.
    pub(super) fn new(
        plan: &Plan<'_>,
        cluster: Cluster,
        service: Service,
        later: PendingFacts,
    ) -> Result<Self, Failure> {
        let system = &**service.system();
        let power: Faults = Kind::LoseUnsynced.word().parse().expect("a kind of fault");
        let prepared = preflight(&power, &cluster, system, &ourselves()?);
        let refused = |why: String| Failure::usage(format!("schedule: crashes: {why}"));
        let capabilities = prepared
            .map_err(|all| {
                refused(String::from_iter(
                    all.iter().take(1).map(|it| it.why.clone()),
                ))
            })?
            .capabilities;
        let mut trial_nodes = Vec::new();
        for node in cluster.nodes() {
            let server = server(system, node).ok_or_else(|| {
                refused(format!(
                    "{} is not a daemon with a data directory",
                    system.name()
                ))
            })?;
            let (node, data) = (node.clone(), server.data.clone());
            let link = Link::through(&**cluster.remote(&node.name), server).map_err(broken)?;
            trial_nodes.push(TrialNode {
                node,
                link,
                data,
                listens: false,
                is_idle: false,
            });
        }
        Ok(Self {
            cluster,
            service,
            trial_nodes: TrialNodes(trial_nodes),
            later,
            lacks: Lacks::default(),
            usual: Duration::ZERO,
            store: plan.scratch.store()?,
            _capabilities: capabilities,
        })
    }

    /// Starts a new cluster as any run does, and prepares it for the workload. Returns the time at which the last server was started.
    /// An error of `patient` ends the wait.
    pub(super) fn form(
        &mut self,
        plan: &Plan<'_>,
        patient: &dyn Fn() -> Result<(), Failure>,
    ) -> Result<Instant, Failure> {
        let system = Arc::clone(self.service.system());
        system.start(&self.cluster)?;
        crate::start::await_healthy(&self.cluster, &system, patient)?;
        let mut last = None;
        for trial_node in &mut self.trial_nodes.0 {
            trial_node.listens =
                trial_node.link.life(WAIT_PER_NODE).map_err(broken)? == Life::Listens;
            last = last.max(Some(trial_node.link.began().map_err(broken)?));
        }
        let began = last.expect("a lab has a node");
        self.usual = began.elapsed().min(HEALTHY);
        self.lacks = plan.prepare(&self.service, &self.cluster)?;
        self.later.learn(&mut self.cluster, &mut self.service)?;
        self.trial_nodes
            .0
            .iter_mut()
            .for_each(|it| it.is_idle = !self.cluster.nodes().contains(&it.node));
        Ok(began)
    }
}

fn server(system: &dyn System, node: &Node) -> Option<Server> {
    let (daemon, mut server) = (system.processes()?.as_daemon(node)?, Server::default());
    server.data = system.data_files()?.directories(node);
    server.logs = system.log_files(node);
    server.logs.retain(|log| {
        logs::is_log(log)
            && !server
                .data
                .iter()
                .any(|dir| log.starts_with(&format!("{dir}/")))
    });
    server.serves = (node.address.clone(), system.client_port(node));
    (server.argv, server.directory) = (daemon.argv, daemon.directory);
    (server.log, server.pid_file) = (daemon.log, daemon.pid_file);
    Some(server)
}

impl TrialNodes {
    fn each<T>(
        &mut self,
        mut ask: impl FnMut(&mut TrialNode) -> io::Result<T>,
    ) -> Result<Vec<T>, Failure> {
        self.0
            .iter_mut()
            .map(|it| ask(it).map_err(broken))
            .collect()
    }

    /// Returns the node of each data directory. If a node has several, also returns their paths.
    pub(super) fn places(&self) -> Vec<(String, String)> {
        let of = |it: &TrialNode, dir| {
            (
                it.node.name.clone(),
                if it.data.len() > 1 {
                    format!("{dir}/")
                } else {
                    String::new()
                },
            )
        };
        self.0
            .iter()
            .flat_map(|it| it.data.iter().map(move |dir| of(it, dir)))
            .collect()
    }

    /// Kills the servers, and fills all data directories. See [`Link::fill`].
    pub(super) fn fill(
        &mut self,
        fillings: &[Filling],
        record: Option<Duration>,
    ) -> Result<(), Failure> {
        let mut fillings = fillings.iter().cloned();
        self.each(|it| {
            it.link
                .fill(fillings.by_ref().take(it.data.len()).collect(), record)
        })
        .map(drop)
    }

    pub(super) fn start(&mut self) -> Result<(), Failure> {
        self.each(|it| if it.is_idle { Ok(()) } else { it.link.start() })
            .map(drop)
    }

    pub(super) fn kill(&mut self) -> Result<(), Failure> {
        self.each(|it| it.link.kill()).map(drop)
    }

    /// See [`Link::rewind`].
    pub(super) fn rewind(&mut self) -> Result<(), Failure> {
        // No server may write to the shared folder meanwhile.
        if self.0.len() > 1 {
            self.kill()?;
        }
        self.each(|it| it.link.rewind()).map(drop)
    }

    pub(super) fn write_back(&mut self) -> Result<(), Failure> {
        self.each(|it| it.link.write_back()).map(drop)
    }

    pub(super) fn traces(&mut self) -> Result<Vec<Trace>, Failure> {
        Ok(self.each(|it| it.link.traces())?.concat())
    }

    /// Returns the archives of each node.
    pub(super) fn pack(&mut self, most: u64) -> Result<Vec<Packed>, Failure> {
        self.each(|it| Ok((it.node.name.clone(), it.link.pack(most)?)))
    }

    /// Returns the nodes whose process has ended, and how. Kills what is left of these servers, so that no end is noticed twice.
    pub(super) fn ended(&mut self) -> Result<Vec<(Node, String)>, Failure> {
        let each = self.each(|it| match it.link.life(Duration::ZERO)? {
            Life::Ended(status) => it.link.kill().map(|()| Some((it.node.clone(), status))),
            _ => Ok(None),
        });
        Ok(each?.into_iter().flatten().collect())
    }

    /// Returns whether a process of any node may have crashed on this state.
    pub(super) fn have_deaths(&mut self) -> Result<bool, Failure> {
        Ok(self.each(|it| it.link.has_deaths())?.contains(&true))
    }

    /// Waits until the servers listen, and then until `check` accepts them, but no longer than `within`.
    pub(super) fn await_start(
        &mut self,
        within: Duration,
        stop: &StopToken,
        check: impl Fn() -> Result<(), Illness>,
    ) -> Result<Start, Failure> {
        let (began, mut lost) = (Instant::now(), None);
        let mut silent = Vec::from_iter((0..self.0.len()).filter(|at| self.0[*at].listens));
        loop {
            let answer = match silent.last().map(|at| &mut self.0[*at]) {
                Some(trial_node) => {
                    if trial_node.link.life(WAIT_PER_NODE).map_err(broken)? == Life::Listens {
                        silent.pop();
                        continue;
                    }
                    format!("{} accepts no connections", trial_node.node)
                }
                None => {
                    let Err(illness) = check() else {
                        return Ok(Start::Serves);
                    };
                    lost = lost
                        .or(Some(Instant::now()))
                        .filter(|_| matches!(illness, Illness::Loss(_)));
                    std::thread::sleep(
                        (began.elapsed() / 16).clamp(Duration::from_millis(1), WAIT_PER_NODE),
                    );
                    complaint(&illness)
                        .map(|(_, answer)| answer)
                        .unwrap_or_default()
                }
            };
            let (left, mut ended) = (AT_ONCE.checked_sub(began.elapsed()), self.ended()?);
            if !ended.is_empty() {
                if let Some(left) = left.filter(|_| ended.len() < self.0.len()) {
                    std::thread::sleep(left);
                    ended.extend(self.ended()?);
                }
                let when = left.map_or(ExitPhase::Starting, |_| ExitPhase::Retried);
                return Ok(Start::Ended(ended, when));
            }
            if began.elapsed() >= within
                || lost.is_some_and(|since| since.elapsed() >= RECHECK_TIME)
                || stop.is_stopped()
            {
                return Ok(Start::Late(answer));
            }
        }
    }
}
