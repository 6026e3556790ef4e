//! A client of the embedded store. It has its own connection and makes no hidden retries. Each error says whether the call may
//! have taken effect. The checkers that judge a run depend on this information being exact.

use std::time::Duration;

use history::ops::ElectionReturn;
use serde::{Deserialize, de::DeserializeOwned};
use serde_json::json;

use crate::{
    siblings::{Context, Found},
    state::{self, Command},
    value::Value,
    wire::{Answer, Op},
};

/// The maximum number of characters of a corrupt value that are quoted.
const QUOTED: usize = 200;

/// A client that talks to one node.
#[derive(Debug)]
pub struct Client {
    base: String,
    http: reqwest::Client,
}

/// The reason why a call did not succeed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ClientError {
    /// A compare-and-set found a value other than the expected one. The call did not happen.
    #[error("the value did not match")]
    Mismatch,
    /// The store does not support the call in its mode of replication. The call did not happen.
    #[error("not supported in this mode")]
    Unsupported,
    /// The node refused the call before anything was applied. The call did not happen.
    #[error("unavailable: {0}")]
    Unavailable(String),
    /// The node did not understand the call. The call did not happen.
    #[error("rejected: {0}")]
    Rejected(String),
    /// There was no connection, so nothing was sent. The call did not happen.
    #[error("not sent: {0}")]
    NotSent(String),
    /// The answer was lost. The call may have happened, or may still happen.
    #[error("lost: {0}")]
    Lost(String),
    /// The answer has a stored value that no client could have written. The call may have happened.
    #[error("{0}")]
    Corrupt(String),
}

impl ClientError {
    /// Returns whether the call certainly did not happen and never will.
    pub(crate) fn is_definite(&self) -> bool {
        !matches!(self, Self::Lost(_) | Self::Corrupt(_))
    }
    /// Returns a short name for the kind of error, for use in statistics.
    pub(crate) fn class(&self) -> &'static str {
        match self {
            Self::Mismatch => "cas-mismatch",
            Self::Unsupported => "unsupported",
            Self::Unavailable(_) => "unavailable",
            Self::Rejected(_) => "rejected",
            Self::NotSent(_) => kit::NO_CONNECTION,
            Self::Lost(_) => "lost",
            Self::Corrupt(_) => kit::CORRUPT_VALUE,
        }
    }
    /// Returns the error for a key that holds a kind of value which the clients of the workload never write.
    pub(crate) fn holds(key: &str, value: &Value) -> Self {
        Self::Corrupt(format!("key {key} holds {:.QUOTED$}", state::json(value)))
    }
}

impl Client {
    /// Returns a client of the node that serves this loopback port. Opens no connection yet.
    pub(crate) fn new(port: u16) -> Self {
        Self {
            base: format!("http://127.0.0.1:{port}"),
            http: plain_http(),
        }
    }
    /// Returns the value of a key; `None` if it was never written.
    pub async fn read(&mut self, key: &str) -> Result<Option<i64>, ClientError> {
        match self.get(key).await? {
            None => Ok(None),
            Some(Value::Number(value)) => Ok(Some(value)),
            Some(list) => Err(ClientError::holds(key, &list)),
        }
    }
    /// Writes a value to a key.
    pub async fn write(&mut self, key: &str, value: i64) -> Result<(), ClientError> {
        self.put(key, Value::Number(value)).await
    }
    /// Writes `to` to a key if its value is `from`. Otherwise returns [`ClientError::Mismatch`].
    pub async fn cas(&mut self, key: &str, from: i64, to: i64) -> Result<(), ClientError> {
        let request = self
            .http
            .post(self.at(key) + "/cas")
            .json(&json!({ "from": from, "to": to }));
        self.call(request, Op::Cas { from, to }).await.map(drop)
    }

    /// Returns the value of a key, which is a number or a list.
    pub(crate) async fn get(&self, key: &str) -> Result<Option<Value>, ClientError> {
        #[derive(Deserialize)]
        struct Read {
            value: Option<Value>,
        }
        let read: Read = self
            .json(self.http.get(self.at(key)), Some(&|| format!("key {key}")))
            .await?;
        Ok(read.value)
    }
    /// Writes a number or a list to a key.
    pub(crate) async fn put(&self, key: &str, value: Value) -> Result<(), ClientError> {
        let request = self.http.put(self.at(key)).json(&json!({ "value": value }));
        self.call(request, Op::Write(value)).await.map(drop)
    }
    /// Returns all concurrent values of a key, and their context (a version vector). A write with this context replaces these
    /// values. Works only if the store keeps conflicting writes side by side.
    pub(crate) async fn find(&self, key: &str) -> Result<Found, ClientError> {
        self.json(self.http.get(self.at(key)), Some(&|| format!("key {key}")))
            .await
    }
    /// Writes a value that replaces all writes in the context `known`. Works only if the store keeps conflicting writes side by
    /// side.
    pub(crate) async fn replace(
        &self,
        key: &str,
        value: Value,
        known: &Context,
    ) -> Result<(), ClientError> {
        let body = json!({ "value": value, "context": known });
        let request = self.http.put(self.at(key)).json(&body);
        self.call(request, Op::Write(value)).await.map(drop)
    }
    /// Asks the node who the leader is, and in which term. Works only if the store uses gossip.
    pub(crate) async fn leader(&self) -> Result<ElectionReturn, ClientError> {
        self.json(self.http.get(format!("{}/leader", self.base)), None)
            .await
    }
    /// Sends a command and returns its answer. Nodes in the modes `consensus`, `single` and `primary` support all commands. The
    /// other modes support only a few, or none.
    pub(crate) async fn ask<T: DeserializeOwned>(
        &self,
        command: &Command,
    ) -> Result<T, ClientError> {
        let request = self.http.post(format!("{}/command", self.base));
        let of = || state::json(command);
        let of: Option<Of<'_>> = command.returns_stored().then_some(&of);
        self.json(request.json(command), of).await
    }

