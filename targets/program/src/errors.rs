//! The errors of Maelstrom's protocol, and what each of them means for the failed call.

use history::{CAS_NO_KEY, KEY_DOES_NOT_EXIST, MALFORMED_ANSWER, PRECONDITION_FAILED};
use kit::{
    CallError,
    Certainty::{DidNotHappen, MayHaveHappened},
    ErrorClass, ErrorRow, ErrorTable,
};
use serde_json::Value;

use crate::message::{Body, quoted, text_of};

/// The class of error 20: the key does not exist.
pub(crate) const ABSENT: &str = KEY_DOES_NOT_EXIST;
/// The class of error 22: the key does not have the expected value.
pub(crate) const MISMATCH: &str = "cas-mismatch";
/// The class of error 0, and of a request that was not answered in time.
pub(crate) const TIMEOUT: &str = "timeout";
/// The class of a request to prepare a node that the node refused.
pub(crate) const REFUSED: &str = "refused";

const LOST: &str = "lost";
const UNKNOWN: &str = "unknown-code";
const PROTOCOL: &str = "Maelstrom, doc/protocol.md, Errors";

/// The errors by their codes. `None` stands for every code that the protocol does not define.
pub(crate) const ERRORS: ErrorTable<Option<i64>> = ErrorTable::new(
    &[
        ErrorRow::new(Some(0), MayHaveHappened, TIMEOUT, PROTOCOL),
        ErrorRow::new(Some(1), DidNotHappen, "node-not-found", PROTOCOL),
        ErrorRow::new(Some(10), DidNotHappen, "not-supported", PROTOCOL),
        ErrorRow::new(Some(11), DidNotHappen, "temporarily-unavailable", PROTOCOL),
        ErrorRow::new(Some(12), DidNotHappen, "malformed-request", PROTOCOL),
        ErrorRow::new(Some(13), MayHaveHappened, "crash", PROTOCOL),
        ErrorRow::new(Some(14), DidNotHappen, "abort", PROTOCOL),
        ErrorRow::new(Some(20), DidNotHappen, ABSENT, PROTOCOL),
        ErrorRow::new(Some(21), DidNotHappen, "key-already-exists", PROTOCOL),
        ErrorRow::new(Some(22), DidNotHappen, MISMATCH, PROTOCOL),
        ErrorRow::new(Some(30), DidNotHappen, "txn-conflict", PROTOCOL),
        ErrorRow::new(None, MayHaveHappened, UNKNOWN, PROTOCOL),
    ],
    &[
        ErrorClass::new(
            TIMEOUT,
            "no answer came in time, or your program answered with error 0, so the operation may have taken effect",
        ),
        ErrorClass::new(
            "node-not-found",
            "your program answered with error 1: it does not know a node with this name",
        ),
        ErrorClass::new(
            "not-supported",
            "your program answered with error 10: it does not support this request",
        ),
        ErrorClass::new(
            "temporarily-unavailable",
            "a node was not running, or it answered with error 11, so the operation did not take effect",
        ),
        ErrorClass::new(
            "malformed-request",
            "your program answered with error 12: it does not understand the request",
        ),
        ErrorClass::new(
            "crash",
            "the node exited before it answered, or it answered with error 13, so the operation may have taken effect",
        ),
        ErrorClass::new(
            "abort",
            "your program answered with error 14: it gave up, and the operation did not take effect",
        ),
        ErrorClass::new(
            ABSENT,
            "your program answered with error 20: the key does not exist",
        ),
        ErrorClass::new(
            "key-already-exists",
            "your program answered with error 21: the key already exists",
        ),
        ErrorClass::new(
            MISMATCH,
            "your program answered with error 22: a compare-and-set that it made found a different value",
        ),
        ErrorClass::new(
            PRECONDITION_FAILED,
            "a client's compare-and-set found a different value (error 22), so it changed nothing",
        ),
        ErrorClass::new(
            CAS_NO_KEY,
            "a client's compare-and-set found no key (error 20), so it changed nothing",
        ),
        ErrorClass::new(
            "txn-conflict",
            "your program answered with error 30: the transaction conflicted with another one, and did not take effect",
        ),
        ErrorClass::new(
            UNKNOWN,
            "your program answered with an error code that the protocol does not define, so the operation may have taken effect",
        ),
        ErrorClass::new(
            MALFORMED_ANSWER,
            "your program answered, but something in the answer is missing or does not follow the protocol; this fails the run",
        ),
        ErrorClass::new(
            LOST,
            "the connection to the simulated network ended, so the operation may have taken effect",
        ),
        ErrorClass::new(
            REFUSED,
            "your program ended, or did not answer `topology` with `topology_ok`, before the workload began",
        ),
    ],
);

/// Converts a program's error reply. A code that is a string instead of a number has no known meaning.
pub(crate) fn refused(answer: &Body) -> CallError {
    let code = answer.get("code").unwrap_or(&Value::Null);
    let is_defined = |code: &i64| ERRORS.rows.iter().any(|row| row.why == Some(*code));
    let text = format!("error {code}: {}", quoted(text_of(answer, "text")));
    ERRORS.of_change(&code.as_i64().filter(is_defined), text)
}

/// Returns the error for a malformed answer. `lacks` describes the answer that was expected. The call may still have taken effect.
pub(crate) fn wrong(kind: &str, answer: &Body, lacks: &str) -> CallError {
    let said = serde_json::to_string(answer).unwrap_or_default();
    CallError {
        certainty: MayHaveHappened,
        class: MALFORMED_ANSWER,
        text: format!("the answer to `{kind}` is not {lacks}: {}", quoted(&said)),
    }
}

/// Returns the error for a connection to the router that has ended.
pub(crate) fn lost(text: String) -> CallError {
    CallError {
        certainty: MayHaveHappened,
        class: LOST,
        text,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_table_has_no_mistakes() {
        assert_eq!(ERRORS.mistakes(), [""; 0]);
    }

    #[test]
    fn only_a_defined_code_can_prove_that_a_call_did_not_happen() {
        let of = |code: Value| {
            let error = refused(json!({ "code": code }).as_object().unwrap());
            (error.certainty, error.class)
        };
        assert_eq!(of(json!(22)), (DidNotHappen, MISMATCH));
        assert_eq!(of(json!(13)), (MayHaveHappened, "crash"));
        for code in [json!(1000), json!("22"), json!(null)] {
            assert_eq!(of(code), (MayHaveHappened, UNKNOWN));
        }
    }
}
