//! Lets a run use containers as its nodes. Schism installs and configures nothing in them. Clients use the system that already
//! runs there, and faults act on the containers. Only [`lab`] differs: it runs their images without an engine.

mod compose_files;
mod engine;
mod inspect;
pub(crate) mod lab;
mod machine;
mod members;
pub(crate) mod pods;
mod programs;
mod project;
mod system;

use std::{
    collections::{BTreeMap, BTreeSet},
    path::PathBuf,
    sync::Arc,
};

use adapter::{AdapterFile, Address};
use control::{Command, Container, Node};
use subject::exit::Failure;

pub(crate) use self::project::Started;
use self::{
    compose_files::ComposeFiles,
    inspect::{Door, Found},
    machine::Machine,
    members::Choice,
    pods::Pods,
    system::Engines,
};
use crate::{
    cluster::housed::Housing,
    config::{
        ClusterConfig, Config,
        roles::{self, Place},
    },
    output::ui::Ui,
};

/// The containers of a run.
pub(crate) struct Nodes {
    /// The containers, each with its node.
    pub(crate) containers: Vec<Container>,
    /// The port at which clients reach each container.
    pub(crate) ports: Vec<u16>,
    /// The addresses from which clients connect, as the containers see them.
    pub(crate) clients: Vec<String>,
    /// A guard that stops the containers when it is dropped. It exists only if the containers were started for the run.
    pub(crate) started: Option<Started>,
    /// The pods of the containers, if a Kubernetes cluster runs them.
    pub(crate) pods: Option<Arc<Pods>>,
    /// Where this machine reaches the ports of an adapter's roles, by node and port.
    pub(crate) doors: BTreeMap<(String, u16), Address>,
}

impl Nodes {
    /// Returns the container engine or the Kubernetes cluster, through which faults act.
    pub(crate) fn housing(&self) -> Arc<dyn Housing> {
        match &self.pods {
            Some(pods) => Arc::clone(pods) as _,
            None => Arc::new(Engines(self.containers.clone())),
        }
    }
}

/// Returns an engine without containers, whose commands are only looked at.
pub(crate) fn stand_in(nodes: &[Node]) -> Arc<dyn Housing> {
    let container =
        |it: &Node| Container::new(it.clone(), control::Engine::new(["false"]), &it.name, 0, 0);
    Arc::new(Engines(nodes.iter().map(container).collect()))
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
pub(crate) fn answers(config: &Config, usual: u16) -> Result<&'static str, Failure> {
    if let Some(pods) = &config.cluster.pods {
        return pods::answers(config, pods, usual);
    }
    let name = engine_of(&config.cluster);
    engine::find(&Machine::of(&config.cluster)?, name).map(|_| name)
}

/// Fails if clients would send a password to another machine and the configuration says nothing about TLS. Any explicit TLS
/// setting is accepted, even `off`.
pub(crate) fn guard_password(config: &Config) -> Result<(), Failure> {
    let to = match (&config.cluster.pods, &config.cluster.engine_host) {
        (Some(_), _) => "pods",
        (None, Some(at)) => &at.host,
        (None, None) if !config.cluster.nodes.is_empty() => "the hosts",
        (None, None) => return Ok(()),
    };
    let login = &config.target.login;
    let client = crate::registry::find(&config.target.adapter).and_then(|it| it.client());
    let has_password = login.password.is_some() || client.is_some_and(|it| it.password.is_some());
    if has_password && login.tls.is_none() && !login.has_certificates() {
        return Err(Failure::usage(format!(
            "target.tls: connections to {to} leave this machine and would expose the password; set this key to `unverified` \
             to encrypt them, or to `off` to accept the risk"
        )));
    }
    Ok(())
}

/// Returns these Compose files of this machine, and the override file if it applies.
pub(crate) fn compose_files(named: &[PathBuf]) -> Result<Vec<PathBuf>, Failure> {
    let mut all = named.to_vec();
    if let [only] = named {
        all.extend(
            compose_files::override_of(&Machine::Here, only)?
                .filter(|it| !compose_files::is_empty(it)),
        );
    }
    Ok(all)
}

/// Refuses Compose files of this machine that are missing or empty.
pub(crate) fn check_files(cluster: &ClusterConfig) -> Result<(), Failure> {
    if cluster.engine_host.is_none() && !cluster.compose.is_empty() {
        ComposeFiles::find(&Machine::Here, &cluster.compose)?;
    }
    Ok(())
}

/// Returns the containers that a configuration names, unless only an engine on another host can tell.
pub(crate) fn places(cluster: &ClusterConfig) -> Result<Option<Vec<Place>>, Failure> {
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

/// Finds the containers that a configuration names. `usual` is the port at which the system usually serves clients, and `file` is its
/// adapter if that has roles.
pub(crate) fn find(
    config: &Config,
    usual: u16,
    file: Option<&AdapterFile>,
    ui: &Ui,
) -> Result<Nodes, Failure> {
    let cluster = &config.cluster;
    let machine = Machine::of(cluster)?;
    let engine = engine::find(&machine, engine_of(cluster))?;
    let (mut choice, started) = match &cluster.compose[..] {
        [] => {
            let wanted = [&cluster.docker[..], &cluster.podman].concat();
            (
                Choice::named(engine::inspect(&machine, &engine, &wanted)?),
                None,
            )
        }
        named if roles::wanted(config).is_empty() => project::members(
            &machine,
            &engine,
            &ComposeFiles::find(&machine, named)?,
            usual,
            ui,
        )?,
        named => {
            let (mut all, started) =
                project::find(&machine, &engine, &ComposeFiles::find(&machine, named)?, ui)?;
            all.sort_by_key(Found::node_name);
            (Choice::named(all), started)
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
    let mut nodes = Nodes {
        doors: BTreeMap::new(),
        containers: Vec::new(),
        ports: Vec::new(),
        clients: Vec::new(),
        started,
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
        let container = container
            .restarted_before(found.restart_count)
            .running_since(&found.state.started_at);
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
