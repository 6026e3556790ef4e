//! Starts and controls a cluster of the embedded store, schism's built-in system under test. The cluster belongs to this process,
//! and ends when its [`Embedded`] is dropped. The servers are children of a supervisor process called the guard.

use std::{
    fs,
    io::{self, BufRead, BufReader},
    os::unix::{fs::DirBuilderExt, process::CommandExt},
    path::{Path, PathBuf},
    process::{Child, Command as OsCommand, Stdio},
    sync::{Arc, mpsc},
    thread::JoinHandle,
    time::{Duration, Instant},
};

use control::{
    Clocks, Cluster, Command, Digest, Error, Group, Measure, Net, Node, Owners, Peer, Primaries,
    Processes, Replicas, Slow, System,
};
use serde::de::DeserializeOwned;

use crate::{
    Client, ClientError, guard,
    layout::{Layout, Member, Mode, node_dir},
    links::{CLIENTS, Links},
    peers::{Peers, Reply},
    process::Identity,
    sharded::{Location, distribution},
    state::Summary,
};

/// The time within which the guard must become ready.
const READY: Duration = Duration::from_secs(10);

/// The configuration of a cluster.
#[derive(Debug, Clone)]
pub struct EmbeddedConfig {
    /// The directory for the cluster's state. It must be empty or not exist yet. If it does not exist, it is created so that only
    /// its owner can read it.
    pub dir: PathBuf,
    /// The path of schism's own binary. Its subcommand `node embedded …` calls [`node_main`](crate::node_main).
    pub exe: PathBuf,
    /// The number of nodes: `n1`, `n2`, …
    pub nodes: usize,
    /// The mode of replication.
    pub mode: Mode,
}

/// The reason why the cluster could not be launched.
#[derive(Debug, thiserror::Error)]
pub enum LaunchError {
    /// The configuration makes no sense.
    #[error("embedded: {0}")]
    Config(String),
    /// The directory cannot be used.
    #[error("embedded: {path}: {reason}")]
    Directory {
        /// The directory.
        path: PathBuf,
        /// The operating system's error.
        reason: io::Error,
    },
    /// The guard did not start.
    #[error("embedded: the servers' supervisor process (the guard) did not start: {0}")]
    Guard(String),
}

/// A cluster of the embedded store. At first, only the guard (the parent process of the servers) runs. [`System::start`]
/// starts the servers.
#[derive(Debug)]
pub struct Embedded {
    dir: PathBuf,
    exe: PathBuf,
    layout: Layout,
    nodes: Vec<Node>,
    guard: Option<(Identity, JoinHandle<()>)>,
}

impl Embedded {
    /// Creates the directory and starts the guard, but no server yet.
    pub fn launch(config: EmbeddedConfig) -> Result<Self, LaunchError> {
        let EmbeddedConfig {
            dir,
            exe,
            nodes,
            mode,
        } = config;
        if nodes == 0 {
            return Err(LaunchError::Config("a cluster needs a node".into()));
        }
        mode.check(nodes).map_err(LaunchError::Config)?;
        let dir = prepare(&dir, mode, nodes).map_err(|reason| LaunchError::Directory {
            path: dir.clone(),
            reason,
        })?;
        let guard = spawn_guard(&exe, &dir).map_err(LaunchError::Guard)?;
        let layout = Layout::load(&dir).map_err(|e| LaunchError::Guard(e.to_string()))?;
        let nodes = layout
            .members
            .iter()
            .map(|m| Node::new(&m.name, "127.0.0.1"))
            .collect();
        Ok(Self {
            dir,
            exe,
            layout,
            nodes,
            guard: Some(guard),
        })
    }
    /// Returns a cluster that can describe itself, but has no directory and no processes.
    pub(crate) fn described(mode: Mode, nodes: Vec<Node>) -> Self {
        let member = |node: &Node| Member {
            name: node.name.clone(),
            port: 0,
        };
        Self {
            dir: PathBuf::new(),
            exe: PathBuf::new(),
            layout: Layout {
                token: String::new(),
                mode,
                members: nodes.iter().map(member).collect(),
            },
            nodes,
            guard: None,
        }
    }
    /// Returns the nodes of the cluster. They share one address and differ in their [`System::client_port`].
    pub fn nodes(&self) -> &[Node] {
        &self.nodes
    }
    /// Returns the mode of replication.
    pub(crate) fn mode(&self) -> Mode {
        self.layout.mode
    }
    /// Returns a client of a node.
    pub fn client(&self, node: &Node) -> Client {
        Client::new(self.client_port(node))
    }

