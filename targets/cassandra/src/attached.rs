//! Tests Cassandra servers that other people operate. A test run writes only to its own keyspace, and removes it at the end.

use std::sync::Arc;

use kit::{ConnectError, ExternalServers, Node};

use crate::{connection::Access, keyspace};

/// The connection details of servers that other people operate.
pub(crate) struct RunningServers {
    pub(crate) access: Arc<Access>,
    /// The keyspace of the run.
    pub(crate) space: String,
}

impl ExternalServers for RunningServers {
    const NAME: &'static str = "cassandra";

    async fn version(&self, node: &Node) -> Result<String, ConnectError> {
        Ok(keyspace::version(&self.access.open(node).await?).await?)
    }

    async fn remove(&self, node: &Node) -> Result<(), String> {
        keyspace::remove(&self.access.open(node).await?, &self.space).await
    }

    fn leftovers(&self) -> String {
        format!("the keyspace {}", self.space)
    }
}
