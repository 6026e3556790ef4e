//! Opens connections to NATS servers, with the configured login and encryption, and sends requests over them.

use std::{error::Error as _, io, time::Duration};

use async_nats::{
    Client, ConnectErrorKind, ConnectOptions, Event, Message, Request, RequestErrorKind,
    connection::State,
};
use kit::{ClientCertificate, ConnectError, Login, Node, Server, Tls};
use tokio::{select, sync::watch};

use crate::errors::{
    Ended,
    Why::{Unanswered, Unheard, Unsent},
};

/// The time within which a server must accept a connection.
const CONNECT: Duration = Duration::from_secs(1);

/// The addresses of the servers, and the credentials for them.
#[derive(Debug)]
pub(crate) struct Access {
    servers: Vec<Server>,
    pub(crate) login: Login,
    certificate: Option<ClientCertificate>,
}

impl Access {
    pub(crate) fn new(
        servers: Vec<Server>,
        login: Login,
        certificate: Option<ClientCertificate>,
    ) -> Self {
        Self {
            servers,
            login,
            certificate,
        }
    }

    /// Opens a connection to the server of a node. The connection never switches to another server.
    pub(crate) async fn open(&self, node: &Node) -> Result<Link, ConnectError> {
        let server = Server::of(&self.servers, node)?;
        let (tell, ended) = watch::channel(None);
        let mut options = ConnectOptions::new()
            .ignore_discovered_servers()
            .connection_timeout(CONNECT)
            // Set no timeout for requests, because schism already enforces a timeout on each call.
            .request_timeout(None)
            .max_reconnects(1)
            .event_callback(move |event| {
                let tell = tell.clone();
                async move {
                    // After each of these events, some answers will never arrive.
                    if let Event::Disconnected | Event::ServerError(_) = event {
                        tell.send_replace(Some(event.to_string()));
                    }
                }
            });
        if let Some(secret) = &self.login.password {
            let secret = secret.reveal().to_owned();
            options = match self.login.user.clone() {
                Some(user) => options.user_and_password(user, secret),
                None => options.token(secret),
            };
        }
        if let Some(ClientCertificate { cert, key }) = self.certificate.clone() {
            options = options.add_client_certificate(cert, key);
        }
        options = match &self.login.tls {
            Tls::Off => options,
            Tls::Verified { ca } => {
                let options = options.require_tls(true);
                match ca {
                    Some(file) => options.add_root_certificates(file.clone()),
                    None => options,
                }
            }
            Tls::Unverified => {
                return Err(ConnectError::permanent(
                    "TLS without certificate verification is not supported for NATS: set target.tls to on or off",
                ));
            }
        };
        let opened = options.connect(format!("nats://{}", server.address()));
        let client = opened
            .await
            .map_err(|e| ConnectError::new(is_permanent(&e), kit::causes(&e)))?;
        Ok(Link { client, ended })
    }
}

/// Returns whether the credentials or the settings of the encryption are wrong.
fn is_permanent(error: &async_nats::ConnectError) -> bool {
    match error.kind() {
        ConnectErrorKind::Authentication
        | ConnectErrorKind::AuthorizationViolation
        | ConnectErrorKind::Tls => true,
        // This is how the TLS library reports a certificate that it does not trust.
        ConnectErrorKind::Io => {
            let cause = error.source().and_then(|e| e.downcast_ref::<io::Error>());
            cause.is_some_and(|cause| cause.kind() == io::ErrorKind::InvalidData)
        }
        _ => false,
    }
}

/// A connection to one server. A lost connection is never opened again, and all its pending requests end with an error.
#[derive(Debug, Clone)]
pub(crate) struct Link {
    client: Client,
    /// The reason why the connection ended; `None` while it is open.
    ended: watch::Receiver<Option<String>>,
}

impl Link {
    /// Returns whether the connection is lost. If it is, nothing can be sent.
    pub(crate) fn is_lost(&self) -> bool {
        self.ended.borrow().is_some() || self.client.connection_state() != State::Connected
    }

    /// Returns the version of the server.
    pub(crate) fn version(&self) -> String {
        self.client.server_info().version
    }

    /// Returns the ID that the server has until it ends.
    pub(crate) fn server_id(&self) -> String {
        self.client.server_info().server_id
    }

    /// Returns a new, unique NATS subject on which to receive replies.
    pub(crate) fn inbox(&self) -> String {
        self.client.new_inbox()
    }

    /// Sends a message and waits for the answer.
    pub(crate) async fn request(
        &self,
        subject: String,
        request: Request,
    ) -> Result<Message, Ended> {
        if self.is_lost() {
            return Err(Ended::new(Unsent, "the connection was lost"));
        }
        let mut ended = self.ended.clone();
        let lost = async {
            let why = ended.wait_for(Option::is_some).await;
            why.ok().and_then(|why| why.clone()).unwrap_or_default()
        };
        select! {
            answer = self.client.send_request(subject, request) => answer.map_err(|error| match error.kind() {
                RequestErrorKind::NoResponders => {
                    Ended::new(Unheard, "no server answers: the stream or consumer is gone or has no leader, or JetStream is off")
                }
                _ => Ended::new(Unanswered, kit::causes(&error)),
            }),
            why = lost => Err(Ended::new(Unanswered, why)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refused_login_or_certificate_is_permanent_and_a_refused_connection_is_not() {
        let of_io = |kind| is_permanent(&io::Error::new(kind, "TLS authentication").into());
        assert!(is_permanent(
            &ConnectErrorKind::AuthorizationViolation.into()
        ));
        assert!(of_io(io::ErrorKind::InvalidData));
        assert!(!of_io(io::ErrorKind::ConnectionRefused));
    }
}
