//! Opens connections to Redis: finds the server that a client should use, and logs in to it.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use kit::{ClientCertificate, ConnectError, Encryption, Login, Node, Server};
use openssl::ssl::SslConnector;
use redis::{
    AsyncConnectionConfig, Client, ConnectionAddr, IntoConnectionInfo as _, RedisConnectionInfo,
    RedisError, aio::MultiplexedConnection, cmd,
};
use tokio::net::TcpStream;

use crate::{
    SENTINEL_PORT, Topology,
    errors::of_connection,
    info::Info,
    slots::{self, Place, Share},
    stored::Stored,
    written::Written,
};

/// The time within which a server must accept a connection.
const CONNECT: Duration = Duration::from_secs(1);
/// The time within which a server must accept a connection with TLS.
const CONNECT_ENCRYPTED: Duration = Duration::from_secs(3);
/// The time after which a client also asks the next sentinel.
const NEXT_SENTINEL: Duration = Duration::from_millis(200);
/// The name under which Sentinel knows the primary.
pub(crate) const PRIMARY: &str = "schism";

/// The source that tells a client which server to use.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Guide {
    /// No source is needed: a client uses the server of its own node.
    Nobody,
    /// A sentinel, which knows which server is the primary.
    Sentinel,
    /// The Redis Cluster server on the client's node. It knows which server holds each key.
    Cluster,
}

/// The addresses of the servers, and the credentials for them.
#[derive(Clone)]
pub(crate) struct Access {
    servers: Vec<Server>,
    /// The nodes that run only a sentinel. Without any, each server has one on its node.
    pub(crate) sentinels: Vec<Node>,
    pub(crate) login: Login,
    guide: Guide,
    database: u16,
    tls: Option<SslConnector>,
    pub(crate) written: Arc<Written>,
}

impl Guide {
    /// Returns how clients find their server, given the topology and the number of servers.
    pub(crate) fn of(topology: Topology, servers: usize) -> Self {
        match topology {
            Topology::Cluster => Self::Cluster,
            Topology::Sentinel if servers > 1 => Self::Sentinel,
            Topology::Sentinel | Topology::Redlock => Self::Nobody,
        }
    }
}

impl Access {
    pub(crate) fn new(servers: Vec<Server>, login: Login, guide: Guide) -> Self {
        Self {
            servers,
            sentinels: Vec::new(),
            login,
            guide,
            database: 0,
            tls: None,
            written: Arc::default(),
        }
    }

    /// Uses another database, and encrypts the connections if the login asks for it.
    pub(crate) fn attaching(
        self,
        database: u16,
        certificate: Option<ClientCertificate>,
    ) -> Result<Self, String> {
        let tls = self.login.tls.clone();
        let tls = Encryption { tls, certificate }.openssl()?;
        let tls = tls.map(|tls| tls.build());
        Ok(Self {
            database,
            tls,
            ..self
        })
    }

    /// Returns the source that tells a client which server to use.
    pub(crate) fn guide(&self) -> Guide {
        self.guide
    }

    /// Opens a connection to the server of a node.
    pub(crate) async fn own(&self, node: &Node) -> Result<MultiplexedConnection, ConnectError> {
        self.open(&node.address, Server::of(&self.servers, node)?.port)
            .await
    }

    /// Returns which server holds which keys, according to `node`.
    pub(crate) async fn shares(&self, node: &Node) -> Result<Vec<Share>, String> {
        match self.guide {
            Guide::Nobody => {
                let port = Server::of(&self.servers, node)?.port;
                Ok(vec![Share::all((node.address.clone(), port))])
            }
            Guide::Sentinel => Ok(vec![Share::all(self.leader(node).await?)]),
            Guide::Cluster => {
                let mut server = self.own(node).await?;
                let mut ask = cmd("CLUSTER");
                let said = ask.arg("NODES").query_async(&mut server).await;
                let said: String = said.map_err(words)?;
                Ok(slots::shares(&said, self.tls.is_some()))
            }
        }
    }

    /// Tells the run that the open call goes to this server.
    pub(crate) fn note_receiver(&self, (host, port): &Place) {
        let is_there =
            |it: &&Server| it.port == *port && [&it.node.address, &it.node.name].contains(&host);
        if let Some(server) = self.servers.iter().find(is_there) {
            kit::sent_to(&server.node.name);
        }
    }

    /// Returns all servers to which clients write.
    pub(crate) async fn all(&self, node: &Node) -> Result<BTreeSet<Place>, String> {
        if self.guide == Guide::Nobody {
            let place = |server: &Server| (server.node.address.clone(), server.port);
            return Ok(self.servers.iter().map(place).collect());
        }
        let shares = self.shares(node).await?.into_iter();
        Ok(shares.map(|share| share.primary).collect())
    }

