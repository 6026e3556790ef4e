//! Lets a run use existing MongoDB servers, which schism does not start or manage. A run keeps all its data in one database,
//! which is removed at the end of the run.

use std::{
    sync::{Arc, OnceLock},
    time::Duration,
};

use control::{Cluster, Error};
use kit::{ConnectError, Digest, ExternalServers, Node, Replicas};
use mongodb::bson::{Document, doc};

use crate::{
    Options,
    client::is_command,
    connection::Access,
    digests,
    errors::{UNAUTHORIZED, of_connection, words},
    topology::Part,
};

/// The time within which a server must report its settings.
const TOLD: Duration = Duration::from_secs(3);
const WHO: &str = "log in with --set target.user=NAME --set 'target.password=${env:NAME}', or with a certificate \
                   and --set 'target.auth_source=$external'";

/// Existing servers, and the means to reach them.
pub(crate) struct RunningServers {
    pub(crate) access: Arc<Access>,
    /// The database of the run.
    pub(crate) space: String,
    pub(crate) nodes: Vec<Node>,
}

impl RunningServers {
    /// Asks the replica set whether a write with the concern `majority` waits for the journal. The user may lack the right to ask.
    pub(crate) fn journals(&self) -> Result<bool, String> {
        const NO_REPLICATION: i32 = 76;
        let node = self.nodes.first().ok_or("there is no server")?;
        kit::block_on(kit::within(TOLD, async {
            match self
                .access
                .own(node)?
                .run_command(doc! { "replSetGetConfig": 1 })
                .await
            {
                Ok(said) => said
                    .get_document("config")
                    .and_then(|it| it.get_bool("writeConcernMajorityJournalDefault"))
                    .map_err(|e| e.to_string()),
                Err(e) if is_command(&e, NO_REPLICATION) => Ok(true),
                Err(e) => Err(words(&e)),
            }
        }))
    }
}

impl Replicas for RunningServers {
    fn digests(&self, _: &Cluster) -> Result<Vec<Digest>, Error> {
        Ok(digests::of(
            &self.access,
            &Part::whole(&self.nodes),
            &self.space,
        ))
    }
}

impl ExternalServers for RunningServers {
    const NAME: &'static str = "mongodb";

    async fn version(&self, node: &Node) -> Result<String, ConnectError> {
        let refusal = Arc::new(OnceLock::new());
        let noted = Arc::clone(&refusal);
        let admin = self.access.watched(node, move |error| {
            let error = of_connection(error);
            if error.permanent {
                noted.get_or_init(|| error);
            }
        })?;
        let said = admin.run_command(doc! { "buildInfo": 1 }).await;
        let said = said.map_err(|e| refusal.get().cloned().unwrap_or_else(|| of_connection(&e)))?;
        // `buildInfo` works without a login. So also send `listDatabases`, which fails if a required login is missing.
        let allowed = admin.run_command(doc! { "listDatabases": 1, "nameOnly": true });
        allowed
            .await
            .map_err(|e| match is_command(&e, UNAUTHORIZED) {
                true => ConnectError::permanent(format!("{}; {WHO}", words(&e))),
                false => of_connection(&e),
            })?;
        Ok(said.get_str("version").unwrap_or_default().to_owned())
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

    fn leftovers(&self) -> String {
        format!("the database {}", self.space)
    }
}

#[cfg(test)]
mod tests {
    use std::{
        io::{Read as _, Write as _},
        net::TcpListener,
    };

    use kit::{Login, Server, Tls};

    use super::*;

    /// Asks a listener for its version over TLS. The listener sends `answer` and closes the connection.
    fn refusal(answer: &'static [u8]) -> ConnectError {
        let listener = TcpListener::bind(("127.0.0.1", 0)).expect("a free port");
        let port = listener.local_addr().expect("an address").port();
        std::thread::spawn(move || {
            for mut stream in listener.incoming().flatten() {
                let _ = stream
                    .read(&mut [0; 16384])
                    .and_then(|_| stream.write_all(answer));
            }
        });
        let nodes = vec![Node::new("n1", "127.0.0.1")];
        let login = Login {
            tls: Tls::Unverified,
            ..Login::default()
        };
        let servers = RunningServers {
            access: Arc::new(
                Access::to_others(Server::on_each(&nodes, port), login, "", None)
                    .expect("no files"),
            ),
            space: "schism_1".to_owned(),
            nodes,
        };
        kit::block_on(servers.version(&servers.nodes[0])).expect_err("the listener is not MongoDB")
    }

    #[test]
    fn a_refused_handshake_is_permanent() {
        // A TLS record with the fatal alert `bad_certificate`.
        let error = refusal(b"\x15\x03\x03\x00\x02\x02\x2a");
        assert!(error.permanent, "{error}");
    }

    #[test]
    fn a_connection_that_ends_in_the_handshake_is_tried_again() {
        let error = refusal(b"");
        assert!(!error.permanent, "{error}");
    }
}