    fn command(&self, command: &str, args: &[&str]) -> Command {
        let exe = self.exe.to_string_lossy();
        let dir = self.dir.to_string_lossy();
        let words = [&exe, "node", "embedded", command, "--dir", &dir];
        Command::new(words.into_iter().chain(args.iter().copied()))
            .idempotent()
            .deadline(Duration::from_secs(15))
    }
    fn tell(&self, node: &str, request: &str) -> Result<(), Error> {
        guard::tell(&self.dir, request).map_err(|e| Error::Io {
            node: node.to_owned(),
            what: format!("asking the guard to {request}"),
            reason: e.to_string(),
        })
    }
    fn tell_about_all(&self, request: &str) -> Result<(), Error> {
        self.tell(&self.nodes[0].name, request)
    }
    /// Asks each node a question. The answer is `None` for a node that is down or cannot answer.
    fn ask_each<T: DeserializeOwned + Send + 'static>(
        &self,
        question: &'static str,
    ) -> Vec<Option<T>> {
        self.ask_each_about(question, None)
    }
    /// Asks like [`ask_each`](Self::ask_each), perhaps about a key.
    fn ask_each_about<T: DeserializeOwned + Send + 'static>(
        &self,
        question: &'static str,
        key: Option<&str>,
    ) -> Vec<Option<T>> {
        let ask = |me: usize| {
            let links = Links::new(&node_dir(&self.dir, &self.nodes[me].name));
            let peers = Peers::new(self.layout.clone(), me, Arc::new(links));
            let key = key.map(str::to_owned);
            async move {
                match peers.call(me, question, &key, Duration::from_secs(1)).await {
                    Ok(Reply { status: 200, body }) => serde_json::from_slice(&body).ok(),
                    _ => None,
                }
            }
        };
        on_each((0..self.nodes.len()).map(ask).collect())
    }
}

impl Drop for Embedded {
    fn drop(&mut self) {
        if let Some((identity, waiting)) = self.guard.take() {
            // Ask the guard to stop, so that the servers are gone when `drop` returns. If the request fails, kill the guard: the
            // servers die with it.
            if guard::tell(&self.dir, "stop").is_err() {
                let _: io::Result<()> = identity.kill(READY);
            }
            let _: Result<(), _> = waiting.join();
        }
    }
}

fn prepare(dir: &Path, mode: Mode, nodes: usize) -> io::Result<PathBuf> {
    fs::DirBuilder::new()
        .recursive(true)
        .mode(0o700)
        .create(dir)?;
    if fs::read_dir(dir)?.next().is_some() {
        return Err(io::ErrorKind::DirectoryNotEmpty.into());
    }
    let dir = dir.canonicalize()?;
    Layout::new(mode, nodes)?.save(&dir)?;
    Ok(dir)
}

/// Starts the guard from a dedicated thread. The kernel kills the guard when the thread that spawned it ends (`PDEATHSIG`), so
/// that thread stays alive and waits for the guard to exit.
fn spawn_guard(exe: &Path, dir: &Path) -> Result<(Identity, JoinHandle<()>), String> {
    let (tell, told) = mpsc::channel();
    let (exe, dir) = (exe.to_owned(), dir.to_owned());
    let thread = std::thread::Builder::new().name("embedded-guard".into());
    let waiting = thread
        .spawn(move || {
            let started = start_guard(&exe, &dir);
            let (mut child, ready) = match started {
                Ok((child, stdout)) => (child, BufReader::new(stdout).lines().next()),
                Err(e) => {
                    let _: Result<(), _> = tell.send(Err(format!("{}: {e}", exe.display())));
                    return;
                }
            };
            let identity = match ready {
                Some(Ok(line)) if line == "ready" => Identity::of(child.id()),
                _ => None,
            };
            if identity.is_none() {
                let _: io::Result<()> = child.kill();
            }
            let log = || fs::read_to_string(dir.join("guard.log")).unwrap_or_default();
            let _: Result<(), _> = tell.send(identity.ok_or_else(|| log().trim().to_owned()));
            let _: Result<_, _> = child.wait();
        })
        .map_err(|e| e.to_string())?;
    match told.recv_timeout(READY) {
        Ok(Ok(identity)) => Ok((identity, waiting)),
        Ok(Err(words)) => Err(words),
        Err(_) => Err(format!("not ready after {READY:?}")),
    }
}

fn start_guard(exe: &Path, dir: &Path) -> io::Result<(Child, std::process::ChildStdout)> {
    let mut child = OsCommand::new(exe)
        .args(["node", "embedded", "guard", "--parent"])
        .arg(std::process::id().to_string())
        .arg("--dir")
        .arg(dir)
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(fs::File::create(dir.join("guard.log"))?)
        // A separate process group keeps Ctrl-C from reaching the guard. On Ctrl-C, schism decides what happens to the cluster.
        .process_group(0)
        .spawn()?;
    let stdout = child.stdout.take().expect("stdout is piped");
    Ok((child, stdout))
}

