//! Runs the user's own program as the system under test, with one copy for each node. [`Program`] starts a process called the
//! router, which starts the copies and passes messages between them. When the [`Program`] is dropped, all these processes end.

use std::{
    fs, io,
    io::{BufRead, BufReader},
    os::unix::{fs::DirBuilderExt, process::CommandExt},
    path::{Path, PathBuf},
    process::{Child, ChildStdin, Command as OsCommand, Stdio},
    sync::atomic::{AtomicBool, Ordering},
    time::{Duration, Instant},
};

use control::{Cluster, Command, Error, Measure, Net, Node, Peer, Processes, Slow, System};
use parking_lot::Mutex;

use crate::{
    Distribution, Shown, Topology,
    commands::tell,
    layout::{Layout, node_dir},
    network::CLIENTS,
    process::{ASSERTIONS, STDERR},
    shown::{Follower, SHOWN},
    tally::TALLY,
    trace::MESSAGES,
};

/// The longest time that a program may take to answer its first request when the cluster starts.
const INIT: Duration = Duration::from_secs(10);
/// The pause between two checks of the nodes.
const LOOK: Duration = Duration::from_millis(10);

/// The configuration of a cluster.
#[derive(Debug, Clone)]
pub struct ProgramConfig {
    /// The directory for the state of the cluster. It must not exist yet.
    pub(crate) dir: PathBuf,
    /// The path of the schism binary. Its subcommand `node program …` calls [`node_main`](crate::node_main).
    pub(crate) exe: PathBuf,
    /// The program of every node, with its arguments.
    pub program: Vec<String>,
    /// The names of the nodes.
    pub(crate) nodes: Vec<String>,
    /// The seed for the random choices of the simulated network, such as which messages are lost.
    pub(crate) seed: u64,
    /// The average time that a message between nodes takes.
    pub(crate) latency: Duration,
    /// The share of messages between nodes that are lost, in percent.
    pub(crate) loss: f64,
    /// The share of messages between nodes that arrive twice, in percent.
    pub(crate) duplicates: f64,
    /// How the times of messages are distributed.
    pub(crate) distribution: Distribution,
    /// Which nodes are neighbours.
    pub(crate) topology: Topology,
    /// What the user wants to see during the run.
    pub(crate) shown: Vec<Shown>,
}

/// The nodes and the router that connects them. [`System::start`] starts the program on each node.
#[derive(Debug)]
pub struct Program {
    dir: PathBuf,
    exe: PathBuf,
    nodes: Vec<Node>,
    words: String,
    /// Whether all nodes have been ready once. From then on, a node may need any time to recover.
    began: AtomicBool,
    /// The router, and the pipe that keeps it running: the router stops when the pipe is closed. `None` if this value came
    /// from `described` rather than from `launch`.
    router: Option<Mutex<(Child, Option<ChildStdin>)>>,
    /// The thread that shows what the user wants to see during the run, if anything.
    follower: Option<Follower>,
}

impl Program {
    /// Creates the cluster's directory and starts the router. Does not start the nodes' programs yet.
    pub fn launch(config: &ProgramConfig) -> io::Result<Self> {
        let ProgramConfig {
            dir, exe, nodes, ..
        } = config;
        fs::DirBuilder::new()
            .recursive(true)
            .mode(0o700)
            .create(dir)?;
        let dir = dir.canonicalize()?;
        let layout = Layout {
            program: config.program.clone(),
            nodes: nodes.clone(),
            seed: config.seed,
            latency: config.latency,
            loss: config.loss,
            duplicates: config.duplicates,
            distribution: config.distribution,
            topology: config.topology,
            shown: config.shown.clone(),
        };
        layout.save(&dir)?;
        for name in nodes {
            fs::create_dir_all(node_dir(&dir, name))?;
            fs::write(node_dir(&dir, name).join(STDERR), "")?;
        }
        let router = start_router(exe, &dir)?;
        let mut program = Self::described(&config.program, nodes.clone());
        program.exe.clone_from(exe);
        program.router = Some(Mutex::new(router));
        if !config.shown.is_empty() {
            let of_node = |name: &String| (format!("{name}: "), node_dir(&dir, name).join(STDERR));
            let mut files = vec![(String::new(), dir.join(SHOWN))];
            if config.shown.contains(&Shown::Stderr) {
                files.extend(nodes.iter().map(of_node));
            }
            program.follower = Some(Follower::start(files)?);
        }
        program.dir = dir;
        Ok(program)
    }

    /// Returns a system without a router. It can report its name, nodes and capabilities, but cannot run anything.
    pub(crate) fn described(program: &[String], names: Vec<String>) -> Self {
        let nodes = names.into_iter().map(|name| Node::new(name, "127.0.0.1"));
        Self {
            dir: PathBuf::new(),
            exe: PathBuf::new(),
            nodes: nodes.collect(),
            words: program.join(" "),
            began: AtomicBool::new(false),
            router: None,
            follower: None,
        }
    }

    /// Returns the nodes. Their address, 127.0.0.1, is only a placeholder: messages go through the router.
    pub fn nodes(&self) -> &[Node] {
        &self.nodes
    }

    /// Returns the directory of the cluster, in which clients find the router.
    pub(crate) fn dir(&self) -> &Path {
        &self.dir
    }

    fn command(&self, command: &str, args: &[&str]) -> Command {
        let exe = self.exe.to_string_lossy();
        let dir = self.dir.to_string_lossy();
        let words = [&exe, "node", "program", command, "--dir", &dir];
        Command::new(words.into_iter().chain(args.iter().copied()))
            .idempotent()
            .deadline(Duration::from_secs(15))
    }

    fn tell(&self, node: &Node, command: &str) -> Result<serde_json::Value, Error> {
        tell(&self.dir, command).map_err(|reason| Error::Io {
            node: node.name.clone(),
            what: format!("asking the router to {command}"),
            reason,
        })
    }
}

