//! Carries out faults on Kubernetes pods. All commands call `kubectl`, so they run on this machine. None of them needs root.
//!
//! To end a node, schism has Kubernetes delete its pod, which Kubernetes then recreates. To cut links, a container in the pod
//! changes the packet filter of the pod's own network. To pause or kill processes, this container must share their process namespace.

use std::{
    collections::BTreeMap,
    net::SocketAddr,
    sync::Arc,
    time::{Duration, Instant},
};

use control::{
    Cluster, Command, Container, ENDED_AT_ONCE, Error, Excuse, Excused, Net, Node, Output, Peer,
    Processes, Remote, quote,
};
use reports::escape::inert;
use tempfile::TempDir;

use super::{known::Known, kubectl::Kubectl, refusals::Tools, relay::Relays, remote::Pod};
use crate::cluster::runtime::Runtime;

/// The functions that all scripts need.
const FUNCTIONS: &str = include_str!("scripts/pods.sh");
/// The script that inspects processes from inside a pod.
const PROCESSES: &str = include_str!("scripts/processes.sh");
/// The function that tells how the system in a pod last ended.
const ENDING: &str = include_str!("scripts/ending.sh");
/// The name of the container that schism adds to a pod. The scripts use this name, too.
const ADDED: &str = "schism";
/// The timeout of a command that may wait for a new pod.
const NEW_POD_TIMEOUT: Duration = Duration::from_secs(110);

/// The pods of a run.
pub struct Pods {
    /// The pods, as nodes.
    pub(super) nodes: Vec<Container>,
    /// The name of the container that runs the system under test in each pod.
    pub(super) part: String,
    /// The port at which the pods serve.
    pub(super) port: u16,
    /// The ID of each node's container at the start of the run. Every restart makes a container with a new ID.
    pub(super) first: BTreeMap<String, String>,
    /// Whether the container has a liveness probe, with which Kubernetes restarts a container that does not answer. If so, a
    /// restart during a fault does not show that the system crashed.
    pub(super) watched: bool,
    /// Whether the processes of the system can be paused and inspected.
    pub(super) visible: bool,
    /// The first arguments of every script. The name of the node follows them.
    pub(super) shared: [String; 5],
    /// Whether faults need tools in the pods.
    pub(super) equipped: bool,
    /// When the run began, and with it the logs that it keeps.
    pub(super) began: Instant,
    pub(super) kubectl: Kubectl,
    pub(super) known: Arc<Known>,
    pub(super) _relays: Relays,
    /// The directory in which the scripts record the current pod name of each node.
    pub(super) _names: TempDir,
}

/// Returns the first arguments of every script. The name of the node follows them.
pub(super) fn shared(
    kubectl: &Kubectl,
    selector: &str,
    part: &str,
    tools: Option<&Tools>,
    names: &TempDir,
) -> [String; 5] {
    let line = |words: &[String]| quote(words).expect("no argument of a program has a NUL byte");
    let list = ["get", "pods", "-l", selector, "-o", &columns(part)].map(str::to_owned);
    let (with, options) = match tools {
        Some(Tools::Own) => (part, Vec::new()),
        Some(Tools::Added { image, as_root }) => {
            let custom = as_root.then(|| "--custom=/dev/stdin".to_owned());
            (
                ADDED,
                [format!("--image={image}")]
                    .into_iter()
                    .chain(custom)
                    .collect(),
            )
        }
        None => (ADDED, Vec::new()),
    };
    [
        line(&kubectl.words),
        line(&[&kubectl.words[..], &list].concat()),
        with.to_owned(),
        line(&options),
        names.path().display().to_string(),
    ]
}

