//! The client for the workloads `echo`, `unique-ids`, `g-set`, `g-counter` and `pn-counter`. In each of these workloads, the
//! cluster has a single object, so requests carry no key.

use kit::{CallError, Counter, Echo, Key, Set, UniqueIds};
use serde_json::{Value, json};

use super::{elements, stored};
use crate::{client::Client, errors::wrong};

impl Echo for Client {
    async fn echo(&mut self, text: &str) -> Result<String, CallError> {
        let answer = self.ask(json!({ "type": "echo", "echo": text })).await?;
        match answer.get("echo") {
            Some(Value::String(said)) => Ok(said.clone()),
            Some(other) => Ok(other.to_string()),
            None => Err(wrong("echo", &answer, "an `echo_ok` with an `echo`")),
        }
    }
}

impl UniqueIds for Client {
    async fn generate(&mut self) -> Result<Key, CallError> {
        let answer = self.ask(json!({ "type": "generate" })).await?;
        match answer.get("id") {
            Some(Value::String(id)) => Ok(Key::Text(id.as_str().into())),
            None | Some(Value::Null) => {
                Err(wrong("generate", &answer, "a `generate_ok` with an `id`"))
            }
            // An id may have any other JSON type, too.
            Some(id) => Ok(id
                .as_i64()
                .map_or_else(|| Key::Text(id.to_string().into()), Key::Int)),
        }
    }
}

impl Set for Client {
    const LACKS: &'static [&'static str] = &["keys"];

    async fn add(&mut self, _: &Key, element: i64) -> Result<(), CallError> {
        let add = json!({ "type": "add", "element": element });
        self.ask(add).await.map(drop)
    }

    async fn elements(&mut self, _: &Key) -> Result<Vec<i64>, CallError> {
        let answer = self.ask(json!({ "type": "read" })).await?;
        let value = answer.get("value").and_then(elements);
        value.ok_or_else(|| wrong("read", &answer, "a `read_ok` whose `value` is a list"))?
    }
}

impl Counter for Client {
    const LACKS: &'static [&'static str] = &["keys"];

    async fn add(&mut self, _: &Key, amount: i64) -> Result<Option<i64>, CallError> {
        let add = json!({ "type": "add", "delta": amount });
        self.ask(add).await.map(|_| None)
    }

    async fn sum(&mut self, _: &Key) -> Result<i64, CallError> {
        let answer = self.ask(json!({ "type": "read" })).await?;
        let value = answer
            .get("value")
            .filter(|value| !value.is_null() && !value.is_object());
        let value = value.map(|value| stored(value, "the counter"));
        value.ok_or_else(|| wrong("read", &answer, "a `read_ok` whose `value` is a number"))?
    }
}
