//! Gives the nodes of a cluster the names that a system with roles asks for.

use std::sync::Arc;

use adapter::{AdapterFile, Address, Contained};
pub use config::roles::wanted;
use config::{Config, NodeSource, Schedule};
use control::{Cluster, Layout, Node};
use exit::Failure;
use nemesis::Kind;

/// Refuses nodes that cannot have roles, and keys that would have no effect.
pub fn admit(config: &Config) -> Result<(), Failure> {
    const ELSEWHERE: &str = "roles can be placed in a lab, on hosts where schism starts them, and in containers of Docker or Podman";
    const CHOSEN: &str = "the target's roles choose the services; name them in cluster.roles";
    let (cluster, has_roles) = (&config.cluster, !wanted(config).is_empty());
    let has_places =
        !cluster.nodes.is_empty() || !cluster.compose.is_empty() || cluster.has_containers();
    let (key, why) = match (has_roles, !cluster.roles.is_empty()) {
        (_, true) if !has_places => (
            "roles",
            "also list these places, with `nodes`, `docker`, `podman` or `compose`",
        ),
        (false, true) => (
            "roles",
            "with these options, the target has no roles to place",
        ),
        (true, _) if cluster.pods.is_some() => ("pods", ELSEWHERE),
        (true, _) if cluster.supervised.is_some() => ("supervised", ELSEWHERE),
        (true, _) if !cluster.members.is_empty() => ("members", CHOSEN),
        (true, _) if !cluster.companions.is_empty() => ("companions", CHOSEN),
        _ => return Ok(()),
    };
    Err(config.mistake(&format!("cluster.{key}"), &[], why))
}

/// Refuses what cannot work if two nodes share a host.
pub(super) fn check_sharing(cluster: &Cluster, config: &Config) -> Result<(), Failure> {
    let nodes = cluster.nodes();
    let mut pairs = nodes.iter().enumerate().filter_map(|(at, node)| {
        Some((
            nodes[..at].iter().find(|it| it.address == node.address)?,
            node,
        ))
    });
    let Some((one, other)) = pairs
        .next()
        .filter(|_| !config.cluster.nodes.is_empty() && !cluster.layout().is_empty())
    else {
        return Ok(());
    };
    let (path, why) = if !registry::is_adapter(&config.target.adapter) {
        (
            if config.cluster.roles.is_empty() {
                "cluster.nodes"
            } else {
                "cluster.roles"
            },
            "a built-in target needs a host for each node",
        )
    } else if matches!(config.schedule, Schedule::Story(_))
        && config.faults.kinds().contains(&Kind::Partition)
    {
        (
            "schedule",
            "a scenario cuts off single nodes, so each needs a host of its own",
        )
    } else {
        return Ok(());
    };
    Err(config.mistake(
        path,
        &[],
        &format!("{why}, but {one} shares one with {other}"),
    ))
}

/// Returns the adapter's file, if it has roles.
pub(super) fn file(config: &Config) -> Option<AdapterFile> {
    let file = registry::find(&config.target.adapter)?.adapter_file(&config.target.options)?;
    file.ok().filter(|it| !it.layout().is_empty())
}

/// Gives containers the roles of their target, if it has any. `door` says where this machine reaches a port of a node.
pub(crate) fn in_containers(
    cluster: Cluster,
    config: &Config,
    door: &dyn Fn(&str, u16) -> Option<Address>,
) -> Result<(Cluster, Option<Contained>), Failure> {
    if let Some(file) = file(config) {
        let door =
            |node: &str, port| door(node, port).ok_or_else(|| format!("{node} has no container"));
        let roles = Contained::new(Arc::new(file), &door).map_err(Failure::usage)?;
        return Ok((cluster.with_layout(&roles.layout()), Some(roles)));
    }
    let mut groups = wanted(config).groups().to_vec();
    // A built-in client asks only the servers that it calls.
    groups
        .iter_mut()
        .for_each(|it| it.has_leader &= it.serves_clients);
    Ok((
        if groups.is_empty() {
            cluster
        } else {
            cluster.with_layout(&groups.into_iter().collect())
        },
        None,
    ))
}

/// Says which keys of the roles do not apply in containers.
pub(crate) fn unused(roles: Option<&Contained>) -> Option<String> {
    let keys = Vec::from_iter(roles?.unused()).join(", ");
    (!keys.is_empty())
        .then(|| format!("left out, because they would have to run in the containers: {keys}"))
}

/// Returns a line for each role, with its nodes. `places` has the names of nodes with those of their hosts or containers.
pub(crate) fn lines(layout: &Layout, places: &[(String, String)]) -> Vec<String> {
    let placed = |node: &String| match places.iter().find(|it| it.0 == *node) {
        Some((_, place)) => format!("{node} on {place}"),
        None => node.clone(),
    };
    let roles = layout.groups().chunk_by(|a, b| a.role == b.role);
    roles
        .map(|groups| {
            let nodes = Vec::from_iter(groups.iter().flat_map(|it| &it.nodes).map(placed));
            format!("role {}: {}", groups[0].role, nodes.join(", "))
        })
        .collect()
}

/// Returns the names for so many nodes, unless the target takes any.
pub(crate) fn names(config: &Config, count: usize) -> Result<Vec<String>, Failure> {
    let names = wanted(config).nodes();
    match names.len() {
        needed if needed == 0 || needed == count => Ok(names),
        // The other containers of a Compose file have nodes too.
        _ if NodeSource::of(config) == NodeSource::Composed => Ok(names),
        needed => Err(config.mistake(
            "cluster.lab",
            &[],
            &format!(
                "the roles need {needed} nodes ({}), and the cluster has {count}",
                names.join(" ")
            ),
        )),
    }
}

/// Returns nodes that do not exist: those that the target asks for, or else so many.
pub fn stand_ins(config: &Config, count: usize) -> Vec<Node> {
    let names = wanted(config).nodes();
    let mut nodes = registry::placeholders(if names.is_empty() { count } else { names.len() });
    nodes
        .iter_mut()
        .zip(names)
        .for_each(|(node, name)| node.name = name);
    nodes
}
