//! Prepares the user's hosts: finds their addresses, and the way from the clients to them.

use config::Config;
use control::{Cluster, System};
use exit::Failure;
use nemesis::HostNetwork;
use nodes::cluster::{access::Access, addresses, clients};
use registry::TargetKind;

use super::usual_port;

/// Describes how to log in to the hosts that a configuration names.
pub fn hosts(config: &Config) -> Result<Access, Failure> {
    Ok(Access::Hosts {
        nodes: config::roles::hosts(config)?,
        ssh: config.cluster.ssh.clone(),
        addresses: std::collections::BTreeMap::new(),
    })
}

/// Gives hosts other addresses where those of their logins will not do. Returns a line for the user if it has.
pub fn locate(
    access: &mut Access,
    cluster: &Cluster,
    config: &Config,
) -> Result<Option<String>, Failure> {
    let (Access::Hosts { addresses, .. }, Some(entry)) =
        (access, registry::find(&config.target.adapter))
    else {
        return Ok(None);
    };
    let port = match config.cluster.supervised.as_ref().and_then(|it| it.port) {
        Some(port) => port,
        None => usual_port(entry, config)?,
    };
    *addresses = addresses::find(cluster, config, port)?;
    let each = Vec::from_iter(addresses.iter().map(|(node, ip)| format!("{node} at {ip}")));
    Ok((!each.is_empty()).then(|| {
        format!(
            "nodes and clients call {}; cluster.addresses can name other addresses",
            each.join(", ")
        )
    }))
}

/// Notes where `target.at` sends the clients past the nodes' own ports. `ports` has these, for the members.
pub(super) fn forward(
    cluster: &mut Cluster,
    config: &Config,
    ports: impl Iterator<Item = u16>,
) -> Result<(), Failure> {
    let each = cluster.members().iter().zip(ports).zip(&config.target.at);
    let each = each
        .filter(|((node, port), at)| (&node.address, *port) != (&at.address.host, at.address.port));
    let each = each.map(|((node, _), at)| {
        (
            node.name.clone(),
            (at.address.host.clone(), at.address.port),
        )
    });
    cluster.forwarded = each.collect();
    if cluster.control_addresses.is_empty() && !cluster.forwarded.is_empty() {
        // Until the servers run, take it that the clients come the way of the logins.
        for said in cluster.on_each(cluster.members(), |_, remote| HostNetwork::of(remote)) {
            let from = said?.login_from.filter(|it| !it.is_loopback());
            cluster
                .control_addresses
                .extend(from.map(|it| it.to_string()));
        }
    }
    Ok(())
}

/// Refuses hosts on which schism is to start servers that its clients could not reach.
pub fn check_clients(
    cluster: &mut Cluster,
    config: &Config,
    system: &dyn System,
) -> Result<(), Failure> {
    if config.nodes.hosts == 0 || !config.nodes.sets_up_servers {
        return Ok(());
    }
    let ports = Vec::from_iter(cluster.members().iter().map(|it| system.client_port(it)));
    forward(cluster, config, ports.into_iter())?;
    let entry = registry::find(&config.target.adapter);
    let is_adapter = entry.is_some_and(|it| it.kind == TargetKind::Adapter);
    clients::reachable(cluster, &|it| system.client_port(it), is_adapter)
}
