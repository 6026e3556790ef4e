//! Sends requests over WebHDFS, the HTTP interface of HDFS (Hadoop documentation, "WebHDFS REST API"). The NameNode itself
//! answers requests for metadata. It redirects a request for the content of a file to a DataNode, and the client follows the
//! redirect. No request is retried after an error.

use std::{fmt, time::Duration};

use kit::http::{self, Answer, Client, Method, StatusCode, Url, header::LOCATION};
use serde_json::Value;

/// The time limit for opening a connection.
const CONNECT: Duration = Duration::from_secs(1);
/// The time limit for an answer of the NameNode.
const TOLD: Duration = Duration::from_millis(1500);
/// The time limit for an answer of a DataNode, which may have to ask other DataNodes.
const MOVED: Duration = Duration::from_millis(2500);

/// An error of a request.
pub(crate) type WebError = http::Error<Exception>;

/// A Java exception with which a server answered.
#[derive(Debug)]
pub(crate) struct Exception {
    /// The name of the class, without its package.
    pub(crate) class: String,
    pub(crate) message: String,
}

impl fmt::Display for Exception {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // HDFS puts its stack trace after the first line.
        let first = self.message.lines().next().unwrap_or_default();
        write!(f, "{}: {first}", self.class)
    }
}

/// Returns whether the server answered with a Java exception of this class.
pub(crate) fn is_thrown(error: &WebError, class: &str) -> bool {
    matches!(error, WebError::Refused(exception) if exception.class == class)
}

/// The content of a file.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Content {
    /// There is no such file.
    Absent,
    /// The file exists, but no DataNode has its content any more.
    Lost,
    /// The whole file.
    Text(String),
}

/// A connection to the NameNode, and to the DataNodes to which the NameNode redirects.
#[derive(Debug, Clone)]
pub(crate) struct Web {
    http: Client,
    namenode: String,
    /// The number of replicas of each file.
    replicas: usize,
}

impl Web {
    /// Creates a client of the NameNode at this address. Does not connect yet.
    pub(crate) fn new(address: &str, port: u16, replicas: usize) -> Result<Self, String> {
        let http = http::client(CONNECT).build().map_err(|e| kit::causes(&e))?;
        Ok(Self {
            http,
            namenode: format!("http://{}", kit::host_port(address, port)),
            replicas,
        })
    }

    /// Returns the attributes of the JMX bean `name` in the NameNode's statistics.
    pub(crate) async fn namenode_says(&self, name: &str) -> Result<Value, WebError> {
        self.statistics(&self.namenode, "NameNode", name).await
    }

    /// Returns the attributes of the JMX bean `name` in the statistics of the DataNode at this address.
    pub(crate) async fn datanode_says(&self, at: &str, name: &str) -> Result<Value, WebError> {
        self.statistics(&format!("http://{at}"), "DataNode", name)
            .await
    }

    async fn statistics(&self, server: &str, of: &str, name: &str) -> Result<Value, WebError> {
        let url = url(&format!("{server}/jmx?qry=Hadoop:service={of},name={name}"))?;
        let mut all = json(&self.send(Method::GET, url, None, TOLD).await?)?;
        // A server that is starting does not have all beans yet.
        let object = all.pointer_mut("/beans/0").map(Value::take);
        Ok(object.unwrap_or_default())
    }

    /// Creates a folder and its parents, unless they exist.
    pub(crate) async fn make_folder(&self, path: &str) -> Result<(), WebError> {
        let answer = json(&self.ask(Method::PUT, path, "op=MKDIRS").await?)?;
        done(&answer)
    }

    /// Returns the names in a folder. There are none if the folder does not exist.
    pub(crate) async fn names(&self, folder: &str) -> Result<Vec<String>, WebError> {
        let answer = match self.ask(Method::GET, folder, "op=LISTSTATUS").await {
            Ok(answer) => json(&answer)?,
            Err(error) if is_thrown(&error, ABSENT) => return Ok(Vec::new()),
            Err(error) => return Err(error),
        };
        let files = answer["FileStatuses"]["FileStatus"].as_array();
        let names = files.and_then(|files| {
            let name = |file: &Value| Some(file["pathSuffix"].as_str()?.to_owned());
            files.iter().map(name).collect()
        });
        names.ok_or_else(|| senseless(&answer))
    }

    /// Creates a file with this text.
    pub(crate) async fn create(&self, path: &str, text: String) -> Result<(), WebError> {
        let asked = "op=CREATE&overwrite=false";
        let at = redirected(&self.ask(Method::PUT, path, asked).await?)?;
        self.send(Method::PUT, at, Some(text), MOVED)
            .await
            .map(drop)
    }

    /// Renames a file. If the destination already exists and `overwrite` is true, the destination is replaced. If it exists and
    /// `overwrite` is false, the request fails with [`EXISTS`].
    pub(crate) async fn rename(
        &self,
        from: &str,
        to: &str,
        overwrite: bool,
    ) -> Result<(), WebError> {
        let how = match overwrite {
            true => "OVERWRITE",
            // Send `NONE` instead of omitting `renameoptions`. Without that parameter, HDFS would not say why it refuses a rename.
            false => "NONE",
        };
        let asked = format!("op=RENAME&destination={to}&renameoptions={how}");
        self.ask(Method::PUT, from, &asked).await.map(drop)
    }

