//! Opens connections that are plain, or encrypted from their first byte.

use std::{fmt::Debug, time::Duration};

use tokio::{
    io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _},
    net::TcpStream,
    time::timeout,
};

use crate::{
    ConnectError, Encryption,
    encryption::{self, Connector},
};

/// The time limit for a server to accept a connection. A node that is cut off does not even refuse one.
pub(crate) const CONNECT: Duration = Duration::from_secs(1);
/// The time limit for its part of a handshake.
const HANDSHAKE: Duration = Duration::from_secs(2);

/// A connection, with or without TLS.
pub trait Connection: AsyncRead + AsyncWrite + Debug + Send + Sync + Unpin {}

impl<T: AsyncRead + AsyncWrite + Debug + Send + Sync + Unpin> Connection for T {}

/// Opens connections. By default, they are not encrypted.
#[derive(Debug, Clone, Default)]
pub struct Dialer {
    tls: Option<Connector>,
    /// The host and the port of a relay that gets all connections.
    relay: Option<(String, u16)>,
}

impl Dialer {
    /// Reads the files of these settings. An error names the option that is unfit. A server's certificate may have one of the
    /// `aliases` in place of its host.
    pub fn new(settings: &Encryption, aliases: Vec<String>) -> Result<Self, String> {
        Ok(Self {
            tls: Connector::new(settings, aliases)?,
            relay: None,
        })
    }

    /// Leads all connections through a relay. The certificate must still be that of the server behind it.
    #[must_use]
    pub fn through(self, host: &str, port: u16) -> Self {
        Self {
            relay: Some((host.to_owned(), port)),
            ..self
        }
    }

    /// Returns whether connections are encrypted.
    pub fn is_encrypted(&self) -> bool {
        self.tls.is_some()
    }

    /// Opens a connection of TCP, and sends nothing.
    pub async fn reach(&self, host: &str, port: u16) -> Result<TcpStream, String> {
        let to = self.relay.as_ref().map_or((host, port), |it| (&it.0, it.1));
        let Ok(tcp) = timeout(CONNECT, TcpStream::connect(to)).await else {
            return Err(format!("connection not accepted within {CONNECT:?}"));
        };
        let tcp = tcp.and_then(|it| it.set_nodelay(true).map(|()| it));
        tcp.map_err(|e| e.to_string())
    }

    /// Opens a connection.
    pub async fn connect(
        &self,
        host: &str,
        port: u16,
    ) -> Result<Box<dyn Connection>, ConnectError> {
        let tcp = self.reach(host, port).await?;
        let Some(tls) = &self.tls else {
            return Ok(Box::new(tcp));
        };
        let late = |_| format!("no answer to the TLS handshake within {HANDSHAKE:?}");
        let started = timeout(HANDSHAKE, tls.start(host, tcp)).await;
        started.map_err(late)?
    }

    /// Checks, without a request, that a server agrees with these settings. If it does not, the error is permanent. A plain server
    /// gets the beginning of a handshake for this.
    pub async fn check(&self, host: &str, port: u16) -> Result<(), ConnectError> {
        if !self.is_encrypted() {
            let tcp = self.reach(host, port).await?;
            let is_spoken = timeout(HANDSHAKE, encryption::is_spoken(host, tcp)).await;
            return match is_spoken.unwrap_or(Some(false)) {
                Some(false) => Ok(()),
                Some(true) => Err(ConnectError::permanent(
                    "the server speaks TLS at this port, but the clients do not; use --set target.tls=on",
                )),
                None => Err("the server has ended the connection".to_owned().into()),
            };
        }
        let mut connection = self.connect(host, port).await?;
        // The server answers the end with its own, or with its refusal of the client. In that case, it may be gone already.
        let _ = connection.shutdown().await;
        match timeout(HANDSHAKE, connection.read_u8()).await {
            Ok(Err(error)) => {
                encryption::refusal(&error).map_or(Ok(()), |why| Err(ConnectError::permanent(why)))
            }
            _ => Ok(()),
        }
    }
}
