//! Opens ZooKeeper sessions, with the right server and credentials.

use std::{collections::BTreeMap, time::Duration};

use kit::{Login, Node, Server, Tls};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpStream,
};
use zookeeper_client::Client;

use crate::status::Status;

/// The session timeout: how long a session survives after it loses its connection. A client keeps its locks until its session
/// ends. The client library sends heartbeats, so an idle session does not expire.
pub(crate) const SESSION: Duration = Duration::from_secs(4);

/// The addresses of the servers, and the credentials for them.
#[derive(Clone)]
pub(crate) struct Access {
    servers: BTreeMap<String, Server>,
    login: Login,
}

impl Access {
    pub(crate) fn new(at: Vec<Server>, login: Login) -> Self {
        Self {
            servers: at.into_iter().map(|s| (s.node.name.clone(), s)).collect(),
            login,
        }
    }

    /// Returns the port on which a node's server listens.
    fn port(&self, node: &Node) -> Result<u16, String> {
        let server = self.servers.get(&node.name).ok_or("no such node")?;
        Ok(server.port)
    }

    /// Opens a session with a node's server. Creating a session requires a quorum of the servers.
    pub(crate) async fn open(&self, node: &Node) -> Result<Client, String> {
        let port = self.port(node)?;
        if self.login.tls != Tls::Off {
            return Err(
                "schism does not support encrypted connections to ZooKeeper: set target.tls=off"
                    .to_owned(),
            );
        }
        let mut connector = Client::connector()
            .with_session_timeout(SESSION)
            .with_fail_eagerly();
        if let Some(user) = &self.login.user {
            let password = self.login.password.as_ref().map_or("", |p| p.reveal());
            connector = connector.with_auth("digest", format!("{user}:{password}").as_bytes());
        }
        let at = match node.address.contains(':') {
            true => format!("[{}]:{port}", node.address),
            false => format!("{}:{port}", node.address),
        };
        connector.connect(&at).await.map_err(|e| e.to_string())
    }

    /// Asks the server of a node for its status.
    pub(crate) async fn status(&self, node: &Node) -> Result<Status, String> {
        let said = self.command(node, "srvr").await?;
        Status::read(&said).ok_or_else(|| said.trim().to_owned())
    }

    /// Sends a four-letter command to the server of a node, and returns the answer.
    pub(crate) async fn command(&self, node: &Node, command: &str) -> Result<String, String> {
        let words = |e: std::io::Error| e.to_string();
        let to = (node.address.as_str(), self.port(node)?);
        let mut server = TcpStream::connect(to).await.map_err(words)?;
        server.write_all(command.as_bytes()).await.map_err(words)?;
        let mut said = String::new();
        server.read_to_string(&mut said).await.map_err(words)?;
        Ok(said)
    }
}
