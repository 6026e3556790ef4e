//! Lets schism test etcd members that it did not start. All keys of a run have the same prefix, and these keys are removed at the
//! end of the run.

use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use control::{Cluster, Digest, Error, Primaries, Replicas};
use kit::{ConnectError, ExternalServers, Node};

use crate::{
    access::Access,
    errors::{GatewayError, of_probe},
    replicas::read_locally,
    requests::{get, number, with_prefix},
};

/// A handle to etcd members that schism did not start.
pub(crate) struct RunningServers {
    pub(crate) access: Access,
    pub(crate) nodes: Vec<Node>,
    /// Whether a member has ever told its version. A clone need not.
    pub(crate) has_version: AtomicBool,
}

impl ExternalServers for RunningServers {
    const NAME: &'static str = "etcd";

    /// Returns the version of a member, after a linearizable read. The member answers this read only if it has a leader and a
    /// quorum, so the answer shows that the member is healthy.
    async fn version(&self, node: &Node) -> Result<String, ConnectError> {
        let gateway = self.access.gateway(node).map_err(of_probe)?;
        gateway.connect().await?;
        gateway.token().await.map_err(of_probe)?;
        let read = get(&self.access.space, false);
        let read = gateway.post("kv/range", &read).await;
        read.map_err(of_probe)?;
        match gateway.version().await {
            Err(error) if error.is_unimplemented() && !self.has_version.load(Relaxed) => {
                Ok(String::new())
            }
            said => said
                .inspect(|_| self.has_version.store(true, Relaxed))
                .map_err(of_probe),
        }
    }

    async fn remove(&self, node: &Node) -> Result<(), String> {
        let removed = self.remove_all(node).await;
        removed.map_err(|e| e.to_string())
    }

    fn leftovers(&self) -> String {
        format!("each key that begins with {}", self.access.space)
    }

    fn primaries(&self) -> Option<&dyn Primaries> {
        Some(self)
    }

    fn replicas(&self) -> Option<&dyn Replicas> {
        Some(self)
    }
}

impl RunningServers {
    /// Removes all keys of the run, and repeats this until none is left. One pass may not be enough, because a request can
    /// still arrive and create a key after its client has given up.
    async fn remove_all(&self, node: &Node) -> Result<(), GatewayError> {
        let gateway = self.access.gateway(node)?;
        let all = with_prefix(&self.access.space);
        while number(&gateway.post("kv/deleterange", &all).await?, "deleted") > 0 {}
        Ok(())
    }
}

impl Replicas for RunningServers {
    fn digests(&self, _: &Cluster) -> Result<Vec<Digest>, Error> {
        Ok(read_locally(&self.access, &self.nodes))
    }
}

impl Primaries for RunningServers {
    fn primaries(&self, _: &Cluster) -> Result<Vec<Node>, Error> {
        Ok(self.access.leaders(&self.nodes))
    }
}
