//! Defines the errors of SQS requests, and decides whether a call that ended with an error may have taken effect.

use std::fmt;

use Certainty::{DidNotHappen, MayHaveHappened};
use Why::{Refused, Strange, Unanswered, Unconnected};
use kit::{CallError, Certainty, ConnectError, ErrorClass, ErrorTable, NO_CONNECTION, http};

/// An error of a request.
pub(crate) type SqsError = http::Error<Refusal>;

/// An error with which the server answered.
#[derive(Debug)]
pub(crate) struct Refusal {
    /// The code of the error, such as `QueueDoesNotExist`.
    pub(crate) name: String,
    pub(crate) message: String,
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.name, self.message)
    }
}

/// The reason why a request failed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Why {
    /// Nothing was sent.
    Unconnected,
    /// The request was sent, perhaps only in part, but there was no complete answer.
    Unanswered,
    /// The answer does not have the form that SQS uses.
    Strange,
    /// The server answered with the error of this name.
    Refused(&'static str),
}

/// An error, and whether the failed call may have taken effect.
pub(crate) type Row = kit::ErrorRow<Why>;

/// The kind of every error that has no row of its own.
const OTHER: Why = Refused("");

const NOT_SENT: &str =
    "hyper, TrySendError::take_message: a request that is handed back was not sent";
const LATE: &str = "ElasticMQ, SendMessageOp.scala and DeleteMessageOps.scala: the queue is changed first, whether or not anybody \
                    waits for the answer";
const ACCEPTED: &str = "RFC 9110, section 15: a status that SQS does not document does not prove that nothing happened";
const ACTION: &str = "Amazon SQS API Reference, errors of SendMessage: the request is refused";
const COMMON: &str = "Amazon SQS API Reference, Common Errors: the request is refused";
const RECEIPT: &str =
    "ElasticMQ, DeleteMessageOps.scala: the receipt is compared before the message is removed";
const UNSURE: &str = "an error that is not known to come before the change proves nothing";

/// The name of the error that SQS returns for a queue that does not exist.
const NO_QUEUE: &str = "QueueDoesNotExist";

/// The errors of a request that changes something. If the server returns an error that is not listed here, such as
/// `InternalFailure` or `ServiceUnavailable`, the change may have happened.
pub(crate) const ROWS: &[Row] = &[
    Row::new(Unconnected, DidNotHappen, NO_CONNECTION, NOT_SENT),
    Row::new(Unanswered, MayHaveHappened, "connection-lost", LATE),
    Row::new(Strange, MayHaveHappened, "strange-answer", ACCEPTED),
    refused(NO_QUEUE, QUEUE_MISSING.name, ACTION),
    refused("InvalidMessageContents", "rejected", ACTION),
    refused("InvalidSecurity", "rejected", ACTION),
    refused("UnsupportedOperation", "rejected", ACTION),
    refused("RequestThrottled", "too-many-requests", ACTION),
    refused("ThrottlingException", "too-many-requests", COMMON),
    refused("ReceiptHandleIsInvalid", "redelivered", RECEIPT),
    refused("AccessDenied", "permission-denied", COMMON),
    refused("AccessDeniedException", "permission-denied", COMMON),
    refused("IncompleteSignature", "permission-denied", COMMON),
    refused("InvalidClientTokenId", "permission-denied", COMMON),
    refused("MissingAuthenticationToken", "permission-denied", COMMON),
    refused("RequestExpired", "permission-denied", COMMON),
    Row::new(OTHER, MayHaveHappened, "server-error", UNSURE),
];

/// Creates a row of `ROWS` for a refusal: the server answered with the error `name`, and changed nothing.
const fn refused(name: &'static str, class: &'static str, source: &'static str) -> Row {
    Row::new(Refused(name), DidNotHappen, class, source)
}

pub(crate) const QUEUE_MISSING: ErrorClass = ErrorClass::new(
    "no-queue",
    "the queue does not exist, as while a restarted server restores it, so the operation did not take effect",
);
pub(crate) const IN_FLIGHT: ErrorClass = ErrorClass::new(
    "in-flight",
    "the queue delivered nothing, but may hold messages that were received and not deleted, so it is unknown whether it is empty",
);

