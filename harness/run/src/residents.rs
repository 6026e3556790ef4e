//! Chooses how commands reach the nodes of a run: over SSH, or through a resident on each node of a lab.

use config::Config;
use control::Cluster;
use exit::Failure;
use nodes::cluster::access::Access;

/// Connects to the nodes.
pub(super) fn connect(access: &Access, config: &Config) -> Result<Cluster, Failure> {
    let cluster = access.connect()?;
    match config.has_residents() {
        #[cfg(feature = "agent")]
        true => settle(&cluster, config),
        _ => Ok(cluster),
    }
}

#[cfg(feature = "agent")]
fn settle(cluster: &Cluster, config: &Config) -> Result<Cluster, Failure> {
    use std::sync::Arc;

    // The next step of an episode does not wait for a server that starts.
    let (home, skips_start_wait) = (
        &cluster.control_addresses[0],
        config.schedule.has_episodes(),
    );
    let each = cluster.on_each(cluster.nodes(), |node, _| {
        match agent::Resident::start(
            Arc::clone(cluster.remote(&node.name)),
            home,
            skips_start_wait,
        ) {
            Ok(resident) => Ok(Arc::new(resident) as Arc<dyn control::Remote>),
            Err(e) => Err(control::Error::Io {
                node: node.name.clone(),
                what: "starting the agent".to_owned(),
                reason: e.to_string(),
            }),
        }
    });
    Ok(Cluster::new(
        each.into_iter().collect::<Result<_, _>>()?,
        cluster.control_addresses.clone(),
    ))
}
