//! Opens connections to PostgreSQL: selects the server, the user, and the encryption.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use kit::{ClientCertificate, ConnectError, Login, Node, Server, Tls};
use openssl::ssl::SslConnector;
use postgres_openssl::MakeTlsConnector;
use tokio::task::JoinHandle;
use tokio_postgres::{
    Client, Config, NoTls, SimpleQueryMessage,
    config::{SslMode, TargetSessionAttrs},
    error::SqlState,
};

use crate::{
    Isolation,
    errors::words,
    login::{self, Attempt},
};

/// The time within which one server must accept a connection.
const CONNECT: Duration = Duration::from_secs(1);
/// The statement that limits how long a transaction may wait for its client. Without the limit, a client that
/// was cut off would keep its locks.
const IDLE: &str = "SET LOCAL idle_in_transaction_session_timeout = '5s'";

/// The addresses of the servers, and the credentials for them.
#[derive(Clone)]
pub(crate) struct Access {
    servers: Vec<Server>,
    user: String,
    password: Option<control::Password>,
    database: String,
    tls: Option<Encryption>,
    /// Whether a session may outlive its client and serve other applications, as it does behind a pooler.
    shares_sessions: bool,
    /// The settings of `tls`, as libpq's variables.
    tls_variables: Vec<Variable>,
}

/// An environment variable, with its value if it should have one.
type Variable = (&'static str, Option<String>);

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
    /// The statement that begins a transaction.
    pub(crate) begin: String,
}

impl Connection {
    /// Sends a statement, and returns the first value of the answer. Returns `None` for no row and for `NULL`.
    pub(crate) async fn value(&self, statement: &str) -> Result<Option<String>, ConnectError> {
        let said = self.client.simple_query(statement).await;
        let said = said.map_err(|e| login::of_statement(&e))?;
        Ok(said.iter().find_map(|message| match message {
            SimpleQueryMessage::Row(row) => row.get(0).map(str::to_owned),
            _ => None,
        }))
    }

    /// Sends a statement, and returns whether the server says that it has no such function or feature.
    pub(crate) async fn lacks(&self, statement: &str) -> Result<bool, ConnectError> {
        match self.client.simple_query(statement).await {
            Ok(_) => Ok(false),
            Err(e) => match e.code() {
                Some(&SqlState::UNDEFINED_FUNCTION | &SqlState::FEATURE_NOT_SUPPORTED) => Ok(true),
                _ => Err(login::of_statement(&e)),
            },
        }
    }

    /// Sends a statement that other databases with PostgreSQL's protocol may not know. Returns whether the server accepted it.
    async fn wish(&self, statement: &str) -> Result<bool, String> {
        match self.client.batch_execute(statement).await {
            Err(e) if e.as_db_error().is_none() => Err(words(&e)),
            answer => Ok(answer.is_ok()),
        }
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        // Abort the background task that drives the connection. Otherwise, it would keep waiting for a server that does not answer.
        self.driving.abort();
    }
}

impl Access {
    /// Creates an `Access` from the user's settings. `Err` says what is wrong with the certificates.
    pub(crate) fn new(
        at: Vec<Server>,
        login: &Login,
        certificate: Option<ClientCertificate>,
        database: &str,
    ) -> Result<Self, String> {
        let tls = login.tls.clone();
        let (mode, ca) = match &tls {
            Tls::Off => ("disable", None),
            Tls::Unverified => ("require", None),
            Tls::Verified { ca } => ("verify-full", ca.as_ref()),
        };
        let files = [
            ("PGSSLROOTCERT", ca),
            ("PGSSLCERT", certificate.as_ref().map(|it| &it.cert)),
            ("PGSSLKEY", certificate.as_ref().map(|it| &it.key)),
        ];
        let files = files.into_iter().filter_map(|(name, file)| {
            Some((
                name,
                Some(std::path::absolute(file?).ok()?.display().to_string()),
            ))
        });
        let tls_variables = files
            .chain([("PGSSLMODE", Some(mode.to_owned()))])
            .collect();
        let context = kit::Encryption { tls, certificate }.openssl()?;
        let user = login.user.clone().unwrap_or_else(|| "postgres".to_owned());
        Ok(Self {
            database: match database {
                "" => user.clone(),
                database => database.to_owned(),
            },
            tls: context.map(|context| Encryption {
                context: context.build(),
                verify: login.tls != Tls::Unverified,
            }),
            password: login.password.clone(),
            servers: at,
            user,
            shares_sessions: false,
            tls_variables,
        })
    }

    /// Keeps clients from changing any setting of a session. This is for servers that other people run.
    pub(crate) fn sharing_sessions(self) -> Self {
        Self {
            shares_sessions: true,
            ..self
        }
    }