/// Every class of errors that a client records.
pub(crate) const CLASSES: &[ErrorClass] = &[
    http::CONNECTION_LOST,
    http::STRANGE_ANSWER,
    QUEUE_MISSING,
    IN_FLIGHT,
    ErrorClass::new(
        "rejected",
        "the server refused the request as invalid or unsupported, so the operation did not take effect",
    ),
    ErrorClass::new(
        "too-many-requests",
        "the server throttled the request, so the operation did not take effect",
    ),
    ErrorClass::new(
        "redelivered",
        "the receipt of the message was no longer valid, as after a delivery to another consumer, so the message was not deleted",
    ),
    ErrorClass::new(
        "permission-denied",
        "the server refused the credentials or their permissions, so the operation did not take effect",
    ),
    ErrorClass::new(
        "server-error",
        "the server reported an error that does not say whether the change took effect",
    ),
];

const TABLE: ErrorTable<Why> = ErrorTable::new(ROWS, CLASSES);

/// The errors with which AWS refuses the credentials, their signature or their permissions.
const UNAUTHORIZED: &[&str] = &[
    "AccessDenied",
    "AccessDeniedException",
    "ExpiredToken",
    "ExpiredTokenException",
    "IncompleteSignature",
    "IncompleteSignatureException",
    "InvalidClientTokenId",
    "InvalidSignatureException",
    "MissingAuthenticationToken",
    "MissingAuthenticationTokenException",
    "SignatureDoesNotMatch",
    "UnrecognizedClientException",
];

/// Converts the error of a request that checks whether a server can be used.
pub(crate) fn of_probe(error: &SqsError) -> ConnectError {
    let permanent = match error {
        SqsError::Refused(refusal) => UNAUTHORIZED.contains(&refusal.name.as_str()),
        // A gateway may refuse the credentials in a format of its own.
        SqsError::Malformed { status, .. } => matches!(status, 401 | 403),
        SqsError::NotConnected(_) | SqsError::NoAnswer(_) => false,
    };
    ConnectError::new(permanent, error.to_string())
}

/// Returns whether the server answered that a queue does not exist.
pub(crate) fn lacks_queue(error: &SqsError) -> bool {
    why(error) == Refused(NO_QUEUE)
}

/// Returns the error of a call that sent or deleted a message.
pub(crate) fn of_change(error: &SqsError) -> CallError {
    TABLE.of_change(&why(error), error.to_string())
}

/// Converts the error of a call that failed before it changed anything. This includes a failed receive: if the server
/// sent a message that never arrived, the server delivers this message again later.
pub(crate) fn before_change(error: &SqsError) -> CallError {
    TABLE.of_read(&why(error), error.to_string())
}

/// Returns the kind of an error.
fn why(error: &SqsError) -> Why {
    match error {
        SqsError::NotConnected(_) => Unconnected,
        SqsError::NoAnswer(_) => Unanswered,
        SqsError::Malformed { .. } => Strange,
        SqsError::Refused(refusal) => {
            let mut known = ROWS.iter().map(|row| row.why);
            let known = known.find(|why| matches!(why, Refused(name) if *name == refusal.name));
            known.unwrap_or(OTHER)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn refusal(name: &str) -> SqsError {
        SqsError::Refused(Refusal {
            name: name.to_owned(),
            message: String::new(),
        })
    }

    #[test]
    fn the_table_has_no_mistakes() {
        assert_eq!(TABLE.mistakes(), [""; 0]);
    }

    #[test]
    fn a_change_may_have_happened_unless_it_was_refused_or_never_sent() {
        let text = String::new;
        for (error, expected) in [
            (SqsError::NotConnected(text()), DidNotHappen),
            (refusal(NO_QUEUE), DidNotHappen),
            (refusal("ThrottlingException"), DidNotHappen),
            (refusal("InternalFailure"), MayHaveHappened),
            (refusal("ServiceUnavailable"), MayHaveHappened),
            (SqsError::NoAnswer(text()), MayHaveHappened),
        ] {
            assert_eq!(of_change(&error).certainty, expected, "{error}");
        }
    }

    #[test]
    fn wrong_credentials_are_a_permanent_error() {
        for (error, permanent) in [
            (refusal("InvalidClientTokenId"), true),
            (refusal("SignatureDoesNotMatch"), true),
            (SqsError::malformed(403, "<Code>AccessDenied</Code>"), true),
            (SqsError::malformed(502, "Signature"), false),
            (refusal("ServiceUnavailable"), false),
            (SqsError::NotConnected("refused".to_owned()), false),
        ] {
            assert_eq!(of_probe(&error).permanent, permanent, "{error}");
        }
    }

    #[test]
    fn what_failed_before_the_change_changed_nothing() {
        let error = before_change(&SqsError::NoAnswer(String::new()));
        assert_eq!(
            (error.certainty, error.class),
            (DidNotHappen, "connection-lost")
        );
    }
}
