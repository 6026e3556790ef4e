//! Parses the requests that nodes send to the built-in key-value services, and computes the effect of each request on the value
//! of its key.

use serde_json::{Value, json};

use super::object;
use crate::message::{Body, text_of};

/// A request about one key.
#[derive(Debug, Clone)]
pub(super) struct Request {
    /// The key in its JSON form, since any value may be a key: `1` and `"1"` are different keys.
    pub(super) key: String,
    pub(super) action: Action,
}

/// The action of a request.
#[derive(Debug, Clone)]
pub(super) enum Action {
    Read,
    Write(Value),
    Cas {
        from: Value,
        to: Value,
        create: bool,
    },
}

/// The result of an action on a value.
pub(super) struct Done {
    /// The new value, if the action changes it.
    pub(super) change: Option<Value>,
    pub(super) answer: Body,
}

impl Request {
    /// Parses the body of a request. Returns `None` unless its type is `read`, `write` or `cas`. If the request lacks a field,
    /// returns an error answer that names the field.
    pub(super) fn read(body: &Body) -> Option<Result<Self, Body>> {
        let get = |field: &str| {
            let missing = || error(12, &format!("{} lacks `{field}`", text_of(body, "type")));
            body.get(field).cloned().ok_or_else(missing)
        };
        let action = match text_of(body, "type") {
            "read" => Ok(Action::Read),
            "write" => get("value").map(Action::Write),
            "cas" => get("from").and_then(|from| {
                let create = body.get("create_if_not_exists") == Some(&Value::Bool(true));
                get("to").map(|to| Action::Cas { from, to, create })
            }),
            _ => return None,
        };
        Some(action.and_then(|action| {
            let key = get("key")?.to_string();
            Ok(Self { key, action })
        }))
    }

    /// Returns the effect of the request on the present value of its key, and the answer.
    pub(super) fn on(&self, present: Option<&Value>) -> Done {
        let absent = || error(20, "key does not exist");
        let (change, answer) = match (&self.action, present) {
            (Action::Read, Some(value)) => {
                (None, object(json!({ "type": "read_ok", "value": value })))
            }
            (Action::Read, None) => (None, absent()),
            (Action::Write(value), _) => {
                (Some(value.clone()), object(json!({ "type": "write_ok" })))
            }
            (
                Action::Cas {
                    to, create: true, ..
                },
                None,
            ) => (Some(to.clone()), object(json!({ "type": "cas_ok" }))),
            (Action::Cas { .. }, None) => (None, absent()),
            (Action::Cas { from, to, .. }, Some(value)) if from == value => {
                (Some(to.clone()), object(json!({ "type": "cas_ok" })))
            }
            (Action::Cas { from, .. }, Some(value)) => {
                let why = format!("expected {from}, but had {value}");
                (None, error(22, &why))
            }
        };
        Done {
            change: change.filter(|new| Some(new) != present),
            answer,
        }
    }
}

/// Returns the body of an error.
pub(super) fn error(code: u32, text: &str) -> Body {
    object(json!({ "type": "error", "code": code, "text": text }))
}
