//! The built-in services that a user's node programs may call: `lin-kv`, `seq-kv` and `lww-kv` store values, and `lin-tso` gives
//! out timestamps. A program addresses a service by its name, just as it addresses a node.
//!
//! The three stores give different consistency guarantees, and each store deliberately behaves no better than its guarantee. So a
//! program that relies on a stronger guarantee fails in the test instead of in production.

mod last_write_wins;
mod linearizable;
mod request;
mod sequential;

use serde_json::json;

use self::{
    last_write_wins::LastWriteWins, linearizable::Linearizable, request::Request,
    sequential::Sequential,
};
use crate::message::Body;

/// The names of the services.
pub(crate) const NAMES: [&str; 4] = ["lin-kv", "seq-kv", "lww-kv", "lin-tso"];

/// All services of a cluster.
#[derive(Debug)]
pub(crate) struct Services {
    linearizable: Linearizable,
    sequential: Sequential,
    last_write_wins: LastWriteWins,
    /// The next timestamp.
    time: u64,
}

impl Services {
    /// Returns services without data. If a store's guarantee allows more than one answer to a request, the seed chooses the answer.
    pub(crate) fn new(seed: u64) -> Self {
        Self {
            linearizable: Linearizable::default(),
            sequential: Sequential::new(seed),
            last_write_wins: LastWriteWins::new(seed),
            time: 0,
        }
    }

    /// Answers a request of a node. Returns `None` if the service does not know the type of the request; the node then gets no
    /// answer.
    pub(crate) fn answer(&mut self, service: &str, from: &str, body: &Body) -> Option<Body> {
        if service == "lin-tso" {
            let asked = body.get("type").and_then(|kind| kind.as_str());
            return (asked == Some("ts")).then(|| {
                self.time += 1;
                object(json!({ "type": "ts_ok", "ts": self.time - 1 }))
            });
        }
        let request = match Request::read(body)? {
            Ok(request) => request,
            Err(answer) => return Some(answer),
        };
        Some(match service {
            "lin-kv" => self.linearizable.answer(&request),
            "seq-kv" => self.sequential.answer(from, &request),
            _ => self.last_write_wins.answer(&request),
        })
    }
}

/// Returns the fields of a JSON object.
fn object(value: serde_json::Value) -> Body {
    match value {
        serde_json::Value::Object(fields) => fields,
        _ => Body::new(),
    }
}

#[cfg(test)]
mod tests;
