//! Connects a run to existing MariaDB servers, which schism did not start. A run keeps all its data in one database, which is
//! removed at the end of the run.

use std::sync::Arc;

use kit::{Attachment, Excuse, Node, Replicas};
use mysql_async::prelude::Queryable as _;

use crate::{connection::Access, errors::words, health, replicas::Copies};

/// The connection settings for servers that schism did not start.
pub(crate) struct RunningServers {
    pub(crate) access: Arc<Access>,
    /// The database of the run.
    pub(crate) space: String,
    pub(crate) copies: Copies,
}

impl RunningServers {
    /// Sends a statement, and returns the first value of the answer.
    async fn ask(&self, node: &Node, statement: &str) -> Result<Option<String>, String> {
        let mut connection = self.access.connect(node).await?;
        let value = connection.query_first(statement).await;
        value.map_err(|e| words(&e))
    }
}

impl Attachment for RunningServers {
    const NAME: &'static str = "mariadb";

    async fn version(&self, node: &Node) -> Result<String, String> {
        let said = self.ask(node, "SELECT version()").await?;
        Ok(said.unwrap_or_default())
    }

    fn stays(error: &str) -> bool {
        // These errors are permanent: ER_DBACCESS_DENIED_ERROR, ER_ACCESS_DENIED_ERROR, ER_ACCESS_DENIED_NO_PASSWORD_ERROR, and
        // errors of TLS.
        let told = ["[1044]", "[1045]", "[1698]", "certificate", "TLS"];
        told.iter().any(|sign| error.contains(sign))
    }

    async fn remove(&self, node: &Node) -> Result<(), String> {
        let removal = format!("DROP DATABASE IF EXISTS {}", self.space);
        self.ask(node, &removal).await.map(drop)
    }

    fn made(&self) -> String {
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
