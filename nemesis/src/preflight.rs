//! Checks that the requested faults are possible on the cluster, before anything is deployed. An impossible fault is refused
//! with a reason and advice. Only the requested faults are checked: for example, a run needs a packet filter only for partitions.

use std::{collections::BTreeMap, fmt, path::Path, sync::Arc, time::Duration};

use control::{Cluster, Command, Net, Node, RemoteExt, System};

use crate::{
    Aim, Faults, Kind, Shape,
    at::Place,
    faults::hosts,
    inject::at_once,
    net::{self, NoFilter, Shaper},
    scope::{BETWEEN, Scopes},
    upload::{self, Program, Uploads},
};

/// The cluster's fault-injection tools. They supplement the tools that the system under test provides itself.
#[derive(Clone, Default)]
pub struct Capabilities {
    /// The nodes' packet filters. They are set if the run has partitions, unless the system has its own way to cut links.
    pub net: Option<Arc<dyn Net>>,
    /// The traffic shaper, if a fault needs one.
    pub shaper: Option<Arc<Shaper>>,
    /// The link between the clients and each node, if a fault hits it.
    pub client_links: BTreeMap<String, crate::ClientLink>,
    /// The path of the schism executable on each node, if a fault needs it there.
    pub helper: BTreeMap<String, String>,
    /// The nodes whose processes will be started with libfaketime, each with the reason.
    pub faketime: BTreeMap<String, Faketime>,
    /// See [`Cluster::forwarded`].
    pub forwarded: BTreeMap<String, (String, u16)>,
    /// The files that were copied to the nodes. They are removed when the last clone of this value is dropped.
    pub uploads: Arc<Uploads>,
}

/// The reason for starting the processes of a node with libfaketime.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Faketime {
    /// A fault explicitly asks for libfaketime. The other faults do not use the library.
    Asked,
    /// There is no other way to change the clocks of the node's running processes.
    Needed,
}

/// The result of a preflight.
#[derive(Clone)]
pub struct Prepared {
    /// The possible faults.
    pub faults: Faults,
    /// The capabilities that were found.
    pub capabilities: Capabilities,
    /// The impossible faults that are left out of the run. The run goes ahead without them, because they are optional
    /// (`TrackSpec::optional`).
    pub left_out: Vec<Refusal>,
}

/// A fault that is impossible here.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Refusal {
    /// The kind of the fault.
    pub fault: Kind,
    /// The reason.
    pub why: String,
    /// The advice for the user.
    pub instead: String,
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}; instead: {}", self.fault, self.why, self.instead)
    }
}

/// The port to which probes connect to test a link in a lab or between containers. On hosts, schism looks for an open one.
pub(crate) const PROBE_PORT: u16 = 22;

/// Checks whether all faults are possible on this cluster with this system, and finds the tools to inject them. On failure,
/// returns all refusals together. `exe` is the path of the schism executable, which some faults need on the nodes.
pub fn preflight(
    faults: &Faults,
    cluster: &Cluster,
    system: &dyn System,
    exe: &Path,
) -> Result<Prepared, Vec<Refusal>> {
    let mut refused = Vec::new();
    let mut left_out = Vec::new();
    let mut possible = Vec::new();
    let mut capabilities = Capabilities {
        forwarded: cluster.forwarded.clone(),
        ..Capabilities::default()
    };
    for track in &faults.0 {
        let check = |case: &mut Case<'_>| track.fault.fault().check(case);
        let against = Case::examine(
            track.fault.kind(),
            cluster,
            system,
            &mut capabilities,
            exe,
            &check,
        );
        if against.is_empty() {
            possible.push(track.clone());
        }
        let to = if track.optional {
            &mut left_out
        } else {
            &mut refused
        };
        to.extend(against);
    }
    if !refused.is_empty() {
        return Err(refused);
    }
    if possible.is_empty() && !left_out.is_empty() {
        return Err(left_out);
    }
    Ok(Prepared {
        faults: Faults(possible),
        capabilities,
        left_out,
    })
}

/// The faults that can be confined to one container, without affecting the rest of its host.
const IN_CONTAINERS: &[Kind] = &[
    Kind::Partition,
    Kind::Packets,
    Kind::Kill,
    Kind::Pause,
    Kind::Terminate,
    Kind::CrashLoop,
];

/// The faults for a system that the user's own supervisor runs. They need neither its data nor a say in how it is started.
const SUPERVISED: &[Kind] = &[
    Kind::Partition,
    Kind::Packets,
    Kind::Wan,
    Kind::Pause,
    Kind::Kill,
    Kind::WrongClock,
];

