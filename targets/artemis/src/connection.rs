//! Opens AMQP 1.0 connections to ActiveMQ Artemis. This includes choosing a broker and logging in.

use std::time::Duration;

use fe2o3_amqp::{
    Connection, Session,
    connection::{ConnectionHandle, OpenError},
    sasl_profile::SaslProfile,
    session::SessionHandle,
    types::sasl::SaslCode,
};
use kit::{ConnectError, Login, Node, Server, Tls};
use tokio::net::TcpStream;

use crate::errors::BrokerError;

/// The time within which a broker must accept a connection. If the broker is paused, its kernel still accepts the TCP connection,
/// but the handshake gets no answer.
const CONNECT: Duration = Duration::from_millis(1500);
/// The number of milliseconds after which a silent connection is considered lost.
const SILENCE: u32 = 8000;

/// The brokers to which clients connect, and the credentials for them.
#[derive(Clone)]
pub(crate) struct Access {
    /// A replicated pair, or all brokers of an existing installation that schism did not start.
    pub(crate) servers: Vec<Server>,
    pub(crate) login: Login,
}

/// A connection to one broker.
pub(crate) struct Link {
    pub(crate) session: SessionHandle<()>,
    /// The handle that keeps the connection open. Dropping the handle closes the connection.
    _connection: ConnectionHandle<()>,
}

impl Access {
    /// Opens a connection to an active broker, like a client that is configured with both brokers of a pair. Tries the broker of
    /// `node` first. A passive broker refuses connections.
    pub(crate) async fn open_active(&self, node: &Node) -> Result<Link, ConnectError> {
        let (mut refused, mut permanent) = (Vec::new(), false);
        for server in self.in_order(node) {
            match self.open(server).await {
                Ok(link) => return Ok(link),
                Err(why) => {
                    permanent |= why.permanent;
                    refused.push(format!("{}: {why}", server.node.name));
                }
            }
        }
        Err(ConnectError::new(permanent, refused.join("; ")))
    }

    /// Returns the brokers in the order in which a client tries them.
    fn in_order(&self, node: &Node) -> impl Iterator<Item = &Server> {
        let is_own = |server: &Server| server.node.name == node.name;
        let own = self.servers.iter().position(is_own).unwrap_or(0);
        let (before, after) = self.servers.split_at(own);
        after.iter().chain(before)
    }

    /// Opens a connection to this broker.
    pub(crate) async fn open(&self, server: &Server) -> Result<Link, ConnectError> {
        if self.login.tls != Tls::Off {
            return Err(ConnectError::permanent(
                "schism supports only unencrypted connections to Artemis: set target.tls=off",
            ));
        }
        kit::within(CONNECT, async { Ok(self.connect(server).await) }).await?
    }

    async fn connect(&self, server: &Server) -> Result<Link, ConnectError> {
        let host = server.node.address.as_str();
        let stream = TcpStream::connect((host, server.port)).await;
        let stream = stream.map_err(|e| e.to_string())?;
        stream.set_nodelay(true).map_err(|e| e.to_string())?;
        let profile = match (&self.login.user, &self.login.password) {
            (None, None) => SaslProfile::Anonymous,
            (user, password) => SaslProfile::Plain {
                username: user.clone().unwrap_or_default(),
                password: password.as_ref().map_or("", |p| p.reveal()).to_owned(),
            },
        };
        let opening = Connection::builder()
            .container_id("schism")
            .hostname(host)
            .sasl_profile(profile)
            .idle_time_out(SILENCE)
            .open_with_stream(stream);
        let mut connection = opening.await.map_err(of_handshake)?;
        let session = Session::begin(&mut connection).await;
        Ok(Link {
            session: session.map_err(BrokerError::of)?,
            _connection: connection,
        })
    }
}

fn of_handshake(error: OpenError) -> ConnectError {
    match &error {
        OpenError::SaslError { code, .. } => {
            ConnectError::new(!matches!(code, SaslCode::SysTemp), kit::causes(&error))
        }
        _ => BrokerError::of(error).into(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_client_tries_its_own_broker_first_or_the_primary_if_its_node_has_none() {
        let node = |name: &str| Node::new(name, "10.77.0.1");
        let server = |name| Server {
            node: node(name),
            port: 1,
        };
        let access = Access {
            servers: ["n1", "n2"].map(server).to_vec(),
            login: Login::default(),
        };
        for (from, expected) in [
            ("n1", ["n1", "n2"]),
            ("n2", ["n2", "n1"]),
            ("n3", ["n1", "n2"]),
        ] {
            let (of, order) = (node(from), |s: &Server| s.node.name.clone());
            let tried: Vec<String> = access.in_order(&of).map(order).collect();
            assert_eq!(tried, expected, "{from}");
        }
    }

    #[test]
    fn a_refused_login_is_permanent_unless_the_broker_calls_it_temporary() {
        let permanent = |code| {
            of_handshake(OpenError::SaslError {
                code,
                additional_data: None,
            })
            .permanent
        };
        assert!(permanent(SaslCode::Auth) && !permanent(SaslCode::SysTemp));
        assert!(!of_handshake(OpenError::RemoteClosed).permanent);
    }
}
