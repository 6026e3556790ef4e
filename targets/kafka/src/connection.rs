//! Opens connections to Kafka, with the right bootstrap server, credentials and encryption.

use std::time::Duration;

use kit::{ClientCertificate, ConnectError, Encryption, Login, Node, Server, Tls};
use krafka::{
    Kafka as Connection,
    auth::{AuthConfig, TlsConfig},
};

use crate::{Mechanism, errors::of_connection};

/// The time within which a server must accept a connection.
const CONNECT: Duration = Duration::from_secs(1);
/// The time within which a server must answer.
pub(crate) const ANSWER: Duration = Duration::from_millis(1500);

/// The addresses of the servers, and the credentials for them.
#[derive(Debug)]
pub(crate) struct Access {
    servers: Vec<Server>,
    login: Login,
    mechanism: Mechanism,
    certificate: Option<ClientCertificate>,
}

impl Access {
    pub(crate) fn new(servers: Vec<Server>, login: Login, mechanism: Mechanism) -> Self {
        Self {
            servers,
            login,
            mechanism,
            certificate: None,
        }
    }

    /// Makes clients show a certificate. Fails if a file for TLS is unfit.
    pub(crate) fn showing(self, certificate: Option<ClientCertificate>) -> Result<Self, String> {
        let encryption = Encryption {
            tls: self.login.tls.clone(),
            certificate,
        };
        // The driver has its own TLS, and would only complain when it connects.
        encryption.openssl()?;
        Ok(Self {
            certificate: encryption.certificate,
            ..self
        })
    }

    /// Opens a connection. The server on `node` is the only bootstrap server. It tells the client which servers exist and which
    /// of them lead the partitions. The client then sends its messages to these leaders.
    pub(crate) async fn open(&self, node: &Node) -> Result<Connection, ConnectError> {
        let address = Server::of(&self.servers, node)?.address();
        let mut connection = Connection::builder(address)
            .client_id("schism")
            .connect_timeout(CONNECT)
            .request_timeout(ANSWER);
        if let Some(security) = self.security() {
            connection = connection.security(security);
        }
        connection.connect().await.map_err(of_connection)
    }

    /// Returns the settings for the login and for the encryption, if there are any.
    fn security(&self) -> Option<AuthConfig> {
        let tls = match &self.login.tls {
            Tls::Off => None,
            Tls::Verified { ca: None } => Some(TlsConfig::new()),
            Tls::Verified { ca: Some(file) } => {
                Some(TlsConfig::new().with_ca_cert(file.display().to_string()))
            }
            Tls::Unverified => Some(TlsConfig::insecure()),
        };
        let tls = tls.map(|tls| match &self.certificate {
            Some(ClientCertificate { cert, key }) => {
                tls.with_client_cert(cert.display().to_string(), key.display().to_string())
            }
            None => tls,
        });
        let Some(user) = &self.login.user else {
            return tls.map(AuthConfig::ssl);
        };
        let password = self.login.password.as_ref();
        let password = password.map_or("", |password| password.reveal());
        let sasl = match self.mechanism {
            Mechanism::Plain => AuthConfig::sasl_plain(user, password),
            Mechanism::ScramSha256 => AuthConfig::sasl_scram_sha256(user, password),
            Mechanism::ScramSha512 => AuthConfig::sasl_scram_sha512(user, password),
        };
        Some(match tls {
            Some(tls) => sasl.with_tls(tls),
            None => sasl,
        })
    }
}
