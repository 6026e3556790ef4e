//! A client of etcd's HTTP/JSON gateway, which serves the paths under `/v3/` (see "gRPC gateway" in etcd's documentation). Most
//! requests have one answer. The other requests are answered by a stream of messages, one per line. An error is an object with
//! the fields `error`, `code` (the gRPC code) and `message`.

use std::sync::Arc;

use control::Password;
use kit::{
    ConnectError, Connection,
    http::{self, Channel, Method},
};
use serde::Deserialize;
use serde_json::Value;

pub use crate::{errors::GatewayError, stream::Messages};
use crate::{requests, security::Security};

/// A connection to one etcd member. Each client has its own connection.
#[derive(Debug, Clone)]
pub struct Gateway {
    channel: Arc<Channel>,
    /// The address and the port of the member.
    host: String,
    address: String,
    port: u16,
    security: Arc<Security>,
}

#[derive(Deserialize)]
struct Failure {
    #[serde(default)]
    code: i64,
    #[serde(alias = "error")]
    message: Option<String>,
}

impl Gateway {
    /// Creates a client for the member at this address. It does not connect yet.
    pub fn new(address: &str, port: u16) -> Result<Self, GatewayError> {
        Self::secured(address, port, Arc::default())
    }

    pub(crate) fn secured(
        address: &str,
        port: u16,
        security: Arc<Security>,
    ) -> Result<Self, GatewayError> {
        let channel = Channel::new(security.dialer.clone(), address, port);
        Ok(Self {
            channel: Arc::new(channel.map_err(GatewayError::Connect)?),
            port,
            host: kit::host_port(address, port),
            address: address.to_owned(),
            security,
        })
    }

    /// Sends one request and returns the answer.
    pub async fn post(&self, path: &str, body: &Value) -> Result<Value, GatewayError> {
        match self.attempt(path, body).await {
            // etcd checks the token before it does anything, so the request can be repeated.
            Err(error) if error.is_stale_token() => {
                self.security.tokens().remove(&self.host);
                self.attempt(path, body).await
            }
            answer => answer,
        }
    }

    async fn attempt(&self, path: &str, body: &Value) -> Result<Value, GatewayError> {
        let mut request = self
            .channel
            .request(Method::POST, &format!("/v3/{path}"))
            .json(body);
        if let Some(token) = self.token().await.map_err(unsent)? {
            request = request.header(http::header::AUTHORIZATION, token.reveal());
        }
        self.send(request).await
    }

    /// Begins a request with these messages. Returns the response stream, on which the member may send messages at any time.
    pub(crate) async fn open(
        &self,
        path: &str,
        messages: &[Value],
    ) -> Result<Messages, GatewayError> {
        let token = self.token().await.map_err(unsent)?;
        let connection = self
            .connect()
            .await
            .map_err(|e| GatewayError::Connect(e.text))?;
        let mut stream = Messages::begin(connection, &self.host, path, token.as_ref());
        for message in messages {
            stream.say(message);
        }
        Ok(stream)
    }

    /// Returns the member's version. Unlike its status, this needs no permission.
    pub(crate) async fn version(&self) -> Result<String, GatewayError> {
        let answer = self
            .send(self.channel.request(Method::GET, "/version"))
            .await?;
        let version = answer["etcdserver"].as_str().map(str::to_owned);
        version.ok_or_else(|| GatewayError::strange(&answer))
    }

    /// Returns the member's metrics, in the text format of Prometheus.
    pub(crate) async fn metrics(&self) -> Option<String> {
        let answer = self
            .channel
            .ask(self.channel.request(Method::GET, "/metrics"))
            .await;
        Some(answer.ok()?.text)
    }

    /// Opens a connection for a stream.
    pub(crate) async fn connect(&self) -> Result<Box<dyn Connection>, ConnectError> {
        self.security.dialer.connect(&self.address, self.port).await
    }

    /// Returns the token for requests, if clients log in. Logs in if there is none yet.
    pub(crate) async fn token(&self) -> Result<Option<Password>, GatewayError> {
        let known = self.security.tokens().get(&self.host).cloned();
        let (None, Some(login)) = (&known, self.security.login()) else {
            return Ok(known);
        };
        let answer = self
            .send(
                self.channel
                    .request(Method::POST, "/v3/auth/authenticate")
                    .json(&login),
            )
            .await?;
        let token = answer["token"]
            .as_str()
            .map(|token| Password::new(token.to_owned()));
        let token = token.ok_or_else(|| GatewayError::strange(&"a login without a token"))?;
        self.security
            .tokens()
            .insert(self.host.clone(), token.clone());
        Ok(Some(token))
    }

    async fn send(&self, request: http::RequestBuilder) -> Result<Value, GatewayError> {
        let response = self.channel.ask(request).await;
        let response = response.map_err(|error| match error {
            http::Error::NotConnected(why) => GatewayError::Connect(why),
            http::Error::NoAnswer(why) => GatewayError::Lost(why),
            http::Error::Malformed { status, body } => GatewayError::Strange { status, body },
        })?;
        answer(response.status.as_u16(), &response.text)
    }
}

/// Converts the error of a login into that of the request, which was not sent.
fn unsent(error: GatewayError) -> GatewayError {
    GatewayError::Connect(format!("cannot log in: {error}"))
}

/// Returns the answer in an HTTP response, or the error that the response reports.
pub(crate) fn answer(status: u16, text: &str) -> Result<Value, GatewayError> {
    let strange = || GatewayError::Strange {
        status,
        body: text.chars().take(200).collect(),
    };
    match status {
        200 => return serde_json::from_str(text).map_err(|_| strange()),
        400.. => {}
        _ => return Err(strange()),
    }
    // etcd 3.4 sends the same text under both "message" and "error". Remove "error", because serde would see a duplicate field.
    let mut value: Value = serde_json::from_str(text).map_err(|_| strange())?;
    if let Some(object) = value.as_object_mut()
        && object.contains_key("message")
    {
        object.remove("error");
    }
    match serde_json::from_value::<Failure>(value) {
        Ok(Failure {
            code,
            message: Some(message),
        }) => Err(GatewayError::Refused { code, message }),
        _ => Err(strange()),
    }
}

/// Returns the body of `POST kv/put`.
pub fn put(key: &str, value: &str) -> Value {
    requests::put(key, value)
}

#[cfg(test)]
mod tests {
    use kit::Certainty;
    use serde_json::json;

    use super::*;

    #[test]
    fn refusals_are_understood_and_everything_else_may_have_happened() {
        let judged = |status, body: &str| answer(status, body).unwrap_err().classify();
        let maybe = (Certainty::MayHaveHappened, "strange-answer");
        // etcd 3.4.23 sends this answer.
        let message = "etcdserver: no leader";
        let refusal = json!({"error": message, "code": 14, "message": message}).to_string();
        assert_eq!(
            judged(503, &refusal),
            (Certainty::DidNotHappen, "no-leader")
        );
        // HTTP 202 only means that the request was accepted, so this response is not a refusal, whatever its body says.
        assert_eq!(judged(202, &refusal), maybe);
        assert_eq!(judged(202, ""), maybe);
        assert_eq!(judged(502, "<html>bad gateway"), maybe);
        assert_eq!(judged(200, "{\"header\":"), maybe);
    }
}
