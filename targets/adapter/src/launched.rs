//! Starts a database on the nodes of a cluster, as the adapter's file says.

use std::{
    collections::BTreeMap,
    sync::{
        Arc, OnceLock,
        atomic::{AtomicBool, Ordering},
    },
    time::{Duration, Instant},
};

use control::{
    Administration, Chore, Cluster, Command, Daemon, Daemons, DataFiles, Digest, Error, Excuse,
    Membership, Node, Primaries, Processes, Remote, RemoteExt, Replicas, System, Upgrades,
};
use image::Image;
use kit::Release;

use crate::{
    AdapterFile, Address, Launch, Offers, borrowed::Original, health, launch::Signal,
    operations::Changes, plan::Plan, primary::Asking, rules::Condition, system::serving,
};

/// The time limit for a node to answer the HTTP request of `primary`.
const CLAIM: Duration = Duration::from_secs(1);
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
    plans: BTreeMap<String, Plan>,
    /// The image that `launch.image` starts, once it is needed. It is `None` if it cannot be had; the start then says why.
    image: OnceLock<Option<Image>>,
    offers: Offers,
    /// What asks each node whether it serves, if the file names a `client`.
    askers: Vec<Original>,
    /// Whether the cluster has been started, but has not yet been healthy.
    is_new: Arc<AtomicBool>,
}

impl Launched {
    /// Describes a database on these nodes, like [`on`](Self::on), but without the reason for a refusal.
    pub fn new(file: Arc<AdapterFile>, nodes: Vec<Node>) -> Option<Self> {
        Self::on(file, nodes).ok()
    }