    /// Asks the sentinel of a node for the address of the primary. For a server without one, asks all in turn. Each server begins with
    /// another, so that a sentinel which is cut off keeps some clients.
    pub(crate) async fn leader(&self, node: &Node) -> Result<Place, String> {
        let position = self.servers.iter().position(|it| it.node.name == node.name);
        let Some(first) = position.filter(|_| !self.sentinels.is_empty()) else {
            return self.named_by(node).await;
        };
        let asked = Vec::from_iter((0..self.sentinels.len()).map(|turn| {
            Box::pin(async move {
                tokio::time::sleep(NEXT_SENTINEL * turn as u32).await;
                self.named_by(&self.sentinels[(first + turn) % self.sentinels.len()])
                    .await
            })
        }));
        Ok(futures::future::select_ok(asked).await?.0)
    }

    async fn named_by(&self, node: &Node) -> Result<Place, String> {
        let mut sentinel = self.sentinel(node).await?;
        let mut ask = cmd("SENTINEL");
        ask.arg("GET-MASTER-ADDR-BY-NAME").arg(PRIMARY);
        ask.query_async(&mut sentinel).await.map_err(words)
    }

    /// Opens a connection to the sentinel of a node.
    pub(crate) async fn sentinel(
        &self,
        node: &Node,
    ) -> Result<MultiplexedConnection, ConnectError> {
        self.open(&node.address, SENTINEL_PORT).await
    }

    /// Opens a connection to a server that was named as a primary. A sentinel may name a server that has stepped down, so its
    /// clients must ask the server for its role ("Sentinel client spec").
    pub(crate) async fn primary(
        &self,
        (address, port): &Place,
    ) -> Result<MultiplexedConnection, String> {
        let mut server = self.open(address, *port).await?;
        if self.guide == Guide::Sentinel {
            let replication = Info::by(&mut server, &["INFO", "replication"]).await?;
            if !replication.has("role", "master") {
                return Err(format!(
                    "the sentinel names {address}, which is not a primary"
                ));
            }
        }
        Ok(server)
    }

    /// Opens a connection.
    pub(crate) async fn open(
        &self,
        address: &str,
        port: u16,
    ) -> Result<MultiplexedConnection, ConnectError> {
        let mut who = RedisConnectionInfo::default().set_db(self.database.into());
        // A clone may not survive `CLIENT SETINFO`.
        who = who.set_skip_set_lib_name();
        if let Some(user) = &self.login.user {
            who = who.set_username(user);
        }
        if let Some(password) = &self.login.password {
            who = who.set_password(password.reveal());
        }
        // Set no response timeout, because schism already limits the time of each call.
        let settings = AsyncConnectionConfig::new()
            .set_connection_timeout(Some(CONNECT))
            .set_response_timeout(None);
        let Some(tls) = &self.tls else {
            let to = ConnectionAddr::Tcp(address.to_owned(), port);
            let to = to.into_connection_info().map_err(words)?;
            let client = Client::open(to.set_redis_settings(who)).map_err(words)?;
            let opened = client.get_multiplexed_async_connection_with_config(&settings);
            return opened.await.map_err(of_connection);
        };
        let open = async {
            let tcp = TcpStream::connect((address, port)).await;
            let stream = kit::handshake(tls, address, tcp.map_err(|e| e.to_string())?).await?;
            let opened = MultiplexedConnection::new_with_config(&who, stream, settings).await;
            let (connection, driver) = opened.map_err(of_connection)?;
            // The driver ends when the last copy of the connection is dropped.
            tokio::spawn(driver);
            Ok::<_, ConnectError>(connection)
        };
        kit::within(CONNECT_ENCRYPTED, async { Ok(open.await) }).await?
    }
}

/// Returns the names of all keys of a run that one server holds.
pub(crate) async fn keys(
    server: &mut MultiplexedConnection,
    space: &str,
) -> Result<BTreeSet<Vec<u8>>, RedisError> {
    let (mut all, mut at) = (BTreeSet::new(), 0_u64);
    loop {
        let mut scan = cmd("SCAN");
        scan.arg(at).arg("MATCH").arg(format!("{space}:*"));
        let found = scan.arg("COUNT").arg(1000).query_async(server).await;
        let (next, names): (u64, Vec<Stored>) = found?;
        all.extend(names.into_iter().map(|name| name.0));
        at = next;
        if at == 0 {
            return Ok(all);
        }
    }
}

/// Returns the text of an error and of its causes.
pub(crate) fn words(error: RedisError) -> String {
    kit::causes(&error)
}