/// Returns a `kubectl` output format that prints one line for each pod. The shell function `look` parses these lines. `part` is
/// the container of the system under test.
fn columns(part: &str) -> String {
    let own = format!(".status.containerStatuses[?(@.name==\"{part}\")]");
    let added = format!(".status.ephemeralContainerStatuses[?(@.name==\"{ADDED}\")]");
    let columns: [&str; 9] = [
        ".metadata.name",
        ".metadata.deletionTimestamp",
        &format!("{own}.state.running.startedAt"),
        &format!("{own}.restartCount"),
        &format!("{own}.containerID"),
        &format!("{added}.state.running.startedAt"),
        &format!(".spec.ephemeralContainers[?(@.name==\"{ADDED}\")].name"),
        &format!("{added}.state.waiting.reason"),
        ".status.podIPs[*].ip",
    ];
    let columns = columns.map(|column| format!("{{{column}}}")).join("|");
    format!("jsonpath={{range .items[*]}}{columns}{{\"\\n\"}}{{end}}")
}

impl Pods {
    /// Returns the nodes, each with the `Remote` that runs its commands.
    pub fn cluster(self: &Arc<Self>) -> Cluster {
        let remote = |one: &Container| {
            let pods = Arc::clone(self);
            let one = one.clone();
            Arc::new(Pod { pods, one }) as Arc<dyn Remote>
        };
        Cluster::new(self.nodes.iter().map(remote).collect(), Vec::new())
    }

    /// Returns the current addresses of the pods, at which they serve clients.
    pub fn addresses(&self) -> Vec<SocketAddr> {
        let all = (0..self.nodes.len()).filter_map(|node| self.known.address(node));
        all.map(|address| SocketAddr::new(address, self.port))
            .collect()
    }

    fn script<const N: usize>(&self, node: &Node, script: &str, words: [&str; N]) -> Command {
        let shared = self.shared.iter().map(String::as_str);
        let words = shared.chain([node.name.as_str()]).chain(words);
        Command::script(&format!("{FUNCTIONS}{script}"), words)
            .idempotent()
            .deadline(NEW_POD_TIMEOUT)
    }

    /// Returns a `kubectl` output format with the facts about the last end of a pod's system, for `ending.sh`.
    fn last_end(&self) -> String {
        let own = format!(".status.containerStatuses[?(@.name==\"{}\")]", self.part);
        let ends = ["state", "lastState"].map(|state| {
            format!("{{{own}.{state}.terminated.exitCode}}|{{{own}.{state}.terminated.reason}}")
        });
        format!(
            "jsonpath={{.metadata.deletionTimestamp}}{{.status.reason}}|{}",
            ends.join("|")
        )
    }

    /// Returns the script that inspects processes, or an empty text if they are not visible.
    fn processes_script(&self) -> &'static str {
        if self.visible { PROCESSES } else { "" }
    }
}

/// Returns an error with the error output of a command, unless the command succeeded.
fn succeeded(node: &Node, what: &str, said: &Output) -> Result<(), Error> {
    let reason = match said.complaint() {
        _ if said.success() => return Ok(()),
        nothing if nothing.is_empty() => "no answer within a second".to_owned(),
        complaint => inert(&complaint, 300),
    };
    Err(Error::Io {
        node: node.name.clone(),
        what: what.to_owned(),
        reason,
    })
}

impl Runtime for Pods {
    /// Adds the tools for faults to the pods. Then checks that each pod can connect to the next one. Without this check, a
    /// failed connection during a partition would not prove that the partition works.
    fn prepare(&self, cluster: &Cluster) -> Result<(), Error> {
        if !self.equipped {
            return Ok(());
        }
        let nodes = cluster.nodes();
        cluster.on_all(nodes, |node, remote| {
            let equip = self.script(node, include_str!("scripts/equip.sh"), []);
            succeeded(node, "preparing its pod for faults", &remote.exec(&equip)?)
        })?;
        if nodes.len() < 2 {
            return Ok(());
        }
        cluster.on_all(nodes, |node, remote| {
            let at = nodes.iter().position(|n| n == node).unwrap_or_default();
            let next = &nodes[(at + 1) % nodes.len()];
            let said = remote.exec(&self.reaches(node, next))?;
            succeeded(node, &format!("connecting its pod to {next}"), &said)
        })
    }
    fn processes(&self) -> &dyn Processes {
        self
    }
    fn net(&self) -> Option<&dyn Net> {
        Some(self)
    }
    fn excuses(&self) -> Vec<Excuse> {
        let why = "Kubernetes restarts a container that fails its liveness probe";
        let faults = ["partition", "pause", "kill", "terminate", "crash-loop"];
        let excuse = self
            .watched
            .then(|| Excuse::new(Excused::Exit, why).after(&faults));
        excuse.into_iter().collect()
    }
}

