//! Sends requests to SQS: JSON over HTTP (AWS documentation, "Making API requests using AWS JSON protocol"). Each client has a
//! connection of its own, on which it sends one request after another. No request is sent twice.
//!
//! The client of `kit::http` is not used, because `reqwest` would have to be built with TLS. In such a build, every new `reqwest` client loads
//! the operating system's certificates, which would slow down the other targets that use `reqwest`.

use std::{path::Path, pin::Pin, sync::Arc, time::Duration};

use chrono::Utc;
use http_body_util::BodyExt as _;
use hyper::{
    Request, StatusCode,
    client::conn::http1::{SendRequest, handshake},
};
use hyper_util::rt::TokioIo;
use kit::{ConnectError, Login, Node, Server, Tls};
use openssl::{
    ssl::{SslConnector, SslConnectorBuilder, SslMethod, SslVerifyMode},
    x509::X509VerifyResult,
};
use serde_json::Value;
use tokio::{
    io::{AsyncRead, AsyncWrite},
    net::TcpStream,
    task::JoinHandle,
};
use tokio_openssl::SslStream;

use crate::{
    errors::{Refusal, SqsError},
    signature::Signer,
};

/// The time limit for opening a connection. A node that is cut off does not answer at all, not even with a refusal.
const CONNECT: Duration = Duration::from_secs(2);
const JSON: &str = "application/x-amz-json-1.0";

/// The addresses of the servers, and how to talk to them.
#[derive(Clone)]
pub(crate) struct Access {
    servers: Arc<[Server]>,
    signer: Option<Signer>,
    encryption: Option<Encryption>,
}

/// The settings of encrypted connections.
#[derive(Clone)]
struct Encryption {
    connector: SslConnector,
    /// Whether the server's certificate must match the server's host name or address.
    verified: bool,
}

/// A connection to one server.
pub(crate) struct Link {
    sender: SendRequest<String>,
    driving: JoinHandle<()>,
    host: String,
    signer: Option<Signer>,
}

impl Drop for Link {
    fn drop(&mut self) {
        // Abort the task that drives the connection. Otherwise it would go on waiting for a server that does not answer.
        self.driving.abort();
    }
}

impl Access {
    /// Creates an `Access` for these servers. An error says what is wrong with the certificates.
    pub(crate) fn new(
        at: Vec<Server>,
        login: &Login,
        signer: Option<Signer>,
    ) -> Result<Self, String> {
        Ok(Self {
            servers: at.into(),
            signer,
            encryption: encryption(&login.tls)?,
        })
    }

    /// Opens a connection to a node.
    pub(crate) async fn open(&self, node: &Node) -> Result<Link, ConnectError> {
        let server = Server::of(&self.servers, node)?;
        let opened = tokio::time::timeout(CONNECT, self.connect(server)).await;
        let (sender, driving) =
            opened.map_err(|_| format!("not accepted within {CONNECT:?}"))??;
        Ok(Link {
            sender,
            driving,
            host: self.host(server),
            signer: self.signer.clone(),
        })
    }

    async fn connect(
        &self,
        server: &Server,
    ) -> Result<(SendRequest<String>, JoinHandle<()>), ConnectError> {
        let host = &server.node.address;
        let stream = TcpStream::connect((host.as_str(), server.port)).await;
        let stream = stream.map_err(|e| e.to_string())?;
        stream.set_nodelay(true).map_err(|e| e.to_string())?;
        let Some(Encryption {
            connector,
            verified,
        }) = &self.encryption
        else {
            return drive(stream).await;
        };
        let configuration = connector.configure().map_err(|e| e.to_string())?;
        let session = configuration.verify_hostname(*verified).into_ssl(host);
        let stream = session.and_then(|session| SslStream::new(session, stream));
        let mut stream = stream.map_err(|e| e.to_string())?;
        let secured = Pin::new(&mut stream).connect().await;
        secured.map_err(|e| {
            let why = kit::causes(&e);
            let help = match *verified && stream.ssl().verify_result() != X509VerifyResult::OK {
                true => "; use --set target.ca=FILE to trust its certificate authority",
                false => "",
            };
            // Without an error of TLS itself, the connection under it was reset or closed.
            ConnectError::new(e.ssl_error().is_some(), format!("TLS: {why}{help}"))
        })?;
        drive(stream).await
    }

    /// Returns the `Host` header, which omits the port if it is the default port. The request signature covers this header.
    fn host(&self, server: &Server) -> String {
        let usual = if self.encryption.is_some() { 443 } else { 80 };
        let address = server.address();
        let short = address.strip_suffix(&format!(":{usual}"));
        short.unwrap_or(&address).to_owned()
    }
}

/// Starts HTTP on a stream. Returns the sender for requests, and the task that reads from the stream and writes to it.
async fn drive<T>(stream: T) -> Result<(SendRequest<String>, JoinHandle<()>), ConnectError>
where
    T: AsyncRead + AsyncWrite + Unpin + Send + 'static,
{
    let (sender, connection) = handshake(TokioIo::new(stream))
        .await
        .map_err(|e| kit::causes(&e))?;
    // Ignore errors of the connection here, because requests through `sender` report them, too.
    let driving = tokio::spawn(async { drop(connection.await) });
    Ok((sender, driving))
}

