//! Defines the errors of SQS requests, and decides whether a call that ended with an error may have taken effect.

use std::fmt;

use Certainty::{DidNotHappen, MayHaveHappened};
use Why::{Refused, Strange, Unanswered, Unconnected};
use kit::{CallError, Certainty, NO_CONNECTION};

/// An error of a request.
#[derive(Debug)]
pub(crate) enum SqsError {
    /// Nothing was sent.
    Unconnected(String),
    /// The request was sent, perhaps only in part, but there was no complete answer.
    Unanswered(String),
    /// The answer does not have the form that SQS uses.
    Strange { status: u16, body: String },
    /// The server answered with the error of this name.
    Refused { name: String, message: String },
}

impl fmt::Display for SqsError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Unconnected(why) => write!(f, "no connection: {why}"),
            Self::Unanswered(why) => write!(f, "no answer: {why}"),
            Self::Strange { status, body } => write!(f, "unexpected answer, HTTP {status}: {body}"),
            Self::Refused { name, message } => write!(f, "{name}: {message}"),
        }
    }
}

/// The reason why a request failed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Why {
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
pub type Row = kit::ErrorRow<Why>;

const NOT_SENT: &str =
    "hyper, TrySendError::take_message: a request that is handed back was not sent";
const LATE: &str = "ElasticMQ, SendMessageOp.scala and DeleteMessageOps.scala: the queue is changed first, whether or not anybody \
                    waits for the answer";
const ACCEPTED: &str = "RFC 9110, section 15: a status that SQS does not document does not prove that nothing happened";
const ACTION: &str = "Amazon SQS API Reference, errors of SendMessage: the request is refused";
const COMMON: &str = "Amazon SQS API Reference, Common Errors: the request is refused";
const RECEIPT: &str =
    "ElasticMQ, DeleteMessageOps.scala: the receipt is compared before the message is removed";

/// The name of the error that SQS returns for a queue that does not exist.
pub(crate) const NO_QUEUE: &str = "QueueDoesNotExist";

/// The errors of a request that changes something. If the server returns an error that is not listed here, such as
/// `InternalFailure` or `ServiceUnavailable`, the change may have happened.
pub const ROWS: &[Row] = &[
    Row::new(Unconnected, DidNotHappen, NO_CONNECTION, NOT_SENT),
    Row::new(Unanswered, MayHaveHappened, "connection-lost", LATE),
    Row::new(Strange, MayHaveHappened, "strange-answer", ACCEPTED),
    refused(NO_QUEUE, "no-queue", ACTION),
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
];

/// Creates a row of `ROWS` for a refusal: the server answered with the error `name`, and changed nothing.
const fn refused(name: &'static str, class: &'static str, source: &'static str) -> Row {
    Row::new(Refused(name), DidNotHappen, class, source)
}

/// Returns the error of a call that sent or deleted a message.
pub(crate) fn of_change(error: &SqsError) -> CallError {
    let (certainty, class) = judge(error);
    CallError {
        certainty,
        class,
        text: error.to_string(),
    }
}

/// Converts the error of a call that failed before it changed anything. This includes a failed receive: if the server
/// sent a message that never arrived, the server delivers this message again later.
pub(crate) fn before_change(error: &SqsError) -> CallError {
    CallError::unsent(judge(error).1, error.to_string())
}

fn judge(error: &SqsError) -> (Certainty, &'static str) {
    let is = |row: &&Row| match (row.why, error) {
        (Unconnected, SqsError::Unconnected(_))
        | (Unanswered, SqsError::Unanswered(_))
        | (Strange, SqsError::Strange { .. }) => true,
        (Refused(known), SqsError::Refused { name, .. }) => known == name,
        _ => false,
    };
    let known = ROWS.iter().find(is);
    known.map_or((MayHaveHappened, "server-error"), |row| {
        (row.certainty, row.class)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn refusal(name: &str) -> SqsError {
        SqsError::Refused {
            name: name.to_owned(),
            message: String::new(),
        }
    }

    #[test]
    fn no_error_is_there_twice_and_each_has_a_source() {
        for (at, row) in ROWS.iter().enumerate() {
            let again = ROWS[..at].iter().any(|other| other.why == row.why);
            assert!(!again && !row.source.is_empty(), "{row:?}");
        }
    }

    #[test]
    fn a_change_may_have_happened_unless_it_was_refused_or_never_sent() {
        let text = String::new;
        for (error, expected) in [
            (SqsError::Unconnected(text()), DidNotHappen),
            (refusal(NO_QUEUE), DidNotHappen),
            (refusal("ThrottlingException"), DidNotHappen),
            (refusal("InternalFailure"), MayHaveHappened),
            (refusal("ServiceUnavailable"), MayHaveHappened),
            (SqsError::Unanswered(text()), MayHaveHappened),
        ] {
            assert_eq!(of_change(&error).certainty, expected, "{error}");
        }
    }

    #[test]
    fn what_failed_before_the_change_changed_nothing() {
        let error = before_change(&SqsError::Unanswered(String::new()));
        assert_eq!(
            (error.certainty, error.class),
            (DidNotHappen, "connection-lost")
        );
    }
}
