//! Sends the requests to one server, with or without TLS. `reqwest` is built without TLS, because with it every client of every target
//! would read all certificate authorities of this machine.

use std::convert::Infallible;

use hyper::client::conn::http1::{SendRequest, handshake};
use hyper_util::rt::TokioIo;
use parking_lot::Mutex;
use reqwest::{Body, Response, header::HeaderValue};

use super::{Answer, Client, Error, Method, RequestBuilder, client, failed, header, whole};
use crate::{Dialer, causes, dialer::CONNECT, encryption, host_port};

/// The way to one server. It keeps its connection between requests, sends each request once, and follows no redirect.
#[derive(Debug)]
pub struct Channel {
    host: String,
    port: u16,
    dialer: Dialer,
    plain: Client,
    /// The encrypted connection, unless a request waits for the head of its answer there.
    idle: Mutex<Option<SendRequest<Body>>>,
}

impl Channel {
    /// Does not connect yet.
    pub fn new(dialer: Dialer, host: &str, port: u16) -> Result<Self, String> {
        let plain = client(CONNECT).pool_max_idle_per_host(1).build();
        Ok(Self {
            host: host.to_owned(),
            port,
            dialer,
            plain: plain.map_err(|e| causes(&e))?,
            idle: Mutex::default(),
        })
    }

    /// Returns the URL of a path, which begins with a slash.
    pub fn url(&self, path: &str) -> String {
        let scheme = match self.dialer.is_encrypted() {
            true => "https",
            false => "http",
        };
        format!("{scheme}://{}{path}", host_port(&self.host, self.port))
    }

    /// Begins a request, which only this channel can send.
    pub fn request(&self, method: Method, path: &str) -> RequestBuilder {
        self.plain.request(method, self.url(path))
    }

    /// Sends a request, and waits for the whole answer.
    pub async fn ask(&self, request: RequestBuilder) -> Result<Answer, Error<Infallible>> {
        whole(self.send(request).await?).await
    }

    /// Sends a request, and waits for the head of the answer. Returns only `NotConnected` and `NoAnswer` as errors.
    pub async fn send(&self, request: RequestBuilder) -> Result<Response, Error<Infallible>> {
        if !self.dialer.is_encrypted() {
            return request.send().await.map_err(failed);
        }
        let message = message(request).map_err(|e| Error::NotConnected(causes(&*e)))?;
        let mut idle = self.idle.lock().take();
        if let Some(sender) = &mut idle
            && sender.ready().await.is_err()
        {
            idle = None;
        }
        let is_new = idle.is_none();
        let mut sender = match idle {
            Some(sender) => sender,
            None => self.connect().await.map_err(Error::NotConnected)?,
        };
        match sender.try_send_request(message).await {
            Ok(response) => {
                *self.idle.lock() = Some(sender);
                Ok(response.map(Body::wrap).into())
            }
            Err(mut error) => {
                let (is_unsent, error) = (error.take_message().is_some(), error.into_error());
                // A server that refuses the handshake reads no request.
                Err(match encryption::refusal(&error).filter(|_| is_new) {
                    Some(why) => Error::NotConnected(why),
                    None if is_unsent => Error::NotConnected(causes(&error)),
                    None => Error::NoAnswer(causes(&error)),
                })
            }
        }
    }

    async fn connect(&self) -> Result<SendRequest<Body>, String> {
        let connection = self.dialer.connect(&self.host, self.port).await?;
        let shaken = handshake(TokioIo::new(connection)).await;
        let (sender, driver) = shaken.map_err(|e| causes(&e))?;
        tokio::spawn(driver);
        Ok(sender)
    }
}

/// Returns a request as `reqwest` would send it.
fn message(request: RequestBuilder) -> Result<hyper::Request<Body>, Box<dyn std::error::Error>> {
    let request = request.build()?;
    let host = HeaderValue::from_str(request.url().authority())?;
    let mut message = hyper::Request::try_from(request)?;
    let path = message.uri().path_and_query().cloned();
    *message.uri_mut() = path.map(Into::into).unwrap_or_default();
    let (headers, any) = (message.headers_mut(), HeaderValue::from_static("*/*"));
    headers.entry(header::HOST).or_insert(host);
    headers.entry(header::ACCEPT).or_insert(any);
    Ok(message)
}
