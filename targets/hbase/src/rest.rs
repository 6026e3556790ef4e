//! Sends requests to a REST server of HBase (HBase Reference Guide, "REST"). The REST server is itself a client of HBase, and asks
//! the region server that has the row. No request is repeated after an error.

use std::time::Duration;

use kit::{
    Node,
    http::{
        self, Client, Method, StatusCode,
        header::{ACCEPT, CONTENT_TYPE},
    },
};
use serde_json::Value;

use crate::configuration::REST;

/// The time limit for opening a connection.
const CONNECT: Duration = Duration::from_secs(1);
/// The time limit for an answer. It is longer than the two seconds for which a REST server itself waits for HBase.
const ANSWER: Duration = Duration::from_secs(3);
/// The time limit for the creation of a table.
const CREATED: Duration = Duration::from_secs(60);

const JSON: &str = "application/json";

/// The Java exceptions that merely wrap the real cause of a failed request.
const WRAPPERS: [&str; 3] = [
    "RetriesExhaustedException",
    "RetriesExhaustedWithDetailsException",
    "RemoteWithExtrasException",
];

/// An error of a request. A refusal is the Java exception that the REST server got: its class without the package, and its message.
pub(crate) type RestError = http::Error<String>;

/// The answer to a request.
#[derive(Debug)]
pub(crate) struct Answer(http::Answer);

impl Answer {
    pub(crate) fn status(&self) -> StatusCode {
        self.0.status
    }

    /// Returns the JSON in the answer.
    pub(crate) fn json(&self) -> Result<Value, RestError> {
        self.done()?;
        serde_json::from_str(&self.0.text).map_err(|_| self.error())
    }

    /// Checks that the request was successful.
    pub(crate) fn done(&self) -> Result<(), RestError> {
        match self.status().is_success() {
            true => Ok(()),
            false => Err(self.error()),
        }
    }

    /// Returns the error in the answer.
    pub(crate) fn error(&self) -> RestError {
        match exception(&self.0.text) {
            Some(exception) => RestError::Refused(exception.to_owned()),
            None => self.0.malformed(),
        }
    }
}

/// A connection to the REST server of a node.
#[derive(Debug, Clone)]
pub(crate) struct Rest {
    http: Client,
    server: String,
}

impl Rest {
    /// Creates a client that has no server yet. Does not connect.
    pub(crate) fn new() -> Result<Self, String> {
        let http = http::client(CONNECT).build().map_err(|e| kit::causes(&e))?;
        let server = String::new();
        Ok(Self { http, server })
    }

    /// Returns the same client, but for the server of this node.
    pub(crate) fn at(&self, node: &Node) -> Self {
        Self {
            http: self.http.clone(),
            server: format!("http://{}", kit::host_port(&node.address, REST)),
        }
    }

    /// Sends a GET request. The path begins with a slash.
    pub(crate) async fn get(&self, path: &str) -> Result<Answer, RestError> {
        self.send(Method::GET, path, None, ANSWER).await
    }

    /// Sends a PUT request with a JSON body.
    pub(crate) async fn put(&self, path: &str, body: &Value) -> Result<Answer, RestError> {
        self.send(Method::PUT, path, Some(body), ANSWER).await
    }

    /// Creates a table with one column family, unless it exists.
    pub(crate) async fn create_table(&self, name: &str, family: &str) -> Result<(), RestError> {
        let exists = self.get(&format!("/{name}/exists")).await?;
        if exists.status() != StatusCode::NOT_FOUND {
            return exists.done();
        }
        let schema = serde_json::json!({ "name": name, "ColumnSchema": [{ "name": family }] });
        let path = format!("/{name}/schema");
        let made = self.send(Method::PUT, &path, Some(&schema), CREATED).await;
        made?.done()
    }

    async fn send(
        &self,
        method: Method,
        path: &str,
        body: Option<&Value>,
        within: Duration,
    ) -> Result<Answer, RestError> {
        let url = format!("{}{path}", self.server);
        let request = self.http.request(method, url).header(ACCEPT, JSON);
        let request = match body {
            Some(body) => request.header(CONTENT_TYPE, JSON).body(body.to_string()),
            None => request,
        };
        http::send(request.timeout(within)).await.map(Answer)
    }
}

/// Returns the exception that ended a request: its class without the package, and its message. The answer contains a stack trace.
/// Its first exception is sometimes just a wrapper around the real cause, so the classes in `WRAPPERS` are skipped.
fn exception(body: &str) -> Option<&str> {
    let mut classes = body.match_indices("Exception: ").filter_map(|(at, _)| {
        let before = &body[..at];
        let start = before.rfind(|c: char| !c.is_ascii_alphanumeric());
        let text = &body[start.map_or(0, |start| start + 1)..];
        let class = text.split(':').next()?;
        (!WRAPPERS.contains(&class)).then_some(text)
    });
    classes.next()?.lines().next()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_error_is_the_first_exception_that_does_not_wrap_another_one() {
        let wrapped = "Unavailable\r\norg.apache.hadoop.hbase.client.RetriesExhaustedException: Failed after attempts=1, exceptions:\n\
                       2026-01-01T00:00:00Z, RpcRetryingCaller{pause=100}, java.net.ConnectException: Call to address=10.77.0.2:16020 failed\n\
                       \tat org.apache.hadoop.hbase.client.HTable.get(HTable.java:1)\nCaused by: java.io.IOException: no\n";
        assert_eq!(
            exception(wrapped),
            Some("ConnectException: Call to address=10.77.0.2:16020 failed")
        );
        let direct = "Unavailable\r\njava.io.IOException: a NotServingRegionException: b\n";
        assert_eq!(
            exception(direct),
            Some("IOException: a NotServingRegionException: b")
        );
        assert_eq!(exception("Not found\r\n"), None);
    }
}