impl Processes for Pods {
    fn kill(&self, node: &Node) -> Command {
        let script = concat!(
            include_str!("scripts/freeze.sh"),
            include_str!("scripts/delete.sh")
        );
        self.script(node, script, [PROCESSES, "--grace-period=1"])
    }
    fn waits(&self, node: &Node) -> Option<Command> {
        let pod = self.known.pod(&node.name);
        let within = ["exec", &pod, "-c", &self.part, "--"].map(str::to_owned);
        let look = control::waits(Command::new(["echo", "1"]));
        Some(self.kubectl.command(within.into_iter().chain(look.argv)))
    }
    fn kill_words(&self) -> Option<&'static str> {
        Some("kill by deleting the pod")
    }
    fn start(&self, node: &Node) -> Command {
        let script = format!("{ENDING}{}", include_str!("scripts/start.sh"));
        self.script(
            node,
            &script,
            [&self.last_end(), &ENDED_AT_ONCE.to_string()],
        )
    }
    fn pause(&self, node: &Node) -> Command {
        let stop = [PROCESSES, "STOP"];
        self.script(node, include_str!("scripts/signal.sh"), stop)
    }
    fn resume(&self, node: &Node) -> Command {
        let go_on = [PROCESSES, "CONT"];
        self.script(node, include_str!("scripts/signal.sh"), go_on)
    }
    fn state(&self, node: &Node) -> Command {
        let look = [self.processes_script()];
        self.script(node, include_str!("scripts/state.sh"), look)
    }
    fn restarted(&self, node: &Node) -> Option<Command> {
        let first = self.first.get(&node.name)?;
        Some(self.script(node, include_str!("scripts/restarted.sh"), [first]))
    }
    fn ending(&self, node: &Node) -> Option<Command> {
        let script = format!("{ENDING}last_end \"$1\"\n");
        Some(self.script(node, &script, [&self.last_end()]))
    }
    fn terminate(&self, node: &Node) -> Option<Command> {
        Some(self.script(node, include_str!("scripts/delete.sh"), []))
    }
}

impl Net for Pods {
    fn means(&self) -> &str {
        "nftables in the pods"
    }
    fn cut(&self, fault: &str, node: &Node, from: &[Peer]) -> Command {
        let mut cut = self.script(node, include_str!("scripts/cut.sh"), [fault]);
        // Clients are never cut off from pods: such a fault is refused before the run.
        cut.argv.extend(from.iter().filter_map(|peer| match peer {
            Peer::Node(node) => Some(node.name.clone()),
            Peer::Clients { .. } => None,
        }));
        cut
    }
    fn heal(&self, fault: &str, node: &Node) -> Command {
        self.script(node, include_str!("scripts/heal.sh"), [fault])
    }
    fn remaining(&self, node: &Node) -> Command {
        self.script(node, include_str!("scripts/remaining.sh"), [])
    }
    fn reaches(&self, node: &Node, to: &Node) -> Command {
        let port = self.port.to_string();
        let words = [&to.name, &port, include_str!("scripts/try.sh")];
        self.script(node, include_str!("scripts/reach.sh"), words)
    }
    fn dropped(&self, fault: &str, node: &Node) -> Command {
        self.script(node, include_str!("scripts/dropped.sh"), [fault])
    }
}
