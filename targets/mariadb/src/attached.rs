//! Connects a run to existing MariaDB servers, which schism did not start. A run keeps all its data in one database, which is
//! removed at the end of the run.

use std::sync::Arc;

use kit::{ConnectError, Excuse, ExternalServers, Node, Replicas};
use mysql_async::prelude::Queryable as _;

use crate::{connection::Access, errors::of_login, health, replicas::Copies};

/// The connection settings for servers that schism did not start.
pub(crate) struct RunningServers {
    pub(crate) access: Arc<Access>,
    /// The database of the run.
    pub(crate) space: String,
    pub(crate) copies: Copies,
}

impl RunningServers {
    /// Sends a statement, and returns the first value of the answer.
    async fn ask(&self, node: &Node, statement: &str) -> Result<Option<String>, ConnectError> {
        let mut connection = self.access.connect(node).await?;
        let value = connection.query_first(statement).await;
        value.map_err(|e| of_login(&e))
    }
}

impl ExternalServers for RunningServers {
    const NAME: &'static str = "mariadb";

    async fn version(&self, node: &Node) -> Result<String, ConnectError> {
        let said = self.ask(node, "SELECT version()").await?;
        Ok(said.unwrap_or_default())
    }

    async fn remove(&self, node: &Node) -> Result<(), String> {
        let removal = format!("DROP DATABASE IF EXISTS {}", self.space);
        self.ask(node, &removal).await?;
        Ok(())
    }

    fn leftovers(&self) -> String {
        format!("the database {}", self.space)
    }

    fn replicas(&self) -> Option<&dyn Replicas> {
        self.copies.several()
    }

    fn excuses(&self) -> Vec<Excuse> {
        health::excuses()
    }

    fn leads(&self) -> Vec<String> {
        health::leads()
    }
}
