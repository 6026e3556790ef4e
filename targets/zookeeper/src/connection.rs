//! Opens ZooKeeper sessions, with the right server and credentials.

use std::{collections::BTreeMap, time::Duration};

use kit::{ClientCertificate, ConnectError, Encryption, Login, Node, Server};
use openssl::ssl::SslConnectorBuilder;
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpStream,
};
use zookeeper_client::{Client, Error};

use crate::{relay::Relay, status::Status};

/// The session timeout: how long a session survives after it loses its connection. A client keeps its locks until its session
/// ends. The client library sends heartbeats, so an idle session does not expire.
pub(crate) const SESSION: Duration = Duration::from_secs(4);

/// The addresses of the servers, and the credentials for them.
pub(crate) struct Access {
    servers: Vec<Server>,
    login: Login,
    /// With TLS, the relay to the server of each node.
    relays: BTreeMap<String, Relay>,
}

impl Access {
    /// Returns the access to servers that need no login and no encryption.
    pub(crate) fn plain(servers: Vec<Server>) -> Self {
        Self {
            servers,
            login: Login::default(),
            relays: BTreeMap::new(),
        }
    }

    pub(crate) fn new(
        servers: Vec<Server>,
        login: Login,
        certificate: Option<ClientCertificate>,
    ) -> Result<Self, String> {
        let encryption = Encryption {
            tls: login.tls.clone(),
            certificate,
        };
        let mut relays = BTreeMap::new();
        if let Some(tls) = encryption.openssl()?.map(SslConnectorBuilder::build) {
            for server in &servers {
                let relay = Relay::start(server.clone(), tls.clone());
                let relay = relay.map_err(|e| format!("tls: cannot listen on loopback: {e}"))?;
                relays.insert(server.node.name.clone(), relay);
            }
        }
        Ok(Self {
            servers,
            login,
            relays,
        })
    }

    /// Returns the address that leads to the server of a node.
    fn address(&self, node: &Node) -> Result<String, String> {
        match self.relays.get(&node.name) {
            Some(relay) => Ok(relay.address.to_string()),
            None => Server::of(&self.servers, node).map(Server::address),
        }
    }

    /// Opens a session with a node's server. Creating a session requires a quorum of the servers.
    pub(crate) async fn open(&self, node: &Node) -> Result<Client, ConnectError> {
        let mut connector = Client::connector()
            .with_session_timeout(SESSION)
            .with_fail_eagerly();
        if let Some(user) = &self.login.user {
            let password = self.login.password.as_ref().map_or("", |p| p.reveal());
            connector = connector.with_auth("digest", format!("{user}:{password}").as_bytes());
        }
        let opened = connector.connect(&self.address(node)?).await;
        opened.map_err(
            |e| match self.relays.get(&node.name).and_then(Relay::failure) {
                Some(failure) if e != Error::AuthFailed => failure,
                _ => ConnectError::new(e == Error::AuthFailed, e.to_string()),
            },
        )
    }

    /// Asks the server of a node for its status.
    pub(crate) async fn status(&self, node: &Node) -> Result<Status, String> {
        let said = self.command(node, "srvr").await?;
        Status::read(&said).ok_or_else(|| said.trim().to_owned())
    }

    /// Sends a four-letter command to the server of a node, and returns the answer.
    pub(crate) async fn command(&self, node: &Node, command: &str) -> Result<String, String> {
        let words = |e: std::io::Error| e.to_string();
        let to = self.address(node)?;
        let mut server = TcpStream::connect(to).await.map_err(words)?;
        server.write_all(command.as_bytes()).await.map_err(words)?;
        let mut said = String::new();
        server.read_to_string(&mut said).await.map_err(words)?;
        Ok(said)
    }
}
