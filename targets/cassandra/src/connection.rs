//! Opens connections to Cassandra. Each connection goes to a single node, which forwards requests to other nodes if necessary.

use std::{fmt, net::SocketAddr, sync::Arc, time::Duration};

use kit::{Login, Node, Server};
use scylla::{
    client::{
        caching_session::CachingSession, execution_profile::ExecutionProfile,
        session_builder::SessionBuilder,
    },
    cluster::{NodeAddr, metadata::Peer},
    policies::{
        host_filter::HostFilter, retry::FallthroughRetryPolicy,
        timestamp_generator::MonotonicTimestampGenerator,
    },
};

use crate::tls::encryption;

/// The time within which a server must accept a connection.
const CONNECT: Duration = Duration::from_secs(1);
/// The time within which a server must send the list of the other nodes.
const TOLD: Duration = Duration::from_secs(2);
/// The largest number of different statements that a client sends.
const STATEMENTS: usize = 16;

/// The addresses of the servers, and the credentials for them.
pub(crate) struct Access {
    servers: Vec<Server>,
    login: Login,
    /// The clock from which all clients take the timestamps of their writes. Cassandra orders plain writes by these timestamps.
    /// The servers' own timestamps would not do: they have a resolution of a millisecond, and come from different clocks.
    clock: Arc<MonotonicTimestampGenerator>,
}

impl fmt::Debug for Access {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Access")
            .field("servers", &self.servers)
            .finish_non_exhaustive()
    }
}

/// A filter that restricts the driver to one address. Without the filter, the driver would also connect to the other nodes.
struct Alone(SocketAddr);

impl HostFilter for Alone {
    fn accept(&self, peer: &Peer) -> bool {
        match peer.address {
            NodeAddr::Translatable(address) | NodeAddr::Untranslatable(address) => {
                address == self.0
            }
            _ => false,
        }
    }
}

impl Access {
    pub(crate) fn new(servers: Vec<Server>, login: Login) -> Self {
        Self {
            servers,
            login,
            clock: Arc::new(MonotonicTimestampGenerator::new()),
        }
    }

    /// Opens a session with the server of a node, and with no other. Tries only once.
    pub(crate) async fn open(&self, node: &Node) -> Result<CachingSession, String> {
        let server = self.servers.iter().find(|s| s.node.name == node.name);
        let server = server.ok_or("no such node")?;
        let host = &server.node.address;
        let address = match host.contains(':') {
            true => format!("[{host}]:{}", server.port),
            false => format!("{host}:{}", server.port),
        };
        let found = tokio::net::lookup_host(&address).await;
        let mut found = found.map_err(|e| format!("{address}: {e}"))?;
        let address = found.next().ok_or("the host has no address")?;
        let profile = ExecutionProfile::builder()
            .retry_policy(Arc::new(FallthroughRetryPolicy::new()))
            // The driver needs no timeout. The server has its own time limits, and schism limits the time of each call.
            .request_timeout(None)
            .build();
        let mut session = SessionBuilder::new()
            .known_node_addr(address)
            .host_filter(Arc::new(Alone(address)))
            .default_execution_profile_handle(profile.into_handle())
            .connection_timeout(CONNECT)
            .metadata_request_clientside_timeout(TOLD)
            .fetch_schema_metadata(false)
            // Do not wait until all nodes know a new table. The driver would have to ask the other nodes, and the host filter
            // forbids that.
            .auto_await_schema_agreement(false)
            .driver_config_reporting(false)
            .timestamp_generator(self.clock.clone())
            .tls_context(encryption(&self.login.tls, host, address.ip())?);
        if let Some(user) = &self.login.user {
            let password = self.login.password.as_ref();
            session = session.user(user, password.map_or("", |password| password.reveal()));
        }
        let session = session.build().await.map_err(|e| kit::causes(&e))?;
        Ok(CachingSession::from(session, STATEMENTS))
    }
}
