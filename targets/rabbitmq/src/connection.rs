//! Opens connections to RabbitMQ servers and logs in. Also asks a server for its version.

use kit::{ConnectError, Login, Node, Server, Tls};
use lapin::{
    Connection, ConnectionProperties, Error,
    uri::{AMQPAuthority, AMQPQueryString, AMQPScheme, AMQPUri, AMQPUserInfo},
};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpStream,
};

use crate::errors::of_connection;

/// The first bytes that a client sends. The server answers with its properties.
const GREETING: &[u8] = b"AMQP\x00\x00\x09\x01";

/// The number of seconds after which a silent connection is considered lost. The server then redelivers the client's
/// unacknowledged messages to other clients.
const HEARTBEAT: u16 = 4;

/// The addresses of the servers, and the credentials for them.
pub(crate) struct Access {
    servers: Vec<Server>,
    login: Login,
}

impl Access {
    pub(crate) fn new(servers: Vec<Server>, login: Login) -> Self {
        Self { servers, login }
    }

    /// Opens a connection to a node.
    pub(crate) async fn connect(&self, node: &Node) -> Result<Connection, ConnectError> {
        let server = Server::of(&self.servers, node)?;
        if self.login.tls != Tls::Off {
            return Err(ConnectError::permanent(
                "schism does not support encrypted connections to RabbitMQ: set target.tls=off",
            ));
        }
        // On a newly installed server, both the user name and the password are `guest`.
        let usual = || "guest".to_owned();
        let password = self.login.password.as_ref();
        let to = AMQPUri {
            scheme: AMQPScheme::AMQP,
            authority: AMQPAuthority {
                userinfo: AMQPUserInfo {
                    username: self.login.user.clone().unwrap_or_else(usual),
                    password: password.map_or_else(usual, |p| p.reveal().to_owned()),
                },
                host: node.address.clone(),
                port: server.port,
            },
            vhost: "/".to_owned(),
            query: AMQPQueryString {
                heartbeat: Some(HEARTBEAT),
                ..AMQPQueryString::default()
            },
        };
        let opened = Connection::connect_uri(to, ConnectionProperties::default()).await;
        opened.map_err(of_connection)
    }

    /// Asks a node for its version. This needs no login.
    pub(crate) async fn version(&self, node: &Node) -> Result<String, String> {
        let server = Server::of(&self.servers, node)?;
        let failed = |e: std::io::Error| e.to_string();
        let to = (node.address.as_str(), server.port);
        let mut stream = TcpStream::connect(to).await.map_err(failed)?;
        stream.write_all(GREETING).await.map_err(failed)?;
        let mut said = Vec::new();
        loop {
            if let Some(version) = version_in(&said) {
                return Ok(version);
            }
            if stream.read_buf(&mut said).await.map_err(failed)? == 0 {
                return Err(
                    "the server closed the connection without reporting its version".to_owned(),
                );
            }
        }
    }
}

/// Finds the version among the properties in a `connection.start` message. In this message, each name is preceded by its length.
/// Each string value is preceded by an `S` and a four-byte length.
fn version_in(said: &[u8]) -> Option<String> {
    const NAME: &[u8] = b"\x07versionS";
    let at = said.windows(NAME.len()).position(|found| found == NAME)?;
    let (length, rest) = said[at + NAME.len()..].split_first_chunk()?;
    let text = rest.get(..u32::from_be_bytes(*length) as usize)?;
    String::from_utf8(text.to_vec()).ok()
}

/// Returns the text of an error and of its causes.
pub(crate) fn words(error: Error) -> String {
    kit::causes(&error)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_version_is_found_once_all_of_it_is_there() {
        let said = b"\x07productS\x00\x00\x00\x08RabbitMQ\x07versionS\x00\x00\x00\x063.10.8\x00";
        assert_eq!(version_in(said).as_deref(), Some("3.10.8"));
        assert_eq!(version_in(&said[..said.len() - 2]), None);
    }
}
