//! Sends requests to an Ethereum node, as JSON-RPC over HTTP (see the "Execution API Specification"). No request is sent twice.

use std::time::Duration;

use kit::{
    Server,
    http::{self, Client},
};
use serde_json::{Value, json};

/// The time limit for opening a connection.
const CONNECT: Duration = Duration::from_secs(1);
/// The time limit for an answer.
const ANSWER: Duration = Duration::from_millis(2500);

/// An error of a request. A refusal is the message of the node.
pub(crate) type RpcError = http::Error<String>;

/// A JSON-RPC client of one node.
#[derive(Debug, Clone)]
pub(crate) struct Rpc {
    http: Client,
    url: String,
}

impl Rpc {
    /// Creates a client of this server. Does not connect yet.
    pub(crate) fn new(server: &Server) -> Result<Self, String> {
        let http = http::client(CONNECT).timeout(ANSWER).build();
        let http = http.map_err(|e| kit::causes(&e))?;
        let url = format!("http://{}", server.address());
        Ok(Self { http, url })
    }

    /// Calls a method, and returns its result.
    pub(crate) async fn ask(&self, method: &str, asked: Value) -> Result<Value, RpcError> {
        result(self.post(&request(0, method, &asked)).await?)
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
        results(self.post(&requests.collect()).await?, asked.len())
    }

    async fn post(&self, request: &Value) -> Result<Value, RpcError> {
        let request = self.http.post(&self.url).json(request);
        http::send::<String>(request).await?.json()
    }

    /// Calls a method whose result is a number.
    pub(crate) async fn number(&self, method: &str, asked: Value) -> Result<u128, RpcError> {
        let told = self.ask(method, asked).await?;
        let number = told.as_str().and_then(quantity);
        number.ok_or_else(|| RpcError::malformed(200, told))
    }
}

fn request(id: usize, method: &str, asked: &Value) -> Value {
    json!({ "jsonrpc": "2.0", "id": id, "method": method, "params": asked })
}

/// Returns the results in the answer to a batch of `count` requests. A server may answer the requests of a batch in any order.
fn results(answer: Value, count: usize) -> Result<Vec<Value>, RpcError> {
    let mut answers = match answer {
        Value::Array(answers) if answers.len() == count => answers,
        other => return Err(RpcError::malformed(200, other)),
    };
    answers.sort_by_key(|answer| answer["id"].as_u64());
    answers.into_iter().map(result).collect()
}

/// Returns the result or the error in an answer.
fn result(mut answer: Value) -> Result<Value, RpcError> {
    if let Some(message) = answer["error"]["message"].as_str() {
        return Err(RpcError::Refused(message.to_owned()));
    }
    let result = answer.get_mut("result").map(Value::take);
    result.ok_or_else(|| RpcError::malformed(200, answer))
}

/// Reads a number such as `0x1f`.
pub(crate) fn quantity(text: &str) -> Option<u128> {
    u128::from_str_radix(text.strip_prefix("0x")?, 16).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_answer_is_a_result_or_an_error() {
        assert_eq!(result(json!({ "id": 1, "result": null })), Ok(Value::Null));
        let error =
            result(json!({ "id": 1, "error": { "code": -32000, "message": "nonce too low" } }));
        assert_eq!(error, Err(RpcError::Refused("nonce too low".to_owned())));
        assert_eq!(result(json!({})), Err(RpcError::malformed(200, "{}")));
    }

    #[test]
    fn the_results_of_a_batch_are_in_order_and_complete() {
        let body = json!([{ "id": 1, "result": "b" }, { "id": 0, "result": "a" }]);
        assert_eq!(results(body.clone(), 2).unwrap(), ["a", "b"]);
        assert!(results(body, 3).is_err());
    }

    #[test]
    fn numbers_are_hexadecimal() {
        assert_eq!(quantity("0x1f"), Some(31));
        assert_eq!(quantity("31"), None);
    }
}
