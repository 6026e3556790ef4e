//! Lets a run use containers as its nodes. Schism installs and configures nothing in them. Clients use the system that already
//! runs there, and faults act on the containers. Only [`lab`] differs: it runs their images without an engine.

mod claims;
mod compose;
mod compose_files;
mod engine;
mod hooks;
mod inspect;
mod irreversible;
pub mod lab;
mod machine;
mod members;
mod own_project;
pub mod pods;
mod programs;
mod project;
mod started;
mod system;

use std::{
    collections::{BTreeMap, BTreeSet},
    path::PathBuf,
    sync::Arc,
};

use adapter::{AdapterFile, Address};
use config::{ClusterConfig, Config, NodeSource, roles, roles::Place};
use control::{Command, Container, Engine, Node};
use exit::Failure;
use output::ui::Ui;
use runner::store::RunDir;

use self::{
    claims::Claim,
    compose_files::ComposeFiles,
    inspect::{Door, Found},
    machine::Machine,
    members::{Choice, Guess, Sockets},
    pods::Pods,
    system::Engines,
};
pub use self::{compose_files::completed as compose_files, started::LeftProject};
use crate::cluster::runtime::Runtime;

/// The containers of a run.
pub struct Nodes {
    /// The containers, each with its node.
    pub containers: Vec<Container>,
    /// The port at which clients reach each container.
    pub ports: Vec<u16>,
    /// The addresses from which clients connect, as the containers see them.
    pub clients: Vec<String>,
    /// What must exist until the end of the run.
    pub held: Started,
    guess: Option<Guess>,
    /// The pods of the containers, if a Kubernetes cluster runs them.
    pub pods: Option<Arc<Pods>>,
    /// Where this machine reaches the ports of an adapter's roles, by node and port.
    pub doors: BTreeMap<(String, u16), Address>,
}

/// Dropping this removes the containers that were started for the run, and then lets other runs have the nodes.
pub struct Started {
    project: Option<started::StartedProject>,
    _claim: Claim,
}

impl Started {
    /// Records in the folder of the run what `schism heal` must remove if the run is killed.
    pub fn note_in(&self, dir: &RunDir) -> Result<(), Failure> {
        self.project.iter().try_for_each(|it| it.note_in(dir))
    }
}

impl Nodes {
    /// Returns the container engine or the Kubernetes cluster, through which faults act.
    pub fn runtime(&self) -> Arc<dyn Runtime> {
        match &self.pods {
            Some(pods) => Arc::clone(pods) as _,
            None => Arc::new(Engines {
                all: self.containers.clone(),
                guess: self.guess.clone(),
            }),
        }
    }
}

/// Returns an engine without containers, whose commands are only looked at.
pub fn stand_in(nodes: &[Node]) -> Arc<dyn Runtime> {
    let container = |it: &Node| Container::new(it.clone(), Engine::new(["false"]), &it.name, 0, 0);
    Arc::new(Engines {
        all: nodes.iter().map(container).collect(),
        guess: None,
    })
}

/// Returns the name of the container engine that a configuration uses.
fn engine_of(cluster: &ClusterConfig) -> &'static str {
    match cluster.podman.is_empty() {
        true => "docker",
        false => "podman",
    }
}

/// Checks that the container engine or Kubernetes answers. Returns the name of the command-line tool, such as `docker`. For
/// Kubernetes, also checks the configured pods and faults. `usual` is the port at which the system usually serves clients.
pub fn answers(config: &Config, usual: u16) -> Result<&'static str, Failure> {
    if let Some(pods) = &config.cluster.pods {
        return pods::answers(config, pods, usual);
    }
    let name = engine_of(&config.cluster);
    engine::find(&Machine::of(&config.cluster)?, name).map(|_| name)
}

/// Fails if clients would send a password to another machine and the configuration says nothing about TLS. Any explicit TLS
/// setting is accepted, even `off`.
pub fn guard_password(config: &Config) -> Result<(), Failure> {
    let to = match (&config.cluster.pods, &config.cluster.engine_host) {
        (Some(_), _) => "pods",
        (None, Some(at)) => &at.host,
        (None, None) if !config.cluster.nodes.is_empty() => "the hosts",
        (None, None) => return Ok(()),
    };
    let login = &config.target.login;
    let client = registry::find(&config.target.adapter).and_then(|it| it.client());
    let has_password = login.password.is_some() || client.is_some_and(|it| it.password.is_some());
    if has_password && login.tls.is_none() && !login.has_certificates() {
        return Err(Failure::usage(format!(
            "target.tls: connections to {to} leave this machine and would expose the password; set this key to `unverified` \
             to encrypt them, or to `off` to accept the risk"
        )));
    }
    Ok(())
}

