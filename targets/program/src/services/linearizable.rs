//! The key-value store `lin-kv`, a service that the programs under test can call. It is linearizable: every request sees the
//! newest state.

use std::collections::BTreeMap;

use serde_json::Value;

use super::request::Request;
use crate::message::Body;

#[derive(Debug, Default)]
pub(super) struct Linearizable(BTreeMap<String, Value>);

impl Linearizable {
    pub(super) fn answer(&mut self, request: &Request) -> Body {
        let done = request.on(self.0.get(&request.key));
        if let Some(value) = done.change {
            self.0.insert(request.key.clone(), value);
        }
        done.answer
    }
}
