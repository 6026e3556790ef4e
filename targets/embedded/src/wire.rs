//! The HTTP requests and answers of the embedded store. The status code alone tells the caller whether the call took effect:
//!
//! | status | meaning | did it happen? |
//! |---|---|---|
//! | 200 | done; `{"value": …}` for a read, or the answer of a command | yes |
//! | 400, 401, 404, 405, 413, 415, 422 | not understood or not allowed | no |
//! | 412 | compare-and-set: the key did not have the expected value | no |
//! | 501 | not supported in this replication mode | no |
//! | 503 | refused before anything was applied or proposed | no |
//! | anything else, or no answer | proposed or applied, but the result was lost | unknown |

use axum::{
    Json,
    http::{StatusCode, header::CONTENT_TYPE},
    response::{IntoResponse, Response},
};
use serde::{Deserialize, Serialize, de::DeserializeOwned};

use crate::{state::Command, value::Value};

/// An operation on a key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Op {
    Read,
    Write(Value),
    Cas { from: i64, to: i64 },
}

/// An operation and its key, in the form in which nodes forward it.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Request {
    pub(crate) key: String,
    pub(crate) op: Op,
}

/// A call to the store. It is either an operation on one register, or a command, such as a transaction or an insert into a set.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Call {
    Register(Request),
    Command(Command),
}

impl Call {
    /// Returns whether the call changes nothing.
    pub(crate) fn only_reads(&self) -> bool {
        match self {
            Self::Register(request) => request.op == Op::Read,
            Self::Command(command) => command.only_reads(),
        }
    }
    /// Returns whether the effect of the call depends on the time.
    pub(crate) fn needs_time(&self) -> bool {
        match self {
            Self::Register(_) => false,
            Self::Command(command) => command.needs_time(),
        }
    }
    /// Parses the HTTP status and body with which a node answered this call.
    pub(crate) fn answer(&self, status: u16, body: &[u8]) -> Answer {
        match self {
            Self::Register(request) => Answer::read(status, body, &request.op),
            Self::Command(_) => Answer::of_command(status, body),
        }
    }
}

/// The result of an operation, as far as the answering node knows it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Answer {
    /// A read found this value.
    Value(Option<Value>),
    /// A command took effect and returned this JSON.
    Json(String),
    /// A write or a compare-and-set took effect.
    Done,
    /// A compare-and-set did not take effect, because the key did not have the expected value.
    Mismatch,
    /// The store's replication mode does not support the operation.
    Unsupported,
    /// The node refused the operation before anything was applied or proposed.
    Unavailable(String),
    /// The node did not understand the operation. Nothing happened.
    Rejected(String),
    /// The operation may or may not have taken effect. It may also take effect later.
    Lost(String),
}

/// Parses the body of a request.
pub(crate) fn parse<T: DeserializeOwned>(body: &[u8]) -> Result<T, Answer> {
    serde_json::from_slice(body).map_err(|e| Answer::Rejected(e.to_string()))
}

/// The body of an answer about a register: a value or an error.
#[derive(Debug, Default, Serialize, Deserialize)]
struct Body {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    value: Option<Option<Value>>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    error: Option<String>,
}

impl Answer {
    /// Parses the HTTP answer to a register operation. An unreadable answer proves nothing, so it becomes [`Answer::Lost`].
    pub(crate) fn read(status: u16, body: &[u8], op: &Op) -> Self {
        #[derive(Deserialize)]
        struct Found {
            value: Option<Value>,
        }
        match (status, op) {
            (200, Op::Read) => match serde_json::from_slice::<Found>(body) {
                Ok(Found { value }) => Self::Value(value),
                Err(e) => Self::Lost(format!("unreadable answer: {e}")),
            },
            (200, _) => Self::Done,
            (412, Op::Cas { .. }) => Self::Mismatch,
            _ => Self::refusal(status, body),
        }
    }

    /// Parses the HTTP answer to a command.
    pub(crate) fn of_command(status: u16, body: &[u8]) -> Self {
        match (status, str::from_utf8(body)) {
            (200, Ok(json)) => Self::Json(json.to_owned()),
            (200, Err(e)) => Self::Lost(format!("unreadable answer: {e}")),
            _ => Self::refusal(status, body),
        }
    }

    /// Parses an answer with an error status: the call was refused, or its result was lost.
    fn refusal(status: u16, body: &[u8]) -> Self {
        let words = || {
            serde_json::from_slice::<Body>(body)
                .ok()
                .and_then(|b| b.error)
                .unwrap_or_else(|| format!("status {status}"))
        };
        match status {
            400 | 401 | 404 | 405 | 413 | 415 | 422 => Self::Rejected(words()),
            501 => Self::Unsupported,
            503 => Self::Unavailable(words()),
            _ => Self::Lost(words()),
        }
    }
}

impl IntoResponse for Answer {
    fn into_response(self) -> Response {
        let error = |status: StatusCode, words: String| {
            let body = Body {
                error: Some(words),
                ..Body::default()
            };
            (status, Json(body)).into_response()
        };
        match self {
            Self::Value(value) => Json(Body {
                value: Some(value),
                ..Body::default()
            })
            .into_response(),
            Self::Json(json) => ([(CONTENT_TYPE, "application/json")], json).into_response(),
            Self::Done => Json(Body::default()).into_response(),
            Self::Mismatch => error(StatusCode::PRECONDITION_FAILED, "another value".into()),
            Self::Unsupported => error(
                StatusCode::NOT_IMPLEMENTED,
                "not supported in this replication mode".into(),
            ),
            Self::Unavailable(why) => error(StatusCode::SERVICE_UNAVAILABLE, why),
            Self::Rejected(why) => error(StatusCode::BAD_REQUEST, why),
            Self::Lost(why) => error(StatusCode::GATEWAY_TIMEOUT, why),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_known_status_codes_give_a_definite_outcome() {
        let cas = Op::Cas { from: 1, to: 2 };
        let write = Op::Write(Value::Number(1));
        assert_eq!(Answer::read(412, b"", &cas), Answer::Mismatch);
        assert_eq!(Answer::read(501, b"", &cas), Answer::Unsupported);
        assert_eq!(
            Answer::read(503, br#"{"error":"no leader"}"#, &write),
            Answer::Unavailable("no leader".into())
        );
        for status in [100, 204, 302, 412, 500, 502, 504] {
            assert!(
                matches!(Answer::read(status, b"<html>", &write), Answer::Lost(_)),
                "{status}"
            );
        }
    }

    #[test]
    fn a_null_value_is_an_answer_and_an_empty_body_is_lost() {
        let read = |body: &[u8]| Answer::read(200, body, &Op::Read);
        assert_eq!(read(br#"{"value":null}"#), Answer::Value(None));
        assert_eq!(
            read(br#"{"value":7}"#),
            Answer::Value(Some(Value::Number(7)))
        );
        assert!(matches!(read(b""), Answer::Lost(_)));
    }
}