fn start_router(exe: &Path, dir: &Path) -> io::Result<(Child, Option<ChildStdin>)> {
    let log = dir.join("router.log");
    let mut child = OsCommand::new(exe)
        .args(["node", "program", "route", "--dir"])
        .arg(dir)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(fs::File::create(&log)?)
        // Give the router its own process group, so that Ctrl-C reaches only schism. Schism then decides what happens to the nodes.
        .process_group(0)
        .spawn()?;
    let hold = child.stdin.take();
    let stdout = child.stdout.take().expect("standard output is piped");
    let mut ready = String::new();
    BufReader::new(stdout).read_line(&mut ready)?;
    if ready.trim() != "ready" {
        child.wait()?;
        let said = fs::read_to_string(log).unwrap_or_default();
        return Err(io::Error::other(said.trim().to_owned()));
    }
    Ok((child, hold))
}

impl Drop for Program {
    fn drop(&mut self) {
        if let Some(router) = self.router.take() {
            let router = router.into_inner();
            let (mut child, hold) = router;
            // Close the pipe. The router then kills all programs and ends.
            drop(hold);
            let _ = child.wait();
        }
        drop(self.follower.take());
    }
}

impl System for Program {
    fn name(&self) -> &str {
        "program"
    }
    fn version(&self, _: &Cluster) -> Result<String, Error> {
        Ok(self.words.clone())
    }
    fn install(&self, _: &Cluster) -> Result<(), Error> {
        Ok(())
    }
    fn start(&self, _: &Cluster) -> Result<(), Error> {
        let start = |node: &Node| self.tell(node, &format!("start {node}"));
        self.nodes.iter().try_for_each(|node| start(node).map(drop))
    }
    fn await_healthy(&self, _: &Cluster, within: Duration) -> Result<(), Error> {
        let within = match self.began.load(Ordering::Relaxed) {
            true => within,
            false => within.min(INIT),
        };
        let deadline = Instant::now() + within;
        loop {
            let health = self.tell(&self.nodes[0], "health")?;
            let health = serde_json::from_value::<Vec<(String, String)>>(health);
            let health = health.expect("the router is part of schism, so its answer is valid");
            let failed = |(node, (state, why)): (&Node, &(String, String))| {
                let late = state != "ready" && Instant::now() > deadline;
                (state == "broken" || late).then(|| {
                    // The router's complaints about the output of the node may explain the failure.
                    let begin = format!("{node} ");
                    let said = self.complaints().into_iter();
                    let said = said.filter_map(|said| said.strip_prefix(&begin).map(str::to_owned));
                    let reasons: Vec<String> = [why.clone()].into_iter().chain(said).collect();
                    Error::Io {
                        node: node.name.clone(),
                        what: self.words.clone(),
                        reason: reasons.join("; it "),
                    }
                })
            };
            if let Some(error) = self.nodes.iter().zip(&health).find_map(failed) {
                return Err(error);
            }
            if health.iter().all(|(state, _)| state == "ready") {
                self.began.store(true, Ordering::Relaxed);
                return Ok(());
            }
            std::thread::sleep(LOOK);
        }
    }
    fn stop(&self, _: &Cluster) -> Result<(), Error> {
        for node in &self.nodes {
            self.tell(node, &format!("kill {node}"))?;
        }
        Ok(())
    }
    fn client_port(&self, _: &Node) -> u16 {
        0
    }

    control::capabilities!(processes, net);
    fn log_files(&self, node: &Node) -> Vec<String> {
        let mut all = vec![node_dir(&self.dir, &node.name).join(STDERR)];
        if *node == self.nodes[0] {
            // The router brings its files up to date. If it cannot, fetching them fails, and that is reported.
            let _ = tell(&self.dir, "save");
            all.extend([MESSAGES, TALLY].map(|name| self.dir.join(name)));
        }
        let all = all.iter().map(|file| file.to_string_lossy().into_owned());
        all.collect()
    }
    fn assertions(&self, node: &Node) -> Option<String> {
        let folder = node_dir(&self.dir, &node.name).join(ASSERTIONS);
        Some(folder.to_string_lossy().into_owned())
    }
    fn complaints(&self) -> Vec<String> {
        let lines = tell(&self.dir, "complaints").ok();
        let lines = lines.and_then(|lines| serde_json::from_value(lines).ok());
        lines.unwrap_or_default()
    }
}

impl Processes for Program {
    kit::local_processes!();
}

impl Net for Program {
    fn means(&self) -> &str {
        "the simulated network"
    }
    fn cut(&self, fault: &str, node: &Node, from: &[Peer]) -> Command {
        let from = from.iter().map(|peer| match peer {
            Peer::Node(node) => node.name.as_str(),
            Peer::Clients { .. } => CLIENTS,
        });
        let args: Vec<_> = [&node.name, fault].into_iter().chain(from).collect();
        self.command("cut", &args)
    }
    fn heal(&self, fault: &str, node: &Node) -> Command {
        self.command("heal", &[&node.name, fault])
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
        let from: Vec<String> = from.collect();
        let words = [node.name.as_str(), fault, &seed];
        let words = words.into_iter().chain(from.iter().map(String::as_str));
        Some(self.command("slow", &words.collect::<Vec<_>>()))
    }
    fn measure(&self, what: Measure, node: &Node, to: &Node) -> Option<Command> {
        let command = match what {
            Measure::RoundTrip => "round-trip",
            Measure::Loss => "loss",
        };
        Some(self.command(command, &[&node.name, &to.name]))
    }
    fn dropped(&self, fault: &str, node: &Node) -> Command {
        self.command("dropped", &[&node.name, fault])
    }
}
