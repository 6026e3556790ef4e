//! Starts a helper that stays on each node of a lab.

use std::{
    io,
    net::{TcpListener, TcpStream},
    sync::Arc,
    time::Duration,
};

use control::{Cluster, Command, Node, Remote, RemoteExt as _};
use rustix::net::sockopt::{Timeout, set_socket_timeout};
use subject::exit::Failure;

use super::drive::Ready;

/// Starts a command that outlives its login.
const DETACHED: &str = r#"setsid "$@" </dev/null >/dev/null 2>&1 &"#;

/// The time in which a resident must have connected.
const CONNECTS: Duration = Duration::from_secs(30);

/// Starts `HELPER node NAME ADDRESS` on a node, and returns the connection that it opens. Only the lab reaches that address.
pub(super) fn call(
    cluster: &Cluster,
    node: &Node,
    helper: &str,
    name: &str,
) -> io::Result<TcpStream> {
    let listener = TcpListener::bind((cluster.control_addresses[0].as_str(), 0))?;
    set_socket_timeout(&listener, Timeout::Recv, Some(CONNECTS))?;
    let address = listener.local_addr()?.to_string();
    let start = Command::script(DETACHED, [helper, "node", name, &address]).root();
    cluster
        .remote(&node.name)
        .run(&start)
        .map_err(io::Error::other)?;
    Ok(listener.accept()?.0)
}

/// Makes the commands of a run go through residents.
pub(super) fn settle(ready: &mut Ready) -> Result<(), Failure> {
    let (cluster, system) = (&ready.cluster, ready.service.system());
    let placed = ready.capabilities.place_helper(
        cluster,
        &**system,
        &crate::process::current_exe::ourselves()?,
    );
    placed.map_err(Failure::infrastructure)?;
    let helpers = &ready.capabilities.helper;
    let each = cluster.on_each(cluster.nodes(), |node, _| {
        let stream = call(cluster, node, &helpers[&node.name], "resident");
        match stream.and_then(|it| {
            agent::Resident::new(
                it,
                Arc::clone(cluster.remote(&node.name)),
                Arc::clone(system),
            )
        }) {
            Ok(resident) => Ok(Arc::new(resident) as Arc<dyn Remote>),
            Err(e) => Err(control::Error::Io {
                node: node.name.clone(),
                what: "starting the resident".to_owned(),
                reason: e.to_string(),
            }),
        }
    });
    let quick = Cluster::new(
        each.into_iter().collect::<Result<_, _>>()?,
        cluster.control_addresses.clone(),
    );
    ready.cluster =
        super::provision::described(quick.with_layout(cluster.layout()), &ready.config)?;
    Ok(())
}