impl System for Embedded {
    fn name(&self) -> &str {
        "embedded"
    }
    fn version(&self, _: &Cluster) -> Result<String, Error> {
        Ok(env!("CARGO_PKG_VERSION").to_owned())
    }
    fn install(&self, _: &Cluster) -> Result<(), Error> {
        Ok(())
    }
    fn start(&self, _: &Cluster) -> Result<(), Error> {
        self.tell_about_all("reset")?;
        for node in &self.nodes {
            self.tell(&node.name, &format!("start {node}"))?;
        }
        Ok(())
    }
    fn await_healthy(&self, _: &Cluster, within: Duration) -> Result<(), Error> {
        let deadline = Instant::now() + within;
        let serves = |node: &Node| {
            let mut client = self.client(node);
            let node = node.name.clone();
            async move {
                loop {
                    let read = tokio::time::timeout(within, client.read("health")).await;
                    let reason = match read {
                        // A node in a mode without registers answers `Unsupported`, which also shows that the node is up.
                        Ok(Ok(_) | Err(ClientError::Unsupported | ClientError::Corrupt(_))) => {
                            return Ok(());
                        }
                        Ok(Err(e)) => e.to_string(),
                        Err(_) => "no answer".to_owned(),
                    };
                    if Instant::now() > deadline {
                        let what = format!("is still not serving after {within:?}");
                        return Err(Error::Io { node, what, reason });
                    }
                    tokio::time::sleep(Duration::from_millis(10)).await;
                }
            }
        };
        let each = on_each(self.nodes.iter().map(serves).collect());
        each.into_iter().collect::<Result<(), Error>>()?;
        while self.layout.mode.needs_agreement() {
            let each = self.ask_each("/admin/agrees");
            let Some(position) = each.iter().position(|agrees| *agrees != Some(true)) else {
                break;
            };
            if Instant::now() > deadline {
                return Err(Error::Io {
                    node: self.nodes[position].name.clone(),
                    what: format!("still differs from the other nodes after {within:?}"),
                    reason: "the nodes have not exchanged all writes".to_owned(),
                });
            }
            std::thread::sleep(Duration::from_millis(50));
        }
        Ok(())
    }
    fn stop(&self, _: &Cluster) -> Result<(), Error> {
        self.tell_about_all("reset")
    }
    fn client_port(&self, node: &Node) -> u16 {
        let position = self.layout.position(&node.name);
        self.layout.members[position.expect("a node of this cluster")].port
    }

    control::capabilities!(processes, net);
    fn primaries(&self) -> Option<&dyn Primaries> {
        match self.layout.mode {
            Mode::Consensus { .. } | Mode::Single | Mode::Primary { .. } | Mode::Gossip => {
                Some(self)
            }
            Mode::Quorum { .. } | Mode::MultiPrimary | Mode::Sharded { .. } => None,
        }
    }
    /// In the sharded mode, each node is a shard without copies.
    fn layout(&self) -> control::Layout {
        let Mode::Sharded { .. } = self.layout.mode else {
            return control::Layout::default();
        };
        let shard = |(node, number): (&Node, usize)| {
            Group::new("shard", &format!("shard{number}"), vec![node.name.clone()])
                .without_leader()
                .sharing_majority()
        };
        self.nodes.iter().zip(1..).map(shard).collect()
    }
    fn owners(&self) -> Option<&dyn Owners> {
        matches!(self.layout.mode, Mode::Sharded { .. }).then_some(self)
    }
    /// Returns the means to compare the nodes, but only in the modes with a replicated log. The other modes have a single copy of
    /// each key, or no position at which their copies must agree.
    fn replicas(&self) -> Option<&dyn Replicas> {
        match self.layout.mode {
            Mode::Consensus { .. } | Mode::Primary { .. } => Some(self),
            _ => None,
        }
    }
    /// Returns the means to change the nodes' clocks, but only in the modes whose answers depend on clocks.
    fn clocks(&self) -> Option<&dyn Clocks> {
        match self.layout.mode.needs_clocks() {
            true => Some(self),
            false => None,
        }
    }
    fn log_files(&self, node: &Node) -> Vec<String> {
        let home = node_dir(&self.dir, &node.name);
        ["server.log", "log.jsonl"]
            .map(|file| home.join(file).to_string_lossy().into_owned())
            .to_vec()
    }
    /// Returns how the calls were distributed over the nodes. Returns nothing unless the store is sharded.
    fn remarks(&self) -> Vec<String> {
        let Mode::Sharded { .. } = self.layout.mode else {
            return Vec::new();
        };
        let names = self.nodes.iter().map(|node| node.name.as_str());
        vec![distribution(names.zip(self.ask_each("/admin/calls")))]
    }
}

