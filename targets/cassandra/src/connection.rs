//! Opens connections to Cassandra. Each connection goes to a single node, which forwards requests to other nodes if necessary.

use std::{fmt, net::SocketAddr, sync::Arc, time::Duration};

use kit::{ClientCertificate, ConnectError, Encryption, Login, Node, Server};
use scylla::{
    client::{
        caching_session::CachingSession, execution_profile::ExecutionProfile,
        session_builder::SessionBuilder,
    },
    cluster::{NodeAddr, metadata::Peer},
    errors::{
        ConnectionError, ConnectionPoolError, ConnectionSetupRequestErrorKind, DbError,
        MetadataError, NewSessionError,
    },
    policies::{
        host_filter::HostFilter, retry::FallthroughRetryPolicy,
        timestamp_generator::MonotonicTimestampGenerator,
    },
};

use crate::tls::{encryption, is_refusal};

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
    encryption: Encryption,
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
            encryption: Encryption {
                tls: login.tls.clone(),
                certificate: None,
            },
            login,
            clock: Arc::new(MonotonicTimestampGenerator::new()),
        }
    }

    /// Makes clients show a certificate. Fails if a file for TLS is unfit.
    pub(crate) fn showing(
        mut self,
        certificate: Option<ClientCertificate>,
    ) -> Result<Self, String> {
        self.encryption.certificate = certificate;
        self.encryption.openssl()?;
        Ok(self)
    }

    /// Opens a session with the server of a node, and with no other. Tries only once.
    pub(crate) async fn open(&self, node: &Node) -> Result<CachingSession, ConnectError> {
        let server = Server::of(&self.servers, node)?;
        let address = server.address();
        let found = tokio::net::lookup_host(&address).await;
        let mut found = found.map_err(|e| format!("{address}: {e}"))?;
        let address = found.next().ok_or("the host has no address".to_owned())?;
        let tls = encryption(&self.encryption, &server.node.address, address.ip());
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
            .tls_context(tls.map_err(ConnectError::permanent)?);
        if let Some(user) = &self.login.user {
            let password = self.login.password.as_ref();
            session = session.user(user, password.map_or("", |password| password.reveal()));
        }
        let session = session
            .build()
            .await
            .map_err(|e| ConnectError::new(is_permanent(&e), kit::causes(&e)))?;
        Ok(CachingSession::from(session, STATEMENTS))
    }
}

/// Returns whether the login or the TLS handshake was refused.
fn is_permanent(error: &NewSessionError) -> bool {
    let NewSessionError::MetadataError(MetadataError::ConnectionPoolError(
        ConnectionPoolError::Broken {
            last_connection_error,
        },
    )) = error
    else {
        return false;
    };
    match last_connection_error {
        ConnectionError::ConnectionSetupRequestError(setup) => matches!(
            setup.error,
            ConnectionSetupRequestErrorKind::MissingAuthentication
                | ConnectionSetupRequestErrorKind::DbError(DbError::AuthenticationError, _)
        ),
        ConnectionError::IoError(error) => is_refusal(error),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use std::{
        io::{Read as _, Write as _},
        net::TcpListener,
    };

    use super::*;

    /// Connects to a listener that answers the request `OPTIONS`, and then answers `STARTUP` with this opcode and body
    /// (native_protocol_v4.spec).
    fn refusal(opcode: u8, body: &'static [u8]) -> ConnectError {
        const SUPPORTED: (u8, &[u8]) = (6, &[0, 0]);
        let listener = TcpListener::bind(("127.0.0.1", 0)).expect("a free port");
        let port = listener.local_addr().expect("an address").port();
        std::thread::spawn(move || -> std::io::Result<()> {
            let (mut stream, _) = listener.accept()?;
            for (opcode, body) in [SUPPORTED, (opcode, body)] {
                let mut header = [0; 9];
                stream.read_exact(&mut header)?;
                let [_, _, high, low, _, length @ ..] = header;
                stream.read_exact(&mut vec![0; u32::from_be_bytes(length) as usize])?;
                stream.write_all(&[0x84, 0, high, low, opcode, 0, 0, 0, body.len() as u8])?;
                stream.write_all(body)?;
            }
            stream.read_to_end(&mut Vec::new()).map(drop)
        });
        let nodes = [Node::new("n1", "127.0.0.1")];
        let access = Access::new(Server::on_each(&nodes, port), Login::default());
        kit::block_on(access.open(&nodes[0])).expect_err("a refusal")
    }

    #[test]
    fn a_refused_login_is_permanent_and_an_overloaded_server_is_not() {
        let asks_for_login = refusal(3, b"\0\x01x");
        assert!(asks_for_login.permanent, "{asks_for_login}");
        let wrong_password = refusal(0, b"\0\0\x01\0\0\x01x");
        assert!(wrong_password.permanent, "{wrong_password}");
        let overloaded = refusal(0, b"\0\0\x10\x01\0\x0eauthentication");
        assert!(!overloaded.permanent, "{overloaded}");
    }
}