    /// Sends a request whose answer is JSON. If the answer has stored values, `of` names them.
    async fn json<T: DeserializeOwned>(
        &self,
        request: reqwest::RequestBuilder,
        of: Option<Of<'_>>,
    ) -> Result<T, ClientError> {
        let (status, body) = self.send(request).await?;
        match settle(Answer::of_command(status, &body))? {
            Answer::Json(json) => parse(&json, of),
            other => Err(ClientError::Lost(format!("unreadable answer: {other:?}"))),
        }
    }

    fn at(&self, key: &str) -> String {
        let mut escaped = String::new();
        for byte in key.bytes() {
            match byte {
                b'a'..=b'z' | b'A'..=b'Z' | b'0'..=b'9' | b'-' | b'_' => escaped.push(byte.into()),
                _ => escaped.push_str(&format!("%{byte:02X}")),
            }
        }
        format!("{}/kv/{escaped}", self.base)
    }

    async fn call(&self, request: reqwest::RequestBuilder, op: Op) -> Result<Answer, ClientError> {
        let (status, body) = self.send(request).await?;
        settle(Answer::read(status, &body, &op))
    }

    async fn send(&self, request: reqwest::RequestBuilder) -> Result<(u16, Vec<u8>), ClientError> {
        let lost = |e: reqwest::Error| ClientError::Lost(innermost(&e));
        let response = request.send().await.map_err(|e| {
            // Only a failed connect proves that no byte of the request was sent.
            if e.is_connect() || e.is_builder() {
                ClientError::NotSent(innermost(&e))
            } else {
                lost(e)
            }
        })?;
        let status = response.status().as_u16();
        let body = response.bytes().await.map_err(lost)?;
        Ok((status, body.into()))
    }
}

/// A function that names the stored values that a request asks for.
type Of<'a> = &'a (dyn Fn() -> String + Sync);

/// Parses an answer. Stored values are corrupt if the answer is complete JSON, but has values of the wrong kind.
fn parse<T: DeserializeOwned>(json: &str, of: Option<Of<'_>>) -> Result<T, ClientError> {
    serde_json::from_str(json).map_err(|e| {
        let is_complete = serde_json::from_str::<serde::de::IgnoredAny>(json).is_ok();
        match of.filter(|_| is_complete) {
            Some(of) => ClientError::Corrupt(format!("{} returned {json:.QUOTED$}", of())),
            None => ClientError::Lost(format!("unreadable answer: {e}")),
        }
    })
}

/// Turns an answer into a result: an error says whether the call did not happen, or may have happened.
fn settle(answer: Answer) -> Result<Answer, ClientError> {
    match answer {
        answer @ (Answer::Value(_) | Answer::Json(_) | Answer::Done) => Ok(answer),
        Answer::Mismatch => Err(ClientError::Mismatch),
        Answer::Unsupported => Err(ClientError::Unsupported),
        Answer::Unavailable(why) => Err(ClientError::Unavailable(why)),
        Answer::Rejected(why) => Err(ClientError::Rejected(why)),
        Answer::Lost(why) => Err(ClientError::Lost(why)),
    }
}

/// Returns an HTTP client that does nothing on its own: it uses no proxy from the environment, follows no redirects and makes no
/// retries.
pub(crate) fn plain_http() -> reqwest::Client {
    reqwest::Client::builder()
        .no_proxy()
        .redirect(reqwest::redirect::Policy::none())
        .retry(reqwest::retry::never())
        .tcp_nodelay(true)
        .connect_timeout(Duration::from_secs(2))
        .pool_max_idle_per_host(16)
        .build()
        .expect("building an HTTP client without TLS cannot fail")
}

/// Returns the message of an error's innermost cause. The message of reqwest's own outer error only names the URL.
pub(crate) fn innermost(error: &dyn std::error::Error) -> String {
    let mut at = error;
    while let Some(source) = at.source() {
        at = source;
    }
    at.to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn garbage_is_corrupt_only_in_a_complete_answer_with_stored_values() {
        let class = |json, of| parse::<Vec<i64>>(json, of).unwrap_err().class();
        let set: Of<'_> = &|| "set 0".to_owned();
        assert_eq!(class(r#"[1,"4x2"]"#, Some(set)), kit::CORRUPT_VALUE);
        assert_eq!(class(r#"[1,"4x2","#, Some(set)), "lost");
        assert_eq!(class(r#"[1,"4x2"]"#, None), "lost");
    }
}
