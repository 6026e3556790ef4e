//! A client that sends requests to one node of a user's program, in Maelstrom's protocol. The requests go through the router, the
//! process that forwards all messages in the cluster. The client has at most one request in flight.

use std::path::Path;

use kit::{CallError, Certainty, Session};
use serde_json::{Value, json};
use tokio::{
    io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader},
    net::{
        UnixStream,
        unix::{OwnedReadHalf, OwnedWriteHalf},
    },
};

use crate::{
    errors::{lost, refused, wrong},
    layout::at_socket,
    message::{Body, text_of},
};

/// A client of one node.
#[derive(Debug)]
pub(crate) struct Client {
    node: String,
    to: OwnedWriteHalf,
    from: BufReader<OwnedReadHalf>,
    /// The `msg_id` of the last request.
    asked: i64,
}

impl Client {
    /// Connects to the router as a client of `node`. `dir` is the cluster's directory, which holds the router's socket.
    pub(crate) fn open(dir: &Path, node: &str) -> Result<Self, String> {
        let connect = || {
            let stream = at_socket(dir, |path| std::os::unix::net::UnixStream::connect(path))?;
            stream.set_nonblocking(true)?;
            UnixStream::from_std(stream)
        };
        let stream = connect().map_err(|e| format!("cannot connect to the router: {e}"))?;
        let (from, to) = stream.into_split();
        Ok(Self {
            node: node.to_owned(),
            to,
            from: BufReader::new(from),
            asked: 0,
        })
    }

    /// Sends a request and waits for its answer, which must have the type `…_ok`.
    pub(crate) async fn ask(&mut self, mut request: Value) -> Result<Body, CallError> {
        self.asked += 1;
        request["msg_id"] = self.asked.into();
        let kind = request["type"].as_str().unwrap_or_default().to_owned();
        let line = json!({ "dest": self.node, "body": request });
        let sent = self.to.write_all(format!("{line}\n").as_bytes()).await;
        sent.map_err(|e| lost(e.to_string()))?;
        loop {
            let mut line = String::new();
            match self.from.read_line(&mut line).await {
                Ok(0) => return Err(lost("the router closed the connection".to_owned())),
                Ok(_) => {}
                Err(e) => return Err(lost(e.to_string())),
            }
            let Ok(Value::Object(answer)) = serde_json::from_str(&line) else {
                continue;
            };
            // Skip late answers to earlier requests.
            if answer.get("in_reply_to").and_then(Value::as_i64) != Some(self.asked) {
                continue;
            }
            return match text_of(&answer, "type") {
                "error" => Err(refused(&answer)),
                answered if answered == format!("{kind}_ok") => Ok(answer),
                _ => Err(wrong(&kind, &answer, &format!("a `{kind}_ok`"))),
            };
        }
    }

    /// Sends a command to the router itself.
    pub(crate) async fn command(&mut self, command: &str) -> Result<Value, CallError> {
        let sent = self.to.write_all(format!("{command}\n").as_bytes()).await;
        sent.map_err(|e| lost(e.to_string()))?;
        let mut line = String::new();
        let read = self.from.read_line(&mut line).await;
        read.map_err(|e| lost(e.to_string()))?;
        let answer: Value = serde_json::from_str(&line).unwrap_or_default();
        match &answer["error"] {
            Value::Null => Ok(answer["ok"].clone()),
            why => Err(lost(why.to_string())),
        }
    }
}

impl Session for Client {
    type Error = CallError;
    fn classify(error: &CallError) -> (Certainty, &'static str) {
        (error.certainty, error.class)
    }
}