impl Processes for Embedded {
    kit::local_processes!();
}

impl Primaries for Embedded {
    /// Returns the current leaders. In the consensus mode, a node counts as the leader only if a majority has confirmed it. In the
    /// other modes, a node counts if it believes that it is the leader, so there may be two leaders.
    fn primaries(&self, _: &Cluster) -> Result<Vec<Node>, Error> {
        let each = self.ask_each("/admin/leads");
        let leaders = self.nodes.iter().zip(each);
        let leaders = leaders.filter(|(_, leads)| *leads == Some(true));
        Ok(leaders.map(|(node, _)| node.clone()).collect())
    }
}

impl Owners for Embedded {
    /// Returns the latest location that any node knows.
    fn owners(&self, _: &Cluster, _: &str, key: &str) -> Result<Vec<String>, Error> {
        let each = self.ask_each_about::<Location>("/admin/location", Some(key));
        let latest = each.into_iter().flatten().max();
        Ok(Vec::from_iter(
            latest.map(|it| self.nodes[it.node].name.clone()),
        ))
    }
}

impl Replicas for Embedded {
    fn digests(&self, _: &Cluster) -> Result<Vec<Digest>, Error> {
        let each = self.nodes.iter().zip(self.ask_each("/admin/summary"));
        let digests = each.filter_map(|(node, summary): (&Node, Option<Summary>)| {
            let Summary { position, hash } = summary?;
            Some(Digest {
                node: node.name.clone(),
                of: "the store".to_owned(),
                position,
                digest: format!("hash {hash:016x}"),
            })
        });
        Ok(digests.collect())
    }
}

impl Clocks for Embedded {
    fn set(&self, node: &Node, milliseconds: i64) -> Command {
        let offset = milliseconds.to_string();
        self.command("clock", &["--offset", &offset, &node.name])
    }
    fn wrong_by(&self, node: &Node) -> Command {
        self.command("wrong-by", &[&node.name])
    }
}

impl Net for Embedded {
    fn means(&self) -> &str {
        "the store's own links"
    }
    fn cut(&self, fault: &str, node: &Node, from: &[Peer]) -> Command {
        let from = from.iter().map(|peer| match peer {
            Peer::Node(node) => node.name.as_str(),
            Peer::Clients { .. } => CLIENTS,
        });
        let args: Vec<_> = ["--fault", fault, &node.name]
            .into_iter()
            .chain(from)
            .collect();
        self.command("cut", &args)
    }
    fn heal(&self, fault: &str, node: &Node) -> Command {
        self.command("heal", &["--fault", fault, &node.name])
    }
    fn remaining(&self, node: &Node) -> Command {
        self.command("remaining", &[&node.name])
    }
    fn reaches(&self, node: &Node, to: &Node) -> Command {
        self.command("reaches", &[&node.name, &to.name])
    }
    fn slows(&self) -> bool {
        true
    }
    fn slow(&self, fault: &str, node: &Node, from: &[(Node, Slow)], seed: u64) -> Option<Command> {
        let seed = seed.to_string();
        let from = from.iter().map(|(peer, slow)| {
            let Slow {
                delay,
                jitter,
                loss,
            } = slow;
            format!("{peer}={delay},{jitter},{loss}")
        });
        let words = ["--fault", fault, "--seed", &seed, &node.name].map(String::from);
        let words: Vec<String> = words.into_iter().chain(from).collect();
        let words: Vec<&str> = words.iter().map(String::as_str).collect();
        Some(self.command("slow", &words))
    }
    fn measure(&self, what: Measure, node: &Node, to: &Node) -> Option<Command> {
        let command = match what {
            Measure::RoundTrip => "round-trip",
            Measure::Loss => "loss",
        };
        Some(self.command(command, &[&node.name, &to.name]))
    }
    fn dropped(&self, fault: &str, node: &Node) -> Command {
        self.command("dropped", &["--fault", fault, &node.name])
    }
}

/// Runs futures at the same time and waits for all of them. They run on a separate thread, since the caller may already be inside
/// a runtime.
fn on_each<T: Send + 'static>(futures: Vec<impl Future<Output = T> + Send + 'static>) -> Vec<T> {
    let run = move || {
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build()
            .expect("the runtime starts, unless the process has run out of file descriptors");
        let started: Vec<_> = futures.into_iter().map(|f| runtime.spawn(f)).collect();
        runtime.block_on(async {
            let mut results = Vec::new();
            for task in started {
                results.push(task.await.expect("the futures do not panic"));
            }
            results
        })
    };
    std::thread::spawn(run)
        .join()
        .unwrap_or_else(|panic| std::panic::resume_unwind(panic))
}