    /// Reads a file.
    pub(crate) async fn read(&self, path: &str) -> Result<Content, WebError> {
        match self.open(path).await {
            Ok(text) => Ok(Content::Text(text)),
            Err(error) if is_thrown(&error, ABSENT) => Ok(Content::Absent),
            Err(error) => match self.is_lost(path).await {
                Ok(true) => Ok(Content::Lost),
                Ok(false) | Err(_) => Err(error),
            },
        }
    }

    async fn open(&self, path: &str) -> Result<String, WebError> {
        let at = redirected(&self.ask(Method::GET, path, "op=OPEN").await?)?;
        Ok(self.send(Method::GET, at, None, MOVED).await?.text)
    }

    /// Returns whether the NameNode knows that all replicas of a block of this file are damaged. The number of damaged replicas
    /// must reach the replication factor. Otherwise a DataNode that is down may still have a good replica.
    async fn is_lost(&self, path: &str) -> Result<bool, WebError> {
        let asked = self.ask(Method::GET, path, "op=GET_BLOCK_LOCATIONS");
        let answer = json(&asked.await?)?;
        Ok(has_lost_block(&answer, self.replicas))
    }

    /// Sends a request about a file to the NameNode.
    async fn ask(&self, method: Method, path: &str, query: &str) -> Result<Answer, WebError> {
        let url = url(&format!("{}/webhdfs/v1{path}?{query}", self.namenode))?;
        self.send(method, url, None, TOLD).await
    }

    /// Sends a request, and returns the answer unless it is an error.
    async fn send(
        &self,
        method: Method,
        url: Url,
        body: Option<String>,
        within: Duration,
    ) -> Result<Answer, WebError> {
        let request = self.http.request(method, url).timeout(within);
        let request = match body {
            Some(body) => request
                .header("content-type", "application/octet-stream")
                .body(body),
            None => request,
        };
        let answer = http::send::<Exception>(request).await?;
        let status = answer.status;
        match status.is_success() || status == StatusCode::TEMPORARY_REDIRECT {
            true => Ok(answer),
            false => Err(refusal(status, &answer.text)),
        }
    }
}

/// The exception that HDFS throws if a file does not exist.
pub(crate) const ABSENT: &str = "FileNotFoundException";
/// The exception that HDFS throws if a file already exists.
pub(crate) const EXISTS: &str = "FileAlreadyExistsException";

fn url(text: &str) -> Result<Url, WebError> {
    Url::parse(text).map_err(|e| WebError::NotConnected(e.to_string()))
}

fn json(answer: &Answer) -> Result<Value, WebError> {
    answer.json()
}

/// Returns the URL to which the NameNode redirects the client.
fn redirected(answer: &Answer) -> Result<Url, WebError> {
    let to = answer.headers.get(LOCATION);
    let to = to.and_then(|to| Url::parse(to.to_str().ok()?).ok());
    to.ok_or_else(|| answer.malformed())
}

/// Returns the error in an answer.
fn refusal(status: StatusCode, body: &str) -> WebError {
    let answer: Value = serde_json::from_str(body).unwrap_or_default();
    let word = |name: &str| Some(answer["RemoteException"][name].as_str()?.to_owned());
    match word("exception") {
        Some(class) => WebError::Refused(Exception {
            class,
            message: word("message").unwrap_or_default(),
        }),
        None => WebError::malformed(status.as_u16(), body),
    }
}

fn senseless(answer: &Value) -> WebError {
    WebError::malformed(200, answer)
}

/// Checks that the answer to a request is `true`.
fn done(answer: &Value) -> Result<(), WebError> {
    match answer["boolean"].as_bool() {
        Some(true) => Ok(()),
        _ => Err(senseless(answer)),
    }
}

fn has_lost_block(answer: &Value, replicas: usize) -> bool {
    let blocks = answer["LocatedBlocks"]["locatedBlocks"].as_array();
    blocks.into_iter().flatten().any(|block| {
        let damaged = block["locations"].as_array().map_or(0, Vec::len);
        block["isCorrupt"] == true && damaged >= replicas
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_file_is_lost_only_if_every_replica_is_known_to_be_damaged() {
        let block = |corrupt: bool, locations: &[&str]| {
            let block = json!({ "isCorrupt": corrupt, "locations": locations });
            json!({ "LocatedBlocks": { "locatedBlocks": [block] } })
        };
        let all = ["n2", "n3", "n4"];
        assert!(has_lost_block(&block(true, &all), 3));
        assert!(!has_lost_block(&block(false, &all), 3));
        // The third DataNode is down, and may have a good replica.
        assert!(!has_lost_block(&block(true, &all[..2]), 3));
        assert!(!has_lost_block(&block(false, &[]), 3));
        assert!(!has_lost_block(&json!({}), 3));
    }

    #[test]
    fn an_exception_is_known_by_its_name_and_anything_else_is_strange() {
        let said = json!({ "RemoteException": { "exception": EXISTS, "message": "/a\n\tat b" } });
        let error = refusal(StatusCode::FORBIDDEN, &said.to_string());
        assert!(is_thrown(&error, EXISTS) && !is_thrown(&error, ABSENT));
        assert_eq!(error.to_string(), "FileAlreadyExistsException: /a");
        let error = refusal(StatusCode::BAD_GATEWAY, "<html>");
        assert!(matches!(error, WebError::Malformed { status: 502, .. }));
    }
}
