//! The node that the checks of an adapter kill and pause.

use std::{io, sync::Arc};

use control::{Cluster, Command, Node, Processes, RemoteExt as _, System};

use super::{HEALTHY, node::OwnNode};

/// A node that schism has started.
pub(super) enum Victim {
    /// A single process on this machine.
    Own(OwnNode),
    /// The first node of a cluster.
    First(Cluster, Arc<dyn System>),
}

type Order = fn(&dyn Processes, &Node) -> Command;

impl Victim {
    /// Kills the node, and waits until it is gone.
    pub(super) async fn kill(&mut self) -> io::Result<()> {
        if let Self::Own(node) = self {
            node.kill();
        }
        self.order(|it, node| it.kill(node), false, false).await
    }

    /// Starts the node again with the data that it has.
    pub(super) async fn again(&mut self) -> io::Result<()> {
        if let Self::Own(node) = self {
            node.again()?;
        }
        self.order(|it, node| it.start(node), true, false).await
    }

    /// Pauses the node, or `all` nodes of its cluster, or lets them continue.
    pub(super) async fn pause(&self, stopped: bool, all: bool) -> io::Result<()> {
        if let Self::Own(node) = self {
            node.pause(stopped);
        }
        match stopped {
            true => self.order(|it, node| it.pause(node), false, all).await,
            false => self.order(|it, node| it.resume(node), true, all).await,
        }
    }

    /// Runs a command on the first node of a cluster or on `all`, while the clients go on. If it `heals`, waits until the cluster is
    /// healthy.
    async fn order(&self, order: Order, heals: bool, all: bool) -> io::Result<()> {
        let Self::First(cluster, system) = self else {
            return Ok(());
        };
        let (cluster, system) = (cluster.clone(), Arc::clone(system));
        let done = tokio::task::spawn_blocking(move || {
            let nodes = if all {
                cluster.nodes()
            } else {
                &cluster.nodes()[..1]
            };
            if let Some(processes) = system.processes() {
                cluster.on_all(nodes, |node, remote| remote.run(&order(processes, node)))?;
            }
            match heals {
                true => system.await_healthy(&cluster, HEALTHY),
                false => Ok(()),
            }
        });
        done.await?.map_err(io::Error::other)
    }
}