/// The faults that cannot tell the nodes of one host apart.
const OF_HOSTS: &[Kind] = &[
    Kind::Power,
    Kind::Cpu,
    Kind::Memory,
    Kind::Fill,
    Kind::Wan,
    Kind::Upgrade,
];

fn words(kinds: &[Kind]) -> String {
    let words: Vec<&str> = kinds.iter().map(|kind| kind.word()).collect();
    words.join(", ")
}

/// The context in which one fault checks whether it is possible. It also collects the refusals of that fault.
pub struct Case<'a> {
    /// The nodes.
    pub cluster: &'a Cluster,
    /// The system that runs on them.
    pub system: &'a dyn System,
    /// The capabilities that were found so far. Checks add to them.
    pub capabilities: &'a mut Capabilities,
    kind: Kind,
    exe: &'a Path,
    refused: Vec<Refusal>,
}

impl Case<'_> {
    /// Runs the check of a fault of this kind, and returns its refusals.
    pub(crate) fn examine(
        kind: Kind,
        cluster: &Cluster,
        system: &dyn System,
        capabilities: &mut Capabilities,
        exe: &Path,
        check: &dyn Fn(&mut Case<'_>),
    ) -> Vec<Refusal> {
        let mut case = Case {
            kind,
            cluster,
            system,
            capabilities,
            exe,
            refused: Vec::new(),
        };
        match case.strikes_machine() {
            true => case.refuse(
                "it would affect the whole machine that hosts the containers",
                format!(
                    "use {}; or run the image in a lab, which has every fault: --compose FILE --lab 3",
                    words(IN_CONTAINERS)
                ),
            ),
            false if system.is_supervised() && !SUPERVISED.contains(&kind) => case.refuse(
                format!("schism did not start {}", system.name()),
                format!("use {}", words(SUPERVISED)),
            ),
            false if OF_HOSTS.contains(&kind) && case.refuses_shared_hosts() => {}
            false if case.refuses_for_containers() => {}
            false => check(&mut case),
        }
        case.refused
    }

    /// Returns whether this fault would reach beyond a node's container and affect the whole host.
    fn strikes_machine(&self) -> bool {
        let container = |node: &Node| self.cluster.remote(&node.name).container().is_some();
        !IN_CONTAINERS.contains(&self.kind) && self.cluster.nodes().iter().any(container)
    }

    /// Refuses the fault if the container of a node objects to it, and returns whether one does.
    fn refuses_for_containers(&mut self) -> bool {
        let (cluster, fault) = (self.cluster, self.kind.word());
        let of = |node: &Node| cluster.remote(&node.name).container()?.objection(fault);
        let found = cluster.nodes().iter().find_map(of);
        if let Some(it) = found {
            self.refuse(&it.why, &it.instead);
        }
        found.is_some()
    }

    /// Refuses the fault if two nodes share a host, and returns whether they do.
    pub(crate) fn refuses_shared_hosts(&mut self) -> bool {
        let cluster = self.cluster;
        let pair = cluster
            .nodes()
            .iter()
            .find_map(|it| Some((hosts::first_on_host(cluster, it)?, it)));
        let pair = pair.filter(|_| self.system.net().is_none());
        if let Some((one, other)) = pair {
            self.refuse(
                format!("it acts on a whole host, and {one} shares one with {other}"),
                "give each node a host of its own, or use a lab",
            );
        }
        pair.is_some()
    }

    /// Refuses this fault, with the reason and advice.
    pub(crate) fn refuse(&mut self, why: impl Into<String>, instead: impl Into<String>) {
        self.refused.push(Refusal {
            fault: self.kind,
            why: why.into(),
            instead: instead.into(),
        });
    }

    /// Makes sure that every node can run schism, and copies the executable to nodes that do not have it.
    pub(crate) fn helper(&mut self) {
        let mut lacking = self.cluster.nodes().to_vec();
        lacking.retain(|node| !self.capabilities.helper.contains_key(&node.name));
        let (program, uploads) = (Program::at(self.exe), &self.capabilities.uploads);
        // The later nodes of a host find the program in its cache.
        let is_first = |node: &Node| hosts::first_on_host(self.cluster, node).is_none();
        lacking.sort_by_key(|it| !is_first(it));
        let (first, later) = lacking.split_at(lacking.partition_point(is_first));
        let place = |nodes: &[Node]| {
            at_once(nodes, |node| {
                upload::place(self.cluster, node, &program, uploads)
            })
        };
        let placed = [place(first), place(later)].concat();
        for (node, placed) in lacking.iter().zip(placed) {
            match placed {
                Ok(path) => {
                    self.capabilities.helper.insert(node.name.clone(), path);
                }
                Err(unfit) => self.refuse(
                    format!("{node} cannot run schism: {}", unfit.why()),
                    unfit.instead(),
                ),
            }
        }
    }

    /// Refuses partition shapes that this cluster does not allow.
    pub(crate) fn shapes(&mut self, at: &[Shape]) {
        let size = self.cluster.nodes().len();
        for shape in at {
            match shape {
                Shape::Minority if size < 3 => self.refuse(
                    format!("{size} nodes have no minority"),
                    "use three nodes, or `at: one`",
                ),
                Shape::Bridge if size < 3 => self.refuse(
                    format!("a bridge needs three nodes, and there are {size}"),
                    "use `at: one`",
                ),
                Shape::Ring if size < 4 => self.refuse(
                    format!("a ring of majorities needs four nodes, and there are {size}"),
                    "use `at: one` or `at: halves`",
                ),
                Shape::Leader => self.leader(),
                Shape::Nodes(names) => {
                    self.names(names, Shape::words());
                    if self.cluster.nodes().iter().all(|n| names.contains(&n.name)) {
                        self.refuse(
                            "a partition needs a node on its other side",
                            "name only the nodes of one side",
                        );
                    }
                }
                _ => {}
            }
        }
    }

    /// Refuses the fault if the system's processes cannot be controlled, or if `at` asks for nodes that do not exist.
    pub(crate) fn processes(&mut self, at: &[Aim]) {
        match self.system.processes() {
            None => self.refuse(
                format!(
                    "the processes of {} cannot be controlled from here",
                    self.system.name()
                ),
                "let schism start the system itself, or use partition",
            ),
            Some(processes) => {
                let root = |node: &Node| {
                    [processes.kill(node), processes.start(node)]
                        .iter()
                        .any(|c| c.root)
                };
                if self.cluster.nodes().iter().any(root) {
                    self.root();
                }
            }
        }
        self.aims(at);
    }

    /// Refuses the fault if a node has no pid file that identifies the system's process.
    pub(crate) fn pid_files(&mut self) {
        let nodes = self.cluster.nodes();
        let missing = |processes: &dyn control::Processes| {
            nodes.iter().any(|node| processes.pid_file(node).is_none())
        };
        if self.system.processes().is_some_and(missing) {
            self.refuse(
                format!(
                    "{} does not say which processes on a node are its own",
                    self.system.name()
                ),
                "use kill and pause",
            );
        }
    }

    /// Refuses the fault if the system does not say where its data is.
    pub(crate) fn data_files(&mut self) {
        if self.system.data_files().is_none() {
            self.refuse(
                format!("{} does not say where its data is", self.system.name()),
                "use a target that keeps its data in directories of its own",
            );
        }
    }

    /// Refuses the fault if schism cannot administer the system, or if a node lacks one of the administration programs.
    pub(crate) fn administration(&mut self) {
        let Some(administration) = self.system.administration() else {
            self.refuse(
                format!(
                    "schism does not know how to administer {}",
                    self.system.name()
                ),
                "use a target that has administration commands",
            );
            return;
        };
        let look = r#"for p; do command -v "$p" >/dev/null || { echo "there is no $p" >&2; exit 1; }; done"#;
        let look = Command::script(look, administration.programs().iter().copied()).idempotent();
        let nodes = self.cluster.nodes();
        let answers = self.cluster.on_each(nodes, |_, remote| remote.exec(&look));
        for (node, answer) in nodes.iter().zip(answers) {
            let why = match answer {
                Ok(output) if output.success() => continue,
                Ok(output) => output.complaint(),
                Err(error) => error.to_string(),
            };
            self.refuse(
                format!("{node}: {why}"),
                "install the missing program on that node",
            );
        }
    }

    /// Refuses the fault if a node cannot mount schism's FUSE filesystem over the data directories of the system under test.
    pub(crate) fn fuse(&mut self) {
        self.data_files();
        self.helper();
        let helpers = self.capabilities.helper.clone();
        let nodes = self.cluster.nodes();
        let answers = self.cluster.on_each(nodes, |node, remote| {
            let Some(helper) = helpers.get(&node.name) else {
                return Ok(None);
            };
            let check = Command::new([helper, "node", "fuse", "check"]);
            let output =
                remote.exec(&check.root().idempotent().deadline(Duration::from_secs(10)))?;
            Ok((!output.success()).then(|| format!("{node}: {}", output.complaint())))
        });
        for answer in answers {
            let why = match answer {
                Ok(None) => continue,
                Ok(Some(why)) => why,
                Err(error) => error.to_string(),
            };
            self.refuse(
                why,
                "use nodes with /dev/fuse (`modprobe fuse`; containers need the device and CAP_SYS_ADMIN), or kill and corrupt",
            );
        }
    }

    /// Refuses the fault if `at` asks for nodes that do not exist: an unknown name, a minority in a cluster of one or two nodes,
    /// or the leader of a system that reports no leader.
    pub(crate) fn aims(&mut self, at: &[Aim]) {
        let size = self.cluster.nodes().len();
        for aim in at {
            match aim {
                Aim::Minority if size < 3 => self.refuse(
                    format!("{size} nodes have no minority"),
                    "use three nodes, or `at: one`",
                ),
                Aim::Leader => self.leader(),
                Aim::Nodes(names) => self.names(names, Aim::words()),
                _ => {}
            }
        }
    }

    /// Refuses the fault unless schism can become root on every node.
    pub(crate) fn root(&mut self) {
        let nothing = Command::new(["true"])
            .root()
            .idempotent()
            .deadline(Duration::from_secs(10));
        let nodes = self.cluster.nodes();
        for answer in self
            .cluster
            .on_each(nodes, |_, remote| remote.run(&nothing))
        {
            if let Err(error) = answer {
                self.refuse(
                    error.to_string(),
                    "log in as root, or give the user passwordless sudo",
                );
            }
        }
    }

    fn leader(&mut self) {
        if self.system.primaries().is_none() {
            self.refuse(
                format!("{} does not report a leader", self.system.name()),
                "use `at: one`",
            );
        }
    }

    /// Refuses names that do not belong to any node. An unknown name may also be a mistyped keyword, such as `minority`, so the
    /// advice lists the keywords in `words`.
    fn names<P>(&mut self, names: &[String], words: &[(&'static str, P)]) {
        let (scopes, text) = (Scopes::of(self.cluster, self.system), names.join("+"));
        let words = Vec::from_iter(words.iter().map(|(word, _)| *word));
        let has_ends = matches!(
            self.kind,
            Kind::Partition | Kind::Packets | Kind::Maintenance
        );
        if text.matches(BETWEEN).count() > usize::from(has_ends) {
            self.refuse(
                format!("{text:?} has too many ends"),
                format!("use one {BETWEEN}, and only for partition, packets and maintenance"),
            );
        } else if let Err(why) = scopes.check(&text, &words) {
            self.refuse(
                why,
                format!(
                    "use {}, or one of {}",
                    words.join(", "),
                    scopes.names().join(", ")
                ),
            );
        }
    }

    /// Finds the nodes' packet filters, unless this is already done.
    pub(crate) fn packet_filter(&mut self) {
        if self.capabilities.net.is_some() {
            return;
        }
        match net::detect(self.cluster, PROBE_PORT) {
            Ok(mut filter) => {
                for (why, instead) in filter.find_open_ports(self.cluster, self.system) {
                    self.refuse(why, instead);
                }
                self.capabilities.net = Some(Arc::new(filter));
            }
            Err(none) => {
                for NoFilter { node, why, instead } in none {
                    self.refuse(format!("{node}: {why}"), instead);
                }
            }
        }
    }

    /// Finds a traffic shaper for the nodes, unless this is already done.
    pub(crate) fn shaper(&mut self) {
        if self.capabilities.shaper.is_some() {
            return;
        }
        if self.system.net().is_some_and(|net| net.slows()) {
            return;
        }
        if self.system.net().is_some() {
            self.refuse(
                "the nodes share the network of this machine, which schism does not modify",
                "use nodes with networks of their own: a lab, or machines",
            );
            return;
        }
        let before = self.refused.len();
        self.root();
        self.helper();
        if self.refused.len() > before {
            return;
        }
        match net::detect_shaper(self.cluster, self.system, &self.capabilities.helper) {
            Ok(shaper) => self.capabilities.shaper = Some(Arc::new(shaper)),
            Err(none) => {
                for NoFilter { node, why, instead } in none {
                    self.refuse(format!("{node}: {why}"), instead);
                }
            }
        }
    }
}
