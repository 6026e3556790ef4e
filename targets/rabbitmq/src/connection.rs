//! Opens connections to RabbitMQ servers and logs in. Also asks a server for its version.

use std::{
    net::Shutdown,
    ops::Deref,
    os::fd::AsFd as _,
    sync::{Arc, OnceLock},
    time::Duration,
};

use kit::{ClientCertificate, ConnectError, Encryption, Login, Node, Server};
use lapin::{
    ConnectionProperties, Error,
    tcp::{AMQPUriTcpExt as _, AsyncTcpStream, OpensslConnector},
    uri::{AMQPAuthority, AMQPQueryString, AMQPScheme, AMQPUri, AMQPUserInfo},
};
use tokio::{
    io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _},
    net::TcpStream,
};

use crate::{errors::of_connection, options::USUAL_VHOST};

/// The first bytes that a client sends. The server answers with its properties.
const GREETING: &[u8] = b"AMQP\x00\x00\x09\x01";

/// The number of seconds after which a silent connection is considered lost. The server then redelivers the client's
/// unacknowledged messages to other clients.
const HEARTBEAT: u16 = 4;

/// The time that a dropped connection has to close in the orderly way.
const CLOSING: Duration = Duration::from_secs(1);

/// A connection that is sure to end soon after it is dropped. The driver's own stays open if a client has given up on `basic.consume`
/// before its answer. The server would then keep messages for a subscription that nobody reads, and they would look lost.
pub(crate) struct Connection {
    driver: lapin::Connection,
    socket: Arc<OnceLock<std::net::TcpStream>>,
}

impl Deref for Connection {
    type Target = lapin::Connection;

    fn deref(&self) -> &Self::Target {
        &self.driver
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        let socket = Arc::clone(&self.socket);
        std::thread::spawn(move || {
            std::thread::sleep(CLOSING);
            // This fails if the connection has ended by now.
            socket.get().map(|it| it.shutdown(Shutdown::Both))
        });
    }
}

/// The addresses of the servers, and the credentials for them.
pub(crate) struct Access {
    servers: Vec<Server>,
    pub(crate) login: Login,
    vhost: String,
    tls: Option<OpensslConnector>,
}

impl Access {
    pub(crate) fn new(servers: Vec<Server>, login: Login) -> Self {
        Self {
            servers,
            login,
            vhost: USUAL_VHOST.to_owned(),
            tls: None,
        }
    }

    /// Uses another virtual host, and encrypts the connections if the login asks for it.
    pub(crate) fn attaching(
        self,
        vhost: &str,
        certificate: Option<ClientCertificate>,
    ) -> Result<Self, String> {
        let tls = self.login.tls.clone();
        let tls = Encryption { tls, certificate }.openssl()?;
        Ok(Self {
            vhost: vhost.to_owned(),
            tls: tls.map(|tls| tls.build()),
            ..self
        })
    }

    /// Opens a connection to a node.
    pub(crate) async fn connect(&self, node: &Node) -> Result<Connection, ConnectError> {
        let server = Server::of(&self.servers, node)?;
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
            vhost: self.vhost.clone(),
            query: AMQPQueryString {
                heartbeat: Some(HEARTBEAT),
                ..AMQPQueryString::default()
            },
        };
        // With the scheme `amqps`, the driver would use its own settings for TLS.
        let tls = self.tls.clone();
        let socket = Arc::new(OnceLock::new());
        let kept = Arc::clone(&socket);
        let opened = lapin::Connection::connector(
            to,
            lapin::runtime::default_runtime().map_err(of_connection)?,
            async move |to, runtime| {
                let plain = to.connect_async(&runtime).await?;
                if let AsyncTcpStream::Plain(stream) = &plain {
                    let copy = stream.get_ref().as_fd().try_clone_to_owned()?;
                    kept.get_or_init(|| std::net::TcpStream::from(copy));
                }
                match &tls {
                    Some(tls) => Ok(plain.into_openssl(tls, &to.authority.host).await?),
                    None => Ok(plain),
                }
            },
            ConnectionProperties::default(),
        );
        let driver = opened.await.map_err(of_connection)?;
        Ok(Connection { driver, socket })
    }

    /// Asks a node for its version. This needs no login.
    pub(crate) async fn version(&self, node: &Node) -> Result<String, ConnectError> {
        let to = (node.address.as_str(), Server::of(&self.servers, node)?.port);
        let tcp = TcpStream::connect(to).await.map_err(|e| e.to_string())?;
        Ok(match &self.tls {
            Some(tls) => greet(kit::handshake(tls, &node.address, tcp).await?).await?,
            None => greet(tcp).await?,
        })
    }
}

/// Greets a server, and returns the version in its answer.
async fn greet(mut stream: impl AsyncRead + AsyncWrite + Unpin) -> Result<String, String> {
    let failed = |e: std::io::Error| e.to_string();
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