    /// Returns the variables that lead a user's own program to the primary.
    pub(crate) fn variables(&self) -> Vec<Variable> {
        let each = |part: fn(&Server) -> String| {
            Some(Vec::from_iter(self.servers.iter().map(part)).join(","))
        };
        let password = self.password.as_ref().map(|it| it.reveal().to_owned());
        let attributes = (self.servers.len() > 1).then(|| "read-write".to_owned());
        let mut all = vec![
            ("DB_USER", Some(self.user.clone())),
            ("DB_PASSWORD", password.clone()),
            ("DB_NAME", Some(self.database.clone())),
            ("PGHOST", each(|it| it.node.address.clone())),
            ("PGPORT", each(|it| it.port.to_string())),
            ("PGUSER", Some(self.user.clone())),
            ("PGPASSWORD", password),
            ("PGDATABASE", Some(self.database.clone())),
            ("PGTARGETSESSIONATTRS", attributes),
            ("PGCONNECT_TIMEOUT", Some("2".to_owned())),
            // These would win over PGHOST, and lead to another server.
            ("PGHOSTADDR", None),
            ("PGSERVICE", None),
        ];
        all.extend(self.tls_variables.iter().cloned());
        all
    }

    /// Opens a connection for a client of this node.
    pub(crate) async fn connect(&self, node: &Node, to: To) -> Result<Connection, ConnectError> {
        let mut config = Config::new();
        config
            .user(&self.user)
            .dbname(&self.database)
            .application_name("schism")
            .connect_timeout(CONNECT);
        if let Some(password) = &self.password {
            config.password(password.reveal());
        }
        let own = Server::of(&self.servers, node)?;
        config.host(&own.node.address).port(own.port);
        if to == To::Primary && self.servers.len() > 1 {
            for other in self.servers.iter().filter(|s| s.node != own.node) {
                config.host(&other.node.address).port(other.port);
            }
            config.target_session_attrs(TargetSessionAttrs::ReadWrite);
        }
        let shown = Arc::new(AtomicBool::new(false));
        let told = |error| {
            let attempt = Attempt {
                tls: self.tls.is_some(),
                certificate: shown.load(Ordering::Relaxed),
                password: self.password.is_some(),
            };
            attempt.failed(&error)
        };
        let (client, driving) = match &self.tls {
            None => {
                config.ssl_mode(SslMode::Disable);
                let (client, connection) = config.connect(NoTls).await.map_err(told)?;
                (client, tokio::spawn(async { drop(connection.await) }))
            }
            Some(tls) => {
                config.ssl_mode(SslMode::Require);
                let connected = config.connect(tls.connector(Arc::clone(&shown))).await;
                let (client, connection) = connected.map_err(told)?;
                (client, tokio::spawn(async { drop(connection.await) }))
            }
        };
        Ok(Connection {
            client,
            driving,
            begin: "BEGIN".to_owned(),
        })
    }

    /// Opens a connection whose transactions have this isolation level. If sessions are shared, a statement that is a transaction
    /// by itself has the server's default level instead. PostgreSQL makes such a statement atomic at every level.
    pub(crate) async fn session(
        &self,
        node: &Node,
        to: To,
        isolation: Isolation,
    ) -> Result<Connection, String> {
        let mut connection = self.connect(node, to).await?;
        let level = isolation.sql();
        if !self.shares_sessions {
            let default = format!("SET default_transaction_isolation = '{level}'");
            connection.wish(&default).await?;
        }
        let plain = format!("BEGIN ISOLATION LEVEL {level}");
        let limited = format!("{plain}; {IDLE}");
        let knows_limit = connection.wish(&limited).await?;
        connection.wish("ROLLBACK").await?;
        connection.begin = if knows_limit { limited } else { plain };
        Ok(connection)
    }
}

/// The settings of encrypted connections.
#[derive(Clone)]
struct Encryption {
    context: SslConnector,
    /// Whether the server's certificate is checked.
    verify: bool,
}

impl Encryption {
    /// Returns a connector that records in `shown` whether the server that it tried last has shown a certificate.
    fn connector(&self, shown: Arc<AtomicBool>) -> MakeTlsConnector {
        let verify = self.verify;
        let mut connector = MakeTlsConnector::new(self.context.clone());
        connector.set_callback(move |configuration, _| {
            configuration.set_verify_hostname(verify);
            shown.store(false, Ordering::Relaxed);
            let (mode, shown) = (configuration.verify_mode(), Arc::clone(&shown));
            configuration.set_verify_callback(mode, move |is_trusted, _| {
                shown.store(true, Ordering::Relaxed);
                is_trusted
            });
            Ok(())
        });
        connector
    }
}
