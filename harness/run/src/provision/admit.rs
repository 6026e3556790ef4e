//! Refuses a configuration for what is wrong with it on any nodes. Runs and dry runs both begin here.

use config::{Config, NodeSource};
use exit::Failure;
use files::passwords;
use nodes::containers;
use registry::{RegisteredTarget, TargetKind};

use super::{adapter_file, only_here, roles};

pub(crate) fn admit(entry: &RegisteredTarget, config: &Config) -> Result<(), Failure> {
    if let Some(name) = &config.unset {
        return Err(Failure::usage(passwords::unset(name)));
    }
    roles::admit(config)?;
    for name in config.all_workloads() {
        let checker = config.workloads.checker(name);
        if let Some(why) = checker.and_then(|it| analysis::checker::refusal(it.as_ref())) {
            return Err(config.mistake(&format!("workloads.{name}.check"), &[], &why));
        }
    }
    if entry.has_own_calls() {
        adapter_file(config)?;
    }
    let (at, hosts) = (config.target.at.len(), config.cluster.nodes.len());
    match (entry.kind, NodeSource::of(config)) {
        (TargetKind::Embedded, _) => only_here(config, "the embedded store"),
        (TargetKind::Program, _) => only_here(config, "your program"),
        (TargetKind::Adapter, NodeSource::Attached) if at == 0 => no_server(config),
        (_, NodeSource::Containers) => containers::guard_password(config),
        (_, NodeSource::Supervised) if at == 0 => containers::guard_password(config),
        (_, NodeSource::Supervised) if hosts > 0 => one_each(at, hosts),
        (_, NodeSource::Machines) if at > 0 => {
            let layout = roles::wanted(config);
            let members = layout
                .nodes()
                .into_iter()
                .filter(|it| layout.serves_clients(it));
            one_each(
                at,
                if layout.is_empty() {
                    hosts
                } else {
                    members.count()
                },
            )
        }
        (_, NodeSource::Machines) if entry.client().is_some() => containers::guard_password(config),
        _ => Ok(()),
    }
}

/// Refuses an adapter of a server if nothing says where that runs. Whatever listens on this machine may be another, and would get no faults.
fn no_server(config: &Config) -> Result<(), Failure> {
    let file = adapter_file(config)?;
    match file.here().port {
        0 => Ok(()),
        port => Err(Failure::usage(format!(
            "{} needs servers: let schism start them with --lab 3 (as root) or --node HOST, name containers with --compose or \
             --docker, or call a running server without faults, as with --at localhost:{port}",
            file.name
        ))),
    }
}

/// Refuses addresses in `target.at` that are not as many as the hosts.
pub(super) fn one_each(addresses: usize, hosts: usize) -> Result<(), Failure> {
    match addresses == hosts {
        true => Ok(()),
        false => Err(Failure::usage(format!(
            "target.at: give one address for each of the {hosts} hosts, in their order, or none"
        ))),
    }
}

/// Returns the refusal of a configuration that names no nodes.
pub(crate) fn no_nodes(config: &Config) -> Failure {
    Failure::usage(format!(
        "{} needs nodes: create five on this machine with --lab 5 (as root), or specify your own with --node HOST",
        config.target.adapter
    ))
}
