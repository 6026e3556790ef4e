//! Opens connections to PostgreSQL: selects the server, the user, and the encryption.

use std::{collections::BTreeMap, path::Path, sync::Arc, time::Duration};

use kit::{Login, Node, Server, Tls};
use openssl::ssl::{SslConnector, SslMethod, SslVerifyMode};
use postgres_openssl::MakeTlsConnector;
use tokio::task::JoinHandle;
use tokio_postgres::{
    Client, Config, NoTls,
    config::{SslMode, TargetSessionAttrs},
};

use crate::{Isolation, errors::words};

/// The time within which one server must accept a connection.
const CONNECT: Duration = Duration::from_secs(1);
/// The statement that limits how long a transaction may wait for its client. Without the limit, a client that
/// was cut off would keep its locks.
const IDLE: &str = "SET idle_in_transaction_session_timeout = '5s'";

/// The addresses of the servers, and the credentials for them.
#[derive(Clone)]
pub(crate) struct Access {
    servers: BTreeMap<String, Server>,
    user: String,
    password: Option<control::Password>,
    database: String,
    tls: Option<Arc<MakeTlsConnector>>,
}

/// The server that a connection should lead to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum To {
    /// The server that accepts writes, whichever it is.
    Primary,
    /// The client's own server.
    Itself,
}

/// A connection that is closed when this value is dropped.
pub(crate) struct Connection {
    pub(crate) client: Client,
    driving: JoinHandle<()>,
}

impl Drop for Connection {
    fn drop(&mut self) {
        // Abort the background task that drives the connection. Otherwise, it would keep waiting for a server that does not answer.
        self.driving.abort();
    }
}

impl Access {
    /// Creates an `Access` from the user's settings. `Err` says what is wrong with the certificates.
    pub(crate) fn new(at: Vec<Server>, login: &Login, database: &str) -> Result<Self, String> {
        let user = login.user.clone().unwrap_or_else(|| "postgres".to_owned());
        Ok(Self {
            database: match database {
                "" => user.clone(),
                database => database.to_owned(),
            },
            tls: connector(&login.tls)?.map(Arc::new),
            password: login.password.clone(),
            servers: at.into_iter().map(|s| (s.node.name.clone(), s)).collect(),
            user,
        })
    }

    /// Opens a connection for a client of this node.
    pub(crate) async fn connect(&self, node: &Node, to: To) -> Result<Connection, String> {
        let mut config = Config::new();
        config
            .user(&self.user)
            .dbname(&self.database)
            .application_name("schism")
            .connect_timeout(CONNECT);
        if let Some(password) = &self.password {
            config.password(password.reveal());
        }
        let own = self.servers.get(&node.name).ok_or("no such node")?;
        config.host(&own.node.address).port(own.port);
        if to == To::Primary && self.servers.len() > 1 {
            for other in self.servers.values().filter(|s| s.node != own.node) {
                config.host(&other.node.address).port(other.port);
            }
            config.target_session_attrs(TargetSessionAttrs::ReadWrite);
        }
        let told = |e: tokio_postgres::Error| self.advise(words(&e));
        let (client, driving) = match &self.tls {
            None => {
                config.ssl_mode(SslMode::Disable);
                let (client, connection) = config.connect(NoTls).await.map_err(told)?;
                (client, tokio::spawn(async { drop(connection.await) }))
            }
            Some(tls) => {
                config.ssl_mode(SslMode::Require);
                let connected = config.connect(MakeTlsConnector::clone(tls)).await;
                let (client, connection) = connected.map_err(told)?;
                (client, tokio::spawn(async { drop(connection.await) }))
            }
        };
        Ok(Connection { client, driving })
    }

    /// Opens a connection whose transactions have this isolation level.
    pub(crate) async fn session(
        &self,
        node: &Node,
        to: To,
        isolation: Isolation,
    ) -> Result<Connection, String> {
        let connection = self.connect(node, to).await?;
        // Send each setting in a separate statement, and ignore refusals. Other databases that speak PostgreSQL's protocol may
        // know only one of the two settings, or none.
        let isolated = format!("SET default_transaction_isolation = '{}'", isolation.sql());
        for wish in [&isolated, IDLE] {
            match connection.client.batch_execute(wish).await {
                Err(e) if e.as_db_error().is_none() => return Err(words(&e)),
                _ => {}
            }
        }
        Ok(connection)
    }

    /// Appends advice to a connection error, if the error has a known remedy.
    fn advise(&self, why: String) -> String {
        let help = if self.tls.is_some() && why.contains("does not support TLS") {
            "; use --set target.tls=off if you trust the network path to the server"
        } else if self.tls.is_some() && why.contains("certificate verify failed") {
            "; use --set target.ca=FILE to trust its certificate authority"
        } else if self.tls.is_none() && (why.contains("no encryption") || why.contains("SSL off")) {
            "; use --set target.tls=on"
        } else if self.password.is_none() && why.contains("password") {
            "; use --set 'target.password=${env:NAME}', or set PGPASSWORD"
        } else {
            ""
        };
        format!("{why}{help}")
    }
}

/// Returns the connector that encrypts connections, or `None` if they are not encrypted.
fn connector(tls: &Tls) -> Result<Option<MakeTlsConnector>, String> {
    let (ca, verify) = match tls {
        Tls::Off => return Ok(None),
        Tls::Verified { ca } => (ca.as_deref(), true),
        Tls::Unverified => (None, false),
    };
    let mut builder = SslConnector::builder(SslMethod::tls()).map_err(|e| e.to_string())?;
    if !verify {
        builder.set_verify(SslVerifyMode::NONE);
    } else if let Some(ca) = ca {
        trust(&mut builder, ca)?;
    } else {
        // An OpenSSL that is built into the program does not know where the system keeps its certificates.
        let known = openssl_probe::probe();
        if let Some(file) = &known.cert_file {
            trust(&mut builder, file)?;
        }
    }
    let mut connector = MakeTlsConnector::new(builder.build());
    connector.set_callback(move |configuration, _| {
        configuration.set_verify_hostname(verify);
        Ok(())
    });
    Ok(Some(connector))
}

fn trust(builder: &mut openssl::ssl::SslConnectorBuilder, ca: &Path) -> Result<(), String> {
    let set = builder.set_ca_file(ca);
    set.map_err(|e| format!("no certificates in {}: {e}", ca.display()))
}
