//! Gives the nodes of a cluster the names that a system with roles asks for.

use control::{Layout, Node};
use subject::exit::Failure;

use crate::{
    config::{Config, NodeSource},
    registry,
};

/// Returns the nodes that the target asks for with its options. If it takes any nodes, the layout is empty. The run reports any error.
pub(crate) fn wanted(config: &Config) -> Layout {
    let of = |entry: &registry::RegisteredTarget| match entry
        .service(&config.target.options, Vec::new())
    {
        Some(service) => Some(service.ok()?.system().layout()),
        None => Some(entry.adapter_file(&config.target.options)?.ok()?.layout()),
    };
    let entry = registry::find(&config.target.adapter)
        .filter(|it| it.needs_cluster() && config.source == NodeSource::Machines);
    entry.and_then(of).unwrap_or_default()
}

/// Returns the names for so many nodes, unless the target takes any.
pub(crate) fn names(config: &Config, count: usize) -> Result<Vec<String>, Failure> {
    let names = wanted(config).nodes();
    match names.len() {
        needed if needed == 0 || needed == count => Ok(names),
        needed => Err(Failure::usage(format!(
            "the roles need {needed} nodes ({}), and the cluster has {count}",
            names.join(" ")
        ))),
    }
}

/// Returns nodes that do not exist: those that the target asks for, or else so many.
pub(crate) fn stand_ins(config: &Config, count: usize) -> Vec<Node> {
    let names = wanted(config).nodes();
    let mut nodes = registry::placeholders(if names.is_empty() { count } else { names.len() });
    nodes
        .iter_mut()
        .zip(names)
        .for_each(|(node, name)| node.name = name);
    nodes
}
