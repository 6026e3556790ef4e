//! Lets a run use existing servers, which schism does not start or manage. A server may be PostgreSQL or another database that
//! speaks the PostgreSQL protocol. A run keeps all its data in one schema, which is removed at the end of the run.

use std::sync::{
    Arc,
    atomic::{AtomicBool, Ordering::Relaxed},
};

use kit::{ConnectError, ExternalServers, Need, Node, Replicas, Unknown};

use crate::{
    connection::{Access, To},
    replicas::Copies,
};

const VERSION: &str = "SELECT version()";

/// Finds out whether a clone lacks what a run can do without. The statements of a workload are tried when its tables are created.
pub(crate) async fn survey(access: Arc<Access>, node: Node) -> Result<Unknown, String> {
    let (connection, mut unknown) = (
        access.connect(&node, To::Primary).await?,
        Unknown::default(),
    );
    if connection.lacks(VERSION).await? {
        unknown.add("version()", Need::Other("the report has no version"));
    }
    Ok(unknown)
}

/// Existing servers, and the means to reach them.
pub(crate) struct RunningServers {
    pub(crate) access: Arc<Access>,
    /// The schema of the run.
    pub(crate) space: String,
    pub(crate) copies: Copies,
    /// Whether a server has ever told its version. A clone need not.
    pub(crate) has_version: AtomicBool,
}

impl ExternalServers for RunningServers {
    const NAME: &'static str = "postgres";

    async fn version(&self, node: &Node) -> Result<String, ConnectError> {
        let connection = self.access.connect(node, To::Primary).await?;
        if !self.has_version.load(Relaxed) && connection.lacks(VERSION).await? {
            return connection.value("SELECT 1").await.map(|_| String::new());
        }
        let said = connection.value(VERSION).await?.unwrap_or_default();
        self.has_version.store(true, Relaxed);
        Ok(said.trim_start_matches("PostgreSQL ").to_owned())
    }

    async fn remove(&self, node: &Node) -> Result<(), String> {
        let removal = format!("DROP SCHEMA IF EXISTS {} CASCADE", self.space);
        let connection = self.access.connect(node, To::Primary).await?;
        connection.value(&removal).await?;
        Ok(())
    }

    fn leftovers(&self) -> String {
        format!("the schema {}", self.space)
    }

    fn replicas(&self) -> Option<&dyn Replicas> {
        self.copies.several()
    }
}