/// Refuses in a dry run what is wrong with the Compose files, and faults that the nodes must not get. Only an engine of this machine
/// is asked, and it need not have the containers yet.
pub fn foresee(config: &Config, usual: u16) -> Result<(), Failure> {
    config.may_strike_its_nodes()?;
    let (cluster, machine) = (&config.cluster, Machine::Here);
    if cluster.engine_host.is_some() || cluster.pods.is_some() {
        return Ok(());
    }
    let files =
        (!cluster.compose.is_empty()).then(|| ComposeFiles::find(&machine, &cluster.compose));
    let files = files.transpose()?;
    let engine = (NodeSource::of(config) == NodeSource::Containers)
        .then(|| engine::find(&machine, engine_of(cluster)));
    let Some(Ok(engine)) = engine else {
        return Ok(());
    };
    let members = match &files {
        None => engine::inspect(
            &machine,
            &engine,
            &[&cluster.docker[..], &cluster.podman].concat(),
        )
        .unwrap_or_default(),
        Some(files) => match project::running((&machine, &engine), files, config, &|_| ())? {
            Some(all) => Choice::among(&all, usual).map_or(Vec::new(), |it| it.members),
            None => return project::plan((&machine, &engine), files, config).map(drop),
        },
    };
    let required = Vec::from_iter(
        config
            .faults
            .0
            .iter()
            .filter(|it| !it.optional)
            .map(|it| it.fault.kind()),
    );
    for found in &members {
        if let Some(it) = irreversible::objection(&machine, &engine, found)?
            && let Some(&fault) = required
                .iter()
                .find(|kind| it.faults.contains(&kind.word()))
        {
            let (why, instead) = (it.why, it.instead);
            return Err(Failure::usage(
                nemesis::Refusal {
                    fault,
                    why,
                    instead,
                }
                .to_string(),
            ));
        }
    }
    Ok(())
}

/// Returns the containers that a configuration names, unless only an engine on another host can tell.
pub fn places(cluster: &ClusterConfig) -> Result<Option<Vec<Place>>, Failure> {
    Ok(match &cluster.compose[..] {
        [] => Some(
            cluster
                .docker
                .iter()
                .chain(&cluster.podman)
                .map(|it| vec![it.clone()])
                .collect(),
        ),
        _ if cluster.engine_host.is_some() => None,
        named => Some(lab::places(&ComposeFiles::find(&Machine::Here, named)?)?),
    })
}

/// Returns the names under which the services of a Compose file on this machine are known, to each other and through their ports.
pub fn host_names(cluster: &ClusterConfig) -> Result<Vec<String>, Failure> {
    if cluster.compose.is_empty() || cluster.engine_host.is_some() {
        return Ok(Vec::new());
    }
    let own = lab::host_names(&ComposeFiles::find(&Machine::Here, &cluster.compose)?)?;
    Ok([own, vec!["localhost".to_owned()]].concat())
}

/// Returns the port inside a container that these Compose files publish as this port, if they do.
pub fn port_behind(named: &[PathBuf], published: u16) -> Result<Option<u16>, Failure> {
    lab::port_behind(&ComposeFiles::find(&Machine::Here, named)?, published)
}

