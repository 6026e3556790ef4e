//! Starts a database on the nodes of a cluster, as the adapter's file says.

use std::{
    collections::BTreeMap,
    sync::{
        Arc, OnceLock,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    time::{Duration, Instant},
};

use control::{
    Administration, Chore, Cluster, Command, Daemon, Daemons, DataFiles, Digest, Error, Excuse,
    Layout, Membership, Node, Owners, Primaries, Remote, RemoteExt, Replicas, System, Upgrades,
};
use image::Image;
use kit::Release;

use crate::{
    AdapterFile, Address, Launch,
    driver_ref::Original,
    health,
    launch::Signal,
    operations::Changes,
    plan::Plan,
    primary::{self, Asking},
    system::serving,
};

/// The pause between two attempts of a step that waits for the cluster.
const PAUSE: Duration = Duration::from_millis(300);
/// The number of lines of a log that are shown if a node does not start.
const LAST_LINES: &str = "10";

/// A database that schism starts on the nodes of a cluster.
#[derive(Debug, Clone)]
pub struct Launched {
    file: Arc<AdapterFile>,
    launch: Launch,
    release: Release,
    nodes: Vec<Node>,
    layout: Layout,
    /// The name of the run's data.
    space: String,
    plans: BTreeMap<String, Plan>,
    /// The addresses that clients call in place of the nodes' own, by the name of the node.
    forwarded: BTreeMap<String, Address>,
    /// The image that `launch.image` starts, once it is needed. It is `None` if it cannot be had; the start then says why.
    image: OnceLock<Option<Image>>,
    /// What asks each node whether it serves, if the file names a `client`.
    askers: Vec<Original>,
    /// Whether the cluster has been started, but has not yet been healthy.
    is_new: Arc<AtomicBool>,
}

impl Launched {
    /// Describes a database on these nodes, without starting it. An error says why the file cannot start these nodes.
    pub fn on(file: Arc<AdapterFile>, nodes: Vec<Node>) -> Result<Self, String> {
        let name = &file.name;
        let (Some(launch), Some(release)) = (file.launch.clone(), file.release().cloned()) else {
            return Err(format!(
                "{name} does not say how to start a node. Add `launch: {{ command: \"{name} --listen {{address}}:{{port}}\" }}` to its \
                 file, name its images with --compose FILE beside --lab, or run without a cluster and without faults, against nodes that are already running. The program of a library needs only {{data}} \
                 among its words in `stdio`",
            ));
        };
        let (layout, mut plans) = (file.layout(), BTreeMap::new());
        let fits = layout.nodes().iter().eq(nodes.iter().map(|it| &it.name));
        if !(fits || layout.is_empty() || nodes.is_empty()) {
            return Err(format!(
                "the roles of {name} need the nodes {}",
                layout.nodes().join(" ")
            ));
        }
        for node in &nodes {
            let plan = Plan::of(&file, &release, node, &nodes);
            let plan = plan.map_err(|why| format!("{name}, for {node}: {why}"))?;
            plans.insert(node.name.clone(), plan);
        }
        Ok(Self {
            file,
            launch,
            release,
            nodes,
            plans,
            layout,
            space: String::new(),
            forwarded: BTreeMap::new(),
            image: OnceLock::new(),
            askers: Vec::new(),
            is_new: Arc::default(),
        })
    }

    /// Takes the health of these systems, which are attached to the nodes, for that of the nodes.
    #[must_use]
    pub fn asking(mut self, each: Vec<Arc<dyn System>>) -> Self {
        self.askers = each.into_iter().map(Original).collect();
        self
    }

    /// Sends the clients to these addresses, such as forwarded ports: one for each node that serves clients, or none.
    #[must_use]
    pub fn called_at(mut self, at: impl IntoIterator<Item = Address>) -> Self {
        let names = self.nodes.iter().map(|it| it.name.clone());
        let names = names.filter(|it| self.layout.serves_clients(it));
        self.forwarded = names.zip(at).collect();
        self
    }

    /// Names the run's data, for the script `owner`.
    #[must_use]
    pub fn in_space(mut self, name: &str) -> Self {
        name.clone_into(&mut self.space);
        self
    }

    /// Returns the program that starts this node.
    pub fn program_of(&self, node: &Node) -> String {
        String::from_iter(self.plan(node).command.first().cloned())
    }

    /// Returns whether the nodes must have the [program](Self::program_of) before a run, because nothing in the run can bring it.
    pub fn needs_program(&self) -> bool {
        let brings = |plan: &Plan| !plan.shipment.is_empty() || !plan.setup.is_empty();
        self.release.is_usual() && !self.file.is_library() && !self.plans.values().any(brings)
    }

    /// Returns the address of each node that serves clients.
    pub fn addresses(&self) -> BTreeMap<String, Address> {
        self.nodes
            .iter()
            .filter(|it| self.layout.serves_clients(&it.name))
            .map(|n| (n.name.clone(), self.called(n, self.plan(n).port)))
            .collect()
    }

    /// Returns where this machine reaches a port of a node.
    fn called(&self, node: &Node, port: u16) -> Address {
        match self.forwarded.get(&node.name) {
            Some(at) if port == self.plan(node).port => at.clone(),
            _ => Address {
                host: node.address.clone(),
                port,
            },
        }
    }

    fn plan(&self, node: &Node) -> &Plan {
        &self.plans[&node.name]
    }

    fn image(&self) -> Option<&Image> {
        let get = || {
            self.launch
                .image
                .as_ref()
                .and_then(|_| self.release.image()?.ok())
        };
        self.image.get_or_init(get).as_ref()
    }

    fn changes(&self, node: &Node) -> &Changes {
        let changes = self.plan(node).changes.as_ref();
        changes.expect("only a file with `membership` offers this capability")
    }

    /// Adds the node's command and the end of its logs to the error of a new cluster.
    fn explained(&self, cluster: &Cluster, error: Error) -> Error {
        let node = error.node().to_owned();
        let Some(plan) = self.plans.get(&node) else {
            return error;
        };
        let (what, mut reason) = match error {
            Error::Io { what, reason, .. } => (what, reason),
            // The command is one of schism's scripts. The first line of its complaint says what happened, and the log follows.
            Error::Status { stderr, .. } => {
                let first = stderr.lines().next().unwrap_or_default();
                let first = first.trim_end_matches("its log ends with:");
                let first = first.trim_end_matches("Its log ends with:");
                let what = format!("{} did not start", self.file.name);
                (what, first.trim_end_matches([' ', ';']).to_owned())
            }
            other => return other,
        };
        let command = control::quote(&plan.command).unwrap_or_default();
        reason.extend(self.image().map(|it| format!("\nimage: {it}")));
        reason.extend((!command.is_empty()).then(|| format!("\ncommand: {command}")));
        if let Some(renew) = plan.logs.renew() {
            // If this fails, the error goes without those logs.
            let _ = cluster.remote(&node).run(&renew);
        }
        for log in std::iter::once(plan.daemon.log.clone()).chain(plan.logs.files()) {
            let last = Command::new(["tail", "-n", LAST_LINES, log.as_str()]).root();
            if let Ok(said) = cluster.remote(&node).run(&last.idempotent()) {
                let lines = said.text().replace('\n', "\n  ");
                reason.push_str(&format!("\n{log} ends with:\n  {lines}"));
            }
        }
        Error::Io { node, what, reason }
    }

    /// Repeats `attempt` until it succeeds or the deadline has passed. A new cluster is given up as soon as a process has ended.
    fn until(
        &self,
        cluster: &Cluster,
        deadline: Instant,
        attempt: impl Fn() -> Result<(), Error>,
    ) -> Result<(), Error> {
        loop {
            let Err(error) = attempt() else { return Ok(()) };
            if self.is_new.load(Ordering::Relaxed) {
                cluster.on_all(&self.nodes, |node, remote| {
                    match remote.run(&self.daemon(node).state())?.text().as_str() {
                        "gone" => Err(Error::Io {
                            node: node.name.clone(),
                            what: format!("{} did not start", self.file.name),
                            reason: "its process has ended".to_owned(),
                        }),
                        _ => Ok(()),
                    }
                })?;
            }
            if Instant::now() >= deadline
                || self.file.transport.is_refused()
                || control::interrupt::is_due()
            {
                return Err(error);
            }
            std::thread::sleep(PAUSE);
        }
    }

    /// Waits until each node passes `launch.healthy`, and answers through the adapter.
    fn await_nodes(
        &self,
        cluster: &Cluster,
        deadline: Instant,
        within: Duration,
    ) -> Result<(), Error> {
        self.until(cluster, deadline, || {
            cluster.on_all(&self.nodes, |node, remote| {
                let mut healthy = self.plan(node).healthy.iter();
                healthy.try_for_each(|it| step(remote, it, "`launch.healthy`"))
            })?;
            if !self.askers.is_empty() {
                return self
                    .askers
                    .iter()
                    .try_for_each(|it| it.0.await_healthy(cluster, Duration::ZERO));
            }
            let left = deadline.saturating_duration_since(Instant::now());
            let patience = match self.is_new.load(Ordering::Relaxed) {
                true => left.min(PAUSE),
                false => left,
            };
            serving(&self.file, &self.addresses(), (patience, within))
        })
    }

    /// Removes all that a run has put on the nodes.
    fn clear(&self, cluster: &Cluster) -> Result<(), Error> {
        kit::clear(cluster, self, &self.nodes)?;
        cluster.on_all(&self.nodes, |it, remote| self.plan(it).logs.remove(remote))?;
        self.release.clear(&self.hosts(cluster))
    }

    fn leaders_over_http(&self) -> Vec<bool> {
        let each = self.nodes.iter().map(|node| {
            let (plan, (usual, asked)) = (self.plan(node), self.file.ports_of(&node.name));
            // On a shared host, both ports go up alike.
            let port = asked.wrapping_add(plan.port.wrapping_sub(usual));
            (plan.primary.as_ref(), self.called(node, port))
        });
        primary::over_http(&self.file, each)
    }

    /// Returns the nodes on the host of this one.
    fn beside<'a>(&'a self, node: &'a Node) -> impl Iterator<Item = &'a Node> {
        self.nodes.iter().filter(move |it| {
            it.name == node.name || !self.layout.is_empty() && it.address == node.address
        })
    }

    /// Returns a cluster of the first node of each host.
    fn hosts(&self, cluster: &Cluster) -> Cluster {
        let is_first = |name: &str| {
            self.nodes
                .iter()
                .any(|it| it.name == name && self.beside(it).next() == Some(it))
        };
        cluster.clone().with_layout(&self.layout.keeping(is_first))
    }

    /// Returns the nodes whose plans have something.
    fn having(&self, has: impl Fn(&Plan) -> bool) -> Vec<Node> {
        self.nodes
            .iter()
            .filter(|it| has(self.plan(it)))
            .cloned()
            .collect()
    }

    /// Runs a command that prints digests on each node that has it.
    fn digested(
        &self,
        cluster: &Cluster,
        command: fn(&Plan) -> Option<&Command>,
        read: health::Reader,
    ) -> Result<Vec<Digest>, Error> {
        let nodes = self.having(|it| command(it).is_some());
        let each = cluster.on_each(&nodes, |node, remote| match command(self.plan(node)) {
            Some(command) => remote.run(command),
            None => Ok(control::Output::default()),
        });
        health::digests((&nodes, &self.layout), each, read)
    }
}

/// Runs one of the user's scripts. An error calls it `name`, and has the end of its output.
fn step(remote: &dyn Remote, command: &Command, name: &str) -> Result<(), Error> {
    /// Ends the processes that have `$1` in their environment. The end of an SSH connection does not.
    const END: &str = r#"for file in $(grep -lsF -- "$1" /proc/[0-9]*/environ); do pid=${file#/proc/}; kill "${pid%/*}"; done"#;
    static STEPS: AtomicU64 = AtomicU64::new(0);
    let (id, number) = (std::process::id(), STEPS.fetch_add(1, Ordering::Relaxed));
    let mark = format!("SCHISM_STEP={}-{id}-{number}.", control::token());
    let marked = Command {
        argv: [&["env".to_owned(), mark.clone()], &command.argv[..]].concat(),
        ..command.clone()
    };
    let reason = match remote.exec(&marked) {
        Err(Error::Interrupted { .. }) => {
            // If this fails, the script ends at its time limit.
            let _ = remote.exec(&Command::script(END, [mark]).root());
            "it was interrupted".to_owned()
        }
        Ok(out) if out.success() => return Ok(()),
        Ok(out) => {
            let said = format!("{}\n{}", out.text(), out.complaint());
            let lines = Vec::from_iter(said.trim().lines());
            let last = lines[lines.len().saturating_sub(5)..].join("\n");
            let reason = format!("exit status {}: {last}", out.status);
            reason.trim_end_matches([':', ' ']).to_owned()
        }
        Err(Error::Deadline { after, .. }) => format!("it did not finish within {after:?}"),
        Err(other) => return Err(other),
    };
    Err(Error::Io {
        node: remote.node().name.clone(),
        what: format!("{name} failed"),
        reason,
    })
}

impl System for Launched {
    fn name(&self) -> &str {
        &self.file.name
    }

    fn version(&self, cluster: &Cluster) -> Result<String, Error> {
        match self.launch.version().is_some() || self.release.is_image() {
            true => self.release.version(cluster),
            false => Err(Error::Io {
                node: self.nodes[0].name.clone(),
                what: "the version".to_owned(),
                reason: "the adapter's file names no version command (`launch: { version: mydb --version }`)".to_owned(),
            }),
        }
    }

    fn install(&self, cluster: &Cluster) -> Result<(), Error> {
        const LOOK: &str = r#"
command -v "$1" >/dev/null && exit 0
echo "there is no $1 on this node: install it there, give its full path in the adapter's file, or send it with \`launch.files\`" >&2
exit 1
"#;
        // If the start fails, the run still fetches the logs.
        cluster.on_all(&self.nodes, |it, remote| self.plan(it).logs.look(remote))?;
        if !self.needs_program() {
            return Ok(());
        }
        cluster.on_all(&self.nodes, |node, remote| {
            let program = &self.plan(node).command[0];
            remote.run(&Command::script(LOOK, [program]).root().idempotent())
        })
    }

    fn start(&self, cluster: &Cluster) -> Result<(), Error> {
        self.clear(cluster)?;
        cluster.on_all(&self.nodes, |node, remote| {
            let plan = self.plan(node);
            plan.logs.look(remote)?;
            let make = Command::new(["mkdir", "-p", plan.data.as_str()]);
            remote.run(&make.root().idempotent())?;
            plan.shipment.send(remote, &plan.daemon.directory)
        })?;
        let hosts = self.hosts(cluster);
        self.release.prepare(&hosts)?;
        // The nodes of a host take turns, because a step may install a package.
        hosts.on_all(hosts.nodes(), |first, _| {
            self.beside(first).try_for_each(|node| {
                let remote = &**cluster.remote(&node.name);
                let mut create = self.plan(node).create.iter();
                create.try_for_each(|it| step(remote, it, "creating the volumes"))?;
                let mut steps = (1..).zip(&self.plan(node).setup);
                steps.try_for_each(|(n, it)| {
                    step(remote, it, &format!("step {n} of `launch.setup`"))
                })?;
                let mut sync = self.plan(node).sync.iter();
                sync.try_for_each(|it| step(remote, it, "syncing the files of `launch.setup`"))
            })
        })?;
        self.is_new.store(true, Ordering::Relaxed);
        let started = cluster.on_all(&self.nodes, |node, remote| {
            remote.run(&self.daemon(node).start())
        });
        started.map_err(|error| self.explained(cluster, error))
    }

    fn await_healthy(&self, cluster: &Cluster, within: Duration) -> Result<(), Error> {
        let deadline = Instant::now() + within;
        if !self.is_new.load(Ordering::Relaxed) {
            return self.await_nodes(cluster, deadline, within);
        }
        let take = |node: &Node, key: &str, steps: &[Command]| {
            (1..).zip(steps).try_for_each(|(n, it)| {
                let name = format!("step {n} of `launch.{key}`");
                self.until(cluster, deadline, || {
                    step(&**cluster.remote(&node.name), it, &name)
                })
            })
        };
        // Few systems let two nodes join at once.
        let formed = cluster
            .on_all(&self.nodes, |it, _| {
                take(it, "bootstrap", &self.plan(it).bootstrap)
            })
            .and_then(|()| {
                self.nodes
                    .iter()
                    .try_for_each(|it| take(it, "started", &self.plan(it).started))
            })
            .and_then(|()| {
                self.nodes
                    .iter()
                    .try_for_each(|it| take(it, "bootstrap", &self.plan(it).forming))
            });
        let healthy = formed.and_then(|()| self.await_nodes(cluster, deadline, within));
        self.is_new.store(false, Ordering::Relaxed);
        healthy.map_err(|error| self.explained(cluster, error))
    }

    fn stop(&self, cluster: &Cluster) -> Result<(), Error> {
        self.clear(cluster)
    }

    fn called_port(&self, node: &Node) -> u16 {
        self.called(node, self.client_port(node)).port
    }

    fn client_port(&self, node: &Node) -> u16 {
        self.plans
            .get(&node.name)
            .map_or(self.file.port, |it| it.port)
    }

    fn layout(&self) -> Layout {
        self.layout.clone()
    }

    fn owners(&self) -> Option<&dyn Owners> {
        self.file.owner.as_ref().map(|_| self as _)
    }

    control::capabilities!(processes);

    fn primaries(&self) -> Option<&dyn Primaries> {
        self.plans
            .values()
            .any(|it| it.primary.is_some())
            .then_some(self as _)
    }

    fn data_files(&self) -> Option<&dyn DataFiles> {
        let has_volumes = || self.image().is_some_and(|it| !it.volumes().is_empty());
        (self
            .file
            .roles
            .launches()
            .chain([&self.launch])
            .any(Launch::keeps_data)
            || has_volumes())
        .then_some(self as _)
    }

    fn administration(&self) -> Option<&dyn Administration> {
        let any = |it: &Plan| !it.chores.is_empty() || it.changes.is_some() || !it.moves.is_empty();
        self.plans.values().any(any).then_some(self as _)
    }

    fn membership(&self) -> Option<&dyn Membership> {
        self.plans
            .values()
            .any(|it| it.changes.is_some())
            .then_some(self as _)
    }

    fn upgrades(&self) -> Option<&dyn Upgrades> {
        self.release.upgrades()
    }

    fn log_files(&self, node: &Node) -> Vec<String> {
        let plan = self.plan(node);
        [vec![plan.daemon.log.clone()], plan.logs.files()].concat()
    }

    fn renew_logs(&self, node: &Node) -> Option<Command> {
        self.plan(node).logs.renew()
    }

    fn replicas(&self) -> Option<&dyn Replicas> {
        self.plans
            .values()
            .any(|it| it.digest.is_some())
            .then_some(self as _)
    }

    fn catalogues(&self, cluster: &Cluster) -> Option<Result<Vec<Digest>, Error>> {
        let has = self.plans.values().any(|it| it.catalogue.is_some());
        has.then(|| self.digested(cluster, |it| it.catalogue.as_ref(), health::catalogue))
    }

    fn recovers_within(&self) -> Duration {
        self.file.health.recovers_within
    }

    fn excuses(&self) -> Vec<Excuse> {
        self.file.health.excuses.clone()
    }

    fn leads(&self) -> Vec<String> {
        self.file.health.leads.clone()
    }
}

impl Replicas for Launched {
    /// Runs the file's digest command on each node.
    fn digests(&self, cluster: &Cluster) -> Result<Vec<Digest>, Error> {
        self.digested(cluster, |it| it.digest.as_ref(), health::digest)
    }
}

impl Daemons for Launched {
    fn daemon(&self, node: &Node) -> Daemon {
        self.plan(node).daemon.clone()
    }

    fn bypasses_libc(&self) -> bool {
        self.launch.bypasses_libc
    }

    fn ends_by(&self) -> &str {
        let own = self.launch.stop_signal.map(Signal::name);
        own.or_else(|| self.image()?.stop_signal())
            .unwrap_or(Signal::Term.name())
    }
}

impl DataFiles for Launched {
    fn directories(&self, node: &Node) -> Vec<String> {
        vec![self.plan(node).data.clone()]
    }
}

impl Primaries for Launched {
    /// Returns the nodes that claim to be the leader. A leader that was cut off may keep its claim until it learns of a new leader.
    fn primaries(&self, cluster: &Cluster) -> Result<Vec<Node>, Error> {
        let asked = self.having(|it| it.leads.is_some());
        let each = cluster.on_each(&asked, |node, remote| {
            Ok(self
                .plan(node)
                .leads
                .as_ref()
                .is_some_and(|it| remote.run(it).is_ok()))
        });
        let mut claims = Vec::from_iter(
            asked
                .iter()
                .zip(each.into_iter().map(|it| it.unwrap_or(false))),
        );
        if self
            .plans
            .values()
            .any(|it| matches!(it.primary, Some(Asking::Http { .. })))
        {
            claims.extend(self.nodes.iter().zip(self.leaders_over_http()));
        }
        Ok(claims
            .into_iter()
            .filter(|it| it.1)
            .map(|it| it.0.clone())
            .collect())
    }
}

impl Owners for Launched {
    /// Runs the file's script on one node with clients after the other, until it names a node or a group.
    fn owners(&self, cluster: &Cluster, workload: &str, key: &str) -> Result<Vec<String>, Error> {
        let given = [
            "env".to_owned(),
            format!("key={key}"),
            format!("space={}", self.space),
            format!("workload={workload}"),
        ];
        let ask = |node: &Node, script: &Command| {
            let command = Command {
                argv: [&given[..], &script.argv].concat(),
                ..script.clone()
            };
            let said = cluster.remote(&node.name).run(&command)?.text();
            let words =
                Vec::from_iter(said.split(|c: char| !c.is_alphanumeric() && !"-_.:".contains(c)));
            let is_said = |name: &str| {
                words
                    .iter()
                    .any(|it| *it == name || it.rsplit_once(':').is_some_and(|it| it.0 == name))
            };
            let nodes = self
                .plans
                .iter()
                .filter(|(name, plan)| is_said(name) || is_said(&plan.known_as))
                .map(|it| it.0);
            let groups = self
                .layout
                .groups()
                .iter()
                .map(|it| &it.name)
                .filter(|it| is_said(it));
            Some(Vec::from_iter(nodes.chain(groups).cloned()))
                .filter(|it| !it.is_empty())
                .ok_or(Error::Io {
                    node: node.name.clone(),
                    what: "the adapter's `owner`".to_owned(),
                    reason: format!("it printed no group, node or address: {said:?}"),
                })
        };
        let mut each = self
            .nodes
            .iter()
            .filter_map(|it| Some(ask(it, self.plan(it).owner.as_ref()?)));
        let first = each.next().unwrap_or(Ok(Vec::new()));
        first.or_else(|error| each.find_map(Result::ok).ok_or(error))
    }
}

impl Administration for Launched {
    fn programs(&self) -> &[&str] {
        &[]
    }

    fn move_leader(&self, from: &Node, to: &Node) -> Option<Command> {
        self.plan(from).moves.get(&to.name).cloned()
    }

    fn leads(&self, node: &Node) -> Option<Command> {
        const SAY: &str = r#"if "$@" >&2; then echo leads; else echo follows; fi"#;
        let leads = self.plan(node).leads.as_ref()?;
        Some(Command::script(SAY, &leads.argv).root().idempotent())
    }

    fn chores(&self, node: &Node) -> Vec<Chore> {
        self.plan(node).chores.clone()
    }

    fn undo(&self, node: &Node, chore: &Chore) -> Option<Command> {
        let mut all = self.plan(node).undos.iter();
        all.find(|it| it.0 == *chore).map(|it| it.1.clone())
    }

    fn chore_to(&self, name: &str, from: &Node, to: &Node) -> Option<Chore> {
        self.plan(from)
            .chores_to
            .get(&(name.to_owned(), to.name.clone()))
            .cloned()
    }
}

impl Membership for Launched {
    fn can_leave(&self, member: &Node) -> bool {
        self.plan(member).changes.is_some()
    }

    fn remove(&self, member: &Node, _: &[Node]) -> Command {
        self.changes(member).remove.clone()
    }

    fn add(&self, member: &Node, _: &[Node]) -> Command {
        self.changes(member).add.clone()
    }

    fn join(&self, member: &Node) -> Command {
        self.changes(member).join.clone()
    }

    fn members(&self, member: &Node, _: &[Node]) -> Command {
        self.changes(member).members.clone()
    }
}
