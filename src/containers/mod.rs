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

use std::{collections::BTreeSet, path::PathBuf, sync::Arc};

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
    config::{ClusterConfig, Config},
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

/// Finds the containers that a configuration names. `usual` is the port at which the system usually serves clients.
pub(crate) fn find(cluster: &ClusterConfig, usual: u16, ui: &Ui) -> Result<Nodes, Failure> {
    let machine = Machine::of(cluster)?;
    let (engine, choice, started) = match &cluster.compose[..] {
        named @ [_, ..] => {
            let engine = engine::find(&machine, "docker")?;
            let files = ComposeFiles::find(&machine, named)?;
            let (choice, started) = project::members(&machine, &engine, &files, usual, ui)?;
            (engine, choice, started)
        }
        [] => {
            let engine = engine::find(&machine, engine_of(cluster))?;
            let wanted = [&cluster.docker[..], &cluster.podman].concat();
            let found = engine::inspect(&machine, &engine, &wanted)?;
            (engine, Choice::named(found), None)
        }
    };
    let mut nodes = Nodes {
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
    for found in &choice.members {
        let name = found.node_name();
        let Door { host, port, inside } = usable(&machine, &choice, found, usual)
            .map_err(|why| Failure::usage(format!("the container {}: {why}", found.name())))?;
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
fn usable(machine: &Machine, choice: &Choice, found: &Found, usual: u16) -> Result<Door, String> {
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
    let port = choice.port(found, usual)?;
    match machine {
        Machine::Here => found.door(port),
        Machine::Host { remote, .. } => found.door_at(&remote.node().address, port),
    }
}
