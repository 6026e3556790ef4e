//! Sends RPC requests to the daemons of Transmission, a BitTorrent client. The protocol is described in Transmission's
//! `docs/rpc-spec.md`.

use std::{collections::BTreeMap, time::Duration};

use control::Password;
use kit::{
    Node,
    http::{self, Client, header::HeaderValue},
};
use serde::Deserialize;
use serde_json::{Value, json};

use crate::{PORT, configuration::USER, errors::RpcError, file::File};

/// The time limit for opening a connection.
const CONNECT: Duration = Duration::from_secs(2);
/// The time limit for a whole answer. A paused daemon answers only after it is resumed.
const ANSWER: Duration = Duration::from_secs(10);
/// The interval for polling whether a file is complete.
const LOOK: Duration = Duration::from_millis(50);
/// The header with the session ID that a daemon chooses when it starts. Each request must repeat this ID.
const DAEMON: &str = "x-transmission-session-id";
/// The numeric codes of torrent states, from Transmission's `tr_torrent_activity`.
const STOPPED: i64 = 0;
const DOWNLOADS: i64 = 4;
const SHARES: i64 = 6;

/// The credentials for the daemons.
#[derive(Debug, Clone)]
pub(crate) struct Access {
    pub(crate) password: Password,
}

/// The connection to the daemon of one node.
#[derive(Debug)]
pub(crate) struct Link {
    http: Client,
    base: String,
    password: Password,
    daemon: HeaderValue,
}

/// The state of a torrent on one node.
#[derive(Debug, Clone, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Torrent {
    hash_string: String,
    status: i64,
    /// The number of bytes that are missing.
    left_until_done: u64,
    /// The number of missing bytes that are available from connected peers.
    desired_available: u64,
}

impl Torrent {
    /// Returns whether the node has the whole file, has compared all pieces with their hashes, and shares the file.
    pub(crate) fn is_whole(&self) -> bool {
        self.status == SHARES && self.left_until_done == 0
    }

    /// Returns whether the daemon neither downloads nor shares the file.
    pub(crate) fn is_stopped(&self) -> bool {
        self.status == STOPPED
    }

    /// Returns whether the node is downloading, but its connected peers cannot supply all the missing bytes.
    pub(crate) fn is_starved(&self) -> bool {
        self.status == DOWNLOADS && self.desired_available < self.left_until_done
    }
}

impl Access {
    /// Returns the tracker URL, from which a daemon gets the addresses of its peers. The URL points to the daemon's own web
    /// server.
    pub(crate) fn tracker(&self) -> String {
        let password = self.password.reveal();
        format!("http://{USER}:{password}@127.0.0.1:{PORT}/transmission/web/peers")
    }

    /// Connects to the daemon of a node.
    pub(crate) async fn open(&self, node: &Node) -> Result<Link, String> {
        let http = http::client(CONNECT)
            .timeout(ANSWER)
            .pool_max_idle_per_host(1)
            .build();
        let mut link = Link {
            http: http.map_err(|e| kit::causes(&e))?,
            base: format!(
                "http://{}/transmission/",
                kit::host_port(&node.address, PORT)
            ),
            password: self.password.clone(),
            daemon: HeaderValue::from_static("unknown"),
        };
        let greeting = link.ask("session-get", json!({ "fields": ["version"] }));
        greeting.await.map_err(|e| e.to_string())?;
        Ok(link)
    }
}

impl Link {
    /// Sends a request, and returns the arguments of the answer.
    pub(crate) async fn ask(&mut self, method: &str, arguments: Value) -> Result<Value, RpcError> {
        let body = json!({ "method": method, "arguments": arguments }).to_string();
        loop {
            let request = self
                .http
                .post(format!("{}rpc", self.base))
                .basic_auth(USER, Some(self.password.reveal()))
                .header(DAEMON, &self.daemon)
                .body(body.clone());
            let answer = http::send::<String>(request).await?;
            let status = answer.status.as_u16();
            let daemon = answer.headers.get(DAEMON).cloned();
            match daemon {
                // The daemon refused the request because it has a new session ID, as after a restart. Retry with the new ID.
                Some(daemon) if status == 409 && daemon != self.daemon => self.daemon = daemon,
                _ => return read(status, &answer.text),
            }
        }
    }