/// Finds the containers that a configuration names. `usual` is the port at which the system usually serves clients, and `file` is its
/// adapter if that has roles.
pub fn find(
    config: &Config,
    usual: u16,
    file: Option<&AdapterFile>,
    ui: &Ui,
) -> Result<Nodes, Failure> {
    let cluster = &config.cluster;
    let machine = Machine::of(cluster)?;
    let engine = engine::find(&machine, engine_of(cluster))?;
    let (mut started, mut guess, on) = (None, None, (&machine, &engine));
    let mut choice = match &cluster.compose[..] {
        [] => {
            let wanted = [&cluster.docker[..], &cluster.podman].concat();
            Choice::named(engine::inspect(&machine, &engine, &wanted)?)
        }
        named => {
            let files = ComposeFiles::find(&machine, named)?;
            let mut all = match project::running(on, &files, config, &|it| ui.warn(it))? {
                Some(all) => all,
                None => {
                    let (all, guard) = project::start(on, &files, config, ui)?;
                    started = Some(guard);
                    all
                }
            };
            if roles::wanted(config).is_empty() {
                let choice =
                    project::members(on, &files, (&mut all, started.is_some()), usual, ui)?;
                guess = Some(guessed(on, &all, &choice));
                choice
            } else {
                all.sort_by_key(Found::node_name);
                Choice::named(all)
            }
        }
    };
    let all = match cluster.compose.is_empty() {
        true => places(cluster)?.unwrap_or_default(),
        false => choice.members.iter().map(Found::place).collect(),
    };
    let placed = roles::place(config, &all)?;
    if !placed.is_empty() {
        choice = Choice::named(
            placed
                .iter()
                .map(|it| choice.members[it.1].clone())
                .collect(),
        );
    }
    let names = Vec::from_iter(
        choice
            .members
            .iter()
            .map(|it| format!("the container {}", it.name())),
    );
    let claimed = Vec::from_iter(
        choice
            .members
            .iter()
            .zip(&names)
            .map(|it| (it.0.id.as_str(), it.1.as_str())),
    );
    let began = started.is_none().then(|| machine.now()).transpose()?;
    let mut nodes = Nodes {
        guess,
        doors: BTreeMap::new(),
        containers: Vec::new(),
        ports: Vec::new(),
        clients: Vec::new(),
        held: Started {
            _claim: Claim::on_engine(&machine, &claimed, cluster.lease.0)?,
            project: started,
        },
        pods: None,
    };
    let mut clients = match &machine {
        Machine::Here => BTreeSet::new(),
        Machine::Host { clients, .. } => clients.iter().cloned().collect(),
    };
    for (at, found) in choice.members.iter().enumerate() {
        let name = placed
            .get(at)
            .map_or_else(|| found.node_name(), |it| it.0.clone());
        let door = |port| {
            usable(&machine, found, port)
                .map_err(|why| Failure::usage(format!("the container {}: {why}", found.name())))
        };
        let own = file.map(|it| it.ports_of(&name));
        for inside in own.into_iter().flat_map(<[u16; 2]>::from) {
            let Door { host, port, .. } = door(Ok(inside))?;
            nodes
                .doors
                .insert((name.clone(), inside), Address { host, port });
        }
        let Door { host, port, inside } =
            door(own.map_or_else(|| choice.port(found, usual), |it| Ok(it.0)))?;
        ui.note(&format!(
            "{name} is the container {}, which listens on {host}:{port}",
            found.name()
        ));
        let node = Node::new(name, host);
        let container = Container::new(node, engine.clone(), &found.id, port, inside);
        let mut container = container
            .restarted_before(found.restart_count)
            .running_since(&found.state.started_at);
        // Only the user's own containers have a past, and something to lose.
        if let Some(began) = &began {
            if !cluster.compose.is_empty() {
                project::has_latest_image(&machine, &engine, found)?;
            }
            container = container
                .logged_from(began)
                .objecting(irreversible::objection(&machine, &engine, found)?);
        }
        let nothing = Command::new(["true"]);
        if !machine.exec(&container.within(nothing))?.success() {
            return Err(Failure::usage(format!(
                "the processes of the container {} are not on {machine}; run schism on the container's host, \
                 or name that host with --engine-host",
                found.name()
            )));
        }
        nodes.containers.push(container);
        nodes.ports.push(port);
        clients.extend(found.gateways().map(str::to_owned));
    }
    if nodes.containers.is_empty() {
        return Err(Failure::usage("the Compose file has no containers"));
    }
    nodes.clients = clients.into_iter().collect();
    Ok(nodes)
}

/// Returns what is needed to confirm a choice among `all` containers of a Compose file.
fn guessed((machine, engine): (&Machine, &Engine), all: &[Found], choice: &Choice) -> Guess {
    let look = |it: &Found| {
        let container = Container::new(Node::new(it.name(), ""), engine.clone(), &it.id, 0, 0);
        (machine.remote(), container.within(Sockets::list()))
    };
    Guess {
        peers: all
            .iter()
            .map(|it| it.peer(choice.members.iter().any(|member| member.id == it.id)))
            .collect(),
        looks: all.iter().map(look).collect(),
        advice: "Name the members: with --lab and --members, or as running containers with --docker",
    }
}

/// Returns the host and port at which clients reach a container. An error says why the container cannot be a node.
fn usable(machine: &Machine, found: &Found, port: Result<u16, String>) -> Result<Door, String> {
    if found.state.status != "running" {
        return Err(format!(
            "it is not running ({}); start it first",
            found.state.status
        ));
    }
    if found.shares_network() {
        return Err(
            "it has no network of its own, so it cannot be isolated; remove `network_mode` to give it one"
                .to_owned(),
        );
    }
    let port = port?;
    match machine {
        Machine::Here => found.door(port),
        Machine::Host { remote, .. } => found.door_at(&remote.node().address, port),
    }
}
