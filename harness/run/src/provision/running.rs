//! Prepares a system that its target does not start: in containers, under a supervisor, or from a Compose file in a lab.

use std::sync::Arc;

use ::nodes::{
    cluster::{
        access::{Access, EngineHost},
        clients,
        namespaces::Space,
        runtime::{RunningSystem, Runtime},
        supervisors::Supervisors,
    },
    containers,
    containers::lab::Project,
};
use adapter::{AdapterTarget, Address, Attached, Contained};
use config::{Config, LabChoice, SupervisedConfig};
use control::{Cluster, Node, Remote as _, System};
use exit::Failure;
use output::ui::Ui;
use registry::{RegisteredTarget, TargetKind};

use super::{
    OURS, Provisioned, adapter_file, admit::one_each, become_root, fresh_keys, have_tools, hosts,
    nodes, place, roles, usual_port,
};

/// Prepares a system that runs in containers. Schism does not install the system. It only sends calls to the system and injects
/// faults into the containers.
pub(super) fn contained(
    entry: &RegisteredTarget,
    config: &Config,
    ui: &Ui,
) -> Result<Provisioned, Failure> {
    config.may_strike_its_nodes()?;
    let usual = usual_port(entry, config)?;
    let found = match &config.cluster.pods {
        Some(pods) => containers::pods::find(config, pods, usual, place()?, ui)?,
        None => containers::find(config, usual, roles::file(config).as_ref(), ui)?,
    };
    let nodes: Vec<Node> = found.containers.iter().map(|c| c.node().clone()).collect();
    let at = nodes.iter().zip(&found.ports).map(|(node, port)| Address {
        host: node.address.clone(),
        port: *port,
    });
    let mut at: Vec<Address> = at.collect();
    let access = Access::Containers {
        nodes: found.containers.clone(),
        clients: found.clients.clone(),
        host: EngineHost::of(&config.cluster),
    };
    let cluster = match &found.pods {
        // Faults on pods need no root.
        Some(pods) => pods.cluster(),
        None => {
            let cluster = access.connect()?;
            become_root(&cluster)?;
            cluster
        }
    };
    let door = |node: &str, port| found.doors.get(&(node.to_owned(), port)).cloned();
    let (cluster, roles) = roles::in_containers(cluster, config, &door)?;
    roles::unused(roles.as_ref())
        .iter()
        .for_each(|it| ui.warn(it));
    at.truncate(cluster.members().len());
    let own = found.pods.as_ref().map(|pods| pods.addresses());
    let mut provisioned = in_runtime(
        entry,
        config,
        (cluster, access, roles),
        at,
        found.runtime(),
        own,
    )?;
    provisioned.held.containers = Some(found.held);
    Ok(provisioned)
}

/// Prepares the containers of a Compose file, to run on the nodes of a lab.
pub(super) fn composed(
    entry: &RegisteredTarget,
    config: &Config,
    ui: &Ui,
) -> Result<Provisioned, Failure> {
    let (mut project, mut config) = (
        Project::read(config, usual_port(entry, config)?)?,
        config.clone(),
    );
    project.fetch(&|line| ui.note(line))?;
    // An adapter's own calls cannot tell a server of its system from another.
    let is_in_doubt = !entry.has_own_calls() && !project.doubtful().is_empty();
    project.complete(&mut config.target);
    if let Some(LabChoice::Nodes(count)) = &mut config.cluster.lab {
        *count = project.sizes()[2];
    }
    let (access, lab) = nodes(&config, ui, || Ok(()))?;
    let all = crate::residents::connect(&access, &config)?;
    if is_in_doubt {
        project = by_answers(project, usual_port(entry, &config)?, &mut config, &all, ui)?;
    }
    project.cast().iter().for_each(|line| ui.note(line));
    let runtime = project.on(&all)?;
    let (cluster, roles) = roles::in_containers(runtime.cluster(), &config, &|node, port| {
        runtime.door(node, port)
    })?;
    roles::lines(cluster.layout(), &[])
        .iter()
        .for_each(|it| ui.note(it));
    roles::unused(roles.as_ref())
        .iter()
        .for_each(|it| ui.warn(it));
    have_tools(&cluster)?;
    runtime.wire()?;
    let mut provisioned = in_runtime(
        entry,
        &config,
        (cluster, access, roles),
        runtime.addresses(),
        Arc::new(runtime),
        None,
    )?;
    (provisioned.space, provisioned.held._lab) = (None, lab);
    Ok(provisioned)
}

