//! Opens ZooKeeper sessions, with the right server and credentials.

use std::time::Duration;

use kit::{ConnectError, Login, Node, Server, Tls};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpStream,
};
use zookeeper_client::{Client, Error};

use crate::status::Status;

/// The session timeout: how long a session survives after it loses its connection. A client keeps its locks until its session
/// ends. The client library sends heartbeats, so an idle session does not expire.
pub(crate) const SESSION: Duration = Duration::from_secs(4);

/// The addresses of the servers, and the credentials for them.
#[derive(Clone)]
pub(crate) struct Access {
    servers: Vec<Server>,
    login: Login,
}

impl Access {
    pub(crate) fn new(servers: Vec<Server>, login: Login) -> Self {
        Self { servers, login }
    }

    /// Opens a session with a node's server. Creating a session requires a quorum of the servers.
    pub(crate) async fn open(&self, node: &Node) -> Result<Client, ConnectError> {
        let server = Server::of(&self.servers, node)?;
        if self.login.tls != Tls::Off {
            return Err(ConnectError::permanent(
                "schism does not support encrypted connections to ZooKeeper: set target.tls=off",
            ));
        }
        let mut connector = Client::connector()
            .with_session_timeout(SESSION)
            .with_fail_eagerly();
        if let Some(user) = &self.login.user {
            let password = self.login.password.as_ref().map_or("", |p| p.reveal());
            connector = connector.with_auth("digest", format!("{user}:{password}").as_bytes());
        }
        let opened = connector.connect(&server.address()).await;
        opened.map_err(|e| ConnectError::new(e == Error::AuthFailed, e.to_string()))
    }

    /// Asks the server of a node for its status.
    pub(crate) async fn status(&self, node: &Node) -> Result<Status, String> {
        let said = self.command(node, "srvr").await?;
        Status::read(&said).ok_or_else(|| said.trim().to_owned())
    }

    /// Sends a four-letter command to the server of a node, and returns the answer.
    pub(crate) async fn command(&self, node: &Node, command: &str) -> Result<String, String> {
        let words = |e: std::io::Error| e.to_string();
        let to = (node.address.as_str(), Server::of(&self.servers, node)?.port);
        let mut server = TcpStream::connect(to).await.map_err(words)?;
        server.write_all(command.as_bytes()).await.map_err(words)?;
        let mut said = String::new();
        server.read_to_string(&mut said).await.map_err(words)?;
        Ok(said)
    }
}