impl Link {
    /// Returns whether the connection has ended.
    pub(crate) fn is_closed(&self) -> bool {
        self.sender.is_closed()
    }

    /// Sends a request for an SQS action, such as `SendMessage`, and returns the answer.
    pub(crate) async fn ask(&mut self, action: &str, asked: &Value) -> Result<Value, SqsError> {
        let unsent = |e: &dyn std::error::Error| SqsError::NotConnected(kit::causes(e));
        let unanswered = |e: &dyn std::error::Error| SqsError::NoAnswer(kit::causes(e));
        let (target, body) = (format!("AmazonSQS.{action}"), asked.to_string());
        let headers = [
            ("host", self.host.as_str()),
            ("content-type", JSON),
            ("x-amz-target", target.as_str()),
        ];
        let mut request = Request::post("/");
        for (name, value) in headers {
            request = request.header(name, value);
        }
        if let Some(signer) = &self.signer {
            for (name, value) in signer.sign(&headers, &body, Utc::now()) {
                request = request.header(name, value);
            }
        }
        let request = request.body(body).map_err(|e| unsent(&e))?;
        self.sender.ready().await.map_err(|e| unsent(&e))?;
        let answer = self.sender.try_send_request(request).await;
        let answer = answer.map_err(|mut error| match error.take_message() {
            // `hyper` gives a request back only if no part of the request was sent.
            Some(_) => unsent(error.error()),
            None => unanswered(error.error()),
        })?;
        let status = answer.status();
        let body = answer.into_body().collect().await;
        let body = body.map_err(|e| unanswered(&e))?.to_bytes();
        read(status, &body)
    }
}

/// Returns the content of an answer, or the error in it.
fn read(status: StatusCode, body: &[u8]) -> Result<Value, SqsError> {
    let answer: Option<Value> = match body {
        // An action that returns nothing is answered with an empty body.
        b"" => Some(Value::Null),
        body => serde_json::from_slice(body).ok(),
    };
    let strange = || SqsError::malformed(status.as_u16(), String::from_utf8_lossy(body));
    let answer = answer.ok_or_else(strange)?;
    if status.is_success() {
        return Ok(answer);
    }
    // The name of an error has the form `com.amazonaws.sqs#QueueDoesNotExist`.
    let name = answer["__type"].as_str().ok_or_else(strange)?;
    let name = name.rsplit('#').next().unwrap_or(name);
    let message = answer["message"].as_str().or(answer["Message"].as_str());
    Err(SqsError::Refused(Refusal {
        name: name.to_owned(),
        message: message.unwrap_or_default().to_owned(),
    }))
}

/// Returns the settings for encrypted connections, or `None` if TLS is off.
fn encryption(tls: &Tls) -> Result<Option<Encryption>, String> {
    let mut builder = SslConnector::builder(SslMethod::tls()).map_err(|e| e.to_string())?;
    match tls {
        Tls::Off => return Ok(None),
        Tls::Unverified => builder.set_verify(SslVerifyMode::NONE),
        Tls::Verified { ca: Some(file) } => trust(&mut builder, file)?,
        Tls::Verified { ca: None } => {
            // A statically linked OpenSSL does not know where the system keeps its certificates.
            if let Some(file) = &openssl_probe::probe().cert_file {
                trust(&mut builder, file)?;
            }
        }
    }
    Ok(Some(Encryption {
        connector: builder.build(),
        verified: *tls != Tls::Unverified,
    }))
}

fn trust(builder: &mut SslConnectorBuilder, ca: &Path) -> Result<(), String> {
    let set = builder.set_ca_file(ca);
    set.map_err(|e| format!("no certificates in {}: {e}", ca.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_named_error_is_a_refusal_and_any_other_bad_answer_is_malformed() {
        let said = br#"{"__type":"com.amazonaws.sqs#QueueDoesNotExist","message":"no such queue"}"#;
        let error = read(StatusCode::BAD_REQUEST, said).unwrap_err();
        assert_eq!(error.to_string(), "QueueDoesNotExist: no such queue");
        assert!(matches!(error, SqsError::Refused(_)));
        for (status, body) in [
            (StatusCode::BAD_GATEWAY, &b"<html>"[..]),
            (StatusCode::INTERNAL_SERVER_ERROR, b""),
            (StatusCode::OK, b"{"),
        ] {
            let error = read(status, body).unwrap_err();
            assert!(matches!(error, SqsError::Malformed { .. }), "{error}");
        }
        assert_eq!(read(StatusCode::OK, b"").unwrap(), Value::Null);
    }

    #[test]
    fn the_host_header_omits_the_default_port() {
        let host = |address: &str, port, tls| {
            let server = Server {
                node: Node::new("n1", address),
                port,
            };
            let login = Login {
                tls,
                ..Login::default()
            };
            let access = Access::new(vec![server.clone()], &login, None);
            access.map(|access| access.host(&server)).unwrap()
        };
        assert_eq!(host("localhost", 9324, Tls::Off), "localhost:9324");
        assert_eq!(host("localhost", 443, Tls::Unverified), "localhost");
        assert_eq!(host("::1", 9324, Tls::Off), "[::1]:9324");
    }
}
