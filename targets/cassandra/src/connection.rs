//! Opens connections to Cassandra. Each connection goes to a single node, which forwards requests to other nodes if necessary.

use std::{net::SocketAddr, path::Path, sync::Arc, time::Duration};

use kit::{Login, Node, Server, Tls};
use openssl::ssl::{SslConnector, SslConnectorBuilder, SslMethod, SslVerifyMode};
use scylla::{
    client::{
        caching_session::CachingSession, execution_profile::ExecutionProfile,
        session::OpenSsl010Config, session_builder::SessionBuilder,
    },
    cluster::{NodeAddr, metadata::Peer},
    policies::{host_filter::HostFilter, retry::FallthroughRetryPolicy},
};

/// The time within which a server must accept a connection.
const CONNECT: Duration = Duration::from_secs(1);
/// The time within which a server must send the list of the other nodes.
const TOLD: Duration = Duration::from_secs(2);
/// The largest number of different statements that a client sends.
const STATEMENTS: usize = 16;

/// The addresses of the servers, and the credentials for them.
#[derive(Debug)]
pub(crate) struct Access {
    servers: Vec<Server>,
    login: Login,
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
        Self { servers, login }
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
            .tls_context(encryption(&self.login.tls)?);
        if let Some(user) = &self.login.user {
            let password = self.login.password.as_ref();
            session = session.user(user, password.map_or("", |password| password.reveal()));
        }
        let session = session.build().await.map_err(|e| kit::causes(&e))?;
        Ok(CachingSession::from(session, STATEMENTS))
    }
}

/// Returns the settings for encrypted connections, or `None` if they are not encrypted.
fn encryption(tls: &Tls) -> Result<Option<OpenSsl010Config>, String> {
    if *tls == Tls::Off {
        return Ok(None);
    }
    let mut builder = SslConnector::builder(SslMethod::tls()).map_err(|e| e.to_string())?;
    match tls {
        Tls::Off | Tls::Unverified => builder.set_verify(SslVerifyMode::NONE),
        Tls::Verified { ca: Some(file) } => trust(&mut builder, file)?,
        Tls::Verified { ca: None } => {
            // A statically linked OpenSSL does not know where the system keeps its certificates.
            if let Some(file) = &openssl_probe::probe().cert_file {
                trust(&mut builder, file)?;
            }
        }
    }
    Ok(Some(OpenSsl010Config::new(builder)))
}

fn trust(builder: &mut SslConnectorBuilder, ca: &Path) -> Result<(), String> {
    let set = builder.set_ca_file(ca);
    set.map_err(|e| format!("no certificates in {}: {e}", ca.display()))
}
