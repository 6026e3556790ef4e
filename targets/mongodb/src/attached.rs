//! Lets a run use existing MongoDB servers, which schism does not start or manage. A run keeps all its data in one database,
//! which is removed at the end of the run.

use std::{sync::Arc, time::Duration};

use control::{Cluster, Error};
use kit::{Attachment, Digest, Node, Replicas};
use mongodb::bson::{Document, doc};

use crate::{Options, client::is_command, connection::Access, digests, errors::words};

/// The error code Unauthorized, which MongoDB returns to a client that has not logged in.
const UNAUTHORIZED: i32 = 13;
/// The time within which a server must report its settings.
const TOLD: Duration = Duration::from_secs(3);
const WHO: &str = "log in with --set target.user=NAME --set 'target.password=${env:NAME}'";

/// Existing servers, and the means to reach them.
pub(crate) struct RunningServers {
    pub(crate) access: Arc<Access>,
    /// The database of the run.
    pub(crate) space: String,
    pub(crate) nodes: Vec<Node>,
}

impl RunningServers {
    /// Asks the replica set whether a write with the concern `majority` waits for the journal. Returns `None` if the server does
    /// not tell, for example because the user may not read the configuration.
    pub(crate) fn journals(&self) -> Option<bool> {
        let node = self.nodes.first()?;
        let said = kit::block_on(kit::within(TOLD, async {
            let admin = self.access.own(node)?;
            let said = admin.run_command(doc! { "replSetGetConfig": 1 }).await;
            said.map_err(|e| words(&e))
        }));
        said.ok()?
            .get_document("config")
            .ok()?
            .get_bool("writeConcernMajorityJournalDefault")
            .ok()
    }
}

impl Replicas for RunningServers {
    fn digests(&self, _: &Cluster) -> Result<Vec<Digest>, Error> {
        Ok(digests::of(&self.access, &self.nodes, &self.space))
    }
}

impl Attachment for RunningServers {
    const NAME: &'static str = "mongodb";

    async fn version(&self, node: &Node) -> Result<String, String> {
        let admin = self.access.own(node)?;
        let said = admin.run_command(doc! { "buildInfo": 1 }).await;
        let said = said.map_err(|e| words(&e))?;
        // `buildInfo` works without a login. So also send `listDatabases`, which fails if a required login is missing.
        let allowed = admin.run_command(doc! { "listDatabases": 1, "nameOnly": true });
        allowed
            .await
            .map_err(|e| match is_command(&e, UNAUTHORIZED) {
                true => format!("{}; {WHO}", words(&e)),
                false => words(&e),
            })?;
        Ok(said.get_str("version").unwrap_or_default().to_owned())
    }

    fn stays(error: &str) -> bool {
        let told = ["[13]", "[18]", "SCRAM", "uthentication", "certificate"];
        told.iter().any(|sign| error.contains(sign))
    }

    async fn remove(&self, node: &Node) -> Result<(), String> {
        let database = self.access.open(node, &self.space, &Options::default())?;
        let made = database.list_collection_names().await;
        // Remove the collections one by one, because a user who may write to a database often lacks the right to drop it.
        // MongoDB removes a database when its last collection is removed.
        for name in made.map_err(|e| words(&e))? {
            let collection = database.collection::<Document>(&name);
            collection.drop().await.map_err(|e| words(&e))?;
        }
        Ok(())
    }

    fn replicas(&self) -> Option<&dyn Replicas> {
        Some(self)
    }

    fn made(&self) -> String {
        format!("the database {}", self.space)
    }
}
