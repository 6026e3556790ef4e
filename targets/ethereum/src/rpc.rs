//! Sends requests to an Ethereum node, as JSON-RPC over HTTP (see the "Execution API Specification"). No request is sent twice.

use std::{fmt, time::Duration};

use kit::{Node, Server};
use reqwest::Client;
use serde_json::{Value, json};

/// The time limit for opening a connection. Without a limit, connecting to a node that is cut off would hang, because the node
/// cannot even refuse the connection.
const CONNECT: Duration = Duration::from_secs(1);
/// The time limit for an answer.
const ANSWER: Duration = Duration::from_millis(2500);

/// An error of a request.
#[derive(Debug)]
pub(crate) enum RpcError {
    /// There was no connection, so nothing was sent.
    Unconnected(String),
    /// The request was sent, perhaps only in part, but there was no complete answer.
    Unanswered(String),
    /// The answer does not have the form that an Ethereum node uses.
    Strange(String),
    /// The node answered with an error.
    Refused(String),
}

impl fmt::Display for RpcError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Unconnected(why) => write!(f, "no connection: {why}"),
            Self::Unanswered(why) => write!(f, "no answer: {why}"),
            Self::Strange(body) => write!(f, "unexpected answer: {body}"),
            Self::Refused(message) => f.write_str(message),
        }
    }
}

impl RpcError {
    /// Creates the error for an answer that makes no sense.
    pub(crate) fn strange(answer: impl fmt::Display) -> Self {
        Self::Strange(answer.to_string().chars().take(200).collect())
    }

    fn of(error: &reqwest::Error) -> Self {
        let why = kit::causes(error);
        match error.is_connect() {
            true => Self::Unconnected(why),
            false => Self::Unanswered(why),
        }
    }
}

/// A JSON-RPC client of one node.
#[derive(Debug, Clone)]
pub(crate) struct Rpc {
    http: Client,
    url: String,
}

impl Rpc {
    /// Creates a client of this server. Does not connect yet.
    pub(crate) fn new(server: &Server) -> Result<Self, String> {
        let http = Client::builder()
            .connect_timeout(CONNECT)
            .timeout(ANSWER)
            .redirect(reqwest::redirect::Policy::none())
            .retry(reqwest::retry::never())
            .no_proxy()
            .build()
            .map_err(|e| kit::causes(&e))?;
        let url = format!("http://{}:{}", host(&server.node), server.port);
        Ok(Self { http, url })
    }

    /// Calls a method, and returns its result.
    pub(crate) async fn ask(&self, method: &str, asked: Value) -> Result<Value, RpcError> {
        let request = json!({ "jsonrpc": "2.0", "id": 1, "method": method, "params": asked });
        let request = self
            .http
            .post(&self.url)
            .header("content-type", "application/json")
            .body(request.to_string());
        let answer = request.send().await.map_err(|e| RpcError::of(&e))?;
        read(&answer.text().await.map_err(|e| RpcError::of(&e))?)
    }

    /// Calls a method whose result is a number.
    pub(crate) async fn number(&self, method: &str, asked: Value) -> Result<u128, RpcError> {
        let told = self.ask(method, asked).await?;
        let number = told.as_str().and_then(quantity);
        number.ok_or_else(|| RpcError::strange(told))
    }
}

/// Parses the body of an answer, and returns the result or the error that it contains.
fn read(body: &str) -> Result<Value, RpcError> {
    let mut answer: Value = serde_json::from_str(body).map_err(|_| RpcError::strange(body))?;
    if let Some(message) = answer["error"]["message"].as_str() {
        return Err(RpcError::Refused(message.to_owned()));
    }
    let result = answer.get_mut("result").map(Value::take);
    result.ok_or_else(|| RpcError::strange(body))
}

/// Reads a number such as `0x1f`.
pub(crate) fn quantity(text: &str) -> Option<u128> {
    u128::from_str_radix(text.strip_prefix("0x")?, 16).ok()
}

/// Returns the address of a node for use in a URL. An IPv6 address gets brackets.
pub(crate) fn host(node: &Node) -> String {
    match node.address.contains(':') {
        true => format!("[{}]", node.address),
        false => node.address.clone(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_answer_is_a_result_or_an_error() {
        assert_eq!(read(r#"{"id":1,"result":null}"#).unwrap(), Value::Null);
        let error = read(r#"{"id":1,"error":{"code":-32000,"message":"nonce too low"}}"#);
        assert!(matches!(error, Err(RpcError::Refused(why)) if why == "nonce too low"));
        for strange in ["invalid host specified", "{}"] {
            assert!(
                matches!(read(strange), Err(RpcError::Strange(_))),
                "{strange}"
            );
        }
    }

    #[test]
    fn numbers_are_hexadecimal() {
        assert_eq!(quantity("0x1f"), Some(31));
        assert_eq!(quantity("31"), None);
    }
}