    /// Returns the state of all torrents, by their hash.
    pub(crate) async fn torrents(&mut self) -> Result<BTreeMap<String, Torrent>, RpcError> {
        let fields = ["hashString", "status", "leftUntilDone", "desiredAvailable"];
        let mut answer = self.ask("torrent-get", json!({ "fields": fields })).await?;
        let all = serde_json::from_value::<Vec<Torrent>>(answer["torrents"].take());
        let all = all.map_err(|e| RpcError::malformed(200, e))?;
        Ok(all
            .into_iter()
            .map(|t| (t.hash_string.clone(), t))
            .collect())
    }

    /// Adds a torrent. If the daemon already has the file, it checks the file against the torrent and then shares the file.
    /// Otherwise, the daemon downloads the file.
    pub(crate) async fn add(&mut self, file: &File) -> Result<(), RpcError> {
        let added = self.ask("torrent-add", json!({ "metainfo": file.torrent }));
        added.await.map(drop)
    }

    /// Removes a torrent, but keeps its file.
    pub(crate) async fn remove(&mut self, file: &File) -> Result<(), RpcError> {
        let removed = self.ask("torrent-remove", json!({ "ids": [file.hash] }));
        removed.await.map(drop)
    }

    /// Lets the daemon download or share the files of these torrents again.
    pub(crate) async fn start(&mut self, hashes: &[String]) -> Result<(), RpcError> {
        let started = self.ask("torrent-start", json!({ "ids": hashes }));
        started.await.map(drop)
    }

    /// Waits until the daemon has the whole file.
    pub(crate) async fn await_whole(&mut self, file: &File) -> Result<(), RpcError> {
        let checked = async {
            while !self
                .torrents()
                .await?
                .get(&file.hash)
                .is_some_and(Torrent::is_whole)
            {
                tokio::time::sleep(LOOK).await;
            }
            Ok(())
        };
        let checked = tokio::time::timeout(ANSWER, checked).await;
        checked.unwrap_or_else(|_| {
            let why = format!("the daemon has not checked the file within {ANSWER:?}");
            Err(RpcError::NoAnswer(why))
        })
    }

    /// Checks that the daemon serves the list of its peers. The daemons need these lists to find each other.
    pub(crate) async fn lists_peers(&self) -> Result<(), String> {
        let list = self.http.get(format!("{}web/peers", self.base));
        let list = list.basic_auth(USER, Some(self.password.reveal()));
        let answer = http::send::<String>(list).await;
        match answer.map_err(|e| e.to_string())?.status.as_u16() {
            200 => Ok(()),
            status => Err(format!("no list of peers: HTTP {status}")),
        }
    }
}

/// Returns the arguments in an answer, or the error in it.
fn read(status: u16, body: &str) -> Result<Value, RpcError> {
    let answer = serde_json::from_str::<Value>(body).ok();
    let (200, Some(mut answer)) = (status, answer) else {
        return Err(RpcError::malformed(status, body));
    };
    match answer["result"].as_str() {
        // Only some versions report it as an error that the daemon already has the torrent which it is asked to add.
        Some("success" | "duplicate torrent") => Ok(answer["arguments"].take()),
        Some(why) => Err(RpcError::Refused(why.to_owned())),
        None => Err(RpcError::malformed(status, body)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_answer_is_a_success_a_refusal_or_strange() {
        let answer = read(200, r#"{"arguments":{"torrents":[]},"result":"success"}"#);
        assert_eq!(answer.unwrap(), json!({ "torrents": [] }));
        let refused = read(200, r#"{"arguments":{},"result":"no such method"}"#);
        assert!(matches!(refused, Err(RpcError::Refused(why)) if why == "no such method"));
        for (status, body) in [
            (200, "{}"),
            (200, "<h1>"),
            (401, "{\"result\":\"success\"}"),
        ] {
            let strange = read(status, body).unwrap_err();
            assert!(matches!(strange, RpcError::Malformed { .. }), "{strange}");
        }
    }
}
