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
        read(&self.post(&request(0, method, &asked)).await?)
    }

    /// Calls a method several times in one request, and returns the results in the order of `asked`.
    pub(crate) async fn ask_each(
        &self,
        method: &str,
        asked: &[Value],
    ) -> Result<Vec<Value>, RpcError> {
        let requests = asked
            .iter()
            .enumerate()
            .map(|(id, asked)| request(id, method, asked));
        read_each(&self.post(&requests.collect()).await?, asked.len())
    }

    async fn post(&self, request: &Value) -> Result<String, RpcError> {
        let request = self
            .http
            .post(&self.url)
            .header("content-type", "application/json")
            .body(request.to_string());
        let answer = request.send().await.map_err(|e| RpcError::of(&e))?;
        answer.text().await.map_err(|e| RpcError::of(&e))
    }

    /// Calls a method whose result is a number.
    pub(crate) async fn number(&self, method: &str, asked: Value) -> Result<u128, RpcError> {
        let told = self.ask(method, asked).await?;
        let number = told.as_str().and_then(quantity);
        number.ok_or_else(|| RpcError::strange(told))
    }
}

fn request(id: usize, method: &str, asked: &Value) -> Value {
    json!({ "jsonrpc": "2.0", "id": id, "method": method, "params": asked })
}

/// Parses the body of an answer, and returns the result or the error that it contains.
fn read(body: &str) -> Result<Value, RpcError> {
    result(serde_json::from_str(body).map_err(|_| RpcError::strange(body))?)
}

/// Parses the answer to a batch of `count` requests. A server may answer the requests of a batch in any order.
fn read_each(body: &str, count: usize) -> Result<Vec<Value>, RpcError> {
    let mut answers: Vec<Value> =
        serde_json::from_str(body).map_err(|_| RpcError::strange(body))?;
    if answers.len() != count {
        return Err(RpcError::strange(body));
    }
    answers.sort_by_key(|answer| answer["id"].as_u64());
    answers.into_iter().map(result).collect()
}

fn result(mut answer: Value) -> Result<Value, RpcError> {
    if let Some(message) = answer["error"]["message"].as_str() {
        return Err(RpcError::Refused(message.to_owned()));
    }
    let result = answer.get_mut("result").map(Value::take);
    result.ok_or_else(|| RpcError::strange(answer))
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
    fn the_results_of_a_batch_are_in_order_and_complete() {
        let body = r#"[{"id":1,"result":"b"},{"id":0,"result":"a"}]"#;
        assert_eq!(read_each(body, 2).unwrap(), ["a", "b"]);
        assert!(read_each(body, 3).is_err());
    }

    #[test]
    fn numbers_are_hexadecimal() {
        assert_eq!(quantity("0x1f"), Some(31));
        assert_eq!(quantity("31"), None);
    }
}