    /// Describes a database on these nodes, without starting it. An error says why the file cannot start these nodes.
    pub fn on(file: Arc<AdapterFile>, nodes: Vec<Node>) -> Result<Self, String> {
        let name = &file.name;
        let (Some(launch), Some(release)) = (file.launch.clone(), file.release().cloned()) else {
            return Err(format!(
                "{name} does not say how to start a node. Add `launch: {{ command: \"{name} --listen {{address}}:{{port}}\" }}` to its \
                 file, or run without a cluster and without faults, against nodes that are already running. The program of a library needs only {{data}} \
                 among its words in `stdio`",
            ));
        };
        let mut plans = BTreeMap::new();
        for node in &nodes {
            let plan = Plan::of(&file, (&launch, &release), node, &nodes);
            let plan = plan.map_err(|why| format!("{name}, for {node}: {why}"))?;
            plans.insert(node.name.clone(), plan);
        }
        Ok(Self {
            file,
            launch,
            release,
            nodes,
            plans,
            image: OnceLock::new(),
            offers: Offers::default(),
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

    /// Returns the optional features of the adapter. They are known once the database is healthy.
    pub fn offers(&self) -> Offers {
        self.offers.clone()
    }

    /// Returns the program that starts a node.
    pub fn program(&self) -> String {
        String::from_iter(self.plan(&self.nodes[0]).command.first().cloned())
    }

    /// Returns whether the nodes must have the [`program`](Self::program) before a run, because nothing in the run can bring it.
    pub fn needs_program(&self) -> bool {
        let brings = |plan: &Plan| !plan.shipment.is_empty() || !plan.setup.is_empty();
        self.release.is_usual() && !self.file.is_library() && !self.plans.values().any(brings)
    }

    /// Returns the address at which each node serves.
    pub fn addresses(&self) -> BTreeMap<String, Address> {
        let at = |node: &Node| Address {
            host: node.address.clone(),
            port: self.file.port,
        };
        self.nodes.iter().map(|n| (n.name.clone(), at(n))).collect()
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
        for log in std::iter::once(&plan.daemon.log).chain(&plan.logs) {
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
            if Instant::now() >= deadline {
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
            serving(
                &self.file,
                &self.addresses(),
                (patience, within),
                &self.offers,
            )
        })
    }

    /// Removes all that a run has put on the nodes.
    fn clear(&self, cluster: &Cluster) -> Result<(), Error> {
        const REMOVE: &str = r#"for log; do [ ! -f "$log" ] || rm -f -- "$log" || exit; done"#;
        kit::clear(cluster, self, &self.nodes)?;
        if !self.launch.logs.is_empty() {
            cluster.on_all(&self.nodes, |node, remote| {
                remote.run(
                    &Command::script(REMOVE, &self.plan(node).logs)
                        .root()
                        .idempotent(),
                )
            })?;
        }
        self.release.clear(cluster)
    }

    fn leaders_over_http(&self, path: &str, port: u16, when: &Condition) -> Vec<bool> {
        let http = kit::http::client(CLAIM).timeout(CLAIM).build();
        let http = http.expect("building an HTTP client without TLS cannot fail");
        let leads = async |node: &Node| {
            let host = node.address.clone();
            let url = format!("http://{}{path}", Address { host, port });
            match http.get(url).send().await {
                Ok(answer) => when.holds_in(&answer.text().await.unwrap_or_default()),
                Err(_) => false,
            }
        };
        kit::block_on(futures::future::join_all(self.nodes.iter().map(leads)))
    }
}

/// Runs one of the user's scripts. An error calls it `name`, and has the end of its output.
fn step(remote: &dyn Remote, command: &Command, name: &str) -> Result<(), Error> {
    let reason = match remote.exec(command) {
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
            let make = Command::new(["mkdir", "-p", plan.data.as_str()]);
            remote.run(&make.root().idempotent())?;
            plan.shipment.send(remote, &plan.daemon.directory)
        })?;
        self.release.prepare(cluster)?;
        cluster.on_all(&self.nodes, |node, remote| {
            let mut create = self.plan(node).create.iter();
            create.try_for_each(|it| step(remote, it, "creating the volumes"))?;
            let mut steps = (1..).zip(&self.plan(node).setup);
            steps.try_for_each(|(n, it)| step(remote, it, &format!("step {n} of `launch.setup`")))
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
        let first = &self.nodes[0];
        let remote = &**cluster.remote(&first.name);
        let mut steps = (1..).zip(&self.plan(first).bootstrap);
        let formed = steps.try_for_each(|(n, it)| {
            let name = format!("step {n} of `launch.bootstrap`");
            self.until(cluster, deadline, || step(remote, it, &name))
        });
        let healthy = formed.and_then(|()| self.await_nodes(cluster, deadline, within));
        self.is_new.store(false, Ordering::Relaxed);
        healthy.map_err(|error| self.explained(cluster, error))
    }

    fn stop(&self, cluster: &Cluster) -> Result<(), Error> {
        self.clear(cluster)
    }

    fn client_port(&self, _: &Node) -> u16 {
        self.file.port
    }

    fn processes(&self) -> Option<&dyn Processes> {
        Some(self)
    }

    fn primaries(&self) -> Option<&dyn Primaries> {
        self.file.primary.as_ref().map(|_| self as _)
    }

    fn data_files(&self) -> Option<&dyn DataFiles> {
        let has_volumes = || self.image().is_some_and(|it| !it.volumes().is_empty());
        (self.launch.keeps_data() || has_volumes()).then_some(self as _)
    }

    fn administration(&self) -> Option<&dyn Administration> {
        let all = &self.file.operations;
        let any = !all.chores.is_empty() || all.membership.is_some() || all.move_leader.is_some();
        any.then_some(self as _)
    }

    fn membership(&self) -> Option<&dyn Membership> {
        self.file.operations.membership.as_ref().map(|_| self as _)
    }

    fn upgrades(&self) -> Option<&dyn Upgrades> {
        self.release.upgrades()
    }

    fn log_files(&self, node: &Node) -> Vec<String> {
        let plan = self.plan(node);
        [std::slice::from_ref(&plan.daemon.log), &plan.logs].concat()
    }

    fn replicas(&self) -> Option<&dyn Replicas> {
        self.file.health.digest.as_ref().map(|_| self as _)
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
        let each = cluster.on_each(&self.nodes, |node, remote| match &self.plan(node).digest {
            Some(digest) => remote.run(digest),
            None => Ok(control::Output::default()),
        });
        health::digests(&self.nodes, each)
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
        let claims = match self.file.primary.as_ref().map(|primary| &primary.0) {
            Some(Asking::Http { path, port, when }) => {
                self.leaders_over_http(path, port.unwrap_or(self.file.port), when)
            }
            Some(Asking::Command(_)) | None => {
                let each = cluster.on_each(&self.nodes, |node, remote| {
                    let leads = self.plan(node).leads.as_ref();
                    Ok(leads.is_some_and(|leads| remote.run(leads).is_ok()))
                });
                each.into_iter().map(|it| it.unwrap_or(false)).collect()
            }
        };
        let leaders = self.nodes.iter().zip(claims).filter(|(_, leads)| *leads);
        Ok(leaders.map(|(node, _)| node.clone()).collect())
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
}

impl Membership for Launched {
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