/// Reads the project again, with the containers that answer the client as its members.
fn by_answers(
    project: Project,
    usual: u16,
    config: &mut Config,
    lab: &Cluster,
    ui: &Ui,
) -> Result<Project, Failure> {
    ui.note(&format!(
        "starting the containers once, to ask {} for data; --members saves this time",
        project.doubtful().join(", ")
    ));
    let ask = |at: Address, timeout| {
        let service = Space::on(
            &config.target,
            &[Node::new(at.to_string(), &at.host)],
            vec![at],
        )
        .service()
        .map_err(|e| e.message)?;
        service
            .system()
            .await_healthy(lab, timeout)
            .map_err(|e| e.to_string())
    };
    let (members, dropped) = project.call_roll(lab, &ask)?;
    config.cluster.members = members;
    let mut project = Project::read(config, usual)?;
    project.fetch(&|_| ())?;
    (project.dropped, project.is_guess) = (dropped, true);
    Ok(project)
}

/// Prepares a system that a supervisor runs on the user's hosts. Schism does not install the system, and does not touch its files.
pub(super) fn supervised(
    entry: &RegisteredTarget,
    config: &Config,
    described: &SupervisedConfig,
    ui: &Ui,
) -> Result<Provisioned, Failure> {
    config.may_strike_its_nodes()?;
    let mut at = Vec::from_iter(config.target.at.iter().map(|at| at.address.clone()));
    let usual = usual_port(entry, config)?;
    let (access, lab) = nodes(config, ui, || Ok(()))?;
    let mut cluster = access.connect()?;
    become_root(&cluster)?;
    have_tools(&cluster)?;
    if at.is_empty() {
        at.extend(cluster.nodes().iter().map(|node| Address {
            host: node.address.clone(),
            port: described.port.unwrap_or(usual),
        }));
    }
    one_each(at.len(), cluster.nodes().len())?;
    let servers = Supervisors::find(described, &cluster, at.iter().map(|at| at.port), ui)?;
    let port = |node: &Node| servers.port(node).unwrap_or_default();
    let ports = Vec::from_iter(cluster.nodes().iter().map(port));
    hosts::forward(&mut cluster, config, ports.into_iter())?;
    clients::reachable(&cluster, &port, false)?;
    let mut provisioned = in_runtime(
        entry,
        config,
        (cluster, access, None),
        at,
        Arc::new(servers),
        None,
    )?;
    provisioned.held._lab = lab;
    if let Access::Hosts { addresses, .. } = &provisioned.access {
        let is_guess = |it: &Node| addresses.contains_key(&it.name);
        clients::identify(
            &mut provisioned.cluster,
            &**provisioned.service.system(),
            &is_guess,
        )?;
    }
    Ok(provisioned)
}

/// Prepares a system that `runtime` runs. Clients reach its nodes at the addresses `at`. If these exist only while this process
/// runs, `own` has the lasting ones.
fn in_runtime(
    entry: &RegisteredTarget,
    config: &Config,
    (cluster, access, roles): (Cluster, Access, Option<Contained>),
    at: Vec<Address>,
    runtime: Arc<dyn Runtime>,
    own: Option<Vec<std::net::SocketAddr>>,
) -> Result<Provisioned, Failure> {
    let file = (entry.kind == TargetKind::Adapter)
        .then(|| adapter_file(config))
        .transpose()?;
    let (members, nodes) = (cluster.members().to_vec(), cluster.clone());
    let around = |system: &Arc<dyn System>, each| -> Arc<dyn System> {
        Arc::new(RunningSystem {
            each,
            ..RunningSystem::new(system, &nodes, Arc::clone(&runtime), roles.clone())
        })
    };
    let mut provisioned = match file.as_ref().filter(|_| entry.has_own_calls()) {
        Some(file) => {
            let system = Attached::named(
                Arc::clone(file),
                members.iter().map(|it| it.name.clone()).zip(at),
            );
            let target = AdapterTarget::new(
                Arc::clone(file),
                system.addresses().clone(),
                config.run.op_timeout.0,
            );
            let target = target.keys_from(if runtime.is_ours() { 0 } else { fresh_keys() });
            let (complaints, system): (_, Arc<dyn System>) =
                (target.complaints(), Arc::new(system));
            Provisioned {
                complaints,
                ..Provisioned::new(
                    cluster,
                    access,
                    target.service(around(&system, vec![Arc::clone(&system)])),
                )
            }
        }
        None => {
            let mut space = Space::on(&config.target, &members, at);
            if runtime.is_ours() {
                space = space.called(OURS);
            }
            let service = space.service()?;
            let around = around(service.system(), space.each()?);
            let mut provisioned = Provisioned::new(cluster, access, service.on(around));
            // Clients reach pods at addresses that exist only while this process runs, but the data may be removed later.
            let lasting = own.map(|all| {
                all.iter()
                    .map(|at| Address {
                        host: at.ip().to_string(),
                        port: at.port(),
                    })
                    .collect()
            });
            provisioned.space = Some(lasting.map_or(space.clone(), |at| {
                Space::on(&config.target, &members, at).called(&space.name)
            }));
            provisioned.later.space = Some(space);
            provisioned
        }
    };
    (provisioned.adapter, provisioned.later.runtime) = (file, Some(runtime));
    Ok(provisioned)
}
